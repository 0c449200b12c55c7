#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Generates ./configure. Run it once in a git clone. Release archives already contain the result.
set -eu
cd "$(dirname "$0")"

missing=
need() { # PROGRAM DEBIAN_PACKAGE FEDORA_PACKAGE
    command -v "$1" >/dev/null 2>&1 && return
    echo "autogen.sh: $1 is missing: apt-get install $2 (Debian), dnf install $3 (Fedora)" >&2
    missing=yes
}
need autoreconf autoconf autoconf
need automake automake automake
need pkg-config pkgconf pkgconf-pkg-config
[ -z "$missing" ] || exit 1

autoreconf --force --install "$@"
echo "Ready: ./configure && make && make check && sudo make install"
