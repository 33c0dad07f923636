/* bind_current.c: WHERE CURRENT OF and the row-identifying columns of cursors. */
#include "planner/bind/bind_current.h"

#include <string.h>

#include "planner/bind/bind_routine.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/relkind.h"
#include "types/func/func_oid.h"

enum { KEYS_MAX = 3 + 32 };

/* The list of a statement is a prefix of that of a cursor, even if only one of them has ONLY. */
static uint32_t list_keys(struct binder *b, struct rel *rel, bool is_cursor,
                          struct expr *out[KEYS_MAX])
{
    const struct cat_relation *r = rel->object->relation;
    const struct cat_index *key = r->n_indexes && r->indexes[0].primary ? r->indexes : NULL;
    uint32_t n = 0;
    out[n++] = expr_const_int(b->arena, TYPE_INT8, r->schema ? (int64_t)r->schema->home : 0);
    out[n++] = rel->partitioned ? rel_attnum_expr(b, rel, REL_TABLEOID)
                                : expr_const_int(b->arena, TYPE_OID, rel->object->oid);
    /* Reading the encoded key would rule out an index-only scan. */
    if (!key || inherit_has_children(b->view, rel->object))
        out[n++] = rel_attnum_expr(b, rel, REL_KEY);
    if (r->hidden_rowid && !rel->partitioned)
        out[n++] = rel_attnum_expr(b, rel, CATALOG_ROWID);
    else if (r->hidden_rowid && is_cursor && !r->partition_key.n)
        out[n++] = expr_const_null(b->arena, TYPE_INT8, -1);
    /* Do not use the primary key of an inheritance parent, because a child table need not have that
     * key and may contain nulls in its columns. */
    bool is_parent = !is_cursor && rel->partitioned && !r->partition_key.n;
    for (uint32_t i = 0; key && !is_parent && i < key->n_keys && n < KEYS_MAX; i++)
        out[n++] = rel_attnum_expr(b, rel, key->keys[i].attnum);
    return n;
}

/* Adds the row-identifying columns of `rel` to the query's targets, before the junk targets that
 * only ORDER BY needs. */
static void add_keys(struct binder *b, struct query *q, struct rel *rel)
{
    struct expr *keys[KEYS_MAX];
    uint32_t n = list_keys(b, rel, true, keys), at = 0;
    struct target *all = arena_array(b->arena, struct target, q->n_targets + n);
    while (at < q->n_targets && !q->targets[at].junk)
        at++;
    for (uint32_t i = 0; i < q->n_targets; i++)
        all[i < at ? i : i + n] = q->targets[i];
    for (uint32_t i = 0; i < n; i++)
        all[at + i] = (struct target){
            .expr = keys[i], .name = "", .table_oid = rel->object->oid, .attnum = (int32_t)i};
    for (uint32_t i = 0; i < q->n_sort; i++)
        q->sort[i].target += q->sort[i].target < at ? 0 : n;
    q->targets = all;
    q->n_targets += n;
}

/* Calls add_keys for every locked table in the join tree. The recursion depth is bounded because a
 * join tree has at most REL_MAX relations. */
static void add_keys_below(struct binder *b, struct query *q, const struct join_node *j)
{
    if (!j->is_leaf) {
        add_keys_below(b, q, j->left);
        add_keys_below(b, q, j->right);
        return;
    }
    struct rel *rel = b->rels[j->rel];
    if (rel->kind == REL_TABLE && rel->lock && !rel->object->relation->system)
        add_keys(b, q, rel);
}

/* Returns whether each row of the query is a row of one user table. */
static bool is_simple_scan(const struct binder *b, const struct query *q)
{
    const struct rel *rel = q->from->is_leaf ? b->rels[q->from->rel] : NULL;
    return rel && rel->kind == REL_TABLE && !rel->object->relation->system &&
           strchr("rp", cat_relkind(rel->object->relation)) && !q->set && !q->has_agg &&
           !q->n_group && !q->has_window && !q->has_srf && !q->distinct;
}

void bind_cursor_keys(struct binder *b, struct query *q)
{
    if (q->command != PLAN_SELECT || !q->from || b->n_rels >= REL_MAX)
        return;
    if (q->locks)
        add_keys_below(b, q, q->from);
    else if (is_simple_scan(b, q))
        add_keys(b, q, b->rels[q->from->rel]);
}

/* Returns an expression for the cursor's name. If a routine has a refcursor variable called `name`,
 * the variable holds the cursor's name. Otherwise the name is a constant. */
static struct expr *name_cursor(struct binder *b, const char *name)
{
    struct ast_column_ref *ref = ast_new(b->arena, column_ref);
    struct scope nothing = {.query = arena_new(b->arena, struct query)};
    struct expr *variable;
    struct err none;
    ref->fields = ast_name_list(b->arena, NULL, name);
    if (!bind_name(b, &nothing, ref, &variable, &none) && variable->type == TYPE_REFCURSOR)
        return variable;
    struct datum text = datum_bytes(name, (uint32_t)strlen(name));
    text = datum_copy(&text, b->arena);
    return expr_const(b->arena, TYPE_REFCURSOR, -1, &text);
}

/* A cursor that also reads child tables has a null row ID. Unlike OR, a range can use the key. */
static int match_unless_null(struct binder *b, struct expr *row_id, struct expr *kept,
                             struct expr **out, struct err *err)
{
    struct expr *terms[2];
    for (int is_upper = 0; is_upper < 2; is_upper++) {
        struct expr *bound = expr_int8_or(b->arena, kept, is_upper ? INT64_MAX : INT64_MIN);
        if (resolve_oper_name(b, is_upper ? "<=" : ">=", row_id, bound, NULL, &terms[is_upper],
                              err))
            return err->code;
    }
    *out = expr_and(b->arena, terms, 2);
    return 0;
}

int bind_current_of(struct binder *b, struct query *q, const struct ast_current_of *of,
                    struct err *err)
{
    struct rel *rel = b->rels[q->target_rel];
    if (rel->kind != REL_TABLE || rel->through || rel->object->relation->kind == RELKIND_VIEW ||
        rel->object->relation->system) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "WHERE CURRENT OF on a view is not implemented");
        return bind_error(b, &of->node, err);
    }
    if (rel->object->relation->is_foreign)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "WHERE CURRENT OF is not supported for this table type");
    struct expr *keys[KEYS_MAX], *cursor = name_cursor(b, of->cursor);
    uint32_t n = list_keys(b, rel, false, keys);
    struct expr **terms = arena_array(b->arena, struct expr *, n);
    for (uint32_t i = 1; i < n; i++) {
        if (!keys[i])
            return err_set(err, ERR_INTERNAL_ERROR, "key %u of a table is not known", i);
        struct expr *args[] = {cursor, expr_const_int(b->arena, TYPE_OID, rel->object->oid),
                               keys[0], expr_const_int(b->arena, TYPE_INT8, i),
                               expr_const_int(b->arena, TYPE_OID, keys[i]->type)};
        struct expr *kept = expr_call(b->arena, FN_CURSOR_KEY, keys[i]->type, args, 5);
        bool is_optional = keys[i]->op == EXPR_COLUMN &&
                           rel->columns[keys[i]->index].attnum == CATALOG_ROWID &&
                           inherit_has_children(b->view, rel->object);
        if (is_optional ? match_unless_null(b, keys[i], kept, &terms[i], err)
                        : resolve_oper_name(b, "=", keys[i], kept, &of->node, &terms[i], err))
            return err->code;
    }
    b->has_current_of = true;
    q->where = expr_and(b->arena, terms + 1, n - 1);
    return 0;
}

static bool find_cursor_key(const struct expr *e, void *is_found, bool *stop)
{
    if (e->op == EXPR_FUNC && e->func == FN_CURSOR_KEY)
        *stop = *(bool *)is_found = true;
    return true;
}

bool bind_is_current_of(const struct binder *b, const struct expr *term)
{
    bool is_found = false;
    if (b->has_current_of)
        expr_walk(term, find_cursor_key, &is_found);
    return is_found;
}
