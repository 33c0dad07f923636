/* restore_layout.h: the choices of a restore that must be the same for all its runners.
 *
 * The job's slot 0 has the head, which is saved last. The following slots have the body in pieces.
 *
 *     head     0  u8 format (1)    1  u64 moment    9  u32 pieces
 *     body     0  u64 row ID shift    8  u32 n    12  (u32 saved OID, u32 OID) x n, storage x m
 *     storage  0  u64 saved ID    8  schema (sized), u64 sort version of each key (sized)
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_LAYOUT_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_LAYOUT_H

#include "base/hashmap.h"
#include "server/job/job.h"

struct restore_layout {
    struct arena arena;
    hlc_time moment; /* It is 0 until the layout is saved or loaded. */
    uint64_t row_id_shift;
    struct intmap numbers;  /* The new OIDs (restore_plan_renumber). */
    struct intmap storages; /* The staged tables, by the IDs that they have in the backup. */
};

void restore_layout_init(struct restore_layout *layout, struct mem_account *account);
void restore_layout_done(struct restore_layout *layout);
/* Records a staged table. `index` is the index or primary key that it stores, or NULL. */
void restore_layout_add(struct restore_layout *layout, storage_id saved_id,
                        const struct kv_schema *schema, const struct cat_index *index);
/* Gives a planned table and its indexes their staged tables. An index without one is left with a
 * storage ID of 0. Returns false if the table itself has none. */
bool restore_layout_apply(const struct restore_layout *layout, struct cat_object *table);

/* Appends the body. */
void restore_layout_encode(const struct restore_layout *layout, struct buf *out);
/* Fills an empty layout from a body, which must outlive it. */
int restore_layout_decode(struct buf_reader in, struct restore_layout *layout,
                          struct err *err) MUST_CHECK;
int restore_layout_save(struct task *task, struct job *job, const struct restore_layout *layout,
                        struct err *err) MUST_CHECK;
/* Fills an empty layout. It stays empty if the job has saved none. */
int restore_layout_load(struct task *task, struct job *job, struct restore_layout *layout,
                        struct err *err) MUST_CHECK;

#endif
