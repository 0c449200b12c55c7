// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Provides main() for a fuzz target that is not linked with libFuzzer.
 *
 * It replays each file on the command line, so that past failures are retested with any compiler.
 * It then runs N mutations of them with --random N, or as many as fit into --seconds S. Mutations
 * truncate and splice inputs, change bytes and insert hostile tokens. The same seed produces the
 * same inputs.
 *
 * An input that aborts the program is saved as FUZZ-FAILED, for which sanitizers need
 * ASAN_OPTIONS=abort_on_error=1. To use libFuzzer instead, build with clang and
 * -fsanitize=fuzzer,address,undefined.
 */
#ifndef RHA_FUZZ_REPLAY_H
#define RHA_FUZZ_REPLAY_H

#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REPLAY_MAX        (1 << 20)
#define MUTANT_MAX        4096
#define MUTATIONS         6 /* Maximum per input. */
#define CORPUS_MAX        64
#define PROGRESS_INTERVAL 100000
#define REPLAY_SEED       1
#define REPLAY_LEFT       "FUZZ-FAILED"

struct replay_input {
    uint8_t *data;
    size_t size;
};

static struct {
    struct replay_input corpus[CORPUS_MAX];
    size_t count;
    uint64_t random, mutants;
    time_t until; /* End time, or 0 to run the requested number. */
    struct replay_input current;
} replayed;

/* Boundary values, false lengths and premature terminators. */
static const char *const replay_hostile[] = {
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

/* Draws a random number with splitmix64. */
static uint64_t replay_draw(uint64_t below)
{
    uint64_t mixed = replayed.random += 0x9e3779b97f4a7c15;

    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111eb;
    return (mixed ^ (mixed >> 31)) % below;
}

/* Inserts bytes at a random position, and truncates the input if it overflows. */
static void replay_insert(struct replay_input *mutant, const uint8_t *data, size_t size)
{
    size_t at = replay_draw(mutant->size + 1), tail;

    size = size > MUTANT_MAX - at ? MUTANT_MAX - at : size;
    tail = mutant->size - at;
    tail = tail > MUTANT_MAX - at - size ? MUTANT_MAX - at - size : tail;
    memmove(mutant->data + at + size, mutant->data + at, tail);
    memcpy(mutant->data + at, data, size);
    mutant->size = at + size + tail;
}

static void replay_splice(struct replay_input *mutant)
{
    const struct replay_input *other = &replayed.corpus[replay_draw(replayed.count)];
    size_t from = replay_draw(other->size + 1);

    replay_insert(mutant, other->data + from, replay_draw(other->size - from + 1));
}

static void replay_drop(struct replay_input *mutant)
{
    size_t at = replay_draw(mutant->size + 1), count = replay_draw(mutant->size - at + 1);

    memmove(mutant->data + at, mutant->data + at + count, mutant->size - at - count);
    mutant->size -= count;
}

static void replay_mutate(struct replay_input *mutant)
{
    const char *hostile = replay_hostile[replay_draw(sizeof(replay_hostile) / sizeof(char *))];
    uint8_t byte = (uint8_t)replay_draw(256);

    switch (replay_draw(5)) {
    case 0:
        mutant->size = replay_draw(mutant->size + 1);
        break;
    case 1:
        if (mutant->size)
            mutant->data[replay_draw(mutant->size)] = byte;
        break;
    case 2:
        replay_insert(mutant, (const uint8_t *)hostile, strlen(hostile));
        break;
    case 3:
        replay_splice(mutant);
        break;
    case 4:
        replay_drop(mutant);
        break;
    }
}

/* Runs the target on an exactly sized copy, so that sanitizers detect an overrun. */
static void replay_run(const struct replay_input *input)
{
    uint8_t *data = malloc(input->size ? input->size : 1);

    if (!data)
        exit(1);
    memcpy(data, input->data, input->size);
    replayed.current = (struct replay_input){data, input->size};
    LLVMFuzzerTestOneInput(data, input->size);
    free(data);
}

static void replay_random(uint64_t count)
{
    static uint8_t data[MUTANT_MAX];

    for (uint64_t i = 0; replayed.until ? time(NULL) < replayed.until : i < count; i++) {
        const struct replay_input *from = &replayed.corpus[replay_draw(replayed.count)];
        struct replay_input mutant = {data, from->size < MUTANT_MAX ? from->size : MUTANT_MAX};

        memcpy(data, from->data, mutant.size);
        for (uint64_t left = replay_draw(MUTATIONS) + 1; left > 0; left--)
            replay_mutate(&mutant);
        replay_run(&mutant);
        replayed.mutants++;
        if ((i + 1) % PROGRESS_INTERVAL == 0)
            fprintf(stderr, "%llu mutations so far\n", (unsigned long long)i + 1);
    }
}

static void replay_read(const char *path)
{
    struct replay_input *input = &replayed.corpus[replayed.count];
    FILE *in = fopen(path, "r");

    input->data = malloc(REPLAY_MAX);
    if (!input->data || !in || replayed.count == CORPUS_MAX - 1) {
        perror(path);
        exit(1);
    }
    input->size = fread(input->data, 1, REPLAY_MAX, in);
    fclose(in);
    replayed.count++;
    replay_run(input);
}

/* Saves the failing input. Because of SA_RESETHAND, the next SIGABRT terminates the program. */
static void replay_aborted(int signal_number)
{
    static const char message[] = "the failing input was saved to " REPLAY_LEFT "\n";
    int fd = open(REPLAY_LEFT, O_WRONLY | O_CREAT | O_TRUNC, 0644);

    if (fd >= 0 && write(fd, replayed.current.data, replayed.current.size) >= 0 &&
        write(STDERR_FILENO, message, sizeof(message) - 1) > 0)
        close(fd);
    raise(signal_number);
}

/* libFuzzer's own main() overrides this weak one. */
__attribute__((weak)) int main(int argc, char **argv)
{
    const struct sigaction action = {.sa_handler = replay_aborted, .sa_flags = (int)SA_RESETHAND};
    uint64_t count = 0;

    sigaction(SIGABRT, &action, NULL);
    replayed.random = REPLAY_SEED;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--random") == 0 && i + 1 < argc)
            count = strtoull(argv[++i], NULL, 10);
        else if (strcmp(argv[i], "--seconds") == 0 && i + 1 < argc)
            replayed.until = time(NULL) + atoi(argv[++i]);
        else if (strcmp(argv[i], "--seed") == 0 && i + 1 < argc)
            replayed.random = strtoull(argv[++i], NULL, 10);
        else
            replay_read(argv[i]);
    }
    if (replayed.count)
        replay_random(count);
    printf("%zu inputs, %llu mutations of them\n", replayed.count,
           (unsigned long long)replayed.mutants);
    for (size_t i = 0; i < replayed.count; i++)
        free(replayed.corpus[i].data);
    return replayed.count ? 0 : 2;
}

#endif
