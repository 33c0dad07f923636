/* migrate_additions.c: takes in the objects that the source gains during an import.
 *
 * The target's table cairn_import.objects has a hash of each known object. An object of a later
 * dump with another hash is new. A hash that the dump lacks means a change or a drop. Changed
 * privileges and policies are undone and then created as new objects, in one transaction.
 */
#include <stdlib.h>

#include "base/hash.h"
#include "client/migrate/migrate_int.h"

/* The columns of the query in read_known. */
enum {
    KNOWN_HASH,
    KNOWN_NAME,
    KNOWN_KIND,
    KNOWN_TABLES,
    KNOWN_QUOTED,
    KNOWN_UNDO,
    KNOWN_DEFINITION
};

/* A table that was dropped and created again is another table. */
static uint64_t hash_object(const struct migrate_object *o)
{
    return hash_bytes(o->sql, strlen(o->sql), strcmp(o->kind, "TABLE") == 0 ? o->relation : 0) >> 1;
}

/* A child table is not part of its parent, and a view is not part of the tables that it reads. */
static void find_tables(struct migrate *m, struct migrate_object *o)
{
    bool is_table = strcmp(o->kind, "TABLE") == 0;
    o->tables = is_table ? arena_printf(&m->dump_arena, " %u", o->relation) : "";
    if (is_table || strstr(o->kind, "VIEW") || strstr("FUNCTION PROCEDURE TYPE DOMAIN", o->kind))
        return;
    char *end;
    uint64_t id;
    for (const char *at = o->dependencies; (id = strtoul(at, &end, 10)); at = end) {
        const struct migrate_object *needed = intmap_get(&m->objects, id);
        if (needed && needed->tables)
            o->tables = arena_printf(&m->dump_arena, "%s%s", o->tables, needed->tables);
    }
}

/* Returns the length of the text before the first character of `ends` outside a quoted name. */
static int measure_name(const char *text, const char *ends)
{
    int len = 0;
    for (bool is_quoted = false; text[len] && (is_quoted || !strchr(ends, text[len])); len++)
        is_quoted ^= text[len] == '"';
    return len;
}

static const char *skip_past(const char *text, const char *word)
{
    const char *found = strstr(text, word);
    return found ? found + strlen(word) : "";
}

/* Returns the SQL name of a table or an index, and otherwise "". It comes from its definition,
 * because the names in a dump's comments are not quoted and can fit several relations. */
static const char *find_quoted_name(struct migrate *m, const struct migrate_object *o)
{
    bool is_table = strcmp(o->kind, "TABLE") == 0;
    if (!is_table && strcmp(o->kind, "INDEX") != 0)
        return "";
    const char *name = skip_past(o->sql, is_table ? " TABLE " : " INDEX ");
    int len = measure_name(name, " \n");
    if (is_table)
        return arena_printf(&m->dump_arena, "%.*s", len, name);
    const char *rest = name + len;
    const char *schema = skip_past(rest, strstr(rest, " ON ONLY ") == rest ? " ON ONLY " : " ON ");
    return arena_printf(&m->dump_arena, "%.*s.%.*s", measure_name(schema, "."), schema, len, name);
}

int migrate_additions_record(struct migrate *m, struct err *err)
{
    struct buf rows = {0};
    for (size_t i = 0; i < m->objects.count; i++) {
        struct migrate_object *o = m->objects.entries[i].value;
        find_tables(m, o);
        if (o->is_known || !*o->sql)
            continue;
        /* An object that was skipped has no access to change. */
        bool has_undo = o->undo && !o->cause;
        buf_printf(&rows, "%s (%" PRIu64 ", %s, %s, '%s', %s, %s, %" PRIu64 ")",
                   rows.len ? "," : "INSERT INTO cairn_import.objects VALUES", hash_object(o),
                   migrate_sql_quote(o->kind, '\'', &m->dump_arena),
                   migrate_sql_quote(o->name, '\'', &m->dump_arena), o->tables,
                   migrate_sql_quote(find_quoted_name(m, o), '\'', &m->dump_arena),
                   migrate_sql_quote(has_undo ? o->undo : "", '\'', &m->dump_arena),
                   o->cause ? 0 : o->definition_hash);
    }
    int rc = migrate_sql_run(&m->target, err,
                             "CREATE TABLE IF NOT EXISTS cairn_import.objects"
                             " (hash bigint PRIMARY KEY, kind text, name text, tables text,"
                             " quoted text, undo text, definition_hash bigint); %s %s",
                             buf_text(&rows), rows.len ? "ON CONFLICT DO NOTHING" : "");
    buf_done(&rows);
    return rc;
}

int migrate_additions_refuse(const struct migrate *m, const char *name, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the source's schema has changed since the import began");
    err_detail(err, "The definition of %s has changed, or it was dropped.", name);
    return err_hint(err, "Undo the change, or use --abandon and %s.",
                    m->is_reverse ? "stay on Cairn" : "start again");
}

/* An import that began before release 0.16 has stored no undo. Privileges are listed so that a
 * grantor still has its own while its grants are undone. */
static int read_known(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->target;
    if (migrate_sql_run(s, err,
                        "SELECT FROM pg_attribute WHERE attrelid = "
                        "'cairn_import.objects'::regclass AND attname = 'undo'") ||
        (!PQntuples(s->result) &&
         migrate_sql_run(
             s, err, "ALTER TABLE cairn_import.objects ADD undo text, ADD definition_hash bigint")))
        return err->code;
    return migrate_sql_run(
        s, err,
        "SELECT hash, name, kind, tables, c.oid::regclass, undo, definition_hash"
        " FROM cairn_import.objects o"
        " LEFT JOIN pg_class c ON c.oid = to_regclass(nullif(quoted, ''))"
        " AND (kind = 'TABLE' OR NOT relispartition)"
        " ORDER BY kind <> 'ACL', name !~ '[.]COLUMN ', name ~ '^SCHEMA ', kind <> 'TABLE'");
}

static bool has_dropped_table(const struct intmap *relations, const char *tables)
{
    char *end;
    for (uint64_t oid; (oid = strtoul(tables, &end, 10)); tables = end)
        if (!intmap_get(relations, oid))
            return true;
    return false;
}

/* The steps use m->tables as an array, in which intmap_remove would leave a hole. */
static void remove_table(struct migrate *m, uint32_t oid)
{
    struct intmap old = m->tables;
    if (!intmap_get(&old, oid))
        return;
    intmap_init(&m->tables);
    for (size_t i = 0; i < old.count; i++)
        if (old.entries[i].key != oid)
            intmap_put(&m->tables, old.entries[i].key, old.entries[i].value);
    intmap_done(&old);
}

/* Forgets the object in a row of read_known. All tables are dropped by one statement, because they
 * may refer to each other. */
static void forget(struct migrate *m, int row, struct buf *sql, struct buf *table_names)
{
    const struct migrate_sql *s = &m->target;
    const char *name = migrate_sql_text(s, row, KNOWN_NAME),
               *kind = migrate_sql_text(s, row, KNOWN_KIND);
    const char *quoted = migrate_sql_text(s, row, KNOWN_QUOTED);
    migrate_print("dropped", "%s %s", kind, name);
    buf_printf(sql,
               "DELETE FROM cairn_import.objects WHERE hash = %s;"
               "DELETE FROM cairn_import.deferred WHERE name = %s;",
               migrate_sql_text(s, row, KNOWN_HASH), migrate_sql_quote(name, '\'', &m->dump_arena));
    if (*quoted && strcmp(kind, "INDEX") == 0)
        buf_printf(sql, "DROP INDEX IF EXISTS %s;", quoted);
    if (strcmp(kind, "TABLE") != 0)
        return;
    uint32_t oid = (uint32_t)migrate_sql_number(s, row, KNOWN_TABLES);
    remove_table(m, oid);
    intmap_put(&m->skipped, oid, m);
    buf_printf(sql,
               "DELETE FROM cairn_import.copied WHERE relation = %u;"
               "INSERT INTO cairn_import.skipped VALUES (%u);",
               oid, oid);
    if (*quoted)
        buf_printf(table_names, "%s%s", table_names->len ? ", " : "", quoted);
}

/* Returns true if the changed object in a row of read_known is an enum type, whose labels
 * migrate_enum_extend has matched. Appends the statements that store its hash and set its owner. */
static bool accept_enum(struct migrate *m, int row, struct buf *sql)
{
    const struct migrate_sql *s = &m->target;
    if (strcmp(migrate_sql_text(s, row, KNOWN_KIND), "TYPE") != 0)
        return false;
    for (size_t i = 0; i < m->objects.count; i++) {
        struct migrate_object *o = m->objects.entries[i].value;
        if (strcmp(o->kind, "TYPE") != 0 ||
            strcmp(o->name, migrate_sql_text(s, row, KNOWN_NAME)) != 0)
            continue;
        const char *at = o->sql + measure_name(o->sql, "(");
        if (at - o->sql < 5 || strncmp(at - 5, "ENUM (", 6) != 0)
            return false;
        for (bool is_quoted = false; *at && (is_quoted || *at != ';'); at++)
            is_quoted ^= *at == '\'';
        buf_printf(sql, "UPDATE cairn_import.objects SET hash = %" PRIu64 " WHERE hash = %s%s",
                   hash_object(o), migrate_sql_text(s, row, KNOWN_HASH), at);
        o->is_known = true;
        return true;
    }
    return false;
}

/* Returns true if the changed object in a row of read_known has kept its definition. Appends the
 * statements that set its owner and its forced row security. */
static bool accept_owner(struct migrate *m, int row, const struct intmap *definitions,
                         struct buf *sql)
{
    const struct migrate_sql *s = &m->target;
    uint64_t definition_hash = (uint64_t)migrate_sql_number(s, row, KNOWN_DEFINITION);
    struct migrate_object *o = definition_hash ? intmap_get(definitions, definition_hash) : NULL;
    if (!o)
        return false;

    migrate_print("changed", "%s %s", o->kind, o->name);
    if (strcmp(o->kind, "TABLE") == 0)
        buf_printf(sql, "ALTER TABLE ONLY %s NO FORCE ROW LEVEL SECURITY;", find_quoted_name(m, o));
    buf_printf(sql, "%s UPDATE cairn_import.objects SET hash = %" PRIu64 " WHERE hash = %s;",
               o->access_sql ? o->access_sql : "", hash_object(o),
               migrate_sql_text(s, row, KNOWN_HASH));
    o->is_known = true;
    return true;
}

/* Appends the statements that remove the privileges or the policy in a row of read_known. If the
 * dump still has the object, it counts as new. */
static void undo_access(struct migrate *m, int row, struct buf *sql)
{
    const struct migrate_sql *s = &m->target;
    migrate_print("changed", "%s %s", migrate_sql_text(s, row, KNOWN_KIND),
                  migrate_sql_text(s, row, KNOWN_NAME));
    buf_printf(sql, "%s DELETE FROM cairn_import.objects WHERE hash = %s;",
               migrate_sql_text(s, row, KNOWN_UNDO), migrate_sql_text(s, row, KNOWN_HASH));
}

static bool is_privilege_on(const struct migrate_sql *s, int row, const char *noun)
{
    return strcmp(migrate_sql_text(s, row, KNOWN_KIND), "ACL") == 0 &&
           strstr(migrate_sql_text(s, row, KNOWN_NAME), noun);
}

/* Revoking a privilege on a table also revokes it on the columns, which must then get theirs again.
 */
static bool undoes_table_privileges(const struct migrate_sql *s, const struct intmap *dumped,
                                    const struct intmap *relations)
{
    for (int row = 0; row < PQntuples(s->result); row++)
        if (is_privilege_on(s, row, ".TABLE ") &&
            !intmap_get(dumped, (uint64_t)migrate_sql_number(s, row, KNOWN_HASH)) &&
            !has_dropped_table(relations, migrate_sql_text(s, row, KNOWN_TABLES)))
            return true;
    return false;
}

/* Marks the known objects, and appends the statements that drop what is gone or has changed. */
static int compare(struct migrate *m, struct buf *drops, struct err *err)
{
    struct migrate_sql *s = &m->target;
    struct intmap dumped, relations, definitions;
    struct buf table_names = {0};
    intmap_init(&dumped);
    intmap_init(&relations);
    intmap_init(&definitions);
    int rc = read_known(m, err);
    for (size_t i = 0; i < m->objects.count; i++) {
        struct migrate_object *o = m->objects.entries[i].value;
        intmap_put(&relations, o->relation, o);
        intmap_put(&definitions, o->definition_hash, o);
        o->is_known = !*o->sql || intmap_get(&dumped, hash_object(o));
        if (!o->is_known)
            intmap_put(&dumped, hash_object(o), o);
    }

    bool repeats_columns = !rc && undoes_table_privileges(s, &dumped, &relations);
    for (int i = 0; !rc && i < PQntuples(s->result); i++) {
        struct migrate_object *o =
            intmap_get(&dumped, (uint64_t)migrate_sql_number(s, i, KNOWN_HASH));
        bool is_stale = !o || (repeats_columns && is_privilege_on(s, i, ".COLUMN "));
        if (has_dropped_table(&relations, migrate_sql_text(s, i, KNOWN_TABLES)) ||
            (!o && strstr(migrate_sql_text(s, i, KNOWN_KIND), "INDEX")))
            forget(m, i, drops, &table_names);
        else if (is_stale && *migrate_sql_text(s, i, KNOWN_UNDO))
            undo_access(m, i, drops);
        else if (o)
            o->is_known = true;
        else if (!accept_owner(m, i, &definitions, drops) && !accept_enum(m, i, drops))
            rc = migrate_additions_refuse(m, migrate_sql_text(s, i, KNOWN_NAME), err);
    }
    if (table_names.len)
        buf_printf(drops, "DROP TABLE %s", buf_text(&table_names));
    buf_done(&table_names);
    intmap_done(&definitions);
    intmap_done(&relations);
    intmap_done(&dumped);
    return rc;
}

/* Publishing a table without a replica identity would make its updates fail on the source. */
static int check_addition(struct migrate *m, const struct migrate_object *o, struct err *err)
{
    const struct migrate_table *t = intmap_get(&m->tables, o->relation);
    if (t && t->identity_advice) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the new table %s has no usable key",
                t->name);
        return err_hint(err, "Run ALTER TABLE %s REPLICA IDENTITY %s, and repeat the command.",
                        t->name, t->identity_advice);
    }
    if (strstr(o->sql, "CREATE UNLOGGED TABLE") == o->sql && !m->options->skips_unsupported) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "the rows of the unlogged table %s cannot be followed", o->name);
        return err_hint(err, "Use ALTER TABLE ... SET LOGGED, or --skip-unsupported.");
    }
    migrate_print("new", "%s %s", o->kind, o->name);
    return 0;
}

/* Roles do not move back, so a new object can name one that PostgreSQL's user cannot use. */
static int advise_on_roles(const struct migrate *m, struct err *err)
{
    if (!m->is_reverse ||
        (err->code != ERR_UNDEFINED_OBJECT && err->code != ERR_INSUFFICIENT_PRIVILEGE))
        return err->code;
    return err_hint(err,
                    "The roles that new objects name must exist in PostgreSQL, and \"%s\" must be "
                    "a member of their owners. Use CREATE ROLE and GRANT there, or ALTER ... OWNER "
                    "TO in Cairn, and repeat the command.",
                    PQuser(m->target.conn));
}

static int create_additions(struct migrate *m, const char *drops, struct err *err)
{
    bool has_work = *drops;
    for (size_t i = 0; i < m->objects.count; i++) {
        const struct migrate_object *o = m->objects.entries[i].value;
        if (!o->is_known && check_addition(m, o, err))
            return err->code;
        has_work |= !o->is_known;
    }
    if (!has_work || m->options->goal == MIGRATE_REPORT)
        return migrate_sql_run(&m->target, err, "ROLLBACK");
    if (migrate_roles_copy(m, MIGRATE_ROLES_SCHEMA, err))
        return err->code;
    if (migrate_sql_run(&m->target, err, "%s", drops))
        return err->code != ERR_DEPENDENT_OBJECTS_STILL_EXIST
                   ? err->code
                   : err_hint(err, "Drop it in %s as you did in %s, and repeat the command.",
                              m->target.server, m->source.server);
    if (migrate_schema_add(m, err))
        return advise_on_roles(m, err);
    return migrate_sql_run(&m->target, err, "COMMIT");
}

int migrate_additions_create(struct migrate *m, struct err *err)
{
    struct buf drops = {0};
    bool has_failed = migrate_dump_read(m, err) || migrate_enum_extend(m, &(bool){false}, err) ||
                      migrate_sql_run(&m->target, err, "BEGIN") || compare(m, &drops, err) ||
                      migrate_tables_read(m, err) || create_additions(m, buf_text(&drops), err);
    buf_done(&drops);
    return has_failed ? err->code : 0;
}

int migrate_additions_take(struct migrate *m, struct err *err)
{
    if (migrate_follow_until(m, 0, INT64_MAX, err) || migrate_additions_create(m, err) ||
        migrate_source_publish(m, err) || migrate_copy(m, false, err) ||
        migrate_follow_until(m, 0, INT64_MAX, err))
        return err->code;
    return migrate_schema_complete(m, err);
}
