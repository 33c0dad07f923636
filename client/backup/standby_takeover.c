/* standby_takeover.c: claims the marker for a promotion, and waits for the old primary. */
#include "client/backup/standby_takeover.h"

#include "client/backup/backup_env.h"

/* A primary that has written its receipt has this many leases of time for its final file. */
enum { FINAL_FILE_LEASES = 6 };
/* Two files of a relayed primary may have been under way when it was lost. */
enum { RELAY_LEASES = 2, RELAY_ADVANCES_MAX = 2 };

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
    if (t->link->level < ONE_WRITER_LEVEL || strcmp(successor, t->state.successor) == 0)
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

/* The wait is a little longer than the leases, because clocks run at different rates. */
static bool have_leases_passed(const struct standby_takeover *t, uint64_t since_us, uint32_t count)
{
    return backup_clock_us() - since_us >= count * t->state.lease_ms * 1010;
}

/* A primary does not read the archives of its standbys, so it must have stopped by itself. */
static int check_relayed_primary(struct standby_takeover *t, struct err *err)
{
    t->advance_count += t->state.primary_ts > t->primary_ts;
    t->primary_ts = t->state.primary_ts;
    if (t->advance_count <= RELAY_ADVANCES_MAX)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "the source is another standby, whose primary is running");
    return err_hint(err, "Follow the archive of the primary first.");
}

static bool has_primary_ended(struct standby_takeover *t, enum standby_aim aim)
{
    if (aim == STANDBY_AIM_MARKER || t->state.is_source_final || t->state.is_source_standby)
        return true;
    if (!have_leases_passed(t, t->marked_us, 1))
        return false;

    char primary[BACKUP_MARKER_ID_BYTES];
    bool expects_file =
        aim == STANDBY_AIM_FINAL_FILE && read_next(t, BACKUP_RECEIPTS, primary) && *primary;
    return !expects_file || have_leases_passed(t, t->marked_us, FINAL_FILE_LEASES);
}

static int claim_marker(struct standby_takeover *t, enum standby_aim aim, bool *is_done,
                        struct err *err)
{
    char writer[BACKUP_MARKER_ID_BYTES];
    struct err ignored;
    if (backup_marker_claim(t->archive, BACKUP_PROMOTIONS, t->generation + 1, t->link->cluster,
                            writer, &ignored)) {
        /* A read-only archive must not prevent a promotion, which then prints a warning. */
        *is_done = aim == STANDBY_AIM_MARKER || have_leases_passed(t, t->began_us, 1);
        return 0;
    }

    bool is_own = strcmp(writer, t->link->cluster) == 0;
    t->marked_us = is_own ? backup_clock_us() : 0;
    *is_done = !is_own;
    return report_successor(t, is_own ? "" : writer, err);
}

int standby_takeover_advance(struct standby_takeover *t, uint64_t hurry, enum standby_aim aim,
                             bool *is_done, struct err *err)
{
    *is_done = true;
    if (aim == STANDBY_AIM_FILES)
        return t->link->level >= ONE_WRITER_LEVEL ? look_for_successor(t, err) : 0;
    if (ask_state(t, err))
        return err->code;
    if (!t->state.is_standby || t->state.answered == hurry)
        return 0;

    if (hurry != t->hurry || t->state.generation != t->generation) {
        t->hurry = hurry;
        t->generation = t->state.generation;
        t->began_us = backup_clock_us();
        t->primary_ts = t->state.primary_ts;
        t->marked_us = t->advance_count = 0;
    }

    *is_done = false;
    bool watches_relay = aim == STANDBY_AIM_FINAL_FILE && t->state.is_source_standby &&
                         !have_leases_passed(t, t->began_us, RELAY_LEASES);
    if (watches_relay)
        return check_relayed_primary(t, err);
    if (!t->marked_us && claim_marker(t, aim, is_done, err))
        return err->code;
    if (t->marked_us)
        *is_done = has_primary_ended(t, aim);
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
