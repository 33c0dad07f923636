/* proj_library.c: the state of PROJ, which belongs to the process like the library itself. */
#include "extensions/postgis/projection/proj_library.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/lock.h"
#include "base/mem.h"
#include "base/os/shared_object.h"
#include "base/runtime/env.h"
#include "extensions/postgis/projection/reference_system.h"

enum { IDLE_MAX = 16, PROJ_STACK_BYTES = 8 << 20 };

static struct {
    struct lock lock; /* It is held while the library loads, and guards `idle`. */
    atomic_bool is_loaded;
    struct proj_library library;
    struct proj_transformation *idle; /* The most recently used one comes first. */
} proj = {{PTHREAD_MUTEX_INITIALIZER}};

/* ---- worker threads ---- */

struct proj_job {
    stack_fn *fn;
    void *arg;
    struct err *err;
    int rc;
};

/* PROJ's parsers recurse over their input. */
static void run_job(struct task *task, void *arg)
{
    struct proj_job *job = arg;
    job->rc = stack_left() >= PROJ_STACK_BYTES / 2
                  ? job->fn(job->arg)
                  : stack_call_sized(PROJ_STACK_BYTES, job->fn, job->arg, job->err);
}

int proj_library_run(stack_fn *fn, void *arg, struct err *err)
{
    struct proj_job job = {fn, arg, err};
    struct task *task = task_running();
    if (task && task->computes)
        job_run_cancelable(task, run_job, &job);
    else
        run_job(task, &job);
    return job.rc;
}

/* ---- files: a definition can name any path as a grid, a model or a list of systems ---- */

static PROJ_FILE_HANDLE *open_file(PJ_CONTEXT *context, const char *path, PROJ_OPEN_ACCESS access,
                                   void *unused)
{
    size_t len = strlen(proj.library.directory);
    if (access != PROJ_OPEN_ACCESS_READ_ONLY || strncmp(path, proj.library.directory, len) != 0 ||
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

static PJ_CONTEXT *create_context(void)
{
    PJ_CONTEXT *context = proj.library.proj_context_create();
    if (context) {
        proj.library.proj_log_level(context, PJ_LOG_NONE);
        proj.library.proj_context_set_enable_network(context, false);
    }
    return context;
}

static bool confine_files(PJ_CONTEXT *context)
{
    static const PROJ_FILE_API files = {
        1,          open_file, read_file,     refuse_write,  seek_file,    tell_file,
        close_file, has_file,  refuse_change, refuse_change, refuse_rename};
    return proj.library.proj_context_set_fileapi(context, &files, NULL);
}

/* ---- loading ---- */

static int refuse_library(const char *cause, struct err *err)
{
    err_set(err, ERR_IO_ERROR, "could not load the library PROJ");
    err_detail(err, "%s", cause);
    return err_hint(err, "Install the packages libproj25 and proj-data on every node.");
}

static int find_database(struct proj_library *l, struct err *err)
{
    PJ_CONTEXT *context = create_context();
    const char *path = context ? l->proj_context_get_database_path(context) : NULL;
    const char *slash = path ? strrchr(path, '/') : NULL;
    bool is_found = slash && slash - path < PROJ_TEXT_BYTES - 1;
    if (is_found) {
        PJ_INFO info = l->proj_info();
        (void)snprintf(l->directory, PROJ_TEXT_BYTES, "%.*s", (int)(slash + 1 - path), path);
        (void)snprintf(l->version, PROJ_TEXT_BYTES, "%s", info.version);
        const char *data = l->proj_context_get_database_metadata(context, "EPSG.VERSION");
        (void)snprintf(l->full_version, PROJ_TEXT_BYTES, "%s EPSG %s", info.version,
                       data ? data : "unknown");
    }
    if (context)
        l->proj_context_destroy(context);
    return is_found ? 0 : refuse_library("The file proj.db was not found.", err);
}

static bool find_function(struct shared_object *object, const char *name, void *out)
{
    void *symbol = shared_object_symbol(object, name);
    memcpy(out, (const void *)&symbol, sizeof symbol);
    return symbol != NULL;
}

static int load_library(struct proj_library *l, struct err *err)
{
    struct shared_object *object;
    struct err reason;
    bool is_complete = true;
    if (shared_object_open((const char *[]){"libproj.so.25"}, 1, false, &object, &reason))
        return refuse_library(reason.message, err);
#define FIND(name) is_complete &= find_function(object, #name, (void *)&l->name);
    PROJ_FUNCTIONS(FIND)
#undef FIND
    if (!is_complete)
        return refuse_library("The library lacks a function.", err);
    l->geod_init(&l->wgs84, SPHEROID_WGS84.axis, SPHEROID_WGS84.flattening);
    return find_database(l, err);
}

static int load_once(void *err)
{
    lock_take(&proj.lock);
    int rc = atomic_load(&proj.is_loaded) ? 0 : load_library(&proj.library, err);
    atomic_store(&proj.is_loaded, !rc);
    lock_give(&proj.lock);
    return rc;
}

const struct proj_library *proj_library_get(struct err *err)
{
    return atomic_load(&proj.is_loaded) || !proj_library_run(load_once, err, err) ? &proj.library
                                                                                  : NULL;
}

/* ---- transformations ---- */

static void destroy_transformation(struct proj_transformation *t)
{
    proj.library.proj_destroy(t->operation);
    if (t->context)
        proj.library.proj_context_destroy(t->context);
    free(t);
}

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
            found = proj.library.proj_create_crs_to_crs(context, source, target, NULL);
    arena_done(&arena);
    /* Shapes have the longitude first, whatever the system's own order of axes. */
    PJ *normalized = found ? proj.library.proj_normalize_for_visualization(context, found) : NULL;
    if (!normalized)
        return found;
    proj.library.proj_destroy(found);
    return normalized;
}

static struct proj_transformation *create_transformation(const char *from, const char *to,
                                                         struct err *err)
{
    size_t from_bytes = strlen(from) + 1, to_bytes = strlen(to) + 1;
    struct proj_transformation *t = mem_alloc(sizeof *t + from_bytes + to_bytes);
    *t = (struct proj_transformation){.context = create_context()};
    t->to = memcpy(mempcpy(t->from, from, from_bytes), to, to_bytes);
    if (t->context && confine_files(t->context))
        t->operation = create_operation(t->context, from, to);
    if (t->operation)
        return t;
    destroy_transformation(t);
    err_set(err, ERR_INTERNAL_ERROR, "could not form projection from '%.100s' to '%.100s'", from,
            to);
    return NULL;
}

struct proj_transformation *proj_library_take(const char *from, const char *to, struct err *err)
{
    lock_take(&proj.lock);
    struct proj_transformation **link = &proj.idle, *t;
    while ((t = *link) && (strcmp(t->from, from) != 0 || strcmp(t->to, to) != 0))
        link = &t->next;
    if (t)
        *link = t->next;
    lock_give(&proj.lock);
    return t ? t : create_transformation(from, to, err);
}

void proj_library_release(struct proj_transformation *take_transformation)
{
    lock_take(&proj.lock);
    take_transformation->next = proj.idle;
    proj.idle = take_transformation;
    struct proj_transformation **link = &proj.idle;
    for (uint32_t i = 0; i < IDLE_MAX && *link; i++)
        link = &(*link)->next;
    struct proj_transformation *oldest = *link;
    *link = NULL;
    lock_give(&proj.lock);
    if (oldest)
        destroy_transformation(oldest);
}
