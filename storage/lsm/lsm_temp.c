/* lsm_temp.c: writes, backpressure and forking for temporary tablets. */
#include "storage/lsm/lsm_temp.h"

#include <assert.h>

#include "storage/lsm/lsm_int.h"

enum { PAUSE_NS = 1000000, COPIED_BYTES_MAX = 1 << 20 };

void lsm_temp_write(struct task *task, struct lsm *lsm, const struct lsm_write *w)
{
    uint32_t row_len = w->row ? w->row_len : 0;
    bool is_long = row_len > BUF_LONG;
    if (is_long)
        lsm_hold(lsm, true);
    memtable_insert(is_long ? task : NULL, lsm->mem, w->key, w->key_len, w->ts, w->op == LSM_DELETE,
                    false, w->row, row_len);
    if (is_long)
        lsm_hold(lsm, false);
    lsm_account_memory(lsm);
}

int lsm_temp_wait_for_room(struct task *task, struct lsm *lsm, struct err *err)
{
    struct lsm_node *node = lsm->node;
    /* Freeze an oversized memtable here. A writer of long rows yields only while it holds the
     * memtable, so a background request to freeze it would never succeed. */
    if (memtable_bytes(lsm->mem) > node->config.memtable_bytes_one && lsm_freeze(lsm))
        lsm_schedule_flush(lsm);
    while (lsm->n_frozen > 1 || lsm_node_is_throttling(node)) {
        if (lsm_node_is_full(node))
            return err_set(err, ERR_DISK_FULL,
                           "could not write to temporary table: No space left on device");
        /* No flush is in progress, so start one. Otherwise the wait would never end. */
        if (!atomic_load(&node->frozen_bytes) && lsm_freeze(lsm))
            lsm_schedule_flush(lsm);
        else if (!atomic_load(&node->frozen_bytes))
            return 0;
        if (task_sleep(task, PAUSE_NS, err))
            return err->code;
    }
    return 0;
}

int lsm_temp_fork(struct task *task, struct lsm *lsm, const struct kv_schema *schema,
                  struct lsm **out, struct err *err)
{
    if ((lsm->n_frozen || memtable_bytes(lsm->mem) > COPIED_BYTES_MAX) && lsm_flush(task, lsm, err))
        return err->code;
    /* The caller is the only writer, so no memtable was frozen after the flush. */
    assert(!lsm->n_frozen);
    struct lsm *fork = lsm_create(lsm->node, lsm->core, lsm->id, lsm->group, schema);
    lsm_install(fork, lsm_version_edit(lsm->version, NULL, 0, NULL, 0));
    lsm_horizon_set(fork, atomic_load(&lsm->horizon));
    for (const struct mem_node *n = memtable_first(lsm->mem); n; n = mem_node_next(n))
        memtable_insert(NULL, fork->mem, mem_node_key(n), n->key_len, n->ts, n->deleted, false,
                        mem_node_row(n), n->row_len);
    lsm_account_memory(fork);
    *out = fork;
    return 0;
}
