/* lock_memory.c: copies a transaction's values and lock holders into its own arena. */
#include "base/mem_budget.h"
#include "storage/txn/group/lock_table.h"

void lock_txn_copy_values(struct lock_txn *txn)
{
    list_each(struct lock_holder, h, &txn->holders, txn_link)
    {
        struct lock_value *value = h->row->writer == txn ? h->row->value : NULL;
        if (value && value->len)
            value->data = arena_memdup(&txn->arena, value->data, value->len);
    }
}

/* Copies a holder and its values into the transaction's new arena. */
static void keep_holder(struct lock_txn *txn, const struct lock_holder *old)
{
    struct lock_row *row = old->row;
    struct lock_value *value = row->writer == txn ? row->value : NULL, **at = &row->value;
    struct lock_holder *holder = arena_new(&txn->arena, struct lock_holder);
    *holder = *old;
    for (struct lock_weaker **w = &holder->weaker; *w; w = &(*w)->weaker)
        *w = arena_memdup(&txn->arena, *w, sizeof **w);
    list_push_back(&row->holders, &holder->row_link);
    list_push_back(&txn->holders, &holder->txn_link);
    txn->lock_count++;
    txn->bytes += sizeof *holder;
    for (; value; value = value->older) {
        struct lock_value *copy = arena_memdup(&txn->arena, value, sizeof *value);
        if (value->len)
            copy->data = arena_memdup(&txn->arena, value->data, value->len);
        *at = copy;
        at = &copy->older;
        txn->bytes += sizeof *copy + copy->len;
    }
}

void lock_txn_shrink(struct lock_table *table, struct lock_txn *txn)
{
    struct arena old = txn->arena;
    struct list holders;
    struct list_node *node;
    list_init(&holders);
    while ((node = list_pop_front(&txn->holders)))
        list_push_back(&holders, node);
    arena_init(&txn->arena, mem_budget_for_arena(BUDGET_LOCKS));
    buf_reset(&txn->journal);
    txn->journal_from = 0;
    if (txn->n_uses)
        txn->uses = arena_memdup(&txn->arena, txn->uses, txn->cap_uses * sizeof *txn->uses);
    table->bytes -= txn->bytes;
    txn->bytes = 0;
    txn->lock_count = 0;
    while ((node = list_pop_front(&holders))) {
        struct lock_holder *holder = container_of(node, struct lock_holder, txn_link);
        list_remove(&holder->row_link);
        keep_holder(txn, holder);
    }
    arena_done(&old);
    table->bytes += txn->bytes;
}
