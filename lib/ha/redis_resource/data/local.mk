# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/aof_check.c %D%/aof_check.h \
	%D%/aof_files.c %D%/aof_files.h \
	%D%/aof_skip.c %D%/aof_skip.h \
	%D%/data_files.c %D%/data_files.h \
	%D%/data_settings.c %D%/data_settings.h \
	%D%/file_conflicts.c %D%/file_conflicts.h \
	%D%/set_aside.c %D%/set_aside.h \
	%D%/stored.c %D%/stored.h \
	%D%/watermark.c %D%/watermark.h
