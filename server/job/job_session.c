/* job_session.c: the sessions of background runners and workers.
 *
 * A job's settings are stored as pairs of a name and a value, each ended by a zero byte, so that
 * another version of the server can read them.
 */
#include "server/catalog/node_catalog.h"
#include "server/job/job_int.h"
#include "server/session/session_admission.h"
#include "server/session/session_role.h"

static void ignore_parameter(struct session_client *c, const char *name, const char *value)
{
}

static void ignore_tag(struct session_client *c, const char *tag)
{
}

static void pass_notice(struct session_client *c, const struct err *err, const char *severity)
{
    struct session *parent = container_of(c, struct job_session, client)->parent;
    if (parent)
        parent->client->ops->error(parent->client, err, severity);
}

static uint64_t mark_output(struct session_client *c)
{
    return 0;
}

static bool rewind_output(struct session_client *c, uint64_t mark)
{
    return true;
}

/* There is no connection to close. Canceling the task ends the session. */
static void ignore_terminate(struct session_client *c)
{
}

static const struct session_client_ops client_ops = {.parameter = ignore_parameter,
                                                     .complete = ignore_tag,
                                                     .error = pass_notice,
                                                     .mark = mark_output,
                                                     .rewind = rewind_output,
                                                     .terminate = ignore_terminate};

/* ---- settings ---- */

static void put_pair(struct buf *out, const char *name, const char *value)
{
    buf_put(out, name, strlen(name) + 1);
    buf_put(out, value, strlen(value) + 1);
}

static void put_setting(const struct session *s, const char *name, struct buf *out)
{
    struct buf value = {0};
    if (session_settings_show(s->settings, name, &value, NULL))
        put_pair(out, name, buf_text(&value));
    buf_done(&value);
}

void job_session_encode_settings(const struct session *s, bool keeps_lock_timeout, struct buf *out)
{
    /* These affect values, so they must not follow the defaults of another node or a later time. */
    static const char *const pinned[] = {
        "bytea_output",  "DateStyle",   "default_text_search_config",  "extra_float_digits",
        "IntervalStyle", "search_path", "standard_conforming_strings", "TimeZone"};
    /* These are about the client's statement, which a background runner outlives. */
    static const char *const lifted[] = {"statement_timeout",   "lock_timeout",
                                         "transaction_timeout", "default_transaction_read_only",
                                         "max_read_staleness",  "detach_jobs"};
    for (enum setting i = 0; i < SETTING_COUNT; i++)
        if (s->settings->source[i] > SETTING_FROM_CLUSTER && setting_info(i)->when <= WHEN_REPORT)
            put_setting(s, setting_info(i)->name, out);
    for (uint32_t i = 0; i < s->settings->n_custom; i++)
        put_setting(s, custom_settings_at(s->settings->custom, i)->name, out);
    for (size_t i = 0; i < sizeof pinned / sizeof *pinned; i++)
        put_setting(s, pinned[i], out);
    for (size_t i = 0; i < sizeof lifted / sizeof *lifted; i++)
        put_pair(out, lifted[i], "0");
    if (keeps_lock_timeout)
        put_setting(s, "lock_timeout", out);
}

static void replace_settings(struct session *s, struct session_settings *settings)
{
    struct session_settings **all[] = {&s->settings, &s->settings_session, &s->settings_start};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        struct session_settings *former = *all[i];
        *all[i] = session_settings_ref(settings);
        session_settings_unref(former);
    }
    s->type_env = settings->env;
}

static int apply_settings(struct session *s, struct buf *pairs, struct err *err)
{
    const char *name = buf_text(pairs), *end = name + pairs->len;
    replace_settings(s, s->node->defaults);
    while (name < end && name + strlen(name) < end) {
        const char *value = name + strlen(name) + 1;
        struct session_settings *next;
        int rc = session_settings_with(s->settings, s->settings, name, value, session_zones(s),
                                       &next, err);
        /* A setting that this version lacks, or that only a node can set, is not the job's. */
        if (rc && rc != ERR_UNDEFINED_OBJECT && rc != ERR_CANT_CHANGE_RUNTIME_PARAM)
            return rc;
        if (!rc) {
            replace_settings(s, next);
            session_settings_unref(next);
        }
        name = value + strlen(value) + 1;
    }
    return 0;
}

/* ---- opening ---- */

/* The history of waits keeps only the text of a statement that has been identified. */
static void show_activity(struct task *task, struct session *s, const char *text, uint64_t query_id)
{
    session_activity_begin(task, s, text, strlen(text));
    s->monitor.query_id = query_id;
    s->monitor.query_number = s->statement_count;
}

static int open_in(struct task *task, struct sql_node *node, uint32_t db_oid,
                   struct job_session *out, struct err *err)
{
    *out = (struct job_session){.client = {&client_ops}};
    return node->jobs->host->open_session(task, node, &out->client, db_oid, &out->s, err);
}

/* Returns `wanted` if that database exists, and otherwise any other. */
static uint32_t choose_database(struct sql_node *node, uint32_t wanted)
{
    uint64_t number, at = 0;
    struct catalog *catalog = node_catalog_get(node->catalog, &number);
    const struct cat_object *db = catalog_find(catalog, wanted);
    while ((!db || db->class_oid != CLASS_DATABASE) && (db = catalog_next(catalog, &at)))
        continue;
    uint32_t oid = db ? db->oid : wanted;
    catalog_unref(catalog);
    return oid;
}

static int become_creator(struct session *s, const struct job_record *record, struct buf *settings,
                          struct err *err)
{
    static const enum progress_command commands[JOB_KIND_COUNT] = {
        [JOB_INDEX] = PROGRESS_CREATE_INDEX_CONCURRENTLY,
        [JOB_REWRITE] = PROGRESS_ALTER_TABLE,
        [JOB_RESHARD] = PROGRESS_ALTER_TABLE,
        [JOB_MOVE] = PROGRESS_ALTER_TABLE};
    const struct cat_object *role = catalog_find(s->view.catalog, record->role_oid);
    if (s->db_oid != record->db_oid)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "the database of the job was dropped");
    if (!role || !role->role)
        return err_set(err, ERR_UNDEFINED_OBJECT, "the role of the job was dropped");
    if (apply_settings(s, settings, err))
        return err->code;
    s->is_background = record->is_internal;
    s->who.login_role_oid = record->role_oid;
    session_share_join(s);
    s->monitor.progress =
        (struct session_progress){commands[record->kind], .table_oid = record->object_oid};
    (void)session_role_follow(s);
    return 0;
}

int job_session_open(struct task *task, struct sql_node *node, const struct job_record *record,
                     struct job_session *out, struct job_ending *ending, struct err *err)
{
    struct buf settings = {0};
    struct err failure;
    int rc = job_store_read(task, node, (struct job_key){JOB_SECTION_SETTINGS, record->id},
                            &settings, err);
    /* A node that was cut off may not know the job's role or database yet. */
    if (!rc && record->resumptions)
        rc = node_catalog_load(task, node, err);
    if (!rc)
        rc = open_in(task, node, choose_database(node, record->db_oid), out, err);
    if (!rc && become_creator(out->s, record, &settings, &failure)) {
        replace_settings(out->s, node->defaults);
        *ending = (struct job_ending){JOB_FAILED, failure};
    }
    if (!rc)
        show_activity(task, out->s, record->description, 0);
    buf_done(&settings);
    return rc;
}

int job_session_open_worker(struct task *task, struct session *parent, struct job_session *out,
                            struct err *err)
{
    if (open_in(task, parent->node, parent->db_oid, out, err))
        return err->code;
    struct session *s = out->s;
    out->parent = parent;
    replace_settings(s, parent->settings);
    s->is_background = parent->is_background;
    s->who = parent->who;
    s->who.usable_sequence = 0;
    session_share_join(s);
    (void)session_role_follow(s);
    show_activity(task, s, parent->statement_text, parent->monitor.query_id);
    return 0;
}

void job_session_close(struct task *task, struct job_session *session)
{
    task_deadline_set(task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
    session->s->node->jobs->host->close_session(task, session->s);
}
