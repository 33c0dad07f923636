/* transformation.c: the context of PROJ in a helper process, and its cached transformations. */
#include "extensions/postgis/projection/transformation.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/os/directory_hash.h"
#include "extensions/postgis/projection/proj_library.h"
#include "extensions/postgis/projection/reference_system.h"
#include "types/func/func_oid.h"
#include "types/func/isolated_batch.h"

enum {
    KEPT_MAX = 256, /* This covers both directions of all zones of UTM. */
    TEXT_BYTES = 512
};

struct transformation {
    struct transformation *next;
    PJ *operation;
    const char *to;
    char from[];
};

static struct {
    struct isolated_version version;
    const struct proj_library *library;
    PJ_CONTEXT *context;           /* It is NULL until the library is loaded. */
    char full_version[TEXT_BYTES]; /* It also identifies the EPSG data and the grids. */
    char directory[TEXT_BYTES];    /* It contains proj.db, and ends with a slash. */
    struct transformation *kept;   /* The most recently used one comes first. */
} proj = {{"PROJ", FN_POSTGIS_PROJ_VERSION}};

/* ---- files: a definition can name any path as a grid, a model or a list of systems ---- */

static PROJ_FILE_HANDLE *open_file(PJ_CONTEXT *context, const char *path, PROJ_OPEN_ACCESS access,
                                   void *unused)
{
    size_t len = strlen(proj.directory);
    if (access != PROJ_OPEN_ACCESS_READ_ONLY || strncmp(path, proj.directory, len) != 0 ||
        strchr(path + len, '/'))
        return NULL;
    return (PROJ_FILE_HANDLE *)fopen(path, "rbe");
}

static size_t read_file(PJ_CONTEXT *context, PROJ_FILE_HANDLE *file, void *out, size_t len,
                        void *unused)
{
    return fread(out, 1, len, (FILE *)file);
}

static int seek_file(PJ_CONTEXT *context, PROJ_FILE_HANDLE *file, long long offset, int whence,
                     void *unused)
{
    return fseeko((FILE *)file, offset, whence) == 0;
}

static unsigned long long tell_file(PJ_CONTEXT *context, PROJ_FILE_HANDLE *file, void *unused)
{
    return (unsigned long long)ftello((FILE *)file);
}

static void close_file(PJ_CONTEXT *context, PROJ_FILE_HANDLE *file, void *unused)
{
    (void)fclose((FILE *)file);
}

static int has_file(PJ_CONTEXT *context, const char *path, void *unused)
{
    PROJ_FILE_HANDLE *file = open_file(context, path, PROJ_OPEN_ACCESS_READ_ONLY, NULL);
    if (!file)
        return false;
    close_file(context, file, NULL);
    return true;
}

static size_t refuse_write(PJ_CONTEXT *context, PROJ_FILE_HANDLE *file, const void *data,
                           size_t len, void *unused)
{
    return 0;
}

static int refuse_change(PJ_CONTEXT *context, const char *path, void *unused)
{
    return false;
}

static int refuse_rename(PJ_CONTEXT *context, const char *from, const char *to, void *unused)
{
    return false;
}

static bool confine_files(PJ_CONTEXT *context)
{
    static const PROJ_FILE_API files = {
        1,          open_file, read_file,     refuse_write,  seek_file,    tell_file,
        close_file, has_file,  refuse_change, refuse_change, refuse_rename};
    return proj.library->proj_context_set_fileapi(context, &files, NULL);
}

/* ---- the context ---- */

static bool find_database(PJ_CONTEXT *context)
{
    const char *path = proj.library->proj_context_get_database_path(context);
    const char *slash = path ? strrchr(path, '/') : NULL;
    if (!slash || slash - path >= TEXT_BYTES - 1)
        return false;
    (void)snprintf(proj.directory, TEXT_BYTES, "%.*s", (int)(slash + 1 - path), path);

    /* PROJ chooses a transformation by the grids that it finds. */
    uint64_t grids;
    if (!directory_hash(proj.directory, slash + 1, &grids))
        return false;

    const char *version = proj.library->proj_info().version;
    const char *data = proj.library->proj_context_get_database_metadata(context, "EPSG.VERSION");
    (void)snprintf(proj.full_version, TEXT_BYTES, "%s EPSG %s [grids %016llx]", version,
                   data ? data : "unknown", (unsigned long long)grids);
    return true;
}

static int open_context(struct err *err)
{
    if (proj.context)
        return 0;
    if (isolated_batch_require(err))
        return err->code;
    proj.library = proj_library_get(err);
    if (!proj.library)
        return err->code;

    PJ_CONTEXT *context = proj.library->proj_context_create();
    if (!context)
        return proj_library_refuse("The library could not create a context.", err);
    proj.library->proj_log_level(context, PJ_LOG_NONE);
    proj.library->proj_context_set_enable_network(context, false);
    if (!find_database(context) || !confine_files(context)) {
        proj.library->proj_context_destroy(context);
        return proj_library_refuse("The file proj.db or its directory could not be read.", err);
    }

    proj.context = context;
    isolated_batch_note_version(&proj.version, proj.full_version);
    return 0;
}

int transformation_version(const char **out, struct err *err)
{
    return isolated_batch_get_version(&proj.version, out, err);
}

ROW_KERNEL(postgis_proj_version)
{
    if (open_context(err))
        return err->code;
    return give_bytes(r, proj.full_version, strcspn(proj.full_version, " "));
}

/* ---- transformations ---- */

static PJ *create_operation(PJ_CONTEXT *context, const char *from, const char *to)
{
    PJ *found = NULL;
    struct arena arena;
    char *sources, *targets;
    const char *separator = REFERENCE_SYSTEM_SEPARATOR;
    arena_init(&arena, NULL);
    for (const char *source = strtok_r(arena_strdup(&arena, from), separator, &sources);
         source && !found; source = strtok_r(NULL, separator, &sources))
        for (const char *target = strtok_r(arena_strdup(&arena, to), separator, &targets);
             target && !found; target = strtok_r(NULL, separator, &targets))
            found = proj.library->proj_create_crs_to_crs(context, source, target, NULL);
    arena_done(&arena);
    /* Shapes have the longitude first, whatever the system's own order of axes. */
    PJ *normalized = found ? proj.library->proj_normalize_for_visualization(context, found) : NULL;
    if (!normalized)
        return found;
    proj.library->proj_destroy(found);
    return normalized;
}

static struct transformation *create_transformation(const char *from, const char *to)
{
    PJ *operation = create_operation(proj.context, from, to);
    if (!operation)
        return NULL;
    size_t from_bytes = strlen(from) + 1, to_bytes = strlen(to) + 1;
    struct transformation *t = mem_alloc(sizeof *t + from_bytes + to_bytes);
    t->operation = operation;
    t->to = memcpy(mempcpy(t->from, from, from_bytes), to, to_bytes);
    return t;
}

/* Removes a transformation from the list. If it is not there, makes room for it and returns
 * NULL. */
static struct transformation *take_kept(const char *from, const char *to)
{
    uint32_t count = 0;
    for (struct transformation **link = &proj.kept, *t; (t = *link); link = &t->next) {
        if (strcmp(t->from, from) == 0 && strcmp(t->to, to) == 0) {
            *link = t->next;
            return t;
        }
        if (++count == KEPT_MAX) {
            *link = t->next;
            proj.library->proj_destroy(t->operation);
            free(t);
            break;
        }
    }
    return NULL;
}

static int convert_vertex(PJ *operation, double *v, bool has_z, struct err *err)
{
    PJ_COORD given = {{v[0], v[1], has_z ? v[2] : 0, HUGE_VAL}};
    proj.library->proj_errno_reset(operation);
    PJ_COORD result = proj.library->proj_trans(operation, PJ_FWD, given);
    int code = proj.library->proj_errno(operation);
    if (code) {
        proj.library->proj_errno_reset(operation); /* The code is kept in the shared context. */
        return err_set(err, ERR_INTERNAL_ERROR, "transform: %s (%d)",
                       proj.library->proj_context_errno_string(proj.context, code), code);
    }
    memcpy(v, result.v, (2 + has_z) * sizeof *v);
    return 0;
}

static int convert_shape(PJ *operation, struct geom *g, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < g->count; i++)
        rc = geom_has_parts(g) ? convert_shape(operation, &g->parts[i], err)
                               : convert_vertex(operation, geom_vertex(g, i), g->has_z, err);
    return rc;
}

int transformation_apply(const char *from, const char *to, struct geom *g, struct err *err)
{
    if (open_context(err))
        return err->code;
    struct transformation *t = take_kept(from, to);
    t = t ? t : create_transformation(from, to);
    if (!t)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "could not form projection from '%.100s' to '%.100s'", from, to);

    t->next = proj.kept;
    proj.kept = t;
    return convert_shape(t->operation, g, err);
}
