/* migrate_schema.c: creates the source's objects in the target. */
#include <stdlib.h>

#include "client/migrate/migrate_int.h"

/* These values match what automatic resharding does by default. */
enum {
    LARGE_TABLE_BYTES = 512 << 20,
    TABLET_BYTES = 128 << 20,
    TABLETS_MIN = 12,
    TABLETS_MAX = 1024
};

/* Primary keys are not deferred, because adding one rewrites the table. */
static bool is_built_after_copy(const struct migrate_object *o)
{
    if (strcmp(o->kind, "CONSTRAINT") == 0)
        return !strstr(o->sql, " PRIMARY KEY (");
    return strstr(o->kind, "INDEX") || strstr(o->kind, " CONSTRAINT");
}

static void inherit_from_dependencies(struct migrate *m, struct migrate_object *o)
{
    char *end;
    uint64_t id;
    for (const char *at = o->dependencies; (id = strtoul(at, &end, 10)); at = end) {
        const struct migrate_object *needed = intmap_get(&m->objects, id);
        if (!needed)
            continue;
        o->is_deferred |= needed->is_deferred;
        if (!o->cause)
            o->cause = needed->cause;
    }
}

/* Returns true for errors of the connection, the transaction, resources or the system. */
static bool is_transient(int code)
{
    const char *state = err_sqlstate(code);
    return strstr("08 40 53 57 58", (char[]){state[0], state[1], 0}) != NULL;
}

static int try_object(struct migrate *m, struct migrate_object *o, struct err *err)
{
    if (o->cause) {
        o->cause->dependent_count++;
    } else if (migrate_sql_run(&m->target, err, "%s RELEASE trial; SAVEPOINT trial", o->sql)) {
        if (is_transient(err->code))
            return err->code;
        o->cause = o;
        o->failure = arena_strdup(&m->arena, err->message);
        if (migrate_sql_run(&m->target, err, "ROLLBACK TO trial"))
            return err->code;
    }
    if (o->cause && o->relation)
        intmap_put(&m->skipped, o->relation, m);
    return 0;
}

int migrate_schema_try(struct migrate *m, struct err *err)
{
    if (migrate_sql_run(&m->target, err, "BEGIN; %s SAVEPOINT trial",
                        buf_text(&m->role_statements)))
        return err->code;
    /* The two passes create the objects in the same order as the import. */
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < m->objects.count; i++) {
            struct migrate_object *o = m->objects.entries[i].value;
            if (pass == 1 && !o->is_deferred)
                continue;
            o->is_deferred |= is_built_after_copy(o);
            inherit_from_dependencies(m, o);
            if (o->is_deferred == (pass == 1) && try_object(m, o, err))
                return err->code;
        }
    }
    return migrate_sql_run(&m->target, err, "ROLLBACK");
}

static int create_object(struct migrate *m, size_t position, struct err *err)
{
    const struct migrate_object *o = m->objects.entries[position].value;
    struct migrate_sql *s = &m->target;
    if (o->cause) {
        migrate_print("skipped", "%s %s", o->kind, o->name);
        return o->relation ? migrate_sql_run(s, err, "INSERT INTO cairn_import.skipped VALUES (%u)",
                                             o->relation)
                           : 0;
    }
    if (!o->is_deferred)
        return migrate_sql_run(s, err, "%s", o->sql);
    const char *values[] = {arena_printf(&m->arena, "%zu", position), o->name, o->sql};
    return migrate_sql_accept(s,
                              PQexecParams(s->conn,
                                           "INSERT INTO cairn_import.deferred VALUES ($1, $2, $3)",
                                           3, NULL, values, NULL, NULL, 0),
                              err);
}

int migrate_schema_create(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->target;
    migrate_print("schema", "Creating the tables and other objects.");
    if (migrate_sql_run(
            s, err,
            "BEGIN; %s CREATE SCHEMA cairn_import;"
            "CREATE TABLE cairn_import.state (id uuid PRIMARY KEY, schema_hash bigint,"
            " applied_lsn bigint, omits_owners boolean, is_finished boolean);"
            "CREATE TABLE cairn_import.copied (relation bigint PRIMARY KEY, lsn bigint);"
            "CREATE TABLE cairn_import.skipped (relation bigint);"
            "CREATE TABLE cairn_import.deferred (id int PRIMARY KEY, name text, statements text);"
            "INSERT INTO cairn_import.state VALUES (gen_random_uuid(), %" PRId64
            ", 0, '%d', false) RETURNING id",
            buf_text(&m->role_statements), m->schema_hash, m->omits_owners))
        return err->code;
    const char *id = arena_strdup(&m->arena, migrate_sql_text(s, 0, 0));
    for (size_t i = 0; i < m->objects.count; i++)
        if (create_object(m, i, err))
            return err->code;
    for (size_t i = 0; i < m->tables.count; i++) {
        const struct migrate_table *t = m->tables.entries[i].value;
        int tablets = TABLETS_MIN;
        while (tablets * 2 <= TABLETS_MAX && tablets < t->size_bytes / TABLET_BYTES)
            tablets *= 2;
        if (t->size_bytes > LARGE_TABLE_BYTES &&
            migrate_sql_run(s, err, "ALTER TABLE %s SET (tablets = %d)", t->name, tablets))
            return err->code;
    }
    if (migrate_sql_run(s, err, "COMMIT"))
        return err->code;
    m->id = id;
    return 0;
}

int migrate_schema_complete(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->target;
    while (
        !migrate_sql_run(s, err,
                         "SELECT id, name, statements, (SELECT count(*) FROM "
                         "cairn_import.deferred) FROM cairn_import.deferred ORDER BY id LIMIT 1")) {
        if (!PQntuples(s->result))
            return 0;
        migrate_print("index", "Creating %s (%s left).", migrate_sql_text(s, 0, 1),
                      migrate_sql_text(s, 0, 3));
        if (migrate_sql_run(s, err, "%s DELETE FROM cairn_import.deferred WHERE id = %s",
                            migrate_sql_text(s, 0, 2), migrate_sql_text(s, 0, 0)))
            break;
    }
    return err->code;
}
