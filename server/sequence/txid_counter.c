/* txid_counter.c: reads and advances the row CATALOG_SEQUENCE_TXID. */
#include "server/sequence/txid_counter.h"

#include "base/runtime/periodic.h"
#include "server/catalog/node_catalog.h"
#include "server/sequence/sequence.h"
#include "server/sequence/sequence_draw.h"
#include "server/session/session_standby.h"
#include "server/session/session_txid.h"
#include "server/session/txid_block.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_link.h"

/* Nodes learn of a new cluster version at different times, and use the clock until then. */
static int64_t choose_start(const struct sql_node *node)
{
    enum { MARGIN_US = 10 * 60 * 1000 * 1000 };
    uint64_t last =
        session_txid_after(node, hlc_now(store_hlc(node->store)) + hlc_make(MARGIN_US, 0));
    return (int64_t)(last | UINT32_MAX) + 1 + CATALOG_TXID_FIRST;
}

static struct row_update describe_row(struct session *s, struct datum *key)
{
    struct row_update row = sequence_row_update(s->node, 0, CATALOG_SEQUENCE_TXID, key);
    row.options = session_kv_options(s);
    row.options.lock_timeout_ns = 0; /* The row is locked only for a turn. */
    return row;
}

static int draw(struct task *task, struct row_update *row, uint64_t wanted,
                struct kv_counter_range *range, struct err *err)
{
    struct cat_sequence definition = {
        .start = choose_start(row->node), .increment = 1, .min = 1, .max = INT64_MAX};
    row->allows_gaps = true; /* The first write after a pause would otherwise need two commits. */
    if (sequence_draw(task, row, &definition, wanted, range, err))
        return err->code;
    return bug_if(!range->count, err) ? err->code : 0;
}

int txid_counter_draw(struct task *task, struct session *s, uint64_t wanted,
                      struct kv_counter_range *range, struct err *err)
{
    struct datum key[2];
    struct row_update row = describe_row(s, key);
    return draw(task, &row, wanted, range, err);
}

int txid_counter_read(struct task *task, struct session *s, uint64_t *next, struct err *err)
{
    struct datum key[2];
    struct datum columns[2];
    struct row_update row = describe_row(s, key);
    bool is_found = false;
    row.looks = true;
    if (sequence_row_begin(task, &row, columns, &is_found, err))
        return err->code;
    row_update_cancel(task, &row);

    struct kv_counter_state state = is_found
                                        ? sequence_state_of(columns)
                                        : (struct kv_counter_state){.last = choose_start(s->node)};
    *next = (uint64_t)state.last + state.is_called;
    return 0;
}

/* ---- renewing in the background ---- */

static bool has_distant_node(const struct store *store)
{
    struct node_set members = store_nodes(store);
    for (uint32_t other = 0; (other = node_set_next(members, other));)
        if (store_node_is_distant(store, other))
            return true;
    return false;
}

/* After a failure, the writers draw for themselves, and report it. */
static void renew_block(struct task *task, struct sql_node *node, bool is_outdated)
{
    struct txid_grant grant = txid_block_renew(node->txid_block, store_clock_us(node->store),
                                               is_outdated ? 0 : TXID_LONG_LIFETIME_US);
    if (!grant.refills)
        return;

    struct datum key[2];
    struct row_update row = sequence_row_update(node, 0, CATALOG_SEQUENCE_TXID, key);
    struct kv_counter_range range = {0};
    struct err ignored;
    row.options = (struct kv_txn_options){.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    uint64_t count = draw(task, &row, grant.wanted, &range, &ignored) ? 0 : range.count;
    txid_block_refill(node->txid_block, &grant, (uint64_t)range.first,
                      (uint64_t)range.first + count);
}

void txid_counter_renew_blocks(struct task *task, void *sql_node)
{
    enum { PERIOD_NS = 1000 * 1000 * 1000 };
    struct sql_node *node = sql_node;
    uint64_t known_catalog = 0;
    struct err canceled;
    while (!periodic_sleep(task, PERIOD_NS, &canceled)) {
        bool renews = session_txids_are_counted(node) && has_distant_node(node->store) &&
                      !sql_node_is_in_recovery(node);
        atomic_store(&node->renews_txids, renews);
        if (!renews)
            continue;

        /* A restore or a promotion replaces the counter along with the catalog. */
        uint64_t catalog = node_catalog_number(node->catalog);
        renew_block(task, node, catalog != known_catalog);
        known_catalog = catalog;
    }
}
