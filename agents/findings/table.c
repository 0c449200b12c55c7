// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compiles table.def into the array of finding types.
 */
#include "findings/findings.h"

#include "config.h"
#include "lib/base/util.h"

#define FINDING_WITH_TEXTS

static const struct finding_type types[FINDING_ID_COUNT] = {
#define FINDING(constant, ...) [FINDING_##constant] = {.id = __VA_ARGS__},
#include "findings/table.def"
#undef FINDING
};

const struct finding_type *finding_table = types;

const char *const finding_severity_names[] = {
    [SEVERITY_NOTE] = "note", [SEVERITY_WARNING] = "warning", [SEVERITY_ERROR] = "error"};

const char *const finding_label_names[] = {
    [LABEL_CAUSE] = "Cause",         [LABEL_ACTION] = "Action", [LABEL_ALTERNATIVE] = "Alternative",
    [LABEL_FOLLOW_UP] = "Follow-up", [LABEL_NOTE] = "Note",     [LABEL_LOST] = "Lost",
};

enum finding_id finding_lookup(const char *id)
{
    for (enum finding_id candidate = 0; candidate < FINDING_ID_COUNT; candidate++) {
        if (str_eq(finding_table[candidate].id, id))
            return candidate;
    }
    return FINDING_ID_COUNT;
}
