// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Hands the generated seeds and the tokens of fuzz.h to libFuzzer, which reads only files. They are
 * written to the directory FUZZ_WORK, as corpus/seed-N and dictionary.
 */
#ifndef RHA_FUZZ_LIBFUZZER_H
#define RHA_FUZZ_LIBFUZZER_H

#include "lib/base/memory.h"

static void write_seed(const char *directory, size_t index)
{
    const struct fuzz_input *seed = &fuzz_seeds[index];
    cleanup_free char *path = xasprintf("%s/corpus/seed-%zu", directory, index);
    FILE *out = fopen(path, "w");

    require(out && fwrite(seed->data, 1, seed->size, out) == seed->size && fclose(out) == 0);
}

static void write_dictionary(const char *directory)
{
    cleanup_free char *path = xasprintf("%s/dictionary", directory);
    FILE *out = fopen(path, "w");

    require(out);
    for (size_t i = 0; i < ARRAY_SIZE(fuzz_tokens); i++) {
        fputs("\"", out);
        for (const char *c = fuzz_tokens[i]; *c; c++)
            fprintf(out, "\\x%02x", (unsigned char)*c);
        fputs("\"\n", out);
    }
    require(fclose(out) == 0);
}

/* libFuzzer calls this before it reads any file. */
int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    const char *directory = getenv("FUZZ_WORK");

    if (!directory)
        return 0;
    if (generate_seeds)
        generate_seeds();
    for (size_t i = 0; i < fuzz_seed_count; i++)
        write_seed(directory, i);
    write_dictionary(directory);
    return 0;
}

#endif
