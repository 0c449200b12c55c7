// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The settings that locate a server's data files and select their format.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_DATA_DATA_SETTINGS_H
#define RHA_LIB_HA_REDIS_RESOURCE_DATA_DATA_SETTINGS_H

#include "lib/base/strlist.h"

struct redis_server;
struct redis_view;

enum setting_effect {
    LOCATES_RDB = 1,
    LOCATES_AOF = 2,
    SELECTS_FORMAT = 4,
};

/* Adds the file settings of redis.conf to *settings, as KEY=VALUE pairs. */
void redis_data_configured(const struct redis_server *server, struct strlist *settings);

/*
 * Updates *running with CONFIG GET. Returns false if that fails, for example if access is denied
 * or the data directory has been deleted.
 */
bool redis_data_query(const struct redis_server *server, const struct redis_view *view,
                      struct strlist *running);

/*
 * Finds the first setting with one of `effects` that differs between the two lists. Returns it as
 * "KEY VALUE" with its recorded value, or NULL if there is none. The caller frees the text.
 */
char *redis_data_find_change(const struct strlist *recorded, const struct strlist *configured,
                             unsigned int effects);

#endif
