# SPDX-License-Identifier: GPL-2.0-or-later
AC_PREREQ([2.69])
AC_INIT([redis-ha-agents], [4.0.0])
AC_CONFIG_SRCDIR([lib/ocf/ocf.h])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIR([m4])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects tar-pax dist-xz no-dist-gzip -Wall -Wno-portability -Werror])
AM_SILENT_RULES([yes])

# Pacemaker looks for agents in a fixed system directory. Like Pacemaker and corosync, we therefore
# default to /usr, with configuration in /etc. With any other prefix, sysconfdir has its usual
# default.
AC_PREFIX_DEFAULT([/usr])
AS_CASE([$prefix], [NONE|/usr], [AS_IF([test "$sysconfdir" = '${prefix}/etc'], [sysconfdir=/etc])])

RHA_PROG_CC
AC_PROG_RANLIB
AM_PROG_AR
AC_PROG_AWK
AC_REQUIRE_AUX_FILE([tap-driver.sh])
# The helper daemons use threads. Since glibc 2.34, these functions are in the C library.
AC_SEARCH_LIBS([pthread_create], [pthread], [], [AC_MSG_ERROR([no library has pthread_create])])
AC_SEARCH_LIBS([dlopen], [dl], [], [AC_MSG_ERROR([no library has dlopen])])

m4_ifndef([PKG_PROG_PKG_CONFIG],
    [m4_fatal([pkg.m4 is missing: apt-get install pkgconf (Debian), dnf install pkgconf-pkg-config (Fedora)])])
PKG_PROG_PKG_CONFIG
AS_IF([test -z "$PKG_CONFIG"],
    [AC_MSG_ERROR([pkg-config is missing: apt-get install pkgconf (Debian), dnf install pkgconf-pkg-config (Fedora)])])

AC_ARG_WITH([ocf-root],
    [AS_HELP_STRING([--with-ocf-root=DIR], [where Pacemaker looks for OCF agents @<:@/usr/lib/ocf@:>@])],
    [AS_CASE([$withval], [/*|'$'*], [],
        [AC_MSG_ERROR([--with-ocf-root: "$withval" is not an absolute path])])
     ocf_root=$withval],
    [ocf_root=/usr/lib/ocf])
AC_SUBST([ocf_root])

AC_ARG_ENABLE([sanitizers],
    [AS_HELP_STRING([--enable-sanitizers], [build with the address and undefined behaviour sanitizers])])
AC_ARG_ENABLE([werror],
    [AS_HELP_STRING([--enable-werror], [treat warnings as errors])])

# All missing libraries are reported together, with the packages that provide them.
RHA_REQUIRE([QB], [libqb], [libqb-dev], [libqb-devel])
RHA_REQUIRE([CPG], [libcpg], [libcpg-dev], [corosynclib-devel])
AS_IF([$PKG_CONFIG --exists 'libcpg < 3.1'],
    [rha_version=`$PKG_CONFIG --modversion libcpg`
     AC_MSG_ERROR([Corosync $rha_version is too old; expected 3.1 or later])])
RHA_REQUIRE([QUORUM], [libquorum], [libquorum-dev], [corosynclib-devel])
RHA_REQUIRE([VOTEQUORUM], [libvotequorum], [libvotequorum-dev], [corosynclib-devel])
RHA_REQUIRE([CMAP], [libcmap], [libcmap-dev], [corosynclib-devel])
RHA_REQUIRE([PACEMAKER], [pacemaker-cib], [pacemaker-dev], [pacemaker-libs-devel])
RHA_REQUIRE([SCHEDULER], [pacemaker-pe_status pacemaker-pe_rules], [pacemaker-dev], [pacemaker-libs-devel])
RHA_REQUIRE([XML], [libxml-2.0], [libxml2-dev], [libxml2-devel])
RHA_REQUIRE([JANSSON], [jansson >= 2.9], [libjansson-dev], [jansson-devel])
RHA_REQUIRE([EVENT], [libevent_core >= 2.1], [libevent-dev], [libevent-devel])
RHA_REQUIRE([HIREDIS], [hiredis >= 0.14], [libhiredis-dev], [hiredis-devel])
RHA_REQUIRE([OPENSSL], [openssl >= 3.0], [libssl-dev], [openssl-devel])
RHA_REQUIRE([SECCOMP], [libseccomp >= 2.5], [libseccomp-dev], [libseccomp-devel])
RHA_REQUIRE_HEADER([crm/common/results.h], [$PACEMAKER_CFLAGS], [pacemaker-dev], [pacemaker-libs-devel])
RHA_REQUIRED_ALL

# Pacemaker has deprecated this function. Without it, node attributes are set with attrd_updater.
rha_libs=$LIBS
LIBS="$LIBS $PACEMAKER_LIBS"
AC_CHECK_FUNCS([crm_ipc_connect])
LIBS=$rha_libs

PKG_CHECK_MODULES([CMOCKA], [cmocka], [have_cmocka=yes], [have_cmocka=no])
AM_CONDITIONAL([HAVE_CMOCKA], [test $have_cmocka = yes])

# The programs generate their own man pages, which is not possible when cross-compiling.
AM_CONDITIONAL([CAN_RUN], [test "$cross_compiling" != yes])

RHA_COMPILER_FLAGS

# The state directories do not depend on the prefix, because a server that one build started may
# later be supervised by another.
AC_DEFINE([RHA_RUN_DIR], ["/run/redis-ha"], [Directory for runtime state, cleared at boot])
AC_DEFINE([RHA_STATE_DIR], ["/var/lib/redis-ha"], [Directory for persistent state])

AC_CONFIG_FILES([Makefile])
AC_OUTPUT

AC_MSG_NOTICE([
  agents        $ocf_root/resource.d/redis-ha
  unit tests    $have_cmocka
  sanitizers    ${enable_sanitizers:-no}])
AS_IF([test $have_cmocka = no],
    [AC_MSG_NOTICE([make check needs cmocka: apt-get install libcmocka-dev (Debian), dnf install libcmocka-devel (Fedora)])])
