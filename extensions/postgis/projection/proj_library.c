/* proj_library.c: the state of PROJ, which belongs to the process like the library itself. */
#include "extensions/postgis/projection/proj_library.h"

#include <stdatomic.h>

#include "base/lock.h"
#include "base/os/shared_object.h"
#include "base/runtime/env.h"
#include "extensions/postgis/projection/reference_system.h"

static struct {
    struct lock lock; /* It is held while the library loads. */
    atomic_bool is_loaded;
    struct proj_library library;
} proj = {{PTHREAD_MUTEX_INITIALIZER}};

int proj_library_refuse(const char *cause, struct err *err)
{
    err_set(err, ERR_IO_ERROR, "could not load the library PROJ");
    err_detail(err, "%s", cause);
    return err_hint(err, "Install the packages libproj25 and proj-data on every node.");
}

static int load_library(struct proj_library *l, struct err *err)
{
    struct shared_object *object;
    struct err reason;
    bool is_complete = true;
    if (shared_object_open((const char *[]){"libproj.so.25"}, 1, false, &object, &reason))
        return proj_library_refuse(reason.message, err);
#define FIND(name) is_complete &= (l->name = shared_object_symbol(object, #name)) != NULL;
    PROJ_FUNCTIONS(FIND)
#undef FIND
    if (!is_complete)
        return proj_library_refuse("The library lacks a function.", err);
    l->geod_init(&l->wgs84, SPHEROID_WGS84.axis, SPHEROID_WGS84.flattening);
    return 0;
}

static void load_once(struct task *task, void *err)
{
    lock_take(&proj.lock);
    if (!atomic_load(&proj.is_loaded))
        atomic_store(&proj.is_loaded, !load_library(&proj.library, err));
    lock_give(&proj.lock);
}

const struct proj_library *proj_library_get(struct err *err)
{
    if (atomic_load(&proj.is_loaded))
        return &proj.library;

    struct task *task = task_running();
    if (task && task->computes)
        job_run(task, load_once, err);
    else
        load_once(task, err);
    return atomic_load(&proj.is_loaded) ? &proj.library : NULL;
}
