/* ddl_temp_end.c: temporary objects that end, or lose their rows, before their session does. */
#include "server/sql/catalog/node_catalog.h"
#include "server/sql/ddl/ddl_int.h"
#include "server/sql/ddl/ddl_temp.h"

/* DDL that no statement asked for, and that says nothing. */
static int run_quietly(struct task *task, struct session *s,
                       int (*work)(struct ddl *d, struct err *err), struct err *err)
{
    struct arena arena;
    struct command_result result = {0};
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task, .s = s, .arena = &arena, .quiet = true, .result = &result};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = work(&d, err);
    ddl_done(&d);
    return rc;
}

static int drop_all(struct ddl *d, struct err *err)
{
    const struct cat_object *obj;
    int rc = 0;
    /* What belongs to another object goes with that one. */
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
    return run_quietly(task, s, drop_all, err);
}

/* Emptying costs a change of the catalog: it is done only after a transaction that locked the table
 * for writing, or made it. */
static bool is_due(const struct session *s, const struct session_on_commit *table)
{
    uint32_t held = object_modes_held(s->txn.locks, table->oid);
    return table->drops || !table->committed || held >> KV_ROW_EXCLUSIVE;
}

static int empty_tables(struct ddl *d, struct err *err)
{
    const struct session_temp *t = &d->s->temp;
    struct ast_truncate_stmt all = {0};
    bool due = false;
    for (uint32_t i = 0; i < t->n_on_commit; i++) {
        const struct cat_object *table = catalog_view_object(d->view, t->on_commit[i].oid);
        if (!table)
            continue;
        struct ast_range_var *rv = ast_new(d->arena, range_var);
        rv->schema = "pg_temp";
        rv->name = table->name;
        all.relations = ast_list_add(d->arena, all.relations, rv);
        due |= is_due(d->s, &t->on_commit[i]);
    }
    int rc = due ? ddl_truncate(d, &all, err) : 0;
    if (rc != ERR_FEATURE_NOT_SUPPORTED)
        return rc;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "unsupported ON COMMIT and foreign key combination");
    return err_detail(err, "A table references one that is emptied at commit, and is not itself.");
}

static int end_tables(struct ddl *d, struct err *err)
{
    const struct session_temp *t = &d->s->temp;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < t->n_on_commit; i++)
        if (t->on_commit[i].drops && catalog_view_object(d->view, t->on_commit[i].oid))
            rc = ddl_drop_cascading(d, t->on_commit[i].oid, err);
    return rc ? rc : empty_tables(d, err);
}

int ddl_temp_commit(struct task *task, struct session *s, struct err *err)
{
    for (uint32_t i = 0; i < s->temp.n_on_commit; i++)
        if (is_due(s, &s->temp.on_commit[i]))
            return run_quietly(task, s, end_tables, err);
    return 0;
}

void ddl_temp_end(struct session *s)
{
    struct session_temp *t = &s->temp;
    if (!t->oid || !s->txn.overlay)
        return;
    uint64_t number;
    uint32_t n = 0;
    struct catalog *now = node_catalog_get(s->node->catalog, &number);
    t->committed |= catalog_find(now, t->oid) != NULL;
    for (uint32_t i = 0; i < t->n_on_commit; i++) {
        t->on_commit[i].committed = true;
        if (catalog_find(now, t->on_commit[i].oid))
            t->on_commit[n++] = t->on_commit[i];
    }
    t->n_on_commit = n;
    catalog_unref(now);
}
