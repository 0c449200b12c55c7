# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/maintenance_lock.c %D%/maintenance_lock.h \
	%D%/preflight.c %D%/preflight.h \
	%D%/prepare_reload.c %D%/prepare_reload.h
