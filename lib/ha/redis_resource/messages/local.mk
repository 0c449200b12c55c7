# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/config_save.c %D%/config_save.h \
	%D%/dataset.c %D%/dataset.h \
	%D%/differences.c %D%/differences.h \
	%D%/display.c %D%/display.h \
	%D%/gate_control.c %D%/gate_control.h \
	%D%/gate_settings.c %D%/gate_settings.h \
	%D%/gate_status.c %D%/gate_status.h \
	%D%/info_values.c %D%/info_values.h \
	%D%/inspect.c %D%/inspect.h \
	%D%/report.c %D%/report.h \
	%D%/selfcheck.c %D%/selfcheck.h %D%/selfcheck.def \
	%D%/setting_rules.c \
	%D%/user_rules.c \
	%D%/watch_client.c %D%/watch_client.h
