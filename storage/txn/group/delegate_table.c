/* delegate_table.c: hands out borrowed values, and decides when and how many to borrow. */
#include "storage/txn/group/delegate_table.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/mem.h"

#define SECOND_NS UINT64_C(1000000000)
/* A range should last this long, which is many round trips to any region. */
#define RANGE_LIFE_NS (8 * SECOND_NS)
#define TICKET_LIFE_NS (5 * SECOND_NS)
/* After an attempt that has brought no values, the next one in the background waits this long. */
#define PAUSE_NS SECOND_NS
/* Recalled values are kept this long, in case the transaction that has recalled them aborts. */
#define RECALLED_LIFE_NS (600 * SECOND_NS)

enum { GROWTH_MAX = 1024 };

struct delegate {
    struct kv_counter_options options;
    struct kv_counter_state state, ceiling;
    uint64_t left; /* The number of values after `state`, up to the ceiling. */
    uint64_t tag;
    bool is_usable;    /* A FILL has arrived since the last recall or change of the tag. */
    bool has_state;    /* A FILL has arrived at all. */
    uint32_t growth;   /* The multiple of sequence_delegate_values that is borrowed next. */
    uint64_t borrowed; /* The number of values of the last FILL. */
    uint64_t filled_at_ns, recalled_at_ns;
    uint64_t ticket; /* It is 0 if no caller is borrowing values. */
    node_id borrower;
    bool is_claimed;
    uint64_t until_ns; /* The end of the ticket, or without one the end of a pause. */
};

struct delegate_table {
    struct intmap sequences;
    uint64_t last_ticket;
    uint64_t swept_at_ns;
};

struct delegate_table *delegate_table_create(uint64_t term)
{
    struct delegate_table *table = mem_zalloc(1, sizeof *table);
    intmap_init(&table->sequences);
    table->last_ticket = term << 36;
    return table;
}

void delegate_table_destroy(struct delegate_table *table)
{
    if (!table)
        return;
    for (size_t i = 0; i < table->sequences.entry_count; i++)
        free(table->sequences.entries[i].value);
    intmap_done(&table->sequences);
    free(table);
}

static void end_ticket(struct delegate *d, uint64_t pause_until_ns)
{
    d->ticket = 0;
    d->borrower = 0;
    d->is_claimed = false;
    d->until_ns = pause_until_ns;
}

static bool is_at_limit(const struct delegate *d)
{
    int128 next = (int128)d->ceiling.last + d->options.increment;
    return next < d->options.min || next > d->options.max;
}

static struct kv_delegate_answer take(struct delegate_table *table, struct delegate *d,
                                      const struct kv_delegate_request *request, node_id sender,
                                      uint64_t now_ns)
{
    struct kv_delegate_answer answer = {.outcome = KV_DELEGATE_WAIT};
    if (d->tag != request->tag && d->ticket)
        return answer;
    d->is_usable &= d->tag == request->tag;
    d->tag = request->tag;
    if (d->is_usable && d->left && (d->left >= request->count || is_at_limit(d))) {
        uint64_t count = request->count < d->left ? request->count : d->left;
        answer.range = kv_counter_advance(&d->options, &d->state, count);
        d->left = answer.range.count ? d->left - answer.range.count : 0;
    }
    if (answer.range.count)
        answer.outcome = KV_DELEGATE_DONE;
    else if (!d->ticket)
        answer.outcome = KV_DELEGATE_NONE;
    bool is_low = d->left <= d->borrowed / 2 && now_ns >= d->until_ns;
    if (!d->ticket && (is_low || !answer.range.count)) {
        answer.ticket = d->ticket = ++table->last_ticket;
        d->borrower = sender;
        d->until_ns = now_ns + TICKET_LIFE_NS;
    }
    return answer;
}

static bool is_same_state(struct kv_counter_state a, struct kv_counter_state b)
{
    return a.last == b.last && a.is_called == b.is_called;
}

static void fill(struct delegate *d, const struct kv_delegate_request *request, uint64_t now_ns)
{
    /* If others have used the row meanwhile, the old values would come out of order. */
    if (!d->has_state || !is_same_state(d->ceiling, request->base)) {
        d->state = request->base;
        d->left = 0;
    }
    if (d->is_usable && now_ns - d->filled_at_ns < RANGE_LIFE_NS && d->growth < GROWTH_MAX)
        d->growth *= 2;
    else if (now_ns - d->filled_at_ns > 4 * RANGE_LIFE_NS && d->growth > 1)
        d->growth /= 2;
    d->options = request->options;
    d->ceiling = request->base;
    d->borrowed =
        request->count ? kv_counter_advance(&d->options, &d->ceiling, request->count).count : 0;
    d->left += d->borrowed;
    d->is_usable = d->has_state = true;
    d->filled_at_ns = now_ns;
    end_ticket(d, d->borrowed ? 0 : now_ns + PAUSE_NS);
}

static struct kv_delegate_answer
serve_borrower(struct delegate *d, const struct kv_delegate_request *request, uint64_t now_ns)
{
    struct kv_delegate_answer answer = {.outcome = KV_DELEGATE_DONE};
    if (request->kind == KV_DELEGATE_CLAIM) {
        d->is_claimed = true;
        d->has_state &= request->continues;
        d->is_usable &= request->continues;
        d->until_ns = now_ns + TICKET_LIFE_NS;
        answer.range.count = d->growth * (uint64_t)OPTIMIZATION(sequence_delegate_values);
    } else if (request->kind == KV_DELEGATE_FILL) {
        fill(d, request, now_ns);
        answer.outcome = d->left ? KV_DELEGATE_DONE : KV_DELEGATE_NONE;
    } else {
        end_ticket(d, now_ns + PAUSE_NS);
    }
    return answer;
}

/* Forgets the sequences that were recalled long ago, as dropped ones are. */
static void sweep(struct delegate_table *table, uint64_t now_ns)
{
    if (now_ns - table->swept_at_ns < RECALLED_LIFE_NS)
        return;
    table->swept_at_ns = now_ns;
    for (size_t i = 0; i < table->sequences.entry_count; i++) {
        struct delegate *d = table->sequences.entries[i].value;
        if (d && !d->is_usable && !d->ticket && now_ns - d->recalled_at_ns >= RECALLED_LIFE_NS)
            free(intmap_remove(&table->sequences, table->sequences.entries[i].key));
    }
}

static struct kv_delegate_answer report(struct delegate_table *table, struct delegate *d,
                                        const struct kv_delegate_request *request, uint64_t now_ns)
{
    if (d->is_claimed)
        return (struct kv_delegate_answer){.outcome = KV_DELEGATE_WAIT};
    struct kv_delegate_answer answer = {.outcome =
                                            d->has_state ? KV_DELEGATE_DONE : KV_DELEGATE_NONE,
                                        .state = d->state,
                                        .ceiling = d->ceiling};
    if (request->kind == KV_DELEGATE_RECALL) {
        end_ticket(d, 0);
        d->is_usable = false;
        d->recalled_at_ns = now_ns;
        sweep(table, now_ns);
    }
    return answer;
}

struct kv_delegate_answer delegate_table_serve(struct delegate_table *table,
                                               const struct kv_delegate_request *request,
                                               node_id sender, uint64_t now_ns)
{
    const struct kv_delegate_answer none = {.outcome = KV_DELEGATE_NONE};
    struct delegate *d = intmap_get(&table->sequences, request->sequence);
    if (!d && request->kind != KV_DELEGATE_TAKE)
        return none;
    if (!d) {
        d = mem_zalloc(1, sizeof *d);
        d->growth = 1;
        intmap_put(&table->sequences, request->sequence, d);
    }
    if (d->ticket && now_ns >= d->until_ns)
        end_ticket(d, 0);
    if (request->kind == KV_DELEGATE_TAKE)
        return take(table, d, request, sender, now_ns);
    if (request->kind == KV_DELEGATE_PEEK || request->kind == KV_DELEGATE_RECALL)
        return report(table, d, request, now_ns);
    return d->ticket && d->ticket == request->ticket ? serve_borrower(d, request, now_ns) : none;
}

node_id delegate_table_borrower(const struct delegate_table *table, uint32_t sequence)
{
    const struct delegate *d = intmap_get(&table->sequences, sequence);
    return d ? d->borrower : 0;
}

void delegate_table_revoke(struct delegate_table *table, uint32_t sequence)
{
    struct delegate *d = intmap_get(&table->sequences, sequence);
    if (d)
        end_ticket(d, 0);
}
