/* apply_relation.c: describes a local table for base/logical/apply_batch.h. */
#include "server/replication/apply/apply_relation.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/utf8.h"

#define TARGET "logical replication target relation \"%s.%s\""

/* A user's cast from text (25) would take the place of a type's input function. For each such type,
 * this query returns a step through a string type that has no cast. */
#define DETOURS                                                                                    \
    "SELECT casttarget, CASE WHEN bool_or(castsource = 1043) THEN 'bpchar::' ELSE 'varchar::' END" \
    " FROM pg_cast WHERE oid >= 16384 AND castmethod = 'f' GROUP BY 1"                             \
    " HAVING bool_or(castsource = 25)"

/* With a table's OID between them, these select the column numbers of its key. */
#define KEY_OF_TABLE "SELECT (indkey::int2[])[0:indnkeyatts - 1] FROM pg_index WHERE indrelid = "
#define BEST_KEY                                                                                   \
    " AND indisvalid AND indimmediate AND (indisreplident OR indisprimary)"                        \
    " ORDER BY indisreplident DESC LIMIT 1"

enum { NAME, TYPE, INPUT_TYPE, GENERATED, IS_KEY, LENGTH, IS_INDEXED, EQUALS };

struct apply_relation *apply_relation_create(struct apply_session *a, const char *schema,
                                             const char *name, uint32_t column_count)
{
    struct apply_relation *r = mem_zalloc(1, sizeof *r);
    arena_init(&r->arena, &a->s->account);
    arena_init(&r->match_arena, &a->s->account);
    r->schema = arena_strdup(&r->arena, schema);
    r->name = arena_strdup(&r->arena, name);
    r->table.name = subscription_quote_table(&r->arena, schema, name);
    r->name_hash = hash_bytes(r->table.name, strlen(r->table.name), 0);
    r->table.column_count = column_count;
    r->table.columns = arena_zalloc(&r->arena, (column_count + 1) * sizeof *r->table.columns);
    r->lengths_max = arena_zalloc(&r->arena, (column_count + 1) * sizeof *r->lengths_max);
    r->types = arena_zalloc(&r->arena, (column_count + 1) * sizeof *r->types);
    r->table.may_differ = true;
    return r;
}

void apply_relation_destroy(struct apply_relation *r)
{
    if (!r)
        return;
    arena_done(&r->match_arena);
    arena_done(&r->arena);
    free(r);
}

int apply_relation_find(struct apply_session *a, struct apply_relation *r, uint32_t oid,
                        struct err *err)
{
    const struct catalog_view *view = &a->s->view;
    const struct cat_object *table =
        oid ? catalog_view_object(view, oid) : catalog_view_relation(view, r->schema, r->name);
    if (!table)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, TARGET " does not exist",
                       r->schema, r->name);
    if (oid || r->is_found_by_oid)
        r->table.name = subscription_quote_table(
            &r->arena, catalog_view_namespace_name(view, table->namespace_oid), table->name);
    r->is_found_by_oid = oid != 0;
    r->catalog_number = a->s->view_state.number;
    r->oid = table->oid;
    r->owner = table->owner;
    r->table.is_partitioned = table->relation->partition_key.n > 0;
    r->is_matched = false;
    return 0;
}

static int check_triggers_and_rules(struct apply_session *a, struct apply_relation *r,
                                    struct err *err)
{
    struct pgclient_rows found;
    const char *sql = arena_printf(
        &r->match_arena,
        "SELECT EXISTS (SELECT FROM pg_trigger WHERE tgenabled IN ('R', 'A') AND tgrelid "
        "%s(%u::oid)))::text,"
        " EXISTS (SELECT FROM pg_rewrite WHERE ev_enabled IN ('R', 'A') AND ev_class = %u)::text",
        r->table.is_partitioned ? "IN (SELECT relid FROM pg_partition_tree" : "= (", r->oid,
        r->oid);
    if (apply_session_query(a, sql, &r->match_arena, &found, err))
        return err->code;
    r->table.is_ordered = *found.values[0][0] == 't' || !OPTIMIZATION(subscription_folding);
    return *found.values[0][1] == 't'
               ? session_unsupported(err,
                                     "a rule that is enabled for replicas on a subscribed table")
               : 0;
}

/* Removes the published columns from `local`. */
static int match_published(struct apply_relation *r, struct hashmap *local, struct buf *list,
                           struct err *err)
{
    for (uint32_t i = 0; i < r->table.column_count; i++) {
        struct apply_column *c = &r->table.columns[i];
        const char **row = hashmap_remove(local, c->source.name, strlen(c->source.name));
        if (!row || *row[GENERATED])
            return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, TARGET " %s column: \"%s\"",
                           r->schema, r->name,
                           row ? "has incompatible generated" : "is missing replicated",
                           c->source.name);
        c->name = subscription_quote(&r->match_arena, '"', row[NAME]);
        c->type = row[TYPE];
        c->input_type = row[INPUT_TYPE];
        r->lengths_max[i] = strtoul(row[LENGTH], NULL, 10);
        c->equals = row[EQUALS];
        c->is_indexed = *row[IS_INDEXED] == 't';
        c->is_key = *row[IS_KEY] == 't';
        r->table.has_key &= !c->is_key || c->source.is_identity;
        buf_printf(list, "%s%s%s", i ? ", " : "(", c->name,
                   i + 1 == r->table.column_count ? ")" : "");
    }
    return 0;
}

static int match_columns(struct apply_relation *r, const struct pgclient_rows *rows,
                         struct err *err)
{
    struct hashmap local;
    struct buf list = {0};
    hashmap_init(&local);
    r->has_local_key = false;
    for (uint32_t i = 0; i < rows->count; i++) {
        const char **row = rows->values[i];
        hashmap_put(&local, row[NAME], strlen(row[NAME]), row);
        r->has_local_key |= *row[IS_KEY] == 't';
    }
    r->table.has_key = r->has_local_key;
    int rc = match_published(r, &local, &list, err);
    r->table.column_list = arena_strdup(&r->match_arena, buf_text(&list));
    for (uint32_t i = 0; i < rows->count; i++) {
        const char **row = rows->values[i];
        if (hashmap_get(&local, row[NAME], strlen(row[NAME])))
            r->table.has_key &= *row[IS_KEY] != 't';
    }
    buf_done(&list);
    hashmap_done(&local);
    return rc;
}

/* If every partition has a key, the columns of these keys and of the partition keys together
 * identify a row of the whole table. Marks them in `columns`, unless the table has its own key. */
static int adopt_partition_keys(struct apply_session *a, struct apply_relation *r,
                                struct pgclient_rows *columns, struct err *err)
{
    struct pgclient_rows keys;
    for (uint32_t i = 0; i < columns->count; i++)
        if (*columns->values[i][IS_KEY] == 't')
            return 0;
    const char *sql = arena_printf(
        &r->match_arena,
        "WITH k AS (SELECT relid, CASE WHEN isleaf THEN (" KEY_OF_TABLE "relid" BEST_KEY ")"
        " ELSE (SELECT partattrs::int2[] FROM pg_partitioned_table WHERE partrelid = relid)"
        " END numbers FROM pg_partition_tree(%u::oid))"
        " SELECT DISTINCT attname::text FROM k JOIN pg_attribute ON attrelid = relid"
        " WHERE attnum = ANY (numbers)"
        " AND NOT EXISTS (SELECT FROM k WHERE numbers IS NULL OR 0 = ANY (numbers))",
        r->oid);
    if (apply_session_query(a, sql, &r->match_arena, &keys, err))
        return err->code;
    for (uint32_t k = 0; k < keys.count; k++)
        for (uint32_t i = 0; i < columns->count; i++)
            if (strcmp(columns->values[i][NAME], keys.values[k][0]) == 0)
                columns->values[i][IS_KEY] = "true";
    return 0;
}

static int find_types(struct apply_session *a, struct apply_relation *r, struct err *err)
{
    const struct cat_object *table = catalog_view_object(&a->s->view, r->oid);
    for (uint32_t i = 0; i < r->table.column_count; i++) {
        const struct cat_column *column =
            table ? cat_column_named(table->relation, r->table.columns[i].source.name) : NULL;
        if (!column)
            return err_set(err, ERR_SERIALIZATION_FAILURE, TARGET " has changed", r->schema,
                           r->name);
        r->types[i] = column->type_oid;
    }
    return 0;
}

int apply_relation_match(struct apply_session *a, struct apply_relation *r, struct err *err)
{
    struct pgclient_rows rows;
    arena_reset(&r->match_arena);
    /* A value for a domain is read as its base type, whose modifier the assignment then checks.
     * The modifier of character (1042) and character varying (1043) is the length plus 4. */
    const char *sql = arena_printf(
        &r->match_arena,
        "WITH RECURSIVE c AS (SELECT attnum, attname, atttypid, atttypmod, attrelid,"
        " attgenerated, atttypid base, atttypmod modifier FROM pg_attribute WHERE attrelid = %u"
        " AND attnum > 0 AND NOT attisdropped UNION ALL SELECT attnum, attname, atttypid,"
        " atttypmod, attrelid, attgenerated, typbasetype, typtypmod FROM c, LATERAL (SELECT"
        " typbasetype, typtypmod FROM pg_type WHERE oid = base AND typtype = 'd') d)"
        " SELECT attname::text, concat(via, format_type(atttypid, atttypmod)),"
        " concat(via, format_type(base, -1)), attgenerated::text,"
        " (ARRAY[attnum] <@ (" KEY_OF_TABLE "%u" BEST_KEY "))::text"
        ", (CASE WHEN base IN (1042, 1043) AND modifier > 4 THEN modifier - 4 END)::text"
        ", %s::text, %s"
        " FROM c LEFT JOIN (" DETOURS ") d (base, via) USING (base)"
        " WHERE (SELECT typtype FROM pg_type WHERE oid = base) <> 'd'",
        r->oid, r->oid, r->has_full_identity ? APPLY_IS_INDEXED : "false", APPLY_EQUALS("base"));
    if (apply_session_query(a, sql, &r->match_arena, &rows, err) ||
        (r->table.is_partitioned && !r->has_full_identity &&
         adopt_partition_keys(a, r, &rows, err)) ||
        match_columns(r, &rows, err) || find_types(a, r, err) ||
        check_triggers_and_rules(a, r, err))
        return err->code;
    r->is_matched = true;
    return 0;
}

/* The cast in a lookup would shorten a value that is too long, and could then find another row. */
static int check_lengths(const struct apply_relation *r, const struct pgoutput_value *row,
                         struct err *err)
{
    for (uint32_t i = 0; i < r->table.column_count; i++) {
        size_t len = row[i].len, most = r->lengths_max[i];
        while (most && len > most && row[i].text[len - 1] == ' ')
            len--;
        if (most && len > most && utf8_count(row[i].text, len) > most)
            return err_set(err, ERR_STRING_DATA_RIGHT_TRUNCATION, "value too long for type %s",
                           r->table.columns[i].type);
    }
    return 0;
}

int apply_relation_check_identity(const struct apply_relation *r, const struct pgoutput *change,
                                  struct err *err)
{
    if (r->table.has_key || r->has_full_identity)
        return check_lengths(r, change->has_old_row ? change->old_row : change->new_row, err);
    if (r->has_local_key)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "publisher did not send replica identity column expected by the " TARGET,
                       r->schema, r->name);
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   TARGET " has neither REPLICA IDENTITY index nor PRIMARY KEY and published "
                          "relation does not have REPLICA IDENTITY FULL",
                   r->schema, r->name);
}
