/* operator_hint.c: stores and resolves the names of commutators and negators. */
#include "planner/catalog/operator_hint.h"

#include <string.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/routine.h"
#include "types/func/func.h"

void operator_hint_set(const struct catalog_view *view, struct cat_object *oper, const char *kind,
                       const char *schema, const char *name)
{
    /* The operator's own schema is left out, so that it can be renamed. */
    if (schema && catalog_view_namespace(view, schema) == oper->namespace_oid)
        schema = NULL;
    cat_set_attribute(oper, kind, name);
    cat_set_attribute(oper, arena_printf(oper->arena, "%s_schema", kind), schema);
}

uint32_t operator_hint_find(const struct catalog_view *view, const struct cat_object *oper,
                            const char *kind, struct arena *arena)
{
    const char *name = cat_attribute(oper, kind);
    if (!name)
        return 0;
    const struct cat_function *f = oper->function;
    const char *schema = cat_attribute(oper, arena_printf(arena, "%s_schema", kind));
    uint32_t namespace_oid = schema ? catalog_view_namespace(view, schema) : oper->namespace_oid;
    uint32_t first = f->params[0].type, last = f->params[f->n_params - 1].type;
    bool swaps = strcmp(kind, "commutator") == 0;
    uint32_t types[] = {swaps ? last : first, swaps ? first : last};
    const struct cat_object *other;
    if (namespace_oid && routine_find(view, namespace_oid, name,
                                      routine_signature(types, f->n_params, arena), &other))
        return other->function->kind == PROKIND_OPERATOR ? other->oid : 0;
    const struct oper_info *built_in = oper_exact(name, f->n_params > 1 ? types[0] : 0, types[1]);
    return built_in ? built_in->oid : 0;
}
