/* migrate_roles.c: copies roles, memberships, settings, and the rights on the database itself.
 *
 * It reads only what every user of the source can read, except for passwords. A role that exists in
 * Cairn keeps its attributes and its password.
 */
#include "client/migrate/migrate_int.h"

/* Defines d as the database, and r as the roles that it mentions, the logins that may connect to
 * it, and their groups. pg_shdepend omits the first superuser, whose OID is 10. The parameters are
 * whether owners are copied, the name of Cairn's database, and Cairn's roles and superusers. */
#define WITH_ROLES                                                                                 \
    "WITH RECURSIVE d AS (SELECT *, $1::boolean AS has_owners, $2::text AS target,"                \
    " $3::name[] AS known, $4::name[] AS supers FROM pg_database"                                  \
    " WHERE datname = current_database()), used (oid) AS (SELECT a.oid FROM pg_roles a, d"         \
    " WHERE has_owners AND (a.oid = 10 OR rolcanlogin AND NOT rolsuper"                            \
    " AND has_database_privilege(a.oid, d.oid, 'CONNECT')) UNION SELECT refobjid"                  \
    " FROM pg_shdepend, d WHERE (dbid = d.oid OR dbid = 0 AND objid = d.oid)"                      \
    " AND (has_owners OR deptype = 'r')"                                                           \
    " UNION SELECT roleid FROM pg_auth_members JOIN used ON member = used.oid),"                   \
    " r AS (SELECT * FROM used JOIN pg_roles USING (oid) WHERE rolname !~ '^pg_') "

/* Each query returns a statement or NULL, what it copies, and a note for the report. */

/* This query needs an expression for the password. Only version 18 confines CREATEROLE. */
static const char roles_sql[] = WITH_ROLES
    "SELECT concat('CREATE ROLE ', definition, ' CONNECTION LIMIT ', rolconnlimit,"
    " ' VALID UNTIL ' || quote_literal(rolvaliduntil), ' PASSWORD ' || quote_literal(secret),"
    " CASE WHEN rolcreaterole AND NOT rolsuper AND current_setting('server_version_num')::int"
    " >= 160000 THEN format('; ALTER ROLE %I SET postgresql_version = 18', rolname) END),"
    " format('The role %I', rolname), concat('A missing role will be created: ', definition,"
    " CASE WHEN may_log_in AND secret IS NULL THEN '. It needs a password in Cairn.' END)"
    " FROM d, r, CAST(rolcanlogin AND NOT rolsuper AND has_owners AS boolean) may_log_in,"
    " concat(quote_ident(rolname), CASE WHEN rolsuper THEN ' SUPERUSER' ELSE concat("
    " CASE WHEN rolbypassrls THEN ' BYPASSRLS' END, CASE WHEN rolcreatedb THEN ' CREATEDB' END,"
    " CASE WHEN rolcreaterole THEN ' CREATEROLE' END, CASE WHEN rolreplication THEN"
    " ' REPLICATION' END) END, CASE WHEN NOT rolinherit THEN ' NOINHERIT' END,"
    " CASE WHEN may_log_in THEN ' LOGIN' ELSE ' NOLOGIN' END) definition,"
    " LATERAL (SELECT ";

/* A group's name alone must not give its members the rights of one of Cairn's superusers. */
static const char memberships_sql[] = WITH_ROLES
    "SELECT CASE WHEN g.rolsuper OR g.rolname <> ALL (supers) THEN concat(format('GRANT %I TO %I',"
    " g.rolname, r.rolname), ' WITH ' || nullif(concat_ws(', ', CASE WHEN is_admin THEN"
    " 'ADMIN OPTION' END, 'INHERIT ' || inherits, 'SET ' || may_set), '')) END,"
    " format('The membership of %I in %I', r.rolname, g.rolname), NULL FROM d, r, pg_roles g,"
    " (SELECT roleid, member, bool_or(admin_option) is_admin,"
    " bool_or((to_jsonb(a)->'inherit_option')::boolean) inherits,"
    " bool_or((to_jsonb(a)->'set_option')::boolean) may_set FROM pg_auth_members a GROUP BY 1, 2) a"
    " WHERE member = r.oid AND roleid = g.oid";

static const char rights_sql[] = WITH_ROLES
    "SELECT concat(format('ALTER DATABASE %I OWNER TO %s;', target, datdba::regrole),"
    " CASE WHEN datacl IS NOT NULL THEN format('REVOKE ALL ON DATABASE %I FROM PUBLIC;', target)"
    " END, (SELECT string_agg(format('GRANT %s ON DATABASE %I TO %s%s', privilege_type, target,"
    " coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'), CASE WHEN is_grantable THEN"
    " ' WITH GRANT OPTION' END), ';') FROM aclexplode(datacl))),"
    " 'The ownership of the database', NULL FROM d WHERE has_owners"
    " UNION ALL SELECT 'GRANT CREATE ON SCHEMA public TO PUBLIC', 'The right to create in public',"
    " NULL FROM d, pg_namespace n WHERE has_owners AND nspname = 'public'"
    " AND has_schema_privilege('public', n.oid, 'CREATE')";

/* A role's settings are confined to this database. The database's default role would also apply to
 * Cairn's administrators, and a read-only default may be left over from a cutover. */
static const char settings_sql[] = WITH_ROLES
    "SELECT CASE WHEN setrole <> 0 OR option_name NOT IN ('role', 'session_authorization',"
    " 'default_transaction_read_only') THEN format('ALTER %s DATABASE %I SET %I = %s',"
    " 'ROLE ' || quote_ident(rolname) || ' IN', target, option_name, coalesce((SELECT string_agg("
    " quote_literal(coalesce(replace(e[1], '\"\"', '\"'), lower(e[2]))), ', ')"
    " FROM regexp_matches(option_value, '\"((?:[^\"]|\"\")*)\"|([^\", ]+)', 'g') e"
    " WHERE option_name ~ '^search_path$|^temp_tablespaces$|_preload_libraries$'),"
    " quote_literal(option_value))) END, what, what || ' will be copied at the cutover.'"
    " FROM d, pg_db_role_setting LEFT JOIN r ON r.oid = setrole, pg_options_to_table(setconfig),"
    " format('The setting %s of %s', option_name, coalesce(rolname, 'the database')) what"
    " WHERE setdatabase IN (0, d.oid) AND (setrole = 0 OR r.oid IS NOT NULL) ORDER BY setdatabase";

static int copy_row(struct migrate *m, int row, enum migrate_roles_step step, struct err *err)
{
    const char *sql = migrate_sql_text(&m->source, row, 0);
    const char *note = migrate_sql_text(&m->source, row, 2);
    if (*sql && !migrate_sql_run(&m->target, err, "%s; RELEASE copied; SAVEPOINT copied", sql)) {
        if (*note && (step == MIGRATE_ROLES_REPORT || (m->id && strstr(sql, "CREATE ROLE") == sql)))
            migrate_print("note", "%s", note);
        return 0;
    }
    if (*sql && migrate_sql_is_transient(err->code))
        return err->code;
    if (step != MIGRATE_ROLES_SCHEMA)
        migrate_print("note", "%s is not copied. %s", migrate_sql_text(&m->source, row, 1),
                      *sql ? err->message : "It would affect Cairn's superusers.");
    return migrate_sql_run(&m->target, err, "ROLLBACK TO copied");
}

/* Without access to pg_authid, only the password of the import's own login is known. */
static const char *make_roles_query(struct migrate *m, bool may_read_passwords)
{
    PGconn *conn = m->source.conn;
    const char *secret = "NULL::text";
    if (may_read_passwords) {
        secret = "(SELECT rolpassword FROM pg_authid WHERE oid = r.oid AND rolpassword ~ '^SCRAM')";
    } else if (PQconnectionUsedPassword(conn)) {
        char *own = PQencryptPasswordConn(conn, PQpass(conn), PQuser(conn), "scram-sha-256");
        if (own)
            secret = arena_printf(&m->arena, "CASE rolname WHEN session_user THEN '%s' END", own);
        PQfreemem(own);
    }
    return arena_printf(&m->arena, "%s%s) p (secret) WHERE rolname <> ALL (known) ORDER BY rolname",
                        roles_sql, secret);
}

int migrate_roles_copy(struct migrate *m, enum migrate_roles_step step, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (m->is_reverse)
        return 0;
    if (migrate_sql_run(s, err, "SELECT has_table_privilege('pg_authid', 'SELECT')") ||
        migrate_sql_run(&m->target, err,
                        "SAVEPOINT copied; SELECT array_agg(rolname),"
                        " array_agg(rolname) FILTER (WHERE rolsuper) FROM pg_roles"))
        return err->code;
    const char *values[] = {m->omits_owners ? "f" : "t", PQdb(m->target.conn),
                            arena_strdup(&m->arena, migrate_sql_text(&m->target, 0, 0)),
                            arena_strdup(&m->arena, migrate_sql_text(&m->target, 0, 1))};
    const char *queries[] = {make_roles_query(m, migrate_sql_is_true(s, 0, 0)), memberships_sql,
                             rights_sql, step == MIGRATE_ROLES_SCHEMA ? NULL : settings_sql, NULL};
    for (const char **query = queries; *query; query++) {
        if (migrate_sql_accept(s, PQexecParams(s->conn, *query, 4, NULL, values, NULL, NULL, 0),
                               err))
            return err->code;
        for (int row = 0; row < PQntuples(s->result); row++)
            if (copy_row(m, row, step, err))
                return err->code;
    }
    return migrate_sql_run(&m->target, err, "RELEASE copied");
}
