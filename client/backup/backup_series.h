/* backup_series.h: the destination of scheduled backups, which has one folder for each chain.
 *
 * A folder is named like 20261227T020000Z-1a2b3c4d, after the time of its creation in UTC and the
 * start of the cluster ID. Each chain begins with a full backup, and depends on no other chain.
 * Anything with another name is ignored.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_SERIES_H
#define CAIRN_CLIENT_BACKUP_BACKUP_SERIES_H

#include "base/crypto/aead.h"
#include "client/backup/backup_chain.h"
#include "client/s3/s3.h"

/* What is needed to open a backup, apart from its place. */
struct backup_access {
    struct s3_config s3;
    const struct operator_keys *keys; /* NULL if the backup is not encrypted. */
};

struct backup_folder {
    const char *place;
    uint64_t created_s;
    char cluster[9];
};

struct backup_series {
    const char *place;
    const struct backup_access *access;
    struct backup_store *root;
    struct backup_folder *folders; /* The oldest comes first. */
    size_t count;
    struct arena arena;
    /* If it is not NULL, verification and deletion call it often, so that other work can go on. */
    void (*yield)(void *context);
    void *yield_context;
};

bool backup_place_is_bucket(const char *place);
int backup_place_open(const char *place, const struct backup_access *access,
                      struct backup_store **out, struct err *err) MUST_CHECK;
/* Takes the writer's lock, and waits up to `wait_us` for another writer to release it. */
int backup_place_lock(struct backup_store *store, uint64_t wait_us, struct err *err) MUST_CHECK;

/* The caller must close the series even if this function fails. */
int backup_series_open(struct backup_series *s, const char *place,
                       const struct backup_access *access, struct err *err) MUST_CHECK;
void backup_series_close(struct backup_series *s);
/* Finds the folders. A writer locks s->root first. */
int backup_series_list(struct backup_series *s, struct err *err) MUST_CHECK;
/* Empties the list, so that it can be read again. */
void backup_series_forget(struct backup_series *s);
/* Names a new folder, which sorts after all others even if the clock has gone back. */
void backup_series_add(struct backup_series *s, uint64_t now_s, const char *cluster);
/* Opens a folder's chain for reading. The caller closes the chain if this function succeeds. */
int backup_series_read(const struct backup_series *s, size_t index, struct backup_chain *out,
                       struct err *err) MUST_CHECK;
/* Finds the folder from which to restore `as_of`, or the latest point in time if that is 0. In the
 * latter case it passes over unfinished chains, but never over corrupt ones. Requires a folder. */
int backup_series_find(const struct backup_series *s, hlc_time as_of, size_t *index,
                       struct err *err) MUST_CHECK;
/* Deletes a folder's files from the last to the first, so that what remains is always a backup. */
int backup_series_delete(const struct backup_series *s, size_t index, struct err *err) MUST_CHECK;
/* Returns the chain's first point in time that can be restored completely, or 0. */
hlc_time backup_first_point(const struct backup_chain *chain);

#endif
