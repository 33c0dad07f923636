/* subscription_view.c: joins the catalog's subscriptions with their stored state. */
#include "server/subscription/subscription_view.h"

#include "server/subscription/subscription.h"
#include "server/subscription/subscription_store.h"

struct entry {
    const struct cat_object *obj;
    struct subscription_control control;
    struct subscription_progress progress;
    struct subscription_status status;
    bool has_tables;
    struct intmap tables;
    struct arena arena;
};

typedef void entry_fn(struct view *v, struct entry *e);

static int read_entry(struct job_txn *t, void *arg, struct err *err)
{
    struct entry *e = arg;
    uint32_t oid = e->obj->oid;
    if (subscription_store_get(t, oid, SUBSCRIPTION_CONTROL, KV_LOCK_NONE, &e->control, err) ||
        subscription_store_get(t, oid, SUBSCRIPTION_PROGRESS, KV_LOCK_NONE, &e->progress, err) ||
        subscription_store_get(t, oid, SUBSCRIPTION_STATUS, KV_LOCK_NONE, &e->status, err))
        return err->code;
    if (e->status.activity.epoch != e->control.epoch)
        e->status.activity = (struct subscription_activity){0};
    return e->has_tables ? subscription_store_get_tables(t, oid, &e->arena, &e->tables, err) : 0;
}

static int add_entry(struct view *v, const struct cat_object *obj, bool has_tables, entry_fn *add,
                     struct err *err)
{
    struct session *s = v->session;
    const struct cat_object *committed = catalog_find(s->view.catalog, obj->oid);
    struct entry e = {obj, .has_tables = has_tables};
    bool is_altered =
        subscription_get_revision(obj) != (committed ? subscription_get_revision(committed) : 0);
    arena_init(&e.arena, &s->account);
    int rc = is_altered ? read_entry(&(struct job_txn){v->task, s->node, session_kv(s)}, &e, err)
                        : job_store_run(v->task, s->node, read_entry, &e, err);
    if (!rc)
        add(v, &e);
    intmap_done(&e.tables);
    arena_done(&e.arena);
    return rc;
}

/* Only pg_subscription_rel, which has the tables, is limited to the current database. */
static int add_all(struct view *v, bool has_tables, entry_fn *add, struct err *err)
{
    const struct catalog_view *view = &v->session->view;
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(view, CLASS_SUBSCRIPTION, &at));)
        if (add_entry(v, obj, has_tables, add, err))
            return err->code;
    for (uint64_t at = 0;
         !has_tables && (obj = catalog_next_of(view->catalog, CLASS_SUBSCRIPTION, &at));)
        if (obj->db_oid != view->db_oid && add_entry(v, obj, false, add, err))
            return err->code;
    return 0;
}

static void set_lsn(struct view *v, struct entry *e, const char *column, uint64_t lsn)
{
    if (view_wants(v, column))
        system_row_parsed(v->rows, column, arena_printf(&e->arena, LSN_FORMAT, LSN_PARTS(lsn)));
}

static void set_publications(struct view *v, struct subscription_names list)
{
    struct buf text = {0};
    buf_put_u8(&text, '{');
    for (uint32_t i = 0; i < list.count; i++) {
        buf_put_text(&text, i ? ",\"" : "\"");
        for (const char *c = list.names[i]; *c; c++)
            buf_printf(&text, "%s%c", strchr("\"\\", *c) ? "\\" : "", *c);
        buf_put_u8(&text, '"');
    }
    buf_put_u8(&text, '}');
    system_row_parsed(v->rows, "subpublications", buf_text(&text));
    buf_done(&text);
}

static void add_definition(struct view *v, struct entry *e)
{
    const struct cat_object *obj = e->obj;
    view_begin_row(v, 0);
    view_set_int(v, "oid", obj->oid);
    view_set_int(v, "subdbid", obj->db_oid);
    set_lsn(v, e, "subskiplsn", e->progress.skip_lsn);
    view_set_text(v, "subname", obj->name);
    view_set_int(v, "subowner", obj->owner);
    view_set_int(v, "subenabled", e->control.is_enabled != 0);
    view_set_int(v, "subbinary", cat_attribute(obj, "binary") != NULL);
    /* Version 15's column is a boolean, which does not take "p" and then stays true. */
    const char *streaming = cat_attribute(obj, "streaming");
    system_row_parsed(v->rows, "substream", streaming ? "t" : "f");
    if (streaming)
        system_row_parsed(v->rows, "substream", streaming);
    system_row_parsed(v->rows, "subtwophasestate", "d");
    view_set_int(v, "subdisableonerr", cat_attribute(obj, "disable_on_error") != NULL);
    view_set_int(v, "subpasswordrequired", cat_attribute(obj, "password_required") != NULL);
    view_set_int(v, "subrunasowner", cat_attribute(obj, "run_as_owner") != NULL);
    view_set_text(v, "subconninfo", cat_attribute(obj, "connection"));
    view_set_text(v, "subslotname", *e->control.slot ? e->control.slot : NULL);
    view_set_text(v, "subsynccommit", cat_attribute(obj, "synchronous_commit"));
    set_publications(v, subscription_get_publications(obj, &e->arena));
    view_set_text(v, "suborigin", cat_attribute(obj, "origin"));
}

int subscription_view_definitions(struct view *v, struct err *err)
{
    /* No grant and no view of a superuser opens this column. */
    if (view_wants(v, "subconninfo") && !v->session->who.is_superuser &&
        catalog_next_of(v->session->view.catalog, CLASS_SUBSCRIPTION, &(uint64_t){0}))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "permission denied for table pg_subscription");
    return add_all(v, false, add_definition, err);
}

/* Returns the table's letter in pg_subscription_rel. */
static char describe_state(const struct entry *e, const struct subscription_table *table)
{
    if (table->state == SUBSCRIPTION_PENDING && table->oid == e->status.activity.copy_oid)
        return 'd';

    /* A table that is ahead of the stream has parts of transactions that other tables lack. */
    if (table->state == SUBSCRIPTION_READY && e->progress.lsn < table->lsn)
        return 's';
    return (char)table->state;
}

static void add_tables(struct view *v, struct entry *e)
{
    for (size_t i = 0; i < e->tables.count; i++) {
        const struct subscription_table *table = e->tables.entries[i].value;
        if (!catalog_view_object(&v->session->view, table->oid))
            continue;
        view_begin_row(v, 0);
        view_set_int(v, "srsubid", e->obj->oid);
        view_set_int(v, "srrelid", table->oid);
        system_row_parsed(v->rows, "srsubstate", (char[]){describe_state(e, table), 0});
        if (table->lsn)
            set_lsn(v, e, "srsublsn", table->lsn);
    }
}

int subscription_view_tables(struct view *v, struct err *err)
{
    return add_all(v, true, add_tables, err);
}

static void begin_statistics(struct view *v, const struct entry *e)
{
    view_begin_row(v, 0);
    view_set_int(v, "subid", e->obj->oid);
    view_set_text(v, "subname", e->obj->name);
}

static void add_workers(struct view *v, struct entry *e)
{
    const struct subscription_activity *a = &e->status.activity;
    begin_statistics(v, e);
    if (a->apply_pid) {
        view_set_text(v, "worker_type", "apply");
        view_set_int(v, "pid", (int64_t)a->apply_pid);
    }
    if (a->apply_pid && a->received_us) {
        set_lsn(v, e, "received_lsn", a->received_lsn);
        view_set_time(v, "last_msg_send_time", (double)a->sent_us);
        view_set_time(v, "last_msg_receipt_time", (double)a->received_us);
        set_lsn(v, e, "latest_end_lsn", e->progress.lsn);
        view_set_time(v, "latest_end_time", (double)a->sent_us);
    }
    if (a->copy_pid) {
        begin_statistics(v, e);
        view_set_text(v, "worker_type", "table synchronization");
        view_set_int(v, "pid", (int64_t)a->copy_pid);
        view_set_int(v, "relid", (int64_t)a->copy_oid);
    }
}

int subscription_view_workers(struct view *v, struct err *err)
{
    return add_all(v, false, add_workers, err);
}

static void add_errors(struct view *v, struct entry *e)
{
    static const char *const counters[SUBSCRIPTION_COUNTER_COUNT] = {
        "apply_error_count",   "sync_error_count",     "confl_insert_exists",
        "confl_update_exists", "confl_update_missing", "confl_delete_missing"};
    const struct subscription_error *error = &e->status.error;
    begin_statistics(v, e);
    for (int i = 0; i < SUBSCRIPTION_COUNTER_COUNT; i++)
        view_set_int(v, counters[i], (int64_t)e->status.counts[i]);
    view_set_time(v, "stats_reset", (double)e->status.reset_us);
    set_lsn(v, e, "applied_lsn", e->progress.lsn);
    if (!error->time_us)
        return;
    view_set_time(v, "error_time", (double)error->time_us);
    view_set_text(v, "sqlstate", error->sqlstate);
    if (!v->session->who.is_superuser)
        return; /* The texts can quote rows. */
    view_set_text(v, "error", error->message);
    view_set_text(v, "detail", *error->detail ? error->detail : NULL);
    view_set_text(v, "context", *error->context ? error->context : NULL);
}

int subscription_view_errors(struct view *v, struct err *err)
{
    return add_all(v, false, add_errors, err);
}

static int reset_status(struct job_txn *t, void *arg, struct err *err)
{
    uint32_t oid = *(uint32_t *)arg;
    struct subscription_status status;
    if (subscription_store_get(t, oid, SUBSCRIPTION_STATUS, KV_LOCK_UPDATE, &status, err))
        return err->code;
    status = (struct subscription_status){status.activity, .reset_us = env_wall_us(t->node->env),
                                          .health = status.health};
    return subscription_store_put(t, oid, SUBSCRIPTION_STATUS, &status, err);
}

int subscription_view_reset(struct task *task, struct session *s, uint32_t oid, struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_next_of(s->view.catalog, CLASS_SUBSCRIPTION, &at));)
        if ((!oid || obj->oid == oid) &&
            (obj->db_oid != s->db_oid || catalog_view_object(&s->view, obj->oid)) &&
            job_store_run(task, s->node, reset_status, &(uint32_t){obj->oid}, err))
            return err->code;
    return 0;
}
