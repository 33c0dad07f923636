/* backup_chain.h: a backup is a chain of files in a store. The files are numbered from 1, and each
 * contains the checksum of the previous one.
 *
 * An archive has thousands of files, and an object store needs several requests for each index.
 * The last file of each BACKUP_SUMMARY_FILES therefore repeats the indexes of the others.
 *
 * Invariants:
 * 1. `files` ends before the first file that is missing, has a corrupt index, or belongs to another
 *    backup. Only a verification reads an index that a summary repeats.
 * 2. A writer stops as soon as its lock, the first file or the last file is no longer in the store.
 */
#ifndef CAIRN_CLIENT_BACKUP_CHAIN_H
#define CAIRN_CLIENT_BACKUP_CHAIN_H

#include "base/hashmap.h"
#include "client/backup/backup_file.h"

enum { BACKUP_SUMMARY_FILES = 128 };

struct backup_chain {
    struct backup_store *store;
    struct arena arena;
    struct backup_file **files;
    size_t n_files;
    uint64_t full_bytes;      /* The size of the files of the first round. */
    uint64_t later_run_count; /* The number of runs in all other files. */
    hlc_time gap_ts;          /* The last round that did not continue the one before it. */
    struct buf summary;       /* The summary for the file that is being written. */
    struct intmap shards;     /* Maps each shard to its newest run. */
    struct intmap saved;      /* Maps it to its highest part in the checkpoints at the end. */
    /* If it is not NULL, verification calls it after each block, so that other work can go on. */
    void (*yield)(void *context);
    void *yield_context;
    /* The reason why `files` ends early. Its code is 0 if the chain is complete. */
    struct err broken;
};

/* Loads the indexes of the store's files and takes ownership of the store. A writer must lock the
 * store first. The caller must close the chain even if this function fails. */
int backup_chain_open(struct backup_chain *c, struct backup_store *take_store,
                      struct err *err) MUST_CHECK;
void backup_chain_close(struct backup_chain *c);
/* Loads the next file, which another process has written. */
int backup_chain_extend(struct backup_chain *c, struct err *err) MUST_CHECK;
/* Fails if the chain is broken, or if a data file is missing or too short. Opening a chain ignores
 * its data files, so that the loss of one leaves the other tables restorable. */
int backup_chain_check_files(const struct backup_chain *c, struct err *err) MUST_CHECK;

/* Returns the last file that is not a checkpoint, or NULL. */
const struct backup_file *backup_chain_last(const struct backup_chain *c);
/* Returns the shard's newest run in the files up to and including `last`, or NULL if the backup
 * does not have the shard's rows. */
const struct backup_run *backup_chain_run(const struct backup_chain *c,
                                          const struct backup_file *last, uint64_t storage,
                                          uint16_t shard);
/* Returns the run that starts like `part` in the checkpoints at the end of the chain, or NULL. */
const struct backup_run *backup_chain_saved_run(const struct backup_chain *c, uint64_t storage,
                                                uint16_t shard, const struct backup_part *part);

/* Returns whether an archive has so many runs that a new full backup is worth its cost. */
bool backup_chain_is_fragmented(const struct backup_chain *c);

/* These functions add a file. backup_chain_begin opens it for writing, and backup_chain_commit
 * makes it part of the chain. backup_chain_end must be called afterward, even after a failure. */
int backup_chain_begin(struct backup_chain *c, struct backup_file *file,
                       struct err *err) MUST_CHECK;
int backup_chain_commit(struct backup_chain *c, struct err *err) MUST_CHECK;
void backup_chain_end(struct backup_chain *c);

#endif
