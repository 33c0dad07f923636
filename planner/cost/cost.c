#include "planner/cost/cost.h"

#include <math.h>

#include "base/column.h"
#include "planner/cost/scales.h"

enum {
    KEY_ROW_BYTES = 16, /* hash, links and slot of a row in a hash table */
    CACHE_BYTES = 32768,
    DOUBLINGS_MAX = 13,
    BLOCK_BYTES = 16384,
};

/* Waiting, in microseconds: a cloud volume of 1 GB/s; 10 Gbit/s within one data centre. */
#define DISK_BYTE 0.001
#define ROUND_TRIP 150.0
#define NETWORK_BYTE 0.001
#define BLOCK_CACHE_BYTES 1073741824.0

const struct cost_constant cost_constants[COST_COUNT] = {
#define COST(name, value, fitted, resource, meaning) {#name, value, fitted, PLAN_##resource},
#include "planner/cost/cost.def"
#undef COST
};

/* One side of an operator's work. */
struct bill {
    const struct plan_machine *machine;
    const struct cost_scales *scales; /* may be NULL */
    struct cost_time *time;
    float *amounts; /* may be NULL */
};

static void charge(struct bill *b, enum cost_item item, double amount)
{
    double scale = b->scales ? (double)b->scales->of[item] : 1;
    b->time->cpu += amount * scale * cost_constant_on(b->machine, item);
    if (b->amounts)
        b->amounts[item] += (float)amount;
}

static double at_least(double x, double least)
{
    return x > least ? x : least;
}

/* D of cost.def, straight between powers of two. */
static double doublings(double bytes)
{
    int power;
    double caches = bytes / CACHE_BYTES;
    if (caches <= 1 || caches >= 1 << DOUBLINGS_MAX)
        return caches <= 1 ? 0 : DOUBLINGS_MAX;
    double fraction = frexp(caches, &power);
    return power + 2 * fraction - 2;
}

static double table_doublings(double rows, double width)
{
    return doublings(rows * (width + KEY_ROW_BYTES));
}

static void charge_terms(struct bill *b, const struct plan_work *w, double rows)
{
    if (!w->terms)
        return;
    charge(b, COST_TERM, rows * w->terms);
    charge(b, COST_TEXT_TERM, rows * w->text_terms);
    charge(b, COST_TEXT_BYTE, rows * w->text_bytes);
    charge(b, COST_CODED_TERM, rows * w->coded_terms);
    charge(b, COST_NUMERIC_TERM, rows * w->numeric_terms);
}

static void charge_joined(struct bill *b, const struct plan_work *w, double rows)
{
    charge(b, COST_GATHER, rows * w->columns);
    charge(b, COST_GATHER_TEXT, rows * w->texts);
    charge(b, COST_CARRY, rows * w->carried);
}

/* ---- storage ---- */

static void charge_remote_reads(struct bill *b, double requests, double bytes)
{
    double scale = b->scales ? (double)b->scales->network : 1;
    b->time->network = scale * (requests * ROUND_TRIP + bytes * NETWORK_BYTE);
}

/* Rows pass the tests of storage, then the key filters of joins, then the terms. A column of a
 * file is decoded when it is first read; a row of a memtable has all its values taken at once. */
static void cost_scan(const struct plan_work *w, const struct cost_rows *r, struct bill *run)
{
    double loops = at_least(r->loops, 1), fetched = r->sifted + r->asked;
    double fresh = (double)w->storage.unflushed, filed = 1 - fresh;
    charge(run, COST_SCAN_OPEN, loops * at_least(w->tablets, 1));
    charge(run, COST_SPAN, loops * w->spans);
    charge(run, COST_SCAN_ROW, filed * r->scanned);
    charge(run, COST_STORED_BYTE, filed * r->scanned * w->stored);
    charge(run, COST_TEST, filed * r->scanned * w->tests);
    charge(run, COST_TEXT_TEST, filed * r->scanned * w->compared / 100);
    charge(run, COST_PASSED, w->tests ? filed * fetched : 0);
    charge(run, COST_VALUE, filed * r->out * w->columns);
    charge(run, COST_TEXT_VALUE, filed * r->out * w->texts);
    charge(run, COST_FRESH_ROW, fresh * r->scanned);
    charge(run, COST_MERGED_ROW, w->flags & PLAN_WORK_INDEX ? fresh * filed * r->scanned : 0);
    charge(run, COST_FRESH_TEST, fresh * r->scanned * w->tests);
    charge(run, COST_FRESH_VALUE, fresh * fetched * w->columns);
    charge(run, COST_SIFTED, r->sifted);
    charge_terms(run, w, r->asked);
    run->time->storage = r->scanned * (double)w->cold * DISK_BYTE;
    if (w->flags & PLAN_WORK_REMOTE)
        charge_remote_reads(run, loops, r->out * (double)w->width);
}

/* The keys of a batch are sorted, so those that lie in one block find it at hand. */
static void charge_keys_in(struct bill *b, const struct plan_storage *s, enum cost_item item,
                           double keys, double batches)
{
    double fresh = keys * (double)s->unflushed, filed = keys - fresh;
    double blocks = batches * ceil((double)s->bytes / BLOCK_BYTES);
    charge(b, COST_FRESH_LOOKUP, fresh);
    charge(b, item, filed);
    charge(b, COST_LOOKUP_MISS, filed * doublings((double)s->bytes));
    charge(b, COST_LOOKUP_BLOCK, blocks > 0 ? filed * blocks / (filed + blocks) : 0);
}

/* Outer rows are looked up a batch at a time, each of its keys once: one request a tablet, side by
 * side. With `calls`, each row that an index gives is looked up once more, in its table. */
static void cost_lookup(const struct plan_work *w, const struct cost_rows *r, struct bill *run)
{
    double batches = ceil(r->in[0] / BATCH_ROWS), requests = batches * (1 + w->calls);
    double fresh = r->scanned * (double)(w->calls ? w->through : w->storage).unflushed;
    double pairs = at_least(r->scanned, r->out);
    charge(run, COST_LOOKUP_BATCH, requests * at_least(w->tablets, 1));
    charge(run, COST_LOOKUP_ROW, r->in[0]);
    charge_keys_in(run, &w->storage, w->flags & PLAN_WORK_UNIQUE ? COST_LOOKUP : COST_LOOKUP_RANGE,
                   r->asked, batches);
    if (w->calls)
        charge_keys_in(run, &w->through, COST_THROUGH, r->scanned, ceil(r->scanned / BATCH_ROWS));
    charge(run, COST_FOUND, r->scanned);
    charge(run, COST_FOUND_VALUE, (r->scanned - fresh) * w->columns);
    charge(run, COST_FRESH_ROW, r->scanned * (double)w->storage.unflushed);
    charge(run, COST_FRESH_VALUE, fresh * w->columns);
    charge(run, COST_PAIR_VALUE, pairs * (w->columns + w->carried));
    charge_terms(run, w, pairs);
    run->time->storage = r->scanned * (double)w->cold * DISK_BYTE;
    if (w->flags & PLAN_WORK_REMOTE)
        charge_remote_reads(run, requests, r->scanned * (double)w->width);
}

static void cost_key_scan(const struct plan_work *w, const struct cost_rows *r, struct bill *run)
{
    struct cost_rows each = {.in = {r->scanned}, .scanned = r->scanned, .asked = r->scanned};
    cost_lookup(w, &each, run);
}

/* ---- joins ---- */

/* One integer is its own hash. */
static void charge_hashing(struct bill *b, const struct plan_work *w, double rows)
{
    if (w->flags & PLAN_WORK_INTEGER)
        return;
    charge(b, COST_KEY, rows * w->keys);
    charge(b, COST_TEXT_KEY, rows * (w->text_keys + w->coded_keys));
}

static void cost_hash_join(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                           struct bill *build)
{
    double table = table_doublings(r->in[1], r->in_width[1]);
    double chained = w->flags & PLAN_WORK_UNIQUE ? 0 : r->out;
    charge(build, COST_JOIN_START, 1);
    charge(build, COST_HASH_PUT, r->in[1]);
    charge(build, COST_PUT_MISS, r->in[1] * table);
    charge(build, COST_BYTE, r->in[1] * r->in_width[1]);
    charge_hashing(build, w, r->in[1]);
    charge(run, COST_HASH_FIND, r->in[0]);
    charge(run, COST_FIND_MISS, r->in[0] * table_doublings(r->in[1], 0));
    charge_hashing(run, w, r->in[0]);
    charge(run, COST_MATCH, chained);
    charge(run, COST_CHAIN_MISS, chained * table);
    charge(run, COST_MATCH_MISS, r->out * table);
    charge_terms(run, w, r->out);
    charge_joined(run, w, r->out);
}

static void cost_nested_join(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                             struct bill *build)
{
    charge(build, COST_BYTE, r->in[1] * r->in_width[1]);
    double pairs = r->in[0] * r->in[1];
    if (w->scanned > 0) { /* A range join sorts its right side, and tests only what it finds. */
        double steps = log2(r->in[1] + 1);
        charge(build, COST_PAIR, r->in[1] * steps);
        charge(run, COST_PAIR, r->in[0] * steps);
        pairs = fmin(pairs, at_least(r->scanned, r->out));
    }
    charge(run, COST_PAIR, pairs);
    charge_terms(run, w, pairs);
    charge_joined(run, w, r->out);
}

/* ---- breakers with one child ---- */

/* The first batch is made before anything else sees a row, so it is part of building. */
static void charge_out(struct bill *run, struct bill *build, enum cost_item item, double rows,
                       double each)
{
    charge(build, item, fmin(rows, BATCH_ROWS) * each);
    charge(run, item, at_least(rows - BATCH_ROWS, 0) * each);
}

/* For its first rows it sorts those that are among the best when they come. */
static void cost_sort(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                      struct bill *build)
{
    double kept = w->flags & PLAN_WORK_TOP_N && r->out < r->in[0] ? r->out : r->in[0];
    double sorted = kept > 0 ? kept * (1 + log(r->in[0] / kept)) : 0;
    charge(build, COST_TOP_ROW, w->flags & PLAN_WORK_TOP_N ? r->in[0] : 0);
    charge(build, COST_SORT_ROW, sorted);
    charge(build, COST_SORT_MISS, sorted * table_doublings(kept, r->in_width[0]));
    charge(build, COST_SORT_KEY, sorted * w->keys);
    charge(build, COST_SORT_TEXT, sorted * (w->text_keys + w->coded_keys));
    charge(build, COST_SORT_BYTE, sorted * w->key_bytes);
    charge(build, COST_SORT_NUMERIC, sorted * w->numeric_keys);
    charge(build, COST_BYTE, sorted * r->in_width[0]);
    charge_out(run, build, COST_SORTED_VALUE, r->out, w->columns);
    charge_out(run, build, COST_SORTED_MISS, r->out,
               w->columns * table_doublings(kept, r->in_width[0]));
}

static void charge_groups(struct bill *b, const struct plan_work *w, double rows, double groups)
{
    charge(b, COST_GROUP_KEY, rows * w->keys);
    charge(b, COST_GROUP_TEXT, rows * (w->text_keys + w->numeric_keys));
    charge(b, COST_GROUP_CODED, rows * w->coded_keys);
    charge(b, COST_GROUP_MISS, rows * table_doublings(groups, (double)w->width));
    charge(b, COST_GROUP_VALUE, groups * w->columns);
}

static void cost_aggregate(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                           struct bill *build)
{
    charge(build, COST_GROUP_START, 1);
    charge_groups(build, w, r->in[0], r->out);
    charge(build, COST_CALL, r->in[0] * (w->calls - w->bare_calls));
    charge(build, COST_GROUP_CALL, w->keys ? r->in[0] * w->calls : 0);
    charge(build, COST_TEXT_CALL, r->in[0] * w->text_calls);
    charge(build, COST_NUMERIC_CALL, r->in[0] * w->numeric_calls);
    charge(build, COST_DISTINCT_CALL, r->in[0] * w->distinct_calls);
    charge(build, COST_DISTINCT_GROUP, w->keys ? r->in[0] * w->distinct_calls : 0);
    charge_terms(build, w, r->in[0]);
    charge_out(run, build, COST_GROUP_OUT, r->out, w->columns);
    charge_out(run, build, COST_GROUP_NUMERIC, r->out, w->numeric_calls);
}

/* ---- the rest ---- */

/* Its rows come sorted, and leave a partition at a time. */
static void cost_window(const struct plan_work *w, const struct cost_rows *r, struct bill *run)
{
    charge(run, COST_PARTITION, r->asked);
    charge(run, COST_WINDOW_KEY, r->in[0] * w->keys);
    charge(run, COST_BYTE, r->in[0] * r->in_width[0]);
    charge(run, COST_WINDOW_ROW, r->out * w->calls);
    charge(run, COST_WINDOW_VALUE, r->out * w->columns);
}

static void cost_exchange(const struct plan_work *w, const struct cost_rows *r, struct bill *run)
{
    double loops = at_least(r->loops, 1), bytes = r->out * (double)w->width;
    charge(run, COST_FRAGMENT, loops);
    charge(run, COST_BYTE, 2 * bytes);
    run->time->network = loops * ROUND_TRIP + bytes * NETWORK_BYTE;
}

static void cost_plain(uint16_t kind, const struct plan_work *w, const struct cost_rows *r,
                       struct bill *run)
{
    charge_terms(run, w, kind == PLAN_OP_APPLY ? r->out : at_least(r->in[0], r->scanned));
    switch (kind) {
    case PLAN_OP_CATALOG_SCAN:
        charge(run, COST_SCAN_OPEN, 1);
        charge(run, COST_CATALOG_ROW, r->scanned);
        break;
    case PLAN_OP_FUNCTION_SCAN:
    case PLAN_OP_PROJECT_SET:
        charge(run, COST_FUNCTION_ROW, r->out);
        break;
    case PLAN_OP_PROJECT:
        charge(run, COST_PASS, r->out * w->columns);
        break;
    case PLAN_OP_DISTINCT:
        charge_groups(run, w, r->in[0], r->out);
        break;
    case PLAN_OP_APPLY:
        charge(run, COST_APPLY, r->in[0]);
        charge_joined(run, w, r->out);
        break;
    case PLAN_OP_CTE_SCAN:
    case PLAN_OP_RECURSIVE:
        charge(run, COST_BYTE, r->out * (double)w->width);
        break;
    case PLAN_OP_INSERT:
    case PLAN_OP_MODIFY:
    case PLAN_OP_LOCK_ROWS:
        charge(run, kind == PLAN_OP_LOCK_ROWS ? COST_LOCK : COST_WRITE,
               r->in[0] * at_least(w->keys, 1));
        break;
    default: /* FILTER, LIMIT, APPEND, WITH, SOURCE, VALUES: rows pass by */
        break;
    }
}

static void fill_bills(uint16_t kind, const struct plan_work *w, const struct cost_rows *r,
                       struct bill *run, struct bill *build)
{
    *run->time = *build->time = (struct cost_time){0};
    switch (kind) {
    case PLAN_OP_SCAN:
        cost_scan(w, r, run);
        break;
    case PLAN_OP_KEY_SCAN:
        cost_key_scan(w, r, run);
        break;
    case PLAN_OP_LOOKUP_JOIN:
        cost_lookup(w, r, run);
        break;
    case PLAN_OP_HASH_JOIN:
        cost_hash_join(w, r, run, build);
        break;
    case PLAN_OP_NESTED_JOIN:
        cost_nested_join(w, r, run, build);
        break;
    case PLAN_OP_SORT:
        cost_sort(w, r, run, build);
        break;
    case PLAN_OP_AGGREGATE:
        cost_aggregate(w, r, run, build);
        break;
    case PLAN_OP_WINDOW:
        cost_window(w, r, run);
        break;
    case PLAN_OP_EXCHANGE:
        cost_exchange(w, r, run);
        break;
    case PLAN_OP_SETOP:
        charge_groups(build, w, r->in[1], r->in[1]);
        charge_groups(run, w, r->in[0], r->out);
        break;
    default:
        cost_plain(kind, w, r, run);
        break;
    }
}

void cost_op(const struct plan_machine *machine, uint16_t kind, const struct plan_work *work,
             const struct cost_rows *rows, struct cost_time *run, struct cost_time *build)
{
    cost_op_scaled(machine, NULL, kind, work, rows, run, build);
}

void cost_op_scaled(const struct plan_machine *machine, const struct cost_scales *scales,
                    uint16_t kind, const struct plan_work *work, const struct cost_rows *rows,
                    struct cost_time *run, struct cost_time *build)
{
    fill_bills(kind, work, rows, &(struct bill){.machine = machine, .scales = scales, .time = run},
               &(struct bill){.machine = machine, .scales = scales, .time = build});
}

void cost_op_amounts(uint16_t kind, const struct plan_work *work, const struct cost_rows *rows,
                     bool of_build, float amounts[COST_COUNT])
{
    struct cost_time ignored;
    struct plan_machine any = {0};
    struct bill wanted = {.machine = &any, .time = &ignored}, other = wanted;
    wanted.amounts = amounts;
    fill_bills(kind, work, rows, of_build ? &other : &wanted, of_build ? &wanted : &other);
}

double cost_cold_bytes(double table_bytes, double table_rows)
{
    double beyond = table_bytes - BLOCK_CACHE_BYTES;
    return beyond > 0 && table_rows >= 1 ? beyond / table_rows : 0;
}

bool cost_is_breaker(uint16_t kind, int child)
{
    switch (kind) {
    case PLAN_OP_SORT:
    case PLAN_OP_AGGREGATE:
    case PLAN_OP_MODIFY:
        return true;
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
    case PLAN_OP_SETOP:
        return child == 1;
    case PLAN_OP_WITH:
        return child == 0;
    default:
        return false;
    }
}
