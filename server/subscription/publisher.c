/* publisher.c: queries publications, and manages slots and streams. */
#include "server/subscription/publisher.h"

#include <stdlib.h>

#include <inttypes.h>

enum { VERSION_MIN = 14 };

/* With row_security off, a policy makes the initial copy fail instead of leaving rows out. */
static const char settings[] =
    "SET search_path = ''; SET DateStyle = ISO; SET IntervalStyle = postgres; SET "
    "extra_float_digits = 3;"
    " SET standard_conforming_strings = on; SET row_security = off; SET statement_timeout = 0;"
    " SET idle_in_transaction_session_timeout = 0";

static int explain(struct publisher *p, const char *action, struct err *err)
{
    struct err cause = *err;
    p->remote_code = cause.code;
    if (task_check(p->task, err) || cause.code == ERR_FEATURE_NOT_SUPPORTED ||
        cause.code == ERR_OUT_OF_MEMORY)
        return err->code;
    err_set(err, ERR_CONNECTION_FAILURE, "could not %s: %s", action, cause.message);
    return err_detail(err, "%s", cause.detail);
}

static int run(struct publisher *p, const char *action, const char *sql, uint32_t width,
               struct pgclient_rows *rows, struct err *err)
{
    return pgclient_query(p->task, &p->client, sql, width, &p->arena, rows, err)
               ? explain(p, action, err)
               : 0;
}

int publisher_open(struct task *task, struct session *s, const struct cat_object *subscription,
                   struct publisher *p, struct err *err)
{
    const struct cat_object *owner = catalog_view_object(&s->view, subscription->owner);
    struct conninfo info;
    *p = (struct publisher){.task = task, .client.account = &s->account};
    arena_init(&p->arena, &s->account);
    p->publications = subscription_get_publications(subscription, &p->arena);
    if (conninfo_parse(cat_attribute(subscription, "connection"), &p->arena, &info, err))
        return err->code;
    if (!info.user)
        info.user = arena_strdup(&p->arena, owner ? owner->name : s->role);
    if (!info.application_name)
        info.application_name = subscription->name;
    if (pgclient_open(task, &p->client, &info, err))
        return explain(p, "connect to the publisher", err);
    if (p->client.server_version < VERSION_MIN)
        return session_unsupported(err, "a publisher older than PostgreSQL 14");
    return run(p, "configure the session on the publisher", settings, 0, NULL, err);
}

void publisher_close(struct publisher *p)
{
    if (!p->task)
        return;
    pgclient_close(&p->client);
    arena_done(&p->arena);
    p->task = NULL;
}

static const char *list_publications(struct publisher *p, char quote)
{
    struct buf list = {0};
    for (uint32_t i = 0; i < p->publications.count; i++)
        buf_printf(&list, "%s%s", i ? "," : "",
                   subscription_quote(&p->arena, quote, p->publications.names[i]));
    return arena_take_text(&p->arena, &list);
}

int publisher_check_publications(struct publisher *p, struct session *s, struct err *err)
{
    struct pgclient_rows missing;
    const char *sql = arena_printf(
        &p->arena,
        "SELECT n FROM unnest(ARRAY[%s]) n WHERE n NOT IN (SELECT pubname FROM pg_publication)",
        list_publications(p, '\''));
    if (run(p, "receive list of publications from the publisher", sql, 1, &missing, err))
        return err->code;
    for (uint32_t i = 0; i < missing.count; i++)
        session_notice(s, "WARNING", ERR_UNDEFINED_OBJECT,
                       "publication \"%s\" does not exist on the publisher", missing.values[i][0]);
    return 0;
}

/* Returns a WITH clause. Its relation t has the rows of pg_publication_tables with their tables. */
static const char *select_published(struct publisher *p, const char *condition)
{
    return arena_printf(
        &p->arena,
        "WITH t AS (SELECT schemaname, tablename, c.oid, relkind, %s FROM pg_publication_tables"
        " JOIN pg_namespace n ON nspname = schemaname JOIN pg_class c ON relnamespace = n.oid AND "
        "relname = tablename"
        " WHERE pubname IN (%s)%s)",
        p->client.server_version >= 15 ? "attnames, rowfilter"
                                       : "NULL::name[] AS attnames, NULL::text AS rowfilter",
        list_publications(p, '\''), condition);
}

static int refuse_column_lists(const char *schema, const char *name, struct err *err)
{
    return err_set(
        err, ERR_FEATURE_NOT_SUPPORTED,
        "cannot use different column lists for table \"%s.%s\" in different publications", schema,
        name);
}

int publisher_list_tables(struct publisher *p, struct pgclient_rows *tables, struct err *err)
{
    const char *sql = arena_printf(&p->arena,
                                   "%s SELECT schemaname, tablename, count(DISTINCT attnames) > 1 "
                                   "FROM t WHERE oid NOT IN (SELECT b.relid"
                                   " FROM t r, pg_partition_tree(r.oid) b WHERE r.relkind = 'p' "
                                   "AND b.level > 0) GROUP BY 1, 2 ORDER BY 1, 2",
                                   select_published(p, ""));
    if (run(p, "receive list of replicated tables from the publisher", sql, 3, tables, err))
        return err->code;
    for (uint32_t i = 0; i < tables->count; i++)
        if (*tables->values[i][2] == 't')
            return refuse_column_lists(tables->values[i][0], tables->values[i][1], err);
    return 0;
}

int publisher_create_slot(struct publisher *p, const char *slot, struct err *err)
{
    slot = subscription_quote(&p->arena, '"', slot);
    return run(p, arena_printf(&p->arena, "create replication slot %s", slot),
               arena_printf(&p->arena,
                            "CREATE_REPLICATION_SLOT %s LOGICAL pgoutput NOEXPORT_SNAPSHOT", slot),
               0, NULL, err);
}

int publisher_find_slot(struct publisher *p, const char *slot, uint64_t *lsn, struct err *err)
{
    struct pgclient_rows rows;
    const char *sql = arena_printf(&p->arena,
                                   "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE "
                                   "slot_name = %s AND NOT active AND confirmed_flush_lsn > '0/0'",
                                   subscription_quote(&p->arena, '\'', slot));
    if (run(p, "read the position of the replication slot", sql, 1, &rows, err))
        return err->code;

    if (rows.count != 1)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "replication slot \"%s\" is missing or in use on the publisher", slot);
    return subscription_parse_lsn(rows.values[0][0], lsn) ? 0 : pgclient_reject('D', err);
}

int publisher_drop_slot(struct publisher *p, const char *slot, struct err *err)
{
    slot = subscription_quote(&p->arena, '"', slot);
    return run(p, arena_printf(&p->arena, "drop replication slot %s on publisher", slot),
               arena_printf(&p->arena, "DROP_REPLICATION_SLOT %s WAIT", slot), 0, NULL, err);
}

static int take_snapshot(struct publisher *p, uint64_t *lsn, struct err *err)
{
    static const char action[] = "take a snapshot on the publisher";
    struct pgclient_rows slot;
    uint64_t id;
    env_random(p->task->env, &id, sizeof id);
    const char *sql = arena_printf(&p->arena,
                                   "CREATE_REPLICATION_SLOT cairn_sync_%" PRIx64
                                   " TEMPORARY LOGICAL pgoutput USE_SNAPSHOT",
                                   id);
    if (run(p, action, "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ", 0, NULL, err) ||
        run(p, action, sql, 2, &slot, err))
        return err->code;
    return slot.count == 1 && subscription_parse_lsn(slot.values[0][1], lsn)
               ? 0
               : pgclient_reject('D', err);
}

int publisher_start_copy(struct publisher *p, const char *schema, const char *name,
                         struct pgclient_rows *columns, uint64_t *lsn, uint64_t *oid,
                         struct err *err)
{
    static const char action[] = "start the initial copy";
    struct arena *arena = &p->arena;
    struct pgclient_rows table, cairn;
    /* Cairn can publish generated columns whichever version it reports. */
    if (run(p, action,
            "SELECT set_config(name, '18', false) FROM pg_settings WHERE name = "
            "'postgresql_version'",
            1, &cairn, err))
        return err->code;
    const char *with =
        select_published(p, arena_printf(arena, " AND schemaname = %s AND tablename = %s",
                                         subscription_quote(arena, '\'', schema),
                                         subscription_quote(arena, '\'', name)));
    const char *table_sql =
        arena_printf(arena,
                     "%s SELECT relkind, string_agg('(' || coalesce(rowfilter, 'true') || ')', ' "
                     "OR '), count(DISTINCT attnames) > 1, oid FROM t GROUP BY 1, 4",
                     with);
    /* Before version 18, attnames can have generated columns although they are not published. */
    const char *columns_sql = arena_printf(
        arena,
        "%s SELECT DISTINCT attname, attnum FROM t JOIN pg_attribute ON attrelid = "
        "t.oid WHERE attnum > 0 AND NOT attisdropped"
        " AND (attnames IS NULL OR attname = ANY (attnames))%s ORDER BY 2",
        with, p->client.server_version < 18 && !cairn.count ? " AND attgenerated = ''" : "");
    if (take_snapshot(p, lsn, err) || run(p, action, table_sql, 4, &table, err) ||
        run(p, action, columns_sql, 1, columns, err))
        return err->code;
    if (table.count != 1)
        return err_set(err, ERR_UNDEFINED_OBJECT, "table \"%s.%s\" not found on publisher", schema,
                       name);
    if (*table.values[0][2] == 't')
        return refuse_column_lists(schema, name, err);
    *oid = strtoull(table.values[0][3], NULL, 10);
    struct buf sql = {0};
    buf_put_text(&sql, "COPY (SELECT");
    for (uint32_t i = 0; i < columns->count; i++)
        buf_printf(&sql, "%s %s", i ? "," : "",
                   subscription_quote(arena, '"', columns->values[i][0]));
    buf_printf(&sql, " FROM %s%s WHERE %s) TO STDOUT", *table.values[0][0] == 'p' ? "" : "ONLY ",
               subscription_quote_table(arena, schema, name), table.values[0][1]);
    int rc = run(p, action, buf_text(&sql), 0, NULL, err);
    buf_done(&sql);
    return rc;
}

int publisher_start_stream(struct publisher *p, const char *slot, uint64_t lsn, bool is_binary,
                           struct err *err)
{
    const char *sql = arena_printf(&p->arena,
                                   "START_REPLICATION SLOT %s LOGICAL " LSN_FORMAT
                                   " (proto_version '1', %spublication_names %s)",
                                   subscription_quote(&p->arena, '"', slot), LSN_PARTS(lsn),
                                   is_binary ? "binary 'true', " : "",
                                   subscription_quote(&p->arena, '\'', list_publications(p, '"')));
    return run(p, "start WAL streaming", sql, 0, NULL, err);
}

int publisher_read(struct publisher *p, struct buf_reader *data, bool *is_end, struct err *err)
{
    return pgclient_read_copy(p->task, &p->client, data, is_end, err)
               ? explain(p, "receive data from the publisher", err)
               : 0;
}

int publisher_confirm(struct publisher *p, uint64_t applied_lsn, uint64_t confirmed_lsn,
                      bool is_reply_requested, struct err *err)
{
    struct buf out = {0};
    buf_put_u8(&out, 'r');
    buf_put_be64(&out, applied_lsn);
    buf_put_be64(&out, confirmed_lsn);
    buf_put_be64(&out, applied_lsn);
    buf_put_be64(&out, env_wall_us(p->task->env) - SQL_EPOCH_US);
    buf_put_u8(&out, is_reply_requested);
    /* A later report replaces one that the publisher is not reading. */
    int rc = sock_queued_bytes(p->client.sock) > SOCK_QUEUE_LOW
                 ? 0
                 : pgclient_send(&p->client, 'd', out.data, out.len, err);
    buf_done(&out);
    return rc;
}
