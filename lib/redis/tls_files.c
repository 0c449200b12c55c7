// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the TLS files that redis.conf names, and copies them into memory. For outgoing connections
 * a server presents `tls-client-cert-file`, or `tls-cert-file` if that is unset (see tls.c in
 * Redis). Our clients do the same on its behalf.
 */
#include "lib/redis/tls.h"

#include "lib/base/file.h"
#include <errno.h>
#include <string.h>
#include <sys/mman.h>

/* In bytes, about four times the size of the system's CA bundle. */
constexpr int COPY_MAX = 1 << 20;
constexpr int ENTRIES_MAX = 10000; /* Limit on the entries examined in a directory. */

static void find_certificate(const struct redis_conf *conf, bool use_server_certificate,
                             struct redis_tls_files *files)
{
    bool use_client_files =
        !use_server_certificate && redis_conf_value(conf, "tls-client-cert-file");

    files->cert_file =
        redis_conf_path(conf, use_client_files ? "tls-client-cert-file" : "tls-cert-file");
    files->key_file =
        redis_conf_path(conf, use_client_files ? "tls-client-key-file" : "tls-key-file");
    files->key_password = xstrdup(redis_conf_value(
        conf, use_client_files ? "tls-client-key-file-pass" : "tls-key-file-pass"));
}

void redis_tls_files_find(const struct redis_conf *conf, const struct privileges *user,
                          const char *ca_file, const char *cert_file, const char *key_file,
                          bool use_server_certificate, struct redis_tls_files *files)
{
    *files = (struct redis_tls_files){.ca_file = xstrdup(ca_file),
                                      .ca_user = ca_file ? nullptr : user,
                                      .cert_user = cert_file ? nullptr : user};
    if (!ca_file) {
        files->ca_file = redis_conf_path(conf, "tls-ca-cert-file");
        files->ca_dir = redis_conf_path(conf, "tls-ca-cert-dir");
    }
    if (cert_file) { /* The certificate file may also contain the key. */
        files->cert_file = xstrdup(cert_file);
        files->key_file = xstrdup(key_file ? key_file : cert_file);
    } else {
        find_certificate(conf, use_server_certificate, files);
    }
}

void redis_tls_files_clear(struct redis_tls_files *files)
{
    free(files->ca_file);
    free(files->ca_dir);
    free(files->cert_file);
    free(files->key_file);
    secret_free(files->key_password);
    *files = (struct redis_tls_files){};
}

/* ---- In-memory copies ---- */

static int add_file(int copy, const char *path)
{
    cleanup_secret char *text = nullptr;
    off_t used = lseek(copy, 0, SEEK_CUR);
    int rc = used < COPY_MAX ? file_read(path, (size_t)(COPY_MAX - used), &text) : -EFBIG;

    if (rc)
        return rc;
    if (write(copy, text, strlen(text)) < 0 || write(copy, "\n", 1) < 0)
        return -errno;
    return 0;
}

/*
 * Appends the files that OpenSSL would use, whose names consist of the subject hash and a number.
 * Unreadable files are skipped.
 */
static void add_directory(int copy, const char *path)
{
    cleanup_closedir DIR *files = opendir(path);
    const struct dirent *entry;

    for (int i = 0; files && i < ENTRIES_MAX && (entry = readdir(files)); i++) {
        cleanup_free char *file = xasprintf("%s/%s", path, entry->d_name);

        if (strspn(entry->d_name, "0123456789abcdef") == 8 && entry->d_name[8] == '.')
            (void)add_file(copy, file);
    }
}

int redis_tls_copy(const struct privileges *user, const char *file, const char *directory,
                   char **copy, char **problem)
{
    cleanup_privileges struct privileges previous = privileges_assume(user);
    int fd = memfd_create("certificates", MFD_CLOEXEC), rc = fd < 0 ? -errno : 0;

    if (!rc && file)
        rc = add_file(fd, file);
    if (!rc && directory)
        add_directory(fd, directory);
    if (rc) {
        *problem = xasprintf("TLS: %s: %s", file ? file : directory,
                             rc == -EINVAL ? "is not a regular file" : strerror(-rc));
        cleanup_closep(&fd);
        return rc;
    }
    *copy = xasprintf("/proc/%d/fd/%d", (int)getpid(), fd);
    return fd;
}

char *redis_tls_read(const struct privileges *user, const char *file, const char *directory)
{
    cleanup_free char *path = nullptr, *problem = nullptr;
    cleanup_close int fd = redis_tls_copy(user, file, directory, &path, &problem);
    char *text = nullptr;

    return fd >= 0 && file_read(path, 2 * COPY_MAX, &text) == 0 ? text : nullptr;
}

char *redis_tls_read_identity(const struct redis_tls_files *files)
{
    cleanup_secret char *chain = redis_tls_read(files->cert_user, files->cert_file, nullptr);
    cleanup_secret char *key = redis_tls_read(files->cert_user, files->key_file, nullptr);

    return chain && key ? xasprintf("%s%s", chain, key) : nullptr;
}
