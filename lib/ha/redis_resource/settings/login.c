// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * OpenSSL loads certificates from paths, so the receiver puts them into in-memory files.
 */
#include "lib/ha/redis_resource/settings/login.h"

#include "lib/base/fd.h"
#include "lib/redis/tls.h"
#include <sys/mman.h>

/* This is not valid PEM. An empty text would select the system's CAs, or no certificate. */
#define UNREADABLE "unreadable"

static void export_tls(const struct redis_tls_files *files, struct strlist *settings)
{
    cleanup_free char *authorities = redis_tls_read(files->ca_user, files->ca_file, files->ca_dir);
    cleanup_secret char *identity = redis_tls_read_identity(files);
    bool lacks_authorities = str_is_empty(authorities) && (files->ca_file || files->ca_dir);

    strlist_add_value(settings, LOGIN_AUTHORITIES, lacks_authorities ? UNREADABLE : authorities);
    /* This is set in any case, so that the password is never sent without TLS. */
    strlist_add_value(settings, LOGIN_IDENTITY, identity ? identity : UNREADABLE);
    strlist_add_value(settings, LOGIN_KEY_PASSWORD, files->key_password);
}

void login_export(const struct redis_endpoint *endpoint, struct strlist *settings)
{
    if (endpoint->user)
        strlist_add(settings, xasprintf(LOGIN_OWNER "=%u", endpoint->user->uid));
    strlist_add_value(settings, LOGIN_USERNAME, endpoint->username);
    strlist_add_value(settings, LOGIN_PASSWORD, endpoint->password);
    if (endpoint->tls)
        export_tls(endpoint->tls, settings);
}

/* Puts text into an in-memory file, and sets *path. Returns a descriptor, or -1 without text. */
static int open_as_file(const char *text, char **path)
{
    int fd;

    if (str_is_empty(text))
        return -1;
    fd = memfd_create("certificates", MFD_CLOEXEC);
    (void)dprintf(fd, "%s", text); /* Any failure shows when the file is loaded. */
    *path = xasprintf("/proc/self/fd/%d", fd);
    return fd;
}

void login_open(struct login *login, const struct strlist *settings)
{
    const char *identity = strlist_lookup(settings, LOGIN_IDENTITY);
    const char *owner = strlist_lookup(settings, LOGIN_OWNER);

    *login = (struct login){
        .endpoint = {.username = strlist_lookup(settings, LOGIN_USERNAME),
                     .password = strlist_lookup(settings, LOGIN_PASSWORD),
                     .tls = identity ? &login->tls : nullptr},
        /* No user has the ID -1, so an invalid one matches no server. */
        .owner.uid = owner ? (uid_t)parse_leading(owner, UINT32_MAX) : 0,
    };
    login->ca_fd = open_as_file(strlist_lookup(settings, LOGIN_AUTHORITIES), &login->tls.ca_file);
    login->identity_fd = open_as_file(identity, &login->tls.cert_file);
    login->tls.key_file = xstrdup(login->tls.cert_file);
    login->tls.key_password = xstrdup(strlist_lookup(settings, LOGIN_KEY_PASSWORD));
}

void login_close(struct login *login)
{
    redis_tls_files_clear(&login->tls);
    cleanup_closep(&login->ca_fd);
    cleanup_closep(&login->identity_fd);
}

struct redis_endpoint login_endpoint(const struct login *login, const char *host, int port,
                                     bool is_local)
{
    struct redis_endpoint endpoint = login->endpoint;

    endpoint.host = host;
    endpoint.port = port;
    endpoint.user = is_local ? &login->owner : nullptr;
    return endpoint;
}
