/* bind_version.c: looks up the cluster versions of the binder's choices. */
#include "planner/bind/bind_version.h"

#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/binder.h"
#include "planner/catalog/system_table.h"
#include "types/func/builtin_version.h"
#include "types/type/array.h"

void bind_version_raise(struct bind_version *newest, uint32_t version, const char *noun,
                        const char *name)
{
    if (version > newest->version)
        *newest = (struct bind_version){version, noun, name};
}

static bool is_recording(const struct binder *b)
{
    return bind_stores(b) && b->opt->newest;
}

void bind_version_use_func(const struct binder *b, const struct func_info *func)
{
    if (!is_recording(b))
        return;
    uint32_t version = builtin_version(BUILTIN_FUNC, func->oid);
    /* The binder implements some syntax with Cairn's own functions, and an older node implements
     * it in another way. If the text itself calls such a function, DDL finds the name there. */
    bool is_own = strncmp(func->name, "cairn_", strlen("cairn_")) == 0;
    if (!is_own || version > builtin_version_of_name(func->name))
        bind_version_raise(b->opt->newest, version, "function", func->name);
}

void bind_version_use_oper(const struct binder *b, const struct oper_info *oper)
{
    if (!is_recording(b))
        return;
    struct bind_version *newest = b->opt->newest;
    bind_version_raise(newest, builtin_version(BUILTIN_OPER, oper->oid), "operator", oper->name);
    bind_version_raise(newest, builtin_version(BUILTIN_FUNC, oper->func), "operator", oper->name);
}

void bind_version_use_relation(const struct binder *b, uint32_t oid)
{
    const struct cat_object *table = is_recording(b) ? system_table_object(oid) : NULL;
    if (table)
        bind_version_raise(b->opt->newest, system_table_version(table), "relation", table->name);
}

void bind_version_use_cast(const struct binder *b, uint32_t from, uint32_t to)
{
    if (!is_recording(b) || from == to)
        return;
    const struct cast_info *cast = cast_find(from, to);
    if (!cast)
        cast = cast_find(array_element_type(from), array_element_type(to));
    if (cast)
        bind_version_raise(b->opt->newest, builtin_version(BUILTIN_CAST, cast->oid), "a cast to",
                           type_info(cast->to)->name);
}
