/* pgclient_open.c: connects, negotiates TLS and logs in. */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/crypto/tls_client.h"
#include "base/sqlstate.h"
#include "server/security/auth/scram_client.h"
#include "server/subscription/pgclient/pgclient.h"

enum {
    PROTOCOL_3 = 3 << 16,
    SSL_REQUEST = 80877103,
    CANCEL_REQUEST = 80877102,
    DEFAULT_PORT = 5432,
    HOST_BYTES = 256,
    MD5_BYTES = 16
};
enum {
    AUTH_OK = 0,
    AUTH_CLEARTEXT = 3,
    AUTH_MD5 = 5,
    AUTH_SASL = 10,
    AUTH_SASL_CONTINUE,
    AUTH_SASL_FINAL
};

struct attempt {
    struct task *task;
    struct pgclient *client;
    const struct conninfo *info;
    char host[HOST_BYTES], address[HOST_BYTES];
    uint16_t port;
};

static int fail(const char *message, struct err *err)
{
    return err_set(err, ERR_CONNECTION_FAILURE, "%s", message);
}

/* ---- TLS ---- */

static int read_file(struct task *task, const char *path, struct buf *out, struct err *err)
{
    enum fs_result result = FS_OK;
    if (!path)
        return 0;
    if (file_read_all(task, path, out, &result, err))
        return err->code;
    return result == FS_OK && out->len ? 0
                                       : err_set(err, ERR_CONNECTION_FAILURE,
                                                 "file \"%s\" does not exist or is empty", path);
}

static int shake_hands(struct attempt *a, struct err *err)
{
    const struct conninfo *info = a->info;
    struct tls_client options = {.host = a->host,
                                 .is_host_checked = info->sslmode == SSLMODE_VERIFY_FULL,
                                 .has_system_roots =
                                     info->sslrootcert && strcmp(info->sslrootcert, "system") == 0};
    if (info->sslmode >= SSLMODE_VERIFY_CA && !info->sslrootcert)
        return fail("sslrootcert is required to verify the server's certificate", err);
    int rc =
        options.has_system_roots ? 0 : read_file(a->task, info->sslrootcert, &options.trusted, err);
    rc = rc ? rc : read_file(a->task, info->sslcert, &options.own.cert, err);
    rc = rc ? rc : read_file(a->task, info->sslkey, &options.own.key, err);
    a->client->tls = tls_create(NULL, NULL);
    rc = rc ? rc : tls_client_connect(a->task, a->client->tls, &options, &a->client->sock, err);
    buf_done(&options.trusted);
    cert_pair_done(&options.own);
    return rc;
}

/* Only one byte is read, so that nothing unencrypted can pass for a part of the session. */
static int start_tls(struct attempt *a, struct err *err)
{
    uint8_t request[4], answer = 0;
    size_t got;
    store_be32(request, SSL_REQUEST);
    if (pgclient_send(a->client, 0, request, sizeof request, err) ||
        sock_read(a->task, a->client->sock, &answer, 1, &got, err))
        return err->code;
    if (answer == 'S')
        return shake_hands(a, err);
    if (answer != 'N')
        return fail("received invalid response to SSL negotiation", err);
    return a->info->sslmode == SSLMODE_PREFER
               ? 0
               : fail("server does not support SSL, but SSL was required", err);
}

/* ---- authentication ---- */

static int expect_request(struct attempt *a, uint32_t request, struct buf_reader *body,
                          struct err *err)
{
    uint8_t type = 0;
    if (pgclient_read(a->task, a->client, &type, body, err))
        return err->code;
    return type == 'R' && buf_take_be32(body) == request && !body->bad ? 0
                                                                       : pgclient_reject(type, err);
}

static int exchange_scram(struct attempt *a, struct scram_client *scram, struct buf *out,
                          struct err *err)
{
    struct buf_reader body = {0};
    buf_put_text(out, scram->binding_len ? SCRAM_PLUS : SCRAM_PLAIN);
    buf_put_u8(out, 0);
    buf_put_be32(out, 0);
    size_t start = out->len;
    scram_client_first(a->task->env, scram, out);
    store_be32(out->data + start - 4, (uint32_t)(out->len - start));
    if (pgclient_send(a->client, 'p', out->data, out->len, err) ||
        expect_request(a, AUTH_SASL_CONTINUE, &body, err))
        return err->code;
    buf_reset(out);
    if (scram_client_final(a->task, scram, body, out, err) ||
        pgclient_send(a->client, 'p', out->data, out->len, err) ||
        expect_request(a, AUTH_SASL_FINAL, &body, err))
        return err->code;
    return scram_client_is_proved(scram, body) ? 0 : fail("incorrect server signature", err);
}

static int answer_scram(struct attempt *a, struct buf_reader offers, struct err *err)
{
    struct scram_client scram = {.password = a->info->password,
                                 .may_bind = tls_is_on(a->client->sock) &&
                                             a->info->channel_binding != CHANNEL_BINDING_DISABLE};
    if (scram.may_bind &&
        memmem(offers.at, buf_reader_left(&offers), SCRAM_PLUS, sizeof SCRAM_PLUS))
        scram.binding_len = tls_binding(a->client->sock, scram.binding);
    if (!scram.binding_len && a->info->channel_binding == CHANNEL_BINDING_REQUIRE)
        return fail("channel binding is required, but the server did not offer it", err);
    struct buf out = {0};
    int rc = exchange_scram(a, &scram, &out, err);
    buf_done(&out);
    return rc;
}

/* Replaces the text with a prefix and its MD5 hash in hexadecimal. */
static bool hash_md5(struct buf *text, const char *prefix)
{
    uint8_t hash[MD5_BYTES] = {0};
    bool is_done = EVP_Digest(text->data, text->len, hash, NULL, EVP_md5(), NULL);
    buf_reset(text);
    buf_put_text(text, prefix);
    for (size_t i = 0; i < sizeof hash; i++)
        buf_printf(text, "%02x", hash[i]);
    return is_done;
}

static int answer_md5(struct attempt *a, uint32_t salt, struct err *err)
{
    struct buf text = {0};
    buf_printf(&text, "%s%s", a->info->password, a->info->user);
    bool is_done = hash_md5(&text, "");
    buf_put_be32(&text, salt);
    is_done &= hash_md5(&text, "md5");
    int rc = is_done ? pgclient_send(a->client, 'p', buf_text(&text), text.len + 1, err)
                     : fail("could not compute an MD5 hash", err);
    buf_done(&text);
    return rc;
}

static int authenticate(struct attempt *a, struct err *err)
{
    const char *password = a->info->password;
    struct buf_reader body = {0};
    uint8_t type = 0;
    if (pgclient_read(a->task, a->client, &type, &body, err))
        return err->code;
    uint32_t request = buf_take_be32(&body);
    if (type != 'R' || body.bad)
        return pgclient_reject(type, err);
    if (request != AUTH_SASL && a->info->channel_binding == CHANNEL_BINDING_REQUIRE)
        return fail("channel binding is required, but the server did not ask for SCRAM", err);
    if (request == AUTH_OK && a->info->needs_password)
        return err_set(err, sqlstate_code("2F003"), "the server did not ask for a password");
    if (request == AUTH_OK)
        return 0;
    if (request != AUTH_SASL && request != AUTH_MD5 && request != AUTH_CLEARTEXT)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "authentication method %u is not supported",
                       request);
    if (!password)
        return fail("no password supplied", err);
    a->client->has_used_password = true;
    int rc = request == AUTH_SASL ? answer_scram(a, body, err)
             : request == AUTH_MD5
                 ? answer_md5(a, buf_take_be32(&body), err)
                 : pgclient_send(a->client, 'p', password, strlen(password) + 1, err);
    return rc ? rc : expect_request(a, AUTH_OK, &body, err);
}

/* ---- connecting ---- */

static int send_startup(struct attempt *a, struct err *err)
{
    const struct conninfo *info = a->info;
    const char *const parameters[][2] = {{"user", info->user},
                                         {"database", info->dbname},
                                         {"replication", info->is_replication ? "database" : NULL},
                                         {"client_encoding", "UTF8"},
                                         {"application_name", info->application_name},
                                         {"options", info->options}};
    struct buf out = {0};
    buf_put_be32(&out, PROTOCOL_3);
    for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++)
        for (int k = 0; k < 2 && parameters[i][1]; k++)
            buf_put(&out, parameters[i][k], strlen(parameters[i][k]) + 1);
    buf_put_u8(&out, 0);
    int rc = pgclient_send(a->client, 0, out.data, out.len, err);
    buf_done(&out);
    return rc;
}

static int log_in(struct attempt *a, bool is_tls, struct err *err)
{
    const struct conninfo *info = a->info;
    struct buf_reader body;
    pgclient_close(a->client);
    if (sock_connect(a->task, a->address, a->port, &a->client->sock, err))
        return err->code;
    sock_keepalive(a->client->sock,
                   &(struct sock_keepalive){info->keepalives_idle, info->keepalives_interval,
                                            info->keepalives_count, info->tcp_user_timeout});
    if ((is_tls && start_tls(a, err)) || send_startup(a, err) || authenticate(a, err))
        return err->code;
    for (uint8_t type = 0; type != 'Z';) {
        if (pgclient_read(a->task, a->client, &type, &body, err))
            return err->code;
        if (type == 'K') {
            a->client->pid = buf_take_be32(&body);
            a->client->secret = buf_take_be32(&body);
        }
    }
    return 0;
}

/* It has its own fiber, so that its deadline does not replace the statement's. */
static void try_host(struct task *task, void *arg)
{
    struct attempt *a = arg;
    int mode = a->info->sslmode;
    struct err err, second;
    a->task = task;
    if (a->info->connect_timeout)
        task_deadline_set(task,
                          env_mono_ns(task->env) + (uint64_t)a->info->connect_timeout * 1000000000,
                          ERR_CONNECTION_FAILURE, "timeout expired");
    if (!log_in(a, mode >= SSLMODE_PREFER, &err))
        return;
    bool has_other_way =
        (mode == SSLMODE_ALLOW && a->client->sock) || (mode == SSLMODE_PREFER && a->client->tls);
    if (!has_other_way || err.code == ERR_INVALID_PASSWORD ||
        log_in(a, mode == SSLMODE_ALLOW, &second))
        task_group_fail(task->group, &err);
}

static uint32_t count_items(const char *list)
{
    uint32_t count = list != NULL;
    for (; list && *list; list++)
        count += *list == ',';
    return count;
}

/* Copies an item of a list. The last item also stands for all later ones. */
static void get_item(const char *list, uint32_t index, char out[HOST_BYTES])
{
    list = list ? list : "";
    for (; index && strchr(list, ','); index--)
        list += strcspn(list, ",") + 1;
    (void)snprintf(out, HOST_BYTES, "%.*s", (int)strcspn(list, ","), list);
}

static int choose_host(struct attempt *a, uint32_t index, struct err *err)
{
    const struct conninfo *info = a->info;
    char text[HOST_BYTES], *end = text;
    get_item(info->host ? info->host : info->hostaddr, index, a->host);
    get_item(info->hostaddr ? info->hostaddr : info->host, index, a->address);
    get_item(info->port, index, text);
    long port = *text ? strtol(text, &end, 10) : DEFAULT_PORT;
    if (*end || port < 1 || port > UINT16_MAX)
        return fail("invalid port number", err); /* In a malformed URI, it is the password. */
    a->port = (uint16_t)port;
    if (*a->host && !strchr("/@", *a->address))
        return strchr(a->address, '@') ? fail("invalid host name", err) : 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "a connection through a Unix-domain socket is not supported");
    return err_hint(err, "Give a host name or an address in the connection string.");
}

int pgclient_open(struct task *task, struct pgclient *c, const struct conninfo *info,
                  struct err *err)
{
    uint32_t count = count_items(info->hostaddr ? info->hostaddr : info->host),
             ports = count_items(info->port);
    if ((ports > 1 && ports != count) || (info->host && count_items(info->host) != count))
        return fail("the lists of hosts, addresses and ports differ in length", err);
    for (uint32_t i = 0;; i++) {
        struct attempt a = {.client = c, .info = info};
        struct task_group group;
        if (choose_host(&a, i, err))
            return err->code;
        task_group_init(&group, task->core);
        task_group_spawn(&group, task->cls, "pgclient_open", try_host, &a);
        int rc = task_group_wait(task, &group, err);
        c->host_index = i;
        if (!rc || i + 1 >= count || task_is_cancelled(task))
            return rc;
    }
}

int pgclient_cancel(struct task *task, const struct pgclient *c, const struct conninfo *info,
                    struct err *err)
{
    struct pgclient other = {.account = c->account};
    struct attempt a = {.task = task, .client = &other, .info = info};
    uint8_t request[12];
    size_t got;
    store_be32(request, CANCEL_REQUEST);
    store_be32(request + 4, c->pid);
    store_be32(request + 8, c->secret);
    /* The server closes the connection when it has passed the request on. Waiting for that keeps
     * the request from hitting a later command. */
    bool has_failed = choose_host(&a, c->host_index, err) ||
                      sock_connect(task, a.address, a.port, &other.sock, err) ||
                      (c->tls && start_tls(&a, err)) ||
                      pgclient_send(&other, 0, request, sizeof request, err) ||
                      (sock_read(task, other.sock, request, 1, &got, err) && task_check(task, err));
    pgclient_close(&other);
    return has_failed ? err->code : 0;
}
