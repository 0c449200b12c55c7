// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Provides main() for a fuzz target in `make check`, which must work without clang's libFuzzer.
 *
 *     TARGET MUTATIONS [FILE...]
 *
 * It runs the generated seeds and the files, and then that many mutations of them, which are the
 * same every time. An input that aborts the program is saved as FUZZ-FAILED, for which sanitizers
 * need ASAN_OPTIONS=abort_on_error=1.
 */
#ifndef RHA_FUZZ_REPLAY_H
#define RHA_FUZZ_REPLAY_H

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#define REPLAY_MAX  (1 << 20)
#define MUTANT_MAX  4096
#define MUTATIONS   6 /* Maximum per input. */
#define REPLAY_LEFT "FUZZ-FAILED"

static struct {
    uint64_t random;
    struct fuzz_input current;
} replayed = {.random = 1};

/* Draws a random number with splitmix64. */
static uint64_t replay_draw(uint64_t below)
{
    uint64_t mixed = replayed.random += 0x9e3779b97f4a7c15;

    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111eb;
    return (mixed ^ (mixed >> 31)) % below;
}

/* Inserts bytes at a random position, and truncates the input if it overflows. */
static void replay_insert(struct fuzz_input *mutant, const uint8_t *data, size_t size)
{
    size_t at = replay_draw(mutant->size + 1), tail;

    size = size > MUTANT_MAX - at ? MUTANT_MAX - at : size;
    tail = mutant->size - at;
    tail = tail > MUTANT_MAX - at - size ? MUTANT_MAX - at - size : tail;
    memmove(mutant->data + at + size, mutant->data + at, tail);
    memcpy(mutant->data + at, data, size);
    mutant->size = at + size + tail;
}

static void replay_splice(struct fuzz_input *mutant)
{
    const struct fuzz_input *other = &fuzz_seeds[replay_draw(fuzz_seed_count)];
    size_t from = replay_draw(other->size + 1);

    replay_insert(mutant, other->data + from, replay_draw(other->size - from + 1));
}

static void replay_drop(struct fuzz_input *mutant)
{
    size_t at = replay_draw(mutant->size + 1), count = replay_draw(mutant->size - at + 1);

    memmove(mutant->data + at, mutant->data + at + count, mutant->size - at - count);
    mutant->size -= count;
}

static void replay_mutate(struct fuzz_input *mutant)
{
    const char *hostile = fuzz_tokens[replay_draw(sizeof(fuzz_tokens) / sizeof(char *))];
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
static void replay_run(const struct fuzz_input *input)
{
    uint8_t *data = malloc(input->size ? input->size : 1);

    if (!data)
        exit(1);
    memcpy(data, input->data, input->size);
    replayed.current = (struct fuzz_input){data, input->size};
    LLVMFuzzerTestOneInput(data, input->size);
    free(data);
}

static void replay_mutant(void)
{
    static uint8_t data[MUTANT_MAX];
    const struct fuzz_input *from = &fuzz_seeds[replay_draw(fuzz_seed_count)];
    struct fuzz_input mutant = {data, from->size < MUTANT_MAX ? from->size : MUTANT_MAX};

    memcpy(data, from->data, mutant.size);
    for (uint64_t left = replay_draw(MUTATIONS) + 1; left > 0; left--)
        replay_mutate(&mutant);
    replay_run(&mutant);
}

static void replay_read(const char *path)
{
    static uint8_t data[REPLAY_MAX];
    FILE *in = fopen(path, "r");

    if (!in) {
        perror(path);
        exit(1);
    }
    add_seed(data, fread(data, 1, sizeof(data), in));
    fclose(in);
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

int main(int argc, char **argv)
{
    const struct sigaction action = {.sa_handler = replay_aborted, .sa_flags = (int)SA_RESETHAND};

    if (generate_seeds)
        generate_seeds();
    for (int i = 2; i < argc; i++)
        replay_read(argv[i]);
    if (argc < 2 || !fuzz_seed_count) {
        fprintf(stderr, "usage: %s MUTATIONS [FILE...]\n", argv[0]);
        return 2;
    }
    sigaction(SIGABRT, &action, nullptr);
    for (size_t i = 0; i < fuzz_seed_count; i++)
        replay_run(&fuzz_seeds[i]);
    for (long left = atol(argv[1]); left > 0; left--)
        replay_mutant();
    return 0;
}

#endif
