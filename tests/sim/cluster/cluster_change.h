/* cluster_change.h: schema changes beside the other work of a simulated cluster (cluster_work.h).
 *
 * Tables c0 and c1 are written, read, locked and changed at the same time, by every kind of change
 * in cluster_changes.def; rows of them refer to table keepers. spool is filled and truncated,
 * tickets begins its numbers anew; view mark is replaced; pa is a table with children and a view,
 * made, altered and dropped with CASCADE by whoever comes.
 *
 * What a client was told is kept: rows, and the "things" that changes make (indexes, columns,
 * constraints). cluster_change_check.c compares both with what the tables and the catalog hold,
 * and cluster_audit.c the catalog with the tablets, and each index with its table.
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

/* "index,check", "all" or "none" as bits of enum change_kind; false: no such kind. */
bool change_parse(const char *text, uint32_t *kinds);

enum {
    CHANGE_TABLES = 2,
    CHANGE_ROWS = 4000,  /* each */
    CHANGE_BAD = 100000, /* rows from here on may break a constraint; nobody keeps count of them */
    CHANGE_THINGS = 1000,
    CHANGE_TICKS = 4000,
    CHANGE_VALUES = 7,
    CHANGE_KEEPERS = 5,
};

/* Row i of c0 or c1: (id = i, v < CHANGE_VALUES, k a keeper, n). */
struct change_row {
    uint8_t made, gone;     /* enum fate of its INSERT and DELETE */
    uint16_t done, unknown; /* updates that added one to n */
};

/* What a change made: its name ends in its number here. */
struct change_thing {
    uint8_t kind, table, made, gone;
};

/* Something done between two ticks: the INSERT of row i into spool, a TRUNCATE of it, or the
 * definition of view mark as i. */
struct change_tick {
    uint32_t from, to; /* UINT32_MAX: nobody knows when it ended */
    uint8_t fate;
    bool truncate;
};

struct changes {
    uint32_t n_rows[CHANGE_TABLES], n_bad, n_things, n_ticks, n_marks, now;
    struct change_row rows[CHANGE_TABLES][CHANGE_ROWS];
    struct change_thing things[CHANGE_THINGS];
    struct change_tick ticks[CHANGE_TICKS], marks[CHANGE_TICKS];
};

/* Makes the tables. */
void change_prepare(struct task *task, struct cluster_work *w, struct sql_client *c);
/* One thing a client does: use them, or change them. */
void change_work(struct client *cl);
/* Name of a thing as the catalog has it. */
void change_thing_name(const struct changes *ch, uint32_t i, char *out, size_t size);
/* What the node says of rows, things and constraints; and no table is locked any more. */
void change_check(struct task *task, struct cluster_work *w, struct sql_client *c, uint32_t node);

#endif
