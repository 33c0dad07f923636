/* list_history.c: records a list-append history. list_check.c checks it. */
#include "tests/sim/cluster/list_history.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"

void list_history_init(struct list_history *h)
{
    *h = (struct list_history){0};
    h->txns = mem_zalloc(LIST_RECORDS_MAX, sizeof *h->txns);
    h->snapshots = mem_zalloc(LIST_RECORDS_MAX, sizeof *h->snapshots);
    h->ops = mem_zalloc(LIST_RECORDS_MAX, sizeof *h->ops);
    h->finals = mem_zalloc(LIST_RECORDS_MAX, sizeof *h->finals);
    buf_reserve(&h->elements, sizeof(uint32_t));
}

void list_history_done(struct list_history *h)
{
    free(h->txns);
    free(h->snapshots);
    free(h->ops);
    free(h->finals);
    buf_done(&h->elements);
}

void list_history_fail(struct list_history *h, const char *fmt, ...)
{
    if (h->failure[0])
        return;
    va_list args;
    va_start(args, fmt);
    vsnprintf(h->failure, sizeof h->failure, fmt, args);
    va_end(args);
}

uint32_t list_history_begin(struct list_history *h, enum list_isolation isolation)
{
    assert(h->last_txn + 1 < LIST_RECORDS_MAX);
    h->txns[++h->last_txn] = (struct list_txn){.isolation = isolation};
    return h->last_txn;
}

void list_history_statement(struct list_history *h, uint32_t txn, uint64_t now_ns)
{
    struct list_txn *t = &h->txns[txn];
    if (t->last_snapshot && t->isolation != LIST_READ_COMMITTED)
        return;
    assert(h->last_snapshot + 1 < LIST_RECORDS_MAX);
    h->snapshots[++h->last_snapshot] = (struct list_snapshot){txn, t->last_snapshot, now_ns};
    t->last_snapshot = h->last_snapshot;
}

uint32_t list_history_add(struct list_history *h, uint32_t txn, uint32_t key, bool is_append)
{
    struct list_txn *t = &h->txns[txn];
    assert(h->last_op + 1 < LIST_RECORDS_MAX && key < LIST_RECORDS_MAX && t->last_snapshot);
    h->ops[++h->last_op] = (struct list_op){.txn = txn,
                                            .snapshot = t->last_snapshot,
                                            .previous = t->last_op,
                                            .key = key,
                                            .is_append = is_append};
    t->last_op = h->last_op;
    return h->last_op;
}

static struct list_value parse_list(struct list_history *h, const char *text)
{
    struct list_value value = {.start = (uint32_t)(h->elements.len / sizeof(uint32_t))};
    for (char *end = NULL; *text; text = end) {
        unsigned long element = strtoul(text, &end, 10);
        if (!element || element > h->last_op) {
            list_history_fail(h, "a list ends with \"%s\", which was never appended", text);
            break;
        }
        buf_put(&h->elements, &(uint32_t){(uint32_t)element}, sizeof(uint32_t));
        value.count++;
    }
    return value;
}

void list_history_see(struct list_history *h, uint32_t op, const char *list, uint64_t now_ns)
{
    h->ops[op].has_seen = true;
    h->ops[op].seen = parse_list(h, list);
    h->ops[op].seen_ns = now_ns;
}

void list_history_undo(struct list_history *h, uint32_t txn, uint32_t kept)
{
    for (uint32_t op = h->txns[txn].last_op; op > kept; op = h->ops[op].previous) {
        if (!h->ops[op].undone_at)
            h->ops[op].undone_at = h->last_op + 1;
    }
}

void list_history_set_final(struct list_history *h, uint32_t key, const char *list)
{
    if (key < LIST_RECORDS_MAX)
        h->finals[key] = parse_list(h, list);
    else
        list_history_fail(h, "key %u was never written", key);
}
