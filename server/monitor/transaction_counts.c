/* transaction_counts.c: keeps the counts of a transaction block in one arena. */
#include "server/monitor/transaction_counts.h"

#include "server/monitor/record.h"

struct transaction_counts {
    struct arena arena; /* It also holds this struct. */
    struct intmap by_relation;
};

static uint64_t make_key(uint32_t table_oid, uint32_t index_oid)
{
    return (uint64_t)table_oid << 32 | index_oid;
}

static struct transaction_counts *create_counts(struct mem_account *account)
{
    struct arena arena;
    arena_init(&arena, account);
    struct transaction_counts *counts = arena_new(&arena, struct transaction_counts);
    counts->arena = arena;
    intmap_init(&counts->by_relation);
    return counts;
}

double *transaction_counts_get(struct session *s, uint32_t table_oid, uint32_t index_oid)
{
    if (!s->monitor.transaction_counts)
        s->monitor.transaction_counts = create_counts(&s->account);

    struct transaction_counts *counts = s->monitor.transaction_counts;
    uint64_t key = make_key(table_oid, index_oid);
    double *values = intmap_get(&counts->by_relation, key);
    if (!values) {
        values = arena_array(&counts->arena, double, RELATION_VALUE_COUNT);
        intmap_put(&counts->by_relation, key, values);
    }
    return values;
}

const double *transaction_counts_read(const struct session *s, uint32_t table_oid,
                                      uint32_t index_oid)
{
    static const double zeros[RELATION_VALUE_COUNT];
    const struct transaction_counts *counts = s->monitor.transaction_counts;
    const double *values =
        counts ? intmap_get(&counts->by_relation, make_key(table_oid, index_oid)) : NULL;
    return values ? values : zeros;
}

void transaction_counts_clear(struct session *s)
{
    struct transaction_counts *counts = s->monitor.transaction_counts;
    if (!counts)
        return;

    struct arena arena = counts->arena;
    intmap_done(&counts->by_relation);
    arena_done(&arena);
    s->monitor.transaction_counts = NULL;
}
