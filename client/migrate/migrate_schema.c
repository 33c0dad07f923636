/* migrate_schema.c: creates the source's objects in the target. */
#include <stdlib.h>

#include "client/migrate/migrate_int.h"

/* The IDs in cairn_import.deferred are ordered by stage, and each stage has this many. */
enum { STAGE_IDS = 100000000 };

/* Primary keys are not deferred, because adding one rewrites the table. */
static enum migrate_stage get_stage(const struct migrate *m, const struct migrate_object *o)
{
    if (strcmp(o->kind, "CONSTRAINT") == 0)
        return strstr(o->sql, " PRIMARY KEY (") ? MIGRATE_BEFORE_COPY : MIGRATE_INDEXES;
    if (strcmp(o->kind, "INDEX") == 0)
        return MIGRATE_INDEXES;
    if (m->id && strcmp(o->kind, "TABLE ATTACH") == 0)
        return MIGRATE_ATTACH;
    return strstr(o->kind, "INDEX") || strstr(o->kind, " CONSTRAINT") ? MIGRATE_LAST
                                                                      : MIGRATE_BEFORE_COPY;
}

static void inherit_from_dependencies(struct migrate *m, struct migrate_object *o)
{
    char *end;
    uint64_t id;
    o->stage = get_stage(m, o);
    for (const char *at = o->dependencies; (id = strtoul(at, &end, 10)); at = end) {
        const struct migrate_object *needed = intmap_get(&m->objects, id);
        if (!needed)
            continue;
        if (needed->stage > o->stage)
            o->stage = needed->stage;
        if (!o->cause)
            o->cause = needed->cause;
    }
}

static int try_object(struct migrate *m, struct migrate_object *o, struct err *err)
{
    if (o->cause) {
        o->cause->dependent_count++;
    } else if (migrate_sql_run(&m->target, err, "%s RELEASE trial; SAVEPOINT trial", o->sql)) {
        if (migrate_sql_is_transient(err->code))
            return err->code;
        o->cause = o;
        o->failure = arena_strdup(&m->arena, err->message);
        if (migrate_sql_run(&m->target, err, "ROLLBACK TO trial"))
            return err->code;
    }
    if (o->cause && o->relation)
        intmap_put(&m->skipped, o->relation, m);
    return 0;
}

int migrate_schema_try(struct migrate *m, struct err *err)
{
    if (migrate_sql_run(&m->target, err, "BEGIN") ||
        migrate_roles_copy(m, MIGRATE_ROLES_REPORT, err) ||
        migrate_sql_run(&m->target, err, "SAVEPOINT trial"))
        return err->code;
    for (enum migrate_stage stage = MIGRATE_BEFORE_COPY; stage <= MIGRATE_LAST; stage++) {
        for (size_t i = 0; i < m->objects.count; i++) {
            struct migrate_object *o = m->objects.entries[i].value;
            if (o->stage < stage)
                continue;
            inherit_from_dependencies(m, o);
            if (o->stage == stage && try_object(m, o, err))
                return err->code;
        }
    }
    return migrate_sql_run(&m->target, err, "ROLLBACK");
}

static int defer(struct migrate *m, enum migrate_stage stage, const char *name, const char *sql,
                 struct err *err)
{
    int first = (int)stage * STAGE_IDS;
    return migrate_sql_run(
        &m->target, err,
        "INSERT INTO cairn_import.deferred SELECT greatest(max(id) + 1, %d), %s, %s"
        " FROM cairn_import.deferred WHERE id < %d",
        first, migrate_sql_quote(name, '\'', &m->dump_arena),
        migrate_sql_quote(sql, '\'', &m->dump_arena), first + STAGE_IDS);
}

/* The source checked these constraints when each row was written, and they may not hold for the
 * rows now. They are added after the copy, and stay NOT VALID in that case. */
static int defer_unstable_checks(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(
            s, err,
            "SELECT t::oid, conname, format('ALTER TABLE %%s DROP CONSTRAINT %%I', t, conname),"
            " format('DO %%L; COMMENT ON CONSTRAINT %%I ON %%s IS %%L;', format('BEGIN %%1$s;"
            " EXCEPTION WHEN check_violation THEN %%1$s NOT VALID; END',"
            " format('ALTER TABLE %%s ADD CONSTRAINT %%I %%s', t, conname, "
            "pg_get_constraintdef(oid))),"
            " conname, t, obj_description(oid, 'pg_constraint'))"
            " FROM (SELECT oid, conname, conrelid::regclass t" MIGRATE_UNSTABLE_CHECKS
            "AND convalidated AND coninhcount = 0 AND conrelid IN (SELECT "
            "oid" MIGRATE_USER_RELATIONS ")) k"))
        return err->code;
    for (int i = 0; i < PQntuples(s->result); i++)
        if (!intmap_get(&m->skipped, (uint64_t)migrate_sql_number(s, i, 0)) &&
            (migrate_sql_run(&m->target, err, "%s", migrate_sql_text(s, i, 2)) ||
             defer(m, MIGRATE_LAST, migrate_sql_text(s, i, 1), migrate_sql_text(s, i, 3), err)))
            return err->code;
    return 0;
}

/* Without a restrictive policy, the permissive ones would show more rows than they do on the
 * source. One that admits no row takes its place. */
static int replace_restriction(struct migrate *m, const struct migrate_object *o, struct err *err)
{
    const char *end = strcmp(o->kind, "POLICY") == 0 ? strstr(o->sql, " AS RESTRICTIVE") : NULL;
    if (!end)
        return 0;

    int rc = migrate_sql_run(&m->target, err,
                             "SAVEPOINT policy; %.*s AS RESTRICTIVE USING (false); RELEASE policy",
                             (int)(end - o->sql), o->sql);
    if (rc == ERR_UNDEFINED_TABLE) /* The table is left out too. */
        return migrate_sql_run(&m->target, err, "ROLLBACK TO policy; RELEASE policy");
    if (!rc)
        migrate_print("note", "The restrictive policy %s hides all rows until you replace it.",
                      o->name);
    return rc;
}

static int create_object(struct migrate *m, const struct migrate_object *o, struct err *err)
{
    struct migrate_sql *s = &m->target;
    if (o->cause) {
        migrate_print("skipped", "%s %s", o->kind, o->name);
        return o->relation ? migrate_sql_run(s, err, "INSERT INTO cairn_import.skipped VALUES (%u)",
                                             o->relation)
                           : replace_restriction(m, o, err);
    }
    return o->stage == MIGRATE_BEFORE_COPY ? migrate_sql_run(s, err, "%s", o->sql)
                                           : defer(m, o->stage, o->name, o->sql, err);
}

/* Returns statements that revoke what the user's default privileges add, and that grant it again.
 */
static const char default_privileges_sql[] =
    "SELECT string_agg(format('%s REVOKE %s FROM %s;', head, what, who), ''),"
    " string_agg(format('%s GRANT %s TO %s%s;', head, what, who, CASE"
    " WHEN is_grantable THEN ' WITH GRANT OPTION' END), '') FROM pg_default_acl"
    " JOIN pg_roles r ON r.oid = defaclrole, aclexplode(defaclacl),"
    " concat('ALTER DEFAULT PRIVILEGES', ' IN SCHEMA ' || nullif(defaclnamespace,"
    " 0)::regnamespace::text) head, concat(privilege_type, ' ON ', CASE defaclobjtype"
    " WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' WHEN 'f' THEN 'FUNCTIONS'"
    " WHEN 'T' THEN 'TYPES' ELSE 'SCHEMAS' END) what, coalesce(nullif(grantee, 0)::regrole::text,"
    " 'PUBLIC') who"
    " WHERE rolname = current_user AND grantee <> defaclrole AND defaclobjtype <> 'L'"
    " AND NOT (grantee = 0 AND defaclnamespace = 0 AND defaclobjtype IN ('f', 'T'))";

/* The import's user creates all objects, so its default privileges would be added to theirs. */
static int suspend_default_privileges(struct migrate *m, const char **resumption, struct err *err)
{
    struct migrate_sql *s = &m->target;
    if (migrate_sql_run(s, err, "%s", default_privileges_sql))
        return err->code;
    *resumption = arena_strdup(&m->dump_arena, migrate_sql_text(s, 0, 1));
    return migrate_sql_run(s, err, "%s", migrate_sql_text(s, 0, 0));
}

/* Without its owner and privileges, such a routine would run as a superuser for every login. */
static int close_definer_routines(struct migrate *m, struct err *err)
{
    return migrate_sql_run(
        &m->target, err,
        "DO $$ DECLARE r regprocedure; BEGIN FOR r IN SELECT oid FROM pg_proc p WHERE prosecdef"
        " AND oid >= 16384 AND NOT EXISTS (SELECT FROM pg_depend"
        " WHERE classid = p.tableoid AND objid = p.oid AND deptype = 'e')"
        " LOOP EXECUTE format('REVOKE ALL ON ROUTINE %%s FROM PUBLIC', r); END LOOP; END $$");
}

int migrate_schema_add(struct migrate *m, struct err *err)
{
    const char *resumption = "";
    if (!m->omits_owners && suspend_default_privileges(m, &resumption, err))
        return err->code;
    for (size_t i = 0; i < m->objects.count; i++) {
        struct migrate_object *o = m->objects.entries[i].value;
        if (o->is_known)
            continue;
        inherit_from_dependencies(m, o);
        if (create_object(m, o, err))
            return err_detail(err, "%s %s could not be created.", o->kind, o->name);
    }
    if (m->omits_owners && !m->is_reverse && close_definer_routines(m, err))
        return err->code;
    if (migrate_additions_record(m, err) || migrate_fence_close_target(m, err))
        return err->code;
    return migrate_sql_run(&m->target, err, "%s", resumption);
}

int migrate_schema_begin(struct migrate *m, struct err *err)
{
    return migrate_sql_run(
        &m->target, err,
        "BEGIN; CREATE SCHEMA cairn_import;"
        "CREATE TABLE cairn_import.state (id uuid PRIMARY KEY, schema_hash bigint,"
        " applied_lsn bigint, omits_owners boolean, is_finished boolean);"
        "CREATE TABLE cairn_import.copied (relation bigint PRIMARY KEY, lsn bigint);"
        "CREATE TABLE cairn_import.skipped (relation bigint);"
        "CREATE TABLE cairn_import.deferred (id int PRIMARY KEY, name text, statements text);"
        "INSERT INTO cairn_import.state VALUES (gen_random_uuid(), %" PRId64
        ", 0, '%d', false) RETURNING id",
        m->schema_hash, m->omits_owners);
}

int migrate_schema_create(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->target;
    migrate_print("schema", "Creating the tables and other objects.");
    if (migrate_schema_begin(m, err))
        return err->code;
    const char *id = arena_strdup(&m->arena, migrate_sql_text(s, 0, 0));
    if (m->postgresql_version >= 160000 &&
        migrate_sql_run(s, err, "ALTER DATABASE %s SET cairn.postgresql_version = 18",
                        migrate_sql_quote(PQdb(s->conn), '"', &m->arena)))
        return err->code;
    if (migrate_roles_copy(m, MIGRATE_ROLES_SCHEMA, err) || migrate_schema_add(m, err) ||
        defer_unstable_checks(m, err))
        return err->code;
    if (migrate_sql_run(s, err, "COMMIT"))
        return err->code;
    m->id = id;
    return 0;
}

int migrate_schema_complete(struct migrate *m, struct err *err)
{
    struct migrate_sql *s = &m->target;
    while (
        !migrate_sql_run(s, err,
                         "SELECT id, name, statements, (SELECT count(*) FROM "
                         "cairn_import.deferred) FROM cairn_import.deferred ORDER BY id LIMIT 1")) {
        if (!PQntuples(s->result))
            return 0;
        migrate_print("index", "%s %s (%s left).",
                      strstr(migrate_sql_text(s, 0, 2), " ATTACH PARTITION ") ? "Attaching"
                                                                              : "Creating",
                      migrate_sql_text(s, 0, 1), migrate_sql_text(s, 0, 3));
        if (migrate_sql_run(s, err, "%s %s DELETE FROM cairn_import.deferred WHERE id = %s",
                            m->search_path_sql, migrate_sql_text(s, 0, 2),
                            migrate_sql_text(s, 0, 0)))
            break;
    }
    return err->code;
}
