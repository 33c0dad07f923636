/* store_reencrypt.c: re-encryption of a store after a key rotation. */
#include "storage/tablet/store_reencrypt.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/crypto/encrypted_file.h"
#include "base/crypto/keyring.h"
#include "storage/lsm/transfer/lsm_reencrypt.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/snapshot_inbox.h"

enum { PATH_BYTES = 600, POLL_INTERVAL_NS = 500000000, REPAIR_POLLS_MAX = 60 };

static int count_folder(struct task *task, struct store *store, const char *name, uint32_t current,
                        struct store_file_keys *out, struct err *err)
{
    char folder[PATH_BYTES / 2], path[PATH_BYTES];
    struct fs_entry *entries = NULL;
    enum fs_result result;
    size_t n = 0;
    store_dir_path(store->dir, name, folder, sizeof folder);
    int rc = fs_list(task, folder, &result, &entries, &n, err);
    for (size_t i = 0; !rc && i < n; i++) {
        /* A read error is ignored here, because the repair of the corrupt file reports it. */
        struct err unread;
        uint32_t number = 0;
        if (!entries[i].size_bytes)
            continue; /* Skip a file that has just been created and is still empty. */
        snprintf(path, sizeof path, "%s/%s", folder, entries[i].name);
        bool is_unread = encrypted_file_key(task, path, &result, &number, &unread) != 0;
        if (is_unread || result == FS_OK) {
            out->files++;
            out->unread += is_unread;
            out->plain += !is_unread && !number;
            out->older += number && number < current;
        }
        rc = task_check(task, err);
    }
    free(entries);
    return rc;
}

static int count_below(struct task *task, struct store *store, uint32_t key_number,
                       struct store_file_keys *out, struct err *err)
{
    *out = (struct store_file_keys){0};
    int rc = count_folder(task, store, "sst", key_number, out, err);
    return rc ? rc : count_folder(task, store, "state", key_number, out, err);
}

int store_count_keys(struct task *task, struct store *store, struct store_file_keys *out,
                     struct err *err)
{
    return count_below(task, store, keyring_current(keyring_of(store->env)), out, err);
}

struct reencryption {
    struct store *store;
    uint32_t key_number;
    struct err failure; /* The first error. The remaining files are still processed. */
};

static void reencrypt_tablet(struct task *task, struct lsm_snapshot *tablet, void *arg)
{
    struct reencryption *r = arg;
    struct err err;
    if (lsm_reencrypt_files(task, r->store->lsm, tablet, r->key_number, &err) && !r->failure.code)
        r->failure = err;
}

/* Syncs the store's directories, so that a crash cannot bring back a file that was replaced or
 * removed. */
static int sync_directories(struct task *task, struct store *store, struct err *err)
{
    static const char *const names[] = {"sst", "state", "manifest", "log"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char folder[PATH_BYTES];
        store_dir_path(store->dir, names[i], folder, sizeof folder);
        if (fs_sync_dir(task, folder, err))
            return err->code;
    }
    return 0;
}

int store_reencrypt(struct task *task, struct store *store, uint32_t key_number, struct err *err)
{
    struct reencryption r = {.store = store, .key_number = key_number};
    if (wal_renew(task, store->wal, err) ||
        lsm_reencrypt_manifest(task, store->lsm, key_number, err))
        return err->code;
    for (uint32_t failures = 0;; err_clear(&r.failure)) {
        struct store_file_keys keys;
        snapshot_inbox_sweep(task, store->copies.inbox,
                             true); /* Kept files are not re-encrypted. */
        store_visit_tablets(task, store, reencrypt_tablet, &r);
        lsm_reencrypt_finish(task, store->lsm);
        if (r.failure.code &&
            (!lsm_is_unreadable(r.failure.code) || ++failures > REPAIR_POLLS_MAX)) {
            *err = r.failure;
            return err->code;
        }
        if (count_below(task, store, key_number, &keys, err))
            return err->code;
        if (!r.failure.code && !keys.plain && !keys.older && wal_is_renewed(store->wal))
            return sync_directories(task, store, err);
        if (task_sleep(task, POLL_INTERVAL_NS, err))
            return err->code;
    }
}
