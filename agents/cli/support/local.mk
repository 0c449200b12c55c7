# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/cli.h \
	%D%/config_trial.c %D%/config_trial.h \
	%D%/given_password.c %D%/given_password.h \
	%D%/group_request.c %D%/group_request.h \
	%D%/paths.c \
	%D%/restart_progress.c %D%/restart_progress.h \
	%D%/watch.c \
	%D%/write_pause.c %D%/write_pause.h
