# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the project and runs the unit tests. The cluster tests need privileges that a container does
# not have; run them with `sudo ./quickstart test`.
name: check

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  check:
    name: Debian ${{ matrix.debian }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
    container:
      image: debian:${{ matrix.debian }}
      # Some tests inspect other users' processes, and rely on orphaned processes being reaped.
      options: --init --cap-add=SYS_PTRACE
    steps:
      - name: Install the build dependencies
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git \
            gcc libc6-dev make autoconf automake pkgconf libqb-dev libcpg-dev libquorum-dev \
            libcmap-dev libvotequorum-dev pacemaker-dev libxml2-dev libhiredis-dev libevent-dev libssl-dev \
            libcmocka-dev
      - uses: actions/checkout@v4
      - name: Build
        run: |
          ./autogen.sh
          ./configure --enable-werror
          make -j"$(nproc)"
      - name: Test
        run: make -j"$(nproc)" check VERBOSE=1
