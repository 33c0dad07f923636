/* fan_out.c: parallel calls of one function, built on a task group. */
#include "base/runtime/fan_out.h"

struct fan {
    struct task_group group;
    const struct task *caller;
    fan_out_fn *fn;
    void *arg;
    uint32_t next_index, count;
};

static void run_call(struct task *task, void *arg)
{
    struct fan *fan = arg;
    const struct task *caller = fan->caller;
    struct err err;
    if (!caller->mask_depth && caller->deadline != TASK_FOREVER)
        task_deadline_set(task, caller->deadline, (enum err_code)caller->deadline_code,
                          caller->deadline_message);

    int code = 0;
    for (uint64_t i = fan->next_index++; i < fan->count && !code; i += FAN_OUT_FIBERS_MAX) {
        err_clear(&err);
        code = fan->fn(task, fan->arg, (uint32_t)i, &err);
    }
    if (code)
        task_group_fail(&fan->group, &err);
}

int fan_out(struct task *task, const char *name, uint32_t count, fan_out_fn *fn, void *arg,
            struct err *err)
{
    if (count < 2)
        return count ? fn(task, arg, 0, err) : 0;

    struct fan fan = {.caller = task, .fn = fn, .arg = arg, .count = count};
    task_group_init(&fan.group, task_core(task));
    for (uint32_t i = 0; i < count && i < FAN_OUT_FIBERS_MAX; i++)
        task_group_spawn(&fan.group, (enum task_class)task->cls, name, run_call, &fan);
    return task_group_wait(task, &fan.group, err);
}
