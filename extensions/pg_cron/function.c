/* function.c: the functions of the schema cron. They check the caller's rights, and then write to
 * cron.job as its owner. */
#include <inttypes.h>
#include <stdlib.h>

#include "extensions/pg_cron/client.h"
#include "extensions/pg_cron/quota.h"
#include "extensions/pg_cron/run.h"
#include "extensions/pg_cron/schedule.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/database_template.h"
#include "planner/catalog/role.h"
#include "planner/catalog/routine.h"
#include "server/routine/native.h"
#include "server/session/session_role.h"

/* These are the arguments of alter_job and schedule_in_database, in their order. */
enum argument { ARG_JOB, ARG_SCHEDULE, ARG_COMMAND, ARG_DATABASE, ARG_USERNAME, ARG_ACTIVE, ARGS };

static const char *const columns[ARGS] = {"jobname",  "schedule", "command",
                                          "database", "username", "active"};

native_fn cron_native_schedule, cron_native_schedule_named, cron_native_alter_job,
    cron_native_unschedule, cron_native_unschedule_named;

/* ---- checks ---- */

/* Stores the call's arguments as texts or NULL, beginning at args[first]. */
static int read_arguments(struct native_call *call, uint32_t first, const char **args,
                          struct err *err)
{
    for (uint32_t i = 0; i < call->n_args; i++) {
        const struct datum *value = native_arg(call, i);
        uint32_t type = call->frame->routine->object->function->params[i].type;
        if (value->null)
            continue;
        if (type == TYPE_BOOL)
            args[first + i] = value->u.b ? "t" : "f";
        else if (type == TYPE_INT8)
            args[first + i] = arena_printf(&call->arena, "%" PRId64, value->u.i64);
        else if (value->u.bytes.len <= CRON_TEXT_BYTES_MAX)
            args[first + i] = native_text_arg(call, i);
        else
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the job's %s is longer than 1 MB",
                           columns[first + i]);
    }
    return 0;
}

static int check_present(const char *value, const char *name, struct err *err)
{
    return value ? 0 : err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "%s can not be NULL", name);
}

static int check_schedule(const char *text, struct err *err)
{
    struct cron_schedule schedule;
    if (cron_schedule_parse(text, &schedule))
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid schedule: %s", text);
    return err_hint(err, "Use cron format (e.g. 5 4 * * *), or interval format '[1-59] seconds'");
}

/* Checks that the role can run jobs, also in `database_name` unless that is NULL. */
static int check_owner(const struct session *s, const char *username, const char *database_name,
                       struct err *err)
{
    struct catalog_view shared = s->view;
    shared.db_oid = 0;
    const struct cat_object *role = catalog_view_named(&shared, CLASS_ROLE, 0, username);
    if (!role || !role->role)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", username);
    if (!role->role->login) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "role \"%s\" can not log in", username);
        return err_detail(err, "Jobs may only be run by roles that have the LOGIN attribute.");
    }
    const struct cat_object *database =
        database_name ? database_named(&shared, database_name) : NULL;
    if (database_name && !database)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist",
                       database_name);
    if (database && !acl_allows(&s->view, role->oid, ACL_OF_DATABASE, database->oid, ACL_CONNECT))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "User %s does not have CONNECT privilege on %s", username, database_name);
    return cron_run_check_superuser(s, role->oid, err);
}

/* ---- writing ---- */

static const struct cat_object *find_table(const struct session *s)
{
    return catalog_view_named(&s->view, CLASS_RELATION, catalog_view_namespace(&s->view, "cron"),
                              "job");
}

/* A trigger would run as the table's owner, although the privilege TRIGGER can create it. Only
 * the owner can enable it always. */
static int check_triggers(struct native_call *call, struct err *err)
{
    const struct session *s = call->frame->s;
    struct sink sink = {0};
    /* The lock waits for a trigger that is being created, and keeps later ones out. */
    if (run_text(call->frame, "LOCK cron.job IN ROW EXCLUSIVE MODE", &sink, err))
        return err->code;
    const struct cat_object *table = find_table(s), *child = NULL;
    for (uint64_t at = 0;
         table && (child = catalog_view_next_attached(&s->view, table->oid, &at));) {
        if (!child->trigger || child->trigger->enabled != 'O')
            continue;
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                "trigger \"%s\" would run as the owner of cron.job", child->name);
        return err_hint(err, "The owner must drop the trigger, or approve it with ALTER TABLE "
                             "cron.job ENABLE ALWAYS TRIGGER.");
    }
    return 0;
}

/* Runs a statement as the owner of cron.job, and frees it. Sets *out to the first column of its
 * first row, or to NULL. */
static int run_as_table_owner(struct native_call *call, struct buf *take_sql, const char **out,
                              struct err *err)
{
    struct session *s = call->frame->s;
    const struct cat_object *table = find_table(s);
    struct sink sink = {0};
    uint32_t acting = session_act_as(s, table ? table->owner : s->role_oid);
    int rc = check_triggers(call, err);
    if (!rc)
        rc = run_text(call->frame, buf_text(take_sql), &sink, err);
    (void)session_act_as(s, acting);
    buf_done(take_sql);
    *out = NULL;
    return rc || !sink.first.values ? rc
                                    : native_read(call, &sink.first, 0, &call->arena, out, err);
}

/* Only a role that could do so in the table itself may change the jobs of others. */
static void put_own_jobs(struct buf *sql, const struct session *s, uint32_t privilege)
{
    const struct cat_object *table = find_table(s);
    bool sees_all = role_is_superuser(&s->view, s->role_oid) ||
                    role_attributes(&s->view, s->role_oid)->bypass_rls;
    if (!sees_all || !table ||
        !acl_allows(&s->view, s->role_oid, ACL_OF_TABLE, table->oid, privilege))
        cron_put_literal(sql, " AND username = ", s->role);
}

/* A job that replaces another needs no room. */
static int check_quota(struct native_call *call, const char *job_name, struct err *err)
{
    struct session *s = call->frame->s;
    if (role_is_superuser(&s->view, s->role_oid))
        return 0;

    int64_t limit = cron_setting_number(s->node, "cron.max_jobs_per_role");
    const char *count = NULL;
    struct buf sql = {0};
    cron_put_literal(&sql, "SELECT count(*) FROM cron.job WHERE username = ", s->role);
    cron_put_literal(&sql, " HAVING bool_or(jobname = ", job_name);
    buf_put_text(&sql, ") IS NOT TRUE");
    int rc = run_as_table_owner(call, &sql, &count, err);
    if (rc || !count)
        return rc;

    int64_t job_count = strtoll(count, NULL, 10);
    return job_count >= limit ? cron_quota_refuse(s->role, job_count, err)
                              : cron_quota_check_at_commit(s, limit, err);
}

static int schedule_job(struct native_call *call, const char **args, struct err *err)
{
    const struct session *s = call->frame->s;
    bool sets_active = args[ARG_ACTIVE];
    if (check_present(args[ARG_SCHEDULE], "schedule", err) ||
        check_present(args[ARG_COMMAND], "command", err) || check_schedule(args[ARG_SCHEDULE], err))
        return err->code;
    if (args[ARG_USERNAME] && !role_is_superuser(&s->view, s->role_oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "must be superuser to create a job for another role");
    args[ARG_USERNAME] = args[ARG_USERNAME] ? args[ARG_USERNAME] : s->role;
    args[ARG_DATABASE] = args[ARG_DATABASE] ? args[ARG_DATABASE] : s->database;
    args[ARG_ACTIVE] = sets_active ? args[ARG_ACTIVE] : "t";
    if (check_owner(s, args[ARG_USERNAME], args[ARG_DATABASE], err) ||
        check_quota(call, args[ARG_JOB], err))
        return err->code;
    struct buf sql = {0};
    const char *id = NULL;
    buf_put_text(&sql,
                 "INSERT INTO cron.job (jobname, schedule, command, database, username, active)");
    for (int i = 0; i < ARGS; i++)
        cron_put_literal(&sql, i ? ", " : " VALUES (", args[i]);
    buf_put_text(&sql,
                 ") ON CONFLICT (jobname, username) DO UPDATE SET schedule = excluded.schedule,"
                 " command = excluded.command, database = excluded.database RETURNING jobid");
    if (run_as_table_owner(call, &sql, &id, err))
        return err->code;
    struct datum result = datum_i64(id ? strtoll(id, NULL, 10) : 0);
    result.null = !id; /* A trigger has skipped the row. */
    return native_return_value(call, &result, err);
}

int cron_native_schedule(struct native_call *call, struct err *err)
{
    const char *args[ARGS] = {NULL};
    if (read_arguments(call, ARG_SCHEDULE, args, err))
        return err->code;
    return schedule_job(call, args, err);
}

int cron_native_schedule_named(struct native_call *call, struct err *err)
{
    const char *args[ARGS] = {NULL};
    if (read_arguments(call, ARG_JOB, args, err) || check_present(args[ARG_JOB], "job_name", err))
        return err->code;
    return schedule_job(call, args, err);
}

int cron_native_alter_job(struct native_call *call, struct err *err)
{
    const struct session *s = call->frame->s;
    const char *args[ARGS] = {NULL}, *owner = NULL;
    if (read_arguments(call, ARG_JOB, args, err) || check_present(args[ARG_JOB], "job_id", err) ||
        (args[ARG_SCHEDULE] && check_schedule(args[ARG_SCHEDULE], err)))
        return err->code;
    if (args[ARG_USERNAME] && !role_is_superuser(&s->view, s->role_oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to alter username");
    struct buf sql = {0};
    for (int i = ARG_SCHEDULE; i < ARGS; i++) {
        if (!args[i])
            continue;
        buf_printf(&sql, "%s %s", sql.len ? "," : "UPDATE cron.job SET", columns[i]);
        cron_put_literal(&sql, " = ", args[i]);
    }
    if (!sql.len) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "no updates specified");
        return err_hint(err, "You must specify at least one job attribute to change when calling "
                             "alter_job");
    }
    cron_put_literal(&sql, " WHERE jobid = ", args[ARG_JOB]);
    put_own_jobs(&sql, s, ACL_UPDATE);
    buf_put_text(&sql, " RETURNING username");
    if (run_as_table_owner(call, &sql, &owner, err))
        return err->code;
    if (!owner)
        return err_set(err, ERR_UNDEFINED_OBJECT, "Job %s does not exist or you don't own it",
                       args[ARG_JOB]);
    if (!args[ARG_USERNAME] && !args[ARG_DATABASE])
        return 0;
    return check_owner(s, owner, args[ARG_DATABASE], err);
}

static int unschedule_job(struct native_call *call, bool is_named, struct err *err)
{
    const char *args[ARGS] = {NULL}, *id = NULL, *quote = is_named ? "'" : "";
    struct buf sql = {0};
    if (read_arguments(call, ARG_JOB, args, err) || check_present(args[ARG_JOB], "job_name", err))
        return err->code;
    buf_printf(&sql, "DELETE FROM cron.job WHERE %s", is_named ? "jobname" : "jobid");
    cron_put_literal(&sql, " = ", args[ARG_JOB]);
    if (is_named)
        cron_put_literal(&sql, " AND username = ", call->frame->s->role);
    else
        put_own_jobs(&sql, call->frame->s, ACL_DELETE);
    buf_put_text(&sql, " RETURNING jobid");
    if (run_as_table_owner(call, &sql, &id, err))
        return err->code;
    if (!id)
        return err_set(err, ERR_UNDEFINED_OBJECT, "could not find valid entry for job %s%s%s",
                       quote, args[ARG_JOB], quote);
    struct datum is_removed = {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = true};
    return native_return_value(call, &is_removed, err);
}

int cron_native_unschedule(struct native_call *call, struct err *err)
{
    return unschedule_job(call, false, err);
}

int cron_native_unschedule_named(struct native_call *call, struct err *err)
{
    return unschedule_job(call, true, err);
}
