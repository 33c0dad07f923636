/* cairnctl_switchover.c: leads two clusters through a switchover. */
#include "client/cairnctl/cairnctl_switchover.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/config/backup_schedule.h"
#include "base/mem.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_role.h"
#include "client/cairnctl/cairnctl_standby.h"
#include "client/cairnctl/cairnctl_streams.h"

enum { POLL_MS = 100, STALL_SECONDS = 60, LAG_SECONDS_MAX = 15, TEXT_BYTES = 8200 };

struct switchover {
    struct ctl_role old, new;
    struct ctl_carried_slots carried;
    uint64_t stall_ms; /* A wait fails if the standby makes no progress for this long. */
    bool json, accepts_loss;
};

static enum ctl_exit refuse(const struct switchover *s, const char *message, const char *hint)
{
    backup_progress_clear();
    ctl_print_error(message, hint, "55000", s->json);
    return CTL_REFUSED;
}

static void tell(const struct switchover *s, const char *line)
{
    backup_progress_clear();
    if (!s->json)
        puts(line);
    fflush(stdout);
}

/* A standby that has not loaded its archive does not know its primary yet. */
static enum ctl_exit check_origin(const struct switchover *s)
{
    char origin[sizeof s->old.cluster.id];
    json_text(s->new.standby, "origin", origin, sizeof origin);
    if (strcmp(origin, s->old.cluster.id) == 0 ||
        (ctl_role_is(&s->new, "standby") && !ctl_role_has(&s->new, "origin")))
        return CTL_DONE;
    return refuse(s, "this cluster is not a standby of the cluster at --from",
                  "--url names the standby, and --from its primary.");
}

/* ---- waiting for the standby ---- */

static bool has_reached(const struct ctl_role *standby, uint64_t ts)
{
    if (!ctl_role_has(standby, "origin"))
        return false;
    return ts ? ctl_role_timestamp(standby, "applied_ts") >= ts
              : json_number(standby->standby, "lag_seconds") < LAG_SECONDS_MAX;
}

static enum ctl_exit fail_stalled(const struct switchover *s)
{
    char error[TEXT_BYTES], message[TEXT_BYTES + 64];
    bool has_error = ctl_role_has(&s->new, "error");
    snprintf(message, sizeof message, "the standby does not advance%s%s", has_error ? ": " : "",
             has_error ? json_text(s->new.standby, "error", error, sizeof error) : "");
    backup_progress_clear();
    ctl_print_error(message, "Run cairnctl backup status on the primary.", "57014", s->json);
    return CTL_NOT_YET;
}

/* Waits until the standby has applied `ts` or, if that is 0, is only seconds behind. */
static enum ctl_exit await_standby(struct switchover *s, uint64_t ts)
{
    uint64_t shown_us = 0, seen_ts = 0, until_ms = ctl_clock_ms() + s->stall_ms;
    char progress[TEXT_BYTES] = "", seen_progress[TEXT_BYTES] = "";
    while (!has_reached(&s->new, ts)) {
        uint64_t applied_ts = ctl_role_timestamp(&s->new, "applied_ts");
        *progress = 0;
        if (ctl_role_has(&s->new, "progress"))
            json_text(s->new.standby, "progress", progress, sizeof progress);
        if (applied_ts != seen_ts || strcmp(progress, seen_progress) != 0)
            until_ms = ctl_clock_ms() + s->stall_ms;
        if (ctl_clock_ms() >= until_ms)
            return fail_stalled(s);
        seen_ts = applied_ts;
        memcpy(seen_progress, progress, sizeof progress);
        if (ctl_role_has(&s->new, "error"))
            json_text(s->new.standby, "error", progress, sizeof progress);
        backup_progress(&shown_us, "waiting for the standby to catch up%s%s", *progress ? ": " : "",
                        progress);
        ctl_sleep_ms(POLL_MS);
        enum ctl_exit status = ctl_role_refresh(&s->new);
        if (status)
            return status;
    }
    return check_origin(s);
}

static enum ctl_exit set_delay(struct switchover *s, uint64_t delay_s)
{
    char declaration[TEXT_BYTES];
    json_text(s->new.standby, "declaration", declaration, sizeof declaration);
    enum ctl_exit status = ctl_standby_follow(&s->new.cluster, declaration, delay_s, s->new.json);
    if (!status && !(status = ctl_role_refresh(&s->new)))
        tell(s, delay_s ? "restored the standby's delay" : "removed the standby's delay");
    return status;
}

static void restore_delay(struct switchover *s, uint64_t delay_s)
{
    s->new.json = false; /* The command has already printed its one line of JSON. */
    if (ctl_role_refresh(&s->new) || (ctl_role_is(&s->new, "standby") && set_delay(s, delay_s)))
        fputs("The standby has no delay now. Set it again with cairnctl standby follow.\n", stderr);
}

/* ---- losses ---- */

static enum ctl_exit foresee_losses(struct switchover *s, uint64_t delay_s)
{
    struct loss_gate gate = {.is_accepted = s->accepts_loss};
    if (delay_s)
        loss_gate_add(&gate, "the standby's delay of %llu s, because it must apply every change",
                      (unsigned long long)delay_s);

    /* After the handover, the real list of the streams follows at once. */
    bool has_handed_over = json_true(s->old.standby, "replaced");
    enum ctl_exit status = has_handed_over ? CTL_DONE : ctl_streams_foresee_losses(&s->old, &gate);
    return ctl_pass_gate(status, &gate, s->json);
}

static enum ctl_exit carry_streams(struct switchover *s)
{
    enum ctl_exit status = ctl_streams_carry(&s->old, &s->new, &s->carried);
    if (status || s->accepts_loss)
        return status;

    struct loss_gate gate = {0};
    status = ctl_pass_gate(ctl_streams_add_uncarried(&s->old, &s->carried, &gate), &gate, s->json);
    if (status)
        fputs("The old primary stays demoted, and its slots can be read. Repeat the command.\n",
              stderr);
    return status;
}

/* ---- exchanging the roles ---- */

static void undo(struct switchover *s)
{
    s->old.json = false; /* The command has already printed its one line of JSON. */
    if (!ctl_role_refresh(&s->old) &&
        (ctl_role_is(&s->old, "primary") ||
         (!json_true(s->old.standby, "replaced") && !ctl_role_set(&s->old, "primary"))))
        fputs("The switchover did not take place, and the primary accepts writes.\n", stderr);
    else
        fputs("The primary may be demoted. Repeat the command, or run cairnctl standby cancel on "
              "the primary.\n",
              stderr);
}

static enum ctl_exit hand_over(struct switchover *s)
{
    enum ctl_exit status = ctl_role_set(&s->old, "demoted");
    uint64_t final_ts = ctl_role_timestamp(&s->old, "final_ts");
    if (!status && !final_ts)
        status = refuse(s, "another command has undone the demotion", "");
    if (!status) {
        tell(s, "demoted the primary");
        status = await_standby(s, final_ts);
    }
    /* A consumer may have fallen behind meanwhile, and the demotion can still be undone. */
    if (!status && !s->accepts_loss)
        status = foresee_losses(s, 0);
    if (status) {
        undo(s);
        return status;
    }
    tell(s, "the standby has every write");
    return ctl_role_hand_over(&s->old, final_ts, s->new.cluster.id);
}

static enum ctl_exit promote(struct switchover *s)
{
    struct ctl_promotion how = {.is_immediate = true, .json = s->json, .is_quiet = true};
    uint64_t delay_s = (uint64_t)json_number(s->new.standby, "delay_seconds");
    enum ctl_exit status = foresee_losses(s, delay_s);
    if (status || (delay_s && (status = set_delay(s, 0))))
        return status;
    /* The primary keeps serving during the first wait, which keeps the outage short. The lag
     * behind a demoted one may only grow, so any applied file ends that wait. */
    uint64_t first_ts = ctl_role_is(&s->old, "demoted") ? 1 : 0;
    if (((status = await_standby(s, first_ts)) || (status = hand_over(s))) && delay_s)
        restore_delay(s, delay_s);
    if (!status)
        status = carry_streams(s);
    how.adopts_streams = s->carried.has_streams;
    if (!status && (status = ctl_standby_promote(&s->new.cluster, &how)))
        fputs("The old primary stays demoted. Repeat the command.\n", stderr);
    if (!status && !(status = ctl_role_refresh(&s->new)))
        tell(s, "promoted the standby, which now accepts writes");
    return status;
}

/* Returns false unless the new primary has an archive that a standby can follow. */
static bool declare_source(const struct switchover *s, struct buf *out)
{
    static const enum backup_schedule_field fields[] = {
        SCHEDULE_TO, SCHEDULE_KEY, SCHEDULE_ENDPOINT, SCHEDULE_REGION, SCHEDULE_ADDRESSING};
    char text[TEXT_BYTES];
    struct backup_schedule schedule;
    struct err err;
    json_text(json_member((const char *)s->new.status.data, "backup"), "schedule", text,
              sizeof text);
    if (backup_schedule_parse(text, &schedule, &err) || !schedule.has_indexes)
        return false;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        if (*schedule.values[fields[i]])
            backup_schedule_put(out, fields[i], schedule.values[fields[i]]);
    return true;
}

static enum ctl_exit follow_in_turn(struct switchover *s)
{
    struct buf source = {0};
    enum ctl_exit status = CTL_DONE;
    if (!declare_source(s, &source))
        fputs("warning: the new primary has no standby. Run cairnctl backup schedule DESTINATION "
              "--continuous --with-indexes on it, and repeat this command.\n",
              stderr);
    else if (!(status = ctl_standby_follow(&s->old.cluster, buf_text(&source), 0, s->json)) &&
             !(status = ctl_role_refresh(&s->old)))
        tell(s, "the old primary now follows the new one");
    buf_done(&source);
    return status;
}

static enum ctl_exit run(struct switchover *s)
{
    enum ctl_exit status = ctl_role_refresh(&s->new);
    if (status || (status = ctl_role_refresh(&s->old)) || (status = check_origin(s)))
        return status;
    if (ctl_role_is(&s->new, "standby") && !ctl_role_is(&s->old, "standby"))
        status = promote(s);
    else if (!ctl_role_is(&s->new, "primary"))
        return refuse(s, "neither cluster is a primary that the other follows",
                      "Run cairnctl standby status on both.");
    else if (ctl_role_is(&s->old, "standby"))
        tell(s, "the switchover has already taken place");
    if (status || ctl_role_is(&s->old, "standby"))
        return status;
    /* Following discards the old primary's data, which may have writes that the new one lacks. */
    char successor[sizeof s->new.cluster.id];
    json_text(s->old.standby, "successor", successor, sizeof successor);
    if (strcmp(successor, s->new.cluster.id) != 0)
        return refuse(
            s, "this cluster was promoted without a switchover",
            "Run cairnctl standby demote and cairnctl standby follow on the old primary.");

    /* An earlier command has promoted the standby, perhaps without the streams. */
    struct loss_gate gate = {.is_accepted = s->accepts_loss};
    if (!s->carried.is_known)
        status = ctl_pass_gate(ctl_streams_add_missing(&s->old, &s->new, &gate), &gate, s->json);
    if (!status)
        status = ctl_streams_report(&s->old, &s->new, &s->carried);
    return status ? status : follow_in_turn(s);
}

enum ctl_exit ctl_switchover(const struct ctl_arguments *a)
{
    const char *timeout = ctl_argument(a, "--timeout");
    char *end = NULL;
    double seconds = timeout ? strtod(timeout, &end) : STALL_SECONDS;
    if (timeout && (end == timeout || *end || !(seconds >= 0 && seconds <= 1e9)))
        return ctl_arguments_refuse(a, "--timeout must be a number of seconds");
    if (ctl_argument(a, "--now") || ctl_argument(a, "--as-of"))
        return ctl_arguments_refuse(a, "--from cannot be combined with --now or --as-of");
    if (ctl_argument(a, "--detach"))
        return ctl_arguments_refuse(a, "--from cannot be combined with --detach");
    struct switchover *s = mem_zalloc(1, sizeof *s);
    s->json = s->old.json = s->new.json = ctl_argument(a, "--json");
    s->accepts_loss = ctl_argument(a, LOSS_GATE_OPTION);
    s->old.url = ctl_argument(a, "--from");
    s->new.url = ctl_argument(a, "--url");
    s->stall_ms = (uint64_t)(seconds * 1000);
    enum ctl_exit status = run(s);
    if (!status && s->json)
        ctl_role_print(&s->new);
    ctl_role_done(&s->old);
    ctl_role_done(&s->new);
    buf_done(&s->carried.names);
    free(s);
    return status;
}
