# SPDX-License-Identifier: GPL-2.0-or-later
resident_PROGRAMS += agents/sentinel/sentinel-feed
agents_sentinel_sentinel_feed_SOURCES = %D%/main.c
agents_libagents_a_SOURCES += %D%/monitoring.c %D%/monitoring.h
