# SPDX-License-Identifier: GPL-2.0-or-later
resident_PROGRAMS += agents/redis/redis-inspect
agents_redis_redis_inspect_SOURCES = \
	%D%/files.c %D%/files.h \
	%D%/lines.c %D%/lines.h \
	%D%/main.c \
	%D%/sync.c %D%/sync.h \
	%D%/upstream.c %D%/upstream.h
