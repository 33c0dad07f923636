/* standby_takeover.h: the follower's work on the markers of its archive (standby.md, SB12).
 *
 *     write the marker ──> wait for the old primary's final file, or for its leases to expire
 *
 * Outside a promotion, the follower only tells its cluster which standby has the next marker.
 */
#ifndef CAIRN_CLIENT_BACKUP_STANDBY_TAKEOVER_H
#define CAIRN_CLIENT_BACKUP_STANDBY_TAKEOVER_H

#include "base/encoding/standby_wire.h"
#include "client/backup/backup_link.h"
#include "client/backup/backup_marker.h"

/* The caller sets the first two fields. */
struct standby_takeover {
    struct backup_link *link;
    const struct backup_schedule *archive;
    struct backup_markers folders[BACKUP_RECEIPTS + 1];
    struct standby_state state;
    uint64_t look_due_us;
    /* The remaining fields belong to one HURRY in one generation. */
    uint64_t hurry, generation;
    uint64_t began_us, marked_us; /* The second is 0 until this cluster has the marker. */
    hlc_time primary_ts;          /* The time of the primary's data at the beginning. */
    uint32_t advance_count;       /* How often that time has advanced. */
};

/* Works toward the aim of the HURRY with that number, and sets *is_done once it is reached or given
 * up. The caller applies the archive between the calls. Errors of the archive are left to the steps
 * and to standby_takeover_finish. The function fails if a running primary would miss the marker. */
int standby_takeover_advance(struct standby_takeover *t, uint64_t hurry, enum standby_aim aim,
                             bool *is_done, struct err *err) MUST_CHECK;
/* Writes the marker of a cluster that has been promoted, unless it exists or the cluster is
 * detached. Fails with object_in_use (55006) if another cluster has the marker. */
int standby_takeover_finish(const struct standby_takeover *t, const struct standby_state *state,
                            struct err *err) MUST_CHECK;
void standby_takeover_done(struct standby_takeover *t);

#endif
