/* migrate_access.c: finds access that the target would give, and the source does not.
 *
 * An import does not change the roles that Cairn had before it, and no role moves back to
 * PostgreSQL. Login rules, privileges on information_schema and some defaults of the database are
 * not copied. A switch therefore compares these.
 */
#include "client/backup/loss_gate.h"
#include "client/migrate/migrate_int.h"

/* Temporary objects and the import's own come and go during a cutover. */
static const char probe_sql[] =
    "WITH t AS (SELECT *" MIGRATE_USER_RELATIONS "AND relkind <> 't' AND relname !~ '^pg_toast'),"
    " n AS (SELECT * FROM pg_namespace"
    " WHERE nspname !~ '^(pg_temp|pg_toast|cairn_(cutover|import|late)$)') SELECT"
    " sum(hashtext(x)) FROM ( SELECT concat_ws(' ', oid, relname, relowner, relacl,"
    " relrowsecurity, relforcerowsecurity, reloptions) FROM t"
    " UNION ALL SELECT concat_ws(' ', attrelid, attname, attacl, attnotnull) FROM pg_attribute"
    " WHERE attnum > 0 AND (attacl IS NOT NULL OR attnotnull) AND attrelid IN (SELECT oid FROM t)"
    " UNION ALL SELECT concat_ws(' ', oid, nspname, nspowner, nspacl) FROM n"
    " UNION ALL SELECT concat_ws(' ', oid, proowner, proacl, prosecdef, proconfig, prosrc,"
    " prosqlbody) FROM pg_proc"
    " WHERE (oid >= 16384 OR proacl IS NOT NULL) AND pronamespace IN (SELECT oid FROM n)"
    " UNION ALL SELECT concat_ws(' ', oid, typowner, typacl) FROM pg_type"
    " WHERE oid >= 16384 AND typrelid = 0 AND typelem = 0 AND typnamespace IN (SELECT oid FROM n)"
    " UNION ALL SELECT concat_ws(' ', oid, polroles, polqual, polwithcheck) FROM pg_policy"
    " WHERE polrelid IN (SELECT oid FROM t)"
    " UNION ALL SELECT concat_ws(' ', oid, ev_enabled, ev_action) FROM pg_rewrite"
    " WHERE ev_class IN (SELECT oid FROM t)"
    " UNION ALL SELECT concat_ws(' ', oid, tgenabled, tgfoid) FROM pg_trigger"
    " WHERE tgrelid IN (SELECT oid FROM t) AND tgname <> '" MIGRATE_FENCE "'"
    " UNION ALL SELECT concat_ws(' ', oid, convalidated) FROM pg_constraint"
    " WHERE connamespace IN (SELECT oid FROM n)"
    " UNION ALL SELECT concat_ws(' ', oid, defaclacl) FROM pg_default_acl"
    " UNION ALL SELECT concat_ws(' ', oid, lanowner, lanacl) FROM pg_language"
    " UNION ALL SELECT concat_ws(' ', oid, fdwowner, fdwacl) FROM pg_foreign_data_wrapper"
    " UNION ALL SELECT concat_ws(' ', oid, srvowner, srvacl) FROM pg_foreign_server"
    " UNION ALL SELECT concat_ws(' ', umid, umuser) FROM pg_user_mappings) p (x)";

int migrate_access_probe(struct migrate *m, int64_t *hash, struct err *err)
{
    if (migrate_sql_run(&m->source, err, "%s", probe_sql))
        return err->code;
    *hash = migrate_sql_number(&m->source, 0, 0);
    return 0;
}

/* ---- comparing results ---- */

static const char *make_key(const struct migrate_sql *s, int row, struct arena *arena)
{
    const char *key = "";
    for (int column = 0; column < PQnfields(s->result); column++)
        key = arena_printf(arena, "%s%s\n", key, migrate_sql_text(s, row, column));
    return key;
}

/* Adds a loss for each row of the result of `s` that the result of `other` lacks. A row has the
 * name of an object of that kind, and a phrase about it. */
static void add_surplus(struct loss_gate *gate, const char *kind, const struct migrate_sql *s,
                        const struct migrate_sql *other, struct arena *arena)
{
    struct hashmap others;
    hashmap_init(&others);
    for (int row = 0; row < PQntuples(other->result); row++) {
        const char *key = make_key(other, row, arena);
        hashmap_put(&others, key, strlen(key), gate);
    }

    for (int row = 0; row < PQntuples(s->result); row++) {
        const char *key = make_key(s, row, arena);
        if (!hashmap_get(&others, key, strlen(key)))
            loss_gate_add(gate, "a limit on %s \"%s\", which %s only in %s", kind,
                          migrate_sql_text(s, row, 0), migrate_sql_text(s, row, 1), s->server);
    }
    hashmap_done(&others);
}

/* ---- roles that the import does not manage ---- */

/* Returns the roles to compare, and those of them whose members are compared too. */
static const char earlier_roles_sql[] =
    "SELECT names, names FROM (SELECT ARRAY(SELECT name FROM cairn_import.roles"
    " WHERE NOT is_created)) r (names)";
static const char returning_roles_sql[] =
    "WITH RECURSIVE d AS (SELECT oid, true AS has_owners, '{}'::name[] AS recorded"
    " FROM pg_database"
    " WHERE datname = current_database())," MIGRATE_USED_ROLES
    "SELECT ARRAY(SELECT rolname FROM used JOIN pg_roles USING (oid)"
    " WHERE rolname !~ '^pg_'), '{}'";

/* Lists what the roles may do, each with a text that must be equal too. A superuser may do
 * anything, so it has one row. The arguments are the two lists of names, and the expression of a
 * password. */
#define ABILITIES_SQL                                                                              \
    "WITH d AS (SELECT %s::name[] AS names, %s::name[] AS groups) SELECT rolname, ability, detail" \
    " FROM d, pg_roles r, LATERAL (SELECT %s) p (secret),"                                         \
    " LATERAL (VALUES (true, 'is a superuser', ''),"                                               \
    " (rolcreatedb, 'has CREATEDB', ''),"                                                          \
    " (rolcreaterole, 'has CREATEROLE', ''),"                                                      \
    " (rolreplication, 'has REPLICATION', ''),"                                                    \
    " (rolbypassrls, 'has BYPASSRLS', ''),"                                                        \
    " (rolcanlogin, concat('can log in', ' until ' || nullif(rolvaliduntil, 'infinity'),"          \
    " ' with the connection limit ' || nullif(rolconnlimit, -1)), ''), (rolcanlogin"               \
    " AND secret IS NOT NULL, 'has a password of its own',"                                        \
    " md5(secret))) a (holds, ability, detail)"                                                    \
    " WHERE rolname = ANY (names) AND holds AND rolsuper = (ability = 'is a superuser')"           \
    " UNION SELECT r.rolname, format(ability, g.rolname), '' FROM d, pg_auth_members m"            \
    " JOIN pg_roles r ON r.oid = member JOIN pg_roles g ON g.oid = roleid,"                        \
    " LATERAL (VALUES (admin_option, 'administers %%I'),"                                          \
    " (coalesce((to_jsonb(m)->'inherit_option')::boolean, r.rolinherit),"                          \
    " 'has the rights of %%I'), (coalesce((to_jsonb(m)->'set_option')::boolean, true),"            \
    " 'can become %%I')) a (holds, ability)"                                                       \
    " WHERE holds AND NOT r.rolsuper AND (r.rolname = ANY (names) OR g.rolname = ANY (groups))"    \
    " ORDER BY 1, 2"

/* Leaves the abilities in the results of both servers. */
static int read_abilities(struct migrate *m, struct arena *arena, struct err *err)
{
    struct migrate_sql *t = &m->target;
    struct migrate_sql *postgresql = m->is_reverse ? t : &m->source;
    struct migrate_sql *cairn = m->is_reverse ? &m->source : t;
    if (migrate_sql_run(t, err, "%s", m->is_reverse ? returning_roles_sql : earlier_roles_sql))
        return err->code;
    const char *names = migrate_sql_quote(migrate_sql_text(t, 0, 0), '\'', arena);
    const char *groups = migrate_sql_quote(migrate_sql_text(t, 0, 1), '\'', arena);

    if (migrate_sql_run(postgresql, err, "SELECT has_table_privilege('pg_authid', 'SELECT')"))
        return err->code;

    /* A password that cannot be read counts as different from Cairn's. */
    const char *secret = "(SELECT rolpassword FROM pg_authid WHERE oid = r.oid)";
    bool may_read_passwords = migrate_sql_is_true(postgresql, 0, 0);
    if (migrate_sql_run(postgresql, err, ABILITIES_SQL, names, groups,
                        may_read_passwords ? secret : "NULL::text"))
        return err->code;

    /* Only version 18 shows the options of a membership. */
    return migrate_sql_run(cairn, err, "SET LOCAL postgresql_version = 18;" ABILITIES_SQL, names,
                           groups, secret);
}

static int compare_roles(struct migrate *m, struct loss_gate *gate, struct arena *arena,
                         struct err *err)
{
    if (read_abilities(m, arena, err))
        return err->code;
    add_surplus(gate, "role", &m->target, &m->source, arena);
    return 0;
}

/* ---- login rules ---- */

/* Lists the logins that the server's rules restrict more than Cairn's default rules, which ask for
 * a password from any address. Whether only clients on the same machine can reach Cairn goes
 * between the two parts of this query. Otherwise, rules for the loopback address restrict too. */
static const char restricted_logins_sql[] =
    "SELECT rolname, 'is restricted by login rules' FROM pg_roles r LEFT JOIN"
    " LATERAL (SELECT auth_method IN ('trust', 'password', 'md5', 'scram-sha-256',"
    " 'peer-or-scram') AND concat(options) !~ 'clientcert' AS is_plain, address = 'all'"
    " OR netmask IN ('0.0.0.0', '::') AS is_anywhere, address IN ('127.0.0.1', '::1',"
    " 'localhost', 'samehost') AS is_loopback FROM pg_hba_file_rules"
    " WHERE type <> 'local' AND error IS NULL AND EXISTS (SELECT FROM unnest(database) e"
    " WHERE CASE WHEN e ~ '^/' THEN current_database() ~ substr(e, 2)"
    " WHEN e = 'sameuser' THEN rolname = current_database()"
    " WHEN e = 'samerole' THEN pg_has_role(r.oid, to_regrole(quote_ident(current_database())),"
    " 'MEMBER') ELSE e IN ('all', current_database()) END) AND EXISTS (SELECT"
    " FROM unnest(user_name) e"
    " WHERE CASE WHEN e ~ '^/' THEN rolname ~ substr(e, 2)"
    " WHEN e ~ '^[+]' THEN pg_has_role(r.oid, to_regrole(quote_ident(substr(e, 2))), 'MEMBER')"
    " ELSE e IN ('all', rolname) END)) h ON true"
    " WHERE rolcanlogin AND NOT rolsuper AND has_database_privilege(r.oid, current_database(),"
    " 'CONNECT') GROUP BY 1 HAVING bool_and(is_plain) IS NOT TRUE OR NOT (bool_and(is_loopback) "
    "AND ";
static const char restricted_logins_tail_sql[] =
    ") AND bool_or(is_anywhere) IS NOT TRUE ORDER BY 1";

static const char is_local_sql[] =
    "SELECT bool_and(node->>'sql' ~ '^(127[.][0-9.]+|localhost|[[]::1]):')"
    " FROM jsonb_array_elements(cairn_status()::jsonb->'nodes') node";

/* Addresses and identities change with a move, so only the operator can write the new rules. */
static int compare_login_rules(struct migrate *m, struct loss_gate *gate, struct arena *arena,
                               struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(s, err,
                        "SELECT has_table_privilege('pg_hba_file_rules', 'SELECT')"
                        " AND has_function_privilege('pg_hba_file_rules()', 'EXECUTE')"))
        return err->code;
    bool is_readable = migrate_sql_is_true(s, 0, 0);

    if (migrate_sql_run(&m->target, err, "%s", is_local_sql))
        return err->code;
    bool is_local = migrate_sql_is_true(&m->target, 0, 0);
    const char *sql = arena_printf(arena, "%s%s%s", restricted_logins_sql,
                                   is_local ? "true" : "false", restricted_logins_tail_sql);
    if (migrate_sql_run(&m->target, err, "%s", sql))
        return err->code;

    /* Rules that restrict any login show that the operator has considered the source's. */
    if (!is_readable) {
        if (!is_local && !PQntuples(m->target.result))
            loss_gate_add(gate, "any restrictions in pg_hba.conf, which the source's user may not "
                                "read; Cairn admits every role with its password from any address");
        return 0;
    }

    if (migrate_sql_run(s, err, "%s", sql))
        return err->code;
    add_surplus(gate, "role", s, &m->target, arena);
    return 0;
}

/* ---- restrictions of the database ---- */

/* Lists the restrictions that neither a dump nor migrate_roles.c copies. The arguments are a name
 * for the database, whether a read-only default counts, and whether roles and privileges do. It
 * skips the parts of information_schema that a new PostgreSQL database already hides. */
#define RESTRICTIONS_SQL                                                                           \
    "WITH s AS (SELECT option_name AS name, option_value AS value FROM pg_db_role_setting"         \
    " JOIN pg_database d ON d.oid = setdatabase, pg_options_to_table(setconfig)"                   \
    " WHERE datname = current_database() AND setrole = 0) SELECT %s, phrase FROM ("                \
    " SELECT 'is read-only by default', false FROM s WHERE %s"                                     \
    " AND CASE name WHEN 'default_transaction_read_only' THEN value::boolean END"                  \
    " UNION ALL SELECT format('defaults to %%s transactions', met), false FROM pg_settings g,"     \
    " coalesce((SELECT lower(value) FROM s WHERE s.name = g.name), reset_val) level,"              \
    " unnest(ARRAY['repeatable read', 'serializable']) met"                                        \
    " WHERE g.name = 'default_transaction_isolation' AND level IN (met, 'serializable')"           \
    " UNION ALL SELECT format('sets %%s to %%s', name, value), true FROM s"                        \
    " WHERE name IN ('role', 'session_authorization') AND value <> 'none'"                         \
    " UNION ALL SELECT 'hides information_schema', true"                                           \
    " WHERE NOT has_schema_privilege('public', 'information_schema', 'USAGE')"                     \
    " UNION ALL SELECT 'hides information_schema.' || relname, true FROM pg_class"                 \
    " WHERE relnamespace = 'information_schema'::regnamespace AND relkind IN ('r', 'v')"           \
    " AND relname !~ '^(_pg|sql_parts$|transforms$)'"                                              \
    " AND NOT has_table_privilege('public', oid, 'SELECT')) p (phrase, concerns_roles)"            \
    " WHERE %s OR NOT concerns_roles ORDER BY 2"

static int compare_restrictions(struct migrate *m, struct loss_gate *gate, struct arena *arena,
                                struct err *err)
{
    /* The pause itself makes the source read-only. */
    const char *is_open = m->source_state == MIGRATE_OPEN ? "true" : "false";
    const char *has_owners = m->omits_owners ? "false" : "true";
    const char *name = migrate_sql_quote(PQdb(m->target.conn), '\'', arena);
    if (migrate_sql_run(&m->source, err, RESTRICTIONS_SQL, name, is_open, has_owners) ||
        migrate_sql_run(&m->target, err, RESTRICTIONS_SQL, name, "true", has_owners))
        return err->code;
    add_surplus(gate, "database", &m->source, &m->target, arena);
    return 0;
}

int migrate_access_check(struct migrate *m, struct err *err)
{
    struct loss_gate gate = {.is_accepted = m->options->accepts_loss};
    const char *lost = buf_text(&m->lost_settings);
    for (size_t at = 0; at < m->lost_settings.len; at += strlen(lost + at) + 1)
        loss_gate_add(&gate, "%s, which Cairn does not support", lost + at);

    struct arena arena;
    arena_init(&arena, NULL);
    int rc = m->omits_owners ? 0 : compare_roles(m, &gate, &arena, err);
    if (!rc && !m->omits_owners && !m->is_reverse)
        rc = compare_login_rules(m, &gate, &arena, err);
    if (!rc && !m->is_reverse)
        rc = compare_restrictions(m, &gate, &arena, err);
    if (!rc && loss_gate_pass(&gate, err))
        rc = err_detail(
            err, "To keep a limit, set it in %s with ALTER ROLE, ALTER DATABASE or REVOKE%s.",
            m->target.server, m->is_reverse ? "" : ", or with \"cairnctl rules set\"");
    loss_gate_done(&gate);
    arena_done(&arena);
    return rc;
}
