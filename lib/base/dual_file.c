// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The file contains two copies, so an interrupted write leaves one of them intact. Each copy
 * consists of a header, the text, and newlines as padding, which keeps the file human-readable. The
 * first write allocates all blocks. Later writes change neither the size nor the location of the
 * file, which avoids slow metadata updates.
 */
#include "lib/base/dual_file.h"

#include "lib/base/file.h"
#include "lib/base/str.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#define HEADER_PREFIX "copy "
constexpr int HEADER_SIZE = 43; /* HEADER_PREFIX, 20 digits, a space, 16 digits and a newline. */
constexpr int COPY_SIZE = 8192;
#define FILE_SIZE (2 * COPY_SIZE)

/* Computes the FNV-1a hash of a copy's body, seeded with its sequence number. */
static uint64_t checksum(uint64_t sequence, const char *copy)
{
    uint64_t sum = UINT64_C(14695981039346656037) ^ sequence;

    for (size_t i = HEADER_SIZE; i < COPY_SIZE; i++)
        sum = (sum ^ (unsigned char)copy[i]) * UINT64_C(1099511628211);
    return sum;
}

/* Formats one copy into a buffer of COPY_SIZE bytes. The result is not NUL-terminated. */
static void format_copy(char *copy, uint64_t sequence, const char *text)
{
    char header[HEADER_SIZE + 1];

    memset(copy, '\n', COPY_SIZE);
    for (size_t i = 0; text[i]; i++)
        copy[HEADER_SIZE + i] = text[i];
    snprintf(header, sizeof(header), HEADER_PREFIX "%020" PRIu64 " %016" PRIx64 "\n", sequence,
             checksum(sequence, copy));
    memcpy(copy, header, HEADER_SIZE);
}

/* Returns the sequence number of a copy, or 0 if the copy is corrupt. */
static uint64_t read_sequence(const char *copy)
{
    uint64_t sequence, sum;

    if (sscanf(copy, HEADER_PREFIX "%20" SCNu64 " %16" SCNx64 "\n", &sequence, &sum) != 2 ||
        sum != checksum(sequence, copy))
        return 0;
    return sequence;
}

/* Returns the offset of the newest intact copy. *sequence is 0 if both copies are corrupt. */
static size_t find_newest(const char *copies, uint64_t *sequence)
{
    uint64_t first = read_sequence(copies), second = read_sequence(copies + COPY_SIZE);

    *sequence = first > second ? first : second;
    return first >= second ? 0 : COPY_SIZE;
}

/*
 * Reads both copies. Returns 0, -ENOENT if the file is missing or not in the dual format, or
 * another negative errno value.
 */
static int read_copies(const char *path, char **copies)
{
    int rc = file_read(path, FILE_SIZE, copies);

    if (!rc && (strlen(*copies) != FILE_SIZE || !str_starts(*copies, HEADER_PREFIX)))
        rc = -ENOENT;
    return rc;
}

static int create_file(const char *path, const char *text, mode_t mode)
{
    cleanup_free char *copies = xcalloc(1, FILE_SIZE + 1);

    format_copy(copies, 1, text);
    format_copy(copies + COPY_SIZE, 2, text);
    return file_write_atomic(path, copies, mode);
}

int dual_file_write(const char *path, const char *text, mode_t mode)
{
    cleanup_free char *copies = nullptr;
    cleanup_close int fd = -1;
    uint64_t sequence;
    ssize_t written;
    size_t offset;

    if (strlen(text) > DUAL_FILE_TEXT_MAX)
        return -EFBIG;
    if (read_copies(path, &copies))
        return create_file(path, text, mode);
    offset = COPY_SIZE - find_newest(copies, &sequence);
    format_copy(copies, sequence + 1, text);
    fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    written = pwrite(fd, copies, COPY_SIZE, (off_t)offset);
    if (written != COPY_SIZE)
        return written < 0 ? -errno : -EIO;
    return fdatasync(fd) ? -errno : 0;
}

int dual_file_read(const char *path, char **text)
{
    cleanup_free char *copies = nullptr;
    int rc = read_copies(path, &copies);
    uint64_t sequence;
    size_t offset;

    if (rc == -ENOENT && copies) {
        *text = steal_pointer(&copies);
        return 0;
    }
    if (rc)
        return rc;
    offset = find_newest(copies, &sequence);
    if (!sequence)
        return -EBADMSG;
    *text = xstrndup(copies + offset + HEADER_SIZE, COPY_SIZE - HEADER_SIZE);
    return 0;
}
