/* credentials.c: loads, stores and renews a node's TLS credentials. */
#include "server/security/auth/credentials.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypto/keyring.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/rpc/rpc_guard.h"
#include "base/runtime/log.h"
#include "base/runtime/sync.h"

static const char encrypted_mark[] = "CAIRNKEY";
enum { PATH_BYTES = 600, MARK_LEN = sizeof encrypted_mark - 1 };

/* The contents of the certificate directory. A missing file is an empty buffer. */
struct files {
    struct cert_pair authority, given;
};

struct credentials {
    struct credentials_config config;
    struct env *env;
    struct tls *tls;
    char dir[PATH_BYTES - 16];
    char uri[RPC_URI_BYTES];
    struct buf hosts;
    struct mutex changing;
    int64_t renew_at_s;
    /* The error that was logged last, so that it is not logged repeatedly. */
    char complaint[sizeof((struct err *)0)->message];

    struct lock lock; /* Protects the fields below, which other cores read. */
    struct files files;
    struct buf certificate;
    int64_t until_s;
    struct token token;
    int64_t token_until_s;
    struct token secret;
    bool has_secret;
    struct buf revoked; /* The revoked serial numbers, as NUL-terminated text. */
};

static int64_t now_of(const struct credentials *c)
{
    return (int64_t)(env_wall_us(c->env) / 1000000);
}

/* ---- files ---- */

static void files_done(struct files *f)
{
    cert_pair_done(&f->authority);
    cert_pair_done(&f->given);
}

static bool is_same(const struct buf *a, const struct buf *b)
{
    return a->len == b->len && (!a->len || memcmp(a->data, b->data, a->len) == 0);
}

static bool are_same(const struct files *a, const struct files *b)
{
    return is_same(&a->authority.cert, &b->authority.cert) &&
           is_same(&a->authority.key, &b->authority.key) &&
           is_same(&a->given.cert, &b->given.cert) && is_same(&a->given.key, &b->given.key);
}

static int read_pair(struct task *task, const struct credentials *c, const char *name,
                     struct cert_pair *out, struct err *err)
{
    char path[PATH_BYTES];
    enum fs_result result;
    snprintf(path, sizeof path, "%s/%s.crt", c->dir, name);
    int rc = file_read_all(task, path, &out->cert, &result, err);
    if (rc || result != FS_OK)
        return rc;
    snprintf(path, sizeof path, "%s/%s.key", c->dir, name);
    rc = file_read_all(task, path, &out->key, &result, err);
    /* File permissions are checked only under --certs. The store directory is private to the node,
     * even if copying it has changed the modes of its files. */
    if (rc || result != FS_OK || !c->config.certs || c->config.local->is_private(path))
        return rc;
    err_set(err, ERR_CONFIG_FILE_ERROR, "private key file \"%s\" has group or world access", path);
    return err_hint(err, "The file must have mode 0600, or 0640 if it is owned by root.");
}

static int write_file(struct task *task, const struct credentials *c, const char *name,
                      const struct buf *text, struct err *err)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s/%s", c->dir, name);
    return file_replace(task, path, text->data, text->len, err);
}

/* Returns the keyring that encrypts ca.key, or NULL if the key is stored in plaintext. With a
 * plaintext key, the thief of an encrypted disk could join as a node and receive all rows. */
static struct keyring *find_keyring(const struct credentials *c)
{
    return c->config.certs ? NULL : keyring_of(c->env);
}

static int write_key(struct task *task, const struct credentials *c, const struct buf *key,
                     struct err *err)
{
    struct record_run run = {0};
    struct buf sealed = {0};
    if (!find_keyring(c))
        return write_file(task, c, "ca.key", key, err);
    buf_put_text(&sealed, encrypted_mark);
    keyring_encrypt(find_keyring(c), &run, encrypted_mark, MARK_LEN, key->data, key->len, &sealed);
    int rc = write_file(task, c, "ca.key", &sealed, err);
    record_run_done(&run);
    buf_done(&sealed);
    return rc;
}

/* Decrypts the CA key in place if it is encrypted. If the key is plaintext but the store has since
 * been encrypted, rewrites the file in encrypted form. */
static int decrypt_key(struct task *task, const struct credentials *c, struct buf *key,
                       struct err *err)
{
    if (key->len < MARK_LEN || memcmp(key->data, encrypted_mark, MARK_LEN) != 0)
        return key->len && find_keyring(c) ? write_key(task, c, key, err) : 0;
    struct buf sealed = *key;
    *key = (struct buf){0};
    int rc = keyring_decrypt(keyring_of(c->env), encrypted_mark, MARK_LEN, sealed.data + MARK_LEN,
                             sealed.len - MARK_LEN, "the CA key", key, err);
    buf_done(&sealed);
    return rc;
}

static int read_files(struct task *task, const struct credentials *c, struct files *out,
                      struct err *err)
{
    int rc = read_pair(task, c, "ca", &out->authority, err);
    if (!rc)
        rc = decrypt_key(task, c, &out->authority.key, err);
    if (!rc)
        rc = read_pair(task, c, "node", &out->given, err);
    if (!rc && !out->given.cert.len)
        rc = read_pair(task, c, "tls", &out->given, err);
    return rc;
}

static int mark_store(struct task *task, const struct credentials *c, struct err *err)
{
    char path[PATH_BYTES];
    enum fs_result result;
    snprintf(path, sizeof path, "%s/certs", c->config.store);
    int rc = fs_mkdir(task, path, &result, err);
    return rc || result != FS_OK ? rc : fs_sync_dir(task, c->config.store, err);
}

/* ---- the certificate in use ---- */

static void note_in_use(struct credentials *c, struct files *files, const struct cert_pair *own)
{
    struct cert_info facts = {0}, signer;
    cert_describe(&own->cert, 0, &facts);
    c->renew_at_s =
        own == &files->given ? INT64_MAX : facts.until_s - CERT_NODE_DAYS / 3 * CERT_DAY_S;
    if (cert_describe(&files->authority.cert, 0, &signer) && own != &files->given &&
        signer.until_s < facts.until_s)
        facts.until_s = signer.until_s;
    lock_take(&c->lock);
    buf_reset(&c->certificate);
    buf_put(&c->certificate, own->cert.data, own->cert.len);
    c->until_s = facts.until_s;
    struct files old = c->files;
    c->files = *files;
    *files = old;
    lock_give(&c->lock);
}

/* Installs the externally issued certificate in `tls`. If there is none, issues a certificate with
 * the CA key, returns it in *made and installs that. */
static int try_files(struct credentials *c, const struct files *files, struct tls *tls,
                     struct cert_pair *made, struct err *err)
{
    struct cert_request wish = {.common_name = "Cairn node",
                                .uri = c->uri,
                                .hosts = buf_text(&c->hosts),
                                .now_s = now_of(c),
                                .days = CERT_NODE_DAYS};
    const struct cert_pair *own = files->given.cert.len ? &files->given : made;
    if (own == made && !files->authority.key.len)
        return err_set(err, ERR_CONFIG_FILE_ERROR,
                       "found neither a node certificate nor a CA key to sign one");
    if (own == made && cert_issue(&files->authority, &wish, made, err))
        return err->code;
    return tls_set_certificate(tls, own, &files->authority.cert, err);
}

/* Puts the given files into use. Afterward *files holds the previous contents on success, or the
 * rejected contents on failure, and the caller frees it. */
static int use_files(struct credentials *c, struct files *files, struct err *err)
{
    struct cert_pair made = {0};
    int rc = try_files(c, files, c->tls, &made, err);
    if (rc)
        err_detail(err, "Looked for ca.crt with ca.key, or with node.crt and node.key, in \"%s\".",
                   c->dir);
    else
        note_in_use(c, files, made.cert.len ? &made : &files->given);
    cert_pair_done(&made);
    return rc;
}

static int load(struct task *task, struct credentials *c, bool *changed, struct err *err)
{
    struct files files = {0};
    int rc = read_files(task, c, &files, err);
    bool is_wanted = files.authority.cert.len || c->config.certs || tls_has_certificate(c->tls);
    *changed = !rc && is_wanted && (now_of(c) >= c->renew_at_s || !are_same(&files, &c->files));
    if (*changed)
        rc = use_files(c, &files, err);
    files_done(&files);
    return rc;
}

void credentials_refresh(struct task *task, struct credentials *c)
{
    struct err err;
    bool changed;
    mutex_lock_always(task, &c->changing);
    int rc = load(task, c, &changed, &err);
    mutex_unlock(task, &c->changing);
    if (rc && strcmp(c->complaint, err.message) != 0)
        log_event(c->env->log, LOG_ERROR, "certificate_refused", LOG_TEXT("directory", c->dir),
                  LOG_TEXT("reason", err.message),
                  LOG_TEXT("effect", "the previous certificate remains in use"));
    snprintf(c->complaint, sizeof c->complaint, "%s", rc ? err.message : "");
    if (!rc && changed)
        log_event(c->env->log, LOG_INFO, "certificate_loaded", LOG_TEXT("directory", c->dir),
                  LOG_I64("days", credentials_time_left(c) / CERT_DAY_S));
}

int credentials_name(struct task *task, struct credentials *c, const char *uri, struct err *err)
{
    bool changed;
    mutex_lock_always(task, &c->changing);
    snprintf(c->uri, sizeof c->uri, "%s", uri);
    c->renew_at_s = 0;
    int rc = load(task, c, &changed, err);
    mutex_unlock(task, &c->changing);
    return rc;
}

/* Sets the time until which this node accepts the join token that it was started with. */
static void set_token_expiry(struct credentials *c, int64_t until_s)
{
    lock_take(&c->lock);
    c->token_until_s = c->config.is_demo ? INT64_MAX : until_s;
    lock_give(&c->lock);
}

/* Starts the one-hour validity of the join token that the node was started with. The hour counts
 * from the creation of the CA, so that a node that starts late does not extend it. A CA given with
 * --certs can be of any age, so in that case the hour starts now. */
static void begin_token_hour(struct credentials *c)
{
    struct cert_info facts;
    bool is_dated = !c->config.certs && cert_describe(&c->files.authority.cert, 0, &facts);
    set_token_expiry(c, (is_dated ? facts.from_s + CERT_EARLY_S : now_of(c)) + TOKEN_LIFE_S);
}

/* Tests that a CA is usable before it is written to disk. Unusable files would prevent the node
 * from restarting. */
static int check_authority(struct credentials *c, const struct cert_pair *authority,
                           struct err *err)
{
    struct cert_pair made = {0};
    struct tls *trial = tls_create(NULL, NULL);
    int rc = try_files(c, &(struct files){*authority, c->files.given}, trial, &made, err);
    tls_destroy(trial);
    cert_pair_done(&made);
    return rc;
}

static int store_authority(struct task *task, struct credentials *c,
                           const struct cert_pair *authority, struct err *err)
{
    bool changed, is_first = !tls_has_certificate(c->tls);
    if (check_authority(c, authority, err))
        return err->code;
    /* The CA key is changing. Invalidate the join token that the node was started with, which could
     * leak with the old key and then be used to fetch the new one. */
    if (!is_first && !is_same(&authority->key, &c->files.authority.key))
        set_token_expiry(c, 0);
    if (mark_store(task, c, err) || write_key(task, c, &authority->key, err) ||
        write_file(task, c, "ca.crt", &authority->cert, err) || load(task, c, &changed, err))
        return err->code;
    if (is_first)
        begin_token_hour(c);
    return 0;
}

int credentials_adopt(struct task *task, struct credentials *c, const struct cert_pair *authority,
                      struct err *err)
{
    mutex_lock_always(task, &c->changing);
    int rc = store_authority(task, c, authority, err);
    mutex_unlock(task, &c->changing);
    return rc;
}

/* ---- revoked certificates ---- */

static void name_revoked(const struct credentials *c, char out[PATH_BYTES])
{
    snprintf(out, PATH_BYTES, "%s/certs/revoked", c->config.store);
}

static int read_revoked(struct task *task, struct credentials *c, struct err *err)
{
    char path[PATH_BYTES];
    enum fs_result result;
    name_revoked(c, path);
    int rc = file_read_all(task, path, &c->revoked, &result, err);
    buf_text(&c->revoked);
    return rc;
}

int credentials_revoke(struct task *task, struct credentials *c, const char *serials, bool *changed,
                       struct err *err)
{
    char path[PATH_BYTES];
    *changed = strcmp(c->revoked.len ? (const char *)c->revoked.data : "", serials) != 0;
    if (!*changed)
        return 0;
    struct buf old = c->revoked, list = {0};
    buf_put_text(&list, serials);
    buf_text(&list);
    lock_take(&c->lock);
    c->revoked = list;
    lock_give(&c->lock);
    buf_done(&old);
    name_revoked(c, path);
    return file_replace(task, path, list.data, list.len, err);
}

bool credentials_is_revoked(struct credentials *c, const char *serial)
{
    lock_take(&c->lock);
    bool is_revoked = c->revoked.len && cert_serials_have((const char *)c->revoked.data, serial);
    lock_give(&c->lock);
    return is_revoked;
}

/* ---- for any core ---- */

struct tls *credentials_tls(struct credentials *c)
{
    return c->tls;
}

static void copy_text(struct buf *to, const struct buf *from)
{
    *to = (struct buf){0};
    if (from->len)
        buf_put_long(to, from->data, from->len);
}

void credentials_authority(struct credentials *c, struct cert_pair *out)
{
    lock_take(&c->lock);
    copy_text(&out->cert, &c->files.authority.cert);
    copy_text(&out->key, &c->files.authority.key);
    lock_give(&c->lock);
}

void credentials_certificate(struct credentials *c, struct buf *out)
{
    lock_take(&c->lock);
    copy_text(out, &c->certificate);
    lock_give(&c->lock);
}

int64_t credentials_time_left(struct credentials *c)
{
    lock_take(&c->lock);
    int64_t until_s = c->until_s;
    lock_give(&c->lock);
    return until_s - now_of(c);
}

/* ---- tokens ---- */

/* A join token that a running cluster has issued is ignored here. Such a token carries its own
 * expiry time, even if a node was started with it. */
void credentials_set_token(struct credentials *c, const struct token *token)
{
    if (load_be32(token->name))
        return;
    lock_take(&c->lock);
    c->token = *token;
    c->config.token = &c->token;
    lock_give(&c->lock);
}

void credentials_set_secret(struct credentials *c, const struct token *token)
{
    lock_take(&c->lock);
    c->has_secret = token != NULL;
    c->secret = token ? *token : (struct token){0};
    lock_give(&c->lock);
}

static bool find_token(void *arg, struct token *token)
{
    struct credentials *c = arg;
    int64_t now_s = now_of(c);
    lock_take(&c->lock);
    bool is_ours = c->config.token && now_s < c->token_until_s &&
                   memcmp(token->name, c->token.name, sizeof token->name) == 0;
    bool is_secret = c->has_secret && memcmp(token->name, c->secret.name, sizeof token->name) == 0;
    if (is_ours || is_secret)
        *token = is_secret ? c->secret : c->token;
    bool is_good = is_ours || is_secret || token_complete(&c->files.authority.key, now_s, token);
    lock_give(&c->lock);
    return is_good;
}

/* ---- opening and closing ---- */

int credentials_open(struct task *task, const struct credentials_config *config,
                     struct credentials **out, struct err *err)
{
    if (config->certs && strlen(config->certs) >= sizeof(*out)->dir)
        return err_set(err, ERR_CONFIG_FILE_ERROR, "the path of --certs is longer than %zu bytes",
                       sizeof(*out)->dir - 1);
    struct credentials *c = mem_zalloc(1, sizeof *c);
    char machine[256];
    bool changed;
    c->config = *config;
    c->config.token = NULL;
    c->env = task->env;
    lock_init(&c->lock);
    mutex_init(&c->changing);
    c->tls = tls_create(find_token, c);
    snprintf(c->dir, sizeof c->dir, "%s%s", config->certs ? config->certs : config->store,
             config->certs ? "" : "/certs");
    rpc_guard_uri(NULL, 0, 0, c->uri);
    config->local->host_name(machine, sizeof machine);
    buf_printf(&c->hosts, "localhost,127.0.0.1,::1,%s,%s", machine, config->hosts);
    if (config->token)
        credentials_set_token(c, config->token);
    int rc = load(task, c, &changed, err);
    if (!rc)
        rc = read_revoked(task, c, err);
    if (!rc && config->certs)
        rc = mark_store(task, c, err);
    if (rc) {
        credentials_close(c);
        return rc;
    }
    if (!tls_has_certificate(c->tls))
        c->token_until_s = INT64_MAX;
    else if (config->is_forming || config->is_demo)
        begin_token_hour(c);
    *out = c;
    return 0;
}

void credentials_close(struct credentials *c)
{
    tls_destroy(c->tls);
    files_done(&c->files);
    buf_done(&c->certificate);
    buf_done(&c->hosts);
    buf_done(&c->revoked);
    lock_done(&c->lock);
    free(c);
}
