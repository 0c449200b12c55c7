# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/aof_overrides.c %D%/aof_overrides.h \
	%D%/backlog.c %D%/backlog.h \
	%D%/certificates.c %D%/certificates.h \
	%D%/comparison.c %D%/comparison.h \
	%D%/config_saves.c %D%/config_saves.h \
	%D%/disk_pace.c %D%/disk_pace.h \
	%D%/error_table.c %D%/error_table.h \
	%D%/files.c %D%/files.h \
	%D%/poller.c %D%/poller.h \
	%D%/rejected_writes.c %D%/rejected_writes.h \
	%D%/repairs.c %D%/repairs.h \
	%D%/saves.c %D%/saves.h \
	%D%/selfchecks.c %D%/selfchecks.h \
	%D%/snapshot.c %D%/snapshot.h \
	%D%/write_probe.c %D%/write_probe.h
