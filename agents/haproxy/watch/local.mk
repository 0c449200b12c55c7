# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/diagnostics.c %D%/diagnostics.h \
	%D%/obedience.c %D%/obedience.h \
	%D%/own_backends.c %D%/own_backends.h \
	%D%/plan.c %D%/plan.h \
	%D%/readiness.c %D%/readiness.h \
	%D%/receiver.c %D%/receiver.h \
	%D%/writer.c %D%/writer.h

resident_PROGRAMS += agents/haproxy/haproxy-watch
agents_haproxy_haproxy_watch_SOURCES = %D%/main.c
