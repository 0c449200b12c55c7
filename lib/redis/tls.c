// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * TLS by OpenSSL: the handshake, and when a certificate expires. A
 * server's certificate must be signed by one of the CAs. The name in it is not looked at: Redis's
 * replicas and redis-cli do not either.
 */
#include "lib/redis/tls.h"

#include "lib/base/library.h"
#include "lib/base/util.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>
#include <time.h>

/* ---- OpenSSL's functions ---- */

#define LIBSSL_FUNCTIONS(USE)                                                                      \
    USE(ASN1_TIME_diff)                                                                            \
    USE(ERR_clear_error)                                                                           \
    USE(ERR_peek_error)                                                                            \
    USE(ERR_reason_error_string)                                                                   \
    USE(EVP_sha1)                                                                                  \
    USE(OPENSSL_sk_num)                                                                            \
    USE(OPENSSL_sk_value)                                                                          \
    USE(SSL_CTX_free)                                                                              \
    USE(SSL_CTX_load_verify_locations)                                                             \
    USE(SSL_CTX_new)                                                                               \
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

/* ---- certificates ---- */

struct redis_tls {
    SSL_CTX *context;
    SSL *session;
    bool heard; /* the server has answered by TLS, so it accepts us */
    bool is_shut_down;
    char *problem;
};

static int tls_fail(struct redis_tls *tls, int rc, const char *what, const char *file)
{
    const char *why = ssl.ERR_reason_error_string(ssl.ERR_peek_error());

    free(tls->problem);
    tls->problem = xasprintf("TLS: %s%s%s: %s", what, file ? " " : "", file ? file : "",
                             why ? why : "refused by OpenSSL");
    return rc;
}

/* For a key that is encrypted. Without a function of ours OpenSSL would ask at the terminal. */
static int give_password(char *buffer, int size, int writes, void *password)
{
    size_t length = password ? strlen(password) : 0;

    if (length > (size_t)size)
        return 0;
    memcpy(buffer, password ? password : "", length);
    return (int)length;
}

static int load_authorities(struct redis_tls *tls, const struct redis_tls_files *files)
{
    const char *file = files->ca_file, *directory = files->ca_dir;
    cleanup_free char *copy = NULL;
    cleanup_close int fd = -1;

    if (!file && !directory)
        return ssl.SSL_CTX_set_default_verify_paths(tls->context) == 1
                   ? 0
                   : tls_fail(tls, -ENOKEY, "the system's CA certificates", NULL);
    fd = redis_tls_copy(files->ca_user, file, directory, &copy, &tls->problem);
    if (fd < 0)
        return -ENOKEY;
    return ssl.SSL_CTX_load_verify_locations(tls->context, copy, NULL) == 1
               ? 0
               : tls_fail(tls, -ENOKEY, "CA certificates", file ? file : directory);
}

static int load_certificate(struct redis_tls *tls, const struct redis_tls_files *files)
{
    cleanup_free char *cert = NULL, *key = NULL;
    cleanup_close int cert_fd = -1, key_fd = -1;

    if (!files->cert_file)
        return 0;
    cert_fd = redis_tls_copy(files->cert_user, files->cert_file, NULL, &cert, &tls->problem);
    if (cert_fd < 0)
        return -ENOKEY;
    if (ssl.SSL_CTX_use_certificate_chain_file(tls->context, cert) != 1)
        return tls_fail(tls, -ENOKEY, "certificate", files->cert_file);
    key_fd = redis_tls_copy(files->cert_user, files->key_file, NULL, &key, &tls->problem);
    if (key_fd < 0)
        return -ENOKEY;
    ssl.SSL_CTX_set_default_passwd_cb(tls->context, give_password);
    ssl.SSL_CTX_set_default_passwd_cb_userdata(tls->context, files->key_password);
    if (ssl.SSL_CTX_use_PrivateKey_file(tls->context, key, SSL_FILETYPE_PEM) != 1)
        return tls_fail(tls, -ENOKEY, "key", files->key_file);
    return 0;
}

int redis_tls_new(const struct redis_tls_files *files, struct redis_tls **made)
{
    struct redis_tls *tls = xcalloc(1, sizeof(*tls));
    int rc;

    *made = tls;
    if (!library_load(&library)) {
        tls->problem = xstrdup("TLS: OpenSSL is not installed: apt-get install openssl");
        return -ENOTSUP;
    }
    ssl.ERR_clear_error();
    tls->context = ssl.SSL_CTX_new(ssl.TLS_method());
    if (!tls->context)
        return tls_fail(tls, -ENOKEY, "OpenSSL", NULL);
    ssl.SSL_CTX_set_verify(tls->context, SSL_VERIFY_PEER, NULL);
    rc = load_authorities(tls, files);
    return rc ? rc : load_certificate(tls, files);
}

/* --- the connection --- */

int redis_tls_begin(struct redis_tls *tls, int fd)
{
    tls->session = ssl.SSL_new(tls->context);
    if (!tls->session || ssl.SSL_set_fd(tls->session, fd) != 1)
        return tls_fail(tls, -ENOMEM, "OpenSSL", NULL);
    ssl.SSL_ctrl(tls->session, SSL_CTRL_MODE, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER, NULL);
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

/* --- both ways --- */

/* The handshake failed: an alert is the server's word against our certificate. */
static int handshake_failed(struct redis_tls *tls)
{
    long verified = ssl.SSL_get_verify_result(tls->session);
    bool is_alert = ERR_GET_REASON(ssl.ERR_peek_error()) > SSL_AD_REASON_OFFSET;

    if (verified == X509_V_OK || ssl.SSL_get_verify_mode(tls->session) == SSL_VERIFY_NONE)
        return is_alert ? tls_fail(tls, -EKEYREJECTED, "the server refuses our certificate", NULL)
                        : tls_fail(tls, -EPROTO, "no handshake", NULL);
    free(tls->problem);
    tls->problem =
        xasprintf("TLS: the server's certificate: %s", ssl.X509_verify_cert_error_string(verified));
    return -EKEYREJECTED;
}

/* A server that wants another certificate of us may have closed the connection before its alert was
 * read. */
static int connection_lost(struct redis_tls *tls, int rc)
{
    if (tls->heard || (rc != -ECONNRESET && rc != -EPIPE))
        return rc;
    free(tls->problem);
    tls->problem = xstrdup("TLS: the server ended the handshake; does it accept our certificate?");
    return -EKEYREJECTED;
}

/* Why SSL_read or SSL_write did nothing: 0 if it has to wait, else -errno. */
static int call_failed(struct redis_tls *tls, int result, bool *wants_write)
{
    int saved = errno;

    switch (ssl.SSL_get_error(tls->session, result)) {
    case SSL_ERROR_WANT_READ:
        return 0;
    case SSL_ERROR_WANT_WRITE:
        *wants_write = true;
        return 0;
    case SSL_ERROR_SYSCALL:
        return connection_lost(tls, saved > 0 ? -saved : -ECONNRESET);
    case SSL_ERROR_SSL:
        if (ERR_GET_REASON(ssl.ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING)
            return connection_lost(tls, -ECONNRESET);
        return handshake_failed(tls);
    default: /* SSL_ERROR_ZERO_RETURN: closed */
        return connection_lost(tls, -ECONNRESET);
    }
}

/* OpenSSL tells errors of this thread, so there must be none left of another connection. */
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
    int got;

    ssl.ERR_clear_error();
    errno = 0;
    got = ssl.SSL_read(tls->session, bytes, (int)size);
    tls->heard = tls->heard || got > 0;
    return got > 0 ? got : call_failed(tls, got, wants_write);
}

/* ---- test handshakes ---- */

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
        ssl.SSL_set_verify(tls->session, SSL_VERIFY_NONE, NULL);
    else
        ssl.SSL_set_verify(tls->session, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                           side == REDIS_TLS_ANY_CA_CLIENT ? tolerate_unknown_ca : NULL);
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
    ssize_t got;

    /* If the server has closed the connection already, its alert can still be read. */
    if (!tls->is_shut_down)
        (void)ssl.SSL_shutdown(tls->session);
    tls->is_shut_down = true;
    tls->heard = true;
    got = redis_tls_receive(tls, ignored, sizeof(ignored), wants_write);
    if (got == 0 || got == -EKEYREJECTED)
        return (int)got;
    return 1;
}

const char *redis_tls_distrust(const struct redis_tls *tls)
{
    long result = ssl.SSL_get_verify_result(tls->session);

    return result == X509_V_OK ? NULL : ssl.X509_verify_cert_error_string(result);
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
    unsigned char snapshot[EVP_MAX_MD_SIZE];
    unsigned length = 0;

    *fingerprint = '\0';
    if (!certificate)
        return;
    if (ssl.X509_digest(certificate, ssl.EVP_sha1(), snapshot, &length) == 1)
        for (size_t i = 0; i < length && 2 * i + 2 < REDIS_TLS_FINGERPRINT_SIZE; i++)
            snprintf(fingerprint + 2 * i, 3, "%02X", snapshot[i]);
    ssl.X509_free(certificate);
}

/* ---- the state of a connection ---- */

uint64_t redis_tls_certificate_expiry(const struct redis_tls *tls)
{
    X509 *shown = tls ? ssl.SSL_get1_peer_certificate(tls->session) : NULL;
    int days = 0, seconds = 0;

    if (!shown)
        return 0;
    (void)ssl.ASN1_TIME_diff(&days, &seconds, NULL, ssl.X509_get0_notAfter(shown));
    ssl.X509_free(shown);
    return (uint64_t)(time(NULL) + (time_t)days * 86400 + seconds);
}

const char *redis_tls_problem(const struct redis_tls *tls)
{
    return tls && tls->problem ? tls->problem : "";
}
