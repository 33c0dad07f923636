/* cairnctl_schedule.c: declares the backup schedule, and shows the state of backups. */
#include "client/cairnctl/cairnctl_schedule.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/config/backup_schedule.h"
#include "base/config/tool_session.h"
#include "base/encoding/standby_wire.h"
#include "client/backup/backup_text.h"
#include "client/backup/loss_gate.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnctl/cairnctl_json.h"

enum { POLL_MS = 250, TEXT_BYTES = 8200 };

struct view {
    struct ctl_arguments arguments;
    bool json;
    struct ctl_cluster cluster;
    struct buf status;
    const char *backup; /* The member "backup" of the status. */
};

static enum ctl_exit refresh(struct view *v)
{
    v->json = ctl_argument(&v->arguments, "--json");
    v->cluster.n_nodes = 0;
    enum ctl_exit status =
        ctl_contact(ctl_argument(&v->arguments, "--url"), v->json, &v->cluster, &v->status);
    v->backup = json_member(buf_text(&v->status), "backup");
    if (status || v->backup)
        return status;
    ctl_print_error("this node runs a version without scheduled backups",
                    "Upgrade the cluster, and finalize the upgrade.", "0A000", v->json);
    return CTL_REFUSED;
}

/* ---- showing ---- */

static struct backup_text format_duration(unsigned long long seconds)
{
    struct backup_text text;
    if (seconds < 120)
        snprintf(text.s, sizeof text.s, "%llu s", seconds);
    else if (seconds < 2 * 3600)
        snprintf(text.s, sizeof text.s, "%llu min", seconds / 60);
    else if (seconds < 2 * 86400)
        snprintf(text.s, sizeof text.s, "%llu h", seconds / 3600);
    else
        snprintf(text.s, sizeof text.s, "%llu days", seconds / 86400);
    return text;
}

static struct backup_text format_age(const char *backup, const char *name)
{
    return format_duration(json_number(json_member(backup, name), "age_seconds"));
}

void ctl_print_backup_age(const char *status)
{
    const char *backup = json_member(status, "backup");
    if (json_has(backup, "last_backup"))
        printf("the last backup is %s old%s\n", format_age(backup, "last_backup").s,
               json_has(backup, "schedule") ? "" : ", and none is scheduled");
    else if (json_has(backup, "schedule"))
        printf("the first scheduled backup has not finished yet\n");
}

static void print_event(const char *backup, const char *name, const char *label)
{
    const char *event = json_member(backup, name);
    char text[TEXT_BYTES];
    if (!json_has(backup, name)) {
        printf("%-15snever\n", label);
        return;
    }
    printf("%-15s%.19s UTC, %s ago, node %u: %s\n", label,
           backup_text_timestamp(hlc_make(json_number(event, "time_us"), 0)).s,
           format_age(backup, name).s, (unsigned)json_number(event, "node"),
           json_text(event, "text", text, sizeof text));
}

static void print_state(const struct view *v)
{
    struct backup_schedule s;
    struct err err;
    char text[TEXT_BYTES];
    if (v->json) {
        printf("%.*s\n", (int)json_length(v->backup), v->backup);
        return;
    }
    bool has_schedule = json_has(v->backup, "schedule");
    json_text(v->backup, "schedule", text, sizeof text);
    printf("schedule       %s\n",
           has_schedule ? text : "none; see cairnctl backup schedule --help");
    if (has_schedule && !backup_schedule_parse(text, &s, &err))
        printf("               %s%s, full every %s, verified every %s, kept for %s\n",
               s.is_continuous ? "continuous" : "every ",
               s.is_continuous ? "" : format_duration(s.every_us / 1000000).s,
               format_duration(s.full_every_us / 1000000).s,
               format_duration(s.verify_every_us / 1000000).s,
               format_duration(s.keep_us / 1000000).s);
    if (json_number(v->backup, "running_on"))
        printf("next backup    running on node %u\n",
               (unsigned)json_number(v->backup, "running_on"));
    else if (has_schedule)
        printf("next backup    %.19s UTC\n",
               backup_text_timestamp(hlc_make(json_number(v->backup, "next_us"), 0)).s);
    print_event(v->backup, "last_backup", "last backup");
    print_event(v->backup, "last_verified", "last verified");
    print_event(v->backup, "last_failure", "last failure");
    if (json_has(v->backup, "problem"))
        printf("PROBLEM        %s\n", json_text(v->backup, "problem", text, sizeof text));
}

int ctl_backup_status_main(int argc, char **argv)
{
    struct view v = {0};
    if (ctl_arguments_read(argc, argv, 0, 0, &v.arguments))
        return CTL_WRONG_ARGUMENTS;
    enum ctl_exit status = refresh(&v);
    if (!status)
        print_state(&v);
    if (!status && json_has(v.backup, "problem"))
        status = CTL_NOT_HEALTHY;
    buf_done(&v.status);
    return status;
}

/* ---- declaring ---- */

/* An option that is left out has its value in `earlier`, and an empty one has its default. */
static enum ctl_exit read_schedule(const struct ctl_arguments *a,
                                   const struct backup_schedule *earlier, struct buf *text)
{
    buf_reset(text);
    backup_schedule_put(text, SCHEDULE_TO, a->operands[0]);
    for (int field = SCHEDULE_TO + 1; field < SCHEDULE_FIELD_COUNT; field++) {
        char option[32];
        snprintf(option, sizeof option, "--%s", backup_schedule_field_name(field));
        bool is_switch = field == SCHEDULE_CONTINUOUS || field == SCHEDULE_WITH_INDEXES;
        const char *value = ctl_argument(a, option);
        if (!value)
            value = earlier->values[field];
        else if (is_switch)
            value = "on";
        if (*value)
            backup_schedule_put(text, field, value);
    }

    struct backup_schedule schedule;
    struct err err;
    if (backup_schedule_parse(buf_text(text), &schedule, &err))
        return ctl_arguments_refuse(a, "%s", err.message);
    return CTL_DONE;
}

/* Completes the options with those that the destination has. It asks a session, because a node's
 * status can be some seconds old. */
static enum ctl_exit keep_options(const struct view *v, PGconn *conn, struct buf *text)
{
    struct backup_schedule earlier = {};
    struct err err;
    enum ctl_exit status = CTL_DONE;
    PGresult *result = PQexec(conn, "SHOW backup_schedule");
    if (PQresultStatus(result) != PGRES_TUPLES_OK || PQntuples(result) != 1) {
        status = ctl_report_failure(conn, result, v->json);
    } else if (*PQgetvalue(result, 0, 0) &&
               backup_schedule_parse(PQgetvalue(result, 0, 0), &earlier, &err)) {
        ctl_print_error(err.message, "Give all options, and add --reset.", err_sqlstate(err.code),
                        v->json);
        status = CTL_REFUSED;
    }
    PQclear(result);
    if (status)
        return status;

    if (backup_schedule_is_same_destination(earlier.values[SCHEDULE_TO], v->arguments.operands[0]))
        return read_schedule(&v->arguments, &earlier, text);

    /* The other options describe the earlier destination, but a lost key would expose the rows. */
    if (*earlier.values[SCHEDULE_KEY] && !ctl_argument(&v->arguments, "--key")) {
        ctl_print_error("the schedule has a key, which another destination does not inherit",
                        "Give --key, or --key '' for backups in plain text.",
                        err_sqlstate(ERR_OBJECT_NOT_IN_PREREQUISITE_STATE), v->json);
        return CTL_REFUSED;
    }
    return read_schedule(&v->arguments, &(struct backup_schedule){}, text);
}

static enum ctl_exit run_command(const struct view *v, PGconn *conn, const char *sql)
{
    PGresult *result = PQexec(conn, sql);
    bool is_done = PQresultStatus(result) == PGRES_COMMAND_OK;
    enum ctl_exit status = is_done ? CTL_DONE : ctl_report_failure(conn, result, v->json);
    PQclear(result);
    return status;
}

/* Completes and stores the schedule, or removes it if `text` is NULL. */
static enum ctl_exit declare(struct view *v, struct buf *text)
{
    PGconn *conn = NULL;
    struct buf sql = {0};
    enum ctl_exit status = refresh(v);
    if (!status)
        status = ctl_connect_node(&v->cluster, v->cluster.first, TOOL_SESSION_ADMINISTRATIVE,
                                  v->json, &conn);
    if (!status && text && !ctl_argument(&v->arguments, "--reset"))
        status = keep_options(v, conn, text);

    char *literal = !status && text ? PQescapeLiteral(conn, buf_text(text), text->len) : NULL;
    if (!status && text && !literal)
        status = ctl_report_failure(conn, NULL, v->json);
    if (!status && ctl_argument(&v->arguments, LOSS_GATE_OPTION))
        status = run_command(v, conn, "SET " STANDBY_ACCEPT_LOSS_SETTING " = on");

    buf_printf(&sql, "ALTER SYSTEM SET backup_schedule = %s", literal ? literal : "DEFAULT");
    if (!status)
        status = run_command(v, conn, buf_text(&sql));
    if (!status)
        status = refresh(v);
    PQfreemem(literal);
    PQfinish(conn);
    buf_done(&sql);
    return status;
}

/* Waits until a run of the schedule has ended, and prints the state. */
static enum ctl_exit await_result(struct view *v, uint64_t until_ms)
{
    uint64_t shown_us = 0;
    char result[16];
    while (json_has(v->backup, "schedule") && !json_has(v->backup, "last_result") &&
           ctl_clock_ms() < until_ms) {
        backup_progress(&shown_us, "waiting for the first backup to %s",
                        json_number(v->backup, "running_on") ? "finish" : "start");
        ctl_sleep_ms(POLL_MS);
        enum ctl_exit status = refresh(v);
        if (status)
            return status;
    }
    backup_progress_clear();
    print_state(v);
    if (!json_has(v->backup, "last_result"))
        return CTL_NOT_YET;
    json_text(v->backup, "last_result", result, sizeof result);
    return strcmp(result, "success") == 0 ? CTL_DONE : CTL_REFUSED;
}

int ctl_schedule_main(int argc, char **argv)
{
    struct view v = {0};
    struct buf text = {0};
    char *end = NULL;
    if (ctl_arguments_read(argc, argv, 1, 1, &v.arguments))
        return CTL_WRONG_ARGUMENTS;
    const char *timeout = ctl_argument(&v.arguments, "--timeout");
    bool waits = ctl_argument(&v.arguments, "--wait");
    double seconds = timeout ? strtod(timeout, &end) : 1e9;
    if (timeout && (!waits || end == timeout || *end || !(seconds >= 0 && seconds <= 1e9)))
        return ctl_arguments_refuse(&v.arguments,
                                    "--timeout requires --wait and must be a number of seconds");

    /* Wrong values are refused without a cluster. The switches that an option needs may be on. */
    struct backup_schedule assumed = {
        .values = {[SCHEDULE_CONTINUOUS] = "on", [SCHEDULE_WITH_INDEXES] = "on"}};
    if (ctl_argument(&v.arguments, "--reset"))
        assumed = (struct backup_schedule){};
    enum ctl_exit status = read_schedule(&v.arguments, &assumed, &text);
    if (!status)
        status = declare(&v, &text);
    if (!status && waits)
        status = await_result(&v, ctl_clock_ms() + (uint64_t)(seconds * 1000));
    else if (!status)
        print_state(&v);
    buf_done(&text);
    buf_done(&v.status);
    return status;
}

int ctl_unschedule_main(int argc, char **argv)
{
    struct view v = {0};
    if (ctl_arguments_read(argc, argv, 0, 0, &v.arguments))
        return CTL_WRONG_ARGUMENTS;
    enum ctl_exit status = declare(&v, NULL);
    if (!status)
        print_state(&v);
    buf_done(&v.status);
    return status;
}
