/* migrate_reverse.c: sets up and removes the way back, which is an import from Cairn to PostgreSQL.
 *
 * It has the ID of the forward import, and begins with every table copied. A position of 0 means
 * that it has not begun or is being abandoned.
 */
#include "client/migrate/migrate_int.h"

int migrate_reverse_find(struct migrate *m, struct err *err)
{
    if (migrate_sql_run(&m->source, err,
                        "SELECT FROM pg_tables WHERE schemaname = 'cairn_import'"
                        " AND tablename = 'reopening'"))
        return err->code;
    m->has_way_back = PQntuples(m->source.result) > 0;
    return 0;
}

int migrate_reverse_remove(struct migrate *m, struct err *err)
{
    if (!m->has_way_back)
        return 0;
    struct migrate *back = migrate_create_reverse(m);
    bool has_failed =
        m->id && (migrate_source_open(back, false, err) || migrate_source_clean(back, err));
    migrate_destroy(back);
    m->has_way_back = false;
    return has_failed ? err->code
                      : migrate_sql_run(&m->source, err, "DROP SCHEMA cairn_import CASCADE");
}

int migrate_reverse_check(struct migrate *m, struct err *err)
{
    struct migrate *back = migrate_create_reverse(m);
    int rc = migrate_sql_open(&back->target, back, MIGRATE_TARGET, err);
    migrate_destroy(back);
    return rc;
}

static int create_state(struct migrate *back, struct err *err)
{
    struct migrate_sql *s = &back->target;
    if (migrate_sql_open(s, back, MIGRATE_TARGET, err) || migrate_source_open(back, false, err) ||
        migrate_dump_read(back, err) || migrate_tables_read(back, err) ||
        migrate_schema_begin(back, err) || migrate_additions_record(back, err))
        return err->code;
    for (size_t i = 0; i < back->tables.count; i++) {
        const struct migrate_table *t = back->tables.entries[i].value;
        if (t->identity_advice)
            return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "the table %s has no replica identity in Cairn", t->name);
        if (migrate_sql_run(s, err, "INSERT INTO cairn_import.copied VALUES (%u, 1)", t->oid))
            return err->code;
    }
    return migrate_sql_run(
        s, err,
        "UPDATE cairn_import.state SET id = '%s'; CREATE TABLE cairn_import.reopening"
        " (connection_limit int, was_read_only boolean); COMMIT",
        back->id);
}

int migrate_reverse_prepare(struct migrate *m, struct err *err)
{
    if (m->is_reverse || !m->options->follows_back)
        return 0;
    migrate_print("prepare", "Publishing Cairn's tables for the way back.");
    struct migrate *back = migrate_create_reverse(m);
    back->id = m->id;
    m->has_way_back = !create_state(back, err) && !migrate_source_publish(back, err);
    migrate_destroy(back);
    return m->has_way_back ? 0 : err->code;
}

int migrate_reverse_mark(struct migrate *m, struct err *err)
{
    if (!m->has_way_back)
        return 0;
    if (migrate_sql_run(&m->target, err, "SELECT pg_current_wal_lsn() - '0/0'"))
        return err->code;
    return migrate_sql_run(&m->source, err,
                           "UPDATE cairn_import.state SET applied_lsn = %" PRId64 ";"
                           " INSERT INTO cairn_import.reopening VALUES (%d, '%d')",
                           migrate_sql_number(&m->target, 0, 0), m->connection_limit,
                           m->was_read_only);
}

int migrate_reverse_reopen(struct migrate *back, struct err *err)
{
    struct migrate_sql *s = &back->target;
    if (migrate_sql_run(s, err,
                        "SELECT connection_limit, was_read_only FROM cairn_import.reopening"))
        return err->code;
    if (!PQntuples(s->result))
        return 0;
    if (migrate_sql_run(s, err, "%s",
                        migrate_source_reopening(s, (int)migrate_sql_number(s, 0, 0),
                                                 migrate_sql_is_true(s, 0, 1), &back->arena)) ||
        migrate_cutover_end_sessions(s, 0, err))
        return err->code;
    return migrate_sql_run(s, err, "TRUNCATE cairn_import.reopening");
}
