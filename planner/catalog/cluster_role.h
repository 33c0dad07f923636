/* cluster_role.h: whether the cluster is a primary, a standby or a demoted primary.
 *
 *     primary ── demote ──> demoted ── hand over ──> demoted, replaced ── follow ──> standby
 *        ^────── undo ────────┘                                                        │
 *        └──────────────────────────── promote, generation + 1 ────────────────────────┘
 *
 * The role is stored as hidden cluster settings (cluster_setting.h), one for each field. It thus
 * changes in the same transaction as the rest of the catalog, and every node knows it before that
 * transaction is acknowledged. A cluster without these settings is a primary of generation 1.
 */
#ifndef CAIRN_PLANNER_CATALOG_CLUSTER_ROLE_H
#define CAIRN_PLANNER_CATALOG_CLUSTER_ROLE_H

#include "planner/catalog/catalog.h"

/* The numbers are stored. */
enum cluster_role_kind { CLUSTER_PRIMARY, CLUSTER_STANDBY, CLUSTER_DEMOTED };

/* No text is NULL after a read. A NULL text is stored as an empty one. */
struct cluster_role {
    enum cluster_role_kind kind;
    uint64_t generation; /* It rises with every promotion. A standby has that of its primary. */
    const char *history; /* Use cluster_role_history to read it. */
    bool is_detached;    /* The last promotion has begun a new history, and writes no marker. */

    /* These describe a standby. */
    hlc_time applied_ts; /* The primary's time that the data shows, or 0 before the first load. */
    uint64_t delay_s;
    /* The primary's LSN that the data includes, or 0 if the archive has none. */
    uint64_t applied_lsn;
    uint64_t epoch;       /* It rises with each follower process, and fences the earlier ones. */
    const char *source;   /* The place of the archive. */
    const char *access;   /* The full declaration of the source, with its key and endpoint. */
    const char *origin;   /* The primary's cluster ID. */
    const char *error;    /* Why the follower cannot continue. */
    const char *progress; /* What a long step is doing. */
    const char *note;     /* A warning that does not stop the follower. */
    const char *applied_source; /* The source of the last step. */
    hlc_time primary_ts;        /* Use cluster_role_primary_ts to read it. */
    bool is_source_standby;     /* The archive is written by another standby. */
    bool is_source_final;       /* The source has been replaced, and all its writes are applied. */
    bool may_replace;           /* The next load may belong to another history. */

    /* These describe a demoted cluster. */
    hlc_time final_ts; /* No acknowledged write is later, or 0 while commits may be under way. */
    bool is_replaced;  /* A standby may have been promoted, so the demotion cannot be undone. */
    /* The ID of the one standby that a switchover may promote. It has every write. In a standby,
     * it is the cluster whose marker the source has not followed. */
    const char *successor;
};

/* Reads the role from the object OID_CLUSTER, which may be NULL. The texts belong to the object. */
void cluster_role_of(const struct cat_object *cluster, struct cluster_role *out);
/* Reads the committed role. The texts belong to the catalog, which may be NULL. */
void cluster_role_read(const struct catalog *catalog, struct cluster_role *out);
/* Replaces the role in a new version of the object OID_CLUSTER, and copies the texts. */
void cluster_role_store(struct cat_object *cluster, const struct cluster_role *role);
/* Returns whether a cluster setting is part of the role. No other cluster may get a copy of it. */
bool cluster_role_owns_setting(const char *name);
/* Returns whether a standby has its own value of a cluster setting, and ignores the primary's. */
bool cluster_role_keeps_setting(const char *name);
/* Returns the name of the history that the data belong to, which promotions keep. It is "" for a
 * standby without data. `cluster` is the ID of the cluster that has the role. */
const char *cluster_role_history(const struct cluster_role *role, const char *cluster);
/* Returns the time up to which a standby has the commits of a primary. */
hlc_time cluster_role_primary_ts(const struct cluster_role *role);
/* Returns "primary", "standby" or "demoted". */
const char *cluster_role_name(enum cluster_role_kind kind);

#endif
