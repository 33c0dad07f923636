#include "planner/cost/cost.h"

#include <math.h>

#include "base/column.h"

enum {
    KEY_ROW_BYTES = 16, /* hash, links and slot of a row in a hash table */
    CACHE_BYTES = 32768,
    DOUBLINGS_MAX = 13,
};

/* Waiting, in microseconds: a cloud volume of 1 GB/s; 10 Gbit/s within one data centre. */
#define DISK_BYTE 0.001
#define ROUND_TRIP 150.0
#define NETWORK_BYTE 0.001
#define BLOCK_CACHE_BYTES 1073741824.0

const struct cost_constant cost_constants[COST_COUNT] = {
#define COST(name, value, fitted, meaning) {#name, value, fitted},
#include "planner/cost/cost.def"
#undef COST
};

/* One side of an operator's work. */
struct bill {
    struct cost_time *time;
    float *amounts; /* may be NULL */
};

static void charge(struct bill *b, enum cost_item item, double amount)
{
    b->time->cpu += amount * cost_constants[item].us;
    if (b->amounts)
        b->amounts[item] += (float)amount;
}

static double at_least(double x, double least)
{
    return x > least ? x : least;
}

/* D of cost.def, straight between powers of two. */
static double doublings(double rows, double width)
{
    int power;
    double caches = rows * (width + KEY_ROW_BYTES) / CACHE_BYTES;
    if (caches <= 1 || caches >= 1 << DOUBLINGS_MAX)
        return caches <= 1 ? 0 : DOUBLINGS_MAX;
    double fraction = frexp(caches, &power);
    return power + 2 * fraction - 2;
}

static void charge_terms(struct bill *b, const struct plan_work *w, double rows)
{
    charge(b, COST_TERM, rows * w->terms);
    charge(b, COST_TEXT_TERM, rows * w->text_terms);
}

static void charge_keys(struct bill *b, const struct plan_work *w, double rows)
{
    charge(b, COST_KEY, rows * w->keys);
    charge(b, COST_TEXT_KEY, rows * w->text_keys);
}

static void charge_joined(struct bill *b, const struct plan_work *w, double rows)
{
    charge(b, COST_GATHER, rows * w->columns);
    charge(b, COST_GATHER_TEXT, rows * w->texts);
}

/* ---- storage ---- */

static void cost_scan(const struct plan_work *w, const struct cost_rows *r, struct bill *run)
{
    double loops = at_least(r->loops, 1);
    charge(run, COST_SCAN_OPEN, loops * at_least(w->tablets, 1));
    charge(run, COST_SPAN, loops * w->spans);
    charge(run, COST_SCAN_ROW, r->scanned);
    charge(run, COST_STORED_BYTE, r->scanned * w->stored);
    charge(run, COST_TEST, r->scanned * w->tests);
    charge_terms(run, w, w->tests ? (r->scanned + r->out) / 2 : r->scanned);
    charge(run, COST_VALUE, r->out * w->columns);
    charge(run, COST_TEXT_VALUE, r->out * w->texts);
    run->time->storage = r->scanned * (double)w->cold * DISK_BYTE;
    if (w->flags & PLAN_WORK_REMOTE)
        run->time->network = loops * ROUND_TRIP + r->out * (double)w->width * NETWORK_BYTE;
}

/* Outer rows are looked up a batch at a time: one request a tablet, side by side. With
 * `calls`, each row that an index gives is looked up once more, in its table. */
static void cost_lookup(const struct plan_work *w, const struct cost_rows *r, struct bill *run)
{
    double batches = ceil(r->in[0] / BATCH_ROWS) * (1 + w->calls);
    charge(run, COST_LOOKUP_BATCH, batches * at_least(w->tablets, 1));
    charge(run, COST_LOOKUP, r->in[0]);
    charge(run, COST_THROUGH, r->scanned * w->calls);
    charge(run, COST_FOUND, r->scanned);
    charge(run, COST_FOUND_VALUE, r->scanned * w->columns);
    charge_terms(run, w, r->scanned);
    charge(run, COST_BYTE, r->out * (double)w->width);
    run->time->storage = r->scanned * (double)w->cold * DISK_BYTE;
    if (w->flags & PLAN_WORK_REMOTE)
        run->time->network = batches * ROUND_TRIP + r->scanned * (double)w->width * NETWORK_BYTE;
}

/* ---- joins ---- */

static void cost_hash_join(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                           struct bill *build)
{
    double table = doublings(r->in[1], r->in_width[1]);
    charge(build, COST_JOIN_START, 1);
    charge(build, COST_HASH_PUT, r->in[1]);
    charge(build, COST_PUT_MISS, r->in[1] * table);
    charge(build, COST_BYTE, r->in[1] * r->in_width[1]);
    charge_keys(build, w, r->in[1]);
    charge(run, COST_HASH_FIND, r->in[0]);
    charge(run, COST_FIND_MISS, r->in[0] * doublings(r->in[1], 0));
    charge_keys(run, w, r->in[0]);
    charge(run, COST_MATCH_MISS, r->out * table);
    charge_terms(run, w, r->out);
    charge_joined(run, w, r->out);
}

static void cost_nested_join(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                             struct bill *build)
{
    charge(build, COST_BYTE, r->in[1] * r->in_width[1]);
    charge(run, COST_PAIR, r->in[0] * r->in[1]);
    charge_terms(run, w, r->in[0] * r->in[1]);
    charge_joined(run, w, r->out);
}

/* ---- breakers with one child ---- */

static void cost_sort(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                      struct bill *build)
{
    double kept = w->flags & PLAN_WORK_TOP_N && r->out < r->in[0] ? r->out : r->in[0];
    charge(build, COST_COMPARE, r->in[0] * log2(kept + 2));
    charge(build, COST_SORT_KEY, r->in[0] * w->keys);
    charge(build, COST_SORT_TEXT, r->in[0] * w->text_keys);
    charge(build, COST_BYTE, kept * r->in_width[0]);
    charge(run, COST_SORTED_VALUE, r->out * w->columns);
    charge(run, COST_SORTED_MISS, r->out * w->columns * doublings(kept, r->in_width[0]));
}

static void charge_groups(struct bill *b, const struct plan_work *w, double rows, double groups)
{
    charge(b, COST_GROUP_KEY, rows * w->keys);
    charge(b, COST_GROUP_TEXT, rows * w->text_keys);
    charge(b, COST_GROUP_MISS, rows * doublings(groups, (double)w->width));
    charge(b, COST_GROUP_VALUE, groups * w->columns);
}

static void cost_aggregate(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                           struct bill *build)
{
    charge(build, COST_GROUP_START, 1);
    charge_groups(build, w, r->in[0], r->out);
    charge(build, COST_CALL, r->in[0] * w->calls);
    charge(build, COST_DISTINCT_CALL, r->in[0] * w->distinct_calls);
    charge_terms(build, w, r->in[0]);
    charge_joined(run, w, r->out);
}

static void cost_window(const struct plan_work *w, const struct cost_rows *r, struct bill *run,
                        struct bill *build)
{
    charge_keys(build, w, r->in[0]);
    charge(build, COST_BYTE, r->in[0] * r->in_width[0]);
    charge(run, COST_WINDOW_ROW, r->out * w->calls);
    charge(run, COST_WINDOW_VALUE, r->out * w->columns);
}

/* ---- the rest ---- */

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
        cost_lookup(w, &(struct cost_rows){.in = {r->scanned}, .scanned = r->scanned}, run);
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
        cost_window(w, r, run, build);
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

void cost_op(uint16_t kind, const struct plan_work *work, const struct cost_rows *rows,
             struct cost_time *run, struct cost_time *build)
{
    fill_bills(kind, work, rows, &(struct bill){.time = run}, &(struct bill){.time = build});
}

void cost_op_amounts(uint16_t kind, const struct plan_work *work, const struct cost_rows *rows,
                     bool of_build, float amounts[COST_COUNT])
{
    struct cost_time ignored;
    struct bill wanted = {.time = &ignored}, other = {.time = &ignored};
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
    case PLAN_OP_WINDOW:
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
