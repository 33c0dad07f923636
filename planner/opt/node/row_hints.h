/* row_hints.h: rows that the planner is told in place of its estimates, and a way to count them.
 *
 * A set is some relations of a statement, by their numbers: `0+2`. Its rows are those of their
 * join under all conditions on them alone; the table of an EXISTS or IN counts among them. With the
 * true rows of a plan's sets, what is still wrong with it is the fault of the costs.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_ROW_HINTS_H
#define CAIRN_PLANNER_OPT_NODE_ROW_HINTS_H

#include "base/buf.h"
#include "base/err.h"

struct planner;
struct pnode;

enum { GIVEN_SETS_MAX = 256, GIVEN_RELS_MAX = 64 };

struct given_rows {
    bool counts; /* EXPLAIN names the sets, and no key filter takes rows from them */
    uint32_t n;
    struct {
        uint64_t set;
        double rows;
    } of[GIVEN_SETS_MAX];
};

/* "0=120 0+2=4500". 22023: it is no such text. */
int given_rows_read(const char *text, struct given_rows *out, struct err *err) MUST_CHECK;

/* *set: that of the one relation; 0 where nothing is given or counted. */
int given_set_of(const struct planner *p, uint32_t rel, uint64_t *set, struct err *err) MUST_CHECK;
/* At least 1 if they are given. */
double given_rows_or(const struct planner *p, uint64_t set, double estimated);

/* For counting: the line of EXPLAIN that names the node's set, if it has one. */
void given_describe(const struct planner *p, const struct pnode *n, struct buf *details);
/* For counting: a hash join with a LIMIT ALL on its probe side, which no key filter passes. Any
 * other node as it is. */
struct pnode *given_unfiltered(struct planner *p, struct pnode *n);

#endif
