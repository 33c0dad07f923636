/* migrate_roles.c: copies roles, memberships, settings, and the rights on the database itself.
 *
 * The source describes them as items, each with a statement that applies it and one that undoes it.
 * The target's table cairn_import.access has the applied items. A copy undoes those that the source
 * no longer has, and applies the new ones. A change is both, so an item that Cairn refuses leaves
 * less access behind, and never more.
 *
 * It reads only what every user of the source can read, except for passwords. A role that Cairn had
 * before the import keeps its attributes and its password. migrate_access.c compares those.
 */
#include <stdio.h>

#include "base/hash.h"
#include "client/migrate/migrate_int.h"

/* Defines d as the database, and r as the roles to copy. `known` and `supers` are the roles and the
 * superusers that Cairn had before the import. `recorded` are the roles of earlier copies. */
#define WITH_ROLES                                                                                 \
    "WITH RECURSIVE d AS (SELECT *, $1::boolean AS has_owners, $2::text AS target,"                \
    " $3::name[] AS known, $4::name[] AS supers, $5::name[] AS recorded,"                          \
    " coalesce($6::int, datconnlimit) AS connection_limit FROM pg_database"                        \
    " WHERE datname = current_database())," MIGRATE_USED_ROLES                                     \
    ", r AS (SELECT * FROM used JOIN pg_roles USING (oid) WHERE rolname !~ '^pg_') "

/* Each query returns these columns. APPLY is null for an item that must not be copied. */
enum column { APPLY, UNDO, WHAT, NOTE };
enum query {
    QUERY_ROLES,
    QUERY_MEMBERSHIPS,
    QUERY_RIGHTS,
    QUERY_SETTINGS,
    QUERY_LIMIT,
    QUERY_COUNT
};
enum { PARAMETER_COUNT = 6 };

/* A role has up to three items: its existence, its attributes and its password. A role that objects
 * in Cairn still name is locked instead of dropped. An expression for the password goes between the
 * two parts of this query. */
static const char roles_sql[] = WITH_ROLES
    "SELECT apply, undo, format('The %s %I', noun, rolname), note"
    " FROM d, r, CAST(rolcanlogin AND NOT rolsuper AND has_owners AS boolean) may_log_in,"
    " CAST(rolname <> ALL (known) AS boolean) is_created, format('ALTER ROLE %I ', rolname) head,"
    " concat(quote_ident(rolname), CASE WHEN rolsuper THEN ' SUPERUSER' ELSE concat("
    " CASE WHEN rolbypassrls THEN ' BYPASSRLS' END, CASE WHEN rolcreatedb THEN ' CREATEDB' END,"
    " CASE WHEN rolcreaterole THEN ' CREATEROLE' END, CASE WHEN rolreplication THEN"
    " ' REPLICATION' END) END, CASE WHEN NOT rolinherit THEN ' NOINHERIT' END,"
    " CASE WHEN may_log_in THEN ' LOGIN' ELSE ' NOLOGIN' END) definition,"
    " LATERAL (SELECT ";
static const char roles_tail_sql[] =
    ") p (stored), substring(stored FROM '^SCRAM.*') secret, LATERAL (VALUES"

    " (1, 'role', concat(CASE WHEN is_created THEN format('CREATE ROLE %I;', rolname) END,"
    " format('INSERT INTO cairn_import.roles VALUES (%L, %L)', rolname, is_created)),"
    " concat(format('DELETE FROM cairn_import.roles WHERE name = %L;', rolname),"
    " CASE WHEN is_created THEN format('%s NOLOGIN PASSWORD NULL; DO %L', head, format("
    " 'BEGIN DROP ROLE %I; EXCEPTION WHEN dependent_objects_still_exist THEN END', rolname)) END),"
    " CASE WHEN is_created THEN concat('A missing role will be created: ', definition,"
    " CASE WHEN may_log_in AND secret IS NULL THEN '. It needs a password in Cairn.' END) END),"

    " (2, 'definition of role', concat('ALTER ROLE ', definition,"
    " ' CONNECTION LIMIT ', rolconnlimit, ' VALID UNTIL ' || quote_literal(rolvaliduntil)),"
    " concat(head, 'NOLOGIN NOSUPERUSER NOBYPASSRLS NOCREATEDB NOCREATEROLE NOREPLICATION INHERIT',"
    " CASE WHEN rolvaliduntil IS NOT NULL THEN ' VALID UNTIL ''infinity''' END), NULL),"

    " (3, 'password of role', format('%s PASSWORD %L', head, secret),"
    " format('%s PASSWORD NULL /* %s */', head, md5(stored)), NULL)"

    ") i (n, noun, apply, undo, note)"
    " WHERE n = 1 OR is_created AND (n = 2 OR stored IS NOT NULL) ORDER BY rolname, n";

/* A group's name alone must not give its members the rights of one of Cairn's superusers. Before
 * version 16, the member's attribute says whether it inherits, so that is part of the item. */
static const char memberships_sql[] = WITH_ROLES
    "SELECT CASE WHEN g.rolsuper OR g.rolname <> ALL (supers) THEN concat(format('GRANT %I TO %I',"
    " g.rolname, r.rolname), ' WITH ' || nullif(concat_ws(', ', CASE WHEN is_admin THEN"
    " 'ADMIN OPTION' END, 'INHERIT ' || inherits, 'SET ' || may_set), '')) END,"
    " format('REVOKE %I FROM %I CASCADE /* %s */', g.rolname, r.rolname,"
    " coalesce(inherits, r.rolinherit)),"
    " format('The membership of %I in %I', r.rolname, g.rolname), NULL FROM d, r, pg_roles g,"
    " (SELECT roleid, member, bool_or(admin_option) is_admin,"
    " bool_or((to_jsonb(a)->'inherit_option')::boolean) inherits,"
    " bool_or((to_jsonb(a)->'set_option')::boolean) may_set FROM pg_auth_members a GROUP BY 1, 2) a"
    " WHERE member = r.oid AND roleid = g.oid";

static const char rights_sql[] = WITH_ROLES
    "SELECT concat(format('ALTER DATABASE %I OWNER TO %s;', target, datdba::regrole),"
    " CASE WHEN datacl IS NOT NULL THEN"
    " format('REVOKE ALL ON DATABASE %I FROM PUBLIC, %s CASCADE;', target, datdba::regrole) END,"
    " grants), revocations, 'The ownership of the database', NULL FROM d, LATERAL (SELECT"
    " string_agg(format('GRANT %s ON DATABASE %I TO %s%s;', privilege_type, target, who,"
    " CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END), ''),"
    " string_agg(DISTINCT format('REVOKE ALL ON DATABASE %I FROM %s CASCADE;', target, who), '')"
    " FROM aclexplode(datacl), coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') who)"
    " a (grants, revocations) WHERE has_owners"
    " UNION ALL SELECT 'GRANT CREATE ON SCHEMA public TO PUBLIC',"
    " 'REVOKE CREATE ON SCHEMA public FROM PUBLIC', 'The right to create in public',"
    " NULL FROM d, pg_namespace n WHERE has_owners AND nspname = 'public'"
    " AND has_schema_privilege('public', n.oid, 'CREATE')"
    " UNION ALL SELECT 'REVOKE CREATE ON SCHEMA public FROM PUBLIC', '', 'The limit on public',"
    " NULL FROM d, pg_namespace n WHERE has_owners AND nspname = 'public'"
    " AND NOT has_schema_privilege('public', n.oid, 'CREATE')";

/* A role's settings are confined to this database, whose own values take precedence. The database's
 * default role would also apply to Cairn's administrators, and a read-only default may be left over
 * from a cutover. */
static const char settings_sql[] = WITH_ROLES
    "SELECT CASE WHEN setrole <> 0 OR option_name NOT IN ('role', 'session_authorization',"
    " 'default_transaction_read_only') THEN format('ALTER %s DATABASE %I SET %I = %s',"
    " 'ROLE ' || quote_ident(rolname) || ' IN', target, option_name, coalesce((SELECT string_agg("
    " quote_literal(coalesce(replace(e[1], '\"\"', '\"'), lower(e[2]))), ', ')"
    " FROM regexp_matches(option_value, '\"((?:[^\"]|\"\")*)\"|([^\", ]+)', 'g') e"
    " WHERE option_name ~ '^search_path$|^temp_tablespaces$|_preload_libraries$'),"
    " quote_literal(option_value))) END,"
    " format('ALTER %s DATABASE %I RESET %I', 'ROLE ' || quote_ident(rolname) || ' IN', target,"
    " option_name), what, what || ' will be copied at the cutover.'"
    " FROM d, pg_db_role_setting s LEFT JOIN r ON r.oid = setrole, pg_options_to_table(setconfig),"
    " format('The setting %s of %s', option_name, coalesce(rolname, 'the database')) what"
    " WHERE setdatabase IN (0, d.oid) AND (setrole = 0 OR r.oid IS NOT NULL)"
    " AND NOT EXISTS (SELECT FROM pg_db_role_setting o, pg_options_to_table(o.setconfig) t (name)"
    " WHERE s.setdatabase = 0 AND o.setdatabase = d.oid AND o.setrole = s.setrole"
    " AND t.name = option_name)";

static const char limit_sql[] =
    WITH_ROLES "SELECT format('ALTER DATABASE %I CONNECTION LIMIT %s', target, connection_limit),"
               " format('ALTER DATABASE %I CONNECTION LIMIT -1', target),"
               " 'The connection limit of the database', NULL FROM d"
               " WHERE has_owners AND connection_limit <> -1";

struct copy {
    struct migrate *m;
    enum migrate_roles_step step;
    PGresult *results[QUERY_COUNT]; /* The source's items, in the order of their application. */
    int result_count;
    struct intmap pending; /* The hashes of the items that the target lacks. */
    struct arena arena;
};

static uint64_t hash_item(const PGresult *items, int row)
{
    const char *apply = PQgetvalue(items, row, APPLY), *undo = PQgetvalue(items, row, UNDO);
    return hash_bytes(apply, strlen(apply), hash_bytes(undo, strlen(undo), 0)) >> 1;
}

/* ---- reading the source ---- */

/* Without access to pg_authid, only the password of the import's own login is known. Its verifier
 * has a random salt, so it is computed only once. */
static void put_roles_query(struct migrate *m, bool may_read_passwords, struct buf *out)
{
    PGconn *conn = m->source.conn;
    if (!may_read_passwords && !m->own_verifier && PQconnectionUsedPassword(conn)) {
        char *own = PQencryptPasswordConn(conn, PQpass(conn), PQuser(conn), "scram-sha-256");
        m->own_verifier = own ? arena_strdup(&m->arena, own) : NULL;
        PQfreemem(own);
    }

    buf_put_text(out, roles_sql);
    if (may_read_passwords)
        buf_put_text(out, "(SELECT rolpassword FROM pg_authid WHERE oid = r.oid)");
    else if (m->own_verifier)
        buf_printf(out, "CASE rolname WHEN session_user THEN '%s' END", m->own_verifier);
    else
        buf_put_text(out, "NULL::text");
    buf_put_text(out, roles_tail_sql);
}

static int read_query(struct copy *c, const char *query, const char *const *values, struct err *err)
{
    struct migrate_sql *s = &c->m->source;
    if (migrate_sql_accept(
            s, PQexecParams(s->conn, query, PARAMETER_COUNT, NULL, values, NULL, NULL, 0), err))
        return err->code;

    PGresult *items = PQcopyResult(s->result, PG_COPYRES_ATTRS | PG_COPYRES_TUPLES);
    if (!items)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    c->results[c->result_count++] = items;
    for (int row = 0; row < PQntuples(items); row++)
        intmap_put(&c->pending, hash_item(items, row), c);
    return 0;
}

static int read_items(struct copy *c, struct err *err)
{
    struct migrate *m = c->m;
    const struct migrate_sql *t = &m->target;
    if (migrate_sql_run(&m->source, err, "SELECT has_table_privilege('pg_authid', 'SELECT')") ||
        migrate_sql_run(
            &m->target, err,
            "SELECT array_agg(rolname), array_agg(rolname) FILTER (WHERE rolsuper),"
            " ARRAY(SELECT name FROM cairn_import.roles) FROM pg_roles"
            " WHERE rolname NOT IN (SELECT name FROM cairn_import.roles WHERE is_created)"))
        return err->code;

    /* The pause has replaced the database's own limit. */
    char limit[16];
    (void)snprintf(limit, sizeof limit, "%d", m->connection_limit);
    const char *values[PARAMETER_COUNT] = {
        m->omits_owners ? "f" : "t", PQdb(t->conn),
        migrate_sql_text(t, 0, 0),   migrate_sql_text(t, 0, 1),
        migrate_sql_text(t, 0, 2),   c->step == MIGRATE_ROLES_PAUSE ? limit : NULL};

    struct buf roles = {0};
    put_roles_query(m, migrate_sql_is_true(&m->source, 0, 0), &roles);
    const char *queries[QUERY_COUNT] = {buf_text(&roles), memberships_sql, rights_sql, settings_sql,
                                        limit_sql};
    int rc = 0, count = c->step == MIGRATE_ROLES_SCHEMA ? QUERY_RIGHTS + 1 : QUERY_COUNT;
    for (int i = 0; !rc && i < count; i++)
        rc = read_query(c, queries[i], values, err);
    buf_done(&roles);
    return rc;
}

/* ---- changing the target ---- */

/* Later items can name the roles of earlier ones, so they are undone first. */
static int undo_stale(struct copy *c, struct err *err)
{
    struct migrate_sql *t = &c->m->target;
    if (migrate_sql_run(t, err,
                        "SELECT hash, undo FROM cairn_import.access ORDER BY position DESC"))
        return err->code;

    struct buf sql = {0};
    for (int row = 0; row < PQntuples(t->result); row++)
        if (!intmap_remove(&c->pending, (uint64_t)migrate_sql_number(t, row, 0)))
            buf_printf(&sql, "%s; DELETE FROM cairn_import.access WHERE hash = %s;",
                       migrate_sql_text(t, row, 1), migrate_sql_text(t, row, 0));
    int rc = migrate_sql_run(t, err, "%s SAVEPOINT copied", buf_text(&sql));
    buf_done(&sql);
    return rc ? err_detail(err, "Access that the source has revoked could not be revoked in Cairn.")
              : 0;
}

static int apply_item(struct copy *c, int query, int row, struct err *err)
{
    struct migrate *m = c->m;
    const PGresult *items = c->results[query];
    const char *sql = PQgetvalue(items, row, APPLY), *note = PQgetvalue(items, row, NOTE);
    if (*sql && !migrate_sql_run(
                    &m->target, err,
                    "%s; INSERT INTO cairn_import.access (hash, undo) VALUES (%" PRIu64 ", %s);"
                    " RELEASE copied; SAVEPOINT copied",
                    sql, hash_item(items, row),
                    migrate_sql_quote(PQgetvalue(items, row, UNDO), '\'', &c->arena))) {
        if (*note && (c->step == MIGRATE_ROLES_REPORT || (m->id && query == QUERY_ROLES)))
            migrate_print("note", "%s", note);
        return 0;
    }

    /* Without its rights, the database would be open to all roles. */
    if (*sql && (migrate_sql_is_transient(err->code) || query == QUERY_RIGHTS))
        return err->code;

    /* Cairn ignores the settings that only tune. A refused one protects or changes answers. */
    if (*sql && query == QUERY_SETTINGS && err->code == ERR_FEATURE_NOT_SUPPORTED) {
        buf_printf(&m->lost_settings, "the%s", PQgetvalue(items, row, WHAT) + strlen("The"));
        buf_put_u8(&m->lost_settings, 0);
    }
    if (c->step == MIGRATE_ROLES_REPORT || c->step == MIGRATE_ROLES_CUTOVER)
        migrate_print("note", "%s is not copied. %s", PQgetvalue(items, row, WHAT),
                      *sql ? err->message : "It would affect Cairn's superusers.");
    return migrate_sql_run(&m->target, err, "ROLLBACK TO copied");
}

static int apply_changes(struct copy *c, struct err *err)
{
    if (migrate_sql_run(&c->m->target, err,
                        "CREATE SCHEMA IF NOT EXISTS cairn_import;"
                        "CREATE TABLE IF NOT EXISTS cairn_import.roles (name name PRIMARY KEY, "
                        "is_created boolean);"
                        "CREATE TABLE IF NOT EXISTS cairn_import.access (position bigserial, hash "
                        "bigint PRIMARY KEY, undo text)") ||
        read_items(c, err) || undo_stale(c, err))
        return err->code;

    for (int query = 0; query < c->result_count; query++)
        for (int row = 0; row < PQntuples(c->results[query]); row++)
            if (intmap_remove(&c->pending, hash_item(c->results[query], row)) &&
                apply_item(c, query, row, err))
                return err->code;
    return migrate_sql_run(&c->m->target, err, "RELEASE copied");
}

int migrate_roles_copy(struct migrate *m, enum migrate_roles_step step, struct err *err)
{
    if (m->is_reverse)
        return 0;

    struct copy c = {.m = m, .step = step};
    m->lost_settings.len = 0;
    intmap_init(&c.pending);
    arena_init(&c.arena, NULL);
    int rc = apply_changes(&c, err);
    for (int i = 0; i < c.result_count; i++)
        PQclear(c.results[i]);
    arena_done(&c.arena);
    intmap_done(&c.pending);
    return rc;
}

int migrate_roles_commit(struct migrate *m, enum migrate_roles_step step, struct err *err)
{
    if (m->is_reverse)
        return 0;
    if (migrate_sql_run(&m->target, err, "BEGIN") || migrate_roles_copy(m, step, err))
        return err->code;
    return migrate_sql_run(&m->target, err, "COMMIT");
}
