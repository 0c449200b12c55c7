# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/alert.c %D%/alert.h \
	%D%/backends.c %D%/backends.h \
	%D%/bypass.c %D%/bypass.h \
	%D%/certificates.c %D%/certificates.h \
	%D%/configuration.c %D%/configuration.h \
	%D%/first_checks.c %D%/first_checks.h \
	%D%/hold.c %D%/hold.h \
	%D%/instance.c %D%/instance.h \
	%D%/lifecycle.c %D%/lifecycle.h \
	%D%/params.c %D%/params.h \
	%D%/ports.c %D%/ports.h \
	%D%/preamble.c %D%/preamble.h \
	%D%/proxy.c %D%/proxy.h \
	%D%/reload_guard.c %D%/reload_guard.h \
	%D%/server.c %D%/server.h \
	%D%/services.c %D%/services.h \
	%D%/sessions.c %D%/sessions.h \
	%D%/stats.c %D%/stats.h \
	%D%/status.c %D%/status.h \
	%D%/variables.c %D%/variables.h

dist_pkgdata_DATA += %D%/hold.lua
