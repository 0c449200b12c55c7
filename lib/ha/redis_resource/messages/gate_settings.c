// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A replica keeps its index while the others come and go, so the index is part of its names.
 */
#include "lib/ha/redis_resource/messages/gate_settings.h"

#define REPLICA(i)                                                                                 \
    FIELD("replica" #i, struct gate_settings, replica[i], .omits_zero = true),                     \
        FIELD("key" #i, struct gate_settings, replica_key[i], .omits_zero = true)

const struct field gate_setting_fields[] = {
    FIELD("server", struct gate_settings, server),
    FIELD("server-pid", struct gate_settings, server_pid, .omits_zero = true),
    FIELD("unloaded-epoch", struct gate_settings, unloaded_epoch, .omits_zero = true),
    FIELD("unloaded-offset", struct gate_settings, unloaded_offset, .omits_zero = true),
    FIELD("ended", struct gate_settings, ended),
    FIELD("epoch", struct gate_settings, epoch),
    FIELD("replid", struct gate_settings, replid),
    FIELD("durable", struct gate_settings, is_durable),
    FIELD("aof-abandoned", struct gate_settings, has_abandoned_aof),
    FIELD("awaits-work", struct gate_settings, awaits_work, .omits_zero = true),
    FIELD("closes-readers", struct gate_settings, closes_readers, .omits_zero = true),
    FIELD("passes-through", struct gate_settings, passes_through, .omits_zero = true),
    FIELD("required", struct gate_settings, required),
    FIELD("on-disk", struct gate_settings, on_disk),
    FIELD("manifest", struct gate_settings, manifest, .is_verbatim = true),
    FIELD("needs-sync", struct gate_settings, needs_sync, .omits_zero = true),
    FIELD("key", struct gate_settings, key, .omits_zero = true),
    REPLICA(0),
    REPLICA(1),
    REPLICA(2),
    REPLICA(3),
    REPLICA(4),
    REPLICA(5),
    REPLICA(6),
    REPLICA(7),
    REPLICA(8),
    {},
};
static_assert(GATE_REPLICAS_MAX == 9, "The table has the fields of each replica.");
