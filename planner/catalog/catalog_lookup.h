/* catalog_lookup.h: catalog lookups whose cost does not grow with the number of other objects, and
 * a cache for data that is derived from one catalog version. The functions are implemented in
 * catalog.c. */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_LOOKUP_H
#define CAIRN_PLANNER_CATALOG_CATALOG_LOOKUP_H

#include "planner/catalog/catalog.h"

/* Iterates over the objects of this database, in any schema and of any class, that are called
 * `name` or have an index or constraint of that name. Returns them in OID order and NULL at the
 * end. Set *at to 0 before the first call. */
const struct cat_object *catalog_view_next_called(const struct catalog_view *v, const char *name,
                                                  uint64_t *at);
/* The same for the objects of one schema. It visits at most as many objects as the schema holds,
 * however many other schemas use the name. */
const struct cat_object *catalog_view_next_called_in(const struct catalog_view *v,
                                                     uint32_t namespace_oid, const char *name,
                                                     uint64_t *at);
/* Iterates over the objects whose parent_oid is `oid`, such as triggers, rules and policies. A
 * table's partitions are returned only if they are partitioned themselves. */
const struct cat_object *catalog_view_next_attached(const struct catalog_view *v, uint32_t oid,
                                                    uint64_t *at);
/* Stores in *out those of one class, and returns their number. They are sorted by name, which is
 * the order in which triggers fire and rules apply. */
uint32_t catalog_view_list_attached(const struct catalog_view *v, uint32_t class_oid, uint32_t oid,
                                    struct arena *arena, const struct cat_object ***out);
/* Iterates over the objects that have an index, a constraint or a column default with this OID.
 * Only the OIDs of defaults can occur more than once. */
const struct cat_object *catalog_view_next_with_part(const struct catalog_view *v, uint32_t oid,
                                                     uint64_t *at);
/* Iterates over the tables that have a foreign key to the table `oid`. */
const struct cat_object *catalog_view_next_referencing(const struct catalog_view *v, uint32_t oid,
                                                       uint64_t *at);
/* Returns true if the transaction's uncommitted changes include the object `oid`, or an existing
 * object that depends on it. */
bool catalog_view_has_changed(const struct catalog_view *v, uint32_t oid);

/* Immutable data that was computed for one object from one catalog version. It has its own arena,
 * is shared by all threads, and is freed with that version. It may be computed only from the object
 * and its dependants, because a use of it is recorded as a read of those (catalog_reads.h). */
struct catalog_memo {
    struct catalog_memo *next;
    uint32_t oid;
    const void *value;
    struct arena arena;
    uint64_t dependants_hash; /* catalog_memo_add sets it. */
};

/* Returns the data that was cached for the object `oid` in this catalog version, or NULL if there
 * is none. */
const void *catalog_memo_find(struct catalog *c, uint32_t oid);
/* Caches derived data for one object in this catalog version, and takes ownership of `take_memo`.
 * If several threads add an entry for the same object, all the entries stay valid. */
void catalog_memo_add(struct catalog *c, struct catalog_memo *take_memo);

struct catalog_reads;

/* Returns a new reference to a version that equals `c` and records the lookups in it
 * (catalog_reads.h). Only one thread at a time may use that version until the recording ends. */
struct catalog *catalog_recording_begin(struct catalog *c);
/* Ends the recording, releases the reference, and returns the lookups in `arena`. Returns NULL if
 * `arena` is NULL or the record is incomplete. */
const struct catalog_reads *catalog_recording_end(struct catalog *take_recording,
                                                  struct arena *arena);
/* Returns whether all the recorded lookups have the same results in `c`. */
bool catalog_answers_alike(const struct catalog *c, const struct catalog_reads *reads);

#endif
