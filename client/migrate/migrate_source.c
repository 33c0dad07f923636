/* migrate_source.c: manages the publication, the slot and the settings of the source. */
#include "client/migrate/migrate_int.h"

/* Ends what an earlier run may have left behind, such as a sender that still holds the slot. */
static int end_own_sessions(struct migrate *m, struct err *err)
{
    return migrate_sql_run(
        &m->source, err,
        "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE pid <> "
        "pg_backend_pid()"
        " AND datname = current_database() AND application_name = 'cairnctl import'"
        " AND pid IN (SELECT active_pid FROM pg_replication_slots)");
}

int migrate_source_open(struct migrate *m, bool is_exclusive, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_open(s, m, MIGRATE_SOURCE, err))
        return err->code;
    if (!m->is_reverse)
        m->postgresql_version = PQserverVersion(s->conn);
    if (is_exclusive && (migrate_sql_run(s, err,
                                         "SET LOCAL lock_timeout = '9s';"
                                         "SELECT pg_advisory_lock(" MIGRATE_LOCK ")") ||
                         end_own_sessions(m, err))) {
        if (err->code != ERR_LOCK_NOT_AVAILABLE)
            return err->code;
        err_set(err, ERR_OBJECT_IN_USE, "another cairnctl import is connected to the source");
        return err_hint(err, "Stop it with Ctrl-C, and run this command again.");
    }
    if (migrate_sql_run(
            s, err,
            "SELECT 'cairn_import_' || d.oid, quote_ident(datname), p.oid IS NOT NULL, c->>'id',"
            " c->>'state', c->>'connection_limit', c->>'read_only' FROM pg_database d"
            " LEFT JOIN pg_publication p ON pubname = 'cairn_import_' || d.oid,"
            " CAST(obj_description(p.oid, 'pg_publication') AS json) c WHERE datname = "
            "current_database()"))
        return err->code;
    m->slot = arena_strdup(&m->arena, migrate_sql_text(s, 0, 0));
    m->database = arena_strdup(&m->arena, migrate_sql_text(s, 0, 1));
    if (migrate_sql_is_true(s, 0, 2))
        m->source_id = arena_strdup(&m->arena, migrate_sql_text(s, 0, 3));
    m->source_state = (enum migrate_source_state)migrate_sql_number(s, 0, 4);
    m->connection_limit = (int)migrate_sql_number(s, 0, 5);
    m->was_read_only = migrate_sql_number(s, 0, 6) != 0;
    if (migrate_sql_run(
            s, err,
            "SELECT quote_literal(concat_ws(', ', 'pg_catalog', nullif(replace(reset_val, "
            "'\"$user\"',"
            " quote_ident(session_user)), ''))) FROM pg_settings WHERE name = 'search_path'"))
        return err->code;
    m->search_path_sql = arena_printf(&m->arena, "SELECT set_config('search_path', %s, true);",
                                      migrate_sql_text(s, 0, 0));
    return 0;
}

/* Runs the statements and writes the publication's comment in one transaction. */
static int store_state(struct migrate *m, struct buf *take_sql, enum migrate_source_state state,
                       struct err *err)
{
    const char *comment = arena_printf(
        &m->arena, "{\"id\": \"%s\", \"state\": %d, \"connection_limit\": %d, \"read_only\": %d}",
        m->source_id, state, m->connection_limit, m->was_read_only);
    buf_printf(take_sql, "; COMMENT ON PUBLICATION %s IS ", m->slot);
    apply_batch_put_literal(take_sql, comment, strlen(comment));
    int rc = migrate_sql_run(&m->source, err, "%s", buf_text(take_sql));
    buf_done(take_sql);
    if (!rc)
        m->source_state = state;
    return rc;
}

const char *migrate_source_reopening(const struct migrate_sql *s, int connection_limit,
                                     bool was_read_only, struct arena *arena)
{
    const char *name = migrate_sql_quote(PQdb(s->conn), '"', arena);
    return arena_printf(arena,
                        "ALTER DATABASE %s SET default_transaction_read_only = %s;"
                        " ALTER DATABASE %s CONNECTION LIMIT %d",
                        name, was_read_only ? "on" : "DEFAULT", name, connection_limit);
}

int migrate_source_set_state(struct migrate *m, enum migrate_source_state state, struct err *err)
{
    struct migrate_sql *s = &m->source;
    struct buf sql = {0};
    if (state == MIGRATE_PAUSED) {
        if (migrate_sql_run(
                s, err,
                "SELECT datconnlimit, (SELECT option_value::boolean FROM pg_db_role_setting,"
                " pg_options_to_table(setconfig) WHERE setdatabase = d.oid AND setrole = 0 AND"
                " option_name = 'default_transaction_read_only'), "
                "current_setting('is_superuser')::boolean"
                " FROM pg_database d WHERE datname = current_database()"))
            return err->code;
        m->connection_limit = (int)migrate_sql_number(s, 0, 0);
        m->was_read_only = migrate_sql_is_true(s, 0, 1);
        /* Any other user would lock itself out, and could not resume. */
        if (migrate_sql_is_true(s, 0, 2))
            buf_printf(&sql, "ALTER DATABASE %s CONNECTION LIMIT 0;", m->database);
    } else if (state == MIGRATE_OPEN) {
        buf_put_text(&sql,
                     migrate_source_reopening(s, m->connection_limit, m->was_read_only, &m->arena));
    }
    if (state != MIGRATE_OPEN)
        buf_printf(&sql, "ALTER DATABASE %s SET default_transaction_read_only = on", m->database);
    if (store_state(m, &sql, state, err))
        return err->code;
    if (state == MIGRATE_OPEN)
        migrate_print("reopen", "%s accepts writes again.", m->source_name);
    return 0;
}

int migrate_source_close_stream(struct migrate *m, struct err *err)
{
    migrate_heartbeat_stop(&m->stream);
    migrate_sql_close(&m->stream.sender);
    return end_own_sessions(m, err);
}

int migrate_source_clean(struct migrate *m, struct err *err)
{
    if (migrate_source_close_stream(m, err))
        return err->code;
    return migrate_sql_run(&m->source, err,
                           "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
                           "WHERE slot_name = '%s';"
                           "DROP PUBLICATION IF EXISTS %s",
                           m->slot, m->slot);
}

static int publish_additions(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->source;
    struct buf names = {0};
    if (migrate_sql_run(s, err,
                        "SELECT oid FROM pg_class EXCEPT SELECT prrelid FROM pg_publication_rel"
                        " JOIN pg_publication p ON p.oid = prpubid WHERE pubname = '%s'",
                        m->slot))
        return err->code;
    for (int i = 0; i < PQntuples(s->result); i++) {
        const struct migrate_table *t =
            intmap_get(&m->tables, (uint64_t)migrate_sql_number(s, i, 0));
        if (t)
            buf_printf(&names, "%sONLY %s", names.len ? ", " : "", t->name);
    }
    int rc = names.len ? migrate_sql_run(s, err, "ALTER PUBLICATION %s ADD TABLE %s", m->slot,
                                         buf_text(&names))
                       : 0;
    buf_done(&names);
    return rc;
}

int migrate_source_publish(struct migrate *m, struct err *err)
{
    if (m->applied_lsn)
        return publish_additions(m, err);
    migrate_print("publish", "Creating the slot %s, which waits for %s's open transactions.",
                  m->slot, m->source_noun);
    if (migrate_source_clean(m, err))
        return err->code;
    struct buf sql = {0};
    buf_printf(&sql, "CREATE PUBLICATION %s", m->slot);
    for (size_t i = 0; i < m->tables.count; i++) {
        const struct migrate_table *t = m->tables.entries[i].value;
        buf_printf(&sql, "%s ONLY %s", i ? "," : " FOR TABLE", t->name);
    }
    m->source_id = m->id;
    if (store_state(m, &sql, MIGRATE_OPEN, err) ||
        migrate_sql_run(
            &m->source, err,
            "SELECT lsn - '0/0' FROM pg_create_logical_replication_slot('%s', 'pgoutput')",
            m->slot))
        return err->code;
    if (m->is_reverse) /* The cutover sets the position. */
        return 0;
    m->applied_lsn = (uint64_t)migrate_sql_number(&m->source, 0, 0);
    return migrate_sql_run(&m->target, err, "UPDATE cairn_import.state SET applied_lsn = %" PRIu64,
                           m->applied_lsn);
}
