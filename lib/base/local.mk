# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/clock.c %D%/clock.h \
	%D%/dual_file.c %D%/dual_file.h \
	%D%/fd.c %D%/fd.h \
	%D%/fields.c %D%/fields.h \
	%D%/file.c %D%/file.h \
	%D%/hmac.c %D%/hmac.h \
	%D%/library.c %D%/library.h \
	%D%/log.c %D%/log.h \
	%D%/macros.h \
	%D%/memory.c %D%/memory.h \
	%D%/privileges.c %D%/privileges.h \
	%D%/sizes.h \
	%D%/socket.c %D%/socket.h \
	%D%/str.c %D%/str.h \
	%D%/strlist.c %D%/strlist.h \
	%D%/units.c %D%/units.h \
	%D%/untrusted.c %D%/untrusted.h \
	%D%/wrap.c %D%/wrap.h
