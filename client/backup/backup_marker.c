/* backup_marker.c: writes and finds the markers of promotions. See backup_marker.h. */
#include "client/backup/backup_marker.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/mem.h"
#include "client/backup/backup_env.h"
#include "client/s3/s3_lease.h"

/* Long enough for the lease of a killed promotion to expire. */
#define LOCK_WAIT_US ((S3_LEASE_S + 10) * UINT64_C(1000000))

/* The fields of a claim's number, which backup_marker.h describes. */
enum { CLAIM_GENERATION_SHIFT = 48, CLAIM_CLUSTER_SHIFT = 16, CLAIM_CLUSTER_DIGITS = 8 };
enum { BACKOFF_US_PER_UNIT = 8 };

static const struct {
    const char *name, *event;
} folders[] = {
    [BACKUP_PROMOTIONS] = {"promoted", "was promoted to generation"},
    [BACKUP_RECEIPTS] = {"demoted", "was demoted by generation"},
    [BACKUP_CLOSURES] = {"closed", "stopped archiving here at Unix time"},
    [BACKUP_COMPLETIONS] = {"applied", "has every commit before generation"},
};

static struct backup_access get_plain_access(const struct backup_schedule *archive)
{
    const char *endpoint = archive->values[SCHEDULE_ENDPOINT];
    const char *region = archive->values[SCHEDULE_REGION];
    return (struct backup_access){
        .s3 = {.endpoint = *endpoint ? endpoint : NULL,
               .region = *region ? region : NULL,
               .is_virtual_host = strcmp(archive->values[SCHEDULE_ADDRESSING], "virtual") == 0}};
}

int backup_markers_open(struct backup_markers *m, const struct backup_schedule *archive,
                        enum backup_marker_folder folder, struct err *err)
{
    const char *place = archive->values[SCHEDULE_TO];
    const char *name = folders[folder].name;
    size_t len = strlen(place);
    while (len && place[len - 1] == '/')
        len--;
    size_t size = len + strlen(name) + sizeof "/";
    *m = (struct backup_markers){.place = mem_alloc(size)};
    snprintf(m->place, size, "%.*s/%s", (int)len, place, name);

    struct backup_access plain = get_plain_access(archive);
    return backup_place_open(m->place, &plain, &m->store, err);
}

void backup_markers_close(struct backup_markers *m)
{
    if (m->store)
        m->store->ops->close(m->store);
    free(m->place);
    *m = (struct backup_markers){0};
}

int backup_markers_read(struct backup_markers *m, uint64_t generation,
                        char writer[BACKUP_MARKER_ID_BYTES], struct err *err)
{
    enum { TEXT_BYTES_MAX = 100 };
    struct buf text = {0};
    bool is_found = false;
    int rc = m->store->ops->fetch(m->store, generation, TEXT_BYTES_MAX, &text, &is_found, err);
    if (!rc && !is_found)
        *writer = 0;
    else if (!rc && sscanf(buf_text(&text), "Cluster %32[0-9a-f]", writer) != 1)
        snprintf(writer, BACKUP_MARKER_ID_BYTES, "unknown");
    buf_done(&text);
    return rc;
}

int backup_markers_confirm_absence(struct backup_markers *m, uint64_t generation, struct err *err)
{
    uint64_t highest;
    if (m->store->ops->list(m->store, &highest, err))
        return err->code;
    if (highest != generation)
        return 0;
    return err_set(err, ERR_IO_ERROR, "%s lists the file %s, but a lookup calls it missing",
                   m->place, backup_store_name_of(generation).s);
}

int backup_markers_find_closure(const struct backup_schedule *archive, uint64_t *closed_s,
                                struct err *err)
{
    struct backup_markers m;
    bool has_failed = backup_markers_open(&m, archive, BACKUP_CLOSURES, err) ||
                      m.store->ops->list(m.store, closed_s, err);
    backup_markers_close(&m);
    return has_failed ? err->code : 0;
}

int backup_markers_find_folder(const struct backup_schedule *archive, bool *is_listed,
                               struct err *err)
{
    struct backup_access plain = get_plain_access(archive);
    struct backup_store *root;
    if (backup_place_open(archive->values[SCHEDULE_TO], &plain, &root, err))
        return err->code;

    struct buf names = {0};
    int rc = root->ops->list_folders(root, &names, err);
    const char *text = buf_text(&names);
    *is_listed = false;
    for (size_t at = 0; at < names.len; at += strlen(text + at) + 1)
        *is_listed |= strcmp(text + at, folders[BACKUP_PROMOTIONS].name) == 0;
    buf_done(&names);
    root->ops->close(root);
    return rc;
}

int backup_markers_check_owner(const struct backup_schedule *archive, const char *cluster,
                               bool *is_foreign, struct err *err)
{
    struct backup_access plain = get_plain_access(archive);
    struct backup_series series;
    bool has_failed = backup_series_open(&series, archive->values[SCHEDULE_TO], &plain, err) ||
                      backup_series_list(&series, err);

    *is_foreign = series.count > 0;
    for (size_t i = 0; i < series.count; i++) {
        const char *owner = series.folders[i].cluster;
        *is_foreign &= strncmp(owner, cluster, strlen(owner)) != 0;
    }
    backup_series_close(&series);
    return has_failed ? err->code : 0;
}

static int write_file(struct backup_store *store, uint64_t number, const char *cluster,
                      const char *event, uint64_t generation, struct err *err)
{
    struct buf text = {0};
    buf_printf(&text, "Cluster %s %s %llu.\n", cluster, event, (unsigned long long)generation);
    bool has_failed = store->ops->begin(store, number, err) ||
                      store->ops->append(store, text.data, text.len, err) ||
                      store->ops->commit(store, err);
    store->ops->end(store);
    buf_done(&text);
    return has_failed ? err->code : 0;
}

/* ---- claims ---- */

/* Each attempt has its own number, so a deletion that arrives late cannot remove a later claim. */
static uint64_t draw_claim(uint64_t generation, const char *cluster)
{
    char digits[CLAIM_CLUSTER_DIGITS + 1];
    uint16_t nonce = 0;
    snprintf(digits, sizeof digits, "%.*s", CLAIM_CLUSTER_DIGITS, cluster);
    if (getrandom(&nonce, sizeof nonce, 0) != sizeof nonce)
        abort();
    return BACKUP_DATA_NUMBER_MIN | generation << CLAIM_GENERATION_SHIFT |
           strtoull(digits, NULL, 16) << CLAIM_CLUSTER_SHIFT | nonce;
}

/* Sets *rival to another cluster's claim to the generation of `own`, or to 0. */
static int find_rival(struct backup_store *store, uint64_t own, uint64_t *rival, struct err *err)
{
    struct buf names = {0};
    int rc = store->ops->list_folders(store, &names, err);

    const char *text = buf_text(&names);
    bool has_own = false;
    *rival = 0;
    for (size_t at = 0; at < names.len; at += strlen(text + at) + 1) {
        uint64_t claim = backup_store_data_number_of(text + at), difference = claim ^ own;
        has_own |= claim == own;
        if (!(difference >> CLAIM_GENERATION_SHIFT) && difference >> CLAIM_CLUSTER_SHIFT)
            *rival = claim;
    }
    buf_done(&names);

    /* A listing that lacks the claim just written is stale, and may lack a rival's too. */
    if (!rc && !has_own)
        return err_set(err, ERR_IO_ERROR, "the listing of %s lacks a file that was just written",
                       store->place);
    return rc;
}

static int fail_claimed(const struct backup_markers *m, uint64_t rival,
                        char writer[BACKUP_MARKER_ID_BYTES], struct err *err)
{
    snprintf(writer, BACKUP_MARKER_ID_BYTES, "%08x", (uint32_t)(rival >> CLAIM_CLUSTER_SHIFT));
    err_set(err, ERR_OBJECT_IN_USE, "the promotion of cluster %s has already begun", writer);
    return err_hint(err, "Finish that promotion. If that cluster is lost for good, delete %s/%s.",
                    m->place, backup_store_name_of(rival).s);
}

/* Succeeds if no other cluster can write the marker, now or later. If one has done so, it sets
 * `writer`. */
static int exclude_rivals(struct backup_markers *m, uint64_t generation, const char *cluster,
                          char writer[BACKUP_MARKER_ID_BYTES], struct err *err)
{
    uint64_t own = draw_claim(generation, cluster), rival = 0;
    bool has_failed = write_file(m->store, own, cluster, "claims generation", generation, err) ||
                      find_rival(m->store, own, &rival, err) ||
                      backup_markers_read(m, generation, writer, err);
    if (!has_failed && !rival && !*writer)
        return 0;

    /* This attempt sends no marker. A claim that stays only blocks others, and is named to them. */
    struct err ignored;
    (void)m->store->ops->remove(m->store, own, &ignored);
    if (has_failed || *writer)
        return has_failed ? err->code : 0;

    /* Two clusters that have both withdrawn must not try again at the same moment. */
    backup_sleep_us((uint64_t)(uint16_t)own * BACKOFF_US_PER_UNIT);
    return fail_claimed(m, rival, writer, err);
}

int backup_marker_claim(const struct backup_schedule *archive, enum backup_marker_folder folder,
                        uint64_t generation, const char *cluster,
                        char writer[BACKUP_MARKER_ID_BYTES], struct err *err)
{
    struct backup_markers m;
    *writer = 0;
    bool has_failed = backup_markers_open(&m, archive, folder, err) ||
                      backup_markers_read(&m, generation, writer, err);
    if (!has_failed && !*writer)
        has_failed = backup_place_lock(m.store, LOCK_WAIT_US, err) ||
                     backup_markers_read(&m, generation, writer, err);
    if (!has_failed && !*writer && folder == BACKUP_PROMOTIONS)
        has_failed = exclude_rivals(&m, generation, cluster, writer, err);

    const char *event = folders[folder].event;
    if (!has_failed && !*writer)
        has_failed = write_file(m.store, generation, cluster, event, generation, err) ||
                     backup_markers_read(&m, generation, writer, err);
    if (!has_failed && !*writer)
        has_failed = err_set(err, ERR_IO_ERROR, "%s lacks a file that was just written", m.place);
    backup_markers_close(&m);
    return has_failed ? err->code : 0;
}
