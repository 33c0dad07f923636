/* migrate_cutover.c: stops the source's writers, and hands the database over to the target. */
#include <poll.h>
#include <signal.h>

#include "client/migrate/migrate_int.h"

enum { LAG_MS_MAX = 200, CATCH_UP_ROUNDS_MAX = 20, SEQUENCES_PER_QUERY = 200 };

/* Selects the sessions that the source's user may not end. */
#define PROTECTED_SESSIONS                                                                         \
    " FROM pg_stat_activity JOIN pg_roles r ON r.oid = usesysid WHERE rolsuper"                    \
    " AND datname = current_database() AND NOT current_setting('is_superuser')::boolean"

struct sequences {
    struct buf queries;  /* Zero-terminated queries that return one setval statement per row. */
    struct hashmap sent; /* The statements that the target has run. */
};

static int list_sequences(struct migrate *m, struct buf *queries, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(s, err,
                        "SELECT oid, oid::regclass" MIGRATE_USER_RELATIONS "AND relkind = 'S'"))
        return err->code;
    for (int i = 0, count = 0; i < PQntuples(s->result); i++) {
        if (intmap_get(&m->skipped, (uint64_t)migrate_sql_number(s, i, 0)))
            continue;
        if (count++ % SEQUENCES_PER_QUERY)
            buf_put_text(queries, " UNION ALL ");
        else if (queries->len)
            buf_put_u8(queries, 0);
        buf_printf(queries,
                   "SELECT format('SELECT setval(%%L, %%L, %%L);', %s::regclass, last_value, "
                   "is_called) FROM %s",
                   migrate_sql_text(s, i, 0), migrate_sql_text(s, i, 1));
    }
    return 0;
}

/* The second call sets only the sequences that have changed, which keeps the pause short. */
static int copy_sequences(struct migrate *m, struct sequences *sequences, struct err *err)
{
    const char *queries = buf_text(&sequences->queries);
    for (size_t at = 0; at < sequences->queries.len; at += strlen(queries + at) + 1) {
        if (migrate_sql_run(&m->source, err, "%s", queries + at))
            return err->code;
        for (int i = 0; i < PQntuples(m->source.result); i++) {
            char *sql = arena_strdup(&m->arena, migrate_sql_text(&m->source, i, 0));
            if (!hashmap_put(&sequences->sent, sql, strlen(sql), sql) &&
                migrate_sql_run(&m->target, err, "%s", sql))
                return err->code;
        }
    }
    return 0;
}

/* A view's rows can depend on settings, so it is refreshed with the source's defaults. */
static int refresh_views(struct migrate *m, struct err *err)
{
    for (size_t i = 0; i < m->objects.count; i++) {
        const struct migrate_object *o = m->objects.entries[i].value;
        if (strcmp(o->kind, "MATERIALIZED VIEW") != 0 || intmap_get(&m->skipped, o->relation))
            continue;
        if (migrate_sql_run(
                &m->source, err,
                "SELECT oid::regclass, (SELECT string_agg(format('set_config(%%L, %%L, true)',"
                " name, reset_val), ', ') FROM pg_settings WHERE name IN ('TimeZone',"
                " 'DateStyle', 'IntervalStyle', 'search_path'))"
                " FROM pg_class WHERE oid = %u AND relispopulated",
                o->relation))
            return err->code;
        const char *name = migrate_sql_text(&m->source, 0, 0);
        if (*name && migrate_sql_run(&m->target, err, "SELECT %s; REFRESH MATERIALIZED VIEW %s",
                                     migrate_sql_text(&m->source, 0, 1), name))
            return err->code;
    }
    return 0;
}

static int reduce_lag(struct migrate *m, struct err *err)
{
    for (int round = 0; round < CATCH_UP_ROUNDS_MAX; round++) {
        int64_t started_ms = migrate_clock_ms();
        if (migrate_follow_until(m, 0, INT64_MAX, err))
            return err->code;
        int64_t lag_ms = migrate_clock_ms() - started_ms;
        if (lag_ms < LAG_MS_MAX || lag_ms < m->options->pause_ms_max / 10)
            return 0;
    }
    err_set(err, ERR_QUERY_CANCELED, "the lag stays too high for a cutover");
    return err_hint(err, "Try again under less load, or raise --max-pause.");
}

int migrate_cutover_end_sessions(struct migrate_sql *s, int64_t deadline_ms, struct err *err)
{
    /* A starting session locks the database before it reads the settings, and appears in
     * pg_stat_activity before it releases that lock. The locks must therefore be read first. */
    if (migrate_sql_run(
            s, err,
            "SELECT ARRAY(SELECT pid FROM pg_locks JOIN pg_database d ON classid = d.tableoid AND "
            "objid = d.oid WHERE locktype = 'object' AND datname = current_database())") ||
        migrate_sql_run(
            s, err,
            "SELECT ARRAY(SELECT unnest('%s'::int[]) UNION SELECT pid FROM pg_stat_activity"
            " WHERE datname = current_database() AND usesysid IS NOT NULL EXCEPT SELECT "
            "pg_backend_pid()"
            " EXCEPT SELECT active_pid FROM pg_replication_slots%s)",
            migrate_sql_text(s, 0, 0), deadline_ms ? "" : " EXCEPT SELECT pid" PROTECTED_SESSIONS))
        return err->code;
    while (strcmp(migrate_sql_text(s, 0, 0), "{}") != 0) {
        if (migrate_sql_run(s, err,
                            "SELECT ARRAY(SELECT pid FROM unnest('%s'::int[]) pid WHERE "
                            "pg_terminate_backend(pid))",
                            migrate_sql_text(s, 0, 0)))
            return err->code;
        if (!deadline_ms)
            break;
        if (migrate_clock_ms() > deadline_ms)
            return err_set(err, ERR_QUERY_CANCELED, "the source's sessions did not end in time");
        poll(NULL, 0, 2);
    }
    return 0;
}

int migrate_cutover_undo(struct migrate *m, struct err *err)
{
    if (m->source_state == MIGRATE_OPEN)
        return 0;
    /* Sessions that began during the pause would stay read-only. */
    if (migrate_source_set_state(m, MIGRATE_OPEN, err) ||
        migrate_cutover_end_sessions(&m->source, 0, err))
        return err->code;
    return migrate_fence_drop(&m->source, err);
}

static int check_prepared(struct migrate *m, struct err *err)
{
    if (migrate_sql_run(&m->source, err,
                        "SELECT gid FROM pg_prepared_xacts WHERE database = current_database()"))
        return err->code;
    if (!PQntuples(m->source.result))
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "the source has the prepared transaction \"%s\"",
            migrate_sql_text(&m->source, 0, 0));
    return err_hint(err, "Commit it or roll it back, and try again.");
}

/* A client can reconnect and lock a table before that table has its trigger. */
static int stop_writers(struct migrate *m, int64_t deadline_ms, struct err *err)
{
    for (;;) {
        if (migrate_cutover_end_sessions(&m->source, deadline_ms, err) || check_prepared(m, err))
            return err->code;
        int rc = migrate_fence_create(m, deadline_ms, err);
        if (rc != ERR_LOCK_NOT_AVAILABLE && rc != ERR_DEADLOCK_DETECTED)
            return rc;
    }
}

/* The last dump misses a table that was created a moment ago. */
static int check_published(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(s, err,
                        "SELECT oid, oid::regclass" MIGRATE_USER_RELATIONS
                        "AND relkind = 'r' AND relpersistence = 'p' AND oid NOT IN (SELECT prrelid"
                        " FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid"
                        " WHERE pubname = '%s')",
                        m->slot))
        return err->code;
    for (int i = 0; i < PQntuples(s->result); i++) {
        if (intmap_get(&m->skipped, (uint64_t)migrate_sql_number(s, i, 0)))
            continue;
        err_set(err,
                m->source_state == MIGRATE_SWITCHED ? ERR_OBJECT_NOT_IN_PREREQUISITE_STATE
                                                    : ERR_SERIALIZATION_FAILURE,
                "the table %s was created during the cutover", migrate_sql_text(s, i, 1));
        if (m->source_state == MIGRATE_SWITCHED)
            return err_hint(err, "Copy it to %s, drop it in %s, and repeat the command.",
                            m->target.server, s->server);
        return err_hint(err, "Run the command again, which copies the table.");
    }
    return 0;
}

/* Finds what would make the cutover fail or lose data, before the application is disturbed. */
static int check_obstacles(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(s, err, "SELECT EXISTS (SELECT FROM pg_largeobject_metadata)"))
        return err->code;
    if (migrate_sql_is_true(s, 0, 0) && !m->options->skips_unsupported) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "the source's large objects cannot be imported");
        return err_hint(err, "Remove them, or leave them out with --skip-unsupported.");
    }
    /* A subscription's worker fires no statement triggers. */
    if (migrate_sql_run(s, err,
                        "SELECT subname FROM pg_subscription JOIN pg_database d"
                        " ON d.oid = subdbid WHERE datname = current_database() AND subenabled"))
        return err->code;
    if (PQntuples(s->result) && (m->is_reverse || !m->options->skips_unsupported)) {
        err_set(err, ERR_OBJECT_IN_USE, "the subscription \"%s\" would keep writing to the source",
                migrate_sql_text(s, 0, 0));
        return err_hint(err, "Disable it with ALTER SUBSCRIPTION, and try again.");
    }
    for (int i = 0; i < PQntuples(s->result); i++)
        migrate_print("note",
                      "The subscription %s stays behind. Cairn will not get its later rows.",
                      migrate_sql_text(s, i, 0));
    if (migrate_sql_run(
            s, err,
            "SELECT rolname, pid" PROTECTED_SESSIONS
            " AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE active_pid = pid)"))
        return err->code;
    if (!PQntuples(s->result))
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "the superuser \"%s\" is connected to the source (process %s)",
            migrate_sql_text(s, 0, 0), migrate_sql_text(s, 0, 1));
    return err_hint(err, "Close that session, or connect to the source as a superuser.");
}

/* Access can be revoked until the pause, long after the last dump and the last copy of the roles.
 */
static int finish_access(struct migrate *m, struct err *err)
{
    int64_t hash = 0;
    if (migrate_access_probe(m, &hash, err))
        return err->code;
    if (hash != m->access_hash) {
        err_set(err, ERR_SERIALIZATION_FAILURE,
                "the source's privileges or definitions changed during the cutover");
        return err_hint(err, "Run the command again.");
    }

    if (migrate_roles_commit(m, MIGRATE_ROLES_PAUSE, err))
        return err->code;
    return m->options->accepts_loss ? 0 : migrate_access_check(m, err);
}

static int switch_over(struct migrate *m, struct sequences *sequences, struct err *err)
{
    int64_t deadline_ms = migrate_clock_ms() + m->options->pause_ms_max;
    m->target.deadline_ms = deadline_ms;
    if (migrate_source_set_state(m, MIGRATE_PAUSED, err))
        return err->code;
    migrate_print("pause", "%s is closed to writers.", m->source_name);
    if (stop_writers(m, deadline_ms, err) || check_published(m, err) ||
        migrate_follow_until(m, 0, deadline_ms, err) || copy_sequences(m, sequences, err) ||
        finish_access(m, err) || migrate_reverse_mark(m, err) ||
        migrate_source_set_state(m, MIGRATE_SWITCHED, err))
        return err->code;
    m->target.deadline_ms = 0;
    return 0;
}

/* Signals wait, so that Ctrl-C or a closed terminal cannot leave the source paused. */
static int switch_or_reopen(struct migrate *m, struct sequences *sequences, struct err *err)
{
    sigset_t all;
    sigset_t before;
    struct err failure;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    int64_t started_ms = migrate_clock_ms();
    int rc = switch_over(m, sequences, err);
    if (rc && migrate_cutover_undo(m, &failure))
        err_hint(err, "%s may still be read-only. Run the command again at once.", m->source_name);
    else if (rc == ERR_QUERY_CANCELED)
        err_hint(err, "The application stays on %s. Try again, or raise --max-pause.",
                 m->source_noun);
    if (!rc)
        rc = migrate_fence_open_target(m, err);
    if (!rc)
        migrate_print("switch", "%s has every write, after a pause of %" PRId64 " ms.",
                      m->target.server, migrate_clock_ms() - started_ms);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc;
}

int migrate_cutover(struct migrate *m, struct err *err)
{
    struct sequences sequences = {0};
    hashmap_init(&sequences.sent);
    migrate_print("cutover", "Refreshing materialized views and setting sequences.");
    bool has_failed = migrate_additions_take(m, err) || refresh_views(m, err) ||
                      migrate_roles_commit(m, MIGRATE_ROLES_CUTOVER, err) ||
                      migrate_access_check(m, err) || migrate_reverse_prepare(m, err) ||
                      list_sequences(m, &sequences.queries, err) ||
                      copy_sequences(m, &sequences, err) || reduce_lag(m, err) ||
                      check_obstacles(m, err) || switch_or_reopen(m, &sequences, err);
    hashmap_done(&sequences.sent);
    buf_done(&sequences.queries);
    return has_failed ? err->code : migrate_cutover_finish(m, err);
}

/* Closes the source again if a user has opened it, and reads the rest of the stream. */
static int find_late_writes(struct migrate *m, struct err *err)
{
    bool is_intact;
    if (migrate_fence_check(m, &is_intact, err))
        return err->code;
    if (!is_intact && (migrate_source_set_state(m, MIGRATE_SWITCHED, err) ||
                       stop_writers(m, migrate_clock_ms() + m->options->pause_ms_max, err)))
        return err->code;
    if (migrate_follow_until(m, 0, INT64_MAX, err) || migrate_late_check(m, err))
        return err->code;
    return check_published(m, err);
}

int migrate_cutover_finish(struct migrate *m, struct err *err)
{
    if (!m->is_finished) {
        const char *command[] = {"sh", "-c", m->options->switch_command, NULL};
        /* With --revert, the command is meant for the switch back. */
        bool has_command = command[2] && m->is_reverse == (m->options->goal == MIGRATE_REVERT);
        if (has_command && migrate_spawn(command, m->environment, (int[]){0, 1, 2}, err)) {
            err_detail(err,
                       "The --on-switch command failed. %s stays closed, because some clients may "
                       "be using %s already.",
                       m->source_name, m->target.server);
            return err_hint(
                err, "%s",
                m->is_reverse || m->has_way_back
                    ? "Repeat the command to finish."
                    : "Repeat --cutover to finish, or reopen the source with --abandon.");
        }
        if (find_late_writes(m, err) ||
            migrate_sql_run(&m->target, err, "UPDATE cairn_import.state SET is_finished = true"))
            return err->code;
    }
    if (migrate_source_clean(m, err) || (m->is_reverse && migrate_fence_drop(&m->target, err)) ||
        migrate_sql_run(&m->target, err, "DROP SCHEMA cairn_import CASCADE"))
        return err->code;
    migrate_print("done", "The database has moved to %s. %s stays read-only.", m->target.server,
                  m->source_name);
    return 0;
}
