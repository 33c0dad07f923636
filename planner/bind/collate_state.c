/* collate_state.c: sets, merges and checks the collation that a single expression carries. */
#include "planner/bind/bind_version.h"
#include "planner/bind/collate_int.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/database.h"

/* The text columns of system catalogs have the collation "C", and those of system views do not. */
enum { OID_FIRST_SYSTEM_VIEW = 10000 };

uint32_t collate_of_type(uint32_t type)
{
    const struct type_info *t = type_info(type);
    return t ? t->collation : 0;
}

void collate_set_state(struct expr *e, struct collate_state state)
{
    bool has_one = collate_of_type(e->type) && state.derivation > COLLATE_NONE;
    e->collation = has_one ? state.oid : collate_of_type(e->type);
    e->derivation = (uint8_t)(has_one ? state.derivation : COLLATE_NONE);
}

void collate_imply_own(struct expr *e)
{
    if (e->derivation == COLLATE_NONE && e->collation == COLLATION_C)
        e->derivation = COLLATE_WEAK;
}

void collate_declare(struct binder *b, struct expr *e, uint32_t oid)
{
    bool differs = oid && oid != collate_of_type(e->type);
    enum collate_derivation how = oid == COLLATION_C ? COLLATE_WEAK : COLLATE_IMPLICIT;
    collate_set_state(e, (struct collate_state){oid, differs ? how : COLLATE_NONE});
    collate_imply_own(e);
    b->collates |= e->derivation > COLLATE_NONE;
}

void collate_keep_strength(struct expr *e, struct collate_state source)
{
    if (e->derivation == COLLATE_WEAK && source.derivation > COLLATE_WEAK &&
        source.oid == COLLATION_C && collate_of_type(e->type) != COLLATION_C)
        e->derivation = COLLATE_IMPLICIT;
}

bool collate_is_yielding(struct collate_state state)
{
    return state.derivation == COLLATE_IMPLICIT && state.oid == COLLATION_DEFAULT;
}

struct collate_state collate_from_default(uint32_t type)
{
    bool differs = collate_of_type(type) == COLLATION_C;
    return (struct collate_state){COLLATION_DEFAULT, differs ? COLLATE_IMPLICIT : COLLATE_NONE};
}

struct expr *collate_declared(struct binder *b, struct expr *value, uint32_t collation)
{
    value = expr_clone(b->arena, value);
    collate_declare(b, value, collation);
    return value;
}

const char *collate_name_of(struct binder *b, uint32_t oid)
{
    struct collation c;
    return collation_get(b->view, oid, &c) ? arena_strdup(b->arena, c.name) : "?";
}

/* Returns true if a mismatch between collations `x` and `y` is tolerated. Expressions stored by
 * older versions may mix "C" and "POSIX", which sort identically. */
static bool is_mismatch_tolerated(const struct binder *b, uint32_t x, uint32_t y)
{
    return (b->view_depth || b->bound_table) && !collation_is_icu(x) && !collation_is_icu(y);
}

int collate_merge(struct binder *b, struct collate_state *state, const struct expr *e,
                  struct err *err)
{
    struct collate_state next = {e->collation, e->derivation};
    if (state->derivation > COLLATE_NONE && collate_is_yielding(next))
        return 0;

    bool differs =
        e->collation != state->oid && !is_mismatch_tolerated(b, e->collation, state->oid);
    if (e->derivation > (collate_is_yielding(*state) ? COLLATE_NONE : state->derivation)) {
        *state = next;
    } else if (differs && e->derivation == COLLATE_EXPLICIT) {
        err_set(err, ERR_COLLATION_MISMATCH,
                "collation mismatch between explicit collations \"%s\" and \"%s\"",
                collate_name_of(b, state->oid), collate_name_of(b, e->collation));
        return bind_expr_error(b, e, err);
    } else if (differs && e->derivation == COLLATE_IMPLICIT &&
               state->derivation == COLLATE_IMPLICIT) {
        *state = (struct collate_state){0, COLLATE_CONFLICT};
    }
    return 0;
}

int collate_report_undecided(struct binder *b, const struct expr *e, struct err *err)
{
    err_set(err, ERR_INDETERMINATE_COLLATION,
            "could not determine which collation to use for string comparison");
    err_hint(err, "Use the COLLATE clause to set the collation explicitly.");
    return bind_expr_error(b, e, err);
}

int collate_check_key(struct binder *b, const struct expr *e, struct err *err)
{
    if (e->derivation == COLLATE_UNDECIDED)
        return collate_report_undecided(b, e, err);
    if (e->derivation != COLLATE_CONFLICT)
        return 0;
    err_set(err, ERR_COLLATION_MISMATCH, "collation mismatch between implicit collations");
    err_hint(err, "You can choose the collation by applying the COLLATE clause to one or both "
                  "expressions.");
    return bind_expr_error(b, e, err);
}

struct expr *collate_add_clause(struct binder *b, struct expr *e, uint32_t oid)
{
    struct expr *said = expr_new(b->arena, EXPR_RELABEL, e->type, e->typmod, 1);
    said->args[0] = e;
    said->rel = oid;
    collate_set_state(said, (struct collate_state){oid, COLLATE_EXPLICIT});
    return said;
}

struct expr *collate_bytewise(struct binder *b, struct expr *e)
{
    return b->has_locale ? collate_add_clause(b, e, COLLATION_C) : e;
}

/* ---- columns ---- */

bool collate_is_c_relation(const struct rel *rel)
{
    const struct cat_object *object = rel->object;
    return object &&
           (object->oid < OID_FIRST_SYSTEM_VIEW || object->namespace_oid == OID_INFORMATION_SCHEMA);
}

/* Returns the state of the expression that fills a column of a WITH query. In a recursive query,
 * the non-recursive term decides. */
static struct collate_state find_cte_state(const struct cte *cte, uint32_t column)
{
    const struct query *q = cte->recursive ? cte->query->arms[0] : cte->query;
    if (!q || q->in_with || column >= q->n_targets)
        return (struct collate_state){0};
    const struct expr *e = q->targets[column].expr;
    return (struct collate_state){e->collation, e->derivation};
}

void collate_column(struct binder *b, const struct rel *rel, struct expr *column)
{
    const struct query *q = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    const struct expr *from =
        q && column->index < q->n_targets ? q->targets[column->index].expr : NULL;
    struct collate_state args = {0};
    struct err seen_before;
    for (uint32_t i = 0; b->collates && rel->kind == REL_FUNCTION && i < rel->n_args; i++)
        (void)!collate_merge(b, &args, rel->args[i], &seen_before);
    uint32_t oid = rel->columns[column->index].collation;
    if (from && from->derivation)
        oid = from->derivation > COLLATE_NONE ? from->collation : 0;
    if (collate_is_c_relation(rel))
        oid = COLLATION_C;
    collate_declare(b, column, args.oid ? args.oid : oid);
    bool is_declared = from ? from->derivation > COLLATE_WEAK
                            : rel->object && rel->object->oid >= CATALOG_OID_FIRST;
    if (is_declared && column->derivation == COLLATE_WEAK &&
        collate_of_type(column->type) != COLLATION_C)
        column->derivation = COLLATE_IMPLICIT;
    if (rel->kind == REL_CTE)
        collate_keep_strength(column, find_cte_state(rel->cte, column->index));
    else if (rel->n_columns == 1u + rel->ordinality) /* OUT parameters ignore the arguments. */
        collate_keep_strength(column, args);
    if (from && (from->derivation == COLLATE_CONFLICT || from->derivation == COLLATE_UNDECIDED))
        collate_set_state(column, (struct collate_state){0, COLLATE_UNDECIDED});
}
