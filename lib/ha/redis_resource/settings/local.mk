# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/action_state.c %D%/action_state.h \
	%D%/aof_settings.c %D%/aof_settings.h \
	%D%/confinement.c %D%/confinement.h \
	%D%/loader.c %D%/loader.h \
	%D%/login.c %D%/login.h \
	%D%/params.c %D%/params.h \
	%D%/port.c %D%/port.h \
	%D%/server.h \
	%D%/state_files.c %D%/state_files.h \
	%D%/state_formats.c %D%/state_formats.h \
	%D%/tls_copies.c %D%/tls_copies.h \
	%D%/upstream.c %D%/upstream.h
