# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/append_config.c \
	%D%/client.c \
	%D%/node_command.c %D%/node_command.h \
	%D%/restart.c \
	%D%/sync.c \
	%D%/sync_save.c %D%/sync_save.h \
	%D%/updates.c %D%/updates.h
