# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/address.c %D%/address.h \
	%D%/helper.c %D%/helper.h \
	%D%/helper_main.c \
	%D%/last_failure.c %D%/last_failure.h \
	%D%/process.c %D%/process.h \
	%D%/product.c %D%/product.h \
	%D%/repair.c %D%/repair.h \
	%D%/risk.c %D%/risk.h \
	%D%/state_file.c %D%/state_file.h \
	%D%/versions.c %D%/versions.h

pacemakerunitdir = $(unitdir)/pacemaker.service.d
dist_pacemakerunit_DATA = %D%/pacemaker.service.d/redis-ha-agents.conf
