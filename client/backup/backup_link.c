/* backup_link.c: sends backup requests to a node, and chooses the node to connect to. */
#include "client/backup/backup_link.h"

#include <stdio.h>

#include "client/backup/backup_env.h"

int backup_link_fail_answer(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "the node's response is malformed");
}

struct buf *backup_link_request(struct backup_link *l, uint8_t request)
{
    buf_reset(&l->request);
    buf_put_u8(&l->request, request);
    return &l->request;
}

int backup_link_receive(struct backup_link *l, struct err *err)
{
    l->awaits = false;
    buf_reset(&l->answer);
    return backup_env_receive(l, err);
}

int backup_link_send(struct backup_link *l, struct err *err)
{
    if ((l->awaits && backup_link_receive(l, err)) || backup_env_send(l, err))
        return err->code;
    l->awaits = true;
    return 0;
}

int backup_link_ask(struct backup_link *l, struct err *err)
{
    return backup_link_send(l, err) ? err->code : backup_link_receive(l, err);
}

int backup_link_finish(struct backup_link *l, struct err *err)
{
    return backup_env_finish(l, err);
}

int backup_link_handshake(struct backup_link *l, struct err *err)
{
    size_t len;
    char peer[300];
    backup_env_peer(l, peer, sizeof peer);
    buf_put_u8(backup_link_request(l, BACKUP_ASK_HELLO), l->has_key);
    int rc = backup_link_ask(l, err);
    if (rc)
        return rc;
    struct buf_reader in = buf_reader_of(l->answer.data, l->answer.len);
    const uint8_t *cluster = buf_take_sized(&in, &len);
    l->level = buf_take_le32(&in);
    l->boot_ts = buf_take_le64(&in);
    if (in.bad || len != strlen(l->cluster) || memcmp(cluster, l->cluster, len) != 0)
        return err_set(err, ERR_CONNECTION_FAILURE,
                       "from this machine, address %s leads to a node of another cluster", peer);
    if (l->level < CLUSTER_VERSION_OLDEST) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the cluster at %s has cluster version %u, which is too old for this cairnctl",
                peer, l->level);
        return err_hint(err, "Use the cairnctl of the cluster's release.");
    }
    return 0;
}

/* Connects to the next node. If the handshake fails, its error is also copied to `refusal`. */
static int connect_next(struct backup_link *l, struct err *refusal, struct err *err)
{
    backup_env_disconnect(l);
    l->awaits = false;
    l->conn = l->connect(l->ctx, l->turn++ % l->n_nodes);
    if (backup_env_call(l, err))
        return err->code;
    int rc = backup_link_handshake(l, err);
    if (rc)
        *refusal = *err;
    return rc;
}

int backup_link_connect(struct backup_link *l, struct err *err)
{
    struct err refusal = {0};
    int rc = err_set(err, ERR_CONNECTION_FAILURE, "no node has reported its SQL address");
    for (size_t i = 0; i < l->n_nodes && backup_link_may_retry(rc); i++)
        rc = connect_next(l, &refusal, err);
    if (rc != ERR_CONNECTION_FAILURE || refusal.code != rc)
        return rc;
    /* A node that is down must not hide that another one now belongs to a different cluster. */
    *err = refusal;
    return rc;
}

void backup_link_end(struct backup_link *l)
{
    struct err ignored; /* The backup is complete. */
    backup_link_request(l, BACKUP_ASK_END);
    if (l->conn && (backup_link_ask(l, &ignored) || backup_link_finish(l, &ignored)))
        backup_env_disconnect(l);
}

void backup_link_done(struct backup_link *l)
{
    backup_env_disconnect(l);
    buf_done(&l->request);
    buf_done(&l->answer);
}

bool backup_link_may_retry(int code)
{
    return code == ERR_CONNECTION_FAILURE || code == ERR_CONNECTION_DOES_NOT_EXIST ||
           code == ERR_ADMIN_SHUTDOWN || code == ERR_CANNOT_CONNECT_NOW ||
           code == ERR_SYSTEM_ERROR || code == ERR_SERIALIZATION_FAILURE;
}

struct buf_reader backup_list_take(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *bytes = buf_take_sized(in, &len);
    return buf_reader_of(bytes, bytes ? len : 0);
}

bool backup_table_take(struct buf_reader *in, struct backup_table *out)
{
    size_t len;
    if (!buf_reader_left(in))
        return false;
    out->storage = buf_take_le64(in);
    out->n_shards = buf_take_le16(in);
    const char *name = (const char *)buf_take_sized(in, &len);
    snprintf(out->name, sizeof out->name, "%.*s", (int)len, name ? name : "");
    return !in->bad;
}
