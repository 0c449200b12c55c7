# SPDX-License-Identifier: GPL-2.0-or-later
simulated_sources += \
	%D%/auto_switchover.c \
	%D%/deposed.c \
	%D%/disk.c \
	%D%/early_promotion.c \
	%D%/hang.c \
	%D%/isolation.c \
	%D%/policy.h \
	%D%/reachability.c \
	%D%/reconfiguration.c \
	%D%/rejected_writes.c \
	%D%/reload.c \
	%D%/resignation.c \
	%D%/route.c \
	%D%/score.c \
	%D%/slow_work.c \
	%D%/state_message.c
