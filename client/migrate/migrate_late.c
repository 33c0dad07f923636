/* migrate_late.c: saves the writes that the source accepted after the switch.
 *
 * They are not applied, because the application may have changed the same rows in Cairn. They are
 * stored in the transaction of a batch, so each is saved exactly once.
 */
#include "client/migrate/migrate_int.h"

static const char table_sql[] =
    "CREATE SCHEMA IF NOT EXISTS cairn_late; CREATE TABLE IF NOT EXISTS cairn_late.writes ("
    "id bigserial PRIMARY KEY, commit_lsn bigint, relation text, action text, old_row jsonb,"
    " new_row jsonb)";

/* A table that was dropped from the source is known only by its OID. */
static struct migrate_table *find_table(struct migrate *m, uint32_t oid)
{
    struct migrate_table *t = intmap_get(&m->tables, oid);
    if (t)
        return t;
    t = arena_new(&m->arena, struct migrate_table);
    t->name = arena_printf(&m->arena, "%u", oid);
    intmap_put(&m->tables, oid, t);
    return t;
}

static void put_row(struct buf *sql, const struct migrate_table *t,
                    const struct pgoutput_value *row)
{
    if (!row) {
        buf_put_text(sql, ", NULL");
        return;
    }
    buf_put_text(sql, ", jsonb_object(ARRAY[");
    for (uint32_t i = 0, count = 0; i < t->apply.column_count; i++) {
        const char *name = t->apply.columns[i].source.name;
        if (row[i].is_unchanged)
            continue;
        buf_put_text(sql, count++ ? ", " : "");
        apply_batch_put_literal(sql, name, strlen(name));
        buf_put_text(sql, ", ");
        apply_batch_put_literal(sql, row[i].text, row[i].len);
    }
    buf_put_text(sql, "]::text[])");
}

static int save(struct migrate *m, const struct migrate_table *t, const char *action,
                const struct pgoutput_value *old_row, const struct pgoutput_value *new_row,
                struct err *err)
{
    if (!m->is_batch_open &&
        (migrate_sql_run(&m->target, err, "%s", table_sql) || migrate_batch_send(m, err)))
        return err->code;
    struct buf values = {0};
    buf_printf(&values, "%" PRIu64 ", ", m->stream.transaction_lsn);
    apply_batch_put_literal(&values, t->name, strlen(t->name));
    buf_printf(&values, ", '%s'", action);
    put_row(&values, t, old_row);
    put_row(&values, t, new_row);
    int rc = migrate_sql_run(&m->target, err, "INSERT INTO cairn_late.writes VALUES (DEFAULT, %s)",
                             buf_text(&values));
    buf_done(&values);
    return rc;
}

int migrate_late_save(struct migrate *m, const struct pgoutput *message, struct err *err)
{
    if (message->kind == PGOUTPUT_TRUNCATE) {
        for (size_t i = 0; i < message->truncated_count; i++)
            if (save(m, find_table(m, load_be32(message->truncated + 4 * i)), "TRUNCATE", NULL,
                     NULL, err))
                return err->code;
        return 0;
    }
    struct migrate_table *t = find_table(m, message->relation);
    if (message->kind == PGOUTPUT_RELATION) {
        t->apply.column_count = message->column_count;
        t->apply.columns = arena_array(&m->arena, struct apply_column, t->apply.column_count);
        for (uint32_t i = 0; i < t->apply.column_count; i++)
            t->apply.columns[i].source.name = arena_strdup(&m->arena, message->columns[i].name);
        return 0;
    }
    if (message->column_count != t->apply.column_count)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "a row of %s has the wrong number of columns",
                       t->name);
    if (message->kind == PGOUTPUT_INSERT)
        return save(m, t, "INSERT", NULL, message->new_row, err);
    if (message->kind == PGOUTPUT_DELETE)
        return save(m, t, "DELETE", message->old_row, NULL, err);
    return save(m, t, "UPDATE", message->has_old_row ? message->old_row : NULL, message->new_row,
                err);
}

int migrate_late_check(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->target;
    int rc = migrate_sql_run(s, err, "SELECT count(*), min(relation) FROM cairn_late.writes");
    if (rc)
        return rc == ERR_UNDEFINED_TABLE || rc == ERR_INVALID_SCHEMA_NAME ? 0 : rc;
    if (!migrate_sql_number(s, 0, 0))
        return migrate_sql_run(s, err, "DROP TABLE cairn_late.writes; DROP SCHEMA cairn_late");
    err_set(err, ERR_DATA_CORRUPTED, "a client wrote to %s on the source after the switch",
            migrate_sql_text(s, 0, 1));
    err_detail(err, "Changes saved in %s's table cairn_late.writes, but not applied: %s.",
               s->server, migrate_sql_text(s, 0, 0));
    return err_hint(err,
                    "Apply the changes that you need, empty that table, and repeat the command.");
}
