// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps Pacemaker from restarting a resource when a reloadable parameter changes.
 */
#ifndef RHA_CLI_VERBS_SAFEGUARDS_PREPARE_RELOAD_H
#define RHA_CLI_VERBS_SAFEGUARDS_PREPARE_RELOAD_H

#include "lib/base/clock.h"

/*
 * Prepares the primitive with this ID. Returns NULL once the CIB
 * shows that it would not be restarted. Otherwise it returns the reason, which need not be freed.
 */
const char *prepare_reload(const char *resource, struct deadline deadline);

#endif
