/* tablet_fit.h: do the tablets of this node's replicas fit what the catalog says of a table? */
#ifndef CAIRN_SERVER_SQL_DDL_ROWS_TABLET_FIT_H
#define CAIRN_SERVER_SQL_DDL_ROWS_TABLET_FIT_H

#include "planner/catalog/catalog.h"
#include "server/sql/session/session.h"
#include "storage/tablet/store.h"

struct tablet_list {
    struct store_group_status *groups; /* local ones */
    size_t n;
};

/* What a tablet that does not fit says about its table. */
enum fit_trust {
    TRUST_NONE,     /* the replica is behind */
    TRUST_FOLLOWER, /* it has all that its leader spoke of last */
    TRUST_LEADER
};

struct tablet_fit {
    bool missing, other;  /* a tablet is not there, or has another version */
    enum fit_trust trust; /* the least among those */
    uint32_t newest;      /* version among the tablets */
};

int tablet_list_read(struct task *task, struct sql_node *node, struct arena *arena,
                     struct tablet_list *out, struct err *err) MUST_CHECK;
struct tablet_fit tablet_fit_of(const struct tablet_list *all, const struct kv_schema *schema);
/* *trust falls to the least among the tablets that do not fit. */
bool tablet_index_fits(const struct tablet_list *all, const struct cat_relation *r,
                       const struct cat_index *x, struct arena *arena, enum fit_trust *trust);
/* With its indexes. */
bool tablet_table_fits(const struct tablet_list *all, const struct cat_relation *r,
                       struct arena *arena, enum fit_trust *trust);

#endif
