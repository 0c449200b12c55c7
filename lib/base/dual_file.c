// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A file that holds its text twice, so that a write that is cut off leaves one copy whole. Each
 * copy has a head, its text, and empty lines up to its full size, so that people can read the file.
 * All blocks exist from the first write on: later ones change neither the file's length nor its
 * place, which is what a disk takes long for.
 */
#include "lib/base/dual_file.h"

#include "lib/base/util.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#define HEAD      "copy "
#define HEAD_SIZE 43 /* the word, 20 digits, 16 digits, what parts them */
#define COPY_SIZE 8192
#define FILE_SIZE (2 * COPY_SIZE)

/* FNV-1a. */
static uint64_t checksum(uint64_t number, const char *copy)
{
    uint64_t sum = UINT64_C(14695981039346656037) ^ number;

    for (size_t i = HEAD_SIZE; i < COPY_SIZE; i++)
        sum = (sum ^ (unsigned char)copy[i]) * UINT64_C(1099511628211);
    return sum;
}

/* `copy` gets COPY_SIZE bytes, without a NUL at their end. */
static void put_copy(char *copy, uint64_t number, const char *text)
{
    char head[HEAD_SIZE + 1];

    memset(copy, '\n', COPY_SIZE);
    for (size_t i = 0; text[i]; i++)
        copy[HEAD_SIZE + i] = text[i];
    snprintf(head, sizeof(head), HEAD "%020" PRIu64 " %016" PRIx64 "\n", number,
             checksum(number, copy));
    memcpy(copy, head, HEAD_SIZE);
}

/* Its number; 0: it is not whole. */
static uint64_t number_of(const char *copy)
{
    uint64_t number, sum;

    if (sscanf(copy, HEAD "%20" SCNu64 " %16" SCNx64 "\n", &number, &sum) != 2 ||
        sum != checksum(number, copy))
        return 0;
    return number;
}

/* Where the newest whole copy begins, and its number; 0: neither is whole. */
static size_t find_newest(const char *copies, uint64_t *number)
{
    uint64_t first = number_of(copies), second = number_of(copies + COPY_SIZE);

    *number = first > second ? first : second;
    return first >= second ? 0 : COPY_SIZE;
}

/* 0; -ENOENT: there is none, or it has another text; -errno. */
static int read_copies(const char *path, char **copies)
{
    int rc = file_read(path, FILE_SIZE, copies);

    if (!rc && (strlen(*copies) != FILE_SIZE || !str_starts(*copies, HEAD)))
        rc = -ENOENT;
    return rc;
}

static int write_both(const char *path, const char *text, mode_t mode)
{
    cleanup_free char *copies = xcalloc(1, FILE_SIZE + 1);

    put_copy(copies, 1, text);
    put_copy(copies + COPY_SIZE, 2, text);
    return file_write_atomic(path, copies, mode);
}

int dual_file_write(const char *path, const char *text, mode_t mode)
{
    cleanup_free char *copies = NULL;
    cleanup_close int fd = -1;
    uint64_t number;
    ssize_t written;
    size_t place;

    if (strlen(text) > DUAL_FILE_TEXT_MAX)
        return -EFBIG;
    if (read_copies(path, &copies))
        return write_both(path, text, mode);
    place = COPY_SIZE - find_newest(copies, &number);
    put_copy(copies, number + 1, text);
    fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    written = pwrite(fd, copies, COPY_SIZE, (off_t)place);
    if (written != COPY_SIZE)
        return written < 0 ? -errno : -EIO;
    return fdatasync(fd) ? -errno : 0;
}

int dual_file_read(const char *path, char **text)
{
    cleanup_free char *copies = NULL;
    int rc = read_copies(path, &copies);
    uint64_t number;
    size_t place;

    if (rc == -ENOENT && copies) {
        *text = steal_pointer(&copies);
        return 0;
    }
    if (rc)
        return rc;
    place = find_newest(copies, &number);
    if (!number)
        return -EBADMSG;
    *text = strndup(copies + place + HEAD_SIZE, COPY_SIZE - HEAD_SIZE);
    return *text ? 0 : -ENOMEM;
}
