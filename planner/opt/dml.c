/* dml.c: INSERT, UPDATE, DELETE, MERGE: the operator that writes, over the query that says what. */
#include <string.h>

#include "planner/bind/bind_returning.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/foreign.h"
#include "planner/opt/foreign_change.h"
#include "planner/opt/key_hints.h"
#include "planner/opt/node/value_needs.h"
#include "planner/opt/partitioned.h"
#include "planner/rewrite/constant_propagation.h"
#include "planner/rewrite/recheck.h"
#include "types/expr/setting_reader.h"
#include "types/func/func_oid.h"
#include "types/func/row_version.h"

struct carried {
    struct planner *p;
    uint32_t target;
    struct expr **items;
    uint32_t n, cap;
    bool takes_key; /* The target's key is carried too, because no writer outputs it. */
};

static bool add_carried(const struct expr *e, void *arg, bool *stop)
{
    struct carried *c = arg;
    if (e->op != EXPR_COLUMN)
        return true;
    if (e->rel == c->target &&
        !(c->takes_key && c->p->b->rels[e->rel]->columns[e->index].attnum == REL_KEY))
        return true;
    for (uint32_t i = 0; i < c->n; i++)
        if (expr_equal(c->items[i], e))
            return true;
    c->items = bind_grow(c->p->b, c->items, c->n, &c->cap, sizeof *c->items);
    c->items[c->n++] = (struct expr *)e;
    return true;
}

static struct pnode *finish(struct planner *p, struct query *q, struct pnode *n)
{
    if (!q->n_returning)
        return n;
    struct expr **outs = arena_array(p->arena, struct expr *, q->n_returning);
    for (uint32_t i = 0; i < q->n_returning; i++)
        outs[i] = q->returning[i].expr;
    return node_project(p, n, outs, q->n_returning);
}

/* The full row (hidden row id too), by the target's columns. */
static uint32_t row_exprs(struct planner *p, const struct rel *rel, struct expr **out,
                          bool with_key)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        bool key = rel->columns[i].attnum == REL_KEY;
        if (key && !with_key)
            continue;
        out[n++] =
            expr_column(p->arena, rel->number, i, rel->columns[i].type, rel->columns[i].typmod);
    }
    return n;
}

static bool is_view(const struct rel *rel)
{
    return rel->object->relation->kind == 'v';
}

/* Returns whether a FIRE operator writes the rows, which are then not locked or rechecked here. */
static bool is_written_elsewhere(const struct rel *rel)
{
    return is_view(rel) || (is_foreign_table(rel->object) && !rel->partitioned);
}

/* Appends the columns of plan_insert.returns_old. A partition may have them in its own order. */
static void add_replaced_row(struct planner *p, struct rel *before, struct pnode *n)
{
    const struct cat_relation *named = before->object->relation;
    for (uint32_t i = 0; i < n->rel->n_visible; i++) {
        int32_t at = row_position(named, cat_column_named(named, n->rel->columns[i].name)->attnum);
        n->outs[n->n_outs++] = rel_column_expr(p->b, before, (uint32_t)at);
    }
    n->outs[n->n_outs++] = rel_column_expr(p->b, before, before->n_columns - 1);
}

static struct pnode *make_insert(struct planner *p, struct query *q, struct pnode *source)
{
    struct rel *rel = p->b->rels[q->target_rel];
    struct expr **row = arena_array(p->arena, struct expr *, q->n_targets + 1);
    for (uint32_t i = 0; i < q->n_targets; i++)
        row[i] = q->targets[i].expr;
    if (q->has_srf)
        source = plan_srf(p, row, q->n_targets, source);
    /* Always a projection of its own, so that the operator's input is exactly the full row. */
    struct pnode *project = node_new(p, PLAN_OP_PROJECT, source, NULL);
    node_outs(p, project, row, q->n_targets);
    project->defs = project->outs;
    node_price(p, project);
    struct pnode *n =
        node_new(p, is_written_elsewhere(rel) ? PLAN_OP_FIRE : PLAN_OP_INSERT, project, NULL);
    struct expr **outs = arena_array(p->arena, struct expr *, 2 * rel->n_columns + 1);
    n->n_outs = row_exprs(p, rel, outs, false);
    n->outs = outs;
    n->query = q;
    n->rel = rel;
    if (bind_returning_before(q))
        add_replaced_row(p, bind_returning_before(q), n);
    n->n_order = 0;
    node_price(p, n);
    return finish(p, q, n);
}

static void recheck_terms(struct planner *p, const struct query *q, struct expr ***terms,
                          uint32_t *n)
{
    uint32_t cap = 0;
    *terms = NULL;
    *n = 0;
    split_terms(p->arena, q->recheck ? q->recheck : q->where, terms, n, &cap);
}

static bool is_old_column(const struct query *q, const struct expr *e)
{
    return bind_returning_before(q) && e->rel == bind_returning_before(q)->number;
}

/* The target's row and key, then the columns of others that the statement needs beside them. */
static struct pnode *carry(struct planner *p, const struct query *q, struct pnode *source,
                           struct carried *carried)
{
    const struct rel *rel = p->b->rels[q->target_rel];
    for (uint32_t i = 0; q->set_exprs && i < rel->n_visible; i++)
        if (q->set_exprs[i])
            expr_walk(q->set_exprs[i], add_carried, carried);
    carried->takes_key = q->command == PLAN_DELETE;
    for (uint32_t i = 0; i < q->n_returning; i++)
        expr_walk(q->returning[i].expr, add_carried, carried);
    struct expr **input = arena_array(p->arena, struct expr *, rel->n_columns + carried->n + 1);
    uint32_t n = row_exprs(p, rel, input, true);
    for (uint32_t i = 0; i < carried->n; i++)
        if (!is_old_column(q, carried->items[i]) &&
            (!q->merge || !expr_equal(carried->items[i], q->merge->chosen)))
            input[n++] = carried->items[i];
    return node_project(p, source, input, n);
}

static struct pnode *make_modify(struct planner *p, struct query *q, struct pnode *source)
{
    struct rel *rel = p->b->rels[q->target_rel];
    struct carried carried = {.p = p, .target = rel->number};
    struct expr **terms;
    uint32_t n_terms;
    recheck_terms(p, q, &terms, &n_terms);
    if (is_written_elsewhere(rel))
        n_terms = 0;
    for (uint32_t i = 0; i < n_terms; i++)
        expr_walk(terms[i], add_carried, &carried);
    struct pnode *m = node_new(p, is_written_elsewhere(rel) ? PLAN_OP_FIRE : PLAN_OP_MODIFY,
                               carry(p, q, source, &carried), NULL);
    struct expr **outs = arena_array(p->arena, struct expr *, rel->n_columns + carried.n + 1);
    m->n_outs = row_exprs(p, rel, outs, false);
    for (uint32_t i = 0; i < carried.n; i++)
        outs[m->n_outs++] = carried.items[i];
    m->outs = outs;
    m->query = q;
    m->rel = rel;
    m->n_carried = carried.n;
    m->terms = terms;
    m->n_terms = n_terms;
    m->n_order = 0;
    node_price(p, m);
    return finish(p, q, m);
}

static struct pnode *make_writer(struct planner *p, struct query *q, struct pnode *source)
{
    return q->command == PLAN_INSERT ? make_insert(p, q, source) : make_modify(p, q, source);
}

static int plan_writer(struct planner *p, struct query *q, struct pnode *source, struct pnode **out,
                       struct err *err)
{
    struct expr **terms = NULL;
    uint32_t n_terms = 0;
    if (!p->b->rels[q->target_rel]->partitioned) {
        *out = make_writer(p, q, source);
        return 0;
    }
    if (q->command != PLAN_INSERT)
        recheck_terms(p, q, &terms, &n_terms);
    int rc = plan_partitioned_write(p, q, source, terms, n_terms, make_writer, out, err);
    if (rc == 0)
        *out = finish(p, q, *out);
    return rc;
}

/* ---- RETURNING old ---- */

/* Returns a projection of all columns of `rows`, with room for `count` more. */
static struct pnode *widen(struct planner *p, struct pnode *rows, uint32_t count)
{
    struct pnode *n = node_new(p, PLAN_OP_PROJECT, rows, NULL);
    n->n_outs = rows->n_outs;
    n->outs = arena_array(p->arena, struct expr *, rows->n_outs + count);
    n->defs = arena_array(p->arena, struct expr *, rows->n_outs + count);
    for (uint32_t i = 0; i < rows->n_outs; i++)
        n->outs[i] = n->defs[i] = rows->outs[i];
    n->n_order = 0;
    return n;
}

/* Copies the columns that RETURNING reads of the old row. The rows must be locked, so that they
 * cannot change anymore. The writers carry the copies like the columns of any other relation. */
static struct pnode *copy_old_row(struct planner *p, const struct query *q, struct pnode *rows)
{
    struct carried read = {.p = p, .target = q->target_rel};
    if (!bind_returning_before(q))
        return rows;
    for (uint32_t i = 0; i < q->n_returning; i++)
        expr_walk(q->returning[i].expr, add_carried, &read);
    struct pnode *n = widen(p, rows, read.n);
    for (uint32_t i = 0; i < read.n; i++) {
        if (!is_old_column(q, read.items[i]))
            continue;
        n->defs[n->n_outs] = rel_column_expr(p->b, p->b->rels[q->target_rel], read.items[i]->index);
        n->outs[n->n_outs++] = read.items[i];
    }
    node_price(p, n);
    return n;
}

static int plan_update_with_old(struct planner *p, const struct query *q, struct pnode *source,
                                struct pnode **out, struct err *err)
{
    struct carried carried = {.p = p, .target = q->target_rel};
    struct query *update = arena_memdup(p->arena, q, sizeof *q);
    struct expr **terms;
    uint32_t n_terms;
    update->where = update->recheck = NULL;
    update->from = NULL;
    update->returned = NULL;
    if (!is_written_elsewhere(p->b->rels[q->target_rel])) {
        recheck_terms(p, q, &terms, &n_terms);
        for (uint32_t i = 0; i < n_terms; i++)
            expr_walk(terms[i], add_carried, &carried);
        source = node_new(p, PLAN_OP_LOCK_ROWS, carry(p, q, source, &carried), NULL);
        source->locks = arena_memdup(p->arena, update, sizeof *update);
        source->locks->recheck = n_terms ? expr_and(p->arena, terms, n_terms) : NULL;
        node_price(p, source);
        update->has_locked_input = true;
    }
    return plan_writer(p, update, copy_old_row(p, q, source), out, err);
}

/* ---- MERGE ---- */

/* Adds the choice to the rows of a view, which cannot be locked, and keeps those with an action. */
static struct pnode *choose_unlocked(struct planner *p, const struct merge *merge,
                                     struct pnode *rows)
{
    struct pnode *n = widen(p, rows, 1);
    n->defs[n->n_outs] = merge->choice;
    n->outs[n->n_outs++] = merge->chosen;
    node_price(p, n);
    struct expr *picks[] = {merge->deletes, merge->updates, merge->inserts};
    struct expr **any = arena_new(p->arena, struct expr *);
    uint32_t count = 0;
    for (size_t i = 0; i < sizeof picks / sizeof(struct expr *); i++)
        if (picks[i])
            picks[count++] = picks[i];
    *any = expr_or(p->arena, picks, count);
    return node_filter(p, n, any, 1);
}

/* The pairs of source and target that have an action, locked, with their choice. */
static struct pnode *make_choices(struct planner *p, struct query *q, struct pnode *pairs)
{
    struct carried carried = {.p = p, .target = q->target_rel};
    expr_walk(q->merge->choice, add_carried, &carried);
    expr_walk(q->recheck, add_carried, &carried);
    for (uint32_t i = 0; i < q->n_targets; i++)
        expr_walk(q->targets[i].expr, add_carried, &carried);
    struct pnode *rows = carry(p, q, pairs, &carried);
    if (is_view(p->b->rels[q->target_rel]))
        return choose_unlocked(p, q->merge, rows);
    struct pnode *n = node_new(p, PLAN_OP_LOCK_ROWS, rows, NULL);
    n->outs = arena_array(p->arena, struct expr *, rows->n_outs + 1);
    memcpy(n->outs, rows->outs, rows->n_outs * sizeof *n->outs);
    n->outs[rows->n_outs] = q->merge->chosen;
    n->n_outs = rows->n_outs + 1;
    n->locks = q;
    n->n_order = 0;
    node_price(p, n);
    return n;
}

/* The writer of one kind of action. */
static int plan_action(struct planner *p, const struct query *q, uint8_t command,
                       const struct carried *returned, struct pnode *rows, struct pnode **out,
                       struct err *err)
{
    struct query *part = arena_new(p->arena, struct query);
    *part = (struct query){.command = command,
                           .target_rel = q->target_rel,
                           .n_targets = q->n_targets,
                           .targets = q->targets,
                           .set_exprs = command == PLAN_UPDATE ? q->set_exprs : NULL,
                           .in_with = q->in_with,
                           .shares = true,
                           .has_locked_input = true,
                           .is_merge_action = true};
    part->n_returning = returned->n;
    part->returning = arena_array(p->arena, struct target, returned->n + 1);
    for (uint32_t i = 0; i < returned->n; i++) {
        /* An INSERT passes on only its row, but merge_action() needs no more than this number. */
        bool is_known = command == PLAN_INSERT && expr_equal(returned->items[i], q->merge->chosen);
        part->returning[i].expr = is_known ? q->merge->insert_number : returned->items[i];
        if (command == PLAN_INSERT && is_old_column(q, returned->items[i]))
            part->returning[i].expr =
                expr_const_null(p->arena, returned->items[i]->type, returned->items[i]->typmod);
    }
    return plan_writer(p, part, rows, out, err);
}

/* The actions follow the order of the source where a trigger or a volatile function could tell.
 * Otherwise all rows are deleted first, then updated, then inserted, in large batches. */
static enum plan_route_order choose_merge_order(struct planner *p, const struct query *q)
{
    const struct rel *rel = p->b->rels[q->target_rel];
    uint32_t updates = 0, inserts = 0;
    for (uint32_t i = 0; i < rel->n_visible; i++)
        updates |= q->set_exprs[i] ? expr_traits(q->set_exprs[i]) : 0;
    for (uint32_t i = 0; i < q->n_targets; i++)
        inserts |= expr_traits(q->targets[i].expr);
    bool is_seen = ((updates | inserts) & EXPR_SEES_WRITES) || (updates & inserts & EXPR_IN_TURN) ||
                   dispatch_has_triggers(p, rel->object);
    return is_seen ? PLAN_ROUTE_RUNS : PLAN_ROUTE_PHASES;
}

/* Lists the columns that RETURNING reads. The writers output `returned`. An INSERT cannot output
 * the columns of the source, so these go to `beside` if there is one. */
static void list_returned(struct planner *p, const struct query *q, struct carried *returned,
                          struct carried *beside)
{
    struct carried all = {.p = p, .target = UINT32_MAX};
    *returned = *beside = all;
    struct rel *target = p->b->rels[q->target_rel];
    if (q->n_returning) /* A writer without columns would output no rows. */
        expr_walk(target->n_visible ? rel_column_expr(p->b, target, 0) : q->merge->chosen,
                  add_carried, &all);
    for (uint32_t i = 0; i < q->n_returning; i++)
        expr_walk(q->returning[i].expr, add_carried, &all);
    for (uint32_t i = 0; i < all.n; i++) {
        uint32_t rel = all.items[i]->rel;
        bool is_of_source =
            rel != q->target_rel && rel != q->merge->chosen->rel && !is_old_column(q, all.items[i]);
        expr_walk(all.items[i], add_carried, is_of_source && q->merge->inserts ? beside : returned);
    }
}

/* Repeats the columns `beside` at the end of the rows, where a Route expects what it carries. */
static struct pnode *append_columns(struct planner *p, struct pnode *rows,
                                    const struct carried *beside)
{
    if (!beside->n)
        return rows;
    struct expr **outs = arena_array(p->arena, struct expr *, rows->n_outs + beside->n);
    memcpy(outs, rows->outs, rows->n_outs * sizeof *outs);
    memcpy(outs + rows->n_outs, beside->items, beside->n * sizeof *outs);
    return node_project(p, rows, outs, rows->n_outs + beside->n);
}

static int refuse_foreign_merge(const struct rel *target, struct err *err)
{
    const struct cat_object *table = target->object;
    for (const struct partition_node *node = target->read; node && !is_foreign_table(table);
         node = node->next)
        table = node->table;
    if (!is_foreign_table(table))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot execute MERGE on relation \"%s\"", table->name);
    return err_detail(err, "This operation is not supported for foreign tables.");
}

static struct pnode *skip_projections(struct pnode *n)
{
    while (n->kind == PLAN_OP_PROJECT)
        n = n->child[0];
    return n;
}

/* A hash join that spills would lose the order of a sorted source, and so change the order of the
 * actions. A left join can keep an order only if it has no conditions besides its keys. */
static void keep_source_order(struct pnode *pairs)
{
    struct pnode *join = skip_projections(pairs);
    if (join->kind != PLAN_OP_HASH_JOIN || skip_projections(join->child[0])->kind != PLAN_OP_SORT)
        return;

    bool is_plain_left = join->join_type == PLAN_JOIN_LEFT && !join->n_terms;
    join->ordered |= is_plain_left || join->join_type == PLAN_JOIN_INNER;
}

static int plan_merge(struct planner *p, struct query *q, struct pnode *pairs, struct pnode **out,
                      struct err *err)
{
    enum { ACTION_KINDS = 3 };
    uint8_t commands[ACTION_KINDS] = {PLAN_DELETE, PLAN_UPDATE, PLAN_INSERT};
    struct expr *picks[ACTION_KINDS] = {q->merge->deletes, q->merge->updates, q->merge->inserts};
    uint32_t count = 0;
    if (refuse_foreign_merge(p->b->rels[q->target_rel], err))
        return err->code;
    for (uint32_t i = 0; i < ACTION_KINDS; i++) {
        commands[count] = commands[i];
        picks[count] = picks[i];
        count += picks[i] != NULL;
    }
    keep_source_order(pairs);
    *out = copy_old_row(p, q, make_choices(p, q, pairs));
    struct carried returned, beside;
    list_returned(p, q, &returned, &beside);
    if (count == 1 && !q->n_returning)
        return plan_action(p, q, commands[0], &returned, *out, out, err);
    if (count) {
        struct pnode *n = dispatch_create(p, q, append_columns(p, *out, &beside), picks, count,
                                          beside.n ? PLAN_ROUTE_ROWS : choose_merge_order(p, q));
        for (uint32_t i = 0; i < count; i++)
            if (plan_action(p, q, commands[i], &returned, dispatch_input(p, n),
                            &n->route->ways[i].writer, err))
                return err->code;
        for (uint32_t i = 0; i < beside.n; i++)
            expr_walk(beside.items[i], add_carried, &returned);
        n->route->n_carried = (uint16_t)beside.n;
        n->outs = returned.items;
        n->n_outs = returned.n;
        *out = n;
    }
    *out = finish(p, q, *out);
    return 0;
}

/* A row trigger may change a setting, like any volatile function. Calls that read settings must
 * then take turns with the rows that are written. */
static void note_triggers(struct planner *p, const struct query *q)
{
    const struct rel *rel = p->b->rels[q->target_rel];
    bool reads = false;
    for (uint32_t i = 0; i < q->n_returning; i++)
        reads |= expr_contains(q->returning[i].expr, setting_reader_is_call);
    for (uint32_t i = 0; i < q->n_targets; i++)
        reads |= expr_contains(q->targets[i].expr, setting_reader_is_call);
    for (uint32_t i = 0; q->set_exprs && i < rel->n_visible; i++)
        if (q->set_exprs[i])
            reads |= expr_contains(q->set_exprs[i], setting_reader_is_call);
    /* The triggers of a view or of a partitioned table do not belong to an operator's target. */
    if (p->value_needs &&
        (is_view(rel) || (rel->partitioned && dispatch_has_triggers(p, rel->object))))
        value_needs_add_all(p);
    if (reads && dispatch_has_triggers(p, rel->object))
        p->statement_traits |= EXPR_SEES_WRITES;
}

struct key_search {
    struct planner *p;
    uint32_t target;
    bool is_found;
    bool skips_own_tests; /* A DELETE carries the key for them. */
};

static bool find_written_key(const struct expr *e, void *arg, bool *stop)
{
    struct key_search *s = arg;
    if (s->skips_own_tests && e->op == EXPR_FUNC && e->func == FN_IS_OWN_ROW &&
        e->args[1]->rel == s->target)
        return false;
    const struct rel *rel = e->op == EXPR_COLUMN ? bind_rel(s->p->b, e->rel) : NULL;
    if (rel && rel->columns[e->index].attnum == REL_KEY)
        *stop = s->is_found |= e->rel == s->target || !s->p->known[e->rel].is_in_from;
    return true;
}

static struct expr *answer_own_test(struct expr *e, void *arg, struct err *err)
{
    struct key_search search = *(const struct key_search *)arg;
    if (e->op == EXPR_FUNC && e->func == FN_IS_OWN_ROW)
        expr_walk(e->args[1], find_written_key, &search);
    return search.is_found ? expr_const_bool(search.p->arena, true) : e;
}

/* A view may ask whether a row is the transaction's own (bind_xmin.h). A written row always is. */
static int answer_own_tests(struct planner *p, const struct query *q, struct err *err)
{
    struct key_search search = {p, q->target_rel};
    bool returns_written = q->command != PLAN_DELETE && !q->merge && !q->returned;
    for (uint32_t i = 0; returns_written && i < q->n_returning; i++) {
        struct expr **e = &q->returning[i].expr;
        if (expr_rewrite(p->arena, *e, answer_own_test, &search, e, err))
            return err->code;
    }

    for (struct view_check *c = p->b->rels[q->target_rel]->through->checks; c; c = c->next)
        if (expr_rewrite(p->arena, c->condition, answer_own_test, &search, &c->condition, err))
            return err->code;
    return 0;
}

/* Only scans supply ctid. The binder cannot refuse it for a written row if a view hides it. */
static int check_written_keys(struct planner *p, const struct query *q, struct err *err)
{
    const struct rel *target = p->b->rels[q->target_rel];
    struct key_search search = {p, q->target_rel};
    if (!target->through)
        return 0;
    if (p->b->xmin.is_used && answer_own_tests(p, q, err))
        return err->code;
    search.skips_own_tests = q->command == PLAN_DELETE && !q->merge;
    for (uint32_t i = 0; i < q->n_returning; i++)
        expr_walk(q->returning[i].expr, find_written_key, &search);
    for (const struct view_check *check = target->through->checks; check; check = check->next)
        expr_walk(check->condition, find_written_key, &search);
    for (uint32_t i = 0; q->conflict && q->conflict->set && i <= target->n_visible; i++) {
        const struct expr *e = i < target->n_visible ? q->conflict->set[i] : q->conflict->where;
        if (e)
            expr_walk(e, find_written_key, &search);
    }
    if (!search.is_found)
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "system column \"ctid\" of a written row is not supported");
}

static int plan_by_rows(struct planner *p, struct query *q, struct pnode **out, struct err *err)
{
    struct pnode *source;
    struct expr **terms = NULL; /* of an INSERT: COPY's WHERE */
    uint32_t n_terms = 0, cap = 0;
    struct recheck *recheck = NULL;
    int rc = 0;
    struct rel *target = p->b->rels[q->target_rel];
    if (is_foreign_table(target->object) && !target->partitioned)
        target->lock = KV_LOCK_UPDATE; /* The server locks the rows that it changes. */
    if (q->command != PLAN_INSERT && !is_written_elsewhere(target))
        rc = recheck_plan(p, q, &recheck, err);
    propagate_partition_keys(p, q);
    split_terms(p->arena, q->where, &terms, &n_terms, &cap);
    p->key_hints = key_hints_for_write(p, target, terms, n_terms);
    if (rc == 0)
        rc = plan_from(p, q->from, terms, n_terms, NULL, 0, &source, err);
    p->key_hints = NULL;
    if (rc == 0 && recheck) {
        source = recheck_add_inputs(p, recheck, source);
        q = arena_memdup(p->arena, q, sizeof *q);
        q->recheck = recheck_condition(p, recheck);
    }
    if (rc == 0 && q->command == PLAN_UPDATE && bind_returning_before(q))
        rc = plan_update_with_old(p, q, source, out, err);
    else if (rc == 0)
        rc = q->merge ? plan_merge(p, q, source, out, err) : plan_writer(p, q, source, out, err);
    return rc;
}

int plan_dml(struct planner *p, struct query *q, struct pnode **out, struct err *err)
{
    if (check_written_keys(p, q, err))
        return err->code;
    note_triggers(p, q);
    if (plan_cte_bodies(p, q, err))
        return err->code;
    struct pnode *whole = foreign_change_plan(p, q);
    if (whole)
        *out = finish(p, q, whole);
    else if (plan_by_rows(p, q, out, err))
        return err->code;
    p->writes = true;
    plan_ctes_of(p, q, out);
    return 0;
}
