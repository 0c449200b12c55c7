# SPDX-License-Identifier: GPL-2.0-or-later
# Attaches the Debian packages and the tarball to a draft release for a tag such as v3.1.0.
# This workflow has only been linted. It has never run on a forge.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    name: Debian ${{ matrix.debian }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      matrix:
        debian: [12, 13]
    container:
      image: debian:${{ matrix.debian }}
    steps:
      - name: Install Git
        run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git xz-utils
      - uses: actions/checkout@v4
      - name: Compare the tag with the version and the release notes
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -F "AC_INIT([redis-ha-agents], [$version])" configure.ac
          grep "^## $version ([0-9-]*)$" NEWS.md
      # Outside a clone, the version of the package does not include the commit.
      - name: Build the package and the tarball
        run: |
          mkdir /tmp/source dist
          git -c safe.directory="$PWD" archive HEAD | tar -x -C /tmp/source
          /tmp/source/quickstart deb
          make -C /tmp/source/build/plain dist
          cp /tmp/source/build/*.deb dist
          if [ ${{ matrix.debian }} = 12 ]; then cp /tmp/source/build/plain/redis-ha-agents-*.tar.* dist; fi
      - uses: actions/upload-artifact@v4
        with:
          name: debian${{ matrix.debian }}
          path: dist
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      # The forge replaces the tilde in a file name, and the checksums must match the result.
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          for file in ./*~*; do mv "$file" "${file//\~/.}"; done
          sha256sum redis-ha-agents* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See NEWS.md for the changes." ./*
