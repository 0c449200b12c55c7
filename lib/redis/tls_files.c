// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Which TLS files redis.conf names, and copies of them in memory. A server shows
 * `tls-client-cert-file` where it connects to others, and without one its `tls-cert-file` (Redis,
 * tls.c). So does a client that is on its side.
 */
#include "lib/redis/tls.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#define COPY_MAX  (1 << 20) /* bytes: the system's CA certificates are a quarter of it */
#define NAMES_MAX 10000     /* in a folder */

static void find_certificate(const struct redis_conf *conf, bool is_shown_to_clients,
                             struct redis_tls_files *files)
{
    bool has_own = !is_shown_to_clients && redis_conf_value(conf, "tls-client-cert-file");

    files->cert_file = redis_conf_path(conf, has_own ? "tls-client-cert-file" : "tls-cert-file");
    files->key_file = redis_conf_path(conf, has_own ? "tls-client-key-file" : "tls-key-file");
    files->key_password =
        xstrdup(redis_conf_value(conf, has_own ? "tls-client-key-file-pass" : "tls-key-file-pass"));
}

void redis_tls_files_find(const struct redis_conf *conf, const struct privileges *user,
                          const char *ca_file, const char *cert_file, const char *key_file,
                          bool is_shown_to_clients, struct redis_tls_files *files)
{
    *files = (struct redis_tls_files){.ca_file = xstrdup(ca_file),
                                      .ca_user = ca_file ? NULL : user,
                                      .cert_user = cert_file ? NULL : user};
    if (!ca_file) {
        files->ca_file = redis_conf_path(conf, "tls-ca-cert-file");
        files->ca_dir = redis_conf_path(conf, "tls-ca-cert-dir");
    }
    if (cert_file) { /* which may hold the key as well */
        files->cert_file = xstrdup(cert_file);
        files->key_file = xstrdup(key_file ? key_file : cert_file);
    } else {
        find_certificate(conf, is_shown_to_clients, files);
    }
}

void redis_tls_files_clear(struct redis_tls_files *files)
{
    free(files->ca_file);
    free(files->ca_dir);
    free(files->cert_file);
    free(files->key_file);
    secret_free(files->key_password);
    *files = (struct redis_tls_files){0};
}

/* ---- copies ---- */

static int add_file(int copy, const char *path)
{
    cleanup_secret char *text = NULL;
    off_t used = lseek(copy, 0, SEEK_CUR);
    int rc = used < COPY_MAX ? file_read(path, (size_t)(COPY_MAX - used), &text) : -EFBIG;

    if (rc)
        return rc;
    return write(copy, text, strlen(text)) < 0 || write(copy, "\n", 1) < 0 ? -errno : 0;
}

/* OpenSSL finds them by their names: the subject's hash and a number. What cannot be read is no CA.
 */
static void add_directory(int copy, const char *path)
{
    cleanup_closedir DIR *files = opendir(path);
    const struct dirent *entry;

    for (int i = 0; files && i < NAMES_MAX && (entry = readdir(files)); i++) {
        cleanup_free char *file = xasprintf("%s/%s", path, entry->d_name);

        if (strspn(entry->d_name, "0123456789abcdef") == 8 && entry->d_name[8] == '.')
            (void)add_file(copy, file);
    }
}

int redis_tls_copy(const struct privileges *user, const char *file, const char *directory,
                   char **copy, char **problem)
{
    cleanup_privileges struct privileges before = privileges_assume(user);
    int fd = memfd_create("certificates", MFD_CLOEXEC), rc = fd < 0 ? -errno : 0;

    if (!rc && file)
        rc = add_file(fd, file);
    if (!rc && directory)
        add_directory(fd, directory);
    if (rc) {
        *problem = xasprintf("TLS: %s: %s", file ? file : directory,
                             rc == -EINVAL ? "is no file" : strerror(-rc));
        cleanup_closep(&fd);
        return rc;
    }
    *copy = xasprintf("/proc/%d/fd/%d", (int)getpid(), fd);
    return fd;
}
