/* job_crash.c: sends, receives and remembers the IDs of jobs that have crashed a node. */
#include "server/job/job_crash.h"

#include "base/os/crash_handler.h"
#include "base/rpc/rpc_crash.h"
#include "server/job/job_int.h"

enum { METHOD_JOB_CRASHED = 229 };

bool job_crash_is_known(const struct sql_node *node, uint64_t id)
{
    for (uint32_t i = 0; i < JOB_CRASHES_KEPT; i++)
        if (node->jobs->crashed_ids[i] == id)
            return true;
    return false;
}

static void remember(struct sql_node *node, struct buf_reader ids)
{
    while (buf_reader_left(&ids) >= sizeof(uint64_t)) {
        uint64_t id = buf_take_le64(&ids);
        if (!job_crash_is_known(node, id))
            node->jobs->crashed_ids[node->jobs->crashed_count++ % JOB_CRASHES_KEPT] = id;
    }
}

static int receive(struct task *task, void *node, const struct rpc_in *in, struct rpc_out *out,
                   struct err *err)
{
    remember(node, buf_reader_of(in->msg, in->msg_len));
    return 0;
}

int job_crash_open(struct task *task, struct sql_node *node, const char *directory, struct err *err)
{
    rpc_handle(node->rpc, METHOD_JOB_CRASHED, "job_crashed", receive, node);

    struct buf path = {0}, ids = {0};
    enum fs_result result;
    buf_printf(&path, "%s/%s", directory, CRASH_JOBS_FILE);
    int rc = file_read_all(task, buf_text(&path), &ids, &result, err);
    if (!rc && ids.len)
        remember(node, buf_reader_of(ids.data, ids.len));

    buf_done(&path);
    buf_done(&ids);
    return rc;
}

uint64_t job_crash_find(struct task *root)
{
    const struct sql_core *core = sql_core_of(root->core);
    if (!core || !core->node->jobs)
        return 0;

    list_each(struct job_runner, r, &core->node->jobs->runners[root->core->index], link)
    {
        if (r->task->root.task == root)
            return r->job.id;
    }
    return 0;
}

void job_crash_announce(struct core *core, uint64_t id)
{
    const struct sql_core *sql = sql_core_of(core);
    uint8_t message[sizeof id];
    store_le64(message, id);
    if (sql)
        rpc_crash_broadcast(core, sql->node->rpc, METHOD_JOB_CRASHED, message, sizeof message);
}
