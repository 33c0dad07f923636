/* cairnctl_standby.c: makes a cluster a standby, and promotes it. */
#include "client/cairnctl/cairnctl_standby.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/config/backup_schedule.h"
#include "base/hash.h"
#include "base/mem.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_series.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_sql.h"
#include "client/cairnctl/cairnctl_streams.h"
#include "client/cairnctl/cairnctl_switchover.h"

enum { POLL_MS = 200, PATIENCE_MS = 60000, FIRST_REPORT_MS = 20000, MARKER_MS = 10000 };
enum { SUCCESSOR_MS = 5000 };
/* An immediate promotion waits briefly for the archive. A switchover is an outage meanwhile. */
enum { IMMEDIATE_MS = 5000, IMMEDIATE_POLL_MS = 50, CATCH_UP_LEASES = 2 };

struct contact {
    const struct ctl_cluster *cluster;
    const struct ctl_node *nodes[CTL_NODES_MAX]; /* The nodes whose SQL address is known. */
    struct backup_link link;
    bool has_answered;
    bool lacks_marker; /* The cluster was promoted, but its archive may not say so. */
    struct standby_state state;
    uint64_t shown_us;
    struct err err;
};

/* ---- requests ---- */

static struct pg_conn *connect_node(const void *ctx, size_t at)
{
    const struct contact *c = ctx;
    return ctl_sql_connect(c->cluster, c->nodes[at], NULL);
}

static struct contact *open_contact(const struct ctl_cluster *cluster)
{
    struct contact *c = mem_zalloc(1, sizeof *c);
    c->cluster = cluster;
    c->link = (struct backup_link){
        .cluster = cluster->id, .connect = connect_node, .ctx = c, .probes = true};
    for (int i = 0; i < cluster->n_nodes; i++) {
        if (cluster->nodes[i].id == cluster->first)
            c->link.turn = c->link.n_nodes;
        if (*cluster->nodes[i].sql)
            c->nodes[c->link.n_nodes++] = &cluster->nodes[i];
    }
    return c;
}

static bool may_retry(int code)
{
    return backup_link_may_retry(code) || code == ERR_STATEMENT_COMPLETION_UNKNOWN;
}

/* Prints the error, if `rc` is one, and returns the exit status. */
static enum ctl_exit close_contact(struct contact *take_c, int rc, bool json)
{
    backup_progress_clear();
    if (rc)
        ctl_print_error(take_c->err.message, take_c->err.hint, err_sqlstate(take_c->err.code),
                        json);
    else
        backup_link_end(&take_c->link);
    backup_link_done(&take_c->link);
    free(take_c);
    if (rc == ERR_CONNECTION_FAILURE)
        return CTL_NO_ANSWER;
    return !rc ? CTL_DONE : may_retry(rc) || rc == ERR_QUERY_CANCELED ? CTL_NOT_YET : CTL_REFUSED;
}

static int ask_once(struct contact *c, uint8_t request, const struct buf *arguments)
{
    struct backup_link *link = &c->link;
    if (!link->conn && backup_link_connect(link, &c->err))
        return c->err.code;
    c->has_answered = true;
    buf_put(backup_link_request(link, request), arguments->data, arguments->len);
    if (backup_link_ask(link, &c->err))
        return c->err.code;
    if (!standby_state_take(buf_reader_of(link->answer.data, link->answer.len), &c->state))
        return backup_link_fail_answer(&c->err);
    return 0;
}

/* Sends a request, and reads the state. It goes on through the loss of a node. */
static int ask(struct contact *c, uint8_t request, const struct buf *arguments)
{
    for (uint64_t until_ms = ctl_clock_ms() + PATIENCE_MS;; ctl_sleep_ms(POLL_MS)) {
        err_clear(&c->err);
        int rc = ask_once(c, request, arguments);
        if (rc)
            backup_env_disconnect(&c->link);
        if (!may_retry(rc) || !c->has_answered || ctl_clock_ms() > until_ms)
            return rc;
        backup_progress(&c->shown_us, "waiting for the cluster: %s", c->err.message);
    }
}

static int ask_state(struct contact *c)
{
    return ask(c, STANDBY_ASK_STATE, &(struct buf){0});
}

/* ---- following ---- */

static int ask_follow(struct contact *c, const char *source, uint64_t delay_s, bool may_replace)
{
    struct buf arguments = {0};
    buf_put_sized(&arguments, source, strlen(source));
    buf_put_le64(&arguments, delay_s);
    if (may_replace)
        buf_put_u8(&arguments, true);
    int rc = ask(c, STANDBY_ASK_FOLLOW, &arguments);
    buf_done(&arguments);
    return rc;
}

/* Waits until the new follower has tried its source and, if `is_for_load`, until the tables are
 * loaded. The position alone may be that of an earlier follower. */
static int await_follower(struct contact *c, bool is_for_load, uint64_t until_ms)
{
    const struct standby_state *state = &c->state;
    while (!*state->error &&
           (strcmp(state->progress, STANDBY_STARTING) == 0 || (is_for_load && !state->position))) {
        if (ctl_clock_ms() >= until_ms)
            return is_for_load && !state->position
                       ? err_set(&c->err, ERR_QUERY_CANCELED,
                                 "the standby has not loaded the archive yet")
                       : 0;
        backup_progress(&c->shown_us, "%s", *state->progress ? state->progress : "loading");
        ctl_sleep_ms(POLL_MS);
        if (ask_state(c))
            return c->err.code;
    }
    if (!*state->error)
        return 0;
    err_set(&c->err, ERR_IO_ERROR, "%s", state->error);
    return err_hint(&c->err, "The cluster is a standby now, and keeps trying. To correct the "
                             "source or its options, run this command again.");
}

enum ctl_exit ctl_standby_follow(const struct ctl_cluster *cluster, const char *source,
                                 uint64_t delay_s, bool json)
{
    struct contact *c = open_contact(cluster);
    int rc = ask_follow(c, source, delay_s, false);
    if (!rc && await_follower(c, false, ctl_clock_ms() + FIRST_REPORT_MS)) {
        backup_progress_clear();
        fprintf(stderr, "warning: the standby cannot follow its archive yet: %s\n", c->err.message);
    }
    return close_contact(c, rc, json);
}

static int pass_gate_of_later_commits(struct contact *c, const struct ctl_arguments *a)
{
    struct loss_gate gate = {.is_accepted = ctl_argument(a, LOSS_GATE_OPTION)};
    backup_progress_clear();
    loss_gate_add(&gate, "any commits that this standby has applied, and that the source lacks; "
                         "they can still be read here");
    int rc = loss_gate_pass(&gate, &c->err);
    loss_gate_done(&gate);
    return rc;
}

static bool has_error(const struct contact *c, const char *start)
{
    return strncmp(c->state.error, start, strlen(start)) == 0;
}

/* Another standby of a running primary is only some rounds behind, so it gets time to catch up. */
static int await_source(struct contact *c, const struct ctl_arguments *a, uint64_t until_ms)
{
    bool is_for_load = ctl_argument(a, "--wait");
    int rc = await_follower(c, is_for_load, until_ms);
    if (!has_error(c, STANDBY_AHEAD_SO_FAR) || ctl_argument(a, LOSS_GATE_OPTION))
        return rc;

    uint64_t limit_ms = ctl_clock_ms() + CATCH_UP_LEASES * c->state.lease_ms;
    if (is_for_load && until_ms < limit_ms)
        limit_ms = until_ms;

    while (has_error(c, STANDBY_AHEAD_SO_FAR) && ctl_clock_ms() < limit_ms) {
        backup_progress(&c->shown_us, "waiting for the source to catch up");
        ctl_sleep_ms(POLL_MS);
        if (ask_state(c))
            return c->err.code;
    }
    return await_follower(c, is_for_load, until_ms);
}

/* A standby that refuses to replace its data by the new archive returns to its earlier one. */
static int follow(struct contact *c, const char *source, uint64_t delay_s,
                  const struct ctl_arguments *a, uint64_t until_ms)
{
    /* A cluster of an old version has no state, and FOLLOW says what to do about that. */
    int rc = ask_state(c);
    if (rc && rc != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        return rc;

    const struct standby_state earlier = c->state;
    if (ask_follow(c, source, delay_s, ctl_argument(a, "--replace")))
        return c->err.code;
    rc = await_source(c, a, until_ms);
    bool is_ahead = has_error(c, STANDBY_AHEAD);
    if (!rc || !earlier.is_standby || !(is_ahead || standby_error_is_other_history(c->state.error)))
        return rc;
    if (is_ahead && !pass_gate_of_later_commits(c, a))
        return ask_follow(c, source, delay_s, true)
                   ? (int)c->err.code
                   : await_follower(c, ctl_argument(a, "--wait"), until_ms);

    struct err refusal = c->err;
    if (ask_follow(c, earlier.source, earlier.delay_s, false))
        return c->err.code;
    c->err = refusal;
    if (is_ahead)
        return c->err.code;
    return err_hint(&c->err, "The standby keeps its data and its earlier source.");
}

static void print_note(const struct standby_state *state)
{
    if (*state->note)
        fprintf(stderr, "warning: %s\n", state->note);
}

static void print_following(const struct standby_state *state, const char *place, bool json)
{
    backup_progress_clear();
    print_note(state);
    if (json)
        print_json(
            "{\"role\":\"standby\",\"source\":\"%s\",\"delay_seconds\":%llu,\"loaded\":%s}\n",
            place, (unsigned long long)state->delay_s, state->position ? "true" : "false");
    else if (state->position)
        printf("following %s, applied up to %s\n", place, backup_text_timestamp(state->position).s);
    else
        printf("following %s; \"cairnctl standby status\" shows the progress of the first load\n",
               place);
}

static enum ctl_exit read_delay(const struct ctl_arguments *a, uint64_t *delay_s)
{
    const char *delay = ctl_argument(a, "--delay");
    if (!delay)
        return CTL_DONE;
    *delay_s = 0;
    if (strcmp(delay, "0") == 0 || strcmp(delay, "0s") == 0)
        return CTL_DONE;

    struct buf text = {0};
    struct backup_schedule parsed;
    struct err err;
    backup_schedule_put(&text, SCHEDULE_TO, "/");
    backup_schedule_put(&text, SCHEDULE_EVERY, delay);
    bool is_valid = !backup_schedule_parse(buf_text(&text), &parsed, &err) &&
                    parsed.every_us / 1000000 <= INT32_MAX;
    buf_done(&text);
    if (!is_valid)
        return ctl_arguments_refuse(a, "--delay must be 0 or a duration such as 30s, 15min, 6h or "
                                       "7d");
    *delay_s = parsed.every_us / 1000000;
    return CTL_DONE;
}

/* The options have the syntax of a schedule's. One that is left out has its value in `earlier`, and
 * an empty one has none. */
static enum ctl_exit read_source(const struct ctl_arguments *a,
                                 const struct backup_schedule *earlier, struct buf *text)
{
    static const enum backup_schedule_field fields[] = {SCHEDULE_KEY, SCHEDULE_ENDPOINT,
                                                        SCHEDULE_REGION, SCHEDULE_ADDRESSING};
    struct backup_schedule parsed;
    struct err err;
    buf_reset(text);
    backup_schedule_put(text, SCHEDULE_TO, a->operands[0]);
    if (backup_schedule_parse(buf_text(text), &parsed, &err))
        return ctl_arguments_refuse(a, "the source must be an absolute directory or "
                                       "s3://BUCKET/PREFIX, with at most 511 bytes");

    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        char option[32];
        snprintf(option, sizeof option, "--%s", backup_schedule_field_name(fields[i]));
        const char *value = ctl_argument(a, option);
        bool applies = fields[i] == SCHEDULE_KEY || backup_place_is_bucket(a->operands[0]);
        if (!value && applies)
            value = earlier->values[fields[i]];
        if (value && *value)
            backup_schedule_put(text, fields[i], value);
    }
    if (backup_schedule_parse(buf_text(text), &parsed, &err))
        return ctl_arguments_refuse(a, "invalid option%s", strchrnul(err.message, ':'));
    return CTL_DONE;
}

/* Completes the options with those that the standby has. */
static enum ctl_exit keep_options(const struct ctl_arguments *a, const struct ctl_role *role,
                                  struct buf *source, uint64_t *delay_s)
{
    char declaration[STANDBY_SOURCE_BYTES];
    struct backup_schedule earlier;
    struct err err;
    json_text(role->standby, "declaration", declaration, sizeof declaration);
    if (backup_schedule_parse(declaration, &earlier, &err)) {
        ctl_print_error(err.message, err.hint, err_sqlstate(err.code), role->json);
        return CTL_REFUSED;
    }

    if (!ctl_argument(a, "--delay"))
        *delay_s = json_number(role->standby, "delay_seconds");
    return read_source(a, &earlier, source);
}

/* A cluster has a successor once that is known to have every commit. */
static bool may_have_own_commits(const struct ctl_role *role)
{
    return ctl_role_is(role, "demoted") && !ctl_role_has(role, "successor");
}

/* The first load replaces all that a former primary has. */
static enum ctl_exit pass_gate(const struct ctl_arguments *a, struct ctl_role *role)
{
    /* The node refuses a cluster whose switchover can still be finished or canceled. */
    if (ctl_role_is(role, "demoted") && !json_true(role->standby, "replaced"))
        return CTL_DONE;

    /* A primary that has just handed over learns of its successor with its next look. */
    struct loss_gate gate = {.is_accepted = ctl_argument(a, LOSS_GATE_OPTION)};
    enum ctl_exit status = CTL_DONE;
    uint64_t until_ms = ctl_clock_ms() + (gate.is_accepted ? 0 : SUCCESSOR_MS);
    while (!status && may_have_own_commits(role) && ctl_clock_ms() < until_ms) {
        ctl_sleep_ms(POLL_MS);
        status = ctl_role_refresh(role);
    }
    if (status)
        return status;

    if (may_have_own_commits(role))
        loss_gate_add(&gate, "any commits of this former primary, and any prepared transactions, "
                             "that the promoted standby had not applied; the commits can still be "
                             "read here");
    return ctl_pass_gate(ctl_streams_add_missing(role, NULL, &gate), &gate, role->json);
}

int ctl_standby_follow_main(int argc, char **argv)
{
    struct ctl_arguments a;
    struct buf source = {0};
    uint64_t delay_s = 0;
    char *end = NULL;
    if (ctl_arguments_read(argc, argv, 1, 1, &a))
        return CTL_WRONG_ARGUMENTS;
    const char *timeout = ctl_argument(&a, "--timeout");
    bool waits = ctl_argument(&a, "--wait"), json = ctl_argument(&a, "--json");
    double seconds = timeout ? strtod(timeout, &end) : 1e9;
    if (timeout && (!waits || end == timeout || *end || !(seconds >= 0 && seconds <= 1e9)))
        return ctl_arguments_refuse(&a,
                                    "--timeout requires --wait and must be a number of seconds");

    struct ctl_role role = {.url = ctl_argument(&a, "--url"), .json = json};
    enum ctl_exit status = read_delay(&a, &delay_s);
    if (!status)
        status = read_source(&a, &(struct backup_schedule){0}, &source);
    if (!status)
        status = ctl_role_refresh(&role);
    if (!status)
        status = ctl_role_is(&role, "standby") ? keep_options(&a, &role, &source, &delay_s)
                                               : pass_gate(&a, &role);

    if (!status) {
        struct contact *c = open_contact(&role.cluster);
        uint64_t until_ms = ctl_clock_ms() + (waits ? (uint64_t)(seconds * 1000) : FIRST_REPORT_MS);
        int rc = follow(c, buf_text(&source), delay_s, &a, until_ms);
        if (!rc)
            print_following(&c->state, a.operands[0], json);
        status = close_contact(c, rc, json);
    }
    buf_done(&source);
    ctl_role_done(&role);
    return status;
}

/* ---- promoting ---- */

/* Has the follower apply what the archive has up to `until`, and reach the aim. For the marker
 * alone, a failure of the archive is no error. */
static int catch_up(struct contact *c, hlc_time until, enum standby_aim aim)
{
    const struct standby_state *state = &c->state;
    uint64_t seed[] = {backup_clock_us(), (uint64_t)getpid()};
    uint64_t number = hash_bytes(seed, sizeof seed, 0) | 1;
    struct buf arguments = {0};
    buf_put_le64(&arguments, number);
    buf_put_le64(&arguments, until);
    buf_put_u8(&arguments, aim);

    bool is_immediate = aim == STANDBY_AIM_MARKER;
    uint64_t until_ms = is_immediate ? ctl_clock_ms() + IMMEDIATE_MS : UINT64_MAX;
    int rc;
    while (!(rc = ask(c, STANDBY_ASK_HURRY, &arguments)) && state->is_standby &&
           state->answered != number && ctl_clock_ms() < until_ms) {
        if (*state->progress)
            backup_progress(&c->shown_us, "%s", state->progress);
        else if (aim)
            backup_progress(&c->shown_us, "waiting for the old primary to stop writing");
        else
            backup_progress(&c->shown_us, "applying the rest of the archive, now at %s",
                            backup_text_timestamp(state->applied_ts).s);
        ctl_sleep_ms(is_immediate ? IMMEDIATE_POLL_MS : POLL_MS);
    }
    buf_done(&arguments);

    if (rc || is_immediate || !state->is_standby || !*state->answer)
        return rc;
    err_set(&c->err, ERR_IO_ERROR, "the standby was not promoted: %s", state->answer);
    if (!state->applied_ts)
        return c->err.code;
    return err_hint(&c->err,
                    "With --now, it is promoted with its data as of %s, but another cluster may "
                    "then accept writes too.",
                    backup_text_timestamp(state->applied_ts).s);
}

/* The marker demotes the primary, so it is written only for a promotion that can succeed. */
static int take_over(struct contact *c, const struct ctl_promotion *how, hlc_time until)
{
    const struct standby_state *state = &c->state;
    if (!how->is_immediate && catch_up(c, until, STANDBY_AIM_FILES))
        return c->err.code;
    if (how->detaches || !standby_state_is_promotable(state, until))
        return 0;

    if (how->is_immediate) /* No file is that old, so none is applied. */
        return catch_up(c, hlc_make(1, 0), STANDBY_AIM_MARKER);
    return catch_up(c, until, until == HLC_MAX ? STANDBY_AIM_FINAL_FILE : STANDBY_AIM_EXPIRY);
}

static void warn_of_old_primary(const struct standby_state *standby)
{
    if (standby->is_source_standby)
        fputs("warning: the source was another standby, whose primary does not see the marker. "
              "Run \"cairnctl standby demote\" on that primary if it returns.\n",
              stderr);
    else if (!standby->is_source_final)
        fputs("warning: the old primary has not handed over. Any later commits there are lost.\n",
              stderr);
}

/* If an earlier request has committed, this one finishes its recovery of prepared transactions, and
 * is then refused. */
static int ask_promote(struct contact *c, hlc_time until, const struct ctl_promotion *how)
{
    struct buf arguments = {0};
    uint64_t promoted_generation = c->state.generation + c->state.is_standby;
    buf_put_le64(&arguments, until);
    buf_put_u8(&arguments, how->detaches);
    buf_put_u8(&arguments, how->adopts_streams);

    int rc = ask(c, STANDBY_ASK_PROMOTE, &arguments);
    struct err failure = c->err;
    buf_done(&arguments);
    if (rc == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE && !ask_state(c) && !c->state.is_standby &&
        c->state.generation >= promoted_generation)
        return 0;
    c->err = failure;
    return rc;
}

static void print_promotion(const struct standby_state *state, const struct ctl_promotion *how,
                            bool is_new)
{
    struct buf_reader names = is_new ? state->prepared : buf_reader_of("", 0);
    bool prints_json = how->json && !how->is_quiet;
    struct backup_text applied = backup_text_timestamp(state->applied_ts);
    backup_progress_clear();
    if (prints_json)
        print_json("{\"role\":\"primary\",\"generation\":%llu,\"applied\":\"%s\","
                   "\"lost_prepared_transactions\":[",
                   (unsigned long long)state->generation, state->applied_ts ? applied.s : "");
    else if (!how->is_quiet && is_new)
        printf("promoted to generation %llu, with the data as of %s\n",
               (unsigned long long)state->generation, applied.s);
    else if (!how->is_quiet)
        printf("the cluster is a primary already\n");
    for (bool is_first = true; buf_reader_left(&names) && !names.bad; is_first = false) {
        char name[STANDBY_TEXT_BYTES];
        standby_take_text(&names, name, sizeof name);
        if (prints_json)
            print_json("%s\"%s\"", is_first ? "" : ",", name);
        else
            fprintf(how->is_quiet ? stderr : stdout, "lost prepared transaction: %s\n", name);
    }
    if (prints_json)
        printf("]}\n");
    fflush(stdout);
    print_note(state);
}

/* The new primary writes its marker if that is missing, and then forgets its source. `was_claimed`
 * says that the promotion has waited for the marker, so that only an error can disprove it. */
static void await_marker(struct contact *c, bool was_claimed)
{
    uint64_t until_ms = ctl_clock_ms() + MARKER_MS;
    while (*c->state.source && !*c->state.error && ctl_clock_ms() < until_ms && !ask_state(c))
        ctl_sleep_ms(*c->state.source ? POLL_MS : 0);

    c->lacks_marker = *c->state.source && (*c->state.error || !was_claimed);
    if (c->lacks_marker)
        fprintf(stderr,
                "warning: the archive has no marker of the promotion yet%s%s\n"
                "Stop the clients of the old primary, which may still accept writes.\n",
                *c->state.error ? ": " : "", c->state.error);
}

static int promote(struct contact *c, const struct ctl_promotion *how, bool accepts_delay)
{
    hlc_time until = how->as_of ? how->as_of : HLC_MAX;
    if (ask_state(c))
        return c->err.code;
    bool is_new = c->state.is_standby;
    if (c->state.is_demoted) {
        err_set(&c->err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the cluster is a demoted primary, and not a standby");
        return err_hint(&c->err, "Let it follow the new primary with \"cairnctl standby follow\".");
    }
    if (is_new && c->state.delay_s && !accepts_delay) {
        err_set(&c->err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the standby is delayed, and has the data as of %s",
                c->state.applied_ts ? backup_text_timestamp(c->state.applied_ts).s : "no time yet");
        return err_hint(&c->err, "Choose what to apply first: --now for nothing, --as-of TIME, "
                                 "or --as-of latest for everything.");
    }

    if (is_new && take_over(c, how, until))
        return c->err.code;
    const struct standby_state standby = c->state;
    if (ask_promote(c, until, how))
        return c->err.code;
    print_promotion(&c->state, how, is_new);
    if (c->state.is_detached)
        return 0;

    if (is_new && !how->is_quiet && !how->json)
        warn_of_old_primary(&standby);
    await_marker(c, is_new && !how->is_immediate);
    return 0;
}

enum ctl_exit ctl_standby_promote(const struct ctl_cluster *cluster,
                                  const struct ctl_promotion *how)
{
    struct contact *c = open_contact(cluster);
    return close_contact(c, promote(c, how, true), how->json);
}

int ctl_standby_promote_main(int argc, char **argv)
{
    struct ctl_arguments a;
    struct ctl_cluster cluster = {0};
    struct buf status_text = {0};
    if (ctl_arguments_read(argc, argv, 0, 0, &a))
        return CTL_WRONG_ARGUMENTS;
    if (ctl_argument(&a, "--from"))
        return ctl_switchover(&a);
    if (ctl_argument(&a, "--timeout"))
        return ctl_arguments_refuse(&a, "--timeout requires --from");
    const char *as_of = ctl_argument(&a, "--as-of");
    struct ctl_promotion how = {.is_immediate = ctl_argument(&a, "--now"),
                                .json = ctl_argument(&a, "--json"),
                                .detaches = ctl_argument(&a, "--detach")};
    if (as_of && how.is_immediate)
        return ctl_arguments_refuse(&a, "--now cannot be combined with --as-of");
    if (as_of && strcmp(as_of, "latest") != 0 && !(how.as_of = backup_text_parse_timestamp(as_of)))
        return ctl_arguments_refuse(&a, "--as-of must be \"latest\", or a date, time and zone such "
                                        "as '2026-12-19 14:31:07.811+01'");
    enum ctl_exit status = ctl_contact(ctl_argument(&a, "--url"), how.json, &cluster, &status_text);
    buf_done(&status_text);
    if (status)
        return status;
    struct contact *c = open_contact(&cluster);
    int rc = promote(c, &how, as_of || how.is_immediate);
    bool lacks_marker = c->lacks_marker;
    status = close_contact(c, rc, how.json);
    return lacks_marker ? CTL_NOT_HEALTHY : status;
}
