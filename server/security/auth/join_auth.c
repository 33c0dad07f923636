/* join_auth.c: both sides of the exchange in which a joining node obtains the cluster's certificate
 * authority (CA). */
#include "server/security/auth/join_auth.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/runtime/log.h"

enum { MESSAGE_VERSION = 1, MESSAGE_BYTES_MAX = 64 * 1024, READ_BYTES = 4096 };
#define ASK_NS UINT64_C(2000000000)

static uint64_t join_list_checksum(const struct join_list *list)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < list->count; i++)
        sum = hash_bytes(list->addresses[i], strlen(list->addresses[i]), sum);
    return sum;
}

void join_auth_answer(struct task *task, void *admission, struct sock *sock)
{
    const struct admission *a = admission;
    struct cert_pair authority;
    struct buf msg = {0};
    struct err err;
    credentials_authority(a->credentials, &authority);
    buf_put_u8(&msg, MESSAGE_VERSION);
    buf_put_le64(&msg, a->nonce);
    buf_put_le64(&msg, join_list_checksum(&a->list));
    buf_put_sized(&msg, buf_text(&authority.cert), authority.cert.len);
    buf_put_sized(&msg, buf_text(&authority.key), authority.key.len);
    if (!sock_write(task, sock, msg.data, msg.len, &err) && authority.key.len)
        log_event(task->env->log, LOG_INFO, "token_taken", LOG_TEXT("from", sock_peer(sock)));
    buf_done(&msg);
    cert_pair_done(&authority);
}

/* ---- asking ---- */

struct question {
    struct admission *admission;
    uint32_t at;
    /* The CA that the peer sent. Empty if the peer has none or has not answered. */
    struct cert_pair authority;
};

static int fetch_answer(struct task *task, struct admission *a, struct sock **sock, struct buf *out,
                        struct err *err)
{
    int rc = tls_connect(task, credentials_tls(a->credentials), &a->token, sock, err);
    if (rc == ERR_PROTOCOL_VIOLATION)
        return err_set(err, rc, "it runs with --insecure and has no join token");
    if (rc && !strstr(err->message, "alert"))
        return rc;
    if (rc && load_be32(a->token.name))
        return err_set(
            err, rc, "it rejected the join token, which is revoked or belongs to another cluster");
    if (rc)
        return err_set(err, rc, "it was started with a different join token");
    if (!tls_came_by_token(*sock)) {
        a->met_cluster = true;
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "its cluster does not accept this join token; create one there with "
                       "cairnctl token new");
    }
    for (size_t got = 1; !rc && got && out->len < MESSAGE_BYTES_MAX; out->len += rc ? 0 : got) {
        buf_reserve(out, READ_BYTES);
        rc = sock_read(task, *sock, out->data + out->len, READ_BYTES, &got, err);
    }
    return rc;
}

static int take_answer(struct question *q, const struct buf *msg, struct err *err)
{
    struct admission *a = q->admission;
    struct buf_reader in = buf_reader_of(msg->data, msg->len);
    size_t cert_len, key_len;
    uint8_t version = buf_take_u8(&in);
    uint64_t nonce = buf_take_le64(&in), sum = buf_take_le64(&in);
    const uint8_t *cert = buf_take_sized(&in, &cert_len), *key = buf_take_sized(&in, &key_len);
    if (in.bad || version != MESSAGE_VERSION)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "its response is malformed");
    if (nonce == a->nonce && a->self >= 0)
        return err_set(err, ERR_CONFIG_FILE_ERROR,
                       "the host name resolves to this node; check its address in /etc/hosts");
    if (nonce == a->nonce)
        a->self = (int)q->at;
    if (cert_len && !key_len)
        return err_set(err, ERR_CONFIG_FILE_ERROR,
                       "it does not have the CA key: start this node with --certs");
    if (!cert_len && sum != join_list_checksum(&a->list))
        return err_set(err, ERR_CONFIG_FILE_ERROR,
                       "it was started with a different list of addresses (--join)");
    if (cert_len) {
        buf_put(&q->authority.cert, cert, cert_len);
        buf_put(&q->authority.key, key, key_len);
    }
    return 0;
}

static void ask_one(struct task *task, void *arg)
{
    struct question *q = arg;
    struct admission *a = q->admission;
    char host[STORE_ADDRESS_MAX];
    uint16_t port;
    struct sock *sock = NULL;
    struct buf msg = {0};
    struct err err;
    task_deadline_set(task, env_mono_ns(task->env) + ASK_NS, ERR_CONNECTION_FAILURE,
                      "it does not answer");
    int rc = join_address_split(a->list.addresses[q->at], host, sizeof host, &port, &err);
    if (!rc)
        rc = sock_connect(task, host, port, &sock, &err);
    if (!rc)
        rc = fetch_answer(task, a, &sock, &msg, &err);
    if (!rc)
        rc = take_answer(q, &msg, &err);
    if (sock)
        sock_close(sock);
    buf_done(&msg);
    snprintf(a->why[q->at], JOIN_AUTH_REASON_MAX, "%.*s", JOIN_AUTH_REASON_MAX - 1,
             rc ? err.message : "");
}

static int make_authority(struct task *task, struct admission *a, struct err *err)
{
    struct cert_pair authority = {0};
    int rc = cert_make_authority((int64_t)(env_wall_us(task->env) / 1000000), &authority, err);
    if (!rc)
        rc = credentials_adopt(task, a->credentials, &authority, err);
    cert_pair_done(&authority);
    a->made_authority = !rc;
    return rc;
}

int join_auth_ask(struct task *task, struct admission *a, struct err *err)
{
    struct question *questions = mem_zalloc(a->list.count, sizeof *questions);
    struct task_group group;
    task_group_init(&group, task_core(task));
    for (uint32_t i = 0; i < a->list.count; i++) {
        questions[i] = (struct question){.admission = a, .at = i};
        if ((int)i != a->self)
            task_group_spawn(&group, TASK_TXN, "admission_ask", ask_one, &questions[i]);
    }
    int rc = task_group_wait(task, &group, err);
    const struct cert_pair *found = NULL;
    bool all_have_none = true;
    for (uint32_t i = 0; i < a->list.count; i++) {
        found = questions[i].authority.cert.len ? &questions[i].authority : found;
        all_have_none = all_have_none && !a->why[i][0];
    }
    if (!rc && found)
        rc = credentials_adopt(task, a->credentials, found, err);
    else if (!rc && all_have_none && a->self == 0)
        rc = make_authority(task, a, err);
    for (uint32_t i = 0; i < a->list.count; i++)
        cert_pair_done(&questions[i].authority);
    free(questions);
    return rc;
}
