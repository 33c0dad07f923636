/* backup_store.h: where the numbered files of a backup lie: a directory (backup_dir.c) or a bucket
 * of an S3-compatible store (backup_bucket.c). Both hold the same names and bytes, so a backup may
 * be copied from one to the other.
 *
 * Invariants
 * 1. A file that has a number is whole and never changes. So readers need no lock, and an
 *    interrupted writer leaves nothing that counts.
 * 2. One writer at a time, by a lock that ends with its process or soon after.
 *
 * Fails: 55006 another writer, 58030 what the system or the store refuses, and as client/s3/s3.h.
 */
#ifndef CAIRN_CLIENT_BACKUP_STORE_H
#define CAIRN_CLIENT_BACKUP_STORE_H

#include <signal.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#define BACKUP_MISSING UINT64_MAX /* the size of a file that is not there */

struct backup_store {
    const struct backup_store_ops *ops;
    const char *place;       /* as it was typed */
    size_t read_ahead_bytes; /* so much is better read at once */
};

struct backup_store_ops {
    /* The highest number; 0: none. A directory that is not there has no files. */
    int (*list)(struct backup_store *s, uint64_t *highest, struct err *err);
    /* fresh: not as `list` has seen it. */
    int (*size)(struct backup_store *s, uint64_t number, bool fresh, uint64_t *bytes,
                struct err *err);
    /* Appends to `out`; fewer bytes where the file ends. */
    int (*read)(struct backup_store *s, uint64_t number, uint64_t at, size_t len, struct buf *out,
                struct err *err);

    /* For a writer, before `list`. Makes a directory. */
    int (*lock)(struct backup_store *s, struct err *err);
    int (*check_lock)(struct backup_store *s, bool *is_held, struct err *err);
    /* A new file: begin, append..., commit makes it durable and count; end follows in any case. */
    int (*begin)(struct backup_store *s, uint64_t number, struct err *err);
    int (*append)(struct backup_store *s, const void *data, size_t len, struct err *err);
    int (*commit)(struct backup_store *s, struct err *err);
    void (*end)(struct backup_store *s);

    /* From now on a store that is out is waited for while *stop is 0. NULL: it never is. */
    void (*persist)(struct backup_store *s, const volatile sig_atomic_t *stop);
    void (*close)(struct backup_store *s);
};

/* Texts are borrowed. */
struct backup_store *backup_dir_open(const char *path);
/* place: s3://BUCKET[/PREFIX]. `config` has everything but the bucket (client/s3/s3.h). */
struct s3_config;
int backup_bucket_open(const char *place, const struct s3_config *config, struct backup_store **out,
                       struct err *err) MUST_CHECK;
/* One file without a name in $TMPDIR, which is appended to and read, whatever the number. */
int backup_scratch_open(struct backup_store **out, struct err *err) MUST_CHECK;

struct backup_store_name {
    char s[32];
};
struct backup_store_name backup_store_name_of(uint64_t number); /* 0000000001.backup */
uint64_t backup_store_number_of(const char *name);              /* 0: it is no such name */
/* 58030 "could not <verb> <path>" with errno's text. */
int backup_fail_system(const char *verb, const char *path, struct err *err);

#endif
