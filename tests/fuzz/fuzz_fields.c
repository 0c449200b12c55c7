// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Uses the input as a NAME=VALUE record, and as a value. Both must survive a round trip on one
 * line.
 */
#include "fuzz.h"

#include "lib/base/str.h"
#include "tests/unit/sample_record.h"

static void check_round_trip(const struct sample *sample)
{
    cleanup_free char *first = fields_format(sample_fields, sample), *second = nullptr;
    struct sample again = {};

    if (strchr(first, '\n') || fields_parse(first, sample_fields, &again))
        abort();
    second = fields_format(sample_fields, &again);
    if (!str_eq(first, second) || !str_eq(sample->path, again.path))
        abort();
    fields_free(sample_fields, &again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cleanup_free char *text = xasprintf("%.*s", (int)size, size ? (const char *)data : "");
    struct sample sample = {};

    if (!accepted("record", fields_parse(text, sample_fields, &sample) == 0) &&
        (sample.port || sample.path))
        abort();
    check_round_trip(&sample);
    fields_free(sample_fields, &sample);
    check_round_trip(&(struct sample){.path = text});
    return 0;
}
