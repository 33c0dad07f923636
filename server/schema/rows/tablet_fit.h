/* tablet_fit.h: checks whether the tablets in this node's replicas match the catalog's definition
 * of a table. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_TABLET_FIT_H
#define CAIRN_SERVER_SCHEMA_ROWS_TABLET_FIT_H

#include "planner/catalog/catalog.h"
#include "server/session/session.h"
#include "storage/tablet/store.h"

struct tablet_list {
    /* The status of each Raft group that has a replica on this node. */
    struct store_group_status *groups;
    size_t n;
};

/* How reliably a mismatching tablet shows a real problem with its table. This depends on how
 * current the tablet's replica is. */
enum fit_trust {
    TRUST_NONE, /* The replica is lagging, so the mismatch may be temporary. */
    /* The replica is a follower that has everything that its leader last announced. */
    TRUST_FOLLOWER,
    TRUST_LEADER
};

struct tablet_fit {
    /* `missing` means that a tablet does not exist, and `other` that one has a different schema
     * version. */
    bool missing, other;
    enum fit_trust trust; /* How current the least current replica with a mismatching tablet is. */
    uint32_t newest;      /* The highest schema version in the catalog or in any of the tablets. */
};

/* Reads the status of this node's replicas and their tablets into `arena`. */
int tablet_list_read(struct task *task, struct sql_node *node, struct arena *arena,
                     struct tablet_list *out, struct err *err) MUST_CHECK;
/* Compares the local tablets of one physical table with its `schema` in the catalog. */
struct tablet_fit tablet_fit_of(const struct tablet_list *all, const struct kv_schema *schema);
/* Returns whether the local tablets and the key of index `x` match the catalog. If a tablet does
 * not match, lowers *trust to the level that says how current that tablet's replica is. */
bool tablet_index_fits(const struct tablet_list *all, const struct cat_relation *r,
                       const struct cat_index *x, struct arena *arena, enum fit_trust *trust);
/* Returns whether the local tablets of the table `r` and of all its indexes match the catalog. Sets
 * *trust to say how current the least current replica with a mismatching tablet is. */
bool tablet_table_fits(const struct tablet_list *all, const struct cat_relation *r,
                       struct arena *arena, enum fit_trust *trust);

#endif
