/* survival_work.h: tests the promises of the status. It uses only SQL, so that it runs both in the
 * simulator (cluster_survival.c) and against real nodes (tests/cluster/programs/survival.c).
 *
 *     survival_work_init      draws the regions and zones of the nodes
 *     survival_work_start     draws tablespaces and tables, and starts a writer for each table
 *     survival_work_advance   may start a move, waits for a drawn moment, and reads the status
 *     survival_work_choose    draws a node, a zone or a region, which the caller then stops
 *     survival_work_check     checks every login, table and slot that the status has promised
 *
 * The caller checks the backups. A failed check prints its reason and ends the process.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_SURVIVAL_WORK_H
#define CAIRN_TESTS_SIM_CLUSTER_SURVIVAL_WORK_H

#include "base/prng.h"
#include "tests/sim/cluster/sql_client.h"

enum { SURVIVAL_NODES_MAX = 7, SURVIVAL_REGIONS = 3, SURVIVAL_SPACES = 3, SURVIVAL_TABLES = 4 };

enum loss_kind { LOSS_NONE, LOSS_NODE, LOSS_ZONE, LOSS_REGION };

struct survival_node {
    uint32_t region, zone;
    const char *host; /* The caller sets the address. */
    uint16_t port;
    bool is_lost;
};

struct survival_table {
    struct survival_work *w;
    uint32_t number;
    uint32_t last_id;
    struct buf acknowledged; /* The IDs of the committed rows, as ascending u32 values. */
};

struct survival_work {
    uint64_t seed;
    uint32_t moment_count;
    struct prng prng;
    FILE *log; /* It receives every statement, unless it is NULL. */
    uint32_t node_count, region_sizes[SURVIVAL_REGIONS];
    struct survival_node nodes[SURVIVAL_NODES_MAX];
    struct survival_table tables[SURVIVAL_TABLES];
    bool has_slot, is_moving_table;
    bool has_partitions; /* A partitioned table has one partition in each tablespace. */
    bool spans_tables;   /* The writers also write and lock rows of each other's tables. */
    bool was_used[SURVIVAL_SPACES], was_captured[SURVIVAL_SPACES];
    enum loss_kind demanded[SURVIVAL_SPACES]; /* What the policy of each tablespace asks for. */

    /* The largest losses that the status has promised to survive. */
    enum loss_kind spaces[SURVIVAL_SPACES], logins, backups, slots;
    enum loss_kind loss;
};

extern const char *const survival_region_names[SURVIVAL_REGIONS];

void survival_work_init(struct survival_work *w, uint64_t seed);
void survival_work_start(struct task *task, struct survival_work *w);
void survival_work_advance(struct task *task, struct survival_work *w);
/* Sets `loss`, and marks the nodes that must fail. It does not wait. */
void survival_work_choose(struct survival_work *w);
/* Returns the number of tables that were promised. */
uint32_t survival_work_check(struct task *task, struct survival_work *w);
/* Prints a line with the failure and with what has survived it. */
void survival_work_report(const struct survival_work *w, uint32_t table_count);
/* Waits until the status promises all that the policies demand. No node may have failed. */
void survival_work_settle(struct task *task, struct survival_work *w);
[[noreturn]] void survival_work_fail(const struct survival_work *w, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

#endif
