/* backup_marker.h: the markers with which an archive says which cluster is the primary.
 *
 * The marker of generation g is the file number g in the folder "promoted" of the destination. A
 * standby writes it before its promotion. A cluster of generation g - 1 that finds it demotes
 * itself, and then writes a receipt with the same number into the folder "demoted". A standby
 * that has applied the final file of that cluster writes a *completion* into the folder "applied".
 *
 * A cluster whose schedule ends writes a *closure* into the folder "closed". Its number is the time
 * in seconds since 1970, because the destination can be used and closed again.
 *
 * All have one line of text, which begins with "Cluster" and the ID of the writer. They are never
 * encrypted, and never change.
 *
 * A store may ignore the condition of a write, and a write may arrive late. Before its marker, a
 * standby therefore writes a *claim* into "promoted", and lists the folder. It goes on only if no
 * other cluster claims that generation, and its claim then stays. Of two standbys, at least one
 * sees the other's claim. A claim is named like a data file, with these bits in its number:
 *
 *     63 one, 48 to 62 the generation, 16 to 47 the start of the cluster ID, 0 to 15 random
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_MARKER_H
#define CAIRN_CLIENT_BACKUP_BACKUP_MARKER_H

#include "base/config/backup_schedule.h"
#include "client/backup/backup_series.h"

enum { BACKUP_MARKER_ID_BYTES = BACKUP_CLUSTER_BYTES + 1 };
enum backup_marker_folder {
    BACKUP_PROMOTIONS,
    BACKUP_RECEIPTS,
    BACKUP_CLOSURES,
    BACKUP_COMPLETIONS
};

/* Writes the file of `cluster` unless one exists, and sets `writer` to the ID in the file. If
 * another cluster has a claim but no marker, it fails with object_in_use (55006), and sets `writer`
 * to the start of that cluster's ID. */
int backup_marker_claim(const struct backup_schedule *archive, enum backup_marker_folder folder,
                        uint64_t generation, const char *cluster,
                        char writer[BACKUP_MARKER_ID_BYTES], struct err *err) MUST_CHECK;

/* One folder of a destination. */
struct backup_markers {
    char *place;
    struct backup_store *store;
};

/* `archive` must outlive the folder. The caller closes the folder even if this function fails. */
int backup_markers_open(struct backup_markers *m, const struct backup_schedule *archive,
                        enum backup_marker_folder folder, struct err *err) MUST_CHECK;
void backup_markers_close(struct backup_markers *m);
/* Sets `writer` to the ID in the file of a generation, or to "unknown" if the file is malformed. If
 * there is no file, it makes one request to a bucket, and sets `writer` to "". */
int backup_markers_read(struct backup_markers *m, uint64_t generation,
                        char writer[BACKUP_MARKER_ID_BYTES], struct err *err) MUST_CHECK;
/* Fails with io_error (58030) if a listing has the file that a lookup has called missing. */
int backup_markers_confirm_absence(struct backup_markers *m, uint64_t generation,
                                   struct err *err) MUST_CHECK;
/* Sets *closed_s to the number of the newest closure, or to 0. */
int backup_markers_find_closure(const struct backup_schedule *archive, uint64_t *closed_s,
                                struct err *err) MUST_CHECK;
/* Sets *is_listed if the destination has the folder "promoted", which only a promotion creates. */
int backup_markers_find_folder(const struct backup_schedule *archive, bool *is_listed,
                               struct err *err) MUST_CHECK;
/* Sets *is_foreign if the destination has chains, but none of `cluster`. Its markers are then meant
 * for another cluster. */
int backup_markers_check_owner(const struct backup_schedule *archive, const char *cluster,
                               bool *is_foreign, struct err *err) MUST_CHECK;

#endif
