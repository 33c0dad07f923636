/* migrate.c: finds how far an import has come, and runs its remaining steps. */
#include "client/migrate/migrate.h"

#include <stdlib.h>
#include <unistd.h>

#include "client/migrate/migrate_int.h"

enum { PROBE_MS = 2000, ACCESS_MS = 10000 };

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
    if (migrate_sql_run(s, err, "SELECT pg_try_advisory_lock(" MIGRATE_LOCK ")"))
        return err->code;
    if (migrate_sql_is_true(s, 0, 0))
        return 0;
    migrate_print("wait", "Waiting for another import's session in %s to end.", s->server);
    return migrate_sql_run(s, err, "SELECT pg_advisory_lock(" MIGRATE_LOCK ")");
}

static int read_state(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->target;
    if (migrate_sql_open(s, m, MIGRATE_TARGET, err))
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

static int refuse(const char *message, const char *hint, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s", message);
    return err_hint(err, "%s", hint);
}

static int clean_source(struct migrate *m, struct err *err)
{
    /* A failed cutover may have left triggers on tables that were in use. */
    if (m->source_id && m->source_state == MIGRATE_OPEN && migrate_fence_drop(&m->source, err))
        return err->code;
    if (migrate_cutover_undo(m, err) || migrate_source_clean(m, err))
        return err->code;
    migrate_print("abandon", "%s has no slot or publication of an import now.", m->source_name);
    return 0;
}

static int abandon(struct migrate *m, struct err *err)
{
    if (m->has_way_back && m->source_state == MIGRATE_SWITCHED)
        return refuse("this import has switched to Cairn",
                      "Finish it with --cutover, or move back with --revert.", err);
    bool had_way_back = m->has_way_back;
    if (migrate_cutover_undo(m, err) || (had_way_back && m->target_conninfo && read_state(m, err)))
        return err->code;
    if (m->id && !is_same_import(m))
        m->id = NULL;
    if (migrate_reverse_remove(m, err) || clean_source(m, err) ||
        (!had_way_back && m->target_conninfo && read_state(m, err)))
        return err->code;
    if (!m->id || !is_same_import(m))
        return 0;
    migrate_print("abandon", "The copied tables stay in Cairn until you drop the database \"%s\".",
                  PQdb(m->target.conn));
    return migrate_sql_run(&m->target, err, "DROP SCHEMA cairn_import CASCADE");
}

static bool wants_switch(const struct migrate *m)
{
    return m->options->goal == MIGRATE_REVERT ||
           (!m->is_reverse && m->options->goal == MIGRATE_CUTOVER);
}

/* The copy is readable already, so a revocation cannot wait for the cutover. */
static int follow_access(struct migrate *m, struct err *err)
{
    int64_t hash = 0;
    if (migrate_roles_commit(m, MIGRATE_ROLES_SCHEMA, err) || migrate_access_probe(m, &hash, err))
        return err->code;
    return hash == m->access_hash ? 0 : migrate_additions_take(m, err);
}

static int follow_forever(struct migrate *m, struct err *err)
{
    for (int64_t probed_ms = migrate_clock_ms(), access_ms = probed_ms;;) {
        int64_t hash = 0;
        if (migrate_follow(m, err))
            return err->code;

        if (migrate_clock_ms() - access_ms >= ACCESS_MS && !m->is_batch_open) {
            if (follow_access(m, err))
                return err->code;
            access_ms = migrate_clock_ms();
        }

        if (migrate_clock_ms() - probed_ms < PROBE_MS)
            continue;
        if (migrate_dump_probe(m, &hash, err) ||
            (hash != m->relations_hash && migrate_additions_take(m, err)))
            return err->code;
        probed_ms = migrate_clock_ms();
    }
}

static int move_rows(struct migrate *m, bool is_resumed, struct err *err)
{
    if (migrate_source_publish(m, err) || migrate_copy(m, is_resumed, err))
        return err->code;
    migrate_print("follow", "Catching up with %s.", m->source_noun);
    /* Tables from different snapshots satisfy their foreign keys only after catching up. */
    if (migrate_follow_until(m, 0, INT64_MAX, err) || migrate_schema_complete(m, err) ||
        migrate_follow_catch_up(m, err) || migrate_verify(m, err))
        return err->code;
    if (wants_switch(m))
        return migrate_cutover(m, err);
    const char *option = m->is_reverse ? "--revert" : "--cutover";
    if (m->options->goal == MIGRATE_VERIFY) {
        migrate_print("note", "%s keeps its log for this import until %s or --abandon.",
                      m->source_name, option);
        return 0;
    }
    migrate_print("ready", "Following %s. Press Ctrl-C, then %s %s or --abandon.", m->source_noun,
                  m->is_reverse ? "use" : "add", option);
    return follow_forever(m, err);
}

static int resume(struct migrate *m, struct err *err)
{
    if (m->options->goal == MIGRATE_REPORT) {
        migrate_print("check", "This import has begun already. Omit --dry-run to resume it.");
        return migrate_additions_create(m, err);
    }
    migrate_print("resume", "Continuing the import into %s\"%s\".",
                  m->is_reverse ? "PostgreSQL's database " : "", PQdb(m->target.conn));
    if (m->source_state != MIGRATE_SWITCHED && !m->is_finished)
        return migrate_reverse_remove(m, err) ||
                       migrate_roles_commit(m, MIGRATE_ROLES_SCHEMA, err) ||
                       migrate_additions_create(m, err) || migrate_fence_close_target(m, err)
                   ? err->code
                   : move_rows(m, true, err);
    if (!wants_switch(m) && !m->is_finished)
        return refuse("this import has switched to Cairn", "Finish it with --cutover.", err);
    return migrate_fence_open_target(m, err) || migrate_tables_read(m, err)
               ? err->code
               : migrate_cutover_finish(m, err);
}

/* A run that finds the source paused reopens it before it needs the target. */
static int open_source(struct migrate *m, struct err *err)
{
    bool may_change = m->options->goal != MIGRATE_REPORT;
    if (migrate_source_open(m, may_change, err))
        return err->code;
    return may_change && m->source_state == MIGRATE_PAUSED ? migrate_cutover_undo(m, err) : 0;
}

static int run_reverse_steps(struct migrate *back, struct err *err)
{
    struct migrate_sql *s = &back->target;
    if (open_source(back, err) || read_state(back, err))
        return err->code;
    if (!back->id || !is_same_import(back))
        return refuse("PostgreSQL follows another database of Cairn",
                      "Check --database. If that database is gone, use --revert --force.", err);
    if ((back->source_state == MIGRATE_SWITCHED || back->is_finished) && !wants_switch(back))
        return refuse("the database has switched back to PostgreSQL", "Finish with --revert.", err);
    if (back->options->goal != MIGRATE_ABANDON)
        return back->applied_lsn ? resume(back, err)
                                 : refuse("the way back was abandoned",
                                          "Finish with --abandon, or with --revert --force.", err);
    if (migrate_sql_run(s, err, "UPDATE cairn_import.state SET applied_lsn = 0") ||
        clean_source(back, err))
        return err->code;
    migrate_print("abandon", "The database stays in Cairn, and PostgreSQL stays read-only.");
    return migrate_sql_run(s, err, "DROP SCHEMA cairn_import CASCADE");
}

static int add_hint(const struct migrate *m, int rc, struct err *err)
{
    if (rc && m->source_state == MIGRATE_SWITCHED && !*err->hint)
        err_hint(err, "%s stays closed. Run the command again to finish.", m->source_name);
    else if (rc && m->id && !*err->hint)
        err_hint(err,
                 "Run the command again to resume. %s keeps its log until then, or until you use "
                 "--abandon.",
                 m->source_name);
    return rc;
}

static int run_reverse(struct migrate *m, int (*steps)(struct migrate *, struct err *),
                       struct err *err)
{
    migrate_sql_close(&m->source);
    migrate_sql_close(&m->target);
    struct migrate *back = migrate_create_reverse(m);
    int rc = add_hint(back, steps(back, err), err);
    migrate_destroy(back);
    return rc;
}

static int start(struct migrate *m, struct err *err)
{
    struct err later;
    int rc = migrate_report(m, err);
    if (!rc && m->options->goal != MIGRATE_REPORT)
        return migrate_schema_create(m, err) ? err->code : move_rows(m, false, err);
    return m->first_conninfo && migrate_database_drop(m, rc ? &later : err) ? err->code : rc;
}

static int run_forward(struct migrate *m, struct err *err)
{
    const struct migrate_options *o = m->options;
    if (read_state(m, err))
        return err->code;
    if (m->id && !is_same_import(m))
        return refuse("Cairn's database has an import that was abandoned or has another source",
                      "Check the source's URL, or import into a new database.", err);
    if (o->follows_back && !m->has_way_back &&
        (m->source_state == MIGRATE_SWITCHED || m->is_finished))
        return refuse("this import has switched without a way back", "Omit --follow-back.", err);
    if (m->id)
        return resume(m, err);
    return m->has_way_back && !m->source_id ? 0 : start(m, err);
}

/* Runs the steps toward Cairn, and then those of the way back. */
static int run_import(struct migrate *m, bool has_moved, bool wants_reverse, struct err *err)
{
    const struct migrate_options *o = m->options;
    if (m->first_conninfo && (has_moved || m->source_id))
        return refuse("the source's import has another database in Cairn",
                      "Check --database, or end that import with --abandon.", err);
    if (m->first_conninfo && migrate_database_create(m, err))
        return err->code;

    if (!m->target_conninfo)
        return 0;
    if (add_hint(m, run_forward(m, err), err))
        return err->code;

    if (!m->has_way_back || (o->goal == MIGRATE_REPORT && !has_moved))
        return 0;
    if (wants_reverse || o->goal == MIGRATE_ABANDON)
        return run_reverse(m, run_reverse_steps, err);
    if (!m->id)
        return refuse("the database has moved to Cairn",
                      "Use --follow-back, --revert or --abandon.", err);
    migrate_print("note", "Cairn keeps its log for the way back until --revert or --abandon.");
    return 0;
}

static int run_steps(struct migrate *m, struct err *err)
{
    const struct migrate_options *o = m->options;
    struct err later;
    bool wants_reverse = o->follows_back || o->goal == MIGRATE_REVERT;
    if (open_source(m, err)) {
        /* A killed --revert must not leave Cairn closed while PostgreSQL is down. */
        if (wants_reverse && m->target_conninfo && err->code == ERR_CONNECTION_FAILURE &&
            run_reverse(m, open_source, &later))
            err_detail(err, "%s", later.message);
        return err->code;
    }
    if (migrate_reverse_find(m, err))
        return err->code;

    bool has_moved = m->has_way_back && !m->source_id;
    bool may_go_back = has_moved || (m->has_way_back && m->source_state == MIGRATE_SWITCHED);
    if (o->goal == MIGRATE_ABANDON && !has_moved)
        return abandon(m, err);
    if (wants_reverse && !may_go_back && o->goal != MIGRATE_CUTOVER && o->goal != MIGRATE_REPORT)
        return refuse("PostgreSQL does not follow Cairn",
                      "The way back begins with --cutover --follow-back.", err);
    if (o->is_forced)
        return migrate_reverse_force(m, err);

    if (o->follows_back && migrate_reverse_check(m, err))
        return err->code;
    return run_import(m, has_moved, wants_reverse, err);
}

int migrate_run(const struct migrate_options *options, PGconn *take_target, struct err *err)
{
    struct migrate *m = migrate_create(options);
    m->omits_owners = options->omits_owners;
    m->source_name = "The source";
    m->source_noun = "the source";
    m->source_conninfo = options->source_url;
    if (take_target && options->database && strcmp(options->database, PQdb(take_target)) != 0)
        m->first_conninfo = migrate_sql_conninfo(take_target, true, &m->arena);
    else if (take_target)
        m->target_conninfo = migrate_sql_conninfo(take_target, true, &m->arena);
    PQfinish(take_target);
    hide_credentials(m);
    int rc = run_steps(m, err);
    migrate_destroy(m);
    return rc;
}
