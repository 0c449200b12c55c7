// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A record with every kind of field, for the tests of lib/base/fields.c.
 */
#ifndef RHA_TEST_SAMPLE_RECORD_H
#define RHA_TEST_SAMPLE_RECORD_H

#include "lib/base/fields.h"

struct sample {
    uint64_t big, hash;
    int64_t lag;
    char *path;
    int port, delta;
    enum {
        OFF,
        ON
    } mode;
    uint16_t nodes[2];
    uint8_t node_count, id[2];
    bool flag, has_lag;
    char name[6];
};

static const char *const mode_names[] = {[OFF] = "off", [ON] = "on"};

static const struct field sample_fields[] = {
    FIELD("port", struct sample, port, .is_required = true, .max = 65535),
    FIELD("big", struct sample, big, .omits_zero = true),
    FIELD("hash", struct sample, hash, .omits_zero = true, .is_hex = true),
    FIELD("delta", struct sample, delta, .omits_zero = true),
    FIELD("lag", struct sample, lag, FIELD_IF(struct sample, has_lag)),
    FIELD("mode", struct sample, mode, .omits_zero = true, FIELD_KEYWORDS(mode_names)),
    FIELD("flag", struct sample, flag, .omits_zero = true),
    FIELD("id", struct sample, id, .omits_zero = true),
    FIELD_LIST("node", struct sample, nodes, node_count),
    FIELD("name", struct sample, name, .omits_zero = true),
    FIELD("path", struct sample, path, .is_verbatim = true),
    {},
};

#endif
