# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/aof_copy.c %D%/aof_copy.h \
	%D%/dump.c %D%/dump.h \
	%D%/file_edit.c %D%/file_edit.h \
	%D%/omission.c %D%/omission.h \
	%D%/rdb_file.c %D%/rdb_file.h \
	%D%/scratch.c %D%/scratch.h \
	%D%/startable.c %D%/startable.h
