/* cairnctl_streams.c: carries streams to the new primary, and compares those of both clusters. */
#include "client/cairnctl/cairnctl_streams.h"

#include <libpq-fe.h>
#include <stdio.h>

#include "client/backup/backup_link.h"
#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { POLL_MS = 200, PATIENCE_MS = 30000 };

/* ---- carrying ---- */

struct contact {
    const struct ctl_cluster *cluster;
    const struct ctl_node *nodes[CTL_NODES_MAX]; /* The nodes whose SQL address is known. */
};

static struct pg_conn *connect_node(const void *ctx, size_t at)
{
    const struct contact *c = ctx;
    return ctl_sql_connect(c->cluster, c->nodes[at], NULL);
}

/* Appends the response to `answer`. */
static int ask_once(const struct ctl_cluster *cluster, uint8_t request, struct buf_reader arguments,
                    struct buf *answer, struct err *err)
{
    struct contact c = {.cluster = cluster};
    struct backup_link link = {
        .cluster = cluster->id, .connect = connect_node, .ctx = &c, .probes = true};
    for (int i = 0; i < cluster->n_nodes; i++) {
        if (cluster->nodes[i].id == cluster->first)
            link.turn = link.n_nodes;
        if (*cluster->nodes[i].sql)
            c.nodes[link.n_nodes++] = &cluster->nodes[i];
    }

    int rc = backup_link_connect(&link, err);
    if (!rc) {
        buf_put(backup_link_request(&link, request), arguments.at, buf_reader_left(&arguments));
        rc = backup_link_ask(&link, err);
        if (!rc && answer)
            buf_put(answer, link.answer.data, link.answer.len);
    }

    if (!rc)
        backup_link_end(&link);
    backup_link_done(&link);
    return rc;
}

/* Passes the streams on to `new`, unless that is NULL. */
static int carry_once(const struct ctl_role *old, const struct ctl_role *new,
                      struct ctl_carried_slots *carried, struct err *err)
{
    struct buf answer = {0};
    int rc = ask_once(&old->cluster, BACKUP_ASK_LIST_STREAMS, buf_reader_of("", 0), &answer, err);
    struct buf_reader in = buf_reader_of(buf_text(&answer), answer.len);
    struct buf_reader streams = backup_list_take(&in);
    if (!rc && new)
        rc = ask_once(&new->cluster, BACKUP_ASK_STAGE_STREAMS, streams, NULL, err);
    carried->has_streams = !rc;
    if (!rc && !in.bad)
        buf_put(&carried->names, in.at, buf_reader_left(&in));
    buf_done(&answer);
    return rc;
}

static int carry(const struct ctl_role *old, const struct ctl_role *new,
                 struct ctl_carried_slots *carried, struct err *err)
{
    uint64_t until_ms = ctl_clock_ms() + PATIENCE_MS;
    int rc;
    while (backup_link_may_retry(rc = carry_once(old, new, carried, err)) &&
           ctl_clock_ms() < until_ms)
        ctl_sleep_ms(POLL_MS);
    carried->is_known = !rc;
    return rc;
}

static enum ctl_exit fail(const struct err *err, const char *hint, bool json)
{
    ctl_print_error(err->message, hint, err_sqlstate(err->code), json);
    return backup_link_may_retry(err->code) ? CTL_NOT_YET : CTL_REFUSED;
}

enum ctl_exit ctl_streams_carry(const struct ctl_role *old, const struct ctl_role *new,
                                struct ctl_carried_slots *carried)
{
    struct err err = {0};
    if (!carry(old, new, carried, &err))
        return CTL_DONE;
    return fail(&err,
                "The old primary stays demoted. Repeat the command. Without --from, it "
                "promotes the standby without replication slots and subscriptions.",
                new->json);
}

/* ---- reporting ---- */

enum { COLUMN_NAME, COLUMN_REMEDY, COLUMN_SLOT };

/* The caller clears *rows, also after a failure. */
static enum ctl_exit list_streams(struct ctl_role *r, PGresult **rows)
{
    static const char sql[] =
        "SELECT format('replication slot \"%s\"', slot_name), "
        "'Create it again, and let its consumer copy the tables again.', slot_name "
        "FROM pg_catalog.pg_replication_slots WHERE wal_status <> 'lost' AND NOT temporary UNION "
        "ALL "
        "SELECT format('subscription \"%s\" of database \"%s\"', subname, datname), "
        "format('Set its slot_name to %L, enable it, and refresh it with "
        "copy_data = false.', subslotname), NULL "
        "FROM pg_catalog.pg_subscription JOIN pg_catalog.pg_database d ON d.oid = subdbid "
        "WHERE subslotname IS NOT NULL ORDER BY 1";
    PGconn *conn = NULL;
    enum ctl_exit status = ctl_connect_node(&r->cluster, r->cluster.first,
                                            TOOL_SESSION_ADMINISTRATIVE, r->json, &conn);
    if (!status) {
        *rows = PQexec(conn, sql);
        if (PQresultStatus(*rows) != PGRES_TUPLES_OK)
            status = ctl_report_failure(conn, *rows, r->json);
    }
    PQfinish(conn);
    return status;
}

static bool has_stream(const PGresult *rows, const char *name)
{
    for (int i = 0; i < PQntuples(rows); i++)
        if (strcmp(PQgetvalue(rows, i, COLUMN_NAME), name) == 0)
            return true;
    return false;
}

static bool has_slot(const struct ctl_carried_slots *carried, const char *slot)
{
    struct buf_reader in = buf_reader_of(carried->names.data, carried->names.len);
    while (buf_reader_left(&in) && !in.bad) {
        size_t len = 0;
        const uint8_t *name = buf_take_sized(&in, &len);
        if (name && len == strlen(slot) && memcmp(name, slot, len) == 0)
            return true;
    }
    return false;
}

static void add_uncarried(const PGresult *rows, const struct ctl_carried_slots *carried,
                          struct loss_gate *gate)
{
    for (int i = 0; i < PQntuples(rows); i++) {
        const char *name = PQgetvalue(rows, i, COLUMN_NAME);
        const char *slot = PQgetvalue(rows, i, COLUMN_SLOT);
        if (!carried->has_streams)
            loss_gate_add(gate, "%s, which needs cluster version 15 to continue", name);
        else if (*slot && !has_slot(carried, slot))
            loss_gate_add(gate, "%s, whose consumer is too far behind; let it catch up first",
                          name);
    }
}

enum ctl_exit ctl_streams_add_uncarried(struct ctl_role *old,
                                        const struct ctl_carried_slots *carried,
                                        struct loss_gate *gate)
{
    PGresult *rows = NULL;
    enum ctl_exit status = list_streams(old, &rows);
    if (!status)
        add_uncarried(rows, carried, gate);
    PQclear(rows);
    return status;
}

enum ctl_exit ctl_streams_foresee_losses(struct ctl_role *old, struct loss_gate *gate)
{
    PGresult *rows = NULL;
    struct ctl_carried_slots fitting = {0};
    struct err err = {0};
    enum ctl_exit status = list_streams(old, &rows);
    int rc = !status && PQntuples(rows) ? carry(old, NULL, &fitting, &err) : 0;

    /* A node of release 0.15 answers only after the handover, where the gate is passed again. */
    if (rc && rc != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        status = fail(&err, err.hint, old->json);
    if (fitting.is_known)
        add_uncarried(rows, &fitting, gate);
    buf_done(&fitting.names);
    PQclear(rows);
    return status;
}

enum ctl_exit ctl_streams_add_missing(struct ctl_role *old, struct ctl_role *new,
                                      struct loss_gate *gate)
{
    PGresult *before = NULL, *after = NULL;
    enum ctl_exit status = list_streams(old, &before);
    if (!status && new && PQntuples(before))
        status = list_streams(new, &after);

    for (int i = 0; !status && i < PQntuples(before); i++) {
        const char *name = PQgetvalue(before, i, COLUMN_NAME);
        if (!has_stream(after, name))
            loss_gate_add(gate, "%s of the former primary", name);
    }
    PQclear(before);
    PQclear(after);
    return status;
}

/* A slot's name on the new primary proves nothing, because its consumer may have created it. */
enum ctl_exit ctl_streams_report(struct ctl_role *old, struct ctl_role *new,
                                 const struct ctl_carried_slots *carried)
{
    PGresult *before = NULL, *after = NULL;
    enum ctl_exit status = list_streams(old, &before);
    if (!status && PQntuples(before))
        status = list_streams(new, &after);

    for (int i = 0; !status && i < PQntuples(before); i++) {
        const char *name = PQgetvalue(before, i, COLUMN_NAME);
        const char *slot = PQgetvalue(before, i, COLUMN_SLOT);
        bool is_left_behind = *slot && carried->is_known && !has_slot(carried, slot);
        if (is_left_behind || !has_stream(after, name))
            fprintf(stderr, "warning: %s was not carried over. %s\n", name,
                    PQgetvalue(before, i, COLUMN_REMEDY));
        else if (carried->is_known && !new->json)
            printf("carried over %s\n", name);
    }
    PQclear(before);
    PQclear(after);
    return status;
}
