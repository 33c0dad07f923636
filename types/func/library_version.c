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
static_assert(sizeof libraries / sizeof *libraries <= 16, "a plan has 16 bits for a set");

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

const char *library_stamp_without_data(const char *versions, struct arena *arena)
{
    for (const char *start, *end; (start = strstr(versions, " [")) && (end = strchr(start, ']'));)
        versions = arena_printf(arena, "%.*s%s", (int)(start - versions), versions, end + 1);
    return versions;
}

int library_stamp_own(const char *stamp, struct arena *arena, const char **out, struct err *err)
{
    int rc = describe(find_named(stamp), arena, out, err);
    if (*out)
        return rc;
    *out = "none";
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "this node does not know the library %s", stamp);
}

static bool starts_with_line(const char *text, const char *line)
{
    size_t len = strcspn(text, "\n");
    return len == strlen(line) && memcmp(text, line, len) == 0;
}

bool library_stamp_has_note(const char *stamp, enum library_note note, const char *versions)
{
    for (const char *at = strchr(stamp, '\n'); at; at = strchr(at + 1, '\n'))
        if (at[1] == (char)note && (!versions || starts_with_line(at + 2, versions)))
            return true;
    return false;
}

const char *library_stamp_add_note(const char *stamp, enum library_note note, const char *versions,
                                   struct arena *arena)
{
    return library_stamp_has_note(stamp, note, versions)
               ? arena_strdup(arena, stamp)
               : arena_printf(arena, "%s\n%c%s", stamp, (char)note, versions);
}

const char *library_stamp_builder(const char *stamp, struct arena *arena)
{
    return arena_strndup(arena, stamp, strcspn(stamp, "\n"));
}

bool library_stamp_is_stale(const char *stamp)
{
    return stamp && library_stamp_has_note(stamp, LIBRARY_ANNOUNCED, NULL);
}

enum library_fit library_stamp_fit(const char *stamp, struct arena *arena)
{
    const char *own;
    struct err ignored; /* library_stamp_check reports it. */
    if (!stamp)
        return LIBRARY_FIT_CURRENT;
    if (library_stamp_own(stamp, arena, &own, &ignored))
        return LIBRARY_FIT_UNTRIED;

    if (starts_with_line(stamp, own))
        return library_stamp_is_stale(stamp) ? LIBRARY_FIT_WRITABLE : LIBRARY_FIT_CURRENT;
    if (library_stamp_has_note(stamp, LIBRARY_ADMITTED, own))
        return LIBRARY_FIT_WRITABLE;
    return library_stamp_has_note(stamp, LIBRARY_REFUSED, own) ? LIBRARY_FIT_REFUSED
                                                               : LIBRARY_FIT_UNTRIED;
}

bool library_stamp_lacks_only_data(const char *stamp, struct arena *arena)
{
    const char *own;
    struct err ignored; /* library_stamp_check reports it. */
    return stamp && !library_stamp_own(stamp, arena, &own, &ignored) &&
           !starts_with_line(stamp, own) &&
           starts_with_line(stamp, library_stamp_without_data(own, arena));
}

int library_stamp_check(const char *stamp, enum library_fit needed, const char *index_name,
                        struct arena *arena, struct err *err)
{
    const char *own;
    enum library_fit fit = library_stamp_fit(stamp, arena);
    if (fit <= needed)
        return 0;
    if (library_stamp_own(stamp, arena, &own, err))
        return err->code;

    const char *builder = library_stamp_builder(stamp, arena);
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "index \"%s\" was %s with another version of a library", index_name,
            strcmp(builder, own) == 0 ? "written" : "built");
    err_detail(err, "It was built with %s, and this node has %s%s.", builder, own,
               fit == LIBRARY_FIT_REFUSED ? ", which may compute other keys for it" : "");
    return err_hint(err, "Install the same version on all nodes. The cluster then rebuilds the "
                         "index.");
}
