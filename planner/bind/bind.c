#include <string.h>

#include "base/mem.h"
#include "base/runtime/stack.h"
#include "parser/parser.h"
#include "planner/bind/binder.h"
#include "planner/catalog/catalog_type.h"

int bind_error(struct binder *b, const struct ast_node *at, struct err *err)
{
    catalog_type_name_error(b->view, err);
    if (at && b->opt->text && !b->view_depth && !b->bound_table)
        err_position(err, parse_position(b->opt->text, b->opt->text_len, at->at));
    return err ? err->code : ERR_INTERNAL_ERROR;
}

int bind_expr_error(struct binder *b, const struct expr *e, struct err *err)
{
    catalog_type_name_error(b->view, err);
    if (e->position > 0 && b->opt->text && !b->view_depth && !b->bound_table)
        err_position(err,
                     parse_position(b->opt->text, b->opt->text_len, (uint32_t)e->position - 1));
    return err ? err->code : ERR_INTERNAL_ERROR;
}

void *bind_grow(struct binder *b, void *items, uint32_t n, uint32_t *capacity, size_t size)
{
    if (n < *capacity)
        return items;
    uint32_t wanted = *capacity ? *capacity * 2 : 8;
    void *bigger = arena_zalloc(b->arena, wanted * size);
    if (n)
        memcpy(bigger, items, n * size);
    *capacity = wanted;
    return bigger;
}

struct rel *bind_new_rel(struct binder *b, enum rel_kind kind, const char *alias)
{
    b->rels = bind_grow(b, b->rels, b->n_rels, &b->cap_rels, sizeof *b->rels);
    struct rel *rel = arena_new(b->arena, struct rel);
    rel->number = b->n_rels;
    rel->kind = (uint8_t)kind;
    rel->alias = alias;
    b->rels[b->n_rels++] = rel;
    b->nesting.open_count++;
    return rel;
}

int bind_check_rels(const struct binder *b, struct err *err)
{
    if (b->nesting.open_count + b->nesting.closed_count >= REL_NESTED_MAX)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                       "a query can join or nest at most %d relations", REL_NESTED_MAX);
    return b->n_rels < REL_MAX ? mem_check(b->arena->account, err)
                               : err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                                         "a statement can reference at most %d relations", REL_MAX);
}

struct rel *bind_rel(const struct binder *b, uint32_t number)
{
    return number < b->n_rels ? b->rels[number] : NULL;
}

void bind_use(struct binder *b, uint32_t oid, uint32_t mode)
{
    uint32_t i = 0, capacity = b->cap_depends;
    while (i < b->n_depends && b->depends[i] != oid)
        i++;
    if (i == b->n_depends) {
        b->locks = bind_grow(b, b->locks, i, &capacity, sizeof *b->locks);
        b->depends = bind_grow(b, b->depends, i, &b->cap_depends, sizeof *b->depends);
        b->depends[b->n_depends++] = oid;
        b->locks[i] = mode;
    }
    if (b->locks[i] < mode)
        b->locks[i] = mode;
}

void bind_depend(struct binder *b, uint32_t oid)
{
    bind_use(b, oid, KV_ACCESS_SHARE);
}

bool bind_stack_low(void)
{
    return stack_left() < STACK_RESERVE;
}

int bind_deeper(struct binder *b, int (*fn)(void *), void *arg, struct err *err)
{
    return stack_call(fn, arg, err);
}

/* ---- full rows ---- */

int32_t row_position(const struct cat_relation *r, int32_t attnum)
{
    int32_t at = 0;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        if (r->columns[i].dropped)
            continue;
        if (r->columns[i].attnum == attnum)
            return at;
        at++;
    }
    if (attnum == CATALOG_ROWID && r->hidden_rowid)
        return at + (int32_t)cat_hidden_column_count(r) - 1;
    bool is_stamp = attnum == CATALOG_BIRTH || attnum == CATALOG_WRITER;
    return is_stamp && r->has_stamps ? at + attnum - CATALOG_BIRTH : -1;
}

uint32_t row_width(const struct cat_relation *r)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < r->n_columns; i++)
        n += !r->columns[i].dropped;
    return n;
}

struct join_node *bind_leaf(struct binder *b, struct rel *rel)
{
    struct join_node *j = arena_new(b->arena, struct join_node);
    j->is_leaf = true;
    j->rel = rel->number;
    return j;
}

uint32_t bind_add_target(struct binder *b, struct query *q, struct expr *e)
{
    for (uint32_t i = 0; i < q->n_targets; i++)
        if (expr_equal(q->targets[i].expr, e))
            return i;
    struct target *all = arena_array(b->arena, struct target, q->n_targets + 1);
    if (q->n_targets)
        memcpy(all, q->targets, q->n_targets * sizeof *all);
    all[q->n_targets] = (struct target){.expr = e, .name = "?column?", .junk = true};
    q->targets = all;
    return q->n_targets++;
}
