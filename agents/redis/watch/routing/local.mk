# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/direct_readers.c %D%/direct_readers.h \
	%D%/drain.c %D%/drain.h \
	%D%/publisher.c %D%/publisher.h
