// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * An address counts as used if a TCP handshake gets any answer from it. ARP would not do, because
 * the networks of some clouds answer it for every address.
 */
#include "agents/cli/verbs/setup/setup_address.h"

#include "agents/cli/support/cli.h"
#include "lib/process/interfaces.h"
#include "lib/process/ports.h"
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <string.h>

constexpr int ANSWER_MS = 500;
constexpr int SSH_PORT = 22; /* A machine's firewall is most likely to leave this port open. */

const char *setup_reserved_position(const char *ip, int prefix_length)
{
    bool is_ipv6 = strchr(ip, ':');
    int length = is_ipv6 ? 128 : 32, ones = 0;
    uint8_t bytes[sizeof(struct in6_addr)];

    /* A subnet of two addresses reserves neither (RFC 3021 and RFC 6164). */
    if (length - prefix_length < 2 || inet_pton(is_ipv6 ? AF_INET6 : AF_INET, ip, bytes) != 1)
        return nullptr;
    for (int bit = prefix_length; bit < length; bit++)
        ones += bytes[bit / 8] >> (7 - bit % 8) & 1;
    if (!ones)
        return "first";
    /* IPv6 has no broadcast address, but its routers share the first one (RFC 4291). */
    return !is_ipv6 && ones == length - prefix_length ? "last" : nullptr;
}

static bool is_answering(const char *ip)
{
    struct pollfd probes[] = {{.fd = port_probe_start(ip, SSH_PORT), .events = POLLOUT},
                              {.fd = port_probe_start(ip, REDIS_PORT), .events = POLLOUT}};
    bool has_answered = false;

    (void)poll(probes, ARRAY_SIZE(probes), ANSWER_MS);
    for (size_t i = 0; i < ARRAY_SIZE(probes); i++) {
        int rc = probes[i].fd < 0 ? probes[i].fd : port_probe_finish(probes[i].fd);

        has_answered |= rc == 0 || rc == -ECONNREFUSED;
    }
    return has_answered;
}

static int validate(const struct plan *plan, const char *option, const struct plan_address *address)
{
    int local_length = address_prefix_length(address->ip);
    int length =
        address->prefix_length ? (int)parse_leading(address->prefix_length, 128) : local_length;
    const char *position = length < 0 ? nullptr : setup_reserved_position(address->ip, length);

    if (position)
        return cli_refuse("--%s: %s is the %s address of its /%d subnet, which is reserved; "
                          "expected an unused address.",
                          option, address->ip, position, length);
    /* A migration adopts an address in use. Beyond the subnet, a middlebox may answer instead. */
    if (plan->has.maintenance_mode || local_length < 0 || !is_answering(address->ip))
        return CLI_DONE;
    return cli_refuse("--%s: a machine already answers on %s; expected an unused address. To take "
                      "it over, see \"Migrate from standalone Sentinel\" in docs/migration.md.",
                      option, address->ip);
}

int setup_validate_new_addresses(const struct plan *plan)
{
    if (plan->vip.ip && !plan->has.vip && validate(plan, "address", &plan->vip))
        return CLI_NOT_DONE;
    return plan_adds_readers(plan) ? validate(plan, "readers", &plan->readers) : CLI_DONE;
}
