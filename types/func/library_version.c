/* library_version.c: makes and compares the stamps of libraries. */
#include "types/func/library_version.h"

#include <string.h>

#include "types/func/func.h"
#include "types/type/extension.h"

#define LIBRARY(first, last, name, function) int function(const char **out, struct err *err);
#include "types/builtin/library.def"
#undef LIBRARY

/* The last row has no name. */
static const struct library {
    uint32_t first_func, last_func;
    const char *name;
    int (*get_version)(const char **out, struct err *err);
} libraries[] = {
#define LIBRARY(first, last, name, function) {first, last, name, function},
#include "types/builtin/library.def"
#undef LIBRARY
    {0}};
_Static_assert(sizeof libraries / sizeof *libraries <= 32, "a library_set has 32 bits");

library_set library_set_of_function(uint32_t func)
{
    library_set set = 0;
    for (uint32_t i = 0; libraries[i].name; i++)
        set |= (library_set)(func >= libraries[i].first_func && func <= libraries[i].last_func)
               << i;
    return set;
}

uint32_t library_next_function(uint32_t after)
{
    for (uint32_t oid = after ? after + 1 : EXTENSION_OID_FIRST; oid < EXTENSION_OID_END; oid++)
        if (library_set_of_function(oid) && func_info(oid))
            return oid;
    return 0;
}

/* Sets *out even if it fails. */
static int describe(library_set set, struct arena *arena, const char **out, struct err *err)
{
    int rc = 0;
    *out = NULL;
    for (uint32_t i = 0; libraries[i].name; i++) {
        const char *version = NULL;
        if (!(set >> i & 1) || (*out && strstr(*out, libraries[i].name)))
            continue;
        rc = rc ? rc : libraries[i].get_version(&version, err);
        *out = arena_printf(arena, "%s%s%s %s", *out ? *out : "", *out ? " and " : "",
                            libraries[i].name, rc ? "(missing)" : version);
    }
    return rc;
}

/* A library can have several rows. Taking them all makes the order of a stamp unique. */
static library_set find_named(const char *stamp)
{
    library_set set = 0;
    for (uint32_t i = 0; libraries[i].name; i++)
        set |= (library_set)(strstr(stamp, libraries[i].name) != NULL) << i;
    return set;
}

const char *library_stamp_make(library_set set, struct arena *arena)
{
    const char *stamp;
    struct err ignored; /* The first use of the index reports it. */
    for (uint32_t i = 0; libraries[i].name; i++)
        set |= set >> i & 1 ? find_named(libraries[i].name) : 0;
    (void)describe(set, arena, &stamp, &ignored);
    return stamp;
}

int library_stamp_check(const char *stamp, const char *index_name, struct arena *arena,
                        struct err *err)
{
    const char *own;
    if (!stamp)
        return 0;
    if (describe(find_named(stamp), arena, &own, err))
        return err->code;
    if (own && strcmp(own, stamp) == 0)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "index \"%s\" was built with another version of a library", index_name);
    err_detail(err, "It was built with %s, and this node has %s.", stamp, own ? own : "none");
    return err_hint(err, "Install the same version on all nodes, and then run REINDEX INDEX.");
}
