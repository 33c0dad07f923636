/* migrate.c: finds how far an import has come, and runs its remaining steps. */
#include "client/migrate/migrate.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "client/migrate/migrate_int.h"

/* These variables describe the login to Cairn, and libpq must not offer them to the source. */
static void hide_credentials(struct migrate *m)
{
    static const char *const names[] = {"PGUSER",        "PGPASSWORD", "PGDATABASE",
                                        "PGSSLROOTCERT", "PGSSLCERT",  "PGSSLKEY"};
    size_t count = 0;
    while (environ[count])
        count++;
    m->environment = arena_memdup(&m->arena, environ, (count + 1) * sizeof *environ);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        unsetenv(names[i]);
}

/* The session of a killed run may still be building an index or committing. */
static int await_earlier_run(struct migrate_sql *s, struct err *err)
{
    const char *key = "hashtextextended('cairnctl import', 0)";
    if (migrate_sql_run(s, err, "SELECT pg_try_advisory_lock(%s)", key))
        return err->code;
    if (migrate_sql_is_true(s, 0, 0))
        return 0;
    migrate_print("wait", "Waiting for another import's session in Cairn to end.");
    return migrate_sql_run(s, err, "SELECT pg_advisory_lock(%s)", key);
}

static int read_state(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->target;
    if (migrate_sql_open(s, m->target_conninfo, MIGRATE_TARGET, err))
        return err->code;
    if (m->options->goal != MIGRATE_REPORT && await_earlier_run(s, err))
        return err->code;
    if (migrate_sql_run(s, err,
                        "SELECT id, schema_hash, applied_lsn, omits_owners, is_finished FROM "
                        "cairn_import.state"))
        return err->code == ERR_UNDEFINED_TABLE || err->code == ERR_INVALID_SCHEMA_NAME ? 0
                                                                                        : err->code;
    m->id = arena_strdup(&m->arena, migrate_sql_text(s, 0, 0));
    m->schema_hash = migrate_sql_number(s, 0, 1);
    m->applied_lsn = (uint64_t)migrate_sql_number(s, 0, 2);
    m->omits_owners = migrate_sql_is_true(s, 0, 3);
    m->is_finished = migrate_sql_is_true(s, 0, 4);
    if (m->options->omits_owners && !m->omits_owners)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "this import began without --no-owner");
    if (migrate_sql_run(s, err, "SELECT relation FROM cairn_import.skipped"))
        return err->code;
    for (int i = 0; i < PQntuples(s->result); i++)
        intmap_put(&m->skipped, (uint64_t)migrate_sql_number(s, i, 0), m);
    return 0;
}

static bool is_same_import(const struct migrate *m)
{
    return m->source_id ? strcmp(m->id, m->source_id) == 0 : !m->applied_lsn || m->is_finished;
}

static int abandon(struct migrate *m, struct err *err)
{
    /* A failed cutover may have left triggers on tables that were in use. */
    if (m->source_id && m->source_state == MIGRATE_OPEN && migrate_fence_drop(m, err))
        return err->code;
    if (migrate_cutover_undo(m, err) || migrate_source_clean(m, err))
        return err->code;
    migrate_print("abandon", "The source has no slot or publication of an import now.");
    if (m->target_conninfo && read_state(m, err))
        return err->code;
    if (!m->id || !is_same_import(m))
        return 0;
    migrate_print("abandon", "The copied tables stay in Cairn until you drop the database \"%s\".",
                  PQdb(m->target.conn));
    return migrate_sql_run(&m->target, err, "DROP SCHEMA cairn_import CASCADE");
}

static int move_rows(struct migrate *m, bool is_resumed, struct err *err)
{
    if (migrate_source_publish(m, err) || migrate_copy(m, is_resumed, err))
        return err->code;
    migrate_print("follow", "Catching up with the source.");
    /* Tables from different snapshots satisfy their foreign keys only after catching up. */
    if (migrate_follow_until(m, 0, INT64_MAX, err) || migrate_schema_complete(m, err) ||
        migrate_follow_catch_up(m, err) || migrate_verify(m, err))
        return err->code;
    if (m->options->goal == MIGRATE_CUTOVER)
        return migrate_cutover(m, err);
    if (m->options->goal == MIGRATE_VERIFY) {
        migrate_print("note",
                      "The source keeps its log for this import until --cutover or --abandon.");
        return 0;
    }
    migrate_print("ready", "Following the source. Press Ctrl-C, then add --cutover or --abandon.");
    for (;;)
        if (migrate_follow(m, err))
            return err->code;
}

static int resume(struct migrate *m, struct err *err)
{
    if (!is_same_import(m)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "Cairn's database has an import that was abandoned or has another source");
        return err_hint(err, "Check the source's URL, or import into a new database.");
    }
    if (m->options->goal == MIGRATE_REPORT) {
        migrate_print("check", "This import has begun already. Omit --dry-run to resume it.");
        return migrate_dump_read(m, err);
    }
    migrate_print("resume", "Continuing the import into \"%s\".", PQdb(m->target.conn));
    if (m->source_state != MIGRATE_SWITCHED && !m->is_finished)
        return migrate_dump_read(m, err) || migrate_tables_read(m, err) ? err->code
                                                                        : move_rows(m, true, err);
    if (m->options->goal != MIGRATE_CUTOVER) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "this import has switched to Cairn");
        return err_hint(err, "Finish it with --cutover.");
    }
    return migrate_tables_read(m, err) ? err->code : migrate_cutover_finish(m, err);
}

static int run_steps(struct migrate *m, struct err *err)
{
    enum migrate_goal goal = m->options->goal;
    if (migrate_source_open(m, err))
        return err->code;
    if (goal == MIGRATE_ABANDON)
        return abandon(m, err);
    if (goal != MIGRATE_REPORT && m->source_state == MIGRATE_PAUSED && migrate_cutover_undo(m, err))
        return err->code;
    if (!m->target_conninfo)
        return 0;
    if (read_state(m, err))
        return err->code;
    if (m->id)
        return resume(m, err);
    if (migrate_report(m, err))
        return err->code;
    if (goal == MIGRATE_REPORT)
        return 0;
    return migrate_schema_create(m, err) ? err->code : move_rows(m, false, err);
}

int migrate_run(const struct migrate_options *options, PGconn *take_target, struct err *err)
{
    struct migrate *m = mem_zalloc(1, sizeof *m);
    m->options = options;
    m->omits_owners = options->omits_owners;
    pthread_mutex_init(&m->stream.mutex, NULL);
    arena_init(&m->arena, NULL);
    apply_batch_init(&m->batch, &migrate_batch_ops, NULL);
    intmap_init(&m->objects);
    intmap_init(&m->tables);
    intmap_init(&m->skipped);
    if (take_target)
        m->target_conninfo = migrate_sql_conninfo(take_target, true, &m->arena);
    PQfinish(take_target);
    hide_credentials(m);
    int rc = run_steps(m, err);
    if (rc && m->source_state == MIGRATE_SWITCHED && !*err->hint)
        err_hint(err, "The source stays closed. Run the command again to finish.");
    else if (rc && m->id && !*err->hint)
        err_hint(err, "Run the command again to resume. The source keeps its log until then, or "
                      "until you use --abandon.");
    migrate_heartbeat_stop(&m->stream);
    pthread_mutex_destroy(&m->stream.mutex);
    migrate_sql_close(&m->stream.sender);
    migrate_sql_close(&m->target);
    migrate_sql_close(&m->source);
    apply_batch_done(&m->batch);
    intmap_done(&m->objects);
    intmap_done(&m->tables);
    intmap_done(&m->skipped);
    buf_done(&m->role_statements);
    arena_done(&m->arena);
    free(m);
    return rc;
}
