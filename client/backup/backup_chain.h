/* backup_chain.h: a backup: the files of a store, numbered from 1, each with the sum of the one
 * before.
 *
 * Invariants
 * 1. `files` ends before the first that is missing, damaged in its index, or another backup's.
 * 2. A writer stops once its lock, its first file or its last is no longer in the store.
 */
#ifndef CAIRN_CLIENT_BACKUP_CHAIN_H
#define CAIRN_CLIENT_BACKUP_CHAIN_H

#include "base/hashmap.h"
#include "client/backup/backup_file.h"

struct backup_chain {
    struct backup_store *store;
    struct arena arena;
    struct backup_file **files;
    size_t n_files;
    struct intmap shards; /* the newest run of each */
    struct err broken;    /* why `files` ends early; code 0: it does not */
};

/* To be closed whatever it returns. A writer has locked the store. */
int backup_chain_open(struct backup_chain *c, struct backup_store *take_store,
                      struct err *err) MUST_CHECK;
void backup_chain_close(struct backup_chain *c);

const struct backup_file *backup_chain_last(const struct backup_chain *c); /* NULL: none */
/* A shard's newest run in the files up to `last`. NULL: the backup does not have its rows. */
const struct backup_run *backup_chain_run(const struct backup_chain *c,
                                          const struct backup_file *last, uint64_t storage,
                                          uint16_t shard);

/* The next file: begin opens it for a writer, commit makes it count, end follows in any case. */
int backup_chain_begin(struct backup_chain *c, struct backup_file *file,
                       struct err *err) MUST_CHECK;
int backup_chain_commit(struct backup_chain *c, struct err *err) MUST_CHECK;
void backup_chain_end(struct backup_chain *c);

#endif
