# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/aof_sync.c %D%/aof_sync.h \
	%D%/channel.c %D%/channel.h \
	%D%/job.c %D%/job.h \
	%D%/poller.c %D%/poller.h \
	%D%/query.c %D%/query.h \
	%D%/relay.c %D%/relay.h \
	%D%/responder.c %D%/responder.h \
	%D%/writer.c %D%/writer.h

resident_PROGRAMS += agents/redis/redis-gate
agents_redis_redis_gate_SOURCES = %D%/main.c
