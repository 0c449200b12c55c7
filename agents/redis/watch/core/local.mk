# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/epoch_file.c %D%/epoch_file.h \
	%D%/helper_group.c %D%/helper_group.h \
	%D%/history.c %D%/history.h \
	%D%/history_cause.c \
	%D%/history_downtime.c \
	%D%/history_loss.c \
	%D%/history_private.h \
	%D%/history_status.c \
	%D%/lag.c %D%/lag.h \
	%D%/loss.c %D%/loss.h \
	%D%/node_map.c %D%/node_map.h \
	%D%/past_names.c %D%/past_names.h \
	%D%/stall.c %D%/stall.h \
	%D%/state_check.c %D%/state_check.h \
	%D%/watch.h
