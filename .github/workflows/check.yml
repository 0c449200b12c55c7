# SPDX-License-Identifier: GPL-2.0-or-later
# Builds the project and runs the unit tests, as root and as an ordinary user. The cluster tests need
# privileges that this container does not have; run them with `sudo .ci/run`.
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
            clang-22 binutils libc6-dev make autoconf automake pkgconf libqb-dev libcpg-dev libquorum-dev \
            libcmap-dev libvotequorum-dev pacemaker-dev libxml2-dev libhiredis-dev libevent-dev libseccomp-dev libssl-dev \
            libjansson-dev \
            libcmocka-dev redis-server redis-sentinel haproxy openssl pacemaker-cli-utils python3
      - uses: actions/checkout@v4
      - name: Build
        run: |
          ./autogen.sh
          ./configure --enable-werror
          make -j"$(nproc)"
      - name: Test
        run: make -j"$(nproc)" check VERBOSE=1
      - name: Test as an ordinary user
        run: |
          cp -a . /tmp/tree
          chown -R nobody: /tmp/tree
          runuser -u nobody -- make -C /tmp/tree -j"$(nproc)" check VERBOSE=1
