# SPDX-License-Identifier: GPL-2.0-or-later
# The programs print their own man pages and reference pages, so these cannot differ from the code.
referencedir = $(docdir)/docs/reference
if CAN_RUN
nodist_man7_MANS = man/ocf_redis-ha_haproxy.7 man/ocf_redis-ha_redis.7 man/ocf_redis-ha_sentinel.7 \
	man/ocf_redis-ha_vrrp.7
nodist_man8_MANS = man/redis-ha.8
nodist_reference_DATA = reference/commands.md reference/findings.md reference/haproxy-agent.md \
	reference/redis-agent.md reference/sentinel-agent.md reference/vrrp-agent.md
endif
man/ocf_redis-ha_%.7: $(ocf_PROGRAMS)
	$(AM_V_GEN)$(MKDIR_P) man && agents/$*/$* man > $@.tmp && mv $@.tmp $@
man/redis-ha.8: agents/cli/redis-ha$(EXEEXT)
	$(AM_V_GEN)$(MKDIR_P) man && agents/cli/redis-ha help --man > $@.tmp && mv $@.tmp $@
reference/%-agent.md: $(ocf_PROGRAMS)
	$(AM_V_GEN)$(MKDIR_P) reference && agents/$*/$* markdown > $@.tmp && mv $@.tmp $@
reference/commands.md: agents/cli/redis-ha$(EXEEXT)
	$(AM_V_GEN)$(MKDIR_P) reference && agents/cli/redis-ha help --markdown > $@.tmp && mv $@.tmp $@
reference/findings.md: agents/cli/redis-ha$(EXEEXT)
	$(AM_V_GEN)$(MKDIR_P) reference && agents/cli/redis-ha findings --markdown > $@.tmp && mv $@.tmp $@
CLEANFILES = $(nodist_man7_MANS) $(nodist_man8_MANS) $(nodist_reference_DATA)

# The documentation site. A target named "docs" would be run by "make dist", which ships that directory.
site: $(nodist_reference_DATA)
	PYTHONDONTWRITEBYTECODE=1 RHA_BUILD_DIR='$(abs_builddir)' mkdocs build --strict \
	  --config-file '$(srcdir)/mkdocs.yml' --site-dir '$(abs_builddir)/site'
.PHONY: site

dist_doc_DATA = README.md NEWS.md SECURITY.md CONTRIBUTING.md COPYING
install-data-local:
	(cd '$(srcdir)' && find docs crm-examples -type f ! -path 'docs/*.py' ! -name local.mk ! -path '*/__pycache__/*') | while read -r file; do \
	  directory='$(DESTDIR)$(docdir)'/$${file%/*}; install='$(INSTALL_DATA)'; \
	  if test -x '$(srcdir)'/"$$file"; then install='$(INSTALL_SCRIPT)'; fi; \
	  $(MKDIR_P) "$$directory" && $$install '$(srcdir)'/"$$file" "$$directory" || exit 1; \
	done
uninstall-local:
	rm -rf '$(DESTDIR)$(docdir)/docs' '$(DESTDIR)$(docdir)/crm-examples'
