/* backup_series.c: opens backups by their place, and lists and deletes the chains of a series. */
#include "client/backup/backup_series.h"

#include <stdlib.h>
#include <time.h>

#include "base/mem.h"
#include "client/backup/backup_encrypted.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_partial.h"
#include "client/backup/backup_text.h"

#define TIME_FORMAT "%Y%m%dT%H%M%SZ-"

enum { TIME_BYTES = 17, CLUSTER_BYTES = 8, LOCK_RETRY_US = 500000 };

bool backup_place_is_bucket(const char *place)
{
    return strncmp(place, "s3://", 5) == 0;
}

static int open_plain(const char *place, const struct backup_access *access,
                      struct backup_store **out, struct err *err)
{
    if (backup_place_is_bucket(place))
        return backup_bucket_open(place, &access->s3, out, err);
    if (strstr(place, "://")) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "backup location %.200s is not supported", place);
        err_hint(err, "Most object stores also support the S3 protocol. Use s3://BUCKET/PREFIX "
                      "--endpoint URL.");
        return ERR_FEATURE_NOT_SUPPORTED;
    }
    *out = backup_dir_open(place);
    return 0;
}

int backup_place_open(const char *place, const struct backup_access *access,
                      struct backup_store **out, struct err *err)
{
    int rc = open_plain(place, access, out, err);
    if (!rc && access->keys)
        *out = backup_encrypted_open(*out, access->keys);
    return rc;
}

int backup_place_lock(struct backup_store *store, uint64_t wait_us, struct err *err)
{
    uint64_t until_us = backup_clock_us() + wait_us, shown_us = 0;
    int rc;
    while ((rc = store->ops->lock(store, err)) == ERR_OBJECT_IN_USE &&
           backup_clock_us() < until_us) {
        backup_progress(&shown_us, "waiting: %s", err->message);
        err_clear(err);
        backup_sleep_us(LOCK_RETRY_US);
    }
    return rc;
}

int backup_series_open(struct backup_series *s, const char *place,
                       const struct backup_access *access, struct err *err)
{
    *s = (struct backup_series){.place = place, .access = access};
    arena_init(&s->arena, NULL);
    return open_plain(place, access, &s->root, err);
}

void backup_series_close(struct backup_series *s)
{
    if (s->root)
        s->root->ops->close(s->root);
    free(s->folders);
    arena_done(&s->arena);
}

/* Adds a folder to the list if its name is that of a chain. */
static void take_folder(struct backup_series *s, const char *name)
{
    struct tm calendar = {0};
    const char *cluster = strptime(name, TIME_FORMAT, &calendar);
    if (!cluster || cluster - name != TIME_BYTES ||
        strspn(cluster, "0123456789abcdef") != CLUSTER_BYTES || cluster[CLUSTER_BYTES])
        return;
    int len = (int)strlen(s->place);
    while (len && s->place[len - 1] == '/')
        len--;
    s->folders = mem_resize(s->folders, (s->count + 1) * sizeof *s->folders);
    struct backup_folder *folder = &s->folders[s->count++];
    folder->place = arena_printf(&s->arena, "%.*s/%s", len, s->place, name);
    folder->created_s = (uint64_t)timegm(&calendar);
    memcpy(folder->cluster, cluster, sizeof folder->cluster);
}

static int compare_folders(const void *a, const void *b)
{
    return strcmp(((const struct backup_folder *)a)->place,
                  ((const struct backup_folder *)b)->place);
}

int backup_series_list(struct backup_series *s, struct err *err)
{
    struct buf names = {0};
    int rc = s->root->ops->list_folders(s->root, &names, err);
    const char *text = buf_text(&names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(text + at) + 1)
        take_folder(s, text + at);
    if (s->count)
        qsort(s->folders, s->count, sizeof *s->folders, compare_folders);
    buf_done(&names);
    return rc;
}

void backup_series_forget(struct backup_series *s)
{
    s->count = 0;
    arena_done(&s->arena);
    arena_init(&s->arena, NULL);
}

void backup_series_add(struct backup_series *s, uint64_t now_s, const char *cluster)
{
    uint64_t newest_s = s->count ? s->folders[s->count - 1].created_s : 0;
    time_t created = (time_t)(now_s > newest_s ? now_s : newest_s + 1);
    struct tm calendar;
    char text[64];
    strftime(text, sizeof text, TIME_FORMAT, gmtime_r(&created, &calendar));
    take_folder(s, arena_printf(&s->arena, "%s%.8s", text, cluster));
}

int backup_series_read(const struct backup_series *s, size_t index, struct backup_chain *out,
                       struct err *err)
{
    struct backup_store *store;
    int rc = backup_place_open(s->folders[index].place, s->access, &store, err);
    if (rc)
        return rc;
    rc = backup_chain_open(out, store, err);
    out->yield = s->yield;
    out->yield_context = s->yield_context;
    if (rc)
        backup_chain_close(out);
    return rc;
}

hlc_time backup_first_point(const struct backup_chain *chain)
{
    for (size_t i = 0; i < chain->n_files; i++)
        if (chain->files[i]->from && backup_is_whole(chain->files[i]))
            return chain->files[i]->from;
    return 0;
}

/* Returns true if the chain at `index` is intact and ends after `ts`. */
static bool ends_after(const struct backup_series *s, size_t index, hlc_time ts)
{
    struct backup_chain chain;
    struct err ignored; /* The newer chain is used then. */
    if (backup_series_read(s, index, &chain, &ignored))
        return false;
    const struct backup_file *last = backup_chain_last(&chain);
    bool is_later = !chain.broken.code && last && last->from && last->ts > ts;
    backup_chain_close(&chain);
    return is_later;
}

int backup_series_find(const struct backup_series *s, hlc_time as_of, size_t *index,
                       struct err *err)
{
    size_t at = s->count - 1;
    for (; at > 0; at--) {
        struct backup_chain chain;
        int rc = backup_series_read(s, at, &chain, err);
        if (rc)
            return rc;
        hlc_time first = backup_first_point(&chain);
        bool is_found = as_of ? first && first <= as_of : first || chain.broken.code;
        const struct backup_file *last = backup_chain_last(&chain);
        /* The previous chain has archived the changes during a continuous schedule's full
         * backup. */
        if (is_found && last && last->from == first && first < last->ts && !chain.broken.code &&
            (!as_of || as_of > last->ts))
            is_found = !ends_after(s, at - 1, last->ts);
        backup_chain_close(&chain);
        if (is_found)
            break;
    }
    *index = at;
    return 0;
}

/* This includes the files of abandoned workers, to which the chain never referred. */
static int delete_data_files(const struct backup_series *s, struct backup_store *store,
                             struct err *err)
{
    struct buf names = {0};
    int rc = store->ops->list_folders(store, &names, err);
    const char *text = buf_text(&names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(text + at) + 1) {
        uint64_t number = backup_store_data_number_of(text + at);
        rc = number ? store->ops->remove(store, number, err) : 0;
        if (s->yield)
            s->yield(s->yield_context);
    }
    buf_done(&names);
    return rc;
}

int backup_series_delete(const struct backup_series *s, size_t index, struct err *err)
{
    struct backup_store *store;
    uint64_t number = 0;
    int rc = open_plain(s->folders[index].place, s->access, &store, err);
    if (rc)
        return rc;
    rc = store->ops->lock(store, err);
    if (!rc)
        rc = store->ops->list(store, &number, err);
    for (; !rc && number; number--) {
        rc = store->ops->remove(store, number, err);
        if (s->yield)
            s->yield(s->yield_context);
    }
    if (!rc)
        rc = delete_data_files(s, store, err);
    if (!rc)
        store->ops->remove_folder(store);
    store->ops->close(store);
    return rc;
}
