# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/child.c %D%/child.h \
	%D%/connections.c %D%/connections.h \
	%D%/interfaces.c %D%/interfaces.h \
	%D%/listeners.c %D%/listeners.h \
	%D%/memory.c %D%/memory.h \
	%D%/ports.c %D%/ports.h \
	%D%/proc.c %D%/proc.h \
	%D%/run.c %D%/run.h \
	%D%/sandbox.c %D%/sandbox.h \
	%D%/source_filter.c %D%/source_filter.h \
	%D%/start.c \
	%D%/tcp_sockets.c %D%/tcp_sockets.h \
	%D%/unprivileged.c %D%/unprivileged.h
