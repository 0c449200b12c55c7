# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/crash_report.c \
	%D%/monitor.c \
	%D%/monitor_result.c \
	%D%/past_failure.c \
	%D%/redis.h \
	%D%/rescue.c \
	%D%/role.c \
	%D%/start.c \
	%D%/status_without_watch.c \
	%D%/stop.c

ocf_PROGRAMS += agents/redis/redis
agents_redis_redis_SOURCES = %D%/main.c
