/* emit_dml.c: what the writing operators need to know of their table: storages, constraints,
 * foreign keys. */
#include <string.h>

#include <stdlib.h>

#include "base/config/optimization.h"
#include "planner/bind/bind_returning.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/stored/bind_virtual.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/older_results.h"
#include "planner/catalog/physical.h"
#include "planner/catalog/routine.h"
#include "planner/opt/access/index_paths.h"
#include "planner/opt/emit/emit_capture.h"
#include "planner/opt/emit/emit_foreign_write.h"
#include "planner/opt/emit/emit_index.h"
#include "planner/opt/emit/emit_trigger.h"
#include "planner/opt/emit/referrer_pruning.h"
#include "planner/opt/emit/slots.h"
#include "planner/opt/node/value_needs.h"
#include "planner/opt/partitioned.h"

/* A pnode whose outs are the full row of `rel`: stored expressions are compiled against it. */
static struct pnode *row_input(struct planner *p, const struct rel *rel)
{
    struct pnode *n = arena_new(p->arena, struct pnode);
    n->outs = arena_array(p->arena, struct expr *, rel->n_columns + 1);
    for (uint32_t i = 0; i < rel->n_columns; i++)
        if (rel->columns[i].attnum != REL_KEY && rel->columns[i].attnum != REL_XMAX)
            n->outs[n->n_outs++] =
                expr_column(p->arena, rel->number, i, rel->columns[i].type, rel->columns[i].typmod);
    return n;
}

/* Emits an expression that the writer evaluates for each new row. */
static int emit_row_program(struct planner *p, const struct pnode *row, struct expr *e, bool filter,
                            plan_off *out, struct err *err)
{
    value_needs_add_expr(p, e);
    return emit_program(p, row, NULL, &e, 1, filter, out, err);
}

static int emit_stored(struct planner *p, const struct rel *rel, const struct pnode *row,
                       const char *bound, bool filter, plan_off *out, struct err *err)
{
    struct expr *e;
    int rc = bind_stored(p->b, rel->object, rel->number, bound, &e, err);
    if (!rc)
        rc = bind_virtual_expand(p->b, rel, &e, err);
    return rc ? rc : emit_row_program(p, row, e, filter, out, err);
}

/* ---- foreign keys ---- */

enum index_need {
    NEED_PREFIX, /* The index begins with the columns. */
    NEED_KEY,    /* It is also unique and has no further keys. */
    NEED_LOCATOR /* Like NEED_KEY, but it may treat more values as equal than the columns do. */
};

static bool has_needed_equality(const struct catalog_view *view, const struct cat_relation *r,
                                const struct cat_key_part *key, enum index_need need)
{
    uint32_t collation = cat_column_at(r, key->attnum)->collation;
    return key->collation == collation ||
           (!collation_is_nondeterministic(view, collation) &&
            (need == NEED_LOCATOR || !collation_is_nondeterministic(view, key->collation)));
}

static plan_off emit_equality_rules(struct planner *p, const struct cat_column *column)
{
    bool is_row = collation_reach_of_fields(p->b->view, column->type_oid) == REACH_ALL;
    uint32_t collation = is_row ? COLLATION_FIELDS : column->collation;
    if (!collation_is_nondeterministic(p->b->view, collation))
        return 0;
    const char *rules = collation_key_rules(p->b->view, collation, column->type_oid, p->arena);
    return plan_put_str(&p->pb, rules);
}

/* An index of `r` whose leading keys are exactly these columns, in any order; gives for each key
 * part the position in columns. */
static const struct cat_index *find_index_on(const struct catalog_view *view,
                                             const struct cat_relation *r, const int32_t *columns,
                                             uint32_t n, enum index_need need, uint32_t *order)
{
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (x->n_keys < n || x->predicate || !x->valid || !index_paths_of(x)->has_key_order)
            continue;
        bool all = need == NEED_PREFIX || (x->unique && x->n_keys == n);
        uint64_t matched = 0; /* Both the index and the foreign key may name a column twice. */
        for (uint32_t k = 0; k < n && all; k++) {
            all = false;
            for (uint32_t c = 0; c < n && !all; c++) {
                if (x->keys[k].attnum == columns[c] && !(matched >> c & 1) &&
                    has_needed_equality(view, r, &x->keys[k], need)) {
                    matched |= (uint64_t)1 << c;
                    order[k] = c;
                    all = true;
                }
            }
        }
        if (all)
            return x;
    }
    return NULL;
}

/* 1.0 of a numeric parent is 1 of an integer child: an index over the child does not find it. */
static bool are_alike(const struct cat_relation *a, const int32_t *here,
                      const struct cat_relation *b, const int32_t *there, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (!type_is_equal_alike(cat_column_at(a, here[i])->type_oid,
                                 cat_column_at(b, there[i])->type_oid))
            return false;
    return true;
}

/* Describes how an entry of a secondary index of `r` leads to its row. */
static void emit_table_key(struct planner *p, const struct cat_relation *r,
                           struct plan_foreign_key *f)
{
    struct phys_part *parts;
    uint32_t n = phys_key(r, NULL, p->arena, &parts), *ids = arena_array(p->arena, uint32_t, n);
    for (uint32_t k = 0; k < n; k++)
        ids[k] = (uint32_t)parts[k].attnum;
    f->table_key = emit_key_parts(p, r, NULL);
    f->table_key_columns = plan_put_list(&p->pb, ids, n);
}

/* Describes the storage that is searched, which is the table if `x` is NULL. */
static void emit_searched(struct planner *p, const struct cat_relation *r,
                          const struct cat_index *x, struct plan_foreign_key *f)
{
    bool is_table = !x || x->primary;
    f->full_scan = !x;
    f->schema = (uint16_t)emit_checked_schema(p, is_table ? r->schema : x->schema);
    f->key = emit_key_parts(p, r, is_table ? NULL : x);
    f->table_schema = (uint16_t)emit_checked_schema(p, r->schema);
    if (!is_table)
        emit_table_key(p, r, f);
}

/* Adds the searched storages to the plan, and locks their table. The table that a deferrable key
 * references is locked only when the check is due. */
static void emit_other_table(struct planner *p, const struct cat_object *other,
                             const struct cat_index *x, const struct cat_index *locator,
                             struct plan_foreign_key *f)
{
    bool is_left_to_session = f->deferrable && !f->reverse;
    bind_use(p->b, other->oid, is_left_to_session ? 0 : KV_ROW_SHARE);
    if (is_left_to_session)
        return;

    if (locator) {
        struct plan_foreign_key through = *f;
        emit_searched(p, other->relation, locator, &through);
        f->locator = plan_put(&p->pb, &through, sizeof through);
    }
    emit_searched(p, other->relation, x, f);
}

/* here: columns of the table written; there: of the table searched. */
static int emit_foreign_key(struct planner *p, const struct cat_object *self,
                            const struct cat_object *other, const struct cat_constraint *c,
                            bool reverse, char action, struct plan_foreign_key *out,
                            struct err *err)
{
    const int32_t *here = reverse ? c->ref_columns : c->columns,
                  *there = reverse ? c->columns : c->ref_columns;
    uint32_t n = c->n_columns, *order = arena_array(p->arena, uint32_t, n + 1);
    uint32_t *columns = arena_array(p->arena, uint32_t, n + 1),
             *others = arena_array(p->arena, uint32_t, n + 1),
             *places = arena_array(p->arena, uint32_t, n + 1),
             *types = arena_array(p->arena, uint32_t, n + 1),
             *typmods = arena_array(p->arena, uint32_t, n + 1),
             *collations = arena_array(p->arena, uint32_t, n + 1);
    const struct cat_relation *o = other->relation;
    bool searches = !c->has_period && (!reverse || are_alike(self->relation, here, o, there, n));
    bool needs_index = !reverse && !c->has_period;
    const struct cat_index *x =
        !needs_index ? NULL : find_index_on(p->b->view, o, there, n, NEED_KEY, order);
    if (!x && searches)
        x = find_index_on(p->b->view, o, there, n, NEED_PREFIX, order);
    /* The referenced table is scanned if its unique index has another equality than its columns. */
    if (!x && needs_index && !index_find_referenced(o, there, n, false))
        return err_set(err, ERR_INTERNAL_ERROR, "foreign key \"%s\" has no unique index to check",
                       c->name);
    /* A parent is looked for in the snapshot too, which may be older than the index. */
    if (needs_index && x && !x->primary && p->opt->tables_only &&
        are_alike(self->relation, here, o, there, n))
        x = NULL;
    const struct cat_index *locator = NULL;
    if (needs_index && !x && !p->opt->tables_only && OPTIMIZATION(foreign_key_locator))
        locator = find_index_on(p->b->view, o, there, n, NEED_LOCATOR, order);
    struct plan_foreign_key f = {.oid = c->oid,
                                 .other_oid = other->oid,
                                 .reverse = reverse,
                                 .deferrable = c->deferrable && (!reverse || action != 'r'),
                                 .action = action == 'r' || action == 'a' ? 0 : action,
                                 .restricts = action == 'r',
                                 .match_full = c->match == 'f',
                                 .has_period = c->has_period};
    for (uint32_t k = 0; k < n; k++) {
        uint32_t at = places[k] = x || locator ? order[k] : k;
        columns[k] = (uint32_t)row_position(self->relation, here[at]);
        others[k] = (uint32_t)there[at];
        types[k] = cat_column_at(o, there[at])->type_oid;
        typmods[k] = (uint32_t)cat_column_at(o, there[at])->typmod;
        collations[k] = emit_equality_rules(p, cat_column_at(o, there[at]));
    }
    f.name = plan_put_str(&p->pb, c->name);
    f.table = plan_put_str(&p->pb, self->name);
    f.other_table = plan_put_str(&p->pb, other->name);
    f.columns = plan_put_list(&p->pb, columns, n);
    f.places = plan_put_list(&p->pb, places, n);
    f.other_columns = plan_put_list(&p->pb, others, n);
    f.other_types = plan_put_list(&p->pb, types, n);
    f.other_typmods = plan_put_list(&p->pb, typmods, n);
    f.collations = plan_put_list(&p->pb, collations, n);
    emit_other_table(p, other, x, locator, &f);
    p->uses_session |= (f.reverse && f.action) || f.has_period;
    *out = f;
    return 0;
}

/* The key with the referenced columns as a partition of the referenced table numbers them. */
static const struct cat_constraint *key_into(struct planner *p, const struct cat_constraint *c,
                                             const struct cat_object *referenced,
                                             const struct cat_object *partition)
{
    struct cat_constraint *own = arena_memdup(p->arena, c, sizeof *c);
    own->ref_columns = arena_array(p->arena, int32_t, c->n_columns);
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const char *name = cat_column_at(referenced->relation, c->ref_columns[i])->name;
        own->ref_columns[i] = cat_column_named(partition->relation, name)->attnum;
    }
    return own;
}

struct pointing {
    struct planner *p;
    const struct rel *child, *parent;
    const struct cat_constraint *key;
};

/* A unique key of a partitioned table has all columns that its partitions go by. */
static struct expr *take_from_child(struct expr *e, void *arg, struct err *err)
{
    const struct pointing *k = arg;
    for (uint32_t i = 0; e->op == EXPR_COLUMN && i < k->key->n_columns; i++) {
        if (k->parent->columns[e->index].attnum != k->key->ref_columns[i])
            continue;
        uint32_t at = (uint32_t)row_position(k->child->object->relation, k->key->columns[i]);
        struct expr *own = rel_column_expr(k->p->b, (struct rel *)k->child, at);
        return coerce_to(k->p->b, own, e->type, -1, COERCE_EXPLICIT, &own, err) ? NULL : own;
    }
    return e;
}

static int compare_others(const void *a, const void *b)
{
    uint32_t x = ((const struct plan_foreign_key *)a)->other_oid,
             y = ((const struct plan_foreign_key *)b)->other_oid;
    return x < y ? -1 : x > y;
}

static int emit_key_partitions(struct planner *p, const struct rel *rel,
                               const struct cat_object *parent, const struct cat_constraint *c,
                               struct plan_foreign_key *f, struct err *err)
{
    struct rel *whole = bind_object_rel(p->b, parent);
    struct partition_node *tables;
    struct plan_foreign_key *all = NULL;
    struct expr *choice;
    uint32_t n = 0, capacity = 0;
    if (prune_partitions(p, whole, &(struct prune_input){0}, &tables, err))
        return err->code;
    const struct partition_node *first = tables;
    if (partition_routing_expr(p, whole, &first, &choice, err) ||
        expr_rewrite(p->arena, choice, take_from_child, &(struct pointing){p, rel, whole, c},
                     &choice, err) ||
        emit_program(p, row_input(p, rel), NULL, &choice, 1, false, &f->choice, err))
        return err->code;
    for (const struct partition_node *node = tables; node; node = node->next) {
        if (is_partitioned(node->table))
            continue;
        all = bind_grow(p->b, all, n, &capacity, sizeof *all);
        if (emit_foreign_key(p, rel->object, node->table, key_into(p, c, parent, node->table),
                             false, 0, &all[n], err))
            return err->code;
        all[n++].other_table = f->other_table;
    }
    uint32_t *items = arena_array(p->arena, uint32_t, n + 1);
    if (n)
        qsort(all, n, sizeof *all, compare_others);
    for (uint32_t i = 0; i < n; i++)
        items[i] = plan_put(&p->pb, &all[i], sizeof *all);
    f->partitions = plan_put_list(&p->pb, items, n);
    return 0;
}

/* A generated column may follow any other. */
static bool sets_any(const struct cat_relation *r, struct expr *const *set, const int32_t *columns,
                     uint32_t n)
{
    for (uint32_t i = 0; set && i < n; i++)
        if (set[row_position(r, columns[i])] || cat_column_at(r, columns[i])->generated_expr)
            return true;
    return false;
}

struct key_list {
    struct plan_foreign_key *items;
    uint32_t n, capacity;
};

static void add_key(struct planner *p, struct key_list *keys, const struct plan_foreign_key *f)
{
    keys->items = bind_grow(p->b, keys->items, keys->n, &keys->capacity, sizeof *keys->items);
    keys->items[keys->n++] = *f;
}

static int compare_oids(const void *a, const void *b)
{
    uint32_t x = ((const struct plan_foreign_key *)a)->oid,
             y = ((const struct plan_foreign_key *)b)->oid;
    return x < y ? -1 : x > y;
}

/* Foreign keys fire in the order of their creation, as in PostgreSQL. */
static void sort_foreign_keys(struct key_list *keys, uint32_t first)
{
    if (keys->n > first + 1)
        qsort(keys->items + first, keys->n - first, sizeof *keys->items, compare_oids);
}

/* Returns whether the rows that move between the partitions of `table` stay within `above`. */
static bool contains(struct planner *p, const struct cat_object *above,
                     const struct cat_object *table)
{
    while (table && table->oid != above->oid)
        table = partition_parent(p->opt->view, table);
    return table != NULL;
}

/* Keys that point at `above`: the written table, or one that it is a partition of. A row that moves
 * to another partition within `above` is updated. If it may leave `above`, no action is taken for
 * it, and nothing may point at the key that it had.
 *
 * An action is taken on a partitioned table as a whole, so that its rows may move. of_partitions:
 * the keys that stand for such a one, which only look. */
static int add_keys_to(struct planner *p, const struct rel *rel, const struct cat_object *above,
                       uint8_t command, struct expr *const *set, bool of_partitions,
                       struct key_list *keys, struct err *err)
{
    const struct cat_object *self = rel->object;
    struct referrer_pruning pruning = {p->opt->view, self};
    for (uint32_t i = 0; i < above->relation->n_referenced_by; i++) {
        const struct cat_object *other =
            catalog_view_object(p->opt->view, above->relation->referenced_by[i]);
        for (uint32_t k = 0; other && k < other->relation->n_constraints; k++) {
            const struct cat_constraint *c = &other->relation->constraints[k];
            struct plan_foreign_key f;
            if (c->kind != 'f' || c->not_enforced || c->ref_table != above->oid ||
                (is_partition(other) && !partition_is_detaching(other) &&
                 inherit_count_constraint(p->opt->view, other, c)) != of_partitions)
                continue;
            bool is_pruned = referrer_is_pruned(&pruning, other, c);
            c = key_into(p, c, above, self);
            if (command != PLAN_DELETE &&
                !sets_any(self->relation, set, c->ref_columns, c->n_columns))
                continue;
            bool follows_move = contains(p, above, rel->left_within);
            char action = command == PLAN_DELETE && !follows_move ? c->on_delete : c->on_update;
            bool leaves_ancestor = rel->left_within && !follows_move && above->oid != self->oid;
            if (leaves_ancestor || (of_partitions && action != 'r'))
                action = 'a';
            if (is_pruned && (action == 'a' || action == 'r')) {
                bind_use(p->b, other->oid, KV_ROW_SHARE);
                continue;
            }
            struct expr *may_refer;
            if (emit_foreign_key(p, self, other, c, true, action, &f, err) ||
                referrer_bind_condition(p, rel, other, c, &may_refer, err))
                return err->code;
            if (may_refer &&
                emit_program(p, row_input(p, rel), NULL, &may_refer, 1, false, &f.choice, err))
                return err->code;
            f.follows_move = follows_move;
            add_key(p, keys, &f);
        }
    }
    return 0;
}

/* Those that the statement may break: the tables at the ends of the others are not locked. */
static int emit_foreign_keys(struct planner *p, const struct rel *rel, uint8_t command,
                             struct expr *const *set, struct plan_list *out, struct err *err)
{
    struct key_list keys = {0};
    const struct cat_relation *r = rel->object->relation;
    for (uint32_t i = 0; command != PLAN_DELETE && i < r->n_constraints; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        const struct cat_object *other = c->kind == 'f' && !c->not_enforced
                                             ? catalog_view_object(p->opt->view, c->ref_table)
                                             : NULL;
        struct plan_foreign_key f;
        if (!other || (command == PLAN_UPDATE && !sets_any(r, set, c->columns, c->n_columns)))
            continue;
        if (emit_foreign_key(p, rel->object, other, c, false, 0, &f, err) ||
            (is_partitioned(other) && !c->has_period && !c->deferrable &&
             emit_key_partitions(p, rel, other, c, &f, err)))
            return err->code;
        add_key(p, &keys, &f);
    }
    sort_foreign_keys(&keys, 0);
    for (int of_partitions = 0; of_partitions < 2 && (command == PLAN_DELETE || set);
         of_partitions++) {
        uint32_t first = keys.n;
        for (const struct cat_object *above = rel->object; above;
             above = partition_parent(p->opt->view, above))
            if (add_keys_to(p, rel, above, command, set, of_partitions, &keys, err))
                return err->code;
        sort_foreign_keys(&keys, first);
    }
    uint32_t *items = arena_array(p->arena, uint32_t, keys.n + 1);
    for (uint32_t i = 0; i < keys.n; i++)
        items[i] = plan_put(&p->pb, &keys.items[i], sizeof *keys.items);
    *out = plan_put_list(&p->pb, items, keys.n);
    return 0;
}

/* ---- the target ---- */

static int emit_condition(struct planner *p, const struct pnode *row, enum plan_check_kind kind,
                          const char *name, struct expr *condition, uint32_t *out, struct err *err)
{
    struct plan_check check = {.kind = (uint8_t)kind, .name = plan_put_str(&p->pb, name)};
    int rc = emit_row_program(p, row, condition, false, &check.program, err);
    *out = plan_put(&p->pb, &check, sizeof check);
    return rc;
}

/* Appends a check to `items` for each virtual column that is NOT NULL. */
static int emit_virtual_checks(struct planner *p, const struct rel *rel, const struct pnode *row,
                               uint32_t *items, uint32_t *n, struct err *err)
{
    const struct cat_relation *r = rel->object->relation;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (!c->is_virtual || !not_null_is_enforced(c))
            continue;
        struct expr *test = bind_is_null(p->b, row->outs[row_position(r, c->attnum)], true);
        if (bind_virtual_expand(p->b, rel, &test, err) ||
            emit_condition(p, row, PLAN_CHECK_NOT_NULL, c->name, test, &items[(*n)++], err))
            return err->code;
    }
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct cat_constraint *)a)->name,
                  ((const struct cat_constraint *)b)->name);
}

/* Returns the enforced checks in the order of their names, in which PostgreSQL tests them. */
static uint32_t list_checks(struct planner *p, const struct cat_relation *r,
                            struct cat_constraint **out)
{
    uint32_t count = 0;
    *out = arena_array(p->arena, struct cat_constraint, r->n_constraints + 1);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].kind == 'c' && !r->constraints[i].not_enforced)
            (*out)[count++] = r->constraints[i];
    qsort(*out, count, sizeof **out, compare_names);
    return count;
}

/* Binds the constraint of `partition`. A misplaced row (partition.h) passes if the assignments
 * `set` leave its key alone. `set` is NULL for new rows. */
static int bind_bound_check(struct planner *p, const struct rel *rel,
                            const struct cat_object *partition, struct expr *const *set,
                            struct expr **out, struct err *err)
{
    const struct cat_object *parent = partition_parent(p->b->view, partition);
    const struct cat_texts *bound = &partition->relation->partition_bound;
    bool is_lenient = set && parent && partition_may_have_misplaced(parent, bound) &&
                      !trigger_exists(p->b->view, rel->object->oid,
                                      TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_UPDATE, 0);
    for (uint32_t i = 0; is_lenient && i < rel->n_visible; i++) {
        const struct cat_texts *key = &parent->relation->partition_key;
        const char *name = cat_column_at(rel->object->relation, rel->columns[i].attnum)->name;
        const struct cat_column *assigned =
            set[i] ? cat_column_named(parent->relation, name) : NULL;
        for (uint32_t part = 0; assigned && part < partition_count(key); part++)
            is_lenient &= !bound_uses(partition_item(key, part), assigned->attnum);
    }
    if (!is_lenient)
        return bind_partition_condition(p->b, rel, partition, out, err);

    struct buf text = {0};
    partition_put_lenient_condition(p->b->view, parent, bound, &text);
    int rc = bind_partition_stored(p->b, rel, parent, buf_text(&text), out, err);
    buf_done(&text);
    return rc;
}

static int emit_checks(struct planner *p, const struct rel *rel, const struct pnode *row,
                       struct expr *const *set, bool is_within_bound, struct plan_list *out,
                       struct err *err)
{
    const struct cat_relation *r = rel->object->relation;
    const struct view_check *views = rel->through ? rel->through->checks : NULL;
    uint32_t room = r->n_constraints + PARTITION_DEPTH_MAX, n = 0;
    for (const struct view_check *v = views; v; v = v->next)
        room++;
    uint32_t *items = arena_array(p->arena, uint32_t, room + r->n_columns);
    if (emit_virtual_checks(p, rel, row, items, &n, err))
        return err->code;
    struct cat_constraint *checks;
    for (uint32_t i = 0, count = list_checks(p, r, &checks); i < count; i++) {
        struct plan_check check = {.name = plan_put_str(&p->pb, checks[i].name)};
        int rc = emit_stored(p, rel, row, checks[i].check_expr, false, &check.program, err);
        if (rc)
            return rc;
        items[n++] = plan_put(&p->pb, &check, sizeof check);
    }
    const struct cat_object *table =
        is_within_bound ? partition_parent(p->b->view, rel->object) : rel->object;
    for (uint32_t up = 0; up < PARTITION_DEPTH_MAX && is_partition(table); up++) {
        struct expr *within;
        if (bind_bound_check(p, rel, table, set, &within, err) ||
            emit_condition(p, row, PLAN_CHECK_PARTITION, "", within, &items[n++], err))
            return err->code;
        table = partition_parent(p->b->view, table);
    }
    for (const struct view_check *v = views; v; v = v->next)
        if (emit_condition(p, row, v->policy_kind ? v->policy_kind : PLAN_CHECK_VIEW, v->view,
                           v->condition, &items[n++], err))
            return err->code;
    *out = plan_put_list(&p->pb, items, n);
    return 0;
}

static int emit_generated(struct planner *p, const struct rel *rel, const struct pnode *row,
                          struct plan_list *out, struct err *err)
{
    const struct cat_relation *r = rel->object->relation;
    uint32_t width = row_width(r), *items = arena_array(p->arena, uint32_t, width + 1), n = 0;
    for (uint32_t i = 0; i < width; i++) {
        const struct cat_column *c = cat_live_column(r, i);
        struct plan_generated g = {.column = i};
        /* A value that a trigger assigns to a virtual column is discarded. */
        if (!c->generated_expr || (c->is_virtual && !dispatch_has_triggers(p, rel->object)))
            continue;
        struct expr *e;
        const char *value = c->is_virtual ? "NULL" : c->generated_expr;
        int rc = bind_stored_value(p->b, rel->object, rel->number, value, c, &e, err);
        if (rc == 0)
            rc = emit_row_program(p, row, e, false, &g.program, err);
        if (rc)
            return rc;
        items[n++] = plan_put(&p->pb, &g, sizeof g);
    }
    *out = plan_put_list(&p->pb, items, n);
    return 0;
}

/* Emits the column from which a co-located table without a primary key derives its row IDs. */
static plan_off emit_distribution(struct planner *p, const struct cat_relation *r)
{
    const struct cat_column *c = cat_column_at(r, r->distribution_column);
    if (!r->hidden_rowid || !r->distribution_column || !c || c->dropped)
        return 0;
    struct phys_part part = phys_distribution_part(r);
    struct plan_key_part k = {.type_oid = part.type,
                              .typmod = part.typmod,
                              .kind = part.kind,
                              .dec_scale = part.dec_scale,
                              .opaque = part.opaque,
                              .column = (uint16_t)row_position(r, part.attnum)};
    return plan_put(&p->pb, &k, sizeof k);
}

/* What it takes to store rows. */
static int emit_storages(struct planner *p, const struct rel *rel, const struct pnode *row,
                         struct plan_target *out, struct err *err)
{
    const struct cat_object *obj = rel->object;
    const struct cat_relation *r = obj->relation;
    uint32_t width = row_width(r), total = width + cat_hidden_column_count(r), n_not_null = 0;
    struct plan_target t = {.table_oid = obj->oid,
                            .n_row = total,
                            .width = width,
                            .hidden_rowid = r->hidden_rowid,
                            .has_stamps = r->has_stamps};
    bind_use(p->b, obj->oid, KV_ROW_EXCLUSIVE);
    const char *schema = catalog_view_namespace_name(p->opt->view, obj->namespace_oid);
    t.schema_name = plan_put_str(&p->pb, schema ? schema : "");
    t.table_name = plan_put_str(&p->pb, obj->name);
    t.distribution = emit_distribution(p, r);
    uint32_t *names = arena_array(p->arena, uint32_t, total + 1),
             *cols = arena_array(p->arena, uint32_t, total + 1);
    uint32_t *not_null = arena_array(p->arena, uint32_t, total + 1);
    uint32_t *virtuals = arena_array(p->arena, uint32_t, total + 1), n_virtuals = 0;
    for (uint32_t i = 0; i < total; i++) {
        const struct cat_column *c = cat_live_column(r, i);
        struct plan_col col = emit_col(p, row->outs[i]);
        names[i] = plan_put_str(&p->pb, c ? c->name : "");
        cols[i] = plan_put(&p->pb, &col, sizeof col);
        if (c && c->is_virtual)
            virtuals[n_virtuals++] = i;
        else if (not_null_is_enforced(c))
            not_null[n_not_null++] = i;
    }
    t.column_names = plan_put_list(&p->pb, names, total);
    t.row_cols = plan_put_list(&p->pb, cols, total);
    t.not_null = plan_put_list(&p->pb, not_null, n_not_null);
    t.virtuals = plan_put_list(&p->pb, virtuals, n_virtuals);
    *out = t;
    return r->schema && !rel->partitioned ? emit_indexes(p, rel, row, &out->indexes, err) : 0;
}

static int emit_publishing(struct planner *p, const struct rel *rel, const struct pnode *row,
                           plan_off *out, struct err *err)
{
    struct capture_spec spec = capture_spec_make(p->b->view, rel->object, p->arena);
    if (!spec.actions)
        return 0;
    plan_off *filters = arena_array(p->arena, plan_off, spec.filter_count + 1);
    for (uint32_t i = 0; i < spec.filter_count; i++) {
        struct expr *e;
        if (emit_capture_bind_filter(p, rel, &spec.filters[i], &e, err) ||
            emit_program(p, row, NULL, &e, 1, false, &filters[i], err))
            return err->code;
    }
    *out = emit_capture(p, &spec, filters);
    return 0;
}

/* Where a table's full row has the columns of one above it. */
static struct plan_list emit_places(struct planner *p, const struct cat_relation *whole,
                                    const struct cat_relation *r)
{
    uint32_t width = row_width(whole), *places = arena_array(p->arena, uint32_t, width + 1);
    uint32_t n = 0;
    for (const struct cat_column *c = whole->columns; c < whole->columns + whole->n_columns; c++)
        if (!c->dropped)
            places[n++] = (uint32_t)row_position(r, cat_column_named(r, c->name)->attnum);
    return plan_put_list(&p->pb, places, width);
}

/* Returns whether routing has tested the rows of an INSERT against the partition's own bound, and
 * nothing can change them afterwards. A default partition gets its rows without such a test. */
static bool is_routed_by_bound(struct planner *p, const struct rel *rel)
{
    const struct cat_relation *r = rel->object->relation;
    if (!rel->routed || !is_partition(rel->object) ||
        partition_kind(&r->partition_bound) == PARTITION_DEFAULT ||
        OPTIMIZATION(route_search_partitions) == OPTIMIZATION_NEVER)
        return false;
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (r->columns[i].generated_expr)
            return false;
    const struct cat_object **triggers;
    return catalog_view_list_attached(p->b->view, CLASS_TRIGGER, rel->object->oid, p->arena,
                                      &triggers) == 0;
}

static int emit_target(struct planner *p, const struct rel *rel, uint8_t command,
                       struct expr *const *set, plan_off *out, struct err *err)
{
    /* DELETE stays possible, so that the duplicates that fail a rebuild can be removed. */
    if (command != PLAN_DELETE && older_results_check_writable(rel->object->relation, err))
        return err->code;

    const struct cat_object *obj = rel->object;
    struct pnode *row = row_input(p, rel);
    struct plan_target t;
    int rc = emit_storages(p, rel, row, &t, err);
    if (rc == 0 && command != PLAN_DELETE)
        rc = emit_generated(p, rel, row, &t.generated, err);
    if (rc == 0 && command != PLAN_DELETE)
        rc = emit_checks(p, rel, row, command == PLAN_UPDATE ? set : NULL,
                         command == PLAN_INSERT && !set && is_routed_by_bound(p, rel), &t.checks,
                         err);
    if (rc == 0 && !obj->relation->keys_disabled)
        rc =
            emit_foreign_keys(p, rel, command, emit_columns_set(p, obj, set), &t.foreign_keys, err);
    if (rc == 0)
        rc = emit_triggers(p, obj, command, set, rel->routed ? FIRE_ROWS : FIRE_ALL, &t.triggers,
                           err);
    if (rc == 0)
        rc = emit_publishing(p, rel, row, &t.capture, err);
    t.identity_error = emit_identity_error(p, rel, command, set != NULL);
    value_needs_add_table(p, rel, command, set);
    if (rc || t.triggers.n || t.capture || rel->whole)
        value_needs_add_all(p);
    t.has_whole = rel->whole != NULL;
    if (rel->whole)
        t.whole = emit_places(p, rel->whole->relation, obj->relation);
    if (rc == 0)
        *out = plan_put(&p->pb, &t, sizeof t);
    return rc;
}

/* ---- operators ---- */

/* Positions in plan_target.indexes of the table's indexes[]: the table's own comes first. */
static uint32_t target_position(const struct cat_relation *r, uint32_t index_at)
{
    uint32_t at = 1;
    if (r->indexes[index_at].primary)
        return 0;
    for (uint32_t i = 0; i < index_at; i++)
        at += !r->indexes[i].primary;
    return at;
}

static int emit_set(struct planner *p, const struct pnode *left, const struct pnode *right,
                    const struct rel *rel, struct expr **set, struct plan_list *out,
                    struct err *err)
{
    uint32_t width = row_width(rel->object->relation),
             *items = arena_array(p->arena, uint32_t, width + 1);
    for (uint32_t i = 0; i < width; i++) {
        int rc = set[i] ? emit_program(p, left, right, &set[i], 1, false, &items[i], err) : 0;
        if (rc)
            return rc;
    }
    *out = plan_put_list(&p->pb, items, width);
    return 0;
}

static struct plan_role role_of(const struct query *q)
{
    return (struct plan_role){.returns = q->n_returning > 0,
                              .counts = !q->in_with,
                              .shares = q->shares,
                              .leaves = q->leaves};
}

static int emit_insert(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                       struct err *err)
{
    const struct query *q = n->query;
    struct plan_insert x = {.role = role_of(q), .bulk = n->bulk};
    emit_base(p, n, kids, &x.op);
    /* DO UPDATE may change a key others point at. */
    struct expr *const *set = q->conflict ? q->conflict->set : NULL;
    int rc = emit_target(p, n->rel, PLAN_INSERT, set, &x.target, err);
    if (rc == 0 && q->conflict) {
        const struct cat_relation *r = n->rel->object->relation;
        uint32_t *items = arena_array(p->arena, uint32_t, q->conflict->n_arbiters + 1);
        x.on_conflict = q->conflict->action;
        x.returns_old = bind_returning_before(q) != NULL;
        for (uint32_t i = 0; i < q->conflict->n_arbiters; i++)
            items[i] = target_position(r, q->conflict->arbiters[i]);
        x.arbiters = plan_put_list(&p->pb, items, q->conflict->n_arbiters);
        if (q->conflict->set) {
            struct pnode *old = row_input(p, n->rel),
                         *excluded = row_input(p, p->b->rels[q->conflict->excluded_rel]);
            rc = emit_set(p, old, excluded, n->rel, q->conflict->set, &x.set, err);
            if (rc == 0 && q->conflict->where)
                rc = emit_program(p, old, excluded, &q->conflict->where, 1, true, &x.where, err);
        }
    }
    if (rc == 0)
        *out = plan_put(&p->pb, &x, sizeof x);
    return rc;
}

/* A generated column may follow any other. */
static bool sets_key(const struct rel *rel, struct expr *const *set)
{
    const struct cat_relation *r = rel->object->relation;
    for (uint32_t i = 0; i < r->n_indexes; i++)
        for (uint32_t k = 0; (index_is_key(&r->indexes[i]) || r->indexes[i].without_overlaps) &&
                             k < r->indexes[i].n_keys;
             k++) {
            int32_t at = row_position(r, r->indexes[i].keys[k].attnum);
            if (at < 0 || set[at] || cat_live_column(r, (uint32_t)at)->generated_expr)
                return true;
        }
    return false;
}

static int emit_modify(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                       struct err *err)
{
    const struct query *q = n->query;
    struct plan_modify m = {
        .role = role_of(q), .command = q->command, .n_carried = (uint16_t)n->n_carried};
    m.has_locked_input = q->has_locked_input || q->leaves;
    m.is_merge_action = q->is_merge_action;
    emit_base(p, n, kids, &m.op);
    if (q->leaves)
        value_needs_add_all(p);
    int rc = emit_target(p, n->rel, q->command, q->set_exprs, &m.target, err);
    if (rc == 0 && (q->command == PLAN_UPDATE || q->leaves)) {
        m.key_changes = q->command == PLAN_UPDATE && sets_key(n->rel, q->set_exprs);
        rc = emit_set(p, n->child[0], NULL, n->rel, q->set_exprs, &m.set, err);
    }
    if (rc == 0)
        rc = emit_recheck_terms(p, n->child[0], n->terms, n->n_terms, &m.recheck, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &m, sizeof m);
    return rc;
}

static int emit_parent_triggers(struct planner *p, const struct pnode *n, struct expr **set,
                                struct plan_target *t, struct err *err)
{
    const struct query *q = n->query, *whole = p->known[q->target_rel].query;
    if (q->command == PLAN_UPDATE && whole && whole->merge)
        return emit_merge_update_triggers(p, n->rel->object, whole, &t->triggers, err);
    t->gathers_moves = q->command == PLAN_UPDATE;
    return emit_triggers(p, n->rel->object, q->command, set, FIRE_STATEMENT, &t->triggers, err);
}

static int emit_fire(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                     struct err *err)
{
    const struct query *q = n->query;
    struct expr **set = q->conflict ? q->conflict->set : q->set_exprs;
    struct plan_fire f = {
        .role = role_of(q), .command = q->command, .instead = !n->rel->partitioned};
    struct plan_target t;
    emit_base(p, n, kids, &f.op);
    if (f.instead ? emit_target(p, n->rel, q->command, set, &f.target, err)
                  : emit_storages(p, n->rel, row_input(p, n->rel), &t, err) ||
                        emit_parent_triggers(p, n, set, &t, err))
        return err->code;
    if (!f.instead)
        f.target = plan_put(&p->pb, &t, sizeof t);
    if (f.instead && q->command == PLAN_UPDATE && !n->remote_write &&
        emit_set(p, n->child[0], NULL, n->rel, set, &f.set, err))
        return err->code;
    if (f.instead && is_foreign_table(n->rel->object) &&
        emit_foreign_write(p, n, emit_columns_set(p, n->rel->object, set), &f.foreign, err))
        return err->code;
    *out = plan_put(&p->pb, &f, sizeof f);
    return 0;
}

static void emit_steps(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out)
{
    const struct query *q = n->query;
    uint32_t *items = arena_array(p->arena, uint32_t, q->n_steps + 1);
    struct plan_steps all;
    p->uses_session = true;
    emit_base(p, n, kids, &all.op);
    for (uint32_t i = 0; i < q->n_steps; i++) {
        const struct plan *plan = &q->steps[i].plan;
        struct plan_step step = {.returns = q->steps[i].returns, .counts = q->steps[i].counts};
        step.plan.len = plan->size;
        step.plan.at = plan_put(&p->pb, plan->data, plan->size);
        items[i] = plan_put(&p->pb, &step, sizeof step);
    }
    all.steps = plan_put_list(&p->pb, items, q->n_steps);
    *out = plan_put(&p->pb, &all, sizeof all);
}

struct lock_rels {
    struct planner *p;
    const struct pnode *child;
    const struct expr *ctid_suffix; /* That of the current relation, or NULL. */
    bool has_locked_input, is_target;
    uint32_t *items, n, cap;
    struct err *err;
    int rc;
};

static void emit_lock_table(struct lock_rels *l, const struct rel *rel, uint32_t partition)
{
    struct planner *p = l->p;
    if (is_foreign_table(rel->object)) /* Its server locks the rows. */
        return;
    struct plan_lock_rel x = {.mode = rel->lock, .wait = rel->wait, .partition = partition};
    uint32_t *columns = arena_array(p->arena, uint32_t, rel->n_columns + 1),
             *ids = arena_array(p->arena, uint32_t, rel->n_columns + 1),
             *keys = arena_array(p->arena, uint32_t, rel->n_columns + 1);
    uint32_t n = 0, n_keys = 0;
    bool has_key = false;
    value_needs_add_table(p, rel, PLAN_SELECT, NULL);
    x.schema = (uint16_t)emit_schema(p, rel->object->relation->schema);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        struct expr *e =
            expr_column(p->arena, rel->number, i, rel->columns[i].type, rel->columns[i].typmod);
        int32_t at = node_find(l->child, e);
        if (at < 0)
            continue;
        if (rel->columns[i].attnum == REL_KEY) {
            x.key = (uint16_t)at;
            has_key = true;
        } else if (rel->columns[i].attnum == REL_TABLEOID) {
            x.oid = e->type == TYPE_OID ? (uint16_t)at : x.oid;
        } else {
            if (rel_locks_column(rel, rel->columns[i].attnum))
                keys[n_keys++] = n;
            columns[n] = (uint32_t)at;
            ids[n++] = (uint32_t)rel->columns[i].attnum;
        }
    }
    if (bug_if(!has_key, l->err)) {
        l->rc = ERR_INTERNAL_ERROR;
        return;
    }
    x.has_locked_input = l->has_locked_input;
    x.target_oid = l->is_target ? rel->object->oid : 0;
    x.table_oid = partition ? partition : rel->object->oid;
    x.ctid_suffix = l->ctid_suffix ? (uint16_t)node_find(l->child, l->ctid_suffix) : 0;
    x.columns = plan_put_list(&p->pb, columns, n);
    x.column_ids = plan_put_list(&p->pb, ids, n);
    x.keys = plan_put_list(&p->pb, keys, n_keys);
    x.table_name = plan_put_str(&p->pb, rel->object->name);
    l->items = bind_grow(p->b, l->items, l->n, &l->cap, sizeof *l->items);
    l->items[l->n++] = plan_put(&p->pb, &x, sizeof x);
}

static void emit_lock_rel(struct lock_rels *l, const struct rel *rel)
{
    if (!rel->partitioned)
        emit_lock_table(l, rel, 0);
    for (const struct partition_node *node = rel->read; node; node = node->next)
        emit_lock_table(l, bind_partition_rel(l->p->b, rel, node->table), node->table->oid);
}

static int emit_lock_rows(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                          struct err *err)
{
    struct plan_lock_rows x = {{0}, {0}, 0};
    struct lock_rels l = {.p = p, .child = n->child[0], .err = err};
    emit_base(p, n, kids, &x.op);
    x.presorted_keys = n->child[0]->kind == PLAN_OP_SORT ? n->child[0]->n_partition : 0;
    struct merge *merge = n->locks->merge;
    struct expr **terms = NULL;
    uint32_t n_terms = 0, cap = 0;
    if (n->locks->command != PLAN_SELECT) {
        struct rel target = *p->b->rels[n->locks->target_rel];
        target.lock = KV_LOCK_NO_KEY_UPDATE; /* who needs more asks for it */
        if (merge)
            l.rc = emit_program(p, n->child[0], NULL, &merge->choice, 1, false, &x.choice, err);
        x.source_start = merge && merge->has_by_source ? target.n_columns : 0;
        l.has_locked_input = n->locks->has_locked_input;
        l.is_target = true;
        emit_lock_rel(&l, &target);
        split_terms(p->arena, n->locks->recheck, &terms, &n_terms, &cap);
    }
    for (uint32_t i = 0; n->recheck && i < n->recheck->table_count; i++) {
        l.ctid_suffix = n->recheck->tables[i].ctid_suffix;
        emit_lock_rel(&l, n->recheck->tables[i].rel);
    }
    if (l.rc)
        return l.rc;
    x.rels = plan_put_list(&p->pb, l.items, l.n);
    int rc = n->recheck ? emit_recheck(p, n->child[0], n->recheck, &x.recheck, err)
                        : emit_recheck_terms(p, n->child[0], terms, n_terms, &x.recheck, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &x, sizeof x);
    return rc;
}

static int emit_fill(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                     struct err *err)
{
    struct plan_fill f = {.mode = n->fill};
    struct plan_target t;
    emit_base(p, n, kids, &f.op);
    struct pnode *row = row_input(p, n->rel);
    int rc = emit_storages(p, n->rel, row, &t, err);
    if (rc == 0 && n->fill == PLAN_FILL_CONVERTED)
        rc = emit_generated(p, n->rel, row, &t.generated, err);
    if (rc == 0 && n->fill == PLAN_FILL_CONVERTED)
        rc = emit_checks(p, n->rel, row, NULL, false, &t.checks, err);
    if (rc == 0 && n->fill == PLAN_FILL_REFERENCES)
        rc = emit_foreign_keys(p, n->rel, PLAN_INSERT, NULL, &t.foreign_keys, err);
    if (rc)
        return rc;
    f.target = plan_put(&p->pb, &t, sizeof t);
    *out = plan_put(&p->pb, &f, sizeof f);
    return 0;
}

int emit_dml(struct planner *p, struct pnode *n, plan_off child, plan_off *out, struct err *err)
{
    const plan_off kids[2] = {child, 0};
    switch (n->kind) {
    case PLAN_OP_INSERT:
        return emit_insert(p, n, kids, out, err);
    case PLAN_OP_MODIFY:
        return emit_modify(p, n, kids, out, err);
    case PLAN_OP_FILL:
        return emit_fill(p, n, kids, out, err);
    case PLAN_OP_FIRE:
        return emit_fire(p, n, kids, out, err);
    case PLAN_OP_STEPS:
        emit_steps(p, n, kids, out);
        return 0;
    case PLAN_OP_ROUTE:
        return emit_route(p, n, child, out, err);
    case PLAN_OP_LOCK_ROWS:
        return emit_lock_rows(p, n, kids, out, err);
    default:
        return err_set(err, ERR_INTERNAL_ERROR, "planner: cannot emit operator %u", n->kind);
    }
}
