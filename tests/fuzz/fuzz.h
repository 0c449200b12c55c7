// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What every fuzz target includes. A target defines LLVMFuzzerTestOneInput(), and passes the
 * verdict of each parser to accepted(). The counts are printed at the end, and tests/fuzz/sample
 * fails if a parser has accepted nothing, because the code behind it has then not been tested.
 */
#ifndef RHA_FUZZ_FUZZ_H
#define RHA_FUZZ_FUZZ_H

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PARSERS_MAX 8
#define SEEDS_MAX   64

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/*
 * A target for a binary or authenticated format of ours defines this function. It passes the output
 * of the real encoder to add_seed(), so that the seeds follow every change of the format.
 */
__attribute__((weak)) void generate_seeds(void);

struct fuzz_input {
    uint8_t *data;
    size_t size;
};

static struct fuzz_input fuzz_seeds[SEEDS_MAX];
static size_t fuzz_seed_count;

static struct fuzz_parser {
    const char *name;
    unsigned long long inputs, accepted;
} fuzz_parsers[PARSERS_MAX];

/* Boundary values, false lengths and premature terminators. */
static const char *const fuzz_tokens[] = {
    "*2147483647\r\n",
    "*-2147483648\r\n",
    "*4294967296\r\n",
    "*0\r\n",
    "*-1\r\n",
    "*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n",
    "$2147483647\r\n",
    "$-1\r\n",
    "$-2\r\n",
    "$0\r\n\r\n",
    "$18446744073709551616\r\n",
    ":9223372036854775807\r\n",
    ":-9223372036854775808\r\n",
    ":99999999999999999999\r\n",
    "+\r\n",
    "-\r\n",
    "-ERR unknown command `x`, with args beginning with: `secret`\r\n",
    "9223372036854775807",
    "9223372036854775806",
    "-9223372036854775808",
    "4294973675",
    "65536",
    "-1",
    "\r\n",
    "\n",
    ",",
    " ",
    "%s%n",
    "\xff\xfe",
    "\xff\xff\xff\xff\xff\xff\xff\xff",
    "\xff\xff\xff\xff\xff\xff\xff\x7f",
    "';id;'",
    "\x1b[2J",
    "*3\r\n$12\r\npunsubscribe\r\n$-1\r\n:0\r\n",
    "*4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$-1\r\n$-1\r\n",
    "primary ",
};

static inline void require(bool condition)
{
    if (!condition)
        abort();
}

/* Counts one input of the named parser, and returns `is_accepted`. */
static inline bool accepted(const char *name, bool is_accepted)
{
    struct fuzz_parser *parser = fuzz_parsers;

    while (parser->name && strcmp(parser->name, name) != 0)
        require(++parser < fuzz_parsers + PARSERS_MAX);
    parser->name = name;
    parser->inputs++;
    parser->accepted += is_accepted;
    return is_accepted;
}

__attribute__((destructor)) static void print_counts(void)
{
    for (size_t i = 0; i < PARSERS_MAX && fuzz_parsers[i].name; i++)
        printf("accepted: %s %llu of %llu\n", fuzz_parsers[i].name, fuzz_parsers[i].accepted,
               fuzz_parsers[i].inputs);
}

/* Keeps a copy of the bytes until the program exits. */
static inline void add_seed(const void *data, size_t size)
{
    struct fuzz_input *seed = &fuzz_seeds[fuzz_seed_count];

    require(++fuzz_seed_count <= SEEDS_MAX);
    seed->size = size;
    seed->data = malloc(size + 1);
    if (!seed->data)
        abort();
    memcpy(seed->data, data, size);
}

#ifdef RHA_LIBFUZZER
#include "libfuzzer.h"
#else
#include "replay.h"
#endif

#endif
