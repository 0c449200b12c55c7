# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/aof.c %D%/aof.h \
	%D%/aof_cut.c %D%/aof_cut.h \
	%D%/async.c %D%/async.h \
	%D%/client.c %D%/client.h \
	%D%/client_list.c %D%/client_list.h \
	%D%/conf.c %D%/conf.h \
	%D%/conf_bind.c \
	%D%/conf_edit.c %D%/conf_edit.h \
	%D%/conf_password.c %D%/conf_password.h \
	%D%/conf_text.c %D%/conf_text.h \
	%D%/credentials.c %D%/credentials.h \
	%D%/empty_sync.c %D%/empty_sync.h \
	%D%/info.c %D%/info.h \
	%D%/log_line.c %D%/log_line.h \
	%D%/password_input.c %D%/password_input.h \
	%D%/snapshot.c %D%/snapshot.h \
	%D%/tls.c %D%/tls.h \
	%D%/tls_check.c %D%/tls_check.h \
	%D%/tls_files.c \
	%D%/wire.c %D%/wire.h
