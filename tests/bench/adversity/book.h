/* book.h: what the clients were told, and the figures made of it. Times are microseconds since the
 * run began.
 */
#ifndef CAIRN_TESTS_BENCH_ADVERSITY_BOOK_H
#define CAIRN_TESTS_BENCH_ADVERSITY_BOOK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "tests/bench/adversity/probe.h"

enum outcome {
    OUTCOME_COMMITTED, /* its row must be in the ledger */
    OUTCOME_REFUSED,   /* must not be */
    OUTCOME_UNKNOWN,   /* no answer to COMMIT */
    OUTCOME_AUDITED,   /* no transfer: the balances added up to 0 */
    OUTCOME_WRONG_SUM,
};

/* A transfer's id in the ledger is its place in the book. */
struct entry {
    uint64_t began_us, ended_us; /* began: its first try, if others were refused before it */
    uint8_t outcome;
    char sqlstate[6]; /* "lost": the connection broke */
    bool is_in_ledger;
};

enum mark_kind {
    MARK_STATE, /* the last one ends the run */
    MARK_STEP,
    MARK_MAJORITY, /* it is back: the state is judged by how soon commits follow */
};

struct mark {
    enum mark_kind kind;
    uint64_t at_us;
    char text[100];
};

struct book {
    struct entry *entries;
    size_t n_entries;
    struct mark marks[256];
    size_t n_marks;
    struct probe *probes; /* ascending */
    size_t n_probes;
};

/* A line a state to the standard output, a line a step to the standard error. The first state is
 * the calm one. False: something is wrong, not only slow. */
bool book_report(const struct book *book);

#endif
