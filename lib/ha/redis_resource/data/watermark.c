// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The file has three blocks. The first begins with `ended` in the machine's byte order; only
 * running programs use that, so it is not synced. The other two are written in turn, so that a
 * power failure can tear only a watermark that has confirmed nothing. Each begins with one line: a
 * checksum, and the NAME=VALUE fields that it covers.
 */
#include "lib/ha/redis_resource/data/watermark.h"

#include "lib/base/fd.h"
#include "lib/base/fields.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

constexpr int BLOCK_BYTES = 4096;
#define FILE_BYTES (3 * BLOCK_BYTES)
constexpr int SLOT_BYTES = 512;

static const struct field watermark_fields[] = {
    FIELD("sequence", struct watermark, sequence, .is_required = true, .max = INT64_MAX),
    FIELD("epoch", struct watermark, epoch, .is_required = true),
    FIELD("offset", struct watermark, offset, .is_required = true, .max = INT64_MAX),
    FIELD("aof-base", struct watermark, aof_base, .is_required = true),
    FIELD("aof-size", struct watermark, aof_size, .is_required = true),
    FIELD("aof-files", struct watermark, aof_files, .omits_zero = true),
    FIELD("tentative", struct watermark, is_tentative, .omits_zero = true),
    FIELD("retraction", struct watermark, is_retraction, .omits_zero = true),
    {},
};

static off_t slot_offset(uint64_t sequence)
{
    return (off_t)(1 + sequence % 2) * BLOCK_BYTES;
}

/* fstat() would ask for the timestamps, and make the kernel update them with every write. */
static off_t size_of(int fd)
{
    struct statx status;

    return statx(fd, "", AT_EMPTY_PATH, STATX_SIZE, &status) == 0 ? (off_t)status.stx_size : -1;
}

static bool is_complete(int fd)
{
    return size_of(fd) >= FILE_BYTES;
}

static int write_at(int fd, const void *bytes, size_t length, off_t offset)
{
    ssize_t written = pwrite(fd, bytes, length, offset);

    if (written < 0)
        return -errno;
    return (size_t)written == length ? 0 : -EIO;
}

/* The blocks are allocated at once, so that a full disk does not stop the writes. */
int watermark_open(const char *state_dir, bool may_create)
{
    int flags = O_RDWR | O_CLOEXEC | (may_create ? O_CREAT : 0);
    cleanup_close int directory = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = directory < 0 ? -1 : openat(directory, WATERMARK_FILE, flags, 0600);
    int error;

    if (fd < 0)
        return -errno;
    if (size_of(fd) != 0)
        return fd;
    error = fsync(directory) ? errno : posix_fallocate(fd, 0, FILE_BYTES);
    if (error)
        close(fd);
    return error ? -error : fd;
}

/* Returns 0 if the slot is valid or unused, -EILSEQ if it is torn, or another -errno. */
static int read_slot(int fd, uint64_t number, struct watermark *mark)
{
    char text[SLOT_BYTES + 1] = "", *fields;
    uint64_t checksum;

    if (pread(fd, text, SLOT_BYTES, slot_offset(number)) != SLOT_BYTES)
        return -EIO;
    if (memcmp(text, (char[SLOT_BYTES]){}, SLOT_BYTES) == 0)
        return 0;
    checksum = strtoull(text, &fields, 16);
    fields[strcspn(fields, "\n")] = '\0';
    if (*fields != ' ' || checksum != str_hash(STR_HASH_START, fields + 1))
        return -EILSEQ;
    return fields_parse(fields, watermark_fields, mark) ? -EBADMSG : 0;
}

struct watermark watermark_read(int fd)
{
    const struct watermark unreadable = {.is_unreadable = true};
    struct watermark slot[2] = {};
    size_t torn = 0;

    /* The file is empty if the node has lost power while it was created. */
    if (!is_complete(fd))
        return size_of(fd) ? unreadable : (struct watermark){};
    for (size_t i = 0; i < ARRAY_SIZE(slot); i++) {
        int rc = read_slot(fd, i, &slot[i]);

        torn += rc == -EILSEQ;
        if ((rc && rc != -EILSEQ) || torn == ARRAY_SIZE(slot))
            return unreadable;
    }
    return slot[slot[1].sequence > slot[0].sequence];
}

struct watermark watermark_read_previous(int fd, const struct watermark *last)
{
    struct watermark previous = {};

    if (read_slot(fd, last->sequence - 1, &previous) || previous.sequence + 1 != last->sequence)
        return (struct watermark){};
    return previous;
}

struct watermark watermark_load(const char *state_dir)
{
    cleanup_free char *path = xasprintf("%s/" WATERMARK_FILE, state_dir);
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return (struct watermark){.is_unreadable = errno == EIO};
    return watermark_read(fd);
}

void watermark_keep_unreadable(const char *state_dir)
{
    cleanup_free char *path = xasprintf("%s/" WATERMARK_FILE, state_dir);
    cleanup_free char *kept = xasprintf("%s/" WATERMARK_UNREADABLE_FILE, state_dir);

    if (watermark_load(state_dir).is_unreadable && rename(path, kept) == 0)
        log_error("%s is damaged or from a later release, and was renamed to %s", path, kept);
}

int watermark_write(int fd, const struct watermark *mark)
{
    cleanup_free char *fields = fields_format(watermark_fields, mark);
    char text[SLOT_BYTES] = "";
    struct statx status;
    int rc;

    snprintf(text, sizeof(text), "%016" PRIx64 " %s\n", str_hash(STR_HASH_START, fields), fields);
    rc = write_at(fd, text, sizeof(text), slot_offset(mark->sequence));
    if (rc)
        return rc;
    if (fdatasync(fd) || statx(fd, "", AT_EMPTY_PATH, STATX_NLINK, &status))
        return -errno;
    return status.stx_nlink ? 0 : -ESTALE;
}

int watermark_end_epochs(int fd, uint64_t ended, struct watermark *mark)
{
    int rc = write_at(fd, &ended, sizeof(ended), 0);

    atomic_thread_fence(memory_order_seq_cst);
    *mark = watermark_read(fd);
    return rc;
}

uint64_t watermark_load_ended(const char *state_dir)
{
    cleanup_free char *path = xasprintf("%s/" WATERMARK_FILE, state_dir);
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC);
    uint64_t ended = 0;

    return fd >= 0 && pread(fd, &ended, sizeof(ended), 0) > 0 ? ended : 0;
}

const _Atomic uint64_t *watermark_map_ended(int fd)
{
    void *block =
        is_complete(fd) ? mmap(nullptr, BLOCK_BYTES, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;

    return block == MAP_FAILED ? nullptr : block;
}
