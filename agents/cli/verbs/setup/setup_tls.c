// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * One certificate serves all nodes, as both server and client. It is installed where
 * docs/security.md puts it, so a cluster is renewed in the same way however it got TLS.
 */
#include "agents/cli/verbs/setup/setup_tls.h"

#include "agents/cli/support/cli.h"
#include "lib/base/file.h"
#include "lib/base/untrusted.h"
#include "lib/redis/tls_check.h"
#include <errno.h>
#include <fnmatch.h>
#include <string.h>

constexpr int PEM_MAX = 1 << 20; /* In bytes */

/* These patterns use the extended syntax of fnmatch(3). */
#define PEM_SUFFIX ".@(crt|cert|cer|pem)"
#define CA_NAME    "@(?(*[-_.])?(root)ca?(cert|key)[-_.]*|root.*)"
#define KEY_NAME   "@(*.key|?(*[-_.])?(priv|ca)key.pem)"
/* These belong to clients, or are not certificates. */
#define OTHER_NAME "@(.*|client*|dh*)"

static const struct {
    const char *name, *description;
    const char *preferred; /* A file with such a name is chosen over all other candidates. */
} files[SETUP_TLS_FILES] = {
    [SETUP_TLS_CA] = {"ca.crt", "CA certificate", "ca.crt"},
    [SETUP_TLS_CERTIFICATE] = {"redis.crt", "certificate", "@(redis.crt|fullchain.pem)"},
    [SETUP_TLS_KEY] = {"redis.crt.key", "private key", "redis?(.crt).key"},
};

const char *setup_tls_name(enum setup_tls_file file)
{
    return files[file].name;
}

void setup_tls_clear(struct setup_tls *tls)
{
    for (int file = 0; file < SETUP_TLS_FILES; file++)
        secret_free(steal_pointer(&tls->pem[file]));
}

/* ---- Finding the files ---- */

static bool matches(const char *name, const char *pattern)
{
    return fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* Returns true if a file of this name may be the one that is sought. The key of a CA never is. */
static bool is_candidate(const char *name, enum setup_tls_file file)
{
    bool belongs_to_ca = matches(name, CA_NAME);

    if (matches(name, OTHER_NAME))
        return false;
    if (matches(name, KEY_NAME))
        return file == SETUP_TLS_KEY && !belongs_to_ca;
    if (!matches(name, "*" PEM_SUFFIX))
        return false;
    return file == (belongs_to_ca ? SETUP_TLS_CA : SETUP_TLS_CERTIFICATE);
}

static int list_directory(const char *directory, struct strlist *names)
{
    struct dirent **entries = nullptr;
    int count = scandir(directory, &entries, nullptr, alphasort);

    if (count < 0)
        return cli_refuse("--tls: \"%s\": %s; expected a directory with ca.crt, redis.crt and "
                          "redis.key.",
                          directory, strerror(errno));
    for (int i = 0; i < count; i++) {
        strlist_append(names, entries[i]->d_name, nullptr);
        free(entries[i]);
    }
    free(entries);
    return CLI_DONE;
}

/* The directory may be another user's, whose links must not lead root to someone else's key. */
static int read_pem(const char *path, char **pem)
{
    cleanup_close int fd = untrusted_open_file(path);

    return fd < 0 ? fd : file_read(text_format("/proc/self/fd/%d", fd), PEM_MAX, pem);
}

/*
 * Reads the one of `names` that is `file`, and sets *path. Copies of a file under several names
 * count as one. Returns an exit code.
 */
static int find_file(const char *directory, const struct strlist *names, enum setup_tls_file file,
                     const char **path, char **pem)
{
    const char *pattern = "*";

    for (size_t i = 0; i < names->count; i++) {
        if (matches(names->item[i], files[file].preferred))
            pattern = files[file].preferred;
    }
    for (size_t i = 0; i < names->count; i++) {
        const char *candidate = text_format("%s/%s", directory, names->item[i]);
        cleanup_secret char *text = nullptr;
        int rc;

        if (!is_candidate(names->item[i], file) || !matches(names->item[i], pattern))
            continue;
        rc = read_pem(candidate, &text);
        if (rc)
            return cli_refuse("--tls: %s cannot be read: %s.", candidate,
                              rc == -EINVAL ? "it is not a regular file" : strerror(-rc));
        if (*pem && !str_eq(*pem, text))
            return cli_refuse("--tls: either %s or %s could be the %s; expected only one of them.",
                              *path, candidate, files[file].description);
        if (!*pem) {
            *pem = steal_pointer(&text);
            *path = candidate;
        }
    }
    if (!*pem)
        return cli_refuse("--tls: %s has no %s; expected a file such as %s.", directory,
                          files[file].description,
                          file == SETUP_TLS_KEY ? "redis.key" : files[file].name);
    return CLI_DONE;
}

/* ---- Testing the files ---- */

/* Rejects what OpenSSL would accept, or would describe in a way that helps nobody. */
static int validate_format(enum setup_tls_file file, const char *path, const char *pem)
{
    bool has_key = strstr(pem, "PRIVATE KEY-----");
    bool is_encrypted = strstr(pem, "BEGIN ENCRYPTED") || strstr(pem, "4,ENCRYPTED");

    if (file == SETUP_TLS_KEY ? !has_key : !strstr(pem, "CERTIFICATE-----"))
        return cli_refuse("--tls: %s contains no %s in PEM format.", path, files[file].description);
    if (file != SETUP_TLS_KEY && has_key)
        return cli_refuse("--tls: %s contains a private key; expected only certificates, because "
                          "every user can read the installed file.",
                          path);
    if (is_encrypted)
        return cli_refuse("--tls: %s is encrypted; expected a key without a passphrase, as "
                          "`openssl pkey` prints it.",
                          path);
    return CLI_DONE;
}

/* Every node is both a server and a client of the others, so the handshake tests both roles. */
static int validate_handshake(const char *const *paths)
{
    cleanup_tls_files struct redis_tls_files own = {};
    const struct tls_test test = {.server = &own, .client = &own, .verifies_client = true};
    cleanup_free char *problem = nullptr;

    redis_tls_files_find(nullptr, nullptr, paths[SETUP_TLS_CA], paths[SETUP_TLS_CERTIFICATE],
                         paths[SETUP_TLS_KEY], true, &own);
    if (tls_test_locally(&test, &problem) == 0)
        return CLI_DONE;
    return cli_refuse("--tls: %s; expected a currently valid certificate for serverAuth and "
                      "clientAuth, with its key and a chain that ends at %s.",
                      problem + (str_starts(problem, "TLS: ") ? strlen("TLS: ") : 0),
                      paths[SETUP_TLS_CA]);
}

static int read_files(const char *directory, struct setup_tls *tls)
{
    cleanup_strlist struct strlist names = {};
    const char *paths[SETUP_TLS_FILES] = {};

    if (list_directory(directory, &names))
        return CLI_NOT_DONE;
    for (int file = 0; file < SETUP_TLS_FILES; file++) {
        if (find_file(directory, &names, file, &paths[file], &tls->pem[file]) ||
            validate_format(file, paths[file], tls->pem[file]))
            return CLI_NOT_DONE;
    }
    return validate_handshake(paths);
}

/* An existing Redis may use the installed files, and other ones could lock its nodes out. */
static int validate_unchanged(const char *directory, const struct setup_tls *tls)
{
    for (int file = 0; file < SETUP_TLS_FILES; file++) {
        const char *path = text_format(PLAN_TLS_DIR "/%s", files[file].name);
        cleanup_secret char *installed = nullptr;

        if (read_pem(path, &installed) == 0 && !str_eq(installed, tls->pem[file]))
            return cli_refuse("--tls: the %s in %s differs from %s, and setup does not replace "
                              "that. Omit this option, or see \"Renew certificates\" in the "
                              "documentation.",
                              files[file].description, directory, path);
    }
    return CLI_DONE;
}

int setup_tls_choose(struct plan *plan, const char *directory, struct setup_tls *tls)
{
    const char *obstacle;

    plan->wants_tls = directory != nullptr;
    obstacle = plan_tls_obstacle(plan);
    if (obstacle)
        return cli_refuse("%s.", obstacle);
    if (!directory)
        return CLI_DONE;
    if (read_files(directory, tls))
        return CLI_NOT_DONE;
    return plan->has.redis || plan->second ? validate_unchanged(directory, tls) : CLI_DONE;
}
