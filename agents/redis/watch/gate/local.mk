# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/admitted.c %D%/admitted.h \
	%D%/mode.c %D%/mode.h \
	%D%/port_filter.c %D%/port_filter.h \
	%D%/replica_port.c %D%/replica_port.h \
	%D%/settings.c %D%/settings.h \
	%D%/supervisor.c %D%/supervisor.h
