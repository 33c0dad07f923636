/* migrate_tables.c: reads the columns, keys and sizes of the source's tables. */
#include "client/migrate/migrate_int.h"

/* The key is the replica identity. Under REPLICA IDENTITY FULL, it is the primary key. An index
 * with a generated column cannot serve, because the source does not send such columns. */
static const char key_query[] =
    "SELECT (indkey::int2[])[0:indnkeyatts - 1] FROM pg_index WHERE indrelid = c.oid AND indisvalid"
    " AND indimmediate AND CASE relreplident WHEN 'i' THEN indisreplident"
    " WHEN 'n' THEN false ELSE indisprimary END AND NOT EXISTS (SELECT FROM pg_attribute"
    " WHERE attrelid = c.oid AND attnum = ANY (indkey) AND attgenerated <> '')";

static int read_columns(struct migrate *m, struct migrate_table *t, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(
            s, err,
            "SELECT attname, atttypid, atttypmod, quote_ident(attname),"
            " format_type(atttypid, atttypmod), ARRAY[attnum] <@ (%s), attidentity = 'a',"
            " attgenerated <> '' FROM pg_attribute JOIN pg_class c ON c.oid = attrelid"
            " WHERE c.oid = %u AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
            key_query, t->oid))
        return err->code;
    struct buf sent = {0};
    struct buf generated = {0};
    t->apply.columns = arena_array(&m->arena, struct apply_column, PQntuples(s->result));
    for (int i = 0; i < PQntuples(s->result); i++) {
        if (migrate_sql_is_true(s, i, 7)) {
            buf_printf(&generated, "%s%s", generated.len ? ", " : "", migrate_sql_text(s, i, 3));
            continue;
        }
        struct apply_column *c = &t->apply.columns[t->apply.column_count++];
        c->source.name = arena_strdup(&m->arena, migrate_sql_text(s, i, 0));
        c->source.type = (uint32_t)migrate_sql_number(s, i, 1);
        c->source.modifier = (uint32_t)migrate_sql_number(s, i, 2);
        c->name = arena_strdup(&m->arena, migrate_sql_text(s, i, 3));
        c->type = c->input_type = arena_strdup(&m->arena, migrate_sql_text(s, i, 4));
        c->is_key = migrate_sql_is_true(s, i, 5);
        t->apply.has_key |= c->is_key;
        c->is_fixed = migrate_sql_is_true(s, i, 6);
        buf_printf(&sent, "%s%s", sent.len ? ", " : "", c->name);
    }
    t->apply.name = t->name;
    t->has_replica_identity |= t->apply.has_key;
    t->sent_columns = arena_strdup(&m->arena, buf_text(&sent));
    t->apply.column_list = sent.len ? arena_printf(&m->arena, "(%s)", t->sent_columns) : "";
    t->generated_columns = arena_strdup(&m->arena, buf_text(&generated));
    buf_done(&sent);
    buf_done(&generated);
    return 0;
}

int migrate_tables_read(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(
            s, err,
            "SELECT oid, oid::regclass, relreplident = 'f', pg_table_size(oid),"
            " pg_relation_size(oid) / current_setting('block_size')::int" MIGRATE_USER_RELATIONS
            "AND relkind = 'r' AND relpersistence = 'p' ORDER BY 4 DESC, 1"))
        return err->code;
    for (int i = 0; i < PQntuples(s->result); i++) {
        struct migrate_table *t = arena_new(&m->arena, struct migrate_table);
        t->oid = (uint32_t)migrate_sql_number(s, i, 0);
        t->name = arena_strdup(&m->arena, migrate_sql_text(s, i, 1));
        t->has_replica_identity = migrate_sql_is_true(s, i, 2);
        t->size_bytes = migrate_sql_number(s, i, 3);
        t->pages = migrate_sql_number(s, i, 4);
        if (!intmap_get(&m->skipped, t->oid))
            intmap_put(&m->tables, t->oid, t);
    }
    for (size_t i = 0; i < m->tables.count; i++)
        if (read_columns(m, m->tables.entries[i].value, err))
            return err->code;
    return 0;
}
