// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Detects renewed certificates of the running HAProxy, and tests them before a reload. Each file is
 * tested in the role that the configuration gives it: the files of a `server` line in a handshake
 * with that server, and the certificate of a `bind` line in a handshake with a local client.
 */
#include "agents/haproxy/server/certificates.h"

#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/stats.h"
#include "lib/base/file.h"
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

constexpr int HANDSHAKE_MS = 1500;

struct inspection {
    const struct haproxy_server *server;
    struct deadline deadline;
    bool is_requested;
    struct proc_id worker; /* The running worker, whose files were loaded when it started. */
    struct strlist certificates, authorities; /* These are the paths that it has loaded. */
    struct haproxy_sections sections;
    struct haproxy_stat stat;
};

static void inspection_close(struct inspection *inspection)
{
    strlist_clear(&inspection->certificates);
    strlist_clear(&inspection->authorities);
    haproxy_sections_clear(&inspection->sections);
    haproxy_stat_clear(&inspection->stat);
}

/* ---- what the running HAProxy has loaded ---- */

/* Returns the reply, which the caller frees, or NULL. */
static char *query(const struct inspection *inspection, const char *commands)
{
    char *reply = nullptr;

    (void)haproxy_request(inspection->server->socket, commands,
                          deadline_min(inspection->deadline, deadline_in(SERVER_RESPONSE_MS)),
                          &reply);
    return reply;
}

/* Adds the paths that `command` lists. Each line is "FILE" or "FILE - 2 certificate(s)". */
static void list_files(const struct inspection *inspection, const char *command,
                       struct strlist *files)
{
    cleanup_free char *reply = query(inspection, command);
    char *rest = reply, *line;

    while ((line = strsep(&rest, "\n"))) {
        const char *end = strstr(line, " - ");

        if (*line == '/')
            strlist_add(files, end ? xstrndup(line, (size_t)(end - line)) : xstrdup(line));
    }
}

/* Returns the last value of a field of a loaded certificate, or NULL. The caller frees it. */
static char *loaded_field(const struct inspection *inspection, const char *file, const char *field)
{
    cleanup_free char *command = xasprintf("show ssl cert %s", file);
    cleanup_free char *reply = strpbrk(file, "; \n") ? nullptr : query(inspection, command);
    const char *value = nullptr;

    for (const char *at = reply; at && (at = strstr(at, field)); at++)
        value = at + strlen(field);
    return value ? xstrndup(value, strcspn(value, "\n")) : nullptr;
}

/* ---- the files on disk ---- */

/*
 * Returns the path of the certificate's key file. HAProxy looks for the key in the file itself,
 * then in FILE.key, or in NAME.key for NAME.crt.
 */
static char *key_file_of(const char *certificate)
{
    cleanup_secret char *text = nullptr;
    cleanup_free char *appended = xasprintf("%s.key", certificate), *replaced = nullptr;
    const char *extension = strrchr(certificate, '.');

    if (file_read(certificate, 1 << 20, &text) == 0 && strstr(text, "PRIVATE KEY-----"))
        return xstrdup(certificate);
    if (access(appended, F_OK) == 0 || !str_eq(extension, ".crt"))
        return steal_pointer(&appended);
    replaced = xasprintf("%.*s.key", (int)(extension - certificate), certificate);
    return access(replaced, F_OK) == 0 ? steal_pointer(&replaced) : steal_pointer(&appended);
}

/*
 * Returns the milliseconds since the certificate, its key or the CA last changed. Either path may
 * be NULL.
 */
static int64_t age_of(const char *certificate, const char *authority)
{
    cleanup_free char *key = certificate ? key_file_of(certificate) : nullptr;
    const char *const paths[] = {certificate, key, authority};

    return files_min_age_ms(paths, ARRAY_SIZE(paths), nullptr);
}

static int64_t youngest_file_ms(const struct inspection *inspection)
{
    int64_t youngest_ms = files_min_age_ms((const char *const *)inspection->authorities.item,
                                           inspection->authorities.count, nullptr);

    for (size_t i = 0; i < inspection->certificates.count; i++) {
        int64_t age_ms = age_of(inspection->certificates.item[i], nullptr);

        if (age_ms < youngest_ms)
            youngest_ms = age_ms;
    }
    return youngest_ms;
}

/*
 * Returns true if a file whose age has just been measured changed after the worker started. The
 * worker's age must be just as recent, because the handshakes in between can take seconds.
 */
static bool is_newer_than_worker(const struct inspection *inspection, int64_t age_ms)
{
    return age_ms < (int64_t)proc_age_ms(&inspection->worker);
}

/* Returns true if a requested reload would load a path that is not among `loaded`. */
static bool is_new_path(const struct inspection *inspection, const struct strlist *loaded,
                        const char *path)
{
    return inspection->is_requested && path && !strlist_contains(loaded, path);
}

static bool is_directory(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

/* Applies crt-base or ca-base to a relative path. The caller frees the result. */
static char *resolve(const struct inspection *inspection, const char *path,
                     const char *base_keyword)
{
    const char *base = nullptr;

    if (!path || *path == '/' || *path == '@')
        return xstrdup(path);
    for_each_section (section, &inspection->sections)
        for_each_line (line, section)
            if (str_eq(line->item[0], base_keyword))
                base = line->item[1];
    return base ? xasprintf("%s/%s", base, path) : xstrdup(path);
}

/* ---- HAProxy as a server ---- */

static bool is_trusted_by_a_configured_ca(const struct inspection *inspection,
                                          const struct redis_tls_files *files)
{
    for (size_t i = 0; i < inspection->authorities.count; i++) {
        const struct redis_tls_files client = {.ca_file = inspection->authorities.item[i]};
        cleanup_free char *problem = nullptr;

        /* A CA that arrives together with the certificate says nothing about the clients. */
        if (is_newer_than_worker(inspection, age_of(nullptr, client.ca_file)))
            continue;
        if (tls_test_locally(&(struct tls_test){.server = files, .client = &client}, &problem) == 0)
            return true;
    }
    return false;
}

/*
 * Tests a renewed certificate of a listener. We do not know which CAs the clients trust. Unless the
 * system or HAProxy trusts the new chain, it has to lead to the same issuer as the running one. An
 * operator can override that with a reload.
 */
static char *test_listener_certificate(const struct inspection *inspection, char *certificate)
{
    cleanup_free char *key = key_file_of(certificate), *running_issuer = nullptr;
    cleanup_strlist struct strlist issuers = {};
    const struct redis_tls_files files = {.cert_file = certificate, .key_file = key}, client = {};
    const struct tls_test test = {.server = &files, .client = &client, .unknown_issuers = &issuers};
    char *problem = nullptr;

    if (tls_test_locally(&test, &problem))
        return problem;
    if (!issuers.count || inspection->is_requested)
        return nullptr;
    running_issuer = loaded_field(inspection, certificate, "Issuer: ");
    if (running_issuer && strlist_contains(&issuers, running_issuer))
        return nullptr;
    if (is_trusted_by_a_configured_ca(inspection, &files))
        return nullptr;
    return xasprintf("TLS: %s lacks an intermediate certificate or has a different CA (%s); change "
                     "reload_token to load it anyway",
                     certificate, issuers.item[issuers.count - 1]);
}

/*
 * Returns true if the `bind` line may load the certificate. `crt` names a file or a directory. A
 * crt-list or a variable is not resolved, and is assumed to match.
 */
static bool bind_line_loads(const struct inspection *inspection, const struct strlist *line,
                            const char *certificate)
{
    cleanup_free char *directory = xstrndup(certificate, strrchr(certificate, '/') - certificate);

    for (size_t i = 1; i + 1 < line->count; i++) {
        if (str_eq(line->item[i], "crt-list"))
            return true;
        if (!str_eq(line->item[i], "crt"))
            continue;

        cleanup_free char *path = resolve(inspection, line->item[i + 1], "crt-base");

        if (strchr(path, '$'))
            return true;
        if (file_is_same(path, certificate) || file_is_same(path, directory))
            return true;
    }
    return false;
}

static bool is_listener_certificate(const struct inspection *inspection, const char *certificate)
{
    for_each_section (section, &inspection->sections)
        for_each_line (line, section)
            if (str_eq(line->item[0], "bind") && bind_line_loads(inspection, line, certificate))
                return true;
    return false;
}

static char *test_listeners(const struct inspection *inspection)
{
    char *problem = nullptr;

    for (size_t i = 0; !problem && i < inspection->certificates.count; i++) {
        char *certificate = inspection->certificates.item[i];

        if (is_newer_than_worker(inspection, age_of(certificate, nullptr)) &&
            is_listener_certificate(inspection, certificate))
            problem = test_listener_certificate(inspection, certificate);
    }
    return problem;
}

static char *test_new_paths_of_bind_line(const struct inspection *inspection,
                                         const struct strlist *line)
{
    char *problem = nullptr;

    for (size_t i = 1; !problem && i + 1 < line->count; i++) {
        cleanup_free char *path = resolve(inspection, line->item[i + 1], "crt-base");
        bool is_file = *path == '/' && access(path, F_OK) == 0 && !is_directory(path);

        if (str_eq(line->item[i], "crt") && is_file &&
            is_new_path(inspection, &inspection->certificates, path))
            problem = test_listener_certificate(inspection, path);
    }
    return problem;
}

static char *test_new_listener_paths(const struct inspection *inspection)
{
    char *problem = nullptr;

    for_each_section (section, &inspection->sections)
        for_each_line (line, section)
            if (!problem && str_eq(line->item[0], "bind"))
                problem = test_new_paths_of_bind_line(inspection, line);
    return problem;
}

/* ---- HAProxy as a client ---- */

/* Collects the options of a server in the order in which they apply, so the last one counts. */
static void collect_options(const struct haproxy_section *section, const char *server,
                            struct strlist *options)
{
    if (section->defaults)
        collect_options(section->defaults, nullptr, options);
    for_each_line (line, section) {
        bool is_the_server = str_eq(line->item[0], "server") && str_eq(line->item[1], server);

        if (!is_the_server && !str_eq(line->item[0], "default-server"))
            continue;
        for (size_t i = is_the_server ? 2 : 1; i < line->count; i++)
            strlist_add(options, xstrdup(line->item[i]));
        if (is_the_server)
            return;
    }
}

/* Returns true if the options make HAProxy's handshake differ from a plain one with the server. */
static bool has_special_handshake(const struct strlist *options)
{
    static const char *const keywords[] = {"sni",
                                           "check-sni",
                                           "addr",
                                           "send-proxy",
                                           "send-proxy-v2",
                                           "send-proxy-v2-ssl",
                                           "send-proxy-v2-ssl-cn",
                                           "check-send-proxy"};

    for (size_t i = 0; i < ARRAY_SIZE(keywords); i++)
        if (strlist_contains(options, keywords[i]))
            return true;
    return false;
}

/* The results of testing the renewed files against the servers of one backend. */
struct results {
    char *renewed;    /* Identifies the files that are being tested. NULL if none has changed. */
    bool is_accepted; /* A handshake has succeeded, or none is possible. */
    struct strlist *proven;  /* Each `renewed` with which a handshake has succeeded is added. */
    char *problem;           /* A definite failure, of a file itself or of a server that is up. */
    char *tentative_problem; /* A failure of a server that is down; used if none accepts. */
};

/*
 * Tests a certificate that HAProxy shares with a server. If the server uses the same certificate as
 * HAProxy, the new one must also work for a server.
 */
static char *test_shared_certificate(const struct inspection *inspection,
                                     const struct redis_tls_files *files,
                                     const struct tls_peer *peer)
{
    cleanup_free char *fingerprint =
        files->cert_file ? loaded_field(inspection, files->cert_file, "SHA1 FingerPrint: ")
                         : nullptr;
    char *problem = nullptr;

    if (files->ca_file && fingerprint && strcasecmp(fingerprint, peer->fingerprint) == 0)
        (void)tls_test_locally(&(struct tls_test){.server = files, .client = files}, &problem);
    return problem;
}

/*
 * Returns the address of a backend server. The reload may also move the server, so a numeric
 * address in the configuration counts first.
 */
static const char *address_of(const struct haproxy_section *backend, const struct haproxy_row *row)
{
    for_each_line (line, backend) {
        if (line->count < 3 || !str_eq(line->item[0], "server") ||
            !str_eq(line->item[1], row->field[HAPROXY_NAME]))
            continue;

        const char *address = line->item[2];
        bool is_ipv4 = !address[strspn(address, "0123456789.:")] && strchr(address, ':');

        if (is_ipv4 || *address == '[')
            return address;
    }
    return row->field[HAPROXY_ADDRESS];
}

static void test_server(const struct inspection *inspection, const char *address,
                        const struct strlist *options, const struct haproxy_row *row,
                        const struct redis_tls_files *files, struct results *results)
{
    const char *name = row->field[HAPROXY_NAME], *check_port = haproxy_option(options, "port");
    struct deadline deadline = deadline_min(inspection->deadline, deadline_in(HANDSHAKE_MS));
    cleanup_tls_peer struct tls_peer peer = {};
    cleanup_free char *problem = nullptr;
    int port = 0;
    cleanup_free char *host = haproxy_split_address(address, &port);

    /* A health check on a port of its own uses TLS only with check-ssl. */
    if (check_port && strlist_contains(options, "check-ssl"))
        port = (int)parse_leading(check_port, UINT16_MAX);
    if (!host || port <= 0) { /* Only TCP servers can be tested. */
        results->is_accepted = true;
        return;
    }
    /* A broken handshake proves nothing: a Redis at maxclients drops the connection. */
    if (tls_test_server(files, host, port, deadline, &peer))
        return;
    results->problem = test_shared_certificate(inspection, files, &peer);
    if (peer.rejection)
        problem = xasprintf("TLS: server %s rejects %s as a client certificate", name,
                            files->cert_file ? files->cert_file : "HAProxy");
    else if (peer.verify_error && files->ca_file)
        problem = xasprintf("TLS: %s does not verify server %s: %s", files->ca_file, name,
                            peer.verify_error);
    if (!problem) {
        results->is_accepted = true;
        strlist_add(results->proven, xstrdup(results->renewed));
    }

    char **slot = haproxy_row_is_up(row) ? &results->problem : &results->tentative_problem;

    if (!*slot)
        *slot = steal_pointer(&problem);
}

static char *test_loading(const struct redis_tls_files *files)
{
    struct redis_tls *tls = nullptr;
    char *problem = redis_tls_new(files, &tls) ? xstrdup(redis_tls_problem(tls)) : nullptr;

    redis_tls_free(tls);
    return problem;
}

/*
 * Returns the absolute path of the file that a `server` option names, or NULL if it names none that
 * we can test. The caller frees the result.
 */
static char *option_path(const struct inspection *inspection, const struct strlist *options,
                         const char *keyword, const char *base_keyword)
{
    cleanup_free char *path = resolve(inspection, haproxy_option(options, keyword), base_keyword);

    if (!path || *path != '/')
        return nullptr;
    if (strchr(path, '$') || is_directory(path))
        return nullptr;
    return steal_pointer(&path);
}

/* Returns true if a reload would load a certificate, key or CA that the worker does not have. */
static bool are_files_renewed(const struct inspection *inspection,
                              const struct redis_tls_files *files)
{
    if (is_newer_than_worker(inspection, age_of(files->cert_file, files->ca_file)))
        return true;
    return is_new_path(inspection, &inspection->certificates, files->cert_file) ||
           is_new_path(inspection, &inspection->authorities, files->ca_file);
}

static void check_server_files(const struct inspection *inspection,
                               const struct haproxy_section *backend, const struct haproxy_row *row,
                               struct results *results)
{
    cleanup_strlist struct strlist options = {};
    struct redis_tls_files files = {};

    collect_options(backend, row->field[HAPROXY_NAME], &options);
    files.cert_file = option_path(inspection, &options, "crt", "crt-base");
    files.key_file = files.cert_file ? key_file_of(files.cert_file) : nullptr;
    if (!str_eq(haproxy_option(&options, "verify"), "none"))
        files.ca_file = option_path(inspection, &options, "ca-file", "ca-base");
    if (are_files_renewed(inspection, &files)) {
        free(results->renewed);
        results->renewed = xasprintf("%s\n%s", files.cert_file ? files.cert_file : "",
                                     files.ca_file ? files.ca_file : "");
        results->problem = test_loading(&files);
        if (has_special_handshake(&options))
            results->is_accepted = true;
        else if (!results->problem)
            test_server(inspection, address_of(backend, row), &options, row, &files, results);
    }
    redis_tls_files_clear(&files);
}

/* Tests the servers that are up until one fails, or those that are down until one accepts. */
static void check_servers(const struct inspection *inspection,
                          const struct haproxy_section *backend, bool is_up,
                          struct results *results)
{
    for (size_t i = 0; i < inspection->stat.count && !results->problem; i++) {
        const struct haproxy_row *row = &inspection->stat.row[i];

        if (!haproxy_row_is_server(row) || !str_eq(row->field[HAPROXY_PROXY], backend->name))
            continue;
        if (haproxy_row_is_up(row) == is_up && (is_up || !results->is_accepted))
            check_server_files(inspection, backend, row, results);
    }
}

static void results_clear(struct results *results)
{
    free(results->renewed);
    free(results->problem);
    free(results->tentative_problem);
}

static bool uses_tls_files(const struct haproxy_section *section)
{
    return haproxy_section_has_server_option(section, "crt") ||
           haproxy_section_has_server_option(section, "ca-file");
}

static char *describe_untested(const char *backend)
{
    return xasprintf("TLS: no server of backend %s responds; change reload_token to skip the test",
                     backend);
}

/* A backend whose servers are all down relies on a handshake with the same files in another one. */
static char *test_backends(const struct inspection *inspection)
{
    cleanup_strlist struct strlist proven = {};
    cleanup_strlist struct strlist untested = {}; /* Pairs of the files and a backend's name. */

    for_each_section (section, &inspection->sections) {
        __attribute__((cleanup(results_clear))) struct results results = {.proven = &proven};
        bool is_in_use;

        if (!haproxy_section_is_backend(section) || !uses_tls_files(section))
            continue;
        /* The servers that are up come first. Those that are down may only time out. */
        check_servers(inspection, section, true, &results);
        is_in_use = results.renewed;
        check_servers(inspection, section, false, &results);
        if (results.problem)
            return steal_pointer(&results.problem);
        if (results.is_accepted || !results.renewed)
            continue;
        if (results.tentative_problem)
            return steal_pointer(&results.tentative_problem);
        if (inspection->is_requested)
            continue;
        if (is_in_use)
            return describe_untested(section->name);
        strlist_add_pair(&untested, results.renewed, section->name);
    }
    for (size_t i = 0; i < untested.count; i += 2) {
        if (!strlist_contains(&proven, untested.item[i]))
            return describe_untested(untested.item[i + 1]);
    }
    return nullptr;
}

/* ---- all files ---- */

/* Asks HAProxy what it has loaded. Returns false if it does not reply. The caller closes it. */
static bool inspection_open(struct inspection *inspection, const struct haproxy_server *server)
{
    cleanup_free char *reply = nullptr;

    inspection->server = server;
    inspection->deadline = deadline_in(deadline_left_ms(server->context->deadline) / 2);
    reply = query(inspection, "show info;show stat");
    if (!reply || proc_identify(haproxy_worker_pid(reply), &inspection->worker) ||
        haproxy_stat_read(reply, &inspection->stat))
        return false;
    list_files(inspection, "show ssl cert", &inspection->certificates);
    list_files(inspection, "show ssl ca-file", &inspection->authorities);
    return true;
}

static bool have_files_changed(const struct inspection *inspection)
{
    return is_newer_than_worker(inspection, youngest_file_ms(inspection));
}

bool haproxy_certificates_are_current(const struct haproxy_server *server)
{
    __attribute__((cleanup(inspection_close))) struct inspection inspection = {};

    return inspection_open(&inspection, server) && !have_files_changed(&inspection);
}

enum tls_renewal_state haproxy_certificates_check(const struct haproxy_server *server,
                                                  bool is_requested, char **problem)
{
    __attribute__((cleanup(inspection_close))) struct inspection inspection = {.is_requested =
                                                                                   is_requested};

    /* Without a reply nothing is known, so the caller must neither reload nor report. */
    if (!inspection_open(&inspection, server))
        return TLS_SETTLING;
    if (!is_requested && !have_files_changed(&inspection))
        return TLS_UNCHANGED;
    if (!is_requested && youngest_file_ms(&inspection) < TLS_SETTLE_MS)
        return TLS_SETTLING;
    haproxy_config_sections(server->params, &inspection.sections);
    haproxy_add_generated_sections(server, &inspection.sections);
    *problem = test_listeners(&inspection);
    if (!*problem)
        *problem = test_new_listener_paths(&inspection);
    if (!*problem)
        *problem = test_backends(&inspection);
    if (*problem)
        return TLS_REFUSED;
    /* A file that changed during the tests has not been tested. */
    return youngest_file_ms(&inspection) < TLS_SETTLE_MS ? TLS_SETTLING : TLS_READY;
}
