# SPDX-License-Identifier: GPL-2.0-or-later
# Macros that check for the compiler, the required libraries and supported compiler flags.

# Uses $CC, or else the first supported compiler. The default one of Debian 12 and 13 is too old.
AC_DEFUN([RHA_PROG_CC],
    [AS_IF([rha_cc=`CC=$CC "$srcdir/m4/find-compiler"`], [],
        [AC_MSG_ERROR([${CC:-the compiler} is not GCC 16, Clang 22 or later: apt-get install clang-22 (Debian), dnf install clang (Fedora)${CC:+; then unset CC}])])
     AC_PROG_CC([$rha_cc])])

# RHA_REQUIRE(VARIABLE, PKG-CONFIG MODULE, DEBIAN PACKAGE, FEDORA PACKAGE)
AC_DEFUN([RHA_REQUIRE],
    [PKG_CHECK_MODULES([$1], [$2], [], [RHA_MISSING([$2], [$3], [$4])])])

# RHA_REQUIRE_HEADER(HEADER, CPPFLAGS, DEBIAN PACKAGE, FEDORA PACKAGE)
AC_DEFUN([RHA_REQUIRE_HEADER],
    [rha_cppflags=$CPPFLAGS
     CPPFLAGS="$CPPFLAGS $2"
     AC_CHECK_HEADER([$1], [], [RHA_MISSING([$1], [$3], [$4])])
     CPPFLAGS=$rha_cppflags])

AC_DEFUN([RHA_MISSING],
    [AC_MSG_WARN([$1 is missing: apt-get install $2 (Debian), dnf install $3 (Fedora)])
     rha_missing="$rha_missing $1"
     RHA_APPEND_UNIQUE([rha_debian], [$2])
     RHA_APPEND_UNIQUE([rha_fedora], [$3])])

# RHA_APPEND_UNIQUE(VARIABLE, VALUE) appends the value unless the variable already contains it.
AC_DEFUN([RHA_APPEND_UNIQUE],
    [AS_CASE([" $$1 "], [*" $2 "*], [], [AS_VAR_APPEND([$1], [" $2"])])])

# If anything was missing, fails with an install command for each distribution.
AC_DEFUN([RHA_REQUIRED_ALL],
    [AS_IF([test -n "$rha_missing"],
        [AC_MSG_ERROR([missing:$rha_missing
  Debian: apt-get install$rha_debian
  Fedora: dnf install$rha_fedora])])])

# RHA_IF_CC(FLAGS, THEN, ELSE) tests whether a program links with these flags and the user's. As in
# the build, they follow the user's CPPFLAGS, in which a package sets its own _FORTIFY_SOURCE.
AC_DEFUN([RHA_IF_CC],
    [AC_MSG_CHECKING([whether $CC accepts $1])
     rha_cppflags=$CPPFLAGS
     CPPFLAGS="$CPPFLAGS -Werror $1"
     AC_LINK_IFELSE([AC_LANG_PROGRAM([[#include <stdio.h>]], [[puts("")]])],
        [AC_MSG_RESULT([yes])
         CPPFLAGS=$rha_cppflags
         $2],
        [AC_MSG_RESULT([no])
         CPPFLAGS=$rha_cppflags
         $3])])

# RHA_ADD_IF_CC(VARIABLE, FLAGS)
AC_DEFUN([RHA_ADD_IF_CC], [RHA_IF_CC([$2], [AS_VAR_APPEND([$1], [" $2"])])])

# Sets RHA_CFLAGS and RHA_LDFLAGS to the warning flags, plus either sanitizers or hardening, which
# interfere with each other. SIM_CFLAGS and SIM_LDFLAGS are for the simulation, which runs for
# minutes and has no untrusted input, so it gets link-time optimization instead of hardening.
# _FORTIFY_SOURCE causes a warning without optimization, and is omitted in that case.
AC_DEFUN([RHA_COMPILER_FLAGS],
    [RHA_CFLAGS="-std=gnu23 -pthread -Wall -Wextra -Wno-unused-parameter"
     AS_VAR_APPEND([RHA_CFLAGS], [" -Wshadow -Wmissing-prototypes -Wvla -Wundef"])
     RHA_LDFLAGS=-pthread
     dnl With GCC, an initializer clears only one member of a union unless this flag is given.
     RHA_ADD_IF_CC([RHA_CFLAGS], [-fzero-init-padding-bits=unions])
     AS_IF([test "$enable_werror" = yes], [AS_VAR_APPEND([RHA_CFLAGS], [" -Werror"])])
     SIM_CFLAGS=$RHA_CFLAGS
     SIM_LDFLAGS=
     AS_IF([test "$enable_sanitizers" = yes],
        [rha_sanitize="-fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer"
         RHA_IF_CC([$rha_sanitize],
            [AS_VAR_APPEND([RHA_CFLAGS], [" $rha_sanitize"])
             AS_VAR_APPEND([RHA_LDFLAGS], [" $rha_sanitize"])
             SIM_CFLAGS=$RHA_CFLAGS
             SIM_LDFLAGS=$RHA_LDFLAGS],
            [AC_MSG_ERROR([--enable-sanitizers: $CC does not support them: apt-get install libclang-rt-22-dev (Debian), dnf install compiler-rt libasan libubsan (Fedora)])])],
        [RHA_ADD_IF_CC([RHA_CFLAGS], [-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3])
         RHA_ADD_IF_CC([RHA_CFLAGS], [-fstack-protector-strong])
         RHA_ADD_IF_CC([RHA_CFLAGS], [-fstack-clash-protection])
         RHA_ADD_IF_CC([RHA_CFLAGS], [-fcf-protection])
         RHA_ADD_IF_CC([RHA_CFLAGS], [-ftrivial-auto-var-init=zero])
         RHA_IF_CC([-fPIE -pie],
            [AS_VAR_APPEND([RHA_CFLAGS], [" -fPIE"])
             AS_VAR_APPEND([RHA_LDFLAGS], [" -pie"])])
         RHA_ADD_IF_CC([RHA_LDFLAGS], [-Wl,-z,relro -Wl,-z,now])
         RHA_ADD_IF_CC([SIM_CFLAGS], [-flto=auto])])
     dnl An agent is started for every action, so it should not load unused libraries.
     RHA_ADD_IF_CC([RHA_LDFLAGS], [-Wl,--as-needed])
     AC_SUBST([RHA_CFLAGS])
     AC_SUBST([RHA_LDFLAGS])
     AC_SUBST([SIM_CFLAGS])
     AC_SUBST([SIM_LDFLAGS])])
