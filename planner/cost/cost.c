#include "planner/cost/cost.h"

#include <math.h>

#include "base/column.h"

enum { KEY_ROW_BYTES = 40 /* hash, links and slot of a row in a hash table */ };

#define COST(name, value, unit, measured) static const double COST_##name = value;
#include "planner/cost/cost.def"
#undef COST

/* How much dearer a random access becomes once the table has left the core's own cache. */
static double miss_factor(double bytes)
{
    if (bytes <= COST_CACHE_BYTES)
        return 1;
    double doublings = log2(bytes / COST_CACHE_BYTES);
    return 1 + COST_CACHE_MISS * (doublings < 8 ? doublings : 8);
}

static double table_factor(double rows, double width)
{
    return miss_factor(rows * (width + KEY_ROW_BYTES));
}

static double at_least(double x, double least)
{
    return x > least ? x : least;
}

/* ---- storage ---- */

static void cost_scan(const struct plan_work *w, const struct cost_rows *r, struct cost_time *run)
{
    double loops = at_least(r->loops, 1), tablets = at_least(w->tablets, 1);
    run->cpu = loops * (tablets * COST_SCAN_OPEN + w->spans * COST_SPAN) +
               r->scanned * (COST_SCAN_ROW + w->tests * COST_TEST + w->terms * COST_TERM) +
               r->out * w->columns * COST_VALUE;
    run->storage = r->scanned * w->cold * COST_DISK_BYTE;
    if (w->flags & PLAN_WORK_REMOTE)
        run->network = loops * COST_ROUND_TRIP + r->out * w->width * COST_NETWORK_BYTE;
}

/* Outer rows are looked up a batch at a time: one request a tablet, side by side. With
 * `calls`, each row that an index gives is looked up once more, in its table. */
static void cost_lookup(const struct plan_work *w, const struct cost_rows *r, struct cost_time *run)
{
    double batches = ceil(r->in[0] / BATCH_ROWS) * (1 + w->calls);
    run->cpu = batches * at_least(w->tablets, 1) * COST_SCAN_OPEN +
               r->in[0] * (COST_LOOKUP + w->keys * COST_KEY) +
               r->scanned * (w->columns * COST_VALUE + w->terms * COST_TERM) +
               r->scanned * w->calls * COST_LOOKUP +
               r->out * w->width * COST_BYTE;
    run->storage = r->scanned * w->cold * COST_DISK_BYTE;
    if (w->flags & PLAN_WORK_REMOTE)
        run->network = batches * COST_ROUND_TRIP + r->scanned * w->width * COST_NETWORK_BYTE;
}

/* ---- joins ---- */

static void cost_hash_join(const struct plan_work *w, const struct cost_rows *r,
                           struct cost_time *run, struct cost_time *build)
{
    double factor = table_factor(r->in[1], r->in_width[1]);
    build->cpu =
        r->in[1] * (COST_HASH_PUT * factor + w->keys * COST_KEY + r->in_width[1] * COST_BYTE);
    run->cpu = r->in[0] * (COST_HASH_FIND * factor + w->keys * COST_KEY) +
               r->out * (w->terms * COST_TERM + w->width * COST_BYTE);
}

static void cost_nested_join(const struct plan_work *w, const struct cost_rows *r,
                             struct cost_time *run, struct cost_time *build)
{
    build->cpu = r->in[1] * r->in_width[1] * COST_BYTE;
    run->cpu =
        r->in[0] * r->in[1] * (COST_PAIR + w->terms * COST_TERM) + r->out * w->width * COST_BYTE;
}

/* ---- breakers with one child ---- */

static void cost_sort(const struct plan_work *w, const struct cost_rows *r, struct cost_time *run,
                      struct cost_time *build)
{
    double kept = w->flags & PLAN_WORK_TOP_N && r->out < r->in[0] ? r->out : r->in[0];
    build->cpu = r->in[0] * (w->keys * COST_KEY + log2(kept + 2) * COST_COMPARE) +
                 kept * r->in_width[0] * COST_BYTE;
    run->cpu = r->out * w->width * COST_BYTE;
}

static void cost_group(const struct plan_work *w, const struct cost_rows *r, struct cost_time *run,
                       struct cost_time *build)
{
    double factor = table_factor(r->out, w->width);
    build->cpu = r->in[0] * (COST_GROUP * factor + w->keys * COST_KEY + w->calls * COST_CALL +
                             w->terms * COST_TERM) +
                 r->out * COST_GROUP_OUT;
    run->cpu = r->out * w->width * COST_BYTE;
}

static void cost_window(const struct plan_work *w, const struct cost_rows *r, struct cost_time *run,
                        struct cost_time *build)
{
    build->cpu = r->in[0] * (w->keys * COST_KEY + r->in_width[0] * COST_BYTE);
    run->cpu = r->out * (w->calls * (COST_CALL + COST_GROUP) + w->width * COST_BYTE);
}

/* ---- the rest ---- */

static void cost_exchange(const struct plan_work *w, const struct cost_rows *r,
                          struct cost_time *run)
{
    double loops = at_least(r->loops, 1), bytes = r->out * w->width;
    run->cpu = loops * COST_FRAGMENT + 2 * bytes * COST_BYTE;
    run->network = loops * COST_ROUND_TRIP + bytes * COST_NETWORK_BYTE;
}

static double cost_plain(uint16_t kind, const struct plan_work *w, const struct cost_rows *r)
{
    switch (kind) {
    case PLAN_OP_CATALOG_SCAN:
        return COST_SCAN_OPEN + r->scanned * (COST_CATALOG_ROW + w->terms * COST_TERM);
    case PLAN_OP_FUNCTION_SCAN:
        return r->out * (COST_FUNCTION_ROW + w->terms * COST_TERM);
    case PLAN_OP_PROJECT_SET:
        return r->in[0] * w->terms * COST_TERM +
               r->out * (COST_FUNCTION_ROW + w->width * COST_BYTE);
    case PLAN_OP_VALUES:
        return r->out * w->terms * COST_TERM;
    case PLAN_OP_FILTER:
    case PLAN_OP_PROJECT:
        return r->in[0] * w->terms * COST_TERM;
    case PLAN_OP_APPLY:
        return r->in[0] * COST_APPLY + r->out * (w->terms * COST_TERM + w->width * COST_BYTE);
    case PLAN_OP_SETOP:
        return r->in[0] * (COST_HASH_FIND + w->keys * COST_KEY);
    case PLAN_OP_CTE_SCAN:
    case PLAN_OP_RECURSIVE:
        return r->out * w->width * COST_BYTE;
    case PLAN_OP_INSERT:
    case PLAN_OP_MODIFY:
        return r->in[0] * (w->terms * COST_TERM + at_least(w->keys, 1) * COST_WRITE);
    case PLAN_OP_LOCK_ROWS:
        return r->in[0] * at_least(w->keys, 1) * COST_LOCK;
    default: /* LIMIT, APPEND, WITH, SOURCE: rows pass by */
        return 0;
    }
}

void cost_op(uint16_t kind, const struct plan_work *work, const struct cost_rows *rows,
             struct cost_time *run, struct cost_time *build)
{
    *run = *build = (struct cost_time){0};
    switch (kind) {
    case PLAN_OP_SCAN:
        cost_scan(work, rows, run);
        break;
    case PLAN_OP_KEY_SCAN:
        cost_lookup(work, &(struct cost_rows){.in = {rows->scanned}, .scanned = rows->scanned},
                    run);
        break;
    case PLAN_OP_LOOKUP_JOIN:
        cost_lookup(work, rows, run);
        break;
    case PLAN_OP_HASH_JOIN:
        cost_hash_join(work, rows, run, build);
        break;
    case PLAN_OP_NESTED_JOIN:
        cost_nested_join(work, rows, run, build);
        break;
    case PLAN_OP_SORT:
        cost_sort(work, rows, run, build);
        break;
    case PLAN_OP_AGGREGATE:
    case PLAN_OP_DISTINCT:
        cost_group(work, rows, run, build);
        break;
    case PLAN_OP_WINDOW:
        cost_window(work, rows, run, build);
        break;
    case PLAN_OP_EXCHANGE:
        cost_exchange(work, rows, run);
        break;
    case PLAN_OP_SETOP:
        build->cpu = rows->in[1] * (COST_HASH_PUT + work->keys * COST_KEY);
        run->cpu = cost_plain(kind, work, rows);
        break;
    default:
        run->cpu = cost_plain(kind, work, rows);
        break;
    }
}

double cost_cold_bytes(double table_bytes, double table_rows)
{
    double beyond = table_bytes - COST_BLOCK_CACHE;
    return beyond > 0 && table_rows >= 1 ? beyond / table_rows : 0;
}

bool cost_is_breaker(uint16_t kind, int child)
{
    switch (kind) {
    case PLAN_OP_SORT:
    case PLAN_OP_AGGREGATE:
    case PLAN_OP_DISTINCT:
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
