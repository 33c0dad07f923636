/* ddl_rewrite_start.c: decides whether an ALTER TABLE runs online, and creates its job.
 *
 * A dry run of the statement shows which tables it rewrites and what they become. The dry run takes
 * no lock that blocks writers, and is rolled back.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "parser/ast_print.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/inherit.h"
#include "server/sql/ddl/ddl_rewrite.h"
#include "server/sql/ddl/rewrite/rewrite.h"
#include "server/sql/ddl/rewrite/rewrite_uses.h"
#include "server/sql/ddl/rows/ddl_distribution.h"
#include "server/sql/ddl/rows/ddl_reshard.h"
#include "server/sql/sequence/sequence.h"
#include "server/sql/session/ddl_event.h"
#include "storage/kv_temp.h"

/* ---- which statements qualify ---- */

/* A deferrable key cannot use the entries of a unique index. */
static bool changes_layout(const struct ast_constraint *added)
{
    return added->kind == AST_CONSTR_PRIMARY || (added->index_name && added->deferrable);
}

bool ddl_rewrite_handles(const struct ast_node *node)
{
    if (!ast_is(alter_table_stmt, node))
        return false;
    const struct ast_alter_table_stmt *stmt = ast_to(alter_table_stmt, node);
    for (uint32_t i = 0; stmt->kind == AST_OBJ_TABLE && i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        if (cmd->kind == AST_AT_ALTER_TYPE || cmd->kind == AST_AT_ADD_COLUMN ||
            cmd->kind == AST_AT_DROP_COLUMN || cmd->kind == AST_AT_DROP_CONSTRAINT ||
            cmd->kind == AST_AT_SET_EXPRESSION ||
            (cmd->kind == AST_AT_ADD_CONSTRAINT && changes_layout(ast_to(constraint, cmd->def))))
            return true;
    }
    return false;
}

/* Returns the bytes that a direct rewrite may read under its locks. */
static uint64_t estimate_work(struct ddl *d, const struct cat_object *table)
{
    const struct cat_object **family;
    uint64_t bytes = 0;
    for (uint32_t i = inherit_family(d->view, table, d->arena, &family); i--;) {
        const struct cat_relation *r = family[i]->relation;
        bytes += rewrite_estimate_bytes(d, family[i]);
        for (uint32_t k = 0; k < r->n_referenced_by; k++)
            bytes += rewrite_estimate_bytes(d, catalog_view_object(d->view, r->referenced_by[k]));
    }
    return bytes;
}

/* Stops a walk at what may name a temporary object, or at a user's function, which may read one.
 * The sessions of a job do not see such objects. */
static int find_temporary(struct ast_node *node, void *arg)
{
    const struct ddl *d = arg;
    const char *name = ddl_text_of(node);
    if (ast_is(func_call, node)) {
        const struct ast_list *parts = ast_to(func_call, node)->name;
        uint32_t count = ast_count(parts);
        const char *schema = count > 1 ? ast_string_at(parts, count - 2) : NULL;
        return catalog_view_on_path(d->view, CLASS_PROC, schema, ast_string_at(parts, count - 1))
                   ? -1
                   : 0;
    }
    bool is_found = name && (strstr(name, "pg_temp") ||
                             catalog_view_named(d->view, CLASS_RELATION, d->s->temp.oid, name) ||
                             catalog_view_named(d->view, CLASS_TYPE, d->s->temp.oid, name));
    return is_found ? -1 : 0;
}

/* Returns why the statement cannot be a job, as far as that is known before the dry run. */
static const char *find_refusal(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                                const struct cat_object *table)
{
    const struct cat_object **related;
    if (!d->result->is_alone)
        return "the statement is part of a larger transaction";
    if (ddl_event_is_awaited(d->s))
        return "an event trigger must be able to roll the statement back";
    if (!job_is_available(d->s->node))
        return "the upgrade of the cluster has not been finalized";
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        if ((cmd->kind == AST_AT_SET_OPTIONS || cmd->kind == AST_AT_RESET_OPTIONS) &&
            (ddl_find_option(cmd->options, "tablets") ||
             ddl_find_option(cmd->options, "distribute_by") ||
             ddl_find_option(cmd->options, "colocate_with")))
            return "the statement also reshards it";
    }
    for (uint32_t i = inherit_family(d->view, table, d->arena, &related); i--;)
        if (kv_is_temp(related[i]->relation->storage))
            return "a temporary table inherits from it";
    for (uint32_t i = catalog_type_holders(d->view, table, d->arena, &related); i-- > 1;)
        if (related[i]->relation && related[i]->relation->schema)
            return "another table stores values of its row type";
    if (d->s->temp.oid && ast_walk((struct ast_node *)&stmt->node, d->arena, find_temporary, d))
        return "the statement may use a temporary object";
    return NULL;
}

/* ---- the plan ---- */

/* Returns whether `sql` only casts an integer column to its new type, as migration tools write. */
static bool is_plain_cast(struct ddl *d, const char *sql, const struct cat_column *from,
                          const struct cat_column *to)
{
    struct ast_node *node;
    struct err ignored; /* Binding the value reports any error. */
    uint32_t type;
    int32_t typmod;
    if (!from || !*sql || to->domain_oid || !type_is_equal_alike(from->type_oid, TYPE_INT8) ||
        !type_is_equal_alike(to->type_oid, TYPE_INT8) ||
        parse_expression(sql, strlen(sql), d->arena, &node, &ignored) || !ast_is(type_cast, node))
        return false;
    const struct ast_type_cast *cast = ast_to(type_cast, node);
    const struct ast_list *names =
        ast_is(column_ref, cast->arg) ? ast_to(column_ref, cast->arg)->fields : NULL;
    return names && ast_count(names) == 1 && ast_is(string, names->items[0]) &&
           strcmp(ast_string_at(names, 0), from->name) == 0 &&
           !bind_declared_type(&d->po, cast->type, d->arena, &type, &typmod, &ignored) &&
           type == to->type_oid;
}

static int add_table(struct ddl *d, uint32_t oid, struct rewrite_plan *plan, struct err *err)
{
    const struct cat_object *source = catalog_find(d->view->catalog, oid);
    struct cat_object *target = cat_object_copy(catalog_view_object(d->view, oid));
    struct cat_relation *r = target->relation;
    struct rewrite_table *t = &plan->tables[plan->table_count++];
    const char **values = arena_array(d->arena, const char *, r->n_columns + 1);
    t->conversion = (struct conversion){cat_object_ref(source), target, values};
    t->target_fingerprint = rewrite_fingerprint(d->view, target);
    /* A change of type that needs no rewrite of its own has recorded no value. */
    for (uint32_t i = 0; i < source->relation->n_columns; i++) {
        const struct cat_column *was = &source->relation->columns[i], *is = &r->columns[i];
        if (was->type_oid != is->type_oid || was->typmod != is->typmod ||
            was->collation != is->collation)
            values[i] = "";
        r->columns[i].absent = NULL; /* The new rows have every column of the source. */
        r->columns[i].absent_len = 0;
    }
    for (const struct deferred_value *v = d->deferral->values; v; v = v->next) {
        if (v->table_oid != oid)
            continue;
        struct cat_column *c = (struct cat_column *)cat_column_at(r, v->attnum);
        bool is_cast = is_plain_cast(d, v->sql, cat_column_at(source->relation, v->attnum), c);
        values[c - r->columns] = is_cast ? "" : v->sql;
        c->absent = NULL; /* That value has the old type. */
        c->absent_len = 0;
    }
    const char *refusal = rewrite_uses_find(d, &t->conversion, &t->uses);
    d->deferral->refusal = refusal ? refusal : d->deferral->refusal;
    t->uses_fingerprint = rewrite_uses_fingerprint(d->view->catalog, &t->uses);
    if (ddl_plan_storages(d, target, err))
        return err->code;
    return conversion_keeps_key(&t->conversion)
               ? 0
               : kv_storage_id_next(d->task, d->s->node->kv, &t->key_map_id, err);
}

/* The switch locks what the statement changes, and both ends of the foreign keys to validate. */
static void choose_locks(struct ddl *d, struct rewrite_plan *plan)
{
    const struct ddl_oids *requested = &d->deferral->weak_locks;
    for (uint32_t i = 0; i < requested->count; i++) {
        uint32_t oid = requested->items[i];
        const struct cat_object *old = catalog_find(d->view->catalog, oid);
        bool is_kept = old == catalog_view_object(d->view, oid) && !rewrite_plan_find(plan, oid);
        if (old)
            ddl_oids_add(is_kept ? &plan->weak_locks : &plan->locks, oid, d->arena);
    }
    /* The switch must be able to tell a child table that is left alone from a new one. */
    const struct cat_object **family;
    for (uint32_t i = inherit_family(d->view, plan->tables[0].conversion.source, d->arena, &family);
         i--;)
        if (!ddl_oids_has(&plan->locks, family[i]->oid))
            ddl_oids_add(&plan->weak_locks, family[i]->oid, d->arena);
    for (uint32_t i = 0; i < plan->foreign_keys.count; i++) {
        const struct cat_constraint *key;
        const struct cat_object **parents;
        ddl_oids_add(&plan->locks,
                     catalog_view_constraint(d->view, plan->foreign_keys.items[i], &key)->oid,
                     d->arena);
        uint32_t count =
            rewrite_foreign_parents(d, catalog_view_object(d->view, key->ref_table), &parents);
        for (uint32_t k = 0; k < count; k++)
            ddl_oids_add(&plan->locks, parents[k]->oid, d->arena);
    }
}

static int make_plan(struct ddl *d, struct rewrite_plan *plan, struct err *err)
{
    struct ddl_deferral *found = d->deferral;
    /* The job knows a new foreign key only from the target of its table. */
    for (uint32_t i = 0; i < found->foreign_keys.count; i++) {
        const struct cat_constraint *key;
        const struct cat_object *child =
            catalog_view_constraint(d->view, found->foreign_keys.items[i], &key);
        struct catalog_view committed = *d->view;
        committed.overlay = NULL;
        if (child && !catalog_view_constraint(&committed, key->oid, &key))
            ddl_oids_add(&found->tables, child->oid, d->arena);
    }
    plan->tables = arena_array(d->arena, struct rewrite_table, found->tables.count);
    for (uint32_t i = 0; i < found->tables.count; i++)
        if (add_table(d, found->tables.items[i], plan, err))
            return err->code;
    plan->sequences = arena_array(d->arena, const struct cat_object *, found->sequences.count + 1);
    for (uint32_t i = 0; i < found->sequences.count; i++)
        plan->sequences[plan->sequence_count++] =
            cat_object_copy(catalog_view_object(d->view, found->sequences.items[i]));
    plan->foreign_keys = rewrite_foreign_select(d, plan);
    choose_locks(d, plan);
    return 0;
}

/* ---- the dry run ---- */

static void drop_notice(struct session_client *client, const struct err *notice,
                        const char *severity)
{
}

/* The client gets the statement's notices when it really runs. */
static int run_quietly(struct ddl *d, const struct ast_alter_table_stmt *stmt, struct err *err)
{
    const struct session_client_ops *ops = d->s->client->ops;
    struct session_client_ops quiet = *ops;
    quiet.error = drop_notice;
    d->s->client->ops = &quiet;
    int rc = ddl_run_command(d, ast_copy(d->arena, &stmt->node), err);
    d->s->client->ops = ops;
    return rc;
}

/* Leaves the plan without tables if the statement rewrites none, or if *refusal is set. */
static int dry_run(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                   struct rewrite_plan *plan, const char **refusal, struct err *err)
{
    struct session *s = d->s;
    struct ddl_deferral found = {.mode = DEFERRAL_DRY_RUN};
    const struct sequence_held *held = s->txn.sequences;
    uint32_t lock_count = object_lock_count(s);
    d->deferral = &found;
    int rc = run_quietly(d, stmt, err);
    for (uint32_t i = 0; i < found.sequences.count; i++)
        if (sequence_is_held(s, found.sequences.items[i]))
            *refusal = "the statement restarts or alters a sequence that it creates";
    if (!rc && found.has_rewrite && !*refusal)
        rc = make_plan(d, plan, err);
    if (found.refusal) {
        *refusal = found.refusal;
        rewrite_plan_done(plan);
        plan->table_count = plan->sequence_count = 0;
    }
    d->deferral = NULL;
    d->reshaped = NULL;
    if (rc || kv_rollback_to(d->task, d->txn, d->seq, err))
        return err->code;
    if (s->txn.overlay)
        catalog_overlay_rollback(s->txn.overlay, d->seq);
    s->txn.sequences = held;
    ddl_rollback_to(s, d->seq, true);
    kv_unlock_since(d->task, d->txn, d->seq);
    object_unlock_to(d->task, s, lock_count);
    d->seq = kv_savepoint(d->txn);
    return session_view_refresh(d->task, s, err);
}

/* A value that cannot be bound fails the statement before there is a job. */
static int check_values(struct ddl *d, const struct rewrite_plan *plan, struct err *err)
{
    struct plan unused;
    for (uint32_t i = 0; i < plan->sequence_count; i++)
        rewrite_show_object(d, plan->sequences[i]);
    int rc = plan_conversion(&plan->tables[0].conversion, false, &d->po, d->arena, &unused, err);
    catalog_overlay_rollback(d->s->txn.overlay, d->seq);
    return rc;
}

/* Waits for a job without any locks, because deadlock detection does not see this wait. An earlier
 * attempt of the statement, which is alone in its transaction, may have left some. */
static int wait_unlocked(struct ddl *d, uint64_t job_id, struct err *err)
{
    enum { FIRST_SAVEPOINT = 1 };
    if (kv_rollback_to(d->task, d->txn, FIRST_SAVEPOINT, err))
        return err->code;
    ddl_rollback_to(d->s, FIRST_SAVEPOINT, true);
    kv_unlock_since(d->task, d->txn, FIRST_SAVEPOINT);
    object_unlock_to(d->task, d->s, 0);
    return job_wait(d->task, d->s, job_id, err);
}

static int create_job(struct ddl *d, const struct cat_object *table,
                      const struct rewrite_plan *plan, struct err *err)
{
    if (check_values(d, plan, err))
        return err->code;
    for (uint32_t i = 0; i < plan->table_count; i++) {
        uint64_t other;
        if (job_find_for_object(d->task, d->s, plan->tables[i].conversion.source->oid, &other, err))
            return err->code;
        if (other)
            return wait_unlocked(d, other, err) ? (int)err->code : ddl_again(d, table->name, err);
    }
    struct buf arguments = {0};
    rewrite_plan_encode(plan, &arguments);
    struct job_spec spec = {.kind = JOB_REWRITE,
                            .object_oid = table->oid,
                            .arguments = arguments.data,
                            .arguments_len = arguments.len};
    int rc = job_create(d->task, d->s, &spec, &d->result->job_id, err);
    buf_done(&arguments);
    return rc;
}

/* Creates the job if the statement needs one and can have one. Otherwise it may set *notice. */
static int try_online(struct ddl *d, const struct ast_alter_table_stmt *stmt, const char **notice,
                      struct err *err)
{
    const struct ast_range_var *name = stmt->relation;
    const struct cat_object *table = catalog_view_relation(d->view, name->schema, name->name);
    if (!table || !ddl_may_reshard(table) || kv_is_temp(table->relation->storage))
        return 0;
    uint64_t bytes = estimate_work(d, table);
    if (bytes < (uint64_t)OPTIMIZATION(online_rewrite_bytes))
        return 0;
    struct rewrite_plan plan = {.sql = ast_print(d->arena, &stmt->node),
                                .now_us = d->s->txn.start_us};
    const char *refusal = find_refusal(d, stmt, table);
    int rc = refusal ? 0 : dry_run(d, stmt, &plan, &refusal, err);
    if (!rc && plan.table_count)
        rc = catalog_view_relation(d->view, name->schema, name->name) == table
                 ? create_job(d, table, &plan, err)
                 : ddl_again(d, table->name, err);
    rewrite_plan_done(&plan);
    bool ignores_detach =
        d->result->is_alone && d->s->settings->s.detach_jobs && ddl_event_is_awaited(d->s);
    *notice = bytes >= REWRITE_BRIEF_BYTES || ignores_detach ? refusal : NULL;
    return rc;
}

static int run_directly(struct ddl *d, const struct ast_node *stmt, const char *refusal,
                        struct err *err)
{
    struct ddl_deferral direct = {.mode = DEFERRAL_DIRECT, .refusal = refusal};
    d->deferral = &direct;
    int rc = ddl_run_command(d, ast_copy(d->arena, stmt), err);
    d->deferral = NULL;
    /* Only now do all partitions have the column types of their parents. */
    for (uint32_t i = 0; !rc && i < direct.foreign_keys.count; i++) {
        const struct cat_constraint *key;
        const struct cat_object *child =
            catalog_view_constraint(d->view, direct.foreign_keys.items[i], &key);
        rc = child ? ddl_validate_foreign_key(d, child, key, err) : 0;
    }
    return rc;
}

int ddl_rewrite_run(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    const char *refusal = NULL;
    int rc = try_online(d, ast_to(alter_table_stmt, stmt), &refusal, err);
    return rc || d->result->job_id ? rc : run_directly(d, stmt, refusal, err);
}

int ddl_rewrite_replan(struct ddl *d, const struct ast_alter_table_stmt *stmt, const char *refusal,
                       struct buf *plan, struct err *err)
{
    const struct ast_range_var *name = stmt->relation;
    const struct cat_object *table = catalog_view_relation(d->view, name->schema, name->name);
    struct rewrite_plan next = {.sql = ast_print(d->arena, &stmt->node),
                                .now_us = d->s->txn.start_us};
    if (bug_if(!table, err))
        return err->code;
    refusal = refusal ? refusal : find_refusal(d, stmt, table);
    int rc = refusal ? 0 : dry_run(d, stmt, &next, &refusal, err);
    if (!rc && catalog_view_relation(d->view, name->schema, name->name) != table)
        rc = ddl_again(d, name->name, err);
    if (!rc && next.table_count)
        rewrite_plan_encode(&next, plan);
    rewrite_plan_done(&next);
    return rc || plan->len ? rc : run_directly(d, &stmt->node, refusal, err);
}
