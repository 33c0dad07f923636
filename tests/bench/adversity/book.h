/* book.h: the outcomes that the clients observed, and the report computed from them. Times are in
 * microseconds since the start of the run. */
#ifndef CAIRN_TESTS_BENCH_ADVERSITY_BOOK_H
#define CAIRN_TESTS_BENCH_ADVERSITY_BOOK_H

#include <stddef.h>
#include <stdint.h>

#include "tests/bench/adversity/probe.h"

enum outcome {
    OUTCOME_COMMITTED, /* The transfer must be in the ledger. */
    OUTCOME_REFUSED,   /* The transfer must not be in the ledger. */
    OUTCOME_UNKNOWN,   /* The outcome of COMMIT is unknown. */
    OUTCOME_AUDITED,   /* The entry is an audit in which the balances summed to 0. */
    OUTCOME_WRONG_SUM,
};

/* One transfer attempt or audit. A transfer's ledger id is its index in book.entries. */
struct entry {
    /* If earlier attempts failed, `began_us` is the start of the first one. */
    uint64_t began_us, ended_us;
    uint8_t outcome;
    char sqlstate[6]; /* The SQLSTATE of a failure, or "lost" if the connection broke. */
    bool is_in_ledger;
};

enum mark_kind {
    MARK_STATE, /* Starts a state. The last mark of this kind ends the run. */
    MARK_STEP,
    MARK_MAJORITY, /* The quorum is restored. The state is rated by how soon commits resume. */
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
    struct probe *probes; /* The machine speed samples, in time order. */
    size_t n_probes;
};

/* Prints one line per state to standard output and one per step to standard error. The first state
 * is the baseline. Returns false for incorrect behavior, but not for slowness. */
bool book_report(const struct book *book);

#endif
