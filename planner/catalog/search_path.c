/* search_path.c: compares the positions of schemas on the search path. */
#include "planner/catalog/search_path.h"

#include "parser/sql_json.h"
#include "types/func/builtin_version.h"

/* Returns the number of schemas that precede `schema` on the search path. Returns 0 if it is not
 * listed or the statement is the server's own. */
static uint32_t count_before(const struct catalog_view *v, uint32_t schema)
{
    for (uint32_t i = 0; v && !v->is_trusted && i < v->n_search_path; i++)
        if (v->search_path[i] == schema)
            return i;
    return 0;
}

bool search_path_precedes(const struct catalog_view *v, uint32_t schema, uint32_t built_in)
{
    for (uint32_t i = count_before(v, built_in); i-- > 0;)
        if (v->search_path[i] == schema)
            return true;
    return false;
}

uint32_t search_path_ahead(const struct catalog_view *v)
{
    return count_before(v, OID_PG_CATALOG);
}

bool search_path_hides(const struct catalog_view *v, uint32_t class_oid, const char *name)
{
    for (uint32_t i = search_path_ahead(v); i-- > 0;)
        if (catalog_view_named(v, class_oid, v->search_path[i], name))
            return true;
    return false;
}

static bool has_routine(const struct catalog_view *v, uint32_t n_schemas, const char *name)
{
    for (uint32_t i = 0; i < n_schemas; i++)
        if (catalog_view_next_named(v, CLASS_PROC, v->search_path[i], name, &(uint64_t){0}))
            return true;
    return false;
}

bool search_path_ranks_last(const char *name)
{
    return builtin_name_is_after_15(name) || sql_json_named(name);
}

bool search_path_hides_routine(const struct catalog_view *v, const char *name)
{
    bool ranks_last = v && search_path_ranks_last(name);
    return has_routine(v, ranks_last ? v->n_search_path : search_path_ahead(v), name);
}

bool search_path_has_routine(const struct catalog_view *v, const char *name)
{
    return has_routine(v, v->n_search_path, name);
}

bool search_path_has_rival(const struct catalog_view *v, const struct cat_object *routine)
{
    const struct cat_object *other;
    for (uint32_t i = 0; i <= v->n_search_path; i++) {
        uint32_t schema = i < v->n_search_path ? v->search_path[i] : routine->namespace_oid;
        uint64_t at = 0;
        while ((other = catalog_view_next_named(v, CLASS_PROC, schema, routine->name, &at)))
            if (other->owner != routine->owner)
                return true;
    }
    return search_path_ranks_last(routine->name);
}
