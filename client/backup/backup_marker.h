/* backup_marker.h: the marker that a promoted standby leaves in the archive that it has followed.
 *
 * The marker of generation g is the file number g in the folder "promoted" of the destination. It
 * has one line of text, with the ID of the promoted cluster, and is never encrypted. A cluster of
 * generation g - 1 that finds it demotes itself.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_MARKER_H
#define CAIRN_CLIENT_BACKUP_BACKUP_MARKER_H

#include "client/backup/backup_series.h"

/* Writes the marker unless it exists. `generation` is that of the promoted cluster. */
int backup_marker_write(const char *place, const struct backup_access *access, uint64_t generation,
                        const char *cluster, struct err *err) MUST_CHECK;

/* The folder of a destination's markers. */
struct backup_markers {
    char *place;
    struct backup_store *store;
};

/* The caller closes the folder even if this function fails. */
int backup_markers_open(struct backup_markers *m, const char *place,
                        const struct backup_access *access, struct err *err) MUST_CHECK;
void backup_markers_close(struct backup_markers *m);
/* Looks for the marker of a generation, with one request. */
int backup_markers_find(struct backup_markers *m, uint64_t generation, bool *is_found,
                        struct err *err) MUST_CHECK;

#endif
