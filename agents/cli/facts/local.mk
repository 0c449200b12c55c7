# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/config.c \
	%D%/facts.c %D%/facts.h \
	%D%/failures.c \
	%D%/fence_race.h \
	%D%/fencing.c \
	%D%/gather.c \
	%D%/pacemaker.c \
	%D%/placement.c \
	%D%/primary.c \
	%D%/private.h \
	%D%/profile.c \
	%D%/save_fit.c %D%/save_fit.h \
	%D%/selfchecks.c \
	%D%/simulation.c \
	%D%/synchronous.c \
	%D%/updates.c
