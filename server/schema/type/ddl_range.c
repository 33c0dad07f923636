/* ddl_range.c: CREATE TYPE ... AS RANGE. It creates the range type and a multirange type that
 * belongs to it. */
#include <string.h>

#include "base/utf8.h"
#include "planner/bind/variable.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/collation.h"
#include "server/schema/type/ddl_collation.h"
#include "server/schema/type/ddl_type.h"
#include "server/session/session_role.h"
#include "storage/kv_cluster_version.h"
#include "types/type/module/range.h"

enum { SUBTYPE, OPCLASS, COLLATION, CANONICAL, DIFFERENCE, MULTIRANGE, N_SAID };
enum { AM_BTREE = 403, DRAWS_MAX = 2 * USER_RANGE_NUMBERS };

static struct ast_type_name *name_in(struct ddl *d, const struct ast_def_elem *e)
{
    if (e->arg && ast_is(type_name, e->arg))
        return ast_to(type_name, e->arg);
    const char *schema, *name = ddl_attribute_text(d, e, &schema);
    struct ast_type_name *made = ast_new(d->arena, type_name);
    made->names = ast_name_list(d->arena, schema, name);
    return made;
}

static int read_subtype(struct ddl *d, const struct ast_def_elem *said, struct cat_column *base,
                        struct err *err)
{
    uint32_t declared;
    int32_t typmod;
    if (!said)
        return err_set(err, ERR_SYNTAX_ERROR, "type attribute \"subtype\" is required");
    if (bind_declared_type(&d->po, name_in(d, said), d->arena, &declared, &typmod, err))
        return err->code;
    catalog_type_declare(d->view, declared, -1, base);
    const char *name = ddl_type_name(d, declared);
    if (type_info(base->type_oid)->flags & TYPE_PSEUDO)
        return err_set(err, ERR_DATATYPE_MISMATCH, "range subtype cannot be %s", name);
    if (!catalog_type_is_ordered(d->view, base->type_oid))
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "data type %s has no default operator class for access method \"btree\"",
                       name);
    const struct cat_object *domain = catalog_domain(d->view, declared);
    const struct type_info *t = type_info(base->type_oid);
    if (base->type_oid >= USER_TYPE_FIRST || t->kind == 'r' || t->kind == 'm' ||
        (domain && (domain->type->n_constraints || domain->type->base.domain_oid)))
        return session_unsupported(err, arena_printf(d->arena, "a range of %s", name));
    return 0;
}

/* Checks the options that affect how bounds are ordered, and sets the collation. Only the subtype's
 * default order is supported. */
static int check_order(struct ddl *d, const struct ast_def_elem *const *said,
                       struct cat_column *base, struct err *err)
{
    const struct opclass_info *own = opclass_default(AM_BTREE, base->type_oid);
    if (said[CANONICAL])
        return session_unsupported(err, "a canonical function of a range type");
    if (said[OPCLASS] && (!own || strcmp(own->name, ddl_attribute_text(d, said[OPCLASS], NULL))))
        return session_unsupported(err, "an operator class of a range type");
    if (said[COLLATION] && !base->collation)
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       "range collation specified but subtype does not support collation");
    if (said[COLLATION] &&
        ddl_collation(d, name_in(d, said[COLLATION])->names, base->type_oid, &base->collation, err))
        return err->code;
    if (collation_of_order(d->view, base->type_oid, base->collation) == COLLATION_DATABASE &&
        !range_has_strings(user_range_oid(base->type_oid, 0)))
        return session_unsupported(
            err, "a range type whose bounds contain text in the database's locale");
    return collation_is_icu(base->collation)
               ? session_unsupported(err, "a range type with an ICU collation")
               : 0;
}

/* Looks up the subtype_diff function. It only tunes PostgreSQL's GiST indexes, and Cairn stores it
 * so that a dump reproduces it. */
static int find_difference(struct ddl *d, const struct ast_def_elem *said, uint32_t subtype,
                           uint32_t *oid, struct err *err)
{
    struct function_found found;
    if (bind_function_of_types(&d->po, name_in(d, said)->names, (uint32_t[]){subtype, subtype}, 2,
                               d->arena, &found, err))
        return err->code;
    *oid = found.oid;
    return found.result == TYPE_FLOAT8
               ? session_need(d->s, ACL_OF_FUNCTION, found.oid, ACL_EXECUTE, err)
               : err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                         "range subtype diff function must return type double precision");
}

/* Returns the default name of the multirange type. For example, "floatrange" gives
 * "floatmultirange", and "span" gives "span_multirange". */
static const struct ast_list *name_multirange(struct ddl *d, const struct ast_list *range)
{
    uint32_t n = ast_count(range);
    const char *name = ast_string_at(range, n - 1), *word = strstr(name, "range");
    char *made = word ? arena_printf(d->arena, "%.*smulti%s", (int)(word - name), name, word)
                      : arena_printf(d->arena, "%.*s_multirange",
                                     (int)utf8_cut(name, strlen(name), 52), name);
    made[utf8_cut(made, strlen(made), 63)] = 0;
    return ast_name_list(d->arena, n > 1 ? ast_string_at(range, n - 2) : NULL, made);
}

/* Chooses and locks an unused OID for a range type over `subtype`. Such an OID encodes the subtype
 * and has few bits left for a serial number, so candidates are tried until one is free. */
static int choose_oid(struct ddl *d, uint32_t subtype, uint32_t *oid, struct err *err)
{
    for (uint32_t i = 0; i < DRAWS_MAX; i++) {
        uint32_t drawn;
        if (ddl_oid(d, &drawn, err))
            return err->code;
        *oid = user_range_oid(subtype, drawn);
        if (catalog_find(d->view->catalog, *oid) || catalog_view_object(d->view, *oid))
            continue;
        if (ddl_lock_object(d, *oid, KV_ACCESS_EXCLUSIVE, err))
            return err->code;
        if (!catalog_find(d->view->catalog, *oid))
            return 0;
    }
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "too many range types of one subtype");
}

static bool is_drawn(const struct intmap *numbers, uint32_t oid)
{
    for (size_t i = 0; i < numbers->entry_count; i++)
        if ((uintptr_t)numbers->entries[i].value == oid)
            return true;
    return false;
}

int ddl_renumber_range(struct ddl *d, const struct cat_object *range, struct intmap *numbers,
                       struct err *err)
{
    for (uint32_t i = 0, oid = 0; i < DRAWS_MAX; i++) {
        if (choose_oid(d, range->type->base.type_oid, &oid, err))
            return err->code;
        if (!is_drawn(numbers, oid)) {
            cat_numbers_put(numbers, range->oid, oid);
            return 0;
        }
    }
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "too many range types of one subtype");
}

int ddl_create_range(struct ddl *d, const struct ast_create_range_stmt *stmt, struct err *err)
{
    static const char *const names[N_SAID] = {"subtype",      "subtype_opclass",
                                              "collation",    "canonical",
                                              "subtype_diff", "multirange_type_name"};
    const struct ast_def_elem *said[N_SAID];
    struct cat_column base = {0};
    struct cat_object *range, *multirange;
    uint32_t oid = 0, difference = 0;
    if (ddl_read_attributes(d, stmt->params, "type", names, N_SAID, said, err) ||
        read_subtype(d, said[SUBTYPE], &base, err) || check_order(d, said, &base, err) ||
        (said[DIFFERENCE] &&
         find_difference(d, said[DIFFERENCE], base.type_oid, &difference, err)) ||
        choose_oid(d, base.type_oid, &oid, err) || ddl_new_type(d, stmt->name, 'r', &range, err))
        return err->code;
    range->oid = oid;
    range->type->base = base;
    cat_uses_add(range, difference);
    cat_set_attribute(range, "subtype_diff", arena_printf(d->arena, "%u", difference));
    if (ddl_put(d, NULL, range, err) ||
        ddl_new_type(d,
                     said[MULTIRANGE] ? name_in(d, said[MULTIRANGE])->names
                                      : name_multirange(d, stmt->name),
                     'm', &multirange, err))
        return err->code;
    multirange->oid = oid | USER_TYPE_MULTIRANGE;
    multirange->parent_oid = oid;
    return ddl_put(d, NULL, multirange, err);
}
