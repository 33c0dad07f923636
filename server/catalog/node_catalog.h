/* node_catalog.h: the node's current version of the catalog.
 *
 * One struct catalog a node, swapped whole. Readers compare a number without locking and take a
 * counted reference when it moved; DDL (ddl.h) and the first load put new versions in.
 *
 * Invariants
 * 1. Versions only go up; a reference taken stays whole however often the current one is swapped.
 * 2. An object that did not change is the same pointer in the next version, also after everything
 *    was read anew: plans and statements under way go by that.
 * 3. A change that arrives late never undoes a newer one: what was read whole includes every commit
 *    up to its timestamp, and it does not bring back an object that was dropped here.
 */
#ifndef CAIRN_SERVER_CATALOG_NODE_CATALOG_H
#define CAIRN_SERVER_CATALOG_NODE_CATALOG_H

#include <stdatomic.h>

#include "base/lock.h"
#include "planner/catalog/catalog.h"
#include "storage/kv_database.h"

struct node_settings;
struct sql_node;

enum { NODE_CATALOG_DROPPED = 256 };

struct node_catalog {
    struct lock lock;
    struct catalog *current;                /* NULL before the first load */
    _Atomic uint64_t number;                /* rises with each swap; 0 = none loaded */
    _Atomic uint64_t read_at_us;            /* store clock when the last whole reading began */
    _Atomic uint64_t leased_at_us;          /* A recent time at which the catalog lease held. */
    hlc_time read_ts;                       /* and its timestamp */
    uint32_t dropped[NODE_CATALOG_DROPPED]; /* the last OIDs dropped, a ring */
    /* A standby that loads another cluster's catalog can get such an object back later. */
    hlc_time dropped_at[NODE_CATALOG_DROPPED];
    uint32_t n_dropped;
    struct node_settings *settings; /* It is told of each new version. */
    struct tenant_registry *tenants;
};

struct node_catalog *node_catalog_create(struct node_settings *settings,
                                         struct tenant_registry *tenants);
void node_catalog_destroy(struct node_catalog *nc);
/* Returns a counted reference, and sets *number to its number unless `number` is NULL. */
struct catalog *node_catalog_get(struct node_catalog *nc, uint64_t *number);
static inline uint64_t node_catalog_number(const struct node_catalog *nc)
{
    return atomic_load_explicit(&nc->number, memory_order_acquire);
}
static inline uint64_t node_catalog_read_at(const struct node_catalog *nc)
{
    return atomic_load_explicit(&nc->read_at_us, memory_order_acquire);
}
/* Returns the cluster's generation (cluster_role.h). */
uint64_t node_catalog_generation(struct node_catalog *nc);
/* Returns a lookup of each table's database in the version that is current at the time. */
struct kv_database_lookup node_catalog_database_lookup(struct node_catalog *nc);
/* current := current + changes, at `version`, as far as they are news. */
void node_catalog_apply(struct node_catalog *nc, const struct catalog_change *changes, uint32_t n,
                        hlc_time version);
/* Reads all objects from storage and puts them in; several callers share what one reads. */
int node_catalog_load(struct task *task, struct sql_node *node, struct err *err) MUST_CHECK;

#endif
