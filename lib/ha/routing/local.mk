# SPDX-License-Identifier: GPL-2.0-or-later
lib_librha_a_SOURCES += \
	%D%/address_announcer.c %D%/address_announcer.h \
	%D%/haproxy_diagnostics.c %D%/haproxy_diagnostics.h \
	%D%/haproxy_files.c %D%/haproxy_files.h \
	%D%/haproxy_sections.c %D%/haproxy_sections.h \
	%D%/proxy_watch.h \
	%D%/relay.c %D%/relay.h \
	%D%/relay_receiver.c \
	%D%/route.c %D%/route.h \
	%D%/vip_clients.c %D%/vip_clients.h \
	%D%/vip_monitor.c \
	%D%/vip_verdict.c %D%/vip_verdict.h \
	%D%/vrrp.h
