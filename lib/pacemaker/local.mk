# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/attr_manager.c %D%/attr_manager.h \
	%D%/attr_readback.c %D%/attr_readback.h \
	%D%/cib.c %D%/cib.h \
	%D%/cib_connection.c \
	%D%/cluster_status.c %D%/cluster_status.h \
	%D%/effective.c %D%/effective.h \
	%D%/private.h \
	%D%/scheduler.c %D%/scheduler.h \
	%D%/simulate.c \
	%D%/transition.c %D%/transition.h \
	%D%/xml.c %D%/xml.h

resident_PROGRAMS += lib/pacemaker/redis-ha-cib
lib_pacemaker_redis_ha_cib_SOURCES = \
	%D%/evaluator.c \
	%D%/evaluator_actions.c \
	%D%/evaluator_main.c \
	%D%/evaluator_private.h \
	%D%/evaluator_unpack.c \
	%D%/evaluator_values.c
lib_pacemaker_redis_ha_cib_LDADD = $(LDADD) $(SCHEDULER_LIBS)
