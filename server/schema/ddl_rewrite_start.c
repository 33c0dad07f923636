/* ddl_rewrite_start.c: decides whether an ALTER TABLE runs online, and creates its job.
 *
 * A dry run of the statement shows which tables it rewrites and what they become. The dry run takes
 * no lock that blocks writers, and is rolled back.
 */
#include <string.h>

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "parser/ast_print.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/tablespace.h"
#include "server/query/portal/savepoint.h"
#include "server/schema/ddl_retype.h"
#include "server/schema/ddl_rewrite.h"
#include "server/schema/rewrite/rewrite.h"
#include "server/schema/rewrite/rewrite_uses.h"
#include "server/schema/rows/ddl_distribution.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/sequence/sequence.h"
#include "server/session/ddl_event.h"
#include "server/session/session_role.h"
#include "storage/kv_temp.h"
#include "storage/tablet/store.h"
#include "types/stored/stored_text.h"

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

/* Returns whether the statement must commit together with other work of its transaction. */
static bool needs_own_transaction(const struct ddl *d)
{
    return !d->result->is_alone || ddl_event_is_awaited(d->s) || ddl_event_has_effects(d->s);
}

/* Returns whether the transaction has done more with the object than read it. */
static bool is_touched(const struct ddl *d, uint32_t oid)
{
    return object_modes_held(d->s->txn.locks, oid) >> KV_ROW_EXCLUSIVE ||
           catalog_view_object(d->view, oid) != catalog_find(d->view->catalog, oid);
}

/* Returns whether an INSERT can wait for another transaction's INSERT. Keys that come from a
 * sequence do not collide. */
static bool may_inserts_collide(const struct cat_relation *r)
{
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        bool has_sequence = false;
        for (uint32_t k = 0; x->unique && k < x->n_keys; k++)
            has_sequence |= x->keys[k].attnum && cat_column_at(r, x->keys[k].attnum)->sequence_oid;
        if ((x->unique || x->constraint_oid) && !has_sequence)
            return true;
    }
    return false;
}

/* Returns whether other sessions' queries and writes may wait for a lock, or for the row locks that
 * the transaction has taken under it. */
static bool may_block_others(const struct ddl *d, const struct object_hold *hold)
{
    const struct cat_object *committed = catalog_find(d->view->catalog, hold->oid);
    if (!committed)
        return false;
    if (hold->mode >= KV_SHARE)
        return true;

    const struct cat_relation *r = committed->relation;
    if (!r || r->kind != 'r')
        return false;
    bool may_have_updated = d->s->triggers.writes[hold->oid % TRIGGER_WRITE_COUNTS] != 0;
    return hold->mode == KV_ROW_SHARE ||
           (hold->mode == KV_ROW_EXCLUSIVE && (may_have_updated || may_inserts_collide(r)));
}

static const char *find_transaction_refusal(struct ddl *d, const struct cat_object *table)
{
    const struct cat_object **family;
    if (!OPTIMIZATION(online_rewrite_in_transaction) || d->s->is_background)
        return "the statement is part of a larger transaction";
    /* The copied rows are newer than the snapshots that these keep. */
    if (d->s->txn.isolation != KV_READ_COMMITTED)
        return "the transaction is not READ COMMITTED";
    if (d->s->running)
        return "the statement is part of a query";
    for (uint32_t i = inherit_family(d->view, table, d->arena, &family); i--;)
        if (is_touched(d, family[i]->oid))
            return "the transaction has already written or locked it";

    /* The copy admits users of the table. One that then waited for this transaction would deadlock
     * with the switch (A13). */
    for (uint32_t i = 0; i < object_lock_count(d->s); i++)
        if (may_block_others(d, &d->s->txn.locks->held[i]))
            return "the transaction holds locks that the table's users may wait for";
    return NULL;
}

/* Returns why the statement cannot be a job, as far as that is known before the dry run. */
static const char *find_refusal(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                                const struct cat_object *table, bool is_transactional)
{
    const struct cat_object **related;
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        if ((cmd->kind == AST_AT_SET_OPTIONS || cmd->kind == AST_AT_RESET_OPTIONS) &&
            (ddl_find_option(cmd->options, "tablets") ||
             ddl_find_option(cmd->options, "distribute_by") ||
             ddl_find_option(cmd->options, "colocate_with")))
            return "the statement also reshards it";
        if (cmd->kind == AST_AT_SET_TABLESPACE &&
            tablespace_named(d->view, cmd->name) !=
                tablespace_public_oid(table->relation->tablespace))
            return "the statement also moves it";
    }
    for (uint32_t i = inherit_family(d->view, table, d->arena, &related); i--;)
        if (kv_is_temp(related[i]->relation->storage))
            return "a temporary table inherits from it";
    for (uint32_t i = catalog_type_holders(d->view, table, d->arena, &related); i-- > 1;)
        if (related[i]->relation && related[i]->relation->schema)
            return "another table stores values of its row type";
    if (d->s->temp.oid && ast_walk((struct ast_node *)&stmt->node, d->arena, find_temporary, d))
        return "the statement may use a temporary object";
    return is_transactional ? find_transaction_refusal(d, table) : NULL;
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
    if (!from || !*sql || to->domain_oid || to->generated_expr ||
        !type_is_equal_alike(from->type_oid, TYPE_INT8) ||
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
    /* The list begins with the last change, which is the one that counts. */
    for (const struct deferred_value *v = d->deferral->values; v; v = v->next) {
        if (v->table_oid != oid)
            continue;
        struct cat_column *c = (struct cat_column *)cat_column_at(r, v->attnum);
        bool is_cast = is_plain_cast(d, v->sql, cat_column_at(source->relation, v->attnum), c);
        if (!values[c - r->columns])
            values[c - r->columns] = is_cast ? "" : v->sql;
        c->absent = NULL; /* That value has the old type. */
        c->absent_len = 0;
    }
    /* A change of type that needs no rewrite of its own has recorded no value. */
    for (uint32_t i = 0; i < source->relation->n_columns; i++) {
        const struct cat_column *was = &source->relation->columns[i], *is = &r->columns[i];
        if (!values[i] && (was->type_oid != is->type_oid || was->typmod != is->typmod ||
                           was->collation != is->collation))
            values[i] = ddl_retype_value(d, is, NULL);
        r->columns[i].absent = NULL; /* The new rows have every column of the source. */
        r->columns[i].absent_len = 0;
    }
    return ddl_plan_storages(d, target, err);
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

/* The client and event triggers learn about the statement when it really runs. */
static int run_quietly(struct ddl *d, const struct ast_alter_table_stmt *stmt, struct err *err)
{
    const struct session_client_ops *ops = d->s->client->ops;
    struct session_client_ops quiet = *ops;
    quiet.error = drop_notice;
    struct ddl_event *event = d->s->ddl_event;
    d->s->client->ops = &quiet;
    d->s->ddl_event = NULL;
    int rc = ddl_run_command(d, ast_copy(d->arena, &stmt->node), err);
    d->s->client->ops = ops;
    d->s->ddl_event = event;
    return rc;
}

void ddl_rewrite_mark(struct ddl *d, struct session_savepoint *before)
{
    d->seq = kv_savepoint(d->txn);
    savepoint_init(before, d->s, d->seq);
}

int ddl_rewrite_undo(struct ddl *d, const struct session_savepoint *before, struct err *err)
{
    d->reshaped = NULL;
    if (savepoint_roll_back(d->task, d->s, before, SAVEPOINT_RELEASE_LOCKS, err))
        return err->code;
    d->seq = kv_savepoint(d->txn);
    return 0;
}

/* Leaves the plan without tables if the statement rewrites none, or if *refusal is set. */
static int dry_run(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                   struct rewrite_plan *plan, const char **refusal, struct err *err)
{
    struct ddl_deferral found = {.mode = DEFERRAL_DRY_RUN};
    struct session_savepoint before;
    ddl_rewrite_mark(d, &before);
    d->deferral = &found;
    int rc = run_quietly(d, stmt, err);
    *refusal = found.refusal;
    for (uint32_t i = 0; i < found.sequences.count; i++)
        if (sequence_is_held(d->s, found.sequences.items[i]))
            *refusal = "the statement restarts or alters a sequence that it creates";
    if (!rc && found.has_rewrite && !*refusal)
        rc = make_plan(d, plan, err);
    d->deferral = NULL;
    if (!rc)
        rc = ddl_rewrite_undo(d, &before, err);
    savepoint_done(&before);
    return rc ? rc : session_view_refresh(d->task, d->s, err);
}

/* ---- binding ---- */

/* Such a row must lack the dropped columns, which the job's source still has. */
static bool reads_shrinking_row(const struct conversion *c)
{
    const struct cat_relation *from = c->source->relation, *to = c->target->relation;
    bool reads_row = false, drops_column = false;
    for (uint32_t i = 0; i < from->n_columns; i++) {
        reads_row |= stored_text_has(c->values[i], STORED_ROW, 0, 0);
        drops_column |= to->columns[i].dropped && !from->columns[i].dropped;
    }
    return reads_row && drops_column;
}

static int bind_table(struct ddl *d, struct rewrite_table *t, struct rewrite_needs *needs,
                      struct err *err)
{
    if (conversion_bind(&t->conversion, &d->po, d->arena, err)) {
        if (err->code != ERR_FEATURE_NOT_SUPPORTED)
            return err->code;
        err_clear(err);
        needs->refusal = "a job cannot store the expression of a new value";
    }
    if (reads_shrinking_row(&t->conversion))
        needs->refusal = "the statement reads the whole row and drops a column";
    rewrite_uses_find(d, &t->conversion, &t->uses, needs);
    t->uses_fingerprint = rewrite_uses_fingerprint(d->view->catalog, &t->uses);
    return conversion_keeps_key(&t->conversion)
               ? 0
               : kv_storage_id_next(d->task, d->s->node->kv, &t->key_map_id, err);
}

/* Binds the values over the old rows. An invalid one fails the statement before there is a job. */
static int bind_plan(struct ddl *d, struct rewrite_plan *plan, struct rewrite_needs *needs,
                     struct err *err)
{
    struct plan unused;
    for (uint32_t i = 0; i < plan->sequence_count; i++)
        rewrite_show_object(d, plan->sequences[i]);
    int rc = plan_conversion(&plan->tables[0].conversion, false, &d->po, d->arena, &unused, err);
    for (uint32_t i = 0; !rc && i < plan->table_count; i++)
        rc = bind_table(d, &plan->tables[i], needs, err);
    catalog_overlay_rollback(d->s->txn.overlay, d->seq);
    plan->reads = needs->reads;
    plan->reads_fingerprint = rewrite_reads_fingerprint(d->view, &plan->reads);
    return rc;
}

/* Returns whether the copy may need rows or sequences that only this transaction sees. */
static bool needs_uncommitted(struct ddl *d, const struct rewrite_plan *plan,
                              const struct rewrite_needs *needs)
{
    const struct object_locks *locks = d->s->txn.locks;
    struct catalog_change *changes;
    for (uint32_t i = 0; plan->foreign_keys.count && i < plan->locks.count; i++)
        if (is_touched(d, plan->locks.items[i]))
            return true;
    for (uint32_t i = 0; needs->reads_tables && i < object_lock_count(d->s); i++)
        if (is_touched(d, locks->held[i].oid))
            return true;
    for (uint32_t i = catalog_overlay_changes(d->s->txn.overlay, d->arena, &changes); i--;) {
        const struct cat_relation *r = changes[i].object ? changes[i].object->relation : NULL;
        if (r && (r->kind == 'S' ? needs->uses_sequences : needs->reads_tables))
            return true;
    }
    return false;
}

/* One try to plan a statement. */
struct planning {
    const struct ast_alter_table_stmt *stmt;
    const struct cat_object *table;
    bool is_transactional;
    const struct rewrite_plan *earlier; /* It has no tables at the first try. */
    struct rewrite_attempts *attempts;
    struct rewrite_plan plan;
};

static const struct cat_object *find_table(const struct ddl *d,
                                           const struct ast_alter_table_stmt *stmt)
{
    return catalog_view_relation(d->view, stmt->relation->schema, stmt->relation->name);
}

/* Fills p->plan. It has no tables afterwards if the statement must run directly. */
static int plan_online(struct ddl *d, struct planning *p, struct err *err)
{
    struct rewrite_attempts *attempts = p->attempts;
    struct rewrite_needs needs = {find_refusal(d, p->stmt, p->table, p->is_transactional)};
    p->plan = (struct rewrite_plan){.sql = ast_print(d->arena, &p->stmt->node),
                                    .now_us = d->s->txn.start_us};
    if (!needs.refusal && dry_run(d, p->stmt, &p->plan, &needs.refusal, err))
        return err->code;
    if (rewrite_check_names(d, p->earlier, attempts->has_client, err))
        return err->code;
    if (p->plan.table_count && find_table(d, p->stmt) != p->table)
        return ddl_again(d, p->table->name, err);
    if (p->plan.table_count && (bind_plan(d, &p->plan, &needs, err) ||
                                rewrite_check_objects(d, p->earlier, &p->plan, err)))
        return err->code;
    if (p->plan.table_count && p->is_transactional && needs_uncommitted(d, &p->plan, &needs))
        needs.refusal = "the statement may use uncommitted changes of its transaction";
    attempts->refusal = attempts->refusal ? attempts->refusal : needs.refusal;
    if (attempts->refusal)
        rewrite_plan_done(&p->plan);
    return 0;
}

/* ---- running ---- */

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

static int create_job(struct ddl *d, const struct planning *p, const struct job_spec *spec,
                      struct err *err)
{
    for (uint32_t i = 0; i < p->plan.table_count; i++) {
        uint64_t other;
        if (job_find_for_object(d->task, d->s, p->plan.tables[i].conversion.source->oid, &other,
                                err))
            return err->code;
        if (other)
            return wait_unlocked(d, other, err) ? (int)err->code
                                                : ddl_again(d, p->table->name, err);
    }
    return job_create(d->task, d->s, spec, &d->result->job_id, err);
}

static int start_job(struct ddl *d, const struct planning *p, bool *must_replan, struct err *err)
{
    struct buf arguments = {0};
    rewrite_plan_encode(&p->plan, &arguments);
    struct job_spec spec = {.kind = JOB_REWRITE,
                            .description = d->result->is_alone ? NULL : p->plan.sql,
                            .object_oid = p->table->oid,
                            .arguments = arguments.data,
                            .arguments_len = arguments.len};
    if (d->result->is_alone && d->s->settings->s.detach_jobs && !p->attempts->count)
        (void)ddl_event_prevents_job(d->s);
    int rc = p->is_transactional
                 ? ddl_rewrite_in_transaction(d, &spec, p->attempts, must_replan, err)
                 : create_job(d, p, &spec, err);
    buf_done(&arguments);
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

/* Runs a statement that has got no plan. Its names can change until it has its locks. */
static int run_unplanned(struct ddl *d, const struct planning *p, bool explains, struct err *err)
{
    if (run_directly(d, &p->stmt->node, explains ? p->attempts->refusal : NULL, err))
        return err->code;
    return rewrite_check_names(d, p->earlier, p->attempts->has_client, err);
}

static int try_statement(struct ddl *d, struct planning *p, bool *must_replan, struct err *err)
{
    p->table = find_table(d, p->stmt);
    bool is_table = p->table && ddl_may_reshard(p->table) && !p->table->relation->view_query;
    if (!is_table || kv_is_temp(p->table->relation->storage))
        return run_unplanned(d, p, false, err);
    uint64_t bytes = estimate_work(d, p->table);
    if (bytes >= (uint64_t)OPTIMIZATION(online_rewrite_bytes) && plan_online(d, p, err))
        return err->code;
    if (p->plan.table_count)
        return start_job(d, p, must_replan, err);
    bool ignores_detach =
        d->result->is_alone && d->s->settings->s.detach_jobs && ddl_event_is_awaited(d->s);
    return run_unplanned(d, p, bytes >= REWRITE_BRIEF_BYTES || ignores_detach || p->attempts->count,
                         err);
}

/* A client that has lost its connection may repeat a statement whose job goes on (A12). This check
 * precedes all waits, because the job could end during one. */
static int check_repetition(struct ddl *d, const struct ast_alter_table_stmt *stmt, struct err *err)
{
    const struct cat_object *table = find_table(d, stmt);
    if (!table || kv_is_temp(table->relation->storage) || !session_acts_as(d->s, table->owner))
        return 0;
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        if (cmd->kind != AST_AT_ALTER_TYPE || !cmd->expr)
            continue;
        const struct cat_column *column = cat_column_named(table->relation, cmd->name);
        if (column && ddl_rewrite_check_pending(d, table, column, err))
            return err->code;
    }
    return 0;
}

int ddl_rewrite_run(struct ddl *d, const struct ast_node *node, struct err *err)
{
    const struct ast_alter_table_stmt *stmt = ast_to(alter_table_stmt, node);
    struct rewrite_attempts attempts = {.has_client = true};
    struct rewrite_plan earlier = {0};
    bool is_transactional = needs_own_transaction(d);
    int rc = check_repetition(d, stmt, err);
    for (bool must_plan = true; !rc && must_plan;) {
        struct planning p = {stmt, NULL, is_transactional, &earlier, &attempts};
        must_plan = false;
        rc = try_statement(d, &p, &must_plan, err);
        rewrite_plan_done(&earlier);
        earlier = p.plan;
    }
    rewrite_plan_done(&earlier);
    return rc;
}

int ddl_rewrite_replan(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                       const struct rewrite_plan *earlier, struct rewrite_attempts *attempts,
                       struct buf *out, struct err *err)
{
    struct planning p = {stmt, find_table(d, stmt), false, earlier, attempts};
    int rc = bug_if(!p.table, err) ? (int)err->code : plan_online(d, &p, err);
    if (!rc && find_table(d, stmt) != p.table)
        rc = ddl_again(d, stmt->relation->name, err);
    if (!rc && p.plan.table_count)
        rewrite_plan_encode(&p.plan, out);
    rewrite_plan_done(&p.plan);
    return rc || out->len ? rc : run_unplanned(d, &p, true, err);
}
