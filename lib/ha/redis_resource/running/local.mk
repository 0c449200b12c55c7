# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/acl_check.c %D%/acl_check.h \
	%D%/config_history.c %D%/config_history.h \
	%D%/last_save.c %D%/last_save.h \
	%D%/log_parser.c %D%/log_parser.h \
	%D%/oom_kills.c %D%/oom_kills.h \
	%D%/own_clients.c %D%/own_clients.h \
	%D%/probe.c %D%/probe.h \
	%D%/unmanaged.c %D%/unmanaged.h
