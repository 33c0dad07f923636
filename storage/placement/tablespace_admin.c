/* tablespace_admin.c: sends the commands for tablespaces to the placement controller. */
#include "storage/placement/tablespace_admin.h"

#include "base/runtime/env.h"
#include "base/runtime/task.h"

enum { POLL_MS = 100, GROUPS_WAIT_MS = 60000, LEADERS_WAIT_MS = 10000 };
#define MS UINT64_C(1000000)

/* Nodes record their regions just after they start, so a refusal is not final until they have. */
static int send_policy(struct task *task, struct placement_controller *controller,
                       const struct admin_command *order, struct err *err)
{
    struct admin_result result;
    for (;;) {
        bool is_early = controller_awaits_regions(controller);
        int rc = controller_send_command(task, controller, order, &result, err);
        if (rc != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE || !is_early)
            return rc;
        err_clear(err);
        if (task_sleep(task, POLL_MS * MS, err))
            return err->code;
    }
}

int tablespace_check_policy(struct task *task, struct placement_controller *controller,
                            uint32_t tablespace, const struct place_policy *policy, struct err *err)
{
    struct admin_command order = {
        .verb = ADMIN_SET_TABLESPACE, .dry_run = true, .node.nonce = tablespace, .policy = *policy};
    return send_policy(task, controller, &order, err);
}

int tablespace_set_policy(struct task *task, struct placement_controller *controller,
                          uint32_t tablespace, const struct place_policy *policy, struct err *err)
{
    struct admin_command order = {
        .verb = ADMIN_SET_TABLESPACE, .node.nonce = tablespace, .policy = *policy};
    return send_policy(task, controller, &order, err);
}

int tablespace_get_progress(struct task *task, struct placement_controller *controller,
                            uint32_t tablespace, struct admin_result *out, struct err *err)
{
    struct admin_command order = {
        .verb = ADMIN_SHOW_TABLESPACE, .dry_run = true, .node.nonce = tablespace};
    return controller_send_command(task, controller, &order, out, err);
}

int tablespace_await_groups(struct task *task, struct placement_controller *controller,
                            uint32_t tablespace, struct err *err)
{
    mono_ns start = env_mono_ns(task->env);
    bool is_usable = false;
    for (;;) {
        struct admin_result progress;
        if (tablespace_get_progress(task, controller, tablespace, &progress, err))
            return err->code;
        uint64_t waited_ms = (env_mono_ns(task->env) - start) / MS;
        is_usable |= progress.node != 0;
        if (progress.done || (is_usable && waited_ms >= LEADERS_WAIT_MS))
            return 0;
        if (waited_ms >= GROUPS_WAIT_MS) {
            err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                    "the Raft groups of the tablespace are not ready: %s", progress.text);
            return err_hint(err, "Run \"cairnctl status\" to see which nodes are down.");
        }
        if (task_sleep(task, POLL_MS * MS, err))
            return err->code;
    }
}

int tablespace_drop_policy(struct task *task, struct placement_controller *controller,
                           uint32_t tablespace, struct err *err)
{
    struct admin_command order = {.verb = ADMIN_DROP_TABLESPACE, .node.nonce = tablespace};
    struct admin_result result;
    return controller_send_command(task, controller, &order, &result, err);
}

int tablespace_add_groups(struct task *task, struct placement_controller *controller,
                          uint32_t tablespace, uint32_t wanted, uint32_t *count, struct err *err)
{
    struct admin_command order = {.verb = ADMIN_ADD_GROUPS,
                                  .node = {.id = wanted, .nonce = tablespace}};
    struct admin_result result;
    if (controller_send_command(task, controller, &order, &result, err))
        return err->code;
    *count = result.node;
    return 0;
}
