/* backup_marker.c: writes and finds the markers of promotions. See backup_marker.h. */
#include "client/backup/backup_marker.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/s3/s3_lease.h"

/* Long enough for the lease of a killed promotion to expire. */
#define LOCK_WAIT_US ((S3_LEASE_S + 10) * UINT64_C(1000000))

int backup_markers_open(struct backup_markers *m, const char *place,
                        const struct backup_access *access, struct err *err)
{
    static const char folder[] = "/promoted";
    struct backup_access plain = {.s3 = access->s3};
    size_t len = strlen(place);
    while (len && place[len - 1] == '/')
        len--;
    *m = (struct backup_markers){.place = mem_alloc(len + sizeof folder)};
    snprintf(m->place, len + sizeof folder, "%.*s%s", (int)len, place, folder);
    return backup_place_open(m->place, &plain, &m->store, err);
}

void backup_markers_close(struct backup_markers *m)
{
    if (m->store)
        m->store->ops->close(m->store);
    free(m->place);
    *m = (struct backup_markers){0};
}

int backup_markers_find(struct backup_markers *m, uint64_t generation, bool *is_found,
                        struct err *err)
{
    uint64_t bytes;
    if (m->store->ops->size(m->store, generation, true, &bytes, err))
        return err->code;
    *is_found = bytes != BACKUP_MISSING;
    return 0;
}

static int write_file(struct backup_store *store, uint64_t generation, const char *cluster,
                      struct err *err)
{
    struct buf text = {0};
    buf_printf(&text, "Cluster %s was promoted to generation %llu.\n", cluster,
               (unsigned long long)generation);
    bool has_failed = store->ops->begin(store, generation, err) ||
                      store->ops->append(store, text.data, text.len, err) ||
                      store->ops->commit(store, err);
    store->ops->end(store);
    buf_done(&text);
    return has_failed ? err->code : 0;
}

int backup_marker_write(const char *place, const struct backup_access *access, uint64_t generation,
                        const char *cluster, struct err *err)
{
    struct backup_markers m;
    bool exists = false;
    bool has_failed = backup_markers_open(&m, place, access, err) ||
                      backup_place_lock(m.store, LOCK_WAIT_US, err) ||
                      backup_markers_find(&m, generation, &exists, err) ||
                      (!exists && write_file(m.store, generation, cluster, err));
    backup_markers_close(&m);
    return has_failed ? err->code : 0;
}
