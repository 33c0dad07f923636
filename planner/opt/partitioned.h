/* partitioned.h: plans reads and writes of a partitioned table (see catalog/deparse/partition.h).
 *
 * To the rest of the planner, a partitioned table is one relation with two extra hidden columns: a
 * row ID and the OID of the row's partition. Each partition is planned as an ordinary table. While
 * that happens, the partition temporarily replaces the parent under the parent's relation number
 * (struct stand_in).
 *
 *     reading   Append( Project( [Filter once] ( any access path of partition 1 )), ... )
 *     writing   Route( rows with their partition's OID ) -> Insert | Modify of each partition
 *
 * A table with inheritance children (catalog/deparse/inherit.h) is planned in the same way. The
 * parent itself is scanned first, no child is pruned, and an UPDATE or DELETE also carries the
 * columns that only the children have (REL_OF_HEIRS).
 *
 * Statement-level triggers run in a Fire operator above all Route operators.
 *
 * An UPDATE of a partition key column first locks its rows and computes their new values once. Rows
 * that then belong to another partition are deleted and inserted.
 */
#ifndef CAIRN_PLANNER_OPT_PARTITIONED_H
#define CAIRN_PLANNER_OPT_PARTITIONED_H

#include "planner/opt/access/partition_pruning.h"
#include "planner/opt/node/opt.h"
#include "planner/plan/plan_route.h"

struct stand_in {
    struct rel *rel;
    uint64_t *used;
    struct known known;
};
/* Exchanges `s` with the planner's relation of the same number. Call it once before planning a
 * partition, and once afterwards to restore the parent. */
static inline void stand_in_swap(struct planner *p, struct stand_in *s)
{
    uint32_t number = s->rel->number;
    struct stand_in other = {p->b->rels[number], p->used[number], p->known[number]};
    p->b->rels[number] = s->rel;
    p->used[number] = s->used;
    p->known[number] = s->known;
    *s = other;
}

/* One branch of a Route operator. It handles the rows that have the OID of one table. */
struct route_way {
    /* NULL if the branch is selected by its position instead of an OID (dispatch_create). */
    const struct cat_object *table;
    /* NULL if `table` is itself partitioned, which means that none of its partitions accepts these
     * rows. */
    struct pnode *writer;
    struct stand_in target, excluded;
};

struct route {
    /* The number of the row buffer from which the branches' writing operators read their rows. */
    uint32_t slot;
    struct expr *oid;
    enum plan_route_order order;
    uint16_t n_carried; /* See plan_route.n_carried. */
    uint32_t n_ways;
    struct route_way *ways;
};

/* Plans a scan of a partitioned table, with the same arguments as plan_rel. Sets rel->read to the
 * partitions that remain after pruning. Defined in partitioned_scan.c. */
int plan_partitioned_scan(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                          const struct expr_order *order, uint32_t n_order, struct pnode **out,
                          struct err *err) MUST_CHECK;

/* Returns a Route operator with `count` branches. A row takes the first branch whose condition is
 * true, and the last branch has no condition. The caller must then build the writer of each branch
 * over its own dispatch_input. Defined in partitioned_write.c. */
struct pnode *dispatch_create(struct planner *p, struct query *q, struct pnode *rows,
                              struct expr *const *conditions, uint32_t count,
                              enum plan_route_order order);
/* Returns a new scan of the rows that the Route `dispatch` sends to one branch. */
struct pnode *dispatch_input(struct planner *p, const struct pnode *dispatch);
/* Returns whether the table, or a partition or child table of it, has a trigger. */
bool dispatch_has_triggers(struct planner *p, const struct cat_object *table);

/* plan_partitioned_write (partitioned_write.c) plans the INSERT, UPDATE or DELETE `q` over the rows
 * of `source`. The resulting node outputs the columns that RETURNING reads. Its callback `make`, of
 * this type, returns the writing operator for one table. */
typedef struct pnode *writer_maker(struct planner *p, struct query *q, struct pnode *source);
int plan_partitioned_write(struct planner *p, struct query *q, struct pnode *source,
                           struct expr **recheck, uint32_t n_recheck, writer_maker *make,
                           struct pnode **out, struct err *err) MUST_CHECK;

/* Serializes the Route node `n` and its writers into the plan buffer. Defined in emit/emit_route.c.
 */
int emit_route(struct planner *p, struct pnode *n, plan_off child, plan_off *out,
               struct err *err) MUST_CHECK;

#endif
