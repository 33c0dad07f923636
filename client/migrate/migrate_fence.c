/* migrate_fence.c: makes tables refuse writes, whichever role sends them.
 *
 * A client can override default_transaction_read_only, and some drivers always do. The fence is a
 * statement trigger on every table. It refuses writes while the database itself has that setting,
 * so reopening the source needs no table lock. Each table has a transaction of its own, which
 * cannot deadlock with the application. The import's own sessions pass, to apply Cairn's changes.
 *
 * A run that follows or cuts over gives Cairn's tables an ordinary trigger of that name. It refuses
 * while a run holds MIGRATE_LOCK, and otherwise makes the next run wait for the writer. That run's
 * comparison then finds the write.
 */
#include "client/migrate/migrate_int.h"

enum { LOCK_WAIT_MS = 100, OPEN_ROUNDS_MAX = 20 };

#define IS_CLOSED                                                                                  \
    "EXISTS (SELECT FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase"             \
    " WHERE datname = current_database() AND setrole = 0"                                          \
    " AND 'default_transaction_read_only=on' = ANY (setconfig))"

#define UNFENCED_TABLES                                                                            \
    "SELECT oid" MIGRATE_USER_RELATIONS "AND relkind IN ('r', 'p') AND NOT EXISTS (SELECT FROM"    \
    " pg_trigger WHERE tgrelid = c.oid AND tgname = '" MIGRATE_FENCE "' AND tgenabled = 'A')"

#define EVENTS " BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON "

static int create_function(struct migrate *m, struct err *err)
{
    return migrate_sql_run(
        &m->source, err,
        "CREATE SCHEMA IF NOT EXISTS " MIGRATE_FENCE ";"
        "CREATE OR REPLACE FUNCTION " MIGRATE_FENCE ".refuse() RETURNS trigger LANGUAGE plpgsql"
        " SET search_path = pg_catalog, pg_temp AS $$ BEGIN IF "
        "(current_setting('application_name'),"
        " current_setting('session_replication_role')) <> ('cairnctl import', 'replica') "
        "AND " IS_CLOSED " THEN"
        " RAISE read_only_sql_transaction USING MESSAGE = format('cannot execute %%s, because the"
        " database is read-only after its move to %s', TG_OP); END IF; RETURN NULL; END $$",
        m->target.server);
}

/* Autovacuum gives up its lock only for a session that has waited for deadlock_timeout. */
static const char vacuum_wait_sql[] =
    "SELECT setting FROM pg_settings WHERE name = 'deadlock_timeout' AND EXISTS (SELECT FROM"
    " pg_locks JOIN pg_database d ON d.oid = database WHERE datname = current_database()"
    " AND mode = 'ShareUpdateExclusiveLock')";

int migrate_fence_create(struct migrate *m, int64_t deadline_ms, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (create_function(m, err) || migrate_sql_run(s, err, "%s", vacuum_wait_sql))
        return err->code;
    int64_t left_ms = deadline_ms - migrate_clock_ms();
    /* The marker that follows the fence flushes these commits. */
    return migrate_sql_run(
        s, err,
        "DO $$ DECLARE t regclass; left_ms int; BEGIN FOR t IN " UNFENCED_TABLES " LOOP"
        " left_ms := %" PRId64
        " - 1000 * extract(epoch FROM clock_timestamp() - statement_timestamp());"
        " IF left_ms <= 0 THEN RAISE query_canceled USING MESSAGE ="
        " format('the table %%s could not be closed to writers in time', t); END IF;"
        " PERFORM set_config('lock_timeout', least(left_ms, %" PRId64 ")::text, true);"
        " SET LOCAL synchronous_commit = off;"
        " EXECUTE format('CREATE OR REPLACE TRIGGER " MIGRATE_FENCE EVENTS
        "%%s EXECUTE FUNCTION " MIGRATE_FENCE ".refuse();"
        " ALTER TABLE ONLY %%s ENABLE ALWAYS TRIGGER " MIGRATE_FENCE "', t, t);"
        " COMMIT; END LOOP; END $$",
        left_ms, LOCK_WAIT_MS + migrate_sql_number(s, 0, 0));
}

int migrate_fence_check(struct migrate *m, bool *is_intact, struct err *err)
{
    if (migrate_sql_run(&m->source, err,
                        "SELECT " IS_CLOSED " AND NOT EXISTS (" UNFENCED_TABLES ")"))
        return err->code;
    *is_intact = migrate_sql_is_true(&m->source, 0, 0);
    return 0;
}

int migrate_fence_drop(struct migrate_sql *s, struct err *err)
{
    int rc = migrate_sql_run(
        s, err,
        "DO $$ DECLARE t regclass; BEGIN"
        " IF to_regnamespace('" MIGRATE_FENCE "') IS NULL THEN RETURN; END IF;"
        " FOR t IN SELECT tgrelid FROM pg_trigger WHERE tgname = '" MIGRATE_FENCE "' LOOP"
        " SET LOCAL lock_timeout = %d; EXECUTE format('DROP TRIGGER " MIGRATE_FENCE " ON %%s', t);"
        " COMMIT; END LOOP;"
        " DROP FUNCTION IF EXISTS " MIGRATE_FENCE ".refuse(); DROP SCHEMA " MIGRATE_FENCE
        "; END $$",
        LOCK_WAIT_MS);
    if (rc != ERR_LOCK_NOT_AVAILABLE && rc != ERR_DEADLOCK_DETECTED)
        return rc;
    migrate_print("note",
                  "Tables that are in use keep the cutover's trigger. To remove it, run in "
                  "%s: DROP SCHEMA " MIGRATE_FENCE " CASCADE;",
                  s->server);
    return 0;
}

int migrate_fence_close_target(struct migrate *m, struct err *err)
{
    if (!m->is_reverse && m->options->goal == MIGRATE_VERIFY)
        return 0;
    return migrate_sql_run(
        &m->target, err,
        "CREATE OR REPLACE FUNCTION cairn_import.refuse() RETURNS trigger LANGUAGE plpgsql"
        " SET search_path = pg_catalog, pg_temp AS $$ BEGIN"
        " IF pg_try_advisory_xact_lock_shared(" MIGRATE_LOCK ") THEN RETURN NULL; END IF;"
        " RAISE read_only_sql_transaction USING MESSAGE = 'cannot execute ' || TG_OP ||"
        " ', because the database is read-only while it is being imported'; END $$;"
        "DO $$ DECLARE t regclass; BEGIN FOR t IN SELECT oid" MIGRATE_USER_RELATIONS
        "AND relkind IN ('r', 'p') EXCEPT SELECT tgrelid FROM pg_trigger WHERE tgname = "
        "'" MIGRATE_FENCE "' LOOP"
        " EXECUTE format('CREATE TRIGGER " MIGRATE_FENCE EVENTS
        "%%s EXECUTE FUNCTION %s.refuse()', t);"
        " END LOOP; END $$",
        m->is_reverse ? MIGRATE_FENCE : "cairn_import");
}

int migrate_fence_open_target(struct migrate *m, struct err *err)
{
    if (m->is_reverse)
        return migrate_reverse_reopen(m, err);
    for (int round = 1;; round++) {
        int rc = migrate_sql_run(
            &m->target, err,
            "SET LOCAL lock_timeout = %d; DROP FUNCTION IF EXISTS cairn_import.refuse() CASCADE",
            round * LOCK_WAIT_MS);
        if ((rc != ERR_LOCK_NOT_AVAILABLE && rc != ERR_DEADLOCK_DETECTED) ||
            round == OPEN_ROUNDS_MAX)
            return rc;
        if (migrate_cutover_end_sessions(&m->target, 0, err))
            return err->code;
    }
}
