// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Implements TLS with OpenSSL, which is loaded on first use. A server's certificate must be signed
 * by a trusted CA. Its host name is not verified, just as Redis replicas and redis-cli do not
 * verify it.
 */
#include "lib/redis/tls.h"

#include "lib/base/file.h"
#include "lib/base/library.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>

/* ---- OpenSSL functions ---- */

#define LIBSSL_FUNCTIONS(USE)                                                                      \
    USE(ASN1_TIME_diff)                                                                            \
    USE(ERR_clear_error)                                                                           \
    USE(ERR_peek_error)                                                                            \
    USE(ERR_reason_error_string)                                                                   \
    USE(EVP_sha1)                                                                                  \
    USE(OPENSSL_sk_num)                                                                            \
    USE(OPENSSL_sk_value)                                                                          \
    USE(SSL_CTX_check_private_key)                                                                 \
    USE(SSL_CTX_free)                                                                              \
    USE(SSL_CTX_get_cert_store)                                                                    \
    USE(SSL_CTX_load_verify_locations)                                                             \
    USE(SSL_CTX_new)                                                                               \
    USE(SSL_CTX_set1_cert_store)                                                                   \
    USE(SSL_CTX_set_default_passwd_cb)                                                             \
    USE(SSL_CTX_set_default_passwd_cb_userdata)                                                    \
    USE(SSL_CTX_set_default_verify_paths)                                                          \
    USE(SSL_CTX_set_verify)                                                                        \
    USE(SSL_CTX_use_PrivateKey_file)                                                               \
    USE(SSL_CTX_use_certificate_chain_file)                                                        \
    USE(SSL_ctrl)                                                                                  \
    USE(SSL_do_handshake)                                                                          \
    USE(SSL_free)                                                                                  \
    USE(SSL_get1_peer_certificate)                                                                 \
    USE(SSL_get_error)                                                                             \
    USE(SSL_get_peer_cert_chain)                                                                   \
    USE(SSL_get_verify_mode)                                                                       \
    USE(SSL_get_verify_result)                                                                     \
    USE(SSL_new)                                                                                   \
    USE(SSL_read)                                                                                  \
    USE(SSL_set_accept_state)                                                                      \
    USE(SSL_set_connect_state)                                                                     \
    USE(SSL_set_fd)                                                                                \
    USE(SSL_set_verify)                                                                            \
    USE(SSL_shutdown)                                                                              \
    USE(SSL_write)                                                                                 \
    USE(TLS_method)                                                                                \
    USE(X509_NAME_oneline)                                                                         \
    USE(X509_STORE_CTX_get_error)                                                                  \
    USE(X509_STORE_free)                                                                           \
    USE(X509_STORE_up_ref)                                                                         \
    USE(X509_digest)                                                                               \
    USE(X509_free)                                                                                 \
    USE(X509_get0_notAfter)                                                                        \
    USE(X509_get_issuer_name)                                                                      \
    USE(X509_verify_cert_error_string)

#define TEXT_OF(value) #value
#define TEXT(value)    TEXT_OF(value)

static struct {
    LIBSSL_FUNCTIONS(LIBRARY_MEMBER)
} ssl;
static struct library library = {
    .file = "libssl.so." TEXT(OPENSSL_SHLIB_VERSION),
    .names = LIBRARY_NAMES(LIBSSL_FUNCTIONS),
    .functions = &ssl,
};

/* ---- Certificates ---- */

struct redis_tls {
    SSL_CTX *context;
    SSL *session;
    bool is_accepted; /* The server has sent application data, so it has accepted us. */
    bool is_shut_down;
    char *problem;
};

static int tls_fail(struct redis_tls *tls, int rc, const char *subject, const char *file)
{
    const char *reason = ssl.ERR_reason_error_string(ssl.ERR_peek_error());

    free(tls->problem);
    tls->problem = xasprintf("TLS: %s%s%s: %s", subject, file ? " " : "", file ? file : "",
                             reason ? reason : "rejected by OpenSSL");
    return rc;
}

/*
 * Supplies the passphrase of an encrypted key. Without this callback, OpenSSL would prompt on the
 * terminal.
 */
static int password_callback(char *buffer, int size, int rwflag, void *password)
{
    size_t length = password ? strlen(password) : 0;

    if (length > (size_t)size)
        return 0;
    memcpy(buffer, password ? password : "", length);
    return (int)length;
}

/*
 * The CA certificates that were parsed last. OpenSSL 3.0 needs about 50 ms for a bundle of public
 * CAs, and an event loop cannot afford that for each connection. A thread takes the entry out while
 * it uses it, so no lock is needed.
 */
struct parsed_authorities {
    char *pem;
    X509_STORE *store;
};
static _Atomic(struct parsed_authorities *) last_authorities;

static void authorities_free(struct parsed_authorities *parsed)
{
    if (!parsed)
        return;
    ssl.X509_STORE_free(parsed->store);
    free(parsed->pem);
    free(parsed);
}

/* Makes the context trust the certificates in a PEM file. Returns false if that is invalid. */
static bool trust_authorities(SSL_CTX *context, const char *path)
{
    cleanup_free char *pem = nullptr;
    struct parsed_authorities *parsed;

    if (file_read(path, INT32_MAX, &pem))
        return false;
    parsed = atomic_exchange(&last_authorities, nullptr);
    if (parsed && str_eq(parsed->pem, pem)) {
        ssl.SSL_CTX_set1_cert_store(context, parsed->store);
    } else {
        authorities_free(parsed);
        if (ssl.SSL_CTX_load_verify_locations(context, path, nullptr) != 1)
            return false;
        parsed = xcalloc(1, sizeof(*parsed));
        parsed->pem = steal_pointer(&pem);
        parsed->store = ssl.SSL_CTX_get_cert_store(context);
        (void)ssl.X509_STORE_up_ref(parsed->store);
    }
    authorities_free(atomic_exchange(&last_authorities, parsed));
    return true;
}

static int load_authorities(struct redis_tls *tls, const struct redis_tls_files *files)
{
    const char *file = files->ca_file, *directory = files->ca_dir;
    cleanup_free char *copy = nullptr;
    cleanup_close int fd = -1;

    if (files->trusts_no_ca)
        return 0;
    if (!file && !directory) {
        if (ssl.SSL_CTX_set_default_verify_paths(tls->context) != 1)
            return tls_fail(tls, -ENOKEY, "the system's CA certificates", nullptr);
        return 0;
    }
    fd = redis_tls_copy(files->ca_user, file, directory, &copy, &tls->problem);
    if (fd < 0)
        return -ENOKEY;
    if (!trust_authorities(tls->context, copy))
        return tls_fail(tls, -ENOKEY, "CA certificates", file ? file : directory);
    return 0;
}

static int load_certificate(struct redis_tls *tls, const struct redis_tls_files *files)
{
    cleanup_free char *cert = nullptr, *key = nullptr;
    cleanup_close int cert_fd = -1, key_fd = -1;

    if (!files->cert_file)
        return 0;
    cert_fd = redis_tls_copy(files->cert_user, files->cert_file, nullptr, &cert, &tls->problem);
    if (cert_fd < 0)
        return -ENOKEY;
    if (ssl.SSL_CTX_use_certificate_chain_file(tls->context, cert) != 1)
        return tls_fail(tls, -ENOKEY, "certificate", files->cert_file);
    key_fd = redis_tls_copy(files->cert_user, files->key_file, nullptr, &key, &tls->problem);
    if (key_fd < 0)
        return -ENOKEY;
    ssl.SSL_CTX_set_default_passwd_cb(tls->context, password_callback);
    ssl.SSL_CTX_set_default_passwd_cb_userdata(tls->context, files->key_password);
    if (ssl.SSL_CTX_use_PrivateKey_file(tls->context, key, SSL_FILETYPE_PEM) != 1)
        return tls_fail(tls, -ENOKEY, "key", files->key_file);
    /* OpenSSL loads a key of another algorithm without comparing it with the certificate. */
    if (ssl.SSL_CTX_check_private_key(tls->context) != 1) {
        tls->problem =
            xasprintf("TLS: key %s: its type does not match the certificate", files->key_file);
        return -ENOKEY;
    }
    return 0;
}

int redis_tls_new(const struct redis_tls_files *files, struct redis_tls **result)
{
    struct redis_tls *tls = xcalloc(1, sizeof(*tls));
    int rc;

    *result = tls;
    if (!library_load(&library)) {
        tls->problem = xstrdup("TLS: the libraries of OpenSSL 3 are not installed");
        return -ENOTSUP;
    }
    ssl.ERR_clear_error();
    tls->context = ssl.SSL_CTX_new(ssl.TLS_method());
    if (!tls->context)
        return tls_fail(tls, -ENOKEY, "OpenSSL", nullptr);
    ssl.SSL_CTX_set_verify(tls->context, SSL_VERIFY_PEER, nullptr);
    rc = load_authorities(tls, files);
    if (rc)
        return rc;
    return load_certificate(tls, files);
}

/* ---- Sessions ---- */

int redis_tls_begin(struct redis_tls *tls, int fd)
{
    tls->session = ssl.SSL_new(tls->context);
    if (!tls->session || ssl.SSL_set_fd(tls->session, fd) != 1)
        return tls_fail(tls, -ENOMEM, "OpenSSL", nullptr);
    ssl.SSL_ctrl(tls->session, SSL_CTRL_MODE, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER, nullptr);
    ssl.SSL_set_connect_state(tls->session);
    return 0;
}

void redis_tls_free(struct redis_tls *tls)
{
    if (!tls)
        return;
    if (tls->session)
        ssl.SSL_free(tls->session);
    if (tls->context)
        ssl.SSL_CTX_free(tls->context);
    free(tls->problem);
    free(tls);
}

/* ---- Sending and receiving ---- */

/*
 * Classifies a failed handshake. An alert from the server means that it rejected our certificate.
 */
static int handshake_failed(struct redis_tls *tls)
{
    long verified = ssl.SSL_get_verify_result(tls->session);
    bool is_alert = ERR_GET_REASON(ssl.ERR_peek_error()) > SSL_AD_REASON_OFFSET;

    if (verified == X509_V_OK || ssl.SSL_get_verify_mode(tls->session) == SSL_VERIFY_NONE)
        return is_alert
                   ? tls_fail(tls, -EKEYREJECTED, "the server rejected our certificate", nullptr)
                   : tls_fail(tls, -EPROTO, "handshake failed", nullptr);
    free(tls->problem);
    tls->problem =
        xasprintf("TLS: the server's certificate: %s", ssl.X509_verify_cert_error_string(verified));
    return -EKEYREJECTED;
}

/*
 * Classifies a lost connection. A server that rejects our certificate may close the connection
 * before we have read its alert.
 */
static int connection_lost(struct redis_tls *tls, int rc)
{
    if (tls->is_accepted || (rc != -ECONNRESET && rc != -EPIPE))
        return rc;
    free(tls->problem);
    tls->problem =
        xstrdup("TLS: the server aborted the handshake; it may have rejected our certificate");
    return -EKEYREJECTED;
}

/* Interprets a failed OpenSSL call. Returns 0 if it must be retried, or a negative errno value. */
static int call_failed(struct redis_tls *tls, int result, bool *wants_write)
{
    int saved_errno = errno;

    switch (ssl.SSL_get_error(tls->session, result)) {
    case SSL_ERROR_WANT_READ:
        return 0;
    case SSL_ERROR_WANT_WRITE:
        *wants_write = true;
        return 0;
    case SSL_ERROR_SYSCALL:
        return connection_lost(tls, saved_errno > 0 ? -saved_errno : -ECONNRESET);
    case SSL_ERROR_SSL:
        if (ERR_GET_REASON(ssl.ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING)
            return connection_lost(tls, -ECONNRESET);
        return handshake_failed(tls);
    default: /* SSL_ERROR_ZERO_RETURN means that the peer closed the session. */
        return connection_lost(tls, -ECONNRESET);
    }
}

/* OpenSSL's error queue is per thread, so errors left by other connections are cleared first. */
ssize_t redis_tls_send(struct redis_tls *tls, const char *bytes, size_t length, bool *wants_write)
{
    int sent;

    ssl.ERR_clear_error();
    errno = 0;
    sent = ssl.SSL_write(tls->session, bytes, (int)length);
    return sent > 0 ? sent : call_failed(tls, sent, wants_write);
}

ssize_t redis_tls_receive(struct redis_tls *tls, char *bytes, size_t size, bool *wants_write)
{
    int received;

    ssl.ERR_clear_error();
    errno = 0;
    received = ssl.SSL_read(tls->session, bytes, (int)size);
    if (received > 0)
        tls->is_accepted = true;
    return received > 0 ? received : call_failed(tls, received, wants_write);
}

/* ---- Test handshakes ---- */

static int tolerate_unknown_ca(int is_valid, X509_STORE_CTX *store)
{
    switch (ssl.X509_STORE_CTX_get_error(store)) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        return 1;
    default:
        return is_valid;
    }
}

int redis_tls_begin_test(struct redis_tls *tls, int fd, enum redis_tls_side side)
{
    int rc = redis_tls_begin(tls, fd);

    if (rc)
        return rc;
    if (side == REDIS_TLS_SERVER || side == REDIS_TLS_VERIFYING_SERVER)
        ssl.SSL_set_accept_state(tls->session);
    if (side == REDIS_TLS_SERVER || side == REDIS_TLS_CLIENT)
        ssl.SSL_set_verify(tls->session, SSL_VERIFY_NONE, nullptr);
    else
        ssl.SSL_set_verify(tls->session, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                           side == REDIS_TLS_ANY_CA_CLIENT ? tolerate_unknown_ca : nullptr);
    return 0;
}

int redis_tls_handshake(struct redis_tls *tls, bool *wants_write)
{
    int result;

    ssl.ERR_clear_error();
    errno = 0;
    result = ssl.SSL_do_handshake(tls->session);
    return result == 1 ? 1 : call_failed(tls, result, wants_write);
}

int redis_tls_shutdown(struct redis_tls *tls, bool *wants_write)
{
    char ignored[256];
    ssize_t received;

    /* If the server has closed the connection already, its alert can still be read. */
    if (!tls->is_shut_down)
        (void)ssl.SSL_shutdown(tls->session);
    tls->is_shut_down = true;
    tls->is_accepted = true;
    received = redis_tls_receive(tls, ignored, sizeof(ignored), wants_write);
    if (received == 0 || received == -EKEYREJECTED)
        return (int)received;
    return 1;
}

const char *redis_tls_verify_error(const struct redis_tls *tls)
{
    long result = ssl.SSL_get_verify_result(tls->session);

    return result == X509_V_OK ? nullptr : ssl.X509_verify_cert_error_string(result);
}

void redis_tls_peer_issuers(const struct redis_tls *tls, struct strlist *issuers)
{
    const OPENSSL_STACK *chain = (const OPENSSL_STACK *)ssl.SSL_get_peer_cert_chain(tls->session);

    for (int i = 0; i < ssl.OPENSSL_sk_num(chain); i++) {
        char name[1024] = "";

        (void)ssl.X509_NAME_oneline(ssl.X509_get_issuer_name(ssl.OPENSSL_sk_value(chain, i)), name,
                                    sizeof(name));
        strlist_add(issuers, xstrdup(name));
    }
}

void redis_tls_peer_fingerprint(const struct redis_tls *tls,
                                char fingerprint[REDIS_TLS_FINGERPRINT_SIZE])
{
    X509 *certificate = ssl.SSL_get1_peer_certificate(tls->session);
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned length = 0;

    *fingerprint = '\0';
    if (!certificate)
        return;
    if (ssl.X509_digest(certificate, ssl.EVP_sha1(), hash, &length) == 1)
        for (size_t i = 0; i < length && 2 * i + 2 < REDIS_TLS_FINGERPRINT_SIZE; i++)
            snprintf(fingerprint + 2 * i, 3, "%02X", hash[i]);
    ssl.X509_free(certificate);
}

/* ---- Session state ---- */

uint64_t redis_tls_certificate_expiry(const struct redis_tls *tls)
{
    X509 *certificate = tls ? ssl.SSL_get1_peer_certificate(tls->session) : nullptr;
    int days = 0, seconds = 0;

    if (!certificate)
        return 0;
    (void)ssl.ASN1_TIME_diff(&days, &seconds, nullptr, ssl.X509_get0_notAfter(certificate));
    ssl.X509_free(certificate);
    return (uint64_t)(time(nullptr) + (time_t)days * DAY_S + seconds);
}

const char *redis_tls_problem(const struct redis_tls *tls)
{
    return tls && tls->problem ? tls->problem : "";
}
