/* stat_build.c: statistics of one column from a sample of rows.
 *
 * A sample is read in parts of neighbouring rows, and neighbours often share a value: the lines of
 * an order. So a value counts as seen once for each part it is in (Chaudhuri, Das and Srivastava),
 * and the table as being as long as the rate at which a part's rows bring new values makes it. */
#include <math.h>
#include <string.h>

#include "base/sort.h"
#include "planner/stat/stat.h"
#include "types/type/type.h"

/* Equal values of the sorted sample. */
struct run {
    uint32_t at, count;
    uint32_t parts; /* that it is in */
};

struct item {
    struct datum value; /* first: items are compared as values */
    uint32_t part;
    bool late; /* in the second half of its part */
};

struct sorted {
    uint32_t type;
    uint32_t n; /* values kept, ascending */
    struct item *items;
    double late, late_new; /* items; those whose value their part has not had before */
    uint32_t n_runs;
    struct run *runs;
};

static int compare_values(const void *a, const void *b, void *ctx)
{
    return type_compare(*(const uint32_t *)ctx, a, b);
}

static double value_width(const struct datum *d)
{
    return d->kind == PHYS_BYTES ? d->u.bytes.len + 4.0 : phys_width[d->kind];
}

/* A part goes on across a gap if the value does. */
static uint32_t end_of_part(const struct stat_sample *s, uint32_t at)
{
    for (at++; s->starts && at < s->n; at++) {
        const struct datum *a = &s->values[at - 1], *b = &s->values[at];
        if (s->starts[at] && (a->null || b->null || type_compare(s->type, a, b) != 0))
            break;
    }
    return at;
}

static void take_values(const struct stat_sample *s, struct stat_column *out, struct sorted *sorted)
{
    uint32_t present = 0;
    double bytes = 0;
    for (uint32_t i = 0, start = 0, end = 0; i < s->n; i++) {
        const struct datum *d = &s->values[i];
        if (i == end) {
            start = i;
            end = end_of_part(s, i);
        }
        if (d->null)
            continue;
        present++;
        bytes += value_width(d);
        if (value_width(d) <= STAT_WIDTH_MAX)
            sorted->items[sorted->n++] = (struct item){*d, start, i - start >= (end - start) / 2};
    }
    out->null_frac = s->n ? (double)(s->n - present) / s->n : 0;
    out->width = present ? bytes / present : 0;
}

static void sort_values(const struct stat_sample *s, struct arena *scratch, struct stat_column *out,
                        struct sorted *sorted)
{
    struct item *items = arena_array(scratch, struct item, s->n + 1);
    *sorted = (struct sorted){.type = s->type, .items = items};
    take_values(s, out, sorted);
    sort_stable(items, sorted->n, sizeof *items, compare_values, &sorted->type, NULL);
    sorted->runs = arena_array(scratch, struct run, sorted->n + 1);
    for (uint32_t i = 0; i < sorted->n; i++) {
        bool differs = i == 0 || type_compare(s->type, &items[i - 1].value, &items[i].value) != 0;
        bool is_new = differs || items[i].part != items[i - 1].part;
        if (differs)
            sorted->runs[sorted->n_runs++] = (struct run){.at = i};
        sorted->runs[sorted->n_runs - 1].count++;
        sorted->runs[sorted->n_runs - 1].parts += is_new;
        sorted->late += items[i].late;
        sorted->late_new += items[i].late && is_new;
    }
}

/* n d / (n - f1 + f1 n / N): d values seen in n of N draws, f1 of them once. */
static double count_distinct(const struct sorted *s, double rows, struct stat_column *out)
{
    double n = 0, d = s->n_runs, once = 0, present = rows * (1 - out->null_frac);
    for (uint32_t i = 0; i < s->n_runs; i++) {
        n += s->runs[i].parts;
        once += s->runs[i].parts == 1;
    }
    if (n == 0)
        return 0;
    double draws = n + fmax(present - s->n, 0) * (s->late > 0 ? s->late_new / s->late : 1);
    double total = fmin(fmax(n * d / (n - once + once * n / draws), d), fmax(present, d));
    /* A tenth of the rows and more: the table's growth will bring new ones. */
    out->distinct = total > 0.1 * rows ? -total / rows : total;
    return total;
}

static int compare_runs(const void *a, const void *b, void *ctx)
{
    const struct run *x = a, *y = b;
    return x->count != y->count ? (x->count > y->count ? -1 : 1)
           : x->at < y->at      ? -1
                                : x->at > y->at;
}

/* Is it more frequent than the average? distinct: values of the table, if the sample is only a part
 * of it; among many some are met often by chance, or as neighbours. */
static bool stands_out(const struct sorted *s, const struct run *r, double distinct)
{
    if (distinct == 0)
        return r->count >= 2 && r->count > 1.25 * s->n / (s->n_runs + 1);
    double mean = s->n / distinct, chance = log(distinct / 10 + 2);
    return r->count > mean + sqrt(2 * mean * chance) + chance / 3 &&
           (r->parts > 2 || r->count > s->n / 20);
}

/* The values that stand out; all of them when the sample has seen every value. Their runs get
 * count 0. */
static void keep_common(struct sorted *s, uint32_t sampled, double distinct, struct arena *scratch,
                        struct arena *arena, struct stat_column *out)
{
    struct run *by_count = arena_memdup(scratch, s->runs, (s->n_runs + 1) * sizeof *by_count);
    sort_stable(by_count, s->n_runs, sizeof *by_count, compare_runs, NULL, NULL);
    bool all = s->n_runs <= STAT_COMMON_MAX && s->n_runs && by_count[s->n_runs - 1].count > 1 &&
               distinct < 2 * s->n_runs;
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->n_runs && n < STAT_COMMON_MAX; i++)
        if (all || stands_out(s, &by_count[i], distinct))
            by_count[n++] = by_count[i];
    out->n_common = n;
    out->common = arena_array(arena, struct datum, n + 1);
    out->common_frac = arena_array(arena, float, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        out->common[i] = datum_copy(&s->items[by_count[i].at].value, arena);
        out->common_frac[i] = (float)by_count[i].count / (float)sampled;
        uint32_t lo = 0, hi = s->n_runs;
        while (hi - lo > 1) {
            uint32_t mid = (lo + hi) / 2;
            if (s->runs[mid].at <= by_count[i].at)
                lo = mid;
            else
                hi = mid;
        }
        s->runs[lo].count = 0;
    }
}

static void keep_histogram(const struct sorted *s, struct arena *scratch, struct arena *arena,
                           struct stat_column *out)
{
    struct datum *rest = arena_array(scratch, struct datum, s->n + 1);
    uint32_t n = 0, runs = 0;
    for (uint32_t r = 0; r < s->n_runs; r++) {
        runs += s->runs[r].count > 0;
        for (uint32_t i = 0; i < s->runs[r].count; i++)
            rest[n++] = s->items[s->runs[r].at + i].value;
    }
    if (runs < 2)
        return;
    uint32_t buckets = runs - 1 < STAT_BUCKETS_MAX ? runs - 1 : STAT_BUCKETS_MAX;
    out->n_bounds = buckets + 1;
    out->bounds = arena_array(arena, struct datum, buckets + 1);
    for (uint32_t i = 0; i <= buckets; i++)
        out->bounds[i] = datum_copy(&rest[(uint64_t)i * (n - 1) / buckets], arena);
}

static void keep_classes(const struct stat_sample *s, struct arena *arena, struct stat_column *out)
{
    out->n_classes = s->n < STAT_ROWS_KEPT ? s->n : STAT_ROWS_KEPT;
    out->classes = arena_array(arena, uint8_t, out->n_classes + 1);
    for (uint32_t i = 0; i < out->n_classes; i++)
        out->classes[i] = stat_class_of(out, &s->values[(uint64_t)i * s->n / out->n_classes]);
}

void stat_build(const struct stat_sample *sample, double rows, struct arena *arena,
                struct stat_column *out)
{
    struct arena scratch;
    struct sorted sorted;
    arena_init(&scratch, NULL);
    *out = (struct stat_column){.attnum = sample->attnum, .type = sample->type};
    sort_values(sample, &scratch, out, &sorted);
    double distinct = count_distinct(&sorted, fmax(rows, sample->n), out);
    keep_common(&sorted, sample->n, rows > 1.25 * sample->n ? distinct : 0, &scratch, arena, out);
    keep_histogram(&sorted, &scratch, arena, out);
    if (sample->keeps_rows)
        keep_classes(sample, arena, out);
    arena_done(&scratch);
}
