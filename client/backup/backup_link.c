#include "client/backup/backup_link.h"

#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>

static int fail_connection(const struct backup_link *l, struct err *err)
{
    const char *why = PQerrorMessage(l->conn);
    /* libpq keeps no SQLSTATE of a refusal to connect. */
    int code = strstr(why, "\" does not exist") ? ERR_UNDEFINED_OBJECT : ERR_CONNECTION_FAILURE;
    return err_set(err, code, "%.*s", (int)strcspn(why, "\n"), why);
}

int backup_link_fail_answer(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "the node's answer is malformed");
}

static int await_bytes(struct backup_link *l, struct err *err)
{
    struct pollfd socket = {.fd = PQsocket(l->conn), .events = POLLIN};
    int ms = l->silence_ms_max;
    if (socket.fd < 0 || poll(&socket, 1, ms ? ms : -1) != 0)
        return PQconsumeInput(l->conn) ? 0 : fail_connection(l, err);
    l->silence_ms_max = ms < INT32_MAX / 2 ? 2 * ms : ms;
    return err_set(err, ERR_CONNECTION_FAILURE, "%s:%s has said nothing for %d s", PQhost(l->conn),
                   PQport(l->conn), ms / 1000);
}

static int expect(struct backup_link *l, ExecStatusType status, struct err *err)
{
    while (PQisBusy(l->conn))
        if (await_bytes(l, err))
            return err->code;
    PGresult *result = PQgetResult(l->conn);
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
    int rc = 0;
    if (state)
        rc = err_set(err, err_code_of_sqlstate(state), "%s",
                     PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY));
    else if (PQresultStatus(result) != status)
        rc = fail_connection(l, err);
    if (rc && hint)
        err_hint(err, "%s", hint);
    PQclear(result);
    return rc;
}

static int receive(struct backup_link *l, struct err *err)
{
    char *data;
    int n;
    l->awaits = false;
    buf_reset(&l->answer);
    if (expect(l, PGRES_COPY_OUT, err))
        return err->code;
    while ((n = PQgetCopyData(l->conn, &data, true)) >= 0) {
        if (!n && await_bytes(l, err))
            return err->code;
        buf_put(&l->answer, data, (size_t)n);
        PQfreemem(data);
    }
    return n == -1 ? 0 : fail_connection(l, err);
}

struct buf *backup_link_request(struct backup_link *l, enum backup_request request)
{
    buf_reset(&l->request);
    buf_put_u8(&l->request, request);
    return &l->request;
}

int backup_link_tell(struct backup_link *l, struct err *err)
{
    if ((l->awaits && receive(l, err)) || expect(l, PGRES_COPY_IN, err))
        return err->code;
    for (size_t at = 0, n; at < l->request.len; at += n) {
        n = l->request.len - at < BUF_LONG ? l->request.len - at : BUF_LONG;
        if (PQputCopyData(l->conn, (const char *)l->request.data + at, (int)n) != 1)
            return fail_connection(l, err);
    }
    l->awaits = true;
    return PQputCopyEnd(l->conn, NULL) == 1 ? 0 : fail_connection(l, err);
}

int backup_link_ask(struct backup_link *l, struct err *err)
{
    return backup_link_tell(l, err) ? err->code : receive(l, err);
}

int backup_link_finish(struct backup_link *l, struct err *err)
{
    return expect(l, PGRES_COMMAND_OK, err);
}

int backup_link_greet(struct backup_link *l, struct err *err)
{
    size_t len;
    backup_link_request(l, BACKUP_ASK_HELLO);
    int rc = backup_link_ask(l, err);
    if (rc == ERR_FEATURE_NOT_SUPPORTED)
        return err_set(err, rc, "the node at %s:%s runs a version without backups: upgrade it",
                       PQhost(l->conn), PQport(l->conn));
    if (rc)
        return rc;
    struct buf_reader in = buf_reader_of(l->answer.data, l->answer.len);
    const uint8_t *cluster = buf_take_sized(&in, &len);
    l->level = buf_take_le32(&in);
    l->boot_ts = buf_take_le64(&in);
    if (in.bad || len != strlen(l->cluster) || memcmp(cluster, l->cluster, len) != 0)
        return err_set(err, ERR_CONNECTION_FAILURE, "from here, %s:%s is a node of another cluster",
                       PQhost(l->conn), PQport(l->conn));
    return 0;
}

static int connect_next(struct backup_link *l, struct err *err)
{
    PQfinish(l->conn);
    l->awaits = false;
    l->conn = l->connect(l->ctx, l->turn++ % l->n_nodes);
    if (PQstatus(l->conn) != CONNECTION_OK || !PQsendQuery(l->conn, "CALL cairn_backup()"))
        return fail_connection(l, err);
    return backup_link_greet(l, err);
}

int backup_link_connect(struct backup_link *l, struct err *err)
{
    int rc = err_set(err, ERR_CONNECTION_FAILURE, "no node has told its SQL address");
    for (size_t i = 0; i < l->n_nodes && backup_link_may_retry(rc); i++)
        rc = connect_next(l, err);
    return rc;
}

void backup_link_done(struct backup_link *l)
{
    PQfinish(l->conn);
    buf_done(&l->request);
    buf_done(&l->answer);
}

bool backup_link_may_retry(int code)
{
    return code == ERR_CONNECTION_FAILURE || code == ERR_CONNECTION_DOES_NOT_EXIST ||
           code == ERR_ADMIN_SHUTDOWN || code == ERR_CANNOT_CONNECT_NOW ||
           code == ERR_SYSTEM_ERROR || code == ERR_SERIALIZATION_FAILURE;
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
