/* cluster_change.h: schema changes that run concurrently with the simulated cluster's other
 * workloads (cluster_work.h).
 *
 * Clients write, read, lock and alter the tables c0 and c1 at the same time, with every kind of
 * change in cluster_changes.def. Their rows reference the table `keepers`. The table `spool` is
 * filled and truncated, `tickets` restarts its sequence, and the view `mark` is replaced. `pa` is a
 * table with children and a view, which any client may create, alter or drop with CASCADE.
 *
 * The workload records the outcome of every change to a row or to a "thing", which is an index,
 * column or constraint. cluster_change_check.c compares these records with the tables and the
 * catalog. cluster_audit.c compares the catalog with the tablets, and each index with its table.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_CHANGE_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_CHANGE_H

#include "tests/sim/cluster/cluster_work.h"

enum change_kind {
#define CHANGE(symbol, name, weight) CHANGE_##symbol,
#include "tests/sim/cluster/cluster_changes.def"
#undef CHANGE
    CHANGE_KINDS
};

/* Parses a list such as "index,check", or "all" or "none", into a bitmap of enum change_kind.
 * Returns false for an unknown kind. */
bool change_parse(const char *text, uint32_t *kinds);

enum {
    CHANGE_TABLES = 2,
    CHANGE_ROWS = 4000, /* The maximum number of rows in each table. */
    /* Rows with this id or higher may violate a constraint, and are not tracked. */
    CHANGE_BAD = 100000,
    CHANGE_THINGS = 1000,
    CHANGE_TICKS = 4000,
    CHANGE_VALUES = 7,
    CHANGE_KEEPERS = 5,
};

/* The history of row i of c0 or c1. Its columns are id = i, v < CHANGE_VALUES, k (a key of
 * `keepers`) and a counter n. */
struct change_row {
    uint8_t made, gone; /* The outcomes (enum fate) of the row's INSERT and DELETE. */
    /* The numbers of increments of n that succeeded, and that have an unknown outcome. */
    uint16_t done, unknown;
};

/* An index, column or constraint that a schema change created. Its name ends in its position in
 * `things`. */
struct change_thing {
    uint8_t kind, table, made, gone;
};

/* An operation and its interval in logical time. It is the INSERT of row i into `spool`, a TRUNCATE
 * of `spool`, or the redefinition of the view `mark` as i. */
struct change_tick {
    /* The start and end of the operation in logical time. `to` is UINT32_MAX if the end is unknown.
     */
    uint32_t from, to;
    uint8_t fate;
    bool truncate;
};

struct changes {
    uint32_t n_rows[CHANGE_TABLES], n_bad, n_things, n_ticks, n_marks, now;
    struct change_row rows[CHANGE_TABLES][CHANGE_ROWS];
    struct change_thing things[CHANGE_THINGS];
    struct change_tick ticks[CHANGE_TICKS], marks[CHANGE_TICKS];
};

/* Creates the tables of this workload. */
void change_prepare(struct task *task, struct cluster_work *w, struct sql_client *c);
/* Performs one random client operation, which either uses or alters the tables. */
void change_work(struct client *cl);
/* Writes the catalog name of ch->things[i] to `out`. */
void change_thing_name(const struct changes *ch, uint32_t i, char *out, size_t size);
/* Checks the rows, indexes, columns and constraints that `node` returns against the recorded
 * history, and checks that no table is still locked. */
void change_judge(struct task *task, struct cluster_work *w, struct sql_client *c, uint32_t node);

/* Old snapshots of a resharded table (cluster_reshard.c), for runs with no other kind of change. */
void reshard_prepare(struct task *task, struct cluster_work *w, struct sql_client *c);
void reshard_work(struct client *cl);

#endif
