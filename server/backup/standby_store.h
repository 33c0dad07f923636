/* standby_store.h: what a standby stores about following, and the follower's transactions.
 *
 * The rows are in JOB_SECTION_STANDBY of the table of jobs, which backups leave out. What every
 * node must know is in cluster_role.h instead. Numbers are varints.
 *
 *     ID        slot
 *     0         0             head    := format (1), epoch, stage, closing, steps, position, goal,
 *                                        origin (sized), prepared (sized)
 *     0         1             hurry   := number, until, since, expiry in microseconds [, aim]
 *     0         2             answer  := number, error (sized)
 *     1         tablespace << 32 | the primary's group        the group of this cluster
 *     storage   0, 1 if staged        table   := state, tablespace, loaded shards, schema (sized)
 *
 * `storage` is the primary's ID. Every transaction that changes the head, a group or a table locks
 * the head and checks its epoch, so the current follower's copy in memory is exact (SB1).
 */
#ifndef CAIRN_SERVER_BACKUP_STANDBY_STORE_H
#define CAIRN_SERVER_BACKUP_STANDBY_STORE_H

#include "base/hashmap.h"
#include "planner/catalog/cluster_role.h"
#include "server/job/job_store.h"
#include "server/schema/common/ddl_int.h"
#include "storage/kv_stage.h"

enum standby_slot { STANDBY_SLOT_HEAD, STANDBY_SLOT_HURRY, STANDBY_SLOT_ANSWER };

struct standby_head {
    uint64_t epoch;   /* It rises with each claim, change of the source, and promotion. */
    uint64_t stage;   /* The job ID under which tablets are staged, or 0. */
    uint64_t closing; /* An earlier stage whose tablets may still exist, or 0. */
    uint64_t step_count;
    hlc_time position, goal; /* These and the next fields are explained in standby_wire.h. */
    char origin[33];         /* The ID of the primary, or "" if any is accepted. */
    struct buf prepared;
};

/* The numbers are stored. */
enum standby_table_state {
    STANDBY_LOADING, /* It is staged, and its first shards have the rows as of the goal. */
    STANDBY_STAGED,  /* It has the rows as of the position, and some changes up to the goal. */
    STANDBY_LIVE,    /* It is in the catalog. */
};

/* This cluster's copy of one physical table of the primary. */
struct standby_table {
    storage_id source;
    enum standby_table_state state;
    uint32_t tablespace;
    uint16_t loaded_shard_count;
    struct kv_schema *schema; /* It has this cluster's IDs and groups. */
    struct arena arena;
    /* The remaining fields belong to the current step. */
    bool is_unsaved, is_wanted, is_adopted, is_rewritten;
    struct kv_schema *next_schema; /* The schema after the step, if the table's object changes. */
};

struct standby {
    struct task *task;
    struct session *s;
    struct standby_head head;
    struct intmap live, staged; /* They map the primary's IDs to struct standby_table. */
    struct intmap groups;       /* It maps the slot of a group's row to a u32. */
    struct arena arena;
    uint32_t round;
    struct ddl d; /* Its `s` is NULL outside a transaction. */
    struct arena ddl_arena;
};

void standby_init(struct standby *sb, struct task *task, struct session *s);
/* The end of the statement rolls an open transaction back. */
void standby_done(struct standby *sb);

static inline struct job_key standby_key(enum standby_slot slot)
{
    return (struct job_key){JOB_SECTION_STANDBY, 0, slot};
}

/* The decoders fail with data_corrupted (XX001). An empty value is a head of zeros. */
int standby_head_decode(struct buf_reader in, struct standby_head *head,
                        struct err *err) MUST_CHECK;
void standby_head_encode(const struct standby_head *head, struct buf *out);
int standby_table_decode(struct buf_reader in, struct standby_table *table,
                         struct err *err) MUST_CHECK;
void standby_table_encode(const struct standby_table *table, struct buf *out);
struct standby_table *standby_table_create(storage_id source, struct mem_account *account);
void standby_table_destroy(struct standby_table *table); /* Accepts NULL. */
/* Iterates over a map of tables, and returns NULL at the end. *at starts at 0. */
struct standby_table *standby_next_table(const struct intmap *tables, size_t *at);

/* ---- transactions ---- */

/* Begins a transaction of the session that may write although the cluster is no primary. */
int standby_begin(struct standby *sb, struct err *err) MUST_CHECK;
/* Locks the head, reads it, and raises its epoch. Earlier followers then cannot commit. */
int standby_take_over(struct standby *sb, struct err *err) MUST_CHECK;
/* Locks the head. Fails with serialization_failure (40001) if its epoch has changed. */
int standby_fence(struct standby *sb, struct err *err) MUST_CHECK;
/* Stores the head, which must be locked, and the tables that are unsaved. It then commits. */
int standby_commit(struct standby *sb, struct err *err) MUST_CHECK;

/* Writes a row in the transaction, or deletes it if `value` is NULL. */
int standby_put(struct standby *sb, struct job_key key, const struct buf *value,
                struct err *err) MUST_CHECK;
/* Deletes a table's row, and removes the table from its map. The caller destroys the table. */
int standby_remove_table(struct standby *sb, const struct standby_table *table,
                         struct err *err) MUST_CHECK;
/* Deletes the rows of a section whose ID is at least `first_id`. */
int standby_clear_section(struct standby *sb, enum job_section section, uint64_t first_id,
                          struct err *err) MUST_CHECK;
/* Reads the tables and the groups. */
int standby_load(struct standby *sb, struct err *err) MUST_CHECK;

/* ---- placement ---- */

/* Finds this cluster's group for a group of the primary, and stores a new choice in the
 * transaction. Tablets that share a group there share one here, so co-location is kept. */
int standby_map_group(struct standby *sb, uint32_t tablespace, uint32_t source_group,
                      uint32_t *group, struct err *err) MUST_CHECK;
/* Returns the tablespace in which the primary's group was last seen, or 0. */
uint32_t standby_guess_tablespace(const struct standby *sb, uint32_t source_group);

struct kv_stage standby_stage(const struct standby *sb);
/* Drops the tablets of head.closing. It runs outside a transaction. */
int standby_close_stage(struct standby *sb, struct err *err) MUST_CHECK;
/* Gives up all staged tables and the goal, in a transaction of its own. */
int standby_discard_staged(struct standby *sb, struct err *err) MUST_CHECK;

#endif
