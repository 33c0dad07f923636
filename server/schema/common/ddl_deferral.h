/* ddl_deferral.h: lets ALTER TABLE change only the catalog, and records the work on rows that it
 * leaves to an online rewrite (online-rewrites.md).
 *
 * Code that ALTER TABLE reaches asks one of these functions before it reads rows or changes a
 * physical table, and skips that work if the answer is true. The physical schemas of such a table
 * are not valid until the rewrite replaces them. Without d->deferral, every answer is false.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_DEFERRAL_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_DEFERRAL_H

#include "server/schema/common/ddl_int.h"

/* Distinct OIDs in the order in which they were added. */
struct ddl_oids {
    uint32_t *items;
    uint32_t count;
};

bool ddl_oids_has(const struct ddl_oids *oids, uint32_t oid);
void ddl_oids_add(struct ddl_oids *oids, uint32_t oid, struct arena *arena);

struct deferred_value {
    struct deferred_value *next;
    uint32_t table_oid;
    int32_t attnum;
    const char *sql; /* As in struct conversion. */
};

enum deferral_mode {
    DEFERRAL_DRY_RUN, /* All work is deferred, and no lock blocks writers. It is rolled back. */
    DEFERRAL_SWITCH,  /* The work on `tables` has been done. */
    DEFERRAL_DIRECT,  /* Only foreign keys are deferred, to the end of the statement. */
};

struct ddl_deferral {
    enum deferral_mode mode;
    const char *refusal; /* If not NULL, the first rewrite reports it as the reason for its lock. */
    bool has_rewrite;
    struct ddl_oids tables;       /* Their rows must be converted, indexed or checked. */
    struct ddl_oids foreign_keys; /* These constraints must be validated. */
    struct ddl_oids weak_locks;   /* These objects get a weaker lock than is requested. */
    struct ddl_oids sequences;    /* The switch gives new sequences the OIDs of the dry run. */
    uint32_t sequence_count;      /* The number of sequences that this run has created. */
    struct deferred_value *values;
};

/* Returns whether to leave the physical tables of `table` and its indexes alone. */
bool ddl_defers_storage(const struct ddl *d, const struct cat_object *table);
/* Drops the physical table of a secondary index, unless that is left to the rewrite. */
MUST_CHECK int ddl_drop_index_storage(struct ddl *d, const struct cat_object *table,
                                      const struct cat_index *index, struct err *err);
/* Returns whether to skip an index build or a check of the table's rows. */
bool ddl_defer_scan(struct ddl *d, const struct cat_object *table);
/* Returns whether to skip a rewrite that gives `count` columns new values. */
bool ddl_defer_rewrite(struct ddl *d, const struct cat_object *table,
                       const struct ddl_value *values, uint32_t count);
/* Returns whether to skip the validation of a foreign key. */
bool ddl_defer_foreign_key(struct ddl *d, const struct cat_constraint *key);
/* Returns the lock to take on the object in place of `mode`. */
enum kv_table_lock ddl_deferral_lock_mode(struct ddl *d, uint32_t oid, enum kv_table_lock mode);
/* Returns the OID for a new sequence of a column, which is `fresh` except in the switch. */
uint32_t ddl_deferral_sequence_oid(struct ddl *d, uint32_t fresh);

#endif
