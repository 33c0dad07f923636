/* lsm_adopt.h: gives a tree the versions of key spans, by naming another tree's files (ranges.md,
 * N8).
 *
 * Foreign keys in either tree may have outdated versions. The adopting tree is therefore first
 * trimmed of the arriving keys, and an offered file that also has keys which the tree keeps is
 * copied without them. All other files are shared. No tree names a file twice, because only files
 * with arriving keys are taken.
 *
 * The versions that are in no offered file go to the memtable, and the manifest learns of the files
 * with the next flush (lsm_pending.h). Between trimmed trees, an adoption therefore writes nothing
 * to disk, and succeeds on a full one.
 */
#ifndef CAIRN_STORAGE_LSM_TRANSFER_LSM_ADOPT_H
#define CAIRN_STORAGE_LSM_TRANSFER_LSM_ADOPT_H

#include "storage/lsm/lsm_spans.h"
#include "storage/lsm/tombstone_log.h"

/* All versions of some keys, as pinned files (manifest_pin.h) and as rows. Any core may use an
 * offer. */
struct lsm_offer {
    struct lsm_node *node;
    const struct manifest_file *files; /* They are borrowed, and list the newest run first. */
    size_t file_count;
    struct tombstone_log tombstones;
    /* The caller may lend the output of lsm_history_read_spans here. It must have the newest
     * versions of each of its keys. */
    struct buf_reader rows;
};

/* Offers the listed files of a snapshot of the tree `id`. Returns false, and leaves nothing to end,
 * if the tree has given up one of them since. */
bool lsm_offer_init(struct lsm_offer *offer, struct lsm_snapshot *snapshot, struct tablet_id id,
                    struct lsm_spans spans, hlc_time now) MUST_CHECK;
/* Offers files that have arrived from another node, and may lack tombstones up to `now`. */
void lsm_offer_init_received(struct lsm_offer *offer, struct lsm_node *node,
                             const struct manifest_file *files, size_t file_count, hlc_time now);
/* Deletes the files that no tree names. */
void lsm_offer_done(struct lsm_offer *offer);
/* Decodes the next version of an offer's rows, which borrows the input. Returns false if it is
 * malformed or outside the spans. */
bool lsm_offer_take_row(struct buf_reader *in, struct lsm_spans arriving,
                        struct lsm_write *out) MUST_CHECK;

struct lsm_adoption {
    struct lsm_spans arriving;
    struct lsm_spans kept;          /* The keys that the tree has kept so far. */
    uint64_t previous_index, index; /* The last applied log entry, and the adopting one. */
};

/* Outdates a running repair, before the adoption in the entry `index`. */
void lsm_adopt_begin(struct lsm *lsm, uint64_t index);
/* Adds the arriving keys, and starts their flush. The tree must not be written, dropped or closed
 * meanwhile. After an error, the kept keys are unchanged, and the call can be repeated unless the
 * store has failed. */
int lsm_adopt(struct task *task, struct lsm *lsm, const struct lsm_adoption *adoption,
              const struct lsm_offer *offer, struct err *err) MUST_CHECK;
/* Takes a snapshot for which lsm_snapshot_files lists only the files that the manifest has, and
 * sets *flushed to the log entry up to which they are complete. */
struct lsm_snapshot *lsm_adopt_take_durable(struct lsm *lsm, uint64_t *flushed);

#endif
