/* migrate_reverse.c: sets up and removes the way back, which is an import from Cairn to PostgreSQL.
 *
 * It has the ID of the forward import, and begins with every table copied. A position of 0 means
 * that it has not begun or is being abandoned.
 */
#include "client/migrate/migrate_int.h"

/* The margin covers the values that Cairn gave to writes that never reached PostgreSQL. It takes at
 * most a hundredth of the values that a sequence has left. */
enum { SEQUENCE_MARGIN = 100000 };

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

static int reopen(struct migrate_sql *s, struct arena *arena, struct err *err)
{
    if (migrate_sql_run(s, err,
                        "SELECT connection_limit, was_read_only FROM cairn_import.reopening"))
        return err->code;
    if (!PQntuples(s->result))
        return 0;
    if (migrate_sql_run(s, err, "%s",
                        migrate_source_reopening(s, (int)migrate_sql_number(s, 0, 0),
                                                 migrate_sql_is_true(s, 0, 1), arena)) ||
        migrate_cutover_end_sessions(s, 0, err))
        return err->code;
    return migrate_sql_run(s, err, "TRUNCATE cairn_import.reopening");
}

int migrate_reverse_reopen(struct migrate *back, struct err *err)
{
    return reopen(&back->target, &back->arena, err);
}

int migrate_reverse_raise_sequences(struct migrate *m, struct err *err)
{
    if (!m->is_reverse || m->source_state == MIGRATE_SWITCHED)
        return 0;
    int64_t started_ms = migrate_clock_ms();
    if (migrate_sql_run(&m->source, err,
                        "SELECT string_agg(format('(%%L, %%L, %%s.0)', schemaname, sequencename, "
                        "last_value), ',')"
                        " FROM pg_sequences WHERE last_value IS NOT NULL"))
        return err->code;
    /* A revert copies the exact values, which a margin must not overwrite. */
    if (*migrate_sql_text(&m->source, 0, 0) &&
        migrate_sql_run(
            &m->target, err,
            "SELECT setval(seqrelid::regclass, wanted) FROM (SELECT seqrelid,"
            " least(seqmax, greatest(seqmin, used + seqincrement * least(%d, div(CASE WHEN"
            " seqincrement > 0 THEN seqmax ELSE seqmin END - used, seqincrement * 100.0))))::int8"
            " wanted FROM (VALUES %s) v (nspname, relname, used)"
            " JOIN pg_namespace n USING (nspname) JOIN pg_class c USING (relname)"
            " JOIN pg_sequence ON seqrelid = c.oid WHERE relnamespace = n.oid"
            " AND relpersistence <> 't' OFFSET 0) s"
            " WHERE wanted IS DISTINCT FROM pg_sequence_last_value(seqrelid::regclass)",
            m->options->goal == MIGRATE_REVERT ? 0 : SEQUENCE_MARGIN,
            migrate_sql_text(&m->source, 0, 0)))
        return err->code;
    m->stream.sequences_cost_ms = migrate_clock_ms() - started_ms;
    return 0;
}

int migrate_reverse_force(struct migrate *m, struct err *err)
{
    const char *command[] = {"sh", "-c", m->options->switch_command, NULL};
    struct migrate_sql *s = &m->source;
    /* Without a position, no later run can apply Cairn's changes to the reopened database. */
    if (migrate_sql_run(s, err,
                        "UPDATE cairn_import.state SET applied_lsn = 0;"
                        " SELECT name, statements FROM cairn_import.deferred ORDER BY id"))
        return err->code;
    for (int i = 0; i < PQntuples(s->result); i++)
        migrate_print("note", "PostgreSQL still lacks %s. To add it, run: %s",
                      migrate_sql_text(s, i, 0), migrate_sql_text(s, i, 1));
    if (migrate_source_clean(m, err) || reopen(s, &m->arena, err))
        return err->code;
    migrate_print("reopen", "PostgreSQL accepts writes again. It may lack Cairn's last writes.");
    if (command[2] && migrate_spawn(command, m->environment, (int[]){0, 1, 2}, err)) {
        err_detail(err, "The --on-switch command failed.");
        return err_hint(err, "Repeat the command to finish.");
    }
    if (migrate_fence_drop(s, err) || migrate_sql_run(s, err, "DROP SCHEMA cairn_import CASCADE"))
        return err->code;
    migrate_print("done", "The database has moved to PostgreSQL. Cairn's copy was not closed, so "
                          "keep clients away from it.");
    return 0;
}
