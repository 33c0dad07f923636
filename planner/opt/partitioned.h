/* partitioned.h: reading and writing a partitioned table (catalog/deparse/partition.h).
 *
 * To the rest of the planner it is one relation with two more hidden columns: a row id, and the OID
 * of the partition that a row is in. Each partition is planned as a table by itself, while it
 * *stands in* for that relation under its number:
 *
 *     reading   Append( Project( [Filter once] ( any way into partition 1 )), ... )
 *     writing   Route( rows with their partition's OID ) -> Insert | Modify of each partition
 *
 * A table with heirs (catalog/deparse/inherit.h) is planned so too: it is the first of them itself,
 * none is left out, and an UPDATE or DELETE carries the columns that only they have (REL_OF_HEIRS).
 *
 * The statement's own triggers fire in a Fire above all Routes.
 *
 * An UPDATE that sets a part of the key locks its rows first and computes them once; those that
 * belong elsewhere then are deleted and inserted.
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
/* Changes places with the relation of its number: once before, once after. */
static inline void stand_in_swap(struct planner *p, struct stand_in *s)
{
    uint32_t number = s->rel->number;
    struct stand_in other = {p->b->rels[number], p->used[number], p->known[number]};
    p->b->rels[number] = s->rel;
    p->used[number] = s->used;
    p->known[number] = s->known;
    *s = other;
}

/* What a Route does with the rows that have one table's OID. */
struct route_way {
    const struct cat_object *table; /* NULL: the way is named by its position (dispatch_create) */
    struct pnode *writer; /* NULL: the table is partitioned, and has no partition for them */
    bool holds_back;      /* as in plan_route_way */
    struct stand_in target, excluded;
};

struct route {
    uint32_t slot; /* of the spool that writers read */
    struct expr *oid;
    uint8_t order; /* enum plan_route_order */
    uint32_t n_ways;
    struct route_way *ways;
};

/* partitioned_scan.c: as plan_rel. Sets rel->read. */
int plan_partitioned_scan(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                          const struct expr_order *order, uint32_t n_order, struct pnode **out,
                          struct err *err) MUST_CHECK;

/* partitioned_write.c: returns a Route with `count` ways. A row takes the first way whose condition
 * is true, and the last way has no condition. The caller then builds the writer of each way over a
 * dispatch_input of its own. */
struct pnode *dispatch_create(struct planner *p, struct query *q, struct pnode *rows,
                              struct expr *const *conditions, uint32_t count,
                              enum plan_route_order order);
struct pnode *dispatch_input(struct planner *p, const struct pnode *dispatch);
/* Returns whether the table, or a partition or child table of it, has a trigger. */
bool dispatch_has_triggers(struct planner *p, const struct cat_object *table);

/* partitioned_write.c: the statement's writer over the rows that its FROM gives, with what
 * RETURNING reads as its columns. `make` gives the writer of one table. */
typedef struct pnode *writer_maker(struct planner *p, struct query *q, struct pnode *source);
int plan_partitioned_write(struct planner *p, struct query *q, struct pnode *source,
                           struct expr **recheck, uint32_t n_recheck, writer_maker *make,
                           struct pnode **out, struct err *err) MUST_CHECK;

/* emit_route.c */
int emit_route(struct planner *p, struct pnode *n, plan_off child, plan_off *out,
               struct err *err) MUST_CHECK;

#endif
