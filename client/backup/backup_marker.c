/* backup_marker.c: writes and finds the markers of promotions. See backup_marker.h. */
#include "client/backup/backup_marker.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/s3/s3_lease.h"

/* Long enough for the lease of a killed promotion to expire. */
#define LOCK_WAIT_US ((S3_LEASE_S + 10) * UINT64_C(1000000))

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
    const char *name = folder == BACKUP_PROMOTIONS ? "/promoted" : "/demoted";
    size_t len = strlen(place);
    while (len && place[len - 1] == '/')
        len--;
    size_t size = len + strlen(name) + 1;
    *m = (struct backup_markers){.place = mem_alloc(size)};
    snprintf(m->place, size, "%.*s%s", (int)len, place, name);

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
    uint64_t bytes;
    if (m->store->ops->size(m->store, generation, true, &bytes, err))
        return err->code;
    if (bytes == BACKUP_MISSING) {
        *writer = 0;
        return 0;
    }

    struct buf text = {0};
    size_t len = bytes < TEXT_BYTES_MAX ? bytes : TEXT_BYTES_MAX;
    int rc = len ? m->store->ops->read(m->store, generation, 0, len, &text, err) : 0;
    if (!rc && sscanf(buf_text(&text), "Cluster %32[0-9a-f]", writer) != 1)
        snprintf(writer, BACKUP_MARKER_ID_BYTES, "unknown");
    buf_done(&text);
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

static int write_file(struct backup_store *store, enum backup_marker_folder folder,
                      uint64_t generation, const char *cluster, struct err *err)
{
    struct buf text = {0};
    buf_printf(&text, "Cluster %s was %s generation %llu.\n", cluster,
               folder == BACKUP_PROMOTIONS ? "promoted to" : "demoted by",
               (unsigned long long)generation);
    bool has_failed = store->ops->begin(store, generation, err) ||
                      store->ops->append(store, text.data, text.len, err) ||
                      store->ops->commit(store, err);
    store->ops->end(store);
    buf_done(&text);
    return has_failed ? err->code : 0;
}

int backup_marker_claim(const struct backup_schedule *archive, enum backup_marker_folder folder,
                        uint64_t generation, const char *cluster,
                        char writer[BACKUP_MARKER_ID_BYTES], struct err *err)
{
    struct backup_markers m;
    bool has_failed = backup_markers_open(&m, archive, folder, err) ||
                      backup_markers_read(&m, generation, writer, err);
    if (!has_failed && !*writer)
        has_failed = backup_place_lock(m.store, LOCK_WAIT_US, err) ||
                     backup_markers_read(&m, generation, writer, err);
    if (!has_failed && !*writer)
        has_failed = write_file(m.store, folder, generation, cluster, err) ||
                     backup_markers_read(&m, generation, writer, err);
    backup_markers_close(&m);
    return has_failed ? err->code : 0;
}
