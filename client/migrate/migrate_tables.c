/* migrate_tables.c: reads the columns, keys and sizes of the source's tables. */
#include "client/migrate/migrate_int.h"

/* Selects the indexes of c that can identify a row. The source sends no generated columns. */
#define USABLE_INDEXES                                                                             \
    " FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indimmediate AND indisunique"        \
    " AND indpred IS NULL AND indexprs IS NULL AND NOT EXISTS (SELECT FROM pg_attribute"           \
    " WHERE attrelid = c.oid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])"               \
    " AND (attgenerated <> '' OR NOT attnotnull))"

/* The key is the replica identity. Under REPLICA IDENTITY FULL, any usable index serves. */
static const char key_query[] =
    "SELECT (indkey::int2[])[0:indnkeyatts - 1]" USABLE_INDEXES
    " AND CASE relreplident WHEN 'i' THEN indisreplident WHEN 'd' THEN indisprimary"
    " ELSE relreplident = 'f' END ORDER BY NOT indisprimary, indexrelid LIMIT 1";

/* An index is better advice than FULL. */
static int advise_index(struct migrate *m, struct migrate_table *t, struct err *err)
{
    if (migrate_sql_run(
            &m->source, err,
            "SELECT 'USING INDEX ' || quote_ident(i.relname) FROM pg_class c, pg_class i"
            " WHERE c.oid = %u AND i.oid IN (SELECT indexrelid" USABLE_INDEXES ")"
            " ORDER BY i.relname LIMIT 1",
            t->oid))
        return err->code;
    if (PQntuples(m->source.result))
        t->identity_advice = arena_strdup(&m->arena, migrate_sql_text(&m->source, 0, 0));
    return 0;
}

static int read_columns(struct migrate *m, struct migrate_table *t, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(
            s, err,
            "SELECT attname, atttypid, atttypmod, quote_ident(attname),"
            " format_type(atttypid, atttypmod), ARRAY[attnum] <@ (%s), attidentity = 'a',"
            " attgenerated <> '', CASE WHEN relreplident = 'f' THEN %s END, %s"
            " FROM pg_attribute JOIN pg_class c ON c.oid = attrelid"
            " WHERE c.oid = %u AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
            key_query, APPLY_IS_INDEXED, APPLY_EQUALS("atttypid"), t->oid))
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
        c->is_indexed = migrate_sql_is_true(s, i, 8);
        c->equals = arena_strdup(&m->arena, migrate_sql_text(s, i, 9));
        buf_printf(&sent, "%s%s", sent.len ? ", " : "", c->name);
    }
    t->apply.name = t->name;
    if (t->apply.has_key)
        t->identity_advice = NULL;
    t->sent_columns = arena_strdup(&m->arena, buf_text(&sent));
    t->apply.column_list = sent.len ? arena_printf(&m->arena, "(%s)", t->sent_columns) : "";
    t->generated_columns = arena_strdup(&m->arena, buf_text(&generated));
    buf_done(&sent);
    buf_done(&generated);
    return t->identity_advice ? advise_index(m, t, err) : 0;
}

static void add_tables(struct migrate *m)
{
    const struct migrate_sql *s = &m->source;
    struct intmap dumped;
    intmap_init(&dumped);
    for (size_t i = 0; i < m->objects.count; i++) {
        struct migrate_object *o = m->objects.entries[i].value;
        intmap_put(&dumped, o->relation, o);
    }
    for (int i = 0; i < PQntuples(s->result); i++) {
        uint32_t oid = (uint32_t)migrate_sql_number(s, i, 0);
        if (intmap_get(&m->skipped, oid) || intmap_get(&m->tables, oid) ||
            (m->source_state != MIGRATE_SWITCHED && !intmap_get(&dumped, oid)))
            continue;
        struct migrate_table *t = arena_new(&m->arena, struct migrate_table);
        t->oid = oid;
        t->name = arena_strdup(&m->arena, migrate_sql_text(s, i, 1));
        t->identity_advice = migrate_sql_is_true(s, i, 2) ? NULL : "FULL";
        t->size_bytes = migrate_sql_number(s, i, 3);
        t->pages = migrate_sql_number(s, i, 4);
        intmap_put(&m->tables, oid, t);
    }
    intmap_done(&dumped);
}

int migrate_tables_read(struct migrate *m, struct err *err)
{
    size_t known_count = m->tables.count;
    /* Cairn's tables have no pages to divide them by. */
    const char *sizes =
        m->is_reverse
            ? "0, 0"
            : "pg_table_size(oid), pg_relation_size(oid) / current_setting('block_size')::int";
    if (migrate_sql_run(&m->source, err,
                        "SELECT oid, oid::regclass, relreplident = 'f', %s" MIGRATE_USER_RELATIONS
                        "AND relkind = 'r' AND relpersistence = 'p' ORDER BY 4 DESC, 1",
                        sizes))
        return err->code;
    add_tables(m);
    for (size_t i = known_count; i < m->tables.count; i++)
        if (read_columns(m, m->tables.entries[i].value, err))
            return err->code;
    return 0;
}
