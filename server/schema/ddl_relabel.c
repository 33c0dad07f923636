/* ddl_relabel.c: recognizes and applies type changes that keep every stored value. */
#include "server/schema/ddl_relabel.h"

#include <string.h>

#include "base/config/optimization.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/physical.h"
#include "server/schema/common/ddl_deferral.h"
#include "types/func/func.h"
#include "types/stored/stored_text.h"
#include "types/type/collator_nested.h"
#include "types/type/datetime/tz.h"
#include "types/type/numeric/numeric.h"

enum { SECOND_DIGITS_MAX = 6 };

/* ---- casts that keep values ---- */

/* Ranks an interval's type modifier by the smallest unit that it keeps. The upper half of the
 * modifier has a bit for each field, and the lower half is the precision. */
static int rank_interval(int32_t typmod)
{
    static const int bits[] = {2, 1, 3, 10, 11, 12}; /* From the year to the second. */
    enum { SECOND = 5 };
    int rank = SECOND, digits = typmod & 0xffff;
    while (rank && !((uint32_t)typmod >> (16 + bits[rank]) & 1))
        rank--;
    return rank < SECOND ? rank : rank + (digits < SECOND_DIGITS_MAX ? digits : SECOND_DIGITS_MAX);
}

static bool is_wider(uint32_t type, int32_t from, int32_t to)
{
    if (to < 0 || to == from)
        return true;
    switch (type) {
    case TYPE_VARCHAR:
    case TYPE_VARBIT:
        return from >= 0 && to > from;
    case TYPE_NUMERIC:
        return from >= 0 && numeric_typmod_scale(from) == numeric_typmod_scale(to) &&
               numeric_typmod_precision(to) > numeric_typmod_precision(from);
    case TYPE_TIME:
    case TYPE_TIMETZ:
    case TYPE_TIMESTAMP:
    case TYPE_TIMESTAMPTZ:
        return to >= (from < 0 ? SECOND_DIGITS_MAX : from);
    case TYPE_INTERVAL:
        return rank_interval(to) >= rank_interval(from);
    default:
        return false;
    }
}

static bool are_timestamps(uint32_t a, uint32_t b)
{
    return (a == TYPE_TIMESTAMP || a == TYPE_TIMESTAMPTZ) &&
           (b == TYPE_TIMESTAMP || b == TYPE_TIMESTAMPTZ);
}

static bool keeps_value(const struct ddl *d, const struct cat_column *from,
                        const struct cat_column *to)
{
    if (from->type_oid == to->type_oid ||
        (are_timestamps(from->type_oid, to->type_oid) && tz_is_utc(d->po.env->zone)))
        return is_wider(to->type_oid, from->typmod, to->typmod);
    const struct cast_info *cast = cast_find(from->type_oid, to->type_oid);
    return cast && cast->method == 'b' && cast->context != 'e' && to->typmod < 0;
}

int ddl_relabel_check_domain(struct ddl *d, uint32_t declared, bool *is_free, struct err *err)
{
    const struct cat_object *domain;
    bool has_constraint = false;
    while (!has_constraint && (domain = catalog_domain(d->view, declared))) {
        if (ddl_lock_object(d, domain->oid, KV_ACCESS_SHARE, err))
            return err->code;
        domain = catalog_domain(d->view, declared);
        has_constraint = !domain || domain->type->n_constraints || domain->type->base.not_null;
        declared = domain ? domain->type->base.domain_oid : 0;
    }
    *is_free = !has_constraint;
    return 0;
}

static int check_cast(struct ddl *d, const struct cat_column *from, const struct cat_column *to,
                      bool *keeps, struct err *err)
{
    *keeps = keeps_value(d, from, to);
    if (!*keeps || to->domain_oid == from->domain_oid)
        return 0;
    return ddl_relabel_check_domain(d, to->domain_oid, keeps, err);
}

static bool names_column(const struct ast_node *node, const struct cat_object *table,
                         const struct cat_column *column)
{
    const struct ast_list *parts = ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : 0;
    uint32_t n = ast_count(parts);
    return (n == 1 || (n == 2 && strcmp(ast_string_at(parts, 0), table->name) == 0)) &&
           ast_is(string, parts->items[n - 1]) &&
           strcmp(ast_string_at(parts, n - 1), column->name) == 0;
}

/* ---- stored forms ---- */

static bool is_stored_alike(struct type_storage a, struct type_storage b)
{
    return a.kind == b.kind && a.dec_scale == b.dec_scale;
}

/* An array gets sort keys only when its index is built, so its collation must decide here. */
static bool may_have_sort_keys(const struct cat_key_part *key)
{
    return collation_orders_key(key) ||
           (collation_is_icu(key->collation) && collator_nested_is_string_array(key->type_oid));
}

static bool is_same_key(const struct cat_key_part *a, const struct cat_key_part *b)
{
    return (type_compares_alike(a->type_oid, b->type_oid) ||
            are_timestamps(a->type_oid, b->type_oid)) &&
           is_stored_alike(type_storage(a->type_oid, a->typmod),
                           type_storage(b->type_oid, b->typmod)) &&
           (a->collation == b->collation || !(may_have_sort_keys(a) || may_have_sort_keys(b)));
}

static struct cat_key_part key_of(const struct cat_column *c)
{
    return (struct cat_key_part){
        .type_oid = c->type_oid, .typmod = c->typmod, .collation = c->collation};
}

bool ddl_relabel_compares_alike(const struct cat_column *a, const struct cat_column *b)
{
    return type_compares_alike(a->type_oid, b->type_oid) && a->collation == b->collation;
}

/* Returns whether an expression gives the same results for two versions of a column. */
static bool computes_alike(const struct cat_column *a, const struct cat_column *b)
{
    return type_is_equal_alike(a->type_oid, b->type_oid) && a->collation == b->collation;
}

static bool keeps_layout(const struct catalog_view *view, const struct cat_relation *r,
                         const struct cat_column *from, const struct cat_column *to)
{
    struct cat_key_part old_key = key_of(from), new_key = key_of(to);
    const struct cat_index *primary = phys_primary(r);
    for (uint32_t k = 0; primary && k < primary->n_keys; k++) {
        if (primary->keys[k].attnum != from->attnum)
            continue;
        old_key.collation = primary->keys[k].collation;
        collation_resolve_key(view, primary, &new_key);
    }
    bool places_rows =
        r->distribution_column == from->attnum || (primary && index_uses(primary, from->attnum));
    return is_stored_alike(type_storage(from->type_oid, from->typmod),
                           type_storage(to->type_oid, to->typmod)) &&
           (!places_rows || is_same_key(&old_key, &new_key)) &&
           (!from->generated_expr || computes_alike(from, to));
}

int ddl_relabel_check(struct ddl *d, const struct cat_object *table, const struct cat_column *from,
                      const struct cat_column *to, const struct ast_node *using, bool *keeps_rows,
                      struct err *err)
{
    struct cat_column outer = *to;
    bool keeps = OPTIMIZATION(retype_in_place) && keeps_layout(d->view, table->relation, from, to);
    for (; keeps && using && ast_is(type_cast, using); using = ast_to(type_cast, using)->arg) {
        struct cat_column inner = {0};
        uint32_t declared;
        int32_t typmod;
        const struct ast_type_cast *cast = ast_to(type_cast, ast_copy(d->arena, using));
        if (bind_declared_type(&d->po, cast->type, d->arena, &declared, &typmod, err))
            return err->code;
        catalog_type_declare(d->view, declared, typmod, &inner);
        if (check_cast(d, &inner, &outer, &keeps, err))
            return err->code;
        outer = inner;
    }
    *keeps_rows = keeps && (!using || names_column(using, table, from));
    return *keeps_rows ? check_cast(d, from, &outer, keeps_rows, err) : 0;
}

/* ---- indexes and checks ---- */

static bool is_same_expression(const struct cat_relation *old, const char *old_text,
                               const struct cat_relation *new, const char *new_text)
{
    if (!old_text || !new_text)
        return old_text == new_text;
    for (uint32_t i = 0; i < old->n_columns; i++)
        if (!computes_alike(&old->columns[i], &new->columns[i]) &&
            (bound_uses(old_text, old->columns[i].attnum) ||
             stored_text_has(old_text, STORED_ROW, 0, 0)))
            return false;
    return stored_text_equal(old_text, new_text);
}

static bool has_same_entries(const struct cat_relation *old, const struct cat_relation *new,
                             uint32_t at)
{
    const struct cat_index *a = &old->indexes[at], *b = &new->indexes[at];
    for (uint32_t k = 0; k < a->n_keys; k++)
        if (!is_same_key(&a->keys[k], &b->keys[k]) ||
            !is_same_expression(old, a->keys[k].expr, new, b->keys[k].expr))
            return false;
    return a->form == b->form && is_same_expression(old, a->predicate, new, b->predicate);
}

static int rebuild_index(struct ddl *d, uint32_t oid, uint32_t at, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid);
    struct cat_object *copy = cat_object_copy(table);
    struct cat_index *x = &copy->relation->indexes[at];
    int rc = bug_if(x->primary, err) ? err->code : ddl_drop_index_storage(d, table, x, err);
    x->valid = true; /* A concurrent build that is under way would lack the dropped entries. */
    if (!rc)
        rc = ddl_build_index(d, table, copy, x, err);
    return ddl_put_unless(rc, d, table, copy, err);
}

int ddl_relabel(struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
                struct err *err)
{
    const struct cat_relation *was = old->relation, *is = take_new->relation;
    cat_object_ref(old);
    cat_object_ref(take_new);
    int rc = ddl_put_unless(ddl_oblige_writers(d, old, take_new, err), d, old, take_new, err);
    for (uint32_t i = 0; i < was->n_indexes && !rc; i++)
        if (!was->indexes[i].retired && !has_same_entries(was, is, i))
            rc = rebuild_index(d, old->oid, i, err);
    for (uint32_t i = 0; i < was->n_constraints && !rc; i++) {
        const struct cat_constraint *c = &is->constraints[i];
        if (c->validated &&
            !is_same_expression(was, was->constraints[i].check_expr, is, c->check_expr))
            rc = ddl_validate_check(d, take_new, c, err);
    }
    cat_object_unref(take_new);
    cat_object_unref(old);
    return rc;
}
