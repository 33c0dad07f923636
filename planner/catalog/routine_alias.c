/* routine_alias.c: finds the built-in function that has a symbol, and writes the call of it. */
#include "planner/catalog/routine_alias.h"

#include <string.h>

#include "parser/ast_print.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/routine_native.h"
#include "types/func/func.h"
#include "types/stored/stored_name.h"
#include "types/type/extension.h"

static bool is_in_library(const struct func_info *func, const char *library)
{
    static const char directory[] = "$libdir/";
    const struct extension *extension = extension_has(func->oid) ? extension_of(func->oid) : NULL;
    if (!library || !extension)
        return !library && !extension;
    if (strncmp(library, directory, strlen(directory)) == 0)
        library += strlen(directory);
    return strcmp(strcmp(library, "_int") == 0 ? "intarray" : library, extension->name) == 0;
}

/* Returns true if values of the declared type have the representation of the built-in function's
 * type. The binder checks polymorphic types when it resolves the call. */
static bool is_compatible(const struct catalog_view *view, uint32_t declared, uint32_t built_in)
{
    uint32_t base = catalog_type_base(view, declared, NULL);
    const struct type_info *type = type_info(built_in);
    return base == built_in || (base == TYPE_VARCHAR && built_in == TYPE_TEXT) ||
           (type && (built_in == TYPE_RECORD || strncmp(type->name, "any", strlen("any")) == 0));
}

/* Returns the arguments with which `f` calls `func`, or NULL if its parameters do not fit. */
static const char *write_arguments(const struct catalog_view *view, const struct cat_function *f,
                                   const struct func_info *func, struct arena *arena)
{
    const char *list = "";
    uint32_t n = 0;
    for (const struct cat_param *p = f->params; p < f->params + f->n_params; p++) {
        if (!cat_param_is_input(p))
            continue;
        bool takes_any = func->variadic == TYPE_ANY && n + 1 >= func->n_args;
        if (!takes_any && (n == func->n_args || !is_compatible(view, p->type, func->args[n])))
            return NULL;
        bool is_array = takes_any ? p->mode == 'v' : func->variadic && n + 1 == func->n_args;
        list = arena_printf(arena, "%s%s%s$%u", list, n ? ", " : "", is_array ? "VARIADIC " : "",
                            n + 1);
        n++;
    }
    return n >= func->n_args ? list : NULL;
}

int routine_alias_define(const struct catalog_view *view, struct cat_object *routine,
                         const char *library, const char *symbol, struct err *err)
{
    struct cat_function *f = routine->function;
    struct arena *arena = routine->arena;
    uint32_t count;
    const struct func_info *all = func_table(&count);
    for (const struct func_info *func = all; func < all + count; func++) {
        if (func->kind != f->kind || strcmp(func->src, symbol) != 0 ||
            !is_in_library(func, library) || f->returns_set != !!(func->flags & FUNC_RETSET) ||
            !is_compatible(view, f->result, func->result))
            continue;
        const char *arguments = write_arguments(view, f, func, arena);
        if (!arguments)
            continue;
        /* A marker finds an extension's function in whichever schema it is. */
        const char *schema = library ? stored_name_of_object(arena, func->oid) : "pg_catalog";
        f->source = arena_printf(
            arena, "SELECT %s%s.%s(%s)", f->result == TYPE_RECORD ? "* FROM " : "",
            ast_print_name(arena, schema), ast_print_name(arena, func->name), arguments);
        cat_set_attribute(routine, "symbol", symbol);
        cat_set_attribute(routine, "library", library);
        return 0;
    }
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "function \"%s\" in language %s is not supported",
            symbol, library ? "c" : "internal");
    return err_detail(err, "Cairn loads no libraries, and no built-in function has this symbol "
                           "and these types.");
}

struct routine_declaration routine_alias_declaration(const struct cat_object *routine)
{
    enum { LANGUAGE_OF_SERVER = 12 };
    const struct cat_function *f = routine->function;
    bool is_native = f->language == LANGUAGE_NATIVE;
    const char *symbol = is_native ? f->source : cat_attribute(routine, "symbol");
    const char *library = is_native ? routine_native_library(f) : cat_attribute(routine, "library");
    if (library)
        return (struct routine_declaration){LANGUAGE_NATIVE, "c", symbol, library, 1};
    if (symbol)
        return (struct routine_declaration){LANGUAGE_OF_SERVER, "internal", symbol, NULL, 1};
    return (struct routine_declaration){f->language,
                                        f->language == LANGUAGE_SQL ? "sql" : "plpgsql", f->source,
                                        NULL, ROUTINE_COST};
}
