/* kv_sim_temp.c: link-time stubs for temporary tables, which abort if called. The mock store has no
 * tablets outside its groups, and no workload creates a temporary table.
 * tests/unit/storage/test_temp_rows.c tests that code. */
#include <stdlib.h>

#include "storage/lsm/lsm_temp.h"
#include "storage/tablet/store_lsm.h"

struct lsm_node *store_lsm_node(const struct store *store)
{
    abort();
}

struct lsm *lsm_create(struct lsm_node *node, struct core *core, struct tablet_id id,
                       uint32_t group, const struct kv_schema *schema)
{
    abort();
}

void lsm_drop(struct lsm *lsm)
{
    abort();
}

void lsm_horizon_set(struct lsm *lsm, hlc_time horizon)
{
    abort();
}

void lsm_temp_write(struct task *task, struct lsm *lsm, const struct lsm_write *write)
{
    abort();
}

int lsm_temp_wait_for_room(struct task *task, struct lsm *lsm, struct err *err)
{
    abort();
}

int lsm_temp_fork(struct task *task, struct lsm *lsm, const struct kv_schema *schema,
                  struct lsm **out, struct err *err)
{
    abort();
}
