/* ddl_temp_end.c: drops or empties temporary objects before their session ends, for DISCARD TEMP
 * and ON COMMIT. */
#include "server/catalog/session_catalog.h"
#include "server/query/portal/portal.h"
#include "server/schema/common/ddl.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/common/ddl_temp.h"
#include "server/schema/ddl_temp_vector.h"
#include "storage/kv_temp.h"

int ddl_temp_run(struct task *task, struct session *s,
                 int (*work)(struct ddl *d, const void *arg, struct err *err), const void *arg,
                 struct err *err)
{
    struct arena arena;
    struct command_result result = {0};
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task, .s = s, .arena = &arena, .quiet = true, .result = &result};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = work(&d, arg, err);
    ddl_done(&d);
    return rc;
}

static int drop_all(struct ddl *d, const void *arg, struct err *err)
{
    const struct cat_object *obj;
    int rc = 0;
    /* Skip objects that belong to another object. They are dropped together with it. */
    for (uint64_t at = 0;
         !rc && (obj = catalog_view_next_dependant(d->view, d->s->temp.oid, &at));) {
        const struct cat_sequence *sequence = obj->relation ? obj->relation->sequence : NULL;
        if (!obj->parent_oid && !(sequence && sequence->owner_table))
            rc = ddl_drop_cascading(d, obj->oid, err);
    }
    return rc;
}

int ddl_temp_discard(struct task *task, struct session *s, struct err *err)
{
    uint64_t at = 0;
    if (!s->view.temp_oid || !catalog_view_next_dependant(&s->view, s->view.temp_oid, &at))
        return 0;
    return ddl_temp_run(task, s, drop_all, NULL, err);
}

/* Returns whether an ON COMMIT DELETE ROWS table may have rows. That is the case if this
 * transaction created it or locked it for writing. */
static bool may_have_rows(const struct session *s, const struct session_on_commit *table)
{
    uint32_t held = object_modes_held(s->txn.locks, table->oid);
    return !table->committed || held >> KV_ROW_EXCLUSIVE;
}

static bool is_listed(const struct session_temp *t, uint32_t oid)
{
    for (uint32_t i = 0; i < t->n_on_commit; i++)
        if (t->on_commit[i].oid == oid)
            return true;
    return false;
}

static int check_emptied(struct session *s, struct err *err)
{
    const struct session_temp *t = &s->temp;
    for (uint32_t i = 0; i < t->n_on_commit; i++) {
        const struct cat_object *table = catalog_view_object(&s->view, t->on_commit[i].oid);
        for (uint32_t k = 0; table && k < table->relation->n_referenced_by; k++) {
            uint32_t oid = table->relation->referenced_by[k];
            const struct cat_object *child = catalog_view_object(&s->view, oid);
            if (!child || is_listed(t, oid))
                continue;
            err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                    "unsupported ON COMMIT and foreign key combination");
            return err_detail(err,
                              "Table \"%s\" references \"%s\", but they do not have the same ON "
                              "COMMIT setting.",
                              child->name, table->name);
        }
    }
    return 0;
}

static int drop_tables(struct ddl *d, const void *arg, struct err *err)
{
    const struct session_temp *t = &d->s->temp;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < t->n_on_commit; i++)
        if (t->on_commit[i].drops && catalog_view_object(d->view, t->on_commit[i].oid))
            rc = ddl_drop_cascading(d, t->on_commit[i].oid, err);
    return rc;
}

/* The cursors that end with the transaction must not keep its tables from being dropped. */
static void close_cursors(struct task *task, struct session *s)
{
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        struct portal *p = s->portals.entries[i].value;
        if (p && p->is_cursor && !p->hold && !p->pinned)
            portal_drop(task, s, p);
    }
}

int ddl_temp_commit(struct task *task, struct session *s, struct err *err)
{
    struct session_temp *t = &s->temp;
    bool drops = false;
    for (uint32_t i = 0; i < t->n_on_commit; i++) {
        drops |= t->on_commit[i].drops;
        t->empties |= !t->on_commit[i].drops && may_have_rows(s, &t->on_commit[i]);
    }
    if (drops)
        close_cursors(task, s);
    if (drops &&
        (session_view_refresh(task, s, err) || ddl_temp_run(task, s, drop_tables, NULL, err)))
        return err->code;
    if (t->lends && s->txn.overlay &&
        ddl_temp_run(task, s, ddl_temp_check_shared_dependents, NULL, err))
        return err->code;
    if (t->storages && ddl_temp_vector_maintain(task, s, err))
        return err->code;
    if (!t->empties)
        return 0;
    return session_view_take(task, s, err) ? (int)err->code : check_emptied(s, err);
}

static void empty_table(struct session *s, const struct cat_relation *r)
{
    kv_temp_empty(s->temp.storages, r->storage);
    for (uint32_t i = 0; i < r->n_indexes; i++)
        kv_temp_empty(s->temp.storages, r->indexes[i].storage);
}

void ddl_temp_end(struct session *s)
{
    struct session_temp *t = &s->temp;
    uint32_t n = 0;
    if (!t->oid)
        return;
    session_catalog_end(s);
    for (uint32_t i = 0; i < t->n_on_commit; i++) {
        const struct own_object *own = session_catalog_find(s, t->on_commit[i].oid);
        if (!own)
            continue;
        if (t->empties) /* Empty the table in place, so that cached plans stay valid. */
            empty_table(s, own->object->relation);
        t->on_commit[i].committed = true;
        t->on_commit[n++] = t->on_commit[i];
    }
    t->n_on_commit = n;
    t->empties = t->lends = false;
}
