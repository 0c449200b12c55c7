# SPDX-License-Identifier: GPL-2.0-or-later
agents_libagents_a_SOURCES += \
	%D%/haproxy_file.c %D%/haproxy_file.h \
	%D%/plan.c %D%/plan.h \
	%D%/plan_layout.c %D%/plan_layout.h \
	%D%/setup.c \
	%D%/setup_address.c %D%/setup_address.h \
	%D%/setup_clients.c %D%/setup_clients.h \
	%D%/setup_files.c %D%/setup_files.h \
	%D%/setup_instructions.c %D%/setup_instructions.h \
	%D%/setup_passwords.c %D%/setup_passwords.h \
	%D%/setup_programs.c %D%/setup_programs.h \
	%D%/setup_request.c %D%/setup_request.h \
	%D%/setup_second.c %D%/setup_second.h \
	%D%/setup_survey.c %D%/setup_survey.h \
	%D%/setup_tls.c %D%/setup_tls.h \
	%D%/template.c %D%/template.h
