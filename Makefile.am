# SPDX-License-Identifier: GPL-2.0-or-later
# The build is not recursive. Each directory lists its files in a local.mk, in which %D% stands for
# that directory. Agents are installed in Pacemaker's OCF directory, helper daemons in
# libexec/redis-ha, and the redis-ha command in sbin.
ACLOCAL_AMFLAGS = -I m4

ocfdir = $(ocf_root)/resource.d/redis-ha
residentdir = $(libexecdir)/redis-ha
unitdir = $(prefix)/lib/systemd/system

# Use `q` and not `r`, because files in different directories may have the same name.
ARFLAGS = cq

# Every program is linked against all libraries, and --as-needed drops the unused ones. An agent
# must not load Pacemaker's, which would add 5 ms to each action. tests/agent/test_conformance.py
# checks this.
AM_CPPFLAGS = -D_GNU_SOURCE -DRHA_LIBEXEC_DIR='"$(residentdir)"' \
	-DRHA_DATA_DIR='"$(pkgdatadir)"' -DRHA_DOC_DIR='"$(docdir)"' \
	$(QB_CFLAGS) $(CMAP_CFLAGS) $(CPG_CFLAGS) $(QUORUM_CFLAGS) $(VOTEQUORUM_CFLAGS) \
	$(PACEMAKER_CFLAGS) $(SCHEDULER_CFLAGS) $(XML_CFLAGS) $(HIREDIS_CFLAGS) $(OPENSSL_CFLAGS) \
	$(EVENT_CFLAGS) $(SECCOMP_CFLAGS) $(JANSSON_CFLAGS) $(CMOCKA_CFLAGS)
AM_CFLAGS = $(RHA_CFLAGS) -pthread
AM_LDFLAGS = $(RHA_LDFLAGS)
LDADD = agents/libagents.a lib/librha.a $(CMOCKA_LIBS) $(HIREDIS_LIBS) \
	$(CMAP_LIBS) $(CPG_LIBS) $(QUORUM_LIBS) $(VOTEQUORUM_LIBS) $(PACEMAKER_LIBS) $(XML_LIBS) $(QB_LIBS) \
	$(OPENSSL_LIBS) $(EVENT_LIBS) $(SECCOMP_LIBS) $(JANSSON_LIBS)

# The fragments append to these lists. The archives have what a program or a unit test may link.
# The simulated sources are the decisions that tests/sim runs too.
noinst_LIBRARIES = lib/librha.a agents/libagents.a
lib_librha_a_SOURCES = $(simulated_sources)
agents_libagents_a_SOURCES =
simulated_sources =
ocf_PROGRAMS =
resident_PROGRAMS =
sbin_PROGRAMS =
dist_pkgdata_DATA =

include lib/base/local.mk
include lib/corosync/local.mk
include lib/loop/local.mk
include lib/ocf/local.mk
include lib/pacemaker/local.mk
include lib/process/local.mk
include lib/redis/local.mk
include lib/ha/findings/local.mk
include lib/ha/protocol/local.mk
include lib/ha/protocol/core/local.mk
include lib/ha/protocol/policy/local.mk
include lib/ha/redis_resource/data/local.mk
include lib/ha/redis_resource/messages/local.mk
include lib/ha/redis_resource/running/local.mk
include lib/ha/redis_resource/settings/local.mk
include lib/ha/resource/local.mk
include lib/ha/routing/local.mk
include lib/ha/scratch/local.mk
include lib/ha/text/local.mk

include agents/cli/local.mk
include agents/cli/facts/local.mk
include agents/cli/render/local.mk
include agents/cli/rules/local.mk
include agents/cli/support/local.mk
include agents/cli/templates/local.mk
include agents/cli/verbs/backup/local.mk
include agents/cli/verbs/maintenance/local.mk
include agents/cli/verbs/node/local.mk
include agents/cli/verbs/promotion/local.mk
include agents/cli/verbs/safeguards/local.mk
include agents/cli/verbs/setup/local.mk
include agents/cli/verbs/standby/local.mk
include agents/cli/verbs/status/local.mk
include agents/haproxy/agent/local.mk
include agents/haproxy/server/local.mk
include agents/haproxy/watch/local.mk
include agents/redis/agent/local.mk
include agents/redis/blackbox/local.mk
include agents/redis/gate/local.mk
include agents/redis/gate/core/local.mk
include agents/redis/inspect/local.mk
include agents/redis/selfcheck/local.mk
include agents/redis/watch/local.mk
include agents/redis/watch/api/local.mk
include agents/redis/watch/blackbox/local.mk
include agents/redis/watch/clients/local.mk
include agents/redis/watch/cluster/local.mk
include agents/redis/watch/core/local.mk
include agents/redis/watch/gate/local.mk
include agents/redis/watch/monitor/local.mk
include agents/redis/watch/pacemaker/local.mk
include agents/redis/watch/routing/local.mk
include agents/redis/watch/server/local.mk
include agents/sentinel/agent/local.mk
include agents/sentinel/server/local.mk
include agents/sentinel/watch/local.mk
include agents/vrrp/agent/local.mk
include agents/vrrp/server/local.mk
include agents/vrrp/watch/local.mk

include docs/local.mk
include tests/local.mk

clean-local:
	rm -rf bench-root fuzz-work site

# distcheck must install the agents under its own prefix, not in the system's OCF directory.
AM_DISTCHECK_CONFIGURE_FLAGS = --with-ocf-root='$$dc_install_base/lib/ocf'

# Releases include all tests, examples and documents, but no Python or build artifacts.
EXTRA_DIST = .ci .clang-format .clang-tidy .github autogen.sh crm-examples debian docs m4/find-compiler \
	mkdocs.yml pyproject.toml quickstart rpm tests
dist-hook:
	cd '$(srcdir)' && find agents lib -name README.md -exec cp --parents -t '$(abs_builddir)/$(distdir)' {} +
	find '$(distdir)' -depth \( -name __pycache__ -o -name .pytest_cache -o -name .deps -o -name .dirstamp \
	  -o -name '*.o' -o -name '*.log' -o -name '*.trs' \) -exec rm -rf {} +
	cd '$(distdir)' && rm -f $(check_PROGRAMS)
	sed 's/@[V]ERSION@/$(VERSION)/' '$(srcdir)/rpm/redis-ha-agents.spec.in' >'$(distdir)/redis-ha-agents.spec'

# Builds a Debian package from a copy of the release files, in which autoreconf is run again.
deb: distdir
	rm -rf deb && $(MKDIR_P) deb && mv '$(distdir)' deb/source
	cd deb/source && rm -rf aclocal.m4 build-aux config.h.in configure Makefile.in
	unset DESTDIR MAKEFLAGS MAKELEVEL MFLAGS && CC='$(CC)' deb/source/debian/build '$(VERSION)' '$(abs_srcdir)'
	mv deb/redis-ha-agents_*.deb . && rm -rf deb
.PHONY: deb
