/* extension_file.c: looks up the files of an extension, and finds paths between its versions. */
#include "planner/catalog/extension_file.h"

#include <string.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/extension_bundled.h"
#include "types/type/extension.h"

bool extension_file_split(const char *suffix, struct arena *arena, struct extension_file_name *out)
{
    const char *dot = strrchr(suffix, '.');
    struct err invalid;
    *out = (struct extension_file_name){.is_script = dot && strcmp(dot, ".sql") == 0};
    if (!dot || (!out->is_script && strcmp(dot, ".control") != 0))
        return false;
    if (strncmp(suffix, "--", 2) != 0)
        return dot == suffix && !out->is_script;
    char *first = arena_strndup(arena, suffix + 2, (size_t)(dot - suffix - 2));
    char *gap = out->is_script ? strstr(first, "--") : NULL;
    out->to = gap ? gap + 2 : first;
    if (gap) {
        *gap = 0;
        out->from = first;
    }
    return !extension_control_check_version(first, &invalid) &&
           !extension_control_check_version(out->to, &invalid);
}

const struct cat_object *extension_file_next_installed(const struct catalog_view *v,
                                                       const char *name, uint64_t *at)
{
    struct catalog_view shared = *v;
    shared.db_oid = 0;
    return catalog_view_next_named(&shared, CLASS_EXTENSION_FILE, 0, name, at);
}

bool extension_file_is_installed(const struct catalog_view *v, const char *name)
{
    return extension_file_next_installed(v, name, &(uint64_t){0});
}

bool extension_is_built_in(const struct catalog_view *v, const char *name)
{
    return (extension_named(name) && !extension_file_is_installed(v, name)) ||
           strcmp(name, "plpgsql") == 0;
}

static const struct cat_object *next_file(const struct catalog_view *v, const char *name,
                                          uint64_t *at)
{
    return extension_file_is_installed(v, name) ? extension_file_next_installed(v, name, at)
                                                : extension_bundled_next(name, at);
}

const struct cat_object *extension_file_find(const struct catalog_view *v, const char *name,
                                             const char *suffix)
{
    const struct cat_object *file;
    for (uint64_t at = 0; (file = next_file(v, name, &at));)
        if (file->signature && strcmp(file->signature, suffix) == 0)
            return file;
    return NULL;
}

const char *extension_file_text(const struct cat_object *file)
{
    const char *text = file->oid ? cat_attribute(file, "text") : extension_bundled_text(file);
    return text ? text : "";
}

static int parse_file(const struct cat_object *file, struct arena *arena,
                      struct extension_control *control, struct err *err)
{
    return extension_control_parse(arena_printf(arena, "%s%s", file->name, file->signature),
                                   extension_file_text(file), arena, control, err);
}

int extension_file_control(const struct catalog_view *v, const char *name, const char *version,
                           struct arena *arena, struct extension_control *out, struct err *err)
{
    const struct cat_object *primary = extension_file_find(v, name, ".control");
    const struct cat_object *secondary =
        version ? extension_file_find(v, name, arena_printf(arena, "--%s.control", version)) : NULL;
    struct extension_control control = extension_control_defaults();
    if (!primary) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "extension \"%s\" is not available", name);
        return err_hint(err, "The view pg_available_extensions lists the supported extensions. "
                             "\"cairnctl extension install\" adds one that is written in SQL.");
    }
    if (parse_file(primary, arena, &control, err) ||
        (secondary && parse_file(secondary, arena, &control, err)))
        return err->code;
    *out = control;
    return 0;
}

/* ---- versions ---- */

struct extension_update {
    struct extension_update *next;
    struct extension_version *to;
};

static struct extension_version *add_version(struct extension_version **at, const char *name,
                                             struct arena *arena)
{
    while (*at && strcmp((*at)->name, name) < 0)
        at = &(*at)->next;
    if (!*at || strcmp((*at)->name, name) != 0)
        *at = arena_memdup(arena, &(struct extension_version){*at, name}, sizeof **at);
    return *at;
}

struct extension_version *extension_file_versions(const struct catalog_view *v, const char *name,
                                                  struct arena *arena)
{
    struct extension_version *all = NULL;
    const struct cat_object *file;
    for (uint64_t at = 0; (file = next_file(v, name, &at));) {
        struct extension_file_name parts;
        if (!file->signature || !extension_file_split(file->signature, arena, &parts) ||
            !parts.is_script)
            continue;
        struct extension_version *to = add_version(&all, parts.to, arena);
        to->has_script |= !parts.from;
        if (parts.from) {
            struct extension_version *from = add_version(&all, parts.from, arena);
            struct extension_update update = {from->updates, to};
            from->updates = arena_memdup(arena, &update, sizeof update);
        }
    }
    return all;
}

/* Searches breadth first. The path_count of an unreachable version stays 0. */
static void search_from(struct extension_version *all, struct extension_version *start)
{
    for (struct extension_version *v = all; v; v = v->next) {
        v->previous = v->queued = NULL;
        v->path_count = v == start;
    }
    for (struct extension_version *v = start, *last = start; v; v = v->queued) {
        for (const struct extension_update *u = v->updates; u; u = u->next) {
            if (!u->to->path_count) {
                u->to->path_count = v->path_count + 1;
                last->queued = u->to;
                last = u->to;
            }
            if (u->to->path_count == v->path_count + 1 &&
                (!u->to->previous || strcmp(v->name, u->to->previous->name) < 0))
                u->to->previous = v;
        }
    }
}

struct cat_texts extension_file_path(struct extension_version *all, const char *from,
                                     const char *to, struct arena *arena)
{
    struct cat_texts best = {0};
    const struct extension_version *end = all;
    while (end && strcmp(end->name, to) != 0)
        end = end->next;
    for (struct extension_version *start = all; end && start; start = start->next) {
        if (from ? strcmp(start->name, from) != 0 : !start->has_script)
            continue;
        search_from(all, start);
        if (!end->path_count || (best.n && end->path_count > best.n))
            continue;
        best.n = end->path_count;
        best.items = best.items ? best.items : arena_array(arena, const char *, best.n);
        for (const struct extension_version *v = end; v; v = v->previous)
            best.items[v->path_count - 1] = v->name;
    }
    return best;
}
