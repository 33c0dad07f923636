/* standby_takeover.h: the follower's work on the markers of its archive (standby.md, SB12).
 *
 *     write the marker ──> wait for the old primary's final file, or until it is silent for a lease
 *
 * A running primary adds a file every few seconds, and may fail to see the marker. Each new file
 * therefore begins the wait again.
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
    hlc_time newest_ts; /* That of the archive's newest file, or 0 before the first look. */
    /* The remaining fields belong to one HURRY in one generation. */
    uint64_t hurry, generation;
    bool is_given_up; /* The HURRY ends without the marker. */
    /* When the HURRY began, this cluster got the marker, and the receipt appeared, or 0. */
    uint64_t began_us, marked_us, receipt_us;
    /* The newest file, and when it was first seen. */
    hlc_time file_ts;
    uint64_t file_us;
};

/* The follower calls these two functions before and after each look at the archive and its step.
 * `hurry` is the number of the current HURRY, or 0.
 *
 * The first one writes the marker if the aim needs it. It fails if that stays impossible, unless
 * the aim is STANDBY_AIM_MARKER. */
int standby_takeover_prepare(struct standby_takeover *t, uint64_t hurry, enum standby_aim aim,
                             struct err *err) MUST_CHECK;

struct standby_look {
    uint64_t began_us;
    hlc_time newest_ts; /* That of the archive's newest file. */
};

/* Sets *is_done if the aim is reached, or if another cluster has the marker. Fails with
 * object_in_use (55006) if the primary is still running, or would not see the marker. */
int standby_takeover_judge(struct standby_takeover *t, uint64_t hurry, enum standby_aim aim,
                           struct standby_look look, bool *is_done, struct err *err) MUST_CHECK;
/* Writes the marker of a cluster that has been promoted, unless it exists or the cluster is
 * detached. Fails with object_in_use (55006) if another cluster has the marker. */
int standby_takeover_finish(const struct standby_takeover *t, const struct standby_state *state,
                            struct err *err) MUST_CHECK;
void standby_takeover_done(struct standby_takeover *t);

#endif
