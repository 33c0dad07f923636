/* agg_files.c: runs the readers of an aggregation's temporary files and returns their results. */
#include "executor/aggregate/agg_files.h"

#include <stdlib.h>

#include "base/mem.h"
#include "executor/parallel.h"
#include "executor/parallel_spill.h"
#include "executor/parallel_tasks.h"
#include "executor/spill_int.h"

enum { RESULTS_MAX = 1024 };

struct reader {
    struct agg_account account;
    struct exec x; /* Only its environment is used. */
    struct op op;
    struct hash_agg agg;
    struct batch *results[RESULTS_MAX];
    uint32_t result_count, next_result;
};

struct agg_files {
    struct hash_agg *agg;
    uint32_t reader_count;
    uint32_t current; /* The reader whose results are being returned. */
    struct reader readers[];
};

struct agg_files *agg_files_create(struct hash_agg *agg)
{
    enum { ROW_BYTES = 16 }; /* The assumed size of a row in a file. */
    struct exec *x = agg->op->x;
    uint32_t count = parallel_tasks_worker_count(x, agg->op->actual.spilled_bytes / ROW_BYTES);
    count = count < agg->files.n ? count : agg->files.n;
    while (count > 1 && !parallel_spill_may_read(&agg->files, x, count))
        count--;
    if (count < 2)
        return NULL;
    struct agg_files *files = mem_zalloc(1, sizeof *files + count * sizeof *files->readers);
    files->agg = agg;
    files->current = files->reader_count = count;
    for (struct reader *r = files->readers; r < files->readers + count; r++) {
        r->x.env = (struct exec_env){.account = &r->account.own, .spill = x->env.spill};
        r->op = (struct op){.plan = agg->op->plan, .x = &r->x};
        r->agg.spec = agg->spec;
        hash_agg_init(&r->agg, &r->op, 0);
        r->agg.has_input_ended = true;
        r->agg.parent = agg;
    }
    return files;
}

void agg_files_destroy(struct agg_files *files)
{
    if (!files)
        return;
    const struct exec *x = files->agg->op->x;
    for (struct reader *r = files->readers; r < files->readers + files->reader_count; r++) {
        while (r->next_result < r->result_count)
            batch_destroy(r->results[r->next_result++]);
        r->x.env.task = x->env.task;
        hash_agg_clear(&r->agg);
        agg_account_settle(&r->account, x->env.account);
        files->agg->op->actual.spilled_bytes += r->op.actual.spilled_bytes;
    }
    free(files);
}

static bool has_groups(const struct reader *r)
{
    return r->agg.next_group < r->agg.local.table.count;
}

static bool has_work(const struct reader *r)
{
    return has_groups(r) || r->agg.files.n || r->agg.files.now.file;
}

/* Results can have the addresses of states, so a round does not go on to another table. */
static int run_reader(void *ctx, uint32_t index, uint32_t core, struct err *err)
{
    struct reader *r = &((struct agg_files *)ctx)->readers[index];
    uint64_t bytes = 0;
    r->x.env.task = task_running();
    do {
        struct batch *batch;
        int rc = hash_agg_next(&r->agg, BATCH_ROWS, &batch, err);
        if (rc || !batch)
            return rc;
        r->results[r->result_count++] = batch;
        bytes += batch->arena->total_bytes;
    } while (has_groups(r) && r->result_count < RESULTS_MAX &&
             bytes < r->account.own.limit_bytes / 8);
    return 0;
}

/* Gives each idle reader a file. Returns false if no reader has anything to do. */
static bool assign_files(struct agg_files *files)
{
    struct spill_parts *parts = &files->agg->files;
    uint64_t share = parallel_free_bytes(files->agg->op->x) / files->reader_count;
    bool is_busy = false;
    for (struct reader *r = files->readers; r < files->readers + files->reader_count; r++) {
        if (!has_work(r) && parts->n)
            r->agg.files.now = spill_parts_take(parts, --parts->n, &r->x);
        r->account.own.limit_bytes = r->account.own.used_bytes + share + 1;
        r->result_count = r->next_result = 0;
        is_busy |= has_work(r);
    }
    return is_busy;
}

int agg_files_next(struct agg_files *files, struct batch **out, struct err *err)
{
    struct exec *x = files->agg->op->x;
    uint32_t count = files->reader_count;
    for (;;) {
        for (; files->current < count; files->current++) {
            struct reader *r = &files->readers[files->current];
            if (r->next_result < r->result_count) {
                *out = r->results[r->next_result++];
                agg_account_move_batch(&r->account, *out, x->env.account);
                return 0;
            }
        }
        if (!assign_files(files))
            return 0;
        int rc = parallel_tasks_run(x, count, count, run_reader, files, err);
        for (uint32_t i = 0; i < count; i++)
            agg_account_settle(&files->readers[i].account, x->env.account);
        if (rc)
            return rc == ERR_OUT_OF_MEMORY ? exec_no_memory(x, "aggregation", err) : rc;
        files->current = 0;
    }
}
