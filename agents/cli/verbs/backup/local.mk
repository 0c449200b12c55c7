# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/backup.c \
	%D%/backup_dir.c %D%/backup_dir.h \
	%D%/backup_until.c %D%/backup_until.h \
	%D%/dump_cluster.c %D%/dump_cluster.h \
	%D%/restore.c %D%/restore.h \
	%D%/restore_files.c \
	%D%/restore_memory.c \
	%D%/restore_servers.c
