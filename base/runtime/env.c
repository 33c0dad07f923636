#include "base/runtime/env.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "base/runtime/core.h"
#include "base/runtime/stack_int.h"

enum { FILE_READ_ALL_MAX = 1 << 30 };

struct waited_job {
    struct core_msg msg;
    job_fn *fn;
    void *arg;
    struct task *waiter;
    struct task_stop stop;
    bool done;
};

/* On the waiter's core: only here may `done` change, or the waiter could go while the worker still
 * posts. */
static void finish_job(struct core *core, struct core_msg *msg)
{
    (void)core;
    struct waited_job *job = container_of(msg, struct waited_job, msg);
    job->done = true;
    task_wake(job->waiter);
}

static void work_for_waiter(struct task *task, const struct waited_job *job)
{
    struct task_root own = task->root;
    task->root = job->waiter->root;
    job->fn(task, job->arg);
    task->root = own;
}

static void run_job(struct task *task, void *arg)
{
    struct waited_job *job = arg;
    work_for_waiter(task, job);
    core_post(job->waiter->core, &job->msg, finish_job);
}

void job_run(struct task *task, job_fn *fn, void *arg)
{
    if (!task->core) {
        fn(task, arg);
        return;
    }
    struct waited_job job = {.fn = fn, .arg = arg, .waiter = task};
    job_post(task->env, run_job, &job);
    while (!job.done)
        task_park_always(task);
}

/* The thread's task is known for as long: code without one finds it (compute.h). */
static void run_stoppable(struct task *task, void *arg)
{
    struct waited_job *job = arg;
    struct stack_thread *t = stack_thread();
    struct task *before = t->task;
    t->task = task;
    task->stop = &job->stop;
    bool computes = compute_open(task);
    work_for_waiter(task, job);
    compute_close(task, computes);
    task_cancel_clear(task);
    task->stop = NULL;
    stack_thread()->task = before;
    core_post(job->waiter->core, &job->msg, finish_job);
}

void job_run_cancelable(struct task *task, job_fn *fn, void *arg)
{
    job_run_interruptible(task, fn, NULL, arg);
}

void job_run_interruptible(struct task *task, job_fn *fn, void (*interrupt)(void *arg), void *arg)
{
    if (!task->core) {
        fn(task, arg);
        return;
    }
    struct waited_job job = {.fn = fn, .arg = arg, .waiter = task};
    job_post(task->env, run_stoppable, &job);
    while (!job.done && task_park(task, TASK_FOREVER) != PARK_CANCELED)
        ;
    if (job.done)
        return;
    struct err err;
    int code = task_cancel_error(task, &err);
    job.stop.message = task->cancel_code ? task->cancel_message : task->deadline_message;
    atomic_store_explicit(&job.stop.code, code, memory_order_release);
    if (interrupt)
        interrupt(arg);
    while (!job.done)
        task_park_always(task);
}

int file_read_all(struct task *task, const char *path, struct buf *out, enum fs_result *result,
                  struct err *err)
{
    struct file *file;
    int rc = file_open(task, path, FILE_READ, result, &file, err);
    if (rc || *result != FS_OK)
        return rc;
    uint64_t size = 0;
    rc = file_size(task, file, &size, err);
    if (!rc && size > FILE_READ_ALL_MAX)
        rc = err_set(err, ERR_IO_ERROR, "file \"%s\" is too large (%llu bytes)", path,
                     (unsigned long long)size);
    if (!rc) {
        size_t start = out->len, got = 0;
        uint8_t *at = buf_extend(out, size);
        rc = size ? file_pread(task, file, at, size, 0, &got, err) : 0;
        out->len = rc ? start : start + got;
    }
    file_close(task, file);
    return rc;
}

int file_write_all(struct task *task, const char *path, const void *data, size_t len,
                   bool is_synced, struct err *err)
{
    enum fs_result result;
    struct file *file;
    int rc = file_open(task, path, FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &result,
                       &file, err);
    if (rc)
        return rc;
    if (result != FS_OK)
        return err_set(err, ERR_IO_ERROR, "could not create file \"%s\"", path);
    rc = file_pwrite(task, file, data, len, 0, err);
    if (!rc && is_synced)
        rc = file_sync(task, file, err);
    file_close(task, file);
    return rc;
}

int file_replace(struct task *task, const char *path, const void *data, size_t len, struct err *err)
{
    char temporary[4096], dir[4096];
    size_t n = strlen(path);
    if (n + 5 > sizeof temporary)
        return err_set(err, ERR_IO_ERROR, "file name \"%.200s...\" is too long", path);
    snprintf(temporary, sizeof temporary, "%s.tmp", path);
    snprintf(dir, sizeof dir, "%s", path);
    char *slash = strrchr(dir, '/');
    if (!slash)
        strcpy(dir, ".");
    else if (slash == dir)
        slash[1] = 0;
    else
        *slash = 0;
    int rc = file_write_all(task, temporary, data, len, true, err);
    if (!rc)
        rc = fs_rename(task, temporary, path, err);
    if (!rc)
        rc = fs_sync_dir(task, dir, err);
    return rc;
}
