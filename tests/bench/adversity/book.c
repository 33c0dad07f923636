/* book.c: computes throughput, latency and correctness for each state and step of a run. */
#include "tests/bench/adversity/book.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

enum { SHARE_PERCENT_MIN = 70, GAP_MS_MAX = 1500, RECOVERY_MS_MAX = 5000, SQLSTATES_MAX = 16 };

struct figures {
    double tps, p99_ms, gap_ms;
    /* The machine's speed during the interval (probe.h). */
    double work_us, sync_us, stolen_percent;
    uint64_t first_commit_us; /* The time of the first commit, or 0 if there was none. */
    size_t unknown, not_to_retry, unreachable, missing, ghosts, audits, wrong_sums;
    struct {
        char sqlstate[6];
        size_t count;
    } errors[SQLSTATES_MAX];
};

static bool may_retry(const char *sqlstate)
{
    return strstr("40001 40P01 57P01 57P03 lost", sqlstate) != NULL;
}

static void count_error(struct figures *f, const struct entry *e)
{
    size_t i = 0;
    while (i + 1 < SQLSTATES_MAX && f->errors[i].count &&
           strcmp(f->errors[i].sqlstate, e->sqlstate) != 0)
        i++;
    memcpy(f->errors[i].sqlstate, e->sqlstate, sizeof e->sqlstate);
    f->errors[i].count++;
    f->unknown += e->outcome == OUTCOME_UNKNOWN;
    f->not_to_retry += e->outcome == OUTCOME_REFUSED && !may_retry(e->sqlstate);
    f->unreachable += e->outcome == OUTCOME_REFUSED && strcmp(e->sqlstate, "58000") == 0;
    f->ghosts += e->outcome == OUTCOME_REFUSED && e->is_in_ledger;
}

static int compare_times(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static void measure_machine(const struct book *book, uint64_t from_us, uint64_t to_us,
                            struct figures *f)
{
    const struct probe *first = book->probes, *end = first + book->n_probes;
    while (first < end && first->at_us < from_us)
        first++;
    while (end > first && end[-1].at_us >= to_us)
        end--;
    if (end - first < 2)
        return;
    for (const struct probe *p = first; p < end; p++) {
        f->work_us += (double)p->work_ns / 1e3 / (double)(end - first);
        f->sync_us += (double)p->sync_ns / 1e3 / (double)(end - first);
    }
    f->stolen_percent = 100 * (double)(end[-1].stolen_ticks - first->stolen_ticks) /
                        (double)(end[-1].ticks - first->ticks);
}

/* Computes the figures for an interval. A gap without commits that starts in the interval counts in
 * full, even if it ends later. */
static struct figures measure(const struct book *book, uint64_t from_us, uint64_t to_us)
{
    struct figures f = {0};
    uint64_t *ends = mem_zalloc(book->n_entries + 1, sizeof *ends);
    uint64_t *latencies = mem_zalloc(book->n_entries + 1, sizeof *latencies);
    uint64_t next_us = UINT64_MAX, gap_us = 0;
    size_t n = 0;
    for (const struct entry *e = book->entries; e < book->entries + book->n_entries; e++) {
        if (e->outcome == OUTCOME_COMMITTED && e->ended_us >= to_us && e->ended_us < next_us)
            next_us = e->ended_us;
        if (e->ended_us < from_us || e->ended_us >= to_us)
            continue;
        if (e->outcome == OUTCOME_COMMITTED) {
            ends[n] = e->ended_us;
            latencies[n++] = e->ended_us - e->began_us;
            f.missing += !e->is_in_ledger;
        } else if (e->outcome >= OUTCOME_AUDITED) {
            f.audits++;
            f.wrong_sums += e->outcome == OUTCOME_WRONG_SUM;
        } else {
            count_error(&f, e);
        }
    }
    qsort(ends, n, sizeof *ends, compare_times);
    qsort(latencies, n, sizeof *latencies, compare_times);
    f.first_commit_us = n ? ends[0] : 0;
    ends[n] = next_us == UINT64_MAX ? to_us : next_us;
    for (size_t i = 0; i <= n; i++) {
        uint64_t us = ends[i] - (i ? ends[i - 1] : from_us);
        gap_us = us > gap_us ? us : gap_us;
    }
    f.tps = (double)n * 1e6 / (double)(to_us - from_us + 1);
    uint64_t p99_us = latencies[n * 99 / 100];
    f.p99_ms = (double)p99_us / 1e3;
    f.gap_ms = (double)gap_us / 1e3;
    measure_machine(book, from_us, to_us, &f);
    free(ends);
    free(latencies);
    return f;
}

static void print_errors(FILE *out, const struct figures *f)
{
    for (size_t i = 0; i < SQLSTATES_MAX && f->errors[i].count; i++)
        fprintf(out, " %s:%zu", f->errors[i].sqlstate, f->errors[i].count);
    fputc('\n', out);
}

static void report_steps(const struct book *book, double calm_tps)
{
    for (const struct mark *m = book->marks; m + 1 < book->marks + book->n_marks; m++) {
        if (m->kind == MARK_STATE)
            continue;
        struct figures f = measure(book, m->at_us, m[1].at_us);
        fprintf(stderr, "%6.1f s  %-44s %4.0f %%  p99 %6.0f ms  gap %5.0f ms  ",
                (double)m->at_us / 1e6, m->text, 100 * f.tps / calm_tps, f.p99_ms, f.gap_ms);
        fprintf(stderr, "machine: work %4.0f us  sync %5.0f us  stolen %2.0f %% ", f.work_us,
                f.sync_us, f.stolen_percent);
        print_errors(stderr, &f);
    }
}

/* Prints the result line for the interval from `state` to `end`. Returns false if the cluster
 * behaved incorrectly. */
static bool report_state(const struct book *book, const struct mark *state, const struct mark *end,
                         double calm_tps)
{
    struct figures f = measure(book, state->at_us, end->at_us);
    bool is_right = !f.missing && !f.ghosts && !f.wrong_sums && f.tps > 0;
    bool is_quick = 100 * f.tps >= SHARE_PERCENT_MIN * calm_tps && f.gap_ms <= GAP_MS_MAX;
    size_t excused = 0;
    char recovery[24] = "-";
    for (const struct mark *m = state; m < end; m++) {
        if (m->kind != MARK_MAJORITY)
            continue;
        uint64_t first_us = measure(book, m->at_us, end->at_us).first_commit_us;
        uint64_t ms = ((first_us ? first_us : end->at_us) - m->at_us) / 1000;
        snprintf(recovery, sizeof recovery, "%llu", (unsigned long long)ms);
        is_right = is_right && first_us;
        is_quick = ms <= RECOVERY_MS_MAX;
        excused = f.unreachable; /* Error 58000 is expected while the quorum is lost. */
    }
    is_right = is_right && f.not_to_retry == excused;
    printf("%-9s %7.0f %7.0f %5.0f %7.1f %7.0f %8s %5zu %8zu %-6s %-7s", state->text,
           (double)(end->at_us - state->at_us) / 1e6, f.tps, 100 * f.tps / calm_tps, f.p99_ms,
           f.gap_ms, recovery, f.missing + f.ghosts, f.unknown,
           f.wrong_sums ? "WRONG"
           : f.audits   ? "kept"
                        : "unread",
           !is_right  ? "WRONG"
           : is_quick ? "ok"
                      : "SLOW");
    print_errors(stdout, &f);
    return is_right;
}

static const struct mark *find_next_state(const struct book *book, const struct mark *m)
{
    while (++m < book->marks + book->n_marks)
        if (m->kind == MARK_STATE)
            return m;
    return NULL;
}

bool book_report(const struct book *book)
{
    const struct mark *state = book->marks, *end = find_next_state(book, state);
    double calm_tps = end ? measure(book, state->at_us, end->at_us).tps : 0;
    bool is_right = true;
    if (calm_tps <= 0) {
        fprintf(stderr, "nothing was committed in the first state\n");
        return false;
    }
    report_steps(book, calm_tps);
    printf("%-9s %7s %7s %5s %7s %7s %8s %5s %8s %-6s %-7s %s\n", "state", "seconds", "tps", "%",
           "p99_ms", "gap_ms", "back_ms", "lost", "in_doubt", "sum", "verdict", "errors");
    for (; end; state = end, end = find_next_state(book, state))
        is_right &= report_state(book, state, end, calm_tps);
    return is_right;
}
