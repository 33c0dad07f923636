/* standby_step.h: one step of a standby, which takes it to a later timestamp of the archive.
 *
 *     objects ──> plan ──> load staged tables ──> apply: lock, alter ──> change rows ──> commit
 *     └────────── standby_plan.c ──────────────┘  └──── standby_apply.c: one transaction ──────┘
 *
 * The step's objects keep everything but their storage IDs and groups (standby.md, SB3). After an
 * error, the caller must destroy the step and the struct standby.
 */
#ifndef CAIRN_SERVER_BACKUP_STANDBY_STEP_H
#define CAIRN_SERVER_BACKUP_STANDBY_STEP_H

#include "base/encoding/backup_origin.h"
#include "server/backup/standby_store.h"

struct standby_change {
    uint32_t oid;
    struct cat_object *object; /* It is NULL if the object is dropped. */
};

struct standby_step {
    struct standby *sb;
    hlc_time ts;
    bool is_reload;
    bool has_origins;      /* The archive has the replication origins. */
    bool replaces_origins; /* The step deletes the standby's, and gets all that the archive has. */
    char cluster[33];
    struct backup_origin origin; /* Its lists are in the arena. */
    struct arena arena;
    struct intmap changes; /* It maps OIDs to struct standby_change. */
    struct buf unplaced;   /* The names of tablespaces whose policy this cluster cannot meet. */
    struct intmap written; /* Its keys are this cluster's IDs of the tables that got rows. */
    struct standby_table *loading; /* The table of `writer`. */
    struct kv_stage_writer *writer;
    mono_ns saved_at;
};

/* The shard of a LOAD or CHANGE request. */
struct standby_shard {
    storage_id source;
    uint16_t shard;
    bool is_last;
    struct buf_reader versions;
};

int standby_refuse_request(struct err *err);

/* These functions serve the requests of standby_wire.h that have their names. The caller must
 * destroy *out even if standby_step_begin fails. */
int standby_step_begin(struct standby *sb, struct buf_reader *in, struct buf *answer,
                       struct standby_step **out, struct err *err) MUST_CHECK;
int standby_step_add_objects(struct standby_step *step, struct buf_reader *in,
                             struct err *err) MUST_CHECK;
int standby_step_plan(struct standby_step *step, struct buf_reader *in, struct buf *answer,
                      struct err *err) MUST_CHECK;
int standby_step_load(struct standby_step *step, const struct standby_shard *rows,
                      struct err *err) MUST_CHECK;
int standby_step_apply(struct standby_step *step, struct err *err) MUST_CHECK;
int standby_step_change(struct standby_step *step, const struct standby_shard *rows,
                        struct err *err) MUST_CHECK;
int standby_step_commit(struct standby_step *step, struct err *err) MUST_CHECK;
void standby_step_destroy(struct standby_step *step); /* Accepts NULL. */

/* Iterates over the changes, and returns NULL at the end. *at starts at 0. */
struct standby_change *standby_step_next(const struct standby_step *step, size_t *at);
/* Returns whether the step changes any object but the cluster's settings. */
bool standby_step_changes_objects(const struct standby_step *step);
/* Returns the schemas of the staged tables for which `is_chosen` holds, in the step's arena. */
struct kv_tables standby_step_list_staged(struct standby_step *step,
                                          bool (*is_chosen)(const struct standby_table *));

#endif
