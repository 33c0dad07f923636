/* txid_counter.c: reads and advances the row CATALOG_SEQUENCE_TXID. */
#include "server/sequence/txid_counter.h"

#include "server/sequence/sequence.h"
#include "server/sequence/sequence_draw.h"
#include "server/session/session_txid.h"
#include "storage/tablet/store.h"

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

int txid_counter_draw(struct task *task, struct session *s, uint64_t wanted,
                      struct kv_counter_range *range, struct err *err)
{
    struct datum key[2];
    struct row_update row = describe_row(s, key);
    struct cat_sequence definition = {
        .start = choose_start(s->node), .increment = 1, .min = 1, .max = INT64_MAX};
    if (sequence_draw(task, &row, &definition, wanted, range, err))
        return err->code;
    return bug_if(!range->count, err) ? err->code : 0;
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
