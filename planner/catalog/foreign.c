#include "planner/catalog/foreign.h"

#include <string.h>

#include "planner/catalog/role.h"
#include "planner/catalog/routine_native.h"

const struct cat_object *foreign_server_of(const struct catalog_view *v,
                                           const struct cat_object *obj)
{
    return catalog_view_object(v, obj->foreign->server);
}

const struct cat_object *foreign_wrapper_of(const struct catalog_view *v,
                                            const struct cat_object *obj)
{
    const struct cat_object *server = obj->foreign->server ? foreign_server_of(v, obj) : obj;
    return catalog_view_object(v, server->foreign->wrapper);
}

int foreign_server_named(const struct catalog_view *v, const char *name,
                         const struct cat_object **out, struct err *err)
{
    *out = catalog_view_named(v, CLASS_FOREIGN_SERVER, 0, name);
    return *out ? 0 : err_set(err, ERR_UNDEFINED_OBJECT, "server \"%s\" does not exist", name);
}

int foreign_check_handler(const struct cat_object *wrapper, struct err *err)
{
    if (wrapper->foreign->handler)
        return 0;
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "foreign-data wrapper \"%s\" has no handler", wrapper->name);
}

const char *foreign_handler_symbol(const struct catalog_view *v, const struct cat_object *obj)
{
    uint32_t oid = foreign_wrapper_of(v, obj)->foreign->handler;
    const struct cat_object *handler = oid ? catalog_view_object(v, oid) : NULL;
    return handler && handler->function->language == LANGUAGE_NATIVE ? handler->function->source
                                                                     : "";
}

int foreign_refuse_handler(const struct catalog_view *v, const struct cat_object *obj,
                           struct err *err)
{
    const struct cat_object *wrapper = foreign_wrapper_of(v, obj);
    if (foreign_check_handler(wrapper, err))
        return err->code;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "the handler of foreign-data wrapper \"%s\" is not supported", wrapper->name);
}

const struct cat_object *foreign_mapping_exact(const struct catalog_view *v, uint32_t server_oid,
                                               uint32_t role)
{
    const struct cat_object *mapping;
    uint64_t at = 0;
    while ((mapping = catalog_view_next_named(v, CLASS_USER_MAPPING, 0, FOREIGN_MAPPING_NAME, &at)))
        if (mapping->foreign->server == server_oid && mapping->owner == role)
            return mapping;
    return NULL;
}

int foreign_mapping_find(const struct catalog_view *v, const struct cat_object *server,
                         uint32_t role, const struct cat_object **out, struct err *err)
{
    *out = foreign_mapping_exact(v, server->oid, role);
    if (!*out)
        *out = foreign_mapping_exact(v, server->oid, 0);
    if (*out)
        return 0;
    return err_set(err, ERR_UNDEFINED_OBJECT,
                   "user mapping not found for user \"%s\", server \"%s\"",
                   foreign_mapping_user(v, role), server->name);
}

const char *foreign_mapping_user(const struct catalog_view *v, uint32_t role)
{
    return role ? role_name(v, role) : "public";
}

void foreign_mapping_sign(struct cat_object *mapping)
{
    mapping->signature =
        arena_printf(mapping->arena, "(%u,%u)", mapping->foreign->server, mapping->owner);
}

const char *foreign_option(const struct cat_texts *options, const char *name)
{
    size_t len = strlen(name);
    for (uint32_t i = 0; i < options->n; i++)
        if (strncmp(options->items[i], name, len) == 0 && options->items[i][len] == '=')
            return options->items[i] + len + 1;
    return NULL;
}
