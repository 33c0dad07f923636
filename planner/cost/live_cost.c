/* live_cost.c: predicts and counts disk reads, spilled bytes and received bytes. */
#include "planner/cost/live_cost.h"

#include <math.h>

#include "base/column.h"

enum { READ_BYTES = 16384, TESTED_VALUE_BYTES = 8, HELD_ROW_BYTES = 16 };

#define CHANGED_ROW_US 0.1

double live_cost_unit_us(enum live_cost cost)
{
    static const double us[] = {
        [LIVE_DISK_READ] = 20, [LIVE_SPILLED_BYTE] = 0.004, [LIVE_RECEIVED_BYTE] = 0.004};
    return us[cost];
}

static double price(const struct cost_scales *scales, enum live_cost cost, double amount)
{
    return amount * live_cost_unit_us(cost) * (double)scales->live[cost];
}

static double find_cold_share(const struct live_state *state, const struct plan_storage *storage)
{
    double bytes = (double)storage->bytes;
    return bytes > state->cache_bytes ? 1 - state->cache_bytes / bytes : 0;
}

/* The keys of a batch are sorted, so those in one block share a read. */
static double count_key_reads(const struct live_state *state, const struct plan_storage *storage,
                              double keys)
{
    double cold_share = find_cold_share(state, storage);
    if (cold_share <= 0 || keys <= 0)
        return 0;
    double blocks = ceil(keys / BATCH_ROWS) * (double)storage->bytes / READ_BYTES;
    return cold_share * keys * blocks / (keys + blocks);
}

static double count_reads(const struct live_state *state, uint16_t kind, const struct plan_work *w,
                          const struct cost_rows *rows)
{
    if (kind == PLAN_OP_SCAN) { /* It reads only the columns that it needs. */
        double row_bytes = fmin((double)w->width + TESTED_VALUE_BYTES * w->tests,
                                w->stored < UINT8_MAX ? w->stored : HUGE_VAL);
        return find_cold_share(state, &w->storage) * rows->scanned * row_bytes / READ_BYTES +
               count_key_reads(state, &w->storage, w->spans);
    }
    if (kind == PLAN_OP_KEY_SCAN)
        return count_key_reads(state, &w->storage, rows->scanned);
    if (kind != PLAN_OP_LOOKUP_JOIN)
        return 0;
    return count_key_reads(state, &w->storage, rows->asked) +
           count_key_reads(state, &w->through, rows->scanned);
}

/* An operator spills once it holds half of the statement's memory (executor/spill.h). */
static double count_spilled_bytes(const struct live_state *state, uint16_t kind,
                                  const struct plan_work *w, const struct cost_rows *rows)
{
    double held_bytes = 0;
    if (kind == PLAN_OP_AGGREGATE || kind == PLAN_OP_DISTINCT || kind == PLAN_OP_SORT)
        held_bytes = rows->out * ((double)w->width + HELD_ROW_BYTES);
    else if (kind == PLAN_OP_HASH_JOIN || kind == PLAN_OP_NESTED_JOIN || kind == PLAN_OP_SETOP)
        held_bytes = rows->in[1] * (rows->in_width[1] + HELD_ROW_BYTES);
    if (2 * held_bytes <= state->memory_bytes)
        return 0;
    return rows->in[0] * rows->in_width[0] + rows->in[1] * rows->in_width[1];
}

void live_cost_add(const struct live_state *state, const struct cost_scales *scales, uint16_t kind,
                   const struct plan_work *work, const struct cost_rows *rows,
                   struct cost_time *run, struct cost_time *build)
{
    run->storage = price(scales, LIVE_DISK_READ, count_reads(state, kind, work, rows));
    build->storage = price(scales, LIVE_SPILLED_BYTE, count_spilled_bytes(state, kind, work, rows));
    /* Executions do not count outdated versions, so their price follows that of memtable rows. */
    run->cpu +=
        rows->scanned * state->changed_share * CHANGED_ROW_US * (double)scales->of[COST_FRESH_ROW];
}

/* Receiving is half of the cost. The sender's half grows if the network has proved slow. */
double live_cost_transfer_scale(const struct cost_scales *scales)
{
    return scales ? (double)(scales->live[LIVE_RECEIVED_BYTE] + fmaxf(scales->network, 1)) / 2 : 1;
}

void live_cost_count(const struct cost_shape *shape, uint32_t pipeline,
                     const struct plan_actual *actual, float amounts[LIVE_COSTS])
{
    for (uint32_t i = 0; i < shape->n_order; i++) {
        const struct cost_node *n = &shape->nodes[shape->order[i]];
        const struct plan_actual *own = &actual[n->op->id];
        if (n->op->pipeline != pipeline)
            continue;
        amounts[LIVE_DISK_READ] += (float)own->blocks_from_disk;
        /* One pipeline writes a temporary file, and the next one reads it. */
        amounts[LIVE_SPILLED_BYTE] += (float)own->spilled_bytes / 2;
        if (n->parent >= 0 && cost_is_breaker(shape->nodes[n->parent].op->kind, n->nth))
            amounts[LIVE_SPILLED_BYTE] += (float)actual[n->parent].spilled_bytes / 2;
        if (n->op->kind == PLAN_OP_EXCHANGE)
            amounts[LIVE_RECEIVED_BYTE] += (float)own->network_bytes;
    }
}
