/* backup_store.h: the storage for a backup's numbered files, which is either a directory
 * (backup_dir.c) or an S3-compatible bucket (backup_bucket.c). Both use the same names and
 * contents, so a backup can be copied from one to the other.
 *
 * Invariants:
 * 1. A numbered file is complete and never changes. Readers therefore need no lock, and an
 *    interrupted writer leaves no numbered file behind.
 * 2. A lock admits one writer at a time. It is released when the writer's process ends, or soon
 *    after.
 * 3. A data file (backup_file.h) has a random number from BACKUP_DATA_NUMBER_MIN on, which `list`
 *    ignores. A bucket accepts it without the lock.
 *
 * The operations fail with object_in_use (55006) if another writer holds the lock, with io_error
 * (58030) if the system or the object store reports an error, and with the errors of
 * client/s3/s3.h.
 */
#ifndef CAIRN_CLIENT_BACKUP_STORE_H
#define CAIRN_CLIENT_BACKUP_STORE_H

#include <signal.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#define BACKUP_MISSING UINT64_MAX /* The size reported for a file that does not exist. */
#define BACKUP_DATA_NUMBER_MIN (UINT64_C(1) << 63)
#define BACKUP_DATA_PREFIX "data-"

struct backup_store {
    const struct backup_store_ops *ops;
    const char *place;       /* The directory or URL as the user typed it. */
    size_t read_ahead_bytes; /* The preferred number of bytes to read at once. */
    const char *endpoint;    /* The address of the object store, or NULL for a directory. */
};

struct backup_store_ops {
    /* Sets *highest to the highest file number, or to 0 if there are no files. A directory that
     * does not exist counts as empty. */
    int (*list)(struct backup_store *s, uint64_t *highest, struct err *err);
    /* Gets a file's size, or BACKUP_MISSING. If `fresh` is true, does not use the size cached by
     * `list`. */
    int (*size)(struct backup_store *s, uint64_t number, bool fresh, uint64_t *bytes,
                struct err *err);
    /* Appends `len` bytes from offset `at` of a file to `out`, or fewer if the file ends earlier.
     */
    int (*read)(struct backup_store *s, uint64_t number, uint64_t at, size_t len, struct buf *out,
                struct err *err);

    /* Takes the writer's lock, and creates the directory if necessary. A writer calls this before
     * `list`. */
    int (*lock)(struct backup_store *s, struct err *err);
    int (*check_lock)(struct backup_store *s, bool *is_held, struct err *err);
    /* To write a file, call `begin`, then `append` repeatedly, then `commit`, which makes the file
     * durable and visible. Always call `end` afterward, even after a failure. */
    int (*begin)(struct backup_store *s, uint64_t number, struct err *err);
    int (*append)(struct backup_store *s, const void *data, size_t len, struct err *err);
    int (*commit)(struct backup_store *s, struct err *err);
    void (*end)(struct backup_store *s);

    /* The following four operations exist only in a directory or a bucket, not in a wrapper.
     * `list_folders` appends the names of possible folders and of data files, each with a NUL. */
    int (*list_folders)(struct backup_store *s, struct buf *names, struct err *err);
    /* Appends up to `len` bytes of a small file to `out`. It sets *is_found to false only if the
     * store itself has just said that the file is missing. A gateway without a route, a file system
     * that is not mounted and a cached lookup prove nothing. */
    int (*fetch)(struct backup_store *s, uint64_t number, size_t len, struct buf *out,
                 bool *is_found, struct err *err);
    /* Deletes a numbered file if it exists. The caller holds the lock. */
    int (*remove)(struct backup_store *s, uint64_t number, struct err *err);
    /* Tries to delete what unfinished writers left, and then the folder if it is empty. */
    void (*remove_folder)(struct backup_store *s);

    /* Makes later operations wait for an unavailable store for as long as *stop is 0. NULL for a
     * store that is always available. */
    void (*persist)(struct backup_store *s, const volatile sig_atomic_t *stop);
    void (*close)(struct backup_store *s);
};

/* Opens a store in a directory. The functions that open a store do not copy their string arguments,
 * which must outlive the store. */
struct backup_store *backup_dir_open(const char *path);
struct s3_config;
/* Opens a store in a bucket. `place` is s3://BUCKET[/PREFIX], and `config` supplies all other
 * settings (client/s3/s3.h). */
int backup_bucket_open(const char *place, const struct s3_config *config, struct backup_store **out,
                       struct err *err) MUST_CHECK;
/* Opens a store that consists of one unnamed file in $TMPDIR. It supports `append` and `read`, and
 * ignores file numbers. */
int backup_scratch_open(struct backup_store **out, struct err *err) MUST_CHECK;
/* Returns how many bytes an optional scratch file may take. That is a quarter of the free space in
 * $TMPDIR, or 0 if the directory is unusable or keeps its files in memory. */
uint64_t backup_scratch_find_room(void);

struct backup_store_name {
    char s[32];
};
/* Returns a name such as "0000000001.backup" or "data-8c1f0a5e77d2b340". */
struct backup_store_name backup_store_name_of(uint64_t number);
/* Returns 0 if `name` is not the name of a backup file. */
uint64_t backup_store_number_of(const char *name);
/* Returns 0 if `name` is not the name of a data file. */
uint64_t backup_store_data_number_of(const char *name);
/* Sets and returns an io_error (58030) with the message "could not <verb> <path>" and errno's text.
 */
int backup_fail_system(const char *verb, const char *path, struct err *err);

#endif
