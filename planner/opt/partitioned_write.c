/* partitioned_write.c: plans INSERT, UPDATE and DELETE on a partitioned table. */
#include <string.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/routine.h"
#include "planner/opt/partitioned.h"
#include "planner/opt/trigger_effects.h"

struct columns {
    struct planner *p;
    struct expr **items;
    uint32_t n, cap;
};

struct writing {
    struct planner *p;
    struct rel *rel;
    writer_maker *make;
    struct expr *oid; /* The relation's tableoid column. */
    bool fires;       /* Whether the table has statement-level triggers or transition tables. */
    struct err *err;
    int rc; /* The first error, or 0. Nodes that are built after an error are discarded. */
    bool reads_nothing; /* The WHERE clause is a constant that no row passes. */
    bool is_moving;     /* The INSERT that is being planned takes rows from other partitions. */
};

static void add_column(struct columns *c, struct expr *e)
{
    for (uint32_t i = 0; i < c->n; i++)
        if (expr_equal(c->items[i], e))
            return;
    c->items = bind_grow(c->p->b, c->items, c->n, &c->cap, sizeof(struct expr *));
    c->items[c->n++] = e;
}

static bool collect(const struct expr *e, void *columns, bool *stop)
{
    if (e->op == EXPR_COLUMN)
        add_column(columns, (struct expr *)e);
    return true;
}

static void add_columns_of(struct columns *c, const struct expr *e)
{
    if (e)
        expr_walk(e, collect, c);
}

static struct pnode *make_project(struct planner *p, struct pnode *rows, struct expr **outs,
                                  struct expr **defs, uint32_t n)
{
    struct pnode *project = node_new(p, PLAN_OP_PROJECT, rows, NULL);
    project->outs = outs;
    project->defs = defs;
    project->n_outs = n;
    project->n_order = 0;
    node_price(p, project);
    return project;
}

/* Returns `rows` with `n` more columns. Column i is computed as values[i], and parent nodes refer
 * to it as names[i]. */
static struct pnode *add_values(struct planner *p, struct pnode *rows, struct expr *const *names,
                                struct expr *const *values, uint32_t n)
{
    uint32_t had = rows->n_outs;
    struct expr **outs = arena_array(p->arena, struct expr *, had + n + 1),
                **defs = arena_array(p->arena, struct expr *, had + n + 1);
    for (uint32_t i = 0; i < had + n; i++) {
        outs[i] = i < had ? rows->outs[i] : names[i - had];
        defs[i] = i < had ? rows->outs[i] : values[i - had];
    }
    return make_project(p, rows, outs, defs, had + n);
}

static struct expr *make_oid(struct planner *p, const struct cat_object *table)
{
    struct datum oid = {.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = table->oid};
    return expr_const(p->arena, TYPE_OID, -1, &oid);
}

/* ---- dispatching rows to several writers ---- */

struct pnode *dispatch_create(struct planner *p, struct query *q, struct pnode *rows,
                              struct expr *const *conditions, uint32_t count,
                              enum plan_route_order order)
{
    struct route *route = arena_new(p->arena, struct route);
    *route = (struct route){.slot = p->b->n_ctes++, .order = (uint8_t)order, .n_ways = count};
    route->oid = expr_column(p->arena, UINT32_MAX - 3, UINT16_MAX, TYPE_OID, -1);
    route->ways = arena_array(p->arena, struct route_way, count);
    struct expr *way = expr_new(p->arena, EXPR_CASE, TYPE_OID, -1, count * 2 - 1);
    for (size_t i = 0; i + 1 < count; i++) {
        way->args[i * 2] = conditions[i];
        way->args[i * 2 + 1] = expr_const_int(p->arena, TYPE_OID, (uint32_t)i);
    }
    way->args[way->n_args - 1] = expr_const_int(p->arena, TYPE_OID, count - 1);
    if (count == 1)
        way = way->args[0];
    struct pnode *n = node_new(p, PLAN_OP_ROUTE, add_values(p, rows, &route->oid, &way, 1), NULL);
    n->route = route;
    n->query = q;
    n->rel = p->b->rels[q->target_rel];
    n->n_order = n->n_outs = 0;
    node_price(p, n);
    return n;
}

struct pnode *dispatch_input(struct planner *p, const struct pnode *dispatch)
{
    struct pnode *rows = node_new(p, PLAN_OP_CTE_SCAN, NULL, NULL);
    rows->slot = dispatch->route->slot;
    rows->rows = dispatch->child[0]->rows;
    node_outs(p, rows, dispatch->child[0]->outs, dispatch->child[0]->n_outs);
    node_price(p, rows);
    return rows;
}

bool dispatch_has_triggers(struct planner *p, const struct cat_object *table)
{
    const struct cat_object **triggers, *below;
    bool has_any =
        catalog_view_list_attached(p->b->view, CLASS_TRIGGER, table->oid, p->arena, &triggers) > 0;
    for (uint64_t at = 0; !has_any && (below = inherit_next(p->b->view, table, &at));)
        has_any = dispatch_has_triggers(p, below);
    return has_any;
}

/* ---- translating the statement for one partition ---- */

struct translation {
    struct writing *w;
    const struct rel *part;
    /* The relation number of EXCLUDED in ON CONFLICT, or UINT32_MAX if there is none. */
    uint32_t excluded;
    /* For each column of the parent, its position in `part`, or -1 if the partition lacks it. */
    int32_t *places;
};

static struct expr *translate_column(struct expr *e, void *arg, struct err *err)
{
    const struct translation *t = arg;
    struct planner *p = t->w->p;
    if (e->op != EXPR_COLUMN || (e->rel != t->part->number && e->rel != t->excluded))
        return e;
    if (t->places[e->index] >= 0)
        return expr_column(p->arena, e->rel, (uint32_t)t->places[e->index], e->type, e->typmod);
    return e->type == TYPE_OID ? make_oid(p, t->part->object)
                               : expr_const_null(p->arena, e->type, -1);
}

static struct expr *translate(struct translation *t, struct expr *e)
{
    if (e && !t->w->rc)
        t->w->rc = expr_rewrite(t->w->p->arena, e, translate_column, t, &e, t->w->err);
    return e;
}

/* Translates an array with one expression for each column of the parent into the column order of
 * the partition. Returns NULL if `row` is NULL. */
static struct expr **translate_row(struct translation *t, struct expr *const *row)
{
    uint32_t n = t->w->rel->n_visible;
    struct expr **own =
        row ? arena_array(t->w->p->arena, struct expr *, t->part->n_visible + 1) : NULL;
    for (uint32_t i = 0; row && i < n; i++)
        own[t->places[i]] = translate(t, row[i]);
    return own;
}

static void find_places(struct translation *t)
{
    struct writing *w = t->w;
    const struct rel *same = bind_partition_rel(w->p->b, w->rel, t->part->object);
    t->places = arena_array(w->p->arena, int32_t, same->n_columns);
    for (uint32_t i = 0; i < w->rel->n_columns; i++) {
        t->places[i] = -1;
        for (uint32_t k = 0; k < t->part->n_columns; k++)
            if (t->part->columns[k].attnum == same->columns[i].attnum)
                t->places[i] = (int32_t)k;
        if (!w->rc && bug_if(i < same->n_visible && t->places[i] < 0, w->err))
            w->rc = w->err->code;
    }
}

/* Returns the index of the partition `table` that corresponds to index number `at` of the target
 * relation, or NULL if there is none. The target may be any number of levels above. */
static const struct cat_index *find_index(const struct writing *w, const struct cat_object *table,
                                          uint32_t at)
{
    const struct cat_object *parent = partition_parent(w->p->b->view, table);
    if (table->oid == w->rel->object->oid)
        return &table->relation->indexes[at];
    const struct cat_index *above = find_index(w, parent, at);
    return above ? partition_match_index(parent, above, table) : NULL;
}

static struct on_conflict *translate_conflict(struct translation *t, const struct on_conflict *c)
{
    struct writing *w = t->w;
    const struct cat_object *table = t->part->object;
    struct on_conflict *own = arena_memdup(w->p->arena, c, sizeof *c);
    own->arbiters = arena_array(w->p->arena, uint32_t, c->n_arbiters + 1);
    for (uint32_t i = 0; !w->rc && i < c->n_arbiters; i++) {
        const struct cat_index *index = find_index(w, table, c->arbiters[i]);
        if (index && index->valid)
            own->arbiters[i] = (uint32_t)(index - table->relation->indexes);
        else
            w->rc = err_set(w->err, ERR_INVALID_COLUMN_REFERENCE,
                            "partition \"%s\" has no unique constraint matching the ON CONFLICT "
                            "specification",
                            table->name);
    }
    own->set = translate_row(t, c->set);
    own->where = translate(t, c->where);
    return own;
}

static struct write_view *translate_checks(struct translation *t, const struct write_view *through)
{
    struct arena *arena = t->w->p->arena;
    struct write_view *own = arena_new(arena, struct write_view);
    struct view_check **last = &own->checks;
    for (const struct view_check *c = through->checks; c; c = c->next) {
        /* A row that moves is checked against the policies for UPDATE only. */
        if (t->w->is_moving && c->policy_kind == PLAN_CHECK_POLICY_INSERT)
            continue;
        bool checks_move = t->w->is_moving && c->policy_kind == PLAN_CHECK_POLICY_UPDATE;
        *last = arena_new(arena, struct view_check);
        **last = (struct view_check){NULL, c->view, translate(t, c->condition),
                                     checks_move ? PLAN_CHECK_POLICY : c->policy_kind};
        last = &(*last)->next;
    }
    return own;
}

static struct query *translate_query(struct translation *t, const struct query *q)
{
    struct planner *p = t->w->p;
    struct query *own = arena_memdup(p->arena, q, sizeof *q);
    own->where = translate(t, q->where);
    own->set_exprs = translate_row(t, q->set_exprs);
    own->conflict = q->conflict ? translate_conflict(t, q->conflict) : NULL;
    own->n_targets = q->command == PLAN_INSERT ? t->part->n_visible : 0;
    own->targets = arena_array(p->arena, struct target, own->n_targets + 1);
    for (uint32_t i = 0; i < own->n_targets; i++)
        own->targets[i].expr = rel_column_expr(p->b, (struct rel *)t->part, i);
    own->returning = arena_array(p->arena, struct target, q->n_returning + 1);
    for (uint32_t i = 0; i < q->n_returning; i++)
        own->returning[i].expr = translate(t, q->returning[i].expr);
    return own;
}

static void make_branch(struct writing *w, const struct query *q, const struct pnode *route,
                        struct route_way *way)
{
    struct planner *p = w->p;
    struct rel *part = way->target.rel = arena_memdup(p->arena, w->rel, sizeof *w->rel);
    bind_table_columns(p->b, part, way->table, true);
    part->routed = true;
    part->read = w->reads_nothing ? NULL : part->read;
    part->left_within = q->leaves && q->command == PLAN_DELETE ? w->rel->object : NULL;
    part->whole = w->fires ? w->rel->object : NULL;
    struct translation t = {w, part, UINT32_MAX};
    if (q->conflict && q->conflict->set) {
        t.excluded = q->conflict->excluded_rel;
        struct rel *excluded = arena_memdup(p->arena, p->b->rels[t.excluded], sizeof *excluded);
        excluded->object = way->table;
        excluded->columns = part->columns;
        way->excluded.rel = excluded;
    }
    find_places(&t);
    if (w->rc)
        return;
    part->through = part->through ? translate_checks(&t, part->through) : NULL;
    struct query *own = translate_query(&t, q);
    struct pnode *rows = node_new(p, PLAN_OP_CTE_SCAN, NULL, NULL);
    rows->slot = route->route->slot;
    rows->rows = route->rows;
    node_outs(p, rows, route->child[0]->outs, route->child[0]->n_outs);
    for (uint32_t i = 0; i < rows->n_outs; i++)
        rows->outs[i] = translate(&t, rows->outs[i]);
    stand_in_swap(p, &way->target);
    node_price(p, rows);
    way->writer = w->rc ? NULL : w->make(p, own, rows);
    stand_in_swap(p, &way->target);
}

/* Returns whether a trigger of the table could see the order of the rows. PostgreSQL's COPY writes
 * partition by partition unless there is a BEFORE ROW trigger or a transition table. */
static bool shows_order(struct planner *p, const struct cat_object *table, bool is_copy)
{
    enum { BEFORE_INSERT = TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_INSERT };
    const struct cat_object **all;
    for (uint32_t n =
             catalog_view_list_attached(p->b->view, CLASS_TRIGGER, table->oid, p->arena, &all);
         n-- > 0;) {
        const struct cat_trigger *t = all[n]->trigger;
        if (!is_copy || (t->type & BEFORE_INSERT) == BEFORE_INSERT ||
            ((t->type & TRIGGER_INSERT) && t->new_table))
            return true;
    }
    return false;
}

/* Returns a Route node that sends `rows` to a writer for each of `tables`. `q` must have no FROM
 * clause, and its RETURNING list must consist of plain columns, which become the output of the
 * Route. */
static struct pnode *make_route(struct writing *w, struct query *q, struct pnode *rows,
                                const struct partition_node *tables)
{
    struct planner *p = w->p;
    struct pnode *n = node_new(p, PLAN_OP_ROUTE, rows, NULL);
    struct route *route = n->route = arena_new(p->arena, struct route);
    *route = (struct route){.slot = p->b->n_ctes++, .oid = w->oid};
    route->order = shows_order(p, w->rel->object, !q->shares) ? PLAN_ROUTE_RUNS : PLAN_ROUTE_GROUPS;
    n->query = q;
    n->rel = w->rel;
    n->n_order = 0;
    n->n_outs = q->n_returning;
    n->outs = arena_array(p->arena, struct expr *, n->n_outs + 1);
    for (uint32_t i = 0; i < n->n_outs; i++)
        n->outs[i] = q->returning[i].expr;
    uint32_t count = 0;
    for (const struct partition_node *node = tables; node; node = node->next)
        count++;
    route->ways = arena_array(p->arena, struct route_way, count);
    for (const struct partition_node *node = tables; node && !w->rc; node = node->next) {
        struct route_way *way = &route->ways[route->n_ways++];
        way->table = node->table;
        if (shows_order(p, node->table, !q->shares))
            route->order = PLAN_ROUTE_RUNS;
        if (!is_partitioned(node->table))
            make_branch(w, q, n, way);
    }
    node_price(p, n);
    return n;
}

static void set_returned(struct planner *p, struct query *q, const struct columns *columns)
{
    q->n_returning = columns->n;
    q->returning = arena_array(p->arena, struct target, columns->n + 1);
    for (uint32_t i = 0; i < columns->n; i++)
        q->returning[i].expr = columns->items[i];
}

/* ---- choosing the partition of a row ---- */

static struct expr *make_choice(struct writing *w, const struct partition_node **node)
{
    struct expr *choice = make_oid(w->p, (*node)->table);
    if (!w->rc)
        w->rc = partition_routing_expr(w->p, w->rel, node, &choice, w->err);
    return choice;
}

static struct pnode *insert_rows(struct writing *w, struct query *q, struct pnode *source,
                                 struct expr **row, struct prune_input input)
{
    struct planner *p = w->p;
    uint32_t width = w->rel->n_visible;
    struct partition_node *tables;
    input.row = row;
    if (w->rc || (w->rc = prune_partitions(p, w->rel, &input, &tables, w->err)))
        return source;
    struct expr **names = arena_array(p->arena, struct expr *, width + 1);
    for (uint32_t i = 0; i < width; i++)
        names[i] = rel_column_expr(p->b, w->rel, i);
    const struct partition_node *first = tables;
    struct expr *choice = make_choice(w, &first);
    struct pnode *rows = make_project(p, source, names, row, width);
    return make_route(w, q, add_values(p, rows, &w->oid, &choice, 1), tables);
}

/* ---- rows that may move to another partition ---- */

struct new_row {
    uint32_t rel;
    struct expr **values;
};

static struct expr *put_new(struct expr *e, void *arg, struct err *err)
{
    const struct new_row *row = arg;
    return e->op == EXPR_COLUMN && e->rel == row->rel ? row->values[e->index] : e;
}

/* Collects the columns used in the partition key of `table` or of a partition below it. */
static void add_key_columns(struct writing *w, const struct cat_object *table, struct columns *key)
{
    struct expr *parts[PARTITION_KEYS_MAX];
    const struct cat_object *below;
    if (!is_partitioned(table) || w->rc ||
        (w->rc = bind_partition_key(w->p->b, w->rel, table, parts, w->err)))
        return;
    for (uint32_t i = 0; i < partition_count(&table->relation->partition_key); i++)
        add_columns_of(key, parts[i]);
    uint64_t at = 0;
    while ((below = catalog_view_next_attached(w->p->b->view, table->oid, &at)))
        add_key_columns(w, below, key);
}

static struct pnode *lock_rows(struct planner *p, const struct query *q, struct pnode *source)
{
    struct pnode *rows = node_new(p, PLAN_OP_LOCK_ROWS, source, NULL);
    rows->locks = arena_memdup(p->arena, q, sizeof *q);
    rows->locks->recheck = q->where;
    node_price(p, rows);
    return rows;
}

/* Returns a pseudo-column that names a computed value, which belongs to no relation. */
static struct expr *make_name(struct writing *w, uint32_t at, const struct expr *value)
{
    return expr_column(w->p->arena, UINT32_MAX - 3, at, value->type, value->typmod);
}

/* Locks the rows of `source` and computes their new values. Fills `row` with the expressions that
 * name the new values, and sets *stays to a column that is true if the row stays in its partition.
 */
static struct pnode *compute_rows(struct writing *w, struct query *q, struct pnode *source,
                                  const struct partition_node *tables, struct expr **row,
                                  struct expr **stays)
{
    struct planner *p = w->p;
    struct pnode *rows = lock_rows(p, q, source);
    struct expr **names = arena_array(p->arena, struct expr *, w->rel->n_visible + 1),
                **values = arena_array(p->arena, struct expr *, w->rel->n_visible + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < w->rel->n_visible; i++) {
        row[i] = rel_column_expr(p->b, w->rel, i);
        if (!q->set_exprs[i])
            continue;
        values[n] = q->set_exprs[i];
        row[i] = names[n++] = make_name(w, i, row[i]);
    }
    struct expr *choice = make_choice(w, &tables);
    if (!w->rc)
        w->rc = expr_rewrite(p->arena, choice, put_new, &(struct new_row){w->rel->number, row},
                             &choice, w->err);
    if (!w->rc)
        w->rc = resolve_oper_name(p->b, "=", w->oid, choice, NULL, &choice, w->err);
    *stays = make_name(w, w->rel->n_columns, choice);
    return add_values(p, add_values(p, rows, names, values, n), stays, &choice, 1);
}

static bool may_set_key(struct writing *w, uint32_t function_oid, const struct columns *key)
{
    const struct cat_object *function = catalog_view_object(w->p->b->view, function_oid);
    bool may_set = !OPTIMIZATION(trigger_key_analysis);
    if (function)
        bind_use(w->p->b, function_oid, 0);
    for (uint32_t i = 0; !may_set && i < key->n; i++) {
        const struct rel_column *column = &w->rel->columns[key->items[i]->index];
        /* The built-in trigger functions set no columns of other types. */
        may_set = function ? trigger_effects_may_set(function, column->name, w->p->arena)
                           : column->type == TYPE_TSVECTOR;
    }
    return may_set;
}

/* Returns whether a partition that the UPDATE reads has a BEFORE ROW trigger for it. Unless `key`
 * is NULL, only triggers that may set one of these columns count. */
static bool has_before_trigger(struct writing *w, const struct columns *key)
{
    enum { WATCHES = TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_UPDATE };
    struct intmap examined;
    bool has_one = false;
    if (w->p->opt->applies_rows) /* A subscriber chooses the partition before any trigger fires. */
        return false;
    intmap_init(&examined);
    for (const struct partition_node *node = w->rel->read; node && !has_one; node = node->next) {
        const struct cat_object **all;
        uint32_t n = catalog_view_list_attached(w->p->b->view, CLASS_TRIGGER, node->table->oid,
                                                w->p->arena, &all);
        for (uint32_t i = 0; i < n && !has_one; i++) {
            const struct cat_trigger *t = all[i]->trigger;
            if ((t->type & WATCHES) != WATCHES || t->enabled == 'D' ||
                intmap_get(&examined, t->function))
                continue;
            intmap_put(&examined, t->function, w);
            has_one = !key || may_set_key(w, t->function, key);
        }
    }
    intmap_done(&examined);
    return has_one;
}

static uint32_t root_oid(const struct catalog_view *view, const struct cat_object *table)
{
    const struct cat_object *parent = inherit_parent(view, table, 0);
    return parent ? root_oid(view, parent) : table->oid;
}

/* Returns whether a table of the same partition tree has a foreign key that references `table` or
 * one of its ancestors. */
static bool is_self_referencing(const struct catalog_view *view, const struct cat_object *table)
{
    uint32_t root = root_oid(view, table);
    for (; table; table = inherit_parent(view, table, 0))
        for (uint32_t i = 0; i < table->relation->n_referenced_by; i++) {
            const struct cat_object *referencing =
                catalog_view_object(view, table->relation->referenced_by[i]);
            if (referencing && root_oid(view, referencing) == root)
                return true;
        }
    return false;
}

/* Deletes `rows` from their partitions and inserts the new values `row`, which are among their
 * columns. */
static struct pnode *move_rows(struct writing *w, const struct query *q, struct pnode *rows,
                               struct expr **row)
{
    struct planner *p = w->p;
    struct query *removal = arena_memdup(p->arena, q, sizeof *q);
    struct query *insertion = arena_memdup(p->arena, q, sizeof *q);
    struct columns moved = {.p = p};
    add_column(&moved, w->oid);
    for (uint32_t i = 0; i < w->rel->n_visible; i++)
        add_column(&moved, row[i]);
    removal->where = insertion->where = NULL;
    removal->command = PLAN_DELETE;
    removal->leaves = true;
    removal->in_with = true; /* A moved row is counted by its INSERT, not by this DELETE. */
    removal->set_exprs = row;
    set_returned(p, removal, &moved);
    insertion->command = PLAN_INSERT;
    insertion->set_exprs = NULL;
    struct pnode *removed = make_route(w, removal, rows, w->rel->read);

    w->is_moving = true;
    struct pnode *inserted = insert_rows(w, insertion, removed, row, (struct prune_input){0});
    w->is_moving = false;
    return inserted;
}

/* Plans an UPDATE whose SET clause alone decides which rows move. */
static struct pnode *update_or_move(struct writing *w, struct query *q, struct pnode *source,
                                    const struct partition_node *tables)
{
    struct planner *p = w->p;
    uint32_t width = w->rel->n_visible;
    struct expr **row = arena_array(p->arena, struct expr *, width + 1), *stays;
    struct pnode *all = compute_rows(w, q, source, tables, row, &stays);
    if (w->rc)
        return source;
    /* If there are triggers, route row by row, so that they see the DELETE and INSERT of one row
     * before those of the next. Likewise, the ON UPDATE actions for one row must precede the
     * foreign key checks of the next, which may reference it. */
    bool row_by_row =
        dispatch_has_triggers(p, w->rel->object) || is_self_referencing(p->b->view, w->rel->object);
    struct pnode *both =
        dispatch_create(p, q, all, &stays, 2, row_by_row ? PLAN_ROUTE_ROWS : PLAN_ROUTE_GROUPS);
    struct query *update = arena_memdup(p->arena, q, sizeof *q);
    update->where = NULL;
    update->has_locked_input = true;
    update->set_exprs = arena_array(p->arena, struct expr *, width + 1);
    for (uint32_t i = 0; i < width; i++)
        update->set_exprs[i] = q->set_exprs[i] ? row[i] : NULL;
    struct pnode *kept = make_route(w, update, dispatch_input(p, both), w->rel->read);
    both->route->ways[0].writer = kept;
    both->route->ways[1].writer = move_rows(w, q, dispatch_input(p, both), row);
    both->outs = kept->outs;
    both->n_outs = kept->n_outs;
    return both;
}

/* Offers a locked row to the UPDATE of its partition, which fires the BEFORE triggers and writes
 * the row only if it still fits. The output has the new row in the relation's columns. It also has
 * the pseudo-columns `copies`, which hold the relation's old columns and then a flag that is true
 * if the row was written. */
static struct pnode *try_update(struct writing *w, const struct query *q, struct pnode *input,
                                struct expr **copies)
{
    struct planner *p = w->p;
    uint32_t n = w->rel->n_columns;
    struct expr **values = arena_array(p->arena, struct expr *, n + 1);
    struct query *update = arena_memdup(p->arena, q, sizeof *q);
    struct columns returned = {.p = p};
    for (uint32_t i = 0; i < q->n_returning; i++)
        add_column(&returned, q->returning[i].expr);
    for (uint32_t i = 0; i <= n; i++) {
        values[i] = i < n ? rel_column_expr(p->b, w->rel, i) : expr_const_bool(p->arena, true);
        copies[i] = make_name(w, n + i, values[i]);
        if (i < w->rel->n_visible)
            add_column(&returned, values[i]);
        add_column(&returned, copies[i]);
    }
    update->where = NULL;
    update->leaves = true;
    set_returned(p, update, &returned);
    return make_route(w, update, add_values(p, input, copies, values, n + 1), w->rel->read);
}

/* Moves a row that try_update has returned unwritten. */
static struct pnode *move_unwritten(struct writing *w, const struct query *q, struct pnode *input,
                                    struct expr *const *copies)
{
    struct planner *p = w->p;
    uint32_t n = w->rel->n_columns, width = w->rel->n_visible;
    struct expr **names = arena_array(p->arena, struct expr *, n + width);
    struct expr **values = arena_array(p->arena, struct expr *, n + width);
    for (uint32_t i = 0; i < n; i++) {
        names[i] = rel_column_expr(p->b, w->rel, i);
        values[i] = copies[i];
    }
    for (uint32_t i = 0; i < width; i++) {
        names[n + i] = make_name(w, i, names[i]);
        values[n + i] = names[i];
    }
    return move_rows(w, q, make_project(p, input, names, values, n + width), names + n);
}

/* Plans an UPDATE that finishes one row before it starts the next, and decides after the BEFORE
 * triggers whether the row moves. RETURNING may read other relations. */
static struct pnode *update_or_move_each(struct writing *w, const struct query *whole,
                                         struct pnode *source)
{
    struct planner *p = w->p;
    struct query *q = arena_memdup(p->arena, whole, sizeof *q);
    struct columns returned = {.p = p}, others = {.p = p};
    for (uint32_t i = 0; i < q->n_returning; i++) {
        struct expr *column = q->returning[i].expr;
        add_column(column->rel == w->rel->number ? &returned : &others, column);
    }
    set_returned(p, q, &returned);
    struct pnode *rows =
        add_values(p, lock_rows(p, q, source), others.items, others.items, others.n);
    struct pnode *each = dispatch_create(p, q, rows, NULL, 1, PLAN_ROUTE_ROWS);
    struct expr **copies = arena_array(p->arena, struct expr *, w->rel->n_columns + 1);
    struct pnode *tried = try_update(w, q, dispatch_input(p, each), copies);
    struct pnode *both =
        dispatch_create(p, q, tried, &copies[w->rel->n_columns], 2, PLAN_ROUTE_ROWS);
    struct expr **returns = arena_new(p->arena, struct expr *);
    *returns = expr_const_bool(p->arena, returned.n > 0);
    struct pnode *written = node_filter(p, dispatch_input(p, both), returns, 1);
    both->route->ways[0].writer =
        returned.n ? node_project(p, written, returned.items, returned.n) : written;
    both->route->ways[1].writer = move_unwritten(w, q, dispatch_input(p, both), copies);
    both->n_outs = returned.n;
    for (uint32_t i = 0; i < others.n; i++)
        add_column(&returned, others.items[i]);
    each->outs = both->outs = returned.items;
    each->n_outs = returned.n;
    each->route->n_carried = (uint16_t)others.n;
    each->route->ways[0].writer = both;
    return each;
}

/* ---- the whole statement ---- */

/* A remote scan sees the statement's earlier writes, and would meet a changed or moved row again. A
 * sort makes sure that all rows have been read before the first is written. */
static struct pnode *read_foreign_rows_first(const struct writing *w, struct pnode *rows)
{
    const struct partition_node *node = w->rel->read;
    while (node && !is_foreign_table(node->table))
        node = node->next;
    if (!node)
        return rows;
    rows = arena_memdup(w->p->arena, rows, sizeof *rows);
    rows->n_order = 0;
    return node_sort(w->p, rows, &(struct expr_order){.expr = w->oid}, 1, NULL, NULL);
}

static struct pnode *modify_rows(struct writing *w, struct query *q, struct pnode *source)
{
    struct planner *p = w->p;
    struct columns input = {.p = p};
    struct partition_node *tables = NULL;
    w->reads_nothing =
        q->where && q->where->op == EXPR_CONST && (q->where->value.null || !q->where->value.u.b);
    for (uint32_t i = 0; i < w->rel->n_columns; i++)
        add_column(&input, rel_column_expr(p->b, w->rel, i));
    add_columns_of(&input, q->where);
    for (uint32_t i = 0; q->set_exprs && i < w->rel->n_visible; i++)
        add_columns_of(&input, q->set_exprs[i]);
    for (uint32_t i = 0; i < q->n_returning; i++)
        add_column(&input, q->returning[i].expr);
    source = read_foreign_rows_first(w, node_project(p, source, input.items, input.n));
    struct columns key = {.p = p};
    bool sets_key = false, returns_others = false;
    if (q->set_exprs)
        add_key_columns(w, w->rel->object, &key);
    for (uint32_t i = 0; q->set_exprs && i < key.n; i++)
        sets_key |= q->set_exprs[key.items[i]->index] != NULL;
    for (uint32_t i = 0; i < q->n_returning; i++)
        returns_others |= q->returning[i].expr->rel != w->rel->number;
    if (sets_key ? returns_others || has_before_trigger(w, NULL)
                 : key.n && has_before_trigger(w, &key))
        return update_or_move_each(w, q, source);
    if (!sets_key)
        return make_route(w, q, source, w->rel->read);
    if (!w->rc)
        w->rc = prune_partitions(p, w->rel, &(struct prune_input){0}, &tables, w->err);
    return w->rc ? source : update_or_move(w, q, source, tables);
}

static bool is_fed_from_outside(const struct planner *p, const struct query *q)
{
    return q->from && q->from->is_leaf && p->b->rels[q->from->rel]->is_source;
}

/* Returns what pruning can know about the source of the INSERT `q`. */
static struct prune_input describe_source(const struct writing *w, const struct query *q)
{
    const struct planner *p = w->p;
    const struct rel *from = q->from && q->from->is_leaf ? p->b->rels[q->from->rel] : NULL;
    /* A cursor computes its rows with the settings of its first FETCH. */
    return (struct prune_input){
        .values = from && from->kind == REL_VALUES && !from->is_source ? from : NULL,
        .is_row_first = !q->from && !q->has_srf && !q->in_with && !q->n_ctes && !w->fires &&
                        !p->opt->for_cursor &&
                        !(p->statement_traits & (EXPR_SETS_SETTING | EXPR_SEES_WRITES))};
}

static bool has_statement_wide_triggers(struct planner *p, const struct cat_object *table)
{
    const struct cat_object **all;
    for (uint32_t n =
             catalog_view_list_attached(p->opt->view, CLASS_TRIGGER, table->oid, p->arena, &all);
         n-- > 0;)
        if (!(all[n]->trigger->type & TRIGGER_ROW) || all[n]->trigger->old_table ||
            all[n]->trigger->new_table)
            return true;
    return false;
}

static struct pnode *add_triggers(const struct writing *w, struct query *q, struct pnode *writers)
{
    if (!w->fires || w->rc)
        return writers;
    struct pnode *n = node_new(w->p, PLAN_OP_FIRE, writers, NULL);
    n->query = q;
    n->rel = w->rel;
    node_price(w->p, n);
    return n;
}

int plan_partitioned_write(struct planner *p, struct query *q, struct pnode *source,
                           struct expr **recheck, uint32_t n_recheck, writer_maker *make,
                           struct pnode **out, struct err *err)
{
    struct writing w = {.p = p, .rel = p->b->rels[q->target_rel], .make = make, .err = err};
    struct columns returned = {.p = p};
    w.fires = has_statement_wide_triggers(p, w.rel->object);
    for (uint32_t i = 0; i < w.rel->n_columns; i++) {
        if (w.rel->columns[i].attnum == REL_TABLEOID)
            w.oid = rel_column_expr(p->b, w.rel, i);
        if (w.rel->columns[i].attnum == REL_XMAX)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "cannot retrieve a system column in this context");
    }
    if (q->n_returning)
        add_column(&returned, w.oid); /* This ensures that there is at least one column. */
    for (uint32_t i = 0; i < q->n_returning; i++)
        add_columns_of(&returned, q->returning[i].expr);
    bind_use(p->b, w.rel->object->oid, KV_ROW_EXCLUSIVE);
    struct query *own = arena_new(p->arena, struct query);
    /* `shares` postpones constraint checks to the end. COPY must not do so, because it may resume
     * at any batch. */
    *own = (struct query){.command = q->command,
                          .target_rel = q->target_rel,
                          .where = n_recheck ? expr_and(p->arena, recheck, n_recheck) : NULL,
                          .set_exprs = q->set_exprs,
                          .conflict = q->conflict,
                          .returned = q->returned,
                          .in_with = q->in_with,
                          .has_locked_input = q->has_locked_input,
                          .is_merge_action = q->is_merge_action,
                          .shares = !is_fed_from_outside(p, q)};
    set_returned(p, own, &returned);
    if (q->command != PLAN_INSERT) {
        *out = add_triggers(&w, own, modify_rows(&w, own, source));
        return w.rc;
    }
    struct expr **row = arena_array(p->arena, struct expr *, q->n_targets + 1);
    for (uint32_t i = 0; i < q->n_targets; i++)
        row[i] = q->targets[i].expr;
    if (q->has_srf)
        source = plan_srf(p, row, q->n_targets, source);
    *out = add_triggers(&w, own, insert_rows(&w, own, source, row, describe_source(&w, q)));
    return w.rc;
}
