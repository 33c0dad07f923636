/* standby_takeover.c: claims the marker for a promotion, and waits for the old primary. */
#include "client/backup/standby_takeover.h"

#include <stdio.h>

#include "client/backup/backup_env.h"

/* A primary that has written its receipt has this many leases of time for its final file. */
enum { FINAL_FILE_LEASES = 6 };
/* A primary has this many leases to see the marker, which outlasts the default caches of NFS. */
enum { BLIND_LEASES = 8 };
/* A file that is this many leases newer than a closure shows that the archive is in use again. */
enum { CLOSURE_LEASES = 2 };

static int ask_state(struct standby_takeover *t, struct err *err)
{
    backup_link_request(t->link, STANDBY_ASK_STATE);
    if (backup_link_ask(t->link, err))
        return err->code;
    struct buf_reader in = buf_reader_of(t->link->answer.data, t->link->answer.len);
    return standby_state_take(in, &t->state) ? 0 : backup_link_fail_answer(err);
}

static int report_successor(struct standby_takeover *t, const char *successor, struct err *err)
{
    if (strcmp(successor, t->state.successor) == 0)
        return 0;
    buf_put_sized(backup_link_request(t->link, STANDBY_ASK_SUCCESSOR), successor,
                  strlen(successor));
    return backup_link_ask(t->link, err);
}

/* Reads the file of the next generation. Returns false if the archive does not answer. */
static bool read_next(struct standby_takeover *t, enum backup_marker_folder folder,
                      char writer[BACKUP_MARKER_ID_BYTES])
{
    struct backup_markers *m = &t->folders[folder];
    struct err ignored;
    if ((m->store || !backup_markers_open(m, t->archive, folder, &ignored)) &&
        !backup_markers_read(m, t->state.generation + 1, writer, &ignored))
        return true;
    backup_markers_close(m);
    return false;
}

static int look_for_successor(struct standby_takeover *t, struct err *err)
{
    if (backup_clock_us() < t->look_due_us)
        return 0;
    if (ask_state(t, err))
        return err->code;

    char successor[BACKUP_MARKER_ID_BYTES];
    bool is_known = t->state.position && read_next(t, BACKUP_PROMOTIONS, successor);
    t->look_due_us = backup_clock_us() + t->state.lease_ms * 1000 / 2;
    return is_known ? report_successor(t, successor, err) : 0;
}

/* The result is a little more than the leases, because clocks run at different rates. */
static uint64_t leases_to_us(const struct standby_takeover *t, uint32_t count)
{
    return count * t->state.lease_ms * 1010;
}

/* Fails if the primary has ended its schedule, after which its silence proves nothing. */
static int check_not_closed(const struct standby_takeover *t, struct err *err)
{
    uint64_t closed_s = 0;
    if (backup_markers_find_closure(t->archive, &closed_s, err))
        return err->code;
    if (!closed_s ||
        hlc_micros(t->newest_ts) > closed_s * 1000000 + leases_to_us(t, CLOSURE_LEASES))
        return 0;

    err_set(err, ERR_OBJECT_IN_USE, "the primary has stopped archiving there, and may be running");
    return err_hint(err, "Follow the current archive of the primary first.");
}

/* ---- the marker ---- */

static int claim_marker(struct standby_takeover *t, enum standby_aim aim, struct err *err)
{
    char writer[BACKUP_MARKER_ID_BYTES];
    struct err failure;
    bool has_failed = backup_marker_claim(t->archive, BACKUP_PROMOTIONS, t->generation + 1,
                                          t->link->cluster, writer, &failure);
    /* Without its marker, this cluster would share the role with a primary that returns, or with
     * the next standby. Only an immediate promotion takes that risk. */
    if (has_failed && aim != STANDBY_AIM_MARKER) {
        t->marked_us = 0;
        if (backup_clock_us() < t->began_us + leases_to_us(t, 1))
            return 0;
        *err = failure;
        return err->code;
    }

    bool is_own = !has_failed && strcmp(writer, t->link->cluster) == 0;
    t->is_given_up = !is_own;
    if (is_own && !t->marked_us)
        t->marked_us = backup_clock_us();
    return *writer ? report_successor(t, is_own ? "" : writer, err) : 0;
}

static bool is_pending(const struct standby_takeover *t, uint64_t hurry)
{
    return t->state.is_standby && t->state.answered != hurry;
}

int standby_takeover_prepare(struct standby_takeover *t, uint64_t hurry, enum standby_aim aim,
                             struct err *err)
{
    if (aim == STANDBY_AIM_FILES)
        return look_for_successor(t, err);
    if (ask_state(t, err))
        return err->code;
    if (!is_pending(t, hurry))
        return 0;

    if (hurry != t->hurry || t->state.generation != t->generation) {
        t->hurry = hurry;
        t->generation = t->state.generation;
        t->began_us = t->file_us = backup_clock_us();
        t->marked_us = t->receipt_us = t->file_ts = 0;
        t->is_given_up = false;
    }

    /* With a standby as the source, only an immediate promotion can succeed. */
    bool is_due = aim == STANDBY_AIM_MARKER || !t->state.is_source_standby;
    if (!is_due || t->marked_us || t->is_given_up)
        return 0;

    /* A needless marker would demote a primary that returns to this archive. */
    bool trusts_silence = aim != STANDBY_AIM_MARKER && !t->state.is_source_final;
    if (trusts_silence && t->newest_ts && check_not_closed(t, err))
        return err->code;
    return claim_marker(t, aim, err);
}

/* ---- the old primary ---- */

static void note_life(struct standby_takeover *t, struct standby_look look)
{
    if (look.newest_ts > t->file_ts) {
        t->file_ts = look.newest_ts;
        t->file_us = backup_clock_us();
    }
}

/* The primary never reads the archive of a standby, and neither does that standby when it is
 * promoted itself. A marker there would therefore stop no writer. */
static int refuse_indirect_source(struct err *err)
{
    err_set(err, ERR_OBJECT_IN_USE,
            "the source is another standby, so the primary would not see the marker");
    return err_hint(err, "Promote that standby, or follow the archive of the primary first.");
}

static int judge_primary(struct standby_takeover *t, enum standby_aim aim, uint64_t looked_us,
                         bool *has_ended, struct err *err)
{
    /* A primary that has written its receipt is demoted, but it keeps adding files. */
    char primary[BACKUP_MARKER_ID_BYTES];
    if (!t->receipt_us && read_next(t, BACKUP_RECEIPTS, primary) && *primary)
        t->receipt_us = backup_clock_us();
    if (t->receipt_us) {
        uint32_t count = aim == STANDBY_AIM_FINAL_FILE ? FINAL_FILE_LEASES : 1;
        *has_ended = looked_us >= t->receipt_us + leases_to_us(t, count);
        return 0;
    }

    /* Only a look that began after the whole wait shows that no file has arrived in it. */
    uint64_t since_us = t->file_us > t->marked_us ? t->file_us : t->marked_us;
    *has_ended = looked_us >= since_us + leases_to_us(t, 1);
    if (*has_ended)
        return check_not_closed(t, err);
    if (t->file_us < t->marked_us + leases_to_us(t, BLIND_LEASES))
        return 0;

    err_set(err, ERR_OBJECT_IN_USE, "the primary is running, and does not see the marker");
    return err_hint(err, "Stop the primary and repeat the command, or switch over with --from.");
}

/* Without the completion, the old primary only needs a confirmation before it follows. */
static void write_completion(const struct standby_takeover *t)
{
    char writer[BACKUP_MARKER_ID_BYTES];
    struct err failure;
    if (backup_marker_claim(t->archive, BACKUP_COMPLETIONS, t->generation + 1, t->link->cluster,
                            writer, &failure))
        fprintf(stderr, "cairnctl: %s\n", failure.message);
}

int standby_takeover_judge(struct standby_takeover *t, uint64_t hurry, enum standby_aim aim,
                           struct standby_look look, bool *is_done, struct err *err)
{
    t->newest_ts = look.newest_ts;
    *is_done = true;
    if (aim <= STANDBY_AIM_MARKER || !is_pending(t, hurry) || t->is_given_up)
        return 0;

    *is_done = false;
    if (ask_state(t, err))
        return err->code;
    if (t->state.is_source_standby)
        return refuse_indirect_source(err);

    /* If the step has brought another generation, the takeover begins again. */
    note_life(t, look);
    if (!t->marked_us || t->state.generation != t->generation)
        return 0;

    bool has_ended = t->state.is_source_final;
    if (!has_ended && judge_primary(t, aim, look.began_us, &has_ended, err))
        return err->code;

    /* The marker is read again, because a standby of release 0.15 writes no claim. */
    if (has_ended && claim_marker(t, aim, err))
        return err->code;
    *is_done = has_ended && (t->marked_us || t->is_given_up);
    if (*is_done && !t->is_given_up && t->state.is_source_final)
        write_completion(t);
    return 0;
}

int standby_takeover_finish(const struct standby_takeover *t, const struct standby_state *state,
                            struct err *err)
{
    char writer[BACKUP_MARKER_ID_BYTES];
    if (state->is_detached)
        return 0;
    if (backup_marker_claim(t->archive, BACKUP_PROMOTIONS, state->generation, t->link->cluster,
                            writer, err))
        return err->code;

    if (strcmp(writer, t->link->cluster) == 0)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "cluster %.8s was promoted too, and has the marker", writer);
    return err_hint(err, "Run \"cairnctl standby demote\" on one of the two.");
}

void standby_takeover_done(struct standby_takeover *t)
{
    backup_markers_close(&t->folders[BACKUP_PROMOTIONS]);
    backup_markers_close(&t->folders[BACKUP_RECEIPTS]);
}
