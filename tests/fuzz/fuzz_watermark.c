// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the watermark file, which root reads and the unprivileged gate writes. The input has both
 * slots. It is read as it is, and again with correct checksums, which a mutation would not find.
 * Whatever was read, the next watermark must replace it. The gate does not write to a file that is
 * unreadable, which must therefore yield no position.
 */
#include "fuzz.h"

#include "lib/ha/redis_resource/data/watermark.c"
#include <sys/param.h>

#define CHECKSUM_DIGITS 16

static int create_file(void)
{
    int fd = memfd_create(WATERMARK_FILE, 0);

    require(ftruncate(fd, (off_t)FILE_BYTES) == 0);
    return fd;
}

/* A file in memory has no name, so it counts as deleted. It is written nevertheless. */
static void write_mark(int fd, const struct watermark *mark)
{
    int rc = watermark_write(fd, mark);

    require(rc == 0 || rc == -ESTALE);
}

void generate_seeds(void)
{
    struct watermark mark = {.epoch = 7, .aof_base = 2, .aof_size = 4000};
    cleanup_close int fd = create_file();
    char slots[2][SLOT_BYTES];

    for (mark.sequence = 1; mark.sequence <= 3; mark.sequence++) {
        mark.offset += 800;
        write_mark(fd, &mark);
        for (size_t i = 0; i < ARRAY_SIZE(slots); i++)
            require(pread(fd, slots[i], SLOT_BYTES, slot_offset(i)) == SLOT_BYTES);
        add_seed(slots, sizeof(slots));
    }
}

static void correct_checksum(char slot[SLOT_BYTES])
{
    cleanup_free char *fields =
        strndup(slot + CHECKSUM_DIGITS + 1, SLOT_BYTES - CHECKSUM_DIGITS - 1);

    fields[strcspn(fields, "\n")] = '\0';
    snprintf(slot, CHECKSUM_DIGITS + 1, "%016" PRIx64, str_hash(STR_HASH_START, fields));
    slot[CHECKSUM_DIGITS] = ' ';
}

static void check_file(const char *name, char slots[2][SLOT_BYTES])
{
    cleanup_close int fd = create_file();
    struct watermark mark, next;

    for (size_t i = 0; i < 2; i++)
        require(write_at(fd, slots[i], SLOT_BYTES, slot_offset(i)) == 0);
    mark = watermark_read(fd);
    accepted(name, mark.sequence > 0);
    require(mark.sequence <= INT64_MAX && mark.offset <= INT64_MAX);
    if (mark.is_unreadable) {
        require(!mark.sequence && !mark.epoch && !mark.offset && !mark.aof_base && !mark.aof_size);
        return;
    }
    if (mark.sequence == INT64_MAX)
        return;
    mark.sequence++;
    write_mark(fd, &mark);
    next = watermark_read(fd);
    require(!next.is_unreadable);
    require(memcmp(&next, &mark, offsetof(struct watermark, is_unreadable)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char slots[2][SLOT_BYTES] = {{}};

    memcpy(slots, data, MIN(size, sizeof(slots)));
    check_file("file", slots);
    correct_checksum(slots[0]);
    correct_checksum(slots[1]);
    check_file("fields", slots);
    return 0;
}
