/* migrate_report.c: finds what prevents an import, and what it would leave out. */
#include "client/migrate/migrate_int.h"

enum severity { BLOCKER, UNSUPPORTED, NOTE, SEVERITY_COUNT };
static const char *const labels[] = {"blocker", "unsupported", "note"};

/* Whether an extension's configuration table `t` may have rows that a dump would include. */
#define HAS_OWN_ROWS                                                                               \
    "CASE WHEN has_table_privilege(t, 'SELECT') THEN query_to_xml(format('SELECT 1 AS one FROM"    \
    " (SELECT FROM %s %s) r LIMIT 1', t::regclass, filter), false, true, '')::text <> ''"          \
    " ELSE true END"

/* Each query returns one message for each finding on the source. */
static const struct {
    enum severity severity;
    const char *query;
} checks[] = {
    {BLOCKER,
     "SELECT 'The source is a standby. Import from its primary.' WHERE pg_is_in_recovery()"},
    {BLOCKER, "SELECT 'Run ALTER SYSTEM SET wal_level = logical on the source, and restart it.'"
              " WHERE current_setting('wal_level') <> 'logical'"},
    {BLOCKER, "SELECT format('Raise %s on the source to at least %s.', name, used + 2) FROM (VALUES"
              " ('max_replication_slots', (SELECT count(*) FROM pg_replication_slots)),"
              " ('max_wal_senders', (SELECT count(*) FROM pg_stat_replication))) v (name, used)"
              " WHERE current_setting(name)::int < used + 2"},
    {BLOCKER,
     "SELECT format('The user %I must be a member of %s.', current_user, r::regrole) FROM"
     " (SELECT datdba FROM pg_database WHERE datname = current_database()"
     " UNION SELECT 'pg_signal_backend'::regrole::oid UNION SELECT relowner" MIGRATE_USER_RELATIONS
     "AND relkind IN ('r', 'p', 'S')) v (r) WHERE NOT pg_has_role(r, 'USAGE')"},
    {BLOCKER,
     "SELECT format('Row security hides rows of %s. Use a user with BYPASSRLS.', "
     "oid::regclass)" MIGRATE_USER_RELATIONS "AND relkind = 'r' AND row_security_active(oid)"},
    {BLOCKER, "SELECT format('%I on %s is enabled ALWAYS or REPLICA, so it would fire for imported"
              " rows. Enable it normally during the import.', n, r::regclass) FROM (SELECT tgname,"
              " tgrelid, tgenabled FROM pg_trigger UNION ALL SELECT rulename, ev_class, ev_enabled"
              " FROM pg_rewrite) v (n, r, enabled) WHERE enabled IN ('A', 'R')"
              " AND n <> '" MIGRATE_FENCE "'"},
    {BLOCKER,
     "SELECT format('%s has generated columns in its replica identity, so publishing it would"
     " break UPDATE. Give it a primary key without them.', oid::regclass)" MIGRATE_USER_RELATIONS
     "AND relkind = 'r' AND relreplident = 'f'"
     " AND current_setting('server_version_num')::int >= 180000"
     " AND EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> '')"},
    {BLOCKER, "SELECT format('The constraint %I of the domain %s is NOT VALID, so it could reject"
              " followed rows. Validate it or drop it.', conname, contypid::regtype)"
              " FROM pg_constraint WHERE contypid <> 0 AND NOT convalidated"},
    {BLOCKER, "SET LOCAL lc_monetary TO DEFAULT; SELECT 'The source''s lc_monetary does not have"
              " two decimal places, so amounts would change. Convert the type money to numeric.'"
              " WHERE scale(1::money::numeric) <> 2 AND EXISTS (SELECT FROM (SELECT atttypid FROM"
              " pg_attribute UNION SELECT typbasetype FROM pg_type) v (type)"
              " WHERE type IN ('money'::regtype, 'money[]'::regtype))"},
    {UNSUPPORTED,
     "SELECT format('The rows of %s cannot be followed, because it is unlogged. Use ALTER"
     " TABLE ... SET LOGGED.', oid::regclass)" MIGRATE_USER_RELATIONS
     "AND relkind = 'r' AND relpersistence = 'u'"},
    {UNSUPPORTED,
     "SELECT format('Large objects cannot be followed, and the source has %s.', count(*))"
     " FROM pg_largeobject_metadata HAVING count(*) > 0"},
    {UNSUPPORTED,
     "SELECT format('The contents of %s, which configures the extension %I, cannot be followed."
     " Copy them with pg_dump --data-only.', t::regclass, extname)"
     " FROM pg_extension, unnest(extconfig, extcondition) u (t, filter) WHERE " HAS_OWN_ROWS},
    {NOTE, "SELECT format('Rows that are added to %s during the import will not be copied.',"
           " t::regclass) FROM pg_extension, unnest(extconfig, extcondition) u (t, filter)"
           " WHERE NOT " HAS_OWN_ROWS},
    {UNSUPPORTED, "SELECT format('Subscription %I cannot be moved.', subname) FROM pg_subscription"
                  " JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database()"},
    {NOTE,
     "SELECT format('The import fires the event trigger %I. If that writes to a table, disable"
     " it first, or the cutover cannot finish.', evtname) FROM pg_event_trigger WHERE"
     " evtenabled::text IN ('A', upper(left(current_setting('session_replication_role'), 1)))"},
    {NOTE, "SELECT format('Publication %I stays on the source.', pubname) FROM pg_publication"
           " WHERE pubname !~ '^cairn_import_'"},
    {NOTE, "SELECT format('The source''s time zone %s is not copied. Use ALTER DATABASE ... SET"
           " TimeZone in Cairn.', reset_val) FROM pg_settings WHERE name = 'TimeZone'"
           " AND reset_val !~ '^(Etc/)?(UTC|GMT)$' AND source <> 'database'"},
    {NOTE, "SELECT 'Cairn''s database will report PostgreSQL 18.'"
           " WHERE current_setting('server_version_num')::int >= 160000"},
};

static int check_source(struct migrate *m, int *counts, struct err *err)
{
    for (size_t i = 0; i < sizeof checks / sizeof *checks; i++) {
        if (migrate_sql_run(&m->source, err, "%s", checks[i].query))
            return err->code;
        counts[checks[i].severity] += PQntuples(m->source.result);
        for (int row = 0; row < PQntuples(m->source.result); row++)
            migrate_print(labels[checks[i].severity], "%s", migrate_sql_text(&m->source, row, 0));
    }
    struct migrate_sql sender = {0};
    struct err refusal;
    if (migrate_sql_open(&sender, m, MIGRATE_REPLICATION, &refusal)) {
        counts[BLOCKER]++;
        migrate_print(labels[BLOCKER], "A replication connection failed. %s", refusal.message);
    }
    migrate_sql_close(&sender);
    if (m->source_id) {
        counts[BLOCKER]++;
        migrate_print(labels[BLOCKER], "The source is being imported into another database. Resume "
                                       "that import, or end it with --abandon.");
    }
    return 0;
}

static void print_dependent_tables(struct migrate *m, const struct migrate_object *cause)
{
    enum { NAMES_MAX = 5 };
    int count = 0;
    for (size_t i = 0; i < m->objects.count; i++) {
        const struct migrate_object *o = m->objects.entries[i].value;
        if (o != cause && o->cause == cause && strcmp(o->kind, "TABLE") == 0 && count++ < NAMES_MAX)
            migrate_print("", "  needed by TABLE %s", o->name);
    }
    if (count > NAMES_MAX)
        migrate_print("", "  and by %d more", count - NAMES_MAX);
}

/* Prints each distinct failure once, with its objects, and returns their number. */
static int print_causes(struct migrate *m)
{
    struct hashmap seen;
    hashmap_init(&seen);
    for (size_t i = 0; i < m->objects.count; i++) {
        struct migrate_object *first = m->objects.entries[i].value;
        if (!first->failure || hashmap_put(&seen, first->failure, strlen(first->failure), first))
            continue;
        migrate_print(labels[UNSUPPORTED], "%s", first->failure);
        for (size_t k = i; k < m->objects.count; k++) {
            const struct migrate_object *o = m->objects.entries[k].value;
            if (!o->failure || strcmp(o->failure, first->failure) != 0)
                continue;
            migrate_print("", "in %s %s (dependent objects: %d)", o->kind, o->name,
                          o->dependent_count);
            print_dependent_tables(m, o);
        }
    }
    int count = (int)seen.count;
    hashmap_done(&seen);
    return count;
}

int migrate_report(struct migrate *m, struct err *err)
{
    int counts[SEVERITY_COUNT] = {0};
    int64_t size_bytes = 0;
    if (migrate_sql_run(&m->target, err,
                        "SELECT oid::regclass" MIGRATE_USER_RELATIONS
                        "AND relkind IN ('r', 'p') LIMIT 1"))
        return err->code;
    if (PQntuples(m->target.result)) {
        err_set(err, ERR_DUPLICATE_TABLE,
                "Cairn's database \"%s\" is not empty: it has the table %s", PQdb(m->target.conn),
                migrate_sql_text(&m->target, 0, 0));
        return err_hint(err, "Create a new database, and name it with --database.");
    }
    migrate_print("check", "Trying the schema of \"%s\" in Cairn's database \"%s\".",
                  PQdb(m->source.conn), PQdb(m->target.conn));
    if (check_source(m, counts, err) || migrate_database_check(m, &counts[UNSUPPORTED], err) ||
        migrate_dump_read(m, err) || migrate_schema_try(m, err) || migrate_tables_read(m, err))
        return err->code;
    counts[UNSUPPORTED] += print_causes(m);
    for (size_t i = 0; i < m->tables.count; i++) {
        const struct migrate_table *t = m->tables.entries[i].value;
        size_bytes += t->size_bytes;
        counts[BLOCKER] += t->identity_advice != NULL;
        if (t->identity_advice)
            migrate_print(labels[BLOCKER],
                          "A table has no usable key. Add a primary key, or run: ALTER TABLE %s "
                          "REPLICA IDENTITY %s;",
                          t->name, t->identity_advice);
    }
    migrate_print("check", "Tables: %zu (%.1f MB). Blockers: %d. Unsupported: %d.", m->tables.count,
                  (double)size_bytes / (1 << 20), counts[BLOCKER], counts[UNSUPPORTED]);
    if (counts[BLOCKER]) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the source is not ready for an import");
        return err_hint(err, "Nothing was changed. Resolve the blockers, and try again.");
    }
    if (counts[UNSUPPORTED] && !m->options->skips_unsupported) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "the source has objects that cannot be imported");
        return err_hint(err, "Nothing was changed. Change these objects, or leave them and their "
                             "dependents out with --skip-unsupported.");
    }
    return 0;
}
