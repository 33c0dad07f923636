/* index_kind.c: the operator classes, constraints and column names of indexes. */
#include "planner/catalog/index_kind.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "parser/output_name.h"
#include "parser/parser.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/stored_tree.h"
#include "types/func/func.h"
#include "types/stored/stored_name.h"
#include "types/stored/stored_text.h"
#include "types/type/extension.h"

uint32_t index_item_class(const struct cat_index *x, uint32_t k)
{
    const struct cat_key_part *key = &x->keys[k];
    const struct item_class *class = key->opclass ? item_class_by_oid(key->opclass)
                                                  : item_class_default(x->method, key->type_oid);
    return class ? class->oid : 0;
}

bool index_may_use_grid(const struct cat_index *x, uint32_t k)
{
    return x->form == INDEX_INVERTED &&
           item_support_of(index_item_class(x, k)) == &item_support_shape;
}

uint32_t index_stored_class(const struct cat_index *x, uint32_t k)
{
    bool is_on_grid = x->keys[k].sort_version == INDEX_STAMP_GRID && index_may_use_grid(x, k);
    return index_item_class(x, k) | (is_on_grid ? ITEM_CLASS_ON_GRID : 0);
}

uint32_t index_class_oid(const struct cat_index *x, uint32_t k)
{
    if (x->keys[k].opclass)
        return x->keys[k].opclass;
    if (index_item_class(x, k))
        return index_item_class(x, k);
    const struct opclass_info *class =
        opclass_default(x->method == INDEX_HASH ? INDEX_HASH : INDEX_BTREE, x->keys[k].type_oid);
    return class ? class->oid : 0;
}

const char *index_class_name(const struct cat_index *x, uint32_t k)
{
    uint32_t oid = index_class_oid(x, k);
    return item_class_by_oid(oid) ? item_class_by_oid(oid)->name
           : opclass_by_oid(oid)  ? opclass_by_oid(oid)->name
                                  : "";
}

uint32_t index_extension(const struct cat_index *x, uint32_t k)
{
    if ((x->method == INDEX_GIN || x->method == INDEX_GIST) && !index_item_class(x, k))
        return x->method == INDEX_GIN ? EXTENSION_BTREE_GIN : EXTENSION_BTREE_GIST;
    if (x->method == INDEX_BLOOM)
        return extension_number_of(x->method);
    /* A default class needs no dependency if the key's type comes from the same extension. */
    uint32_t class = x->keys[k].opclass;
    if (!class && !extension_has(x->keys[k].type_oid))
        class = index_item_class(x, k);
    return extension_number_of(class);
}

uint8_t index_choose_form(const struct cat_index *x)
{
    for (uint32_t k = 0; k < x->n_keys; k++) {
        const struct item_class *class = item_class_by_oid(index_item_class(x, k));
        if (class)
            return class->way ? INDEX_INVERTED : class->distance ? INDEX_VECTOR : INDEX_EMPTY;
    }
    return x->method == INDEX_BRIN  ? INDEX_EMPTY
           : x->method == INDEX_GIN ? INDEX_INVERTED
                                    : INDEX_ORDERED;
}

uint8_t index_choose_rebuilt_form(const struct cat_index *x)
{
    return x->form == INDEX_EMPTY && x->method == INDEX_HNSW ? INDEX_VECTOR : x->form;
}

int64_t index_option_int(const struct cat_index *x, const char *name)
{
    const struct index_option *option = index_method_option(index_method(x), name);
    size_t len = strlen(name);
    for (uint32_t i = 0; i < x->n_options; i++)
        if (strncmp(x->options[i], name, len) == 0 && x->options[i][len] == '=')
            return strtoll(x->options[i] + len + 1, NULL, 10);
    return option ? option->default_value : 0;
}

bool index_has_expressions(const struct cat_index *x)
{
    for (uint32_t k = 0; k < x->n_keys; k++)
        if (!x->keys[k].attnum)
            return true;
    return false;
}

bool index_is_key(const struct cat_index *x)
{
    return x->unique && !x->predicate && !index_has_expressions(x);
}

const struct cat_constraint *index_constraint(const struct cat_relation *r,
                                              const struct cat_index *x)
{
    for (uint32_t i = 0; x->constraint_oid && i < r->n_constraints; i++)
        if (r->constraints[i].oid == x->constraint_oid)
            return &r->constraints[i];
    return NULL;
}

const struct cat_index *index_find_referenced(const struct cat_relation *r, const int32_t *columns,
                                              uint32_t n, bool has_period)
{
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (!x->valid || x->n_keys != n || x->predicate)
            continue;
        const struct cat_constraint *key = index_constraint(r, x);
        if (key && key->deferrable)
            continue;
        if (has_period ? !x->without_overlaps || x->keys[n - 1].attnum != columns[n - 1]
                       : !x->unique)
            continue;
        uint32_t found = 0;
        for (uint32_t k = 0; k < n; k++)
            for (uint32_t j = 0; j < n; j++)
                found += x->keys[k].attnum && x->keys[k].attnum == columns[j];
        if (found == n)
            return x;
    }
    return NULL;
}

bool index_is_unique(const struct cat_relation *r, const struct cat_index *x)
{
    const struct cat_constraint *c = x->unique ? NULL : index_constraint(r, x);
    return x->unique || (c && c->kind != CONTYPE_EXCLUSION);
}

bool bound_uses(const char *bound, int32_t attnum)
{
    return stored_text_has(bound, STORED_COLUMN, 0, attnum);
}

bool index_uses(const struct cat_index *x, int32_t attnum)
{
    for (uint32_t k = 0; k < x->n_keys; k++)
        if (x->keys[k].attnum ? x->keys[k].attnum == attnum : bound_uses(x->keys[k].expr, attnum))
            return true;
    for (uint32_t i = 0; i < x->n_include; i++)
        if (x->include[i] == attnum)
            return true;
    return x->predicate && bound_uses(x->predicate, attnum);
}

/* ---- names ---- */

static const char *name_column(const struct cat_relation *r, int32_t attnum)
{
    const struct cat_column *c = cat_column_at(r, attnum);
    return c ? c->name : "expr";
}

/* Returns the column name that SELECT would give an index expression, or "expr" if it would have
 * none. */
static const char *name_expression(const struct cat_relation *r, const char *bound,
                                   struct arena *arena)
{
    struct ast_res_target target = {0};
    struct err ignored;
    if (parse_expression(bound, strlen(bound), arena, &target.val, &ignored))
        return "expr";
    const char *casts;
    target.val = stored_tree_enclosed(target.val, &casts);
    const char *name = ast_output_name(&target);
    if (stored_name_is_marker(name))
        return name_column(r, stored_name_attnum(name));
    return strcmp(name, "?column?") == 0 ? "expr" : name;
}

static bool is_among(const char *const *names, uint32_t n, const char *name)
{
    for (uint32_t i = 0; i < n; i++)
        if (strcmp(names[i], name) == 0)
            return true;
    return false;
}

const char **index_column_names(const struct cat_relation *r, const struct cat_index *x,
                                struct arena *arena)
{
    const char **names = arena_array(arena, const char *, x->n_keys + x->n_include + 1);
    for (uint32_t i = 0; i < x->n_keys + x->n_include; i++) {
        int32_t attnum = i < x->n_keys ? x->keys[i].attnum : x->include[i - x->n_keys];
        const char *base =
            attnum ? name_column(r, attnum) : name_expression(r, x->keys[i].expr, arena);
        names[i] = base;
        for (uint32_t number = 1; is_among(names, i, names[i]); number++)
            names[i] = arena_printf(arena, "%s%u", base, number);
    }
    return names;
}

enum library_fit index_library_fit(const struct cat_index *x, struct arena *arena)
{
    enum library_fit fit = library_stamp_fit(x->keys->libraries, arena);
    return fit == LIBRARY_FIT_CURRENT && x->keys->results ? LIBRARY_FIT_WRITABLE : fit;
}
