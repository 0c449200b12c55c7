# SPDX-License-Identifier: GPL-2.0-or-later
resident_PROGRAMS += agents/redis/redis-selfcheck
agents_redis_redis_selfcheck_SOURCES = \
	%D%/addresses.c \
	%D%/files.c \
	%D%/formats.c \
	%D%/gate.c \
	%D%/main.c %D%/private.h \
	%D%/persist.c %D%/persist.h \
	%D%/persist_files.c \
	%D%/save.c \
	%D%/settings.c \
	%D%/start.c \
	%D%/updates.c
