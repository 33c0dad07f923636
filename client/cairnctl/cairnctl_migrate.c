/* cairnctl_migrate.c: reads the options of an import from PostgreSQL, and reports its outcome. */
#include "client/cairnctl/cairnctl_migrate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err_text.h"
#include "base/mem.h"
#include "client/backup/loss_gate.h"
#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_target.h"
#include "client/migrate/migrate.h"

static enum ctl_exit read_goal(const struct ctl_arguments *a, enum migrate_goal *goal)
{
    static const char *const names[] = {
        [MIGRATE_REPORT] = "--dry-run",  [MIGRATE_VERIFY] = "--once",
        [MIGRATE_CUTOVER] = "--cutover", [MIGRATE_REVERT] = "--revert",
        [MIGRATE_ABANDON] = "--abandon",
    };
    for (enum migrate_goal g = MIGRATE_REPORT; g <= MIGRATE_ABANDON; g++) {
        if (!ctl_argument(a, names[g]))
            continue;
        if (*goal != MIGRATE_FOLLOW)
            return ctl_arguments_refuse(a, "%s cannot be combined with %s", names[*goal], names[g]);
        *goal = g;
    }
    return CTL_DONE;
}

/* libpq's own errors would quote the password, or the part of it that became a host or a port. */
static bool is_valid_url(const char *url)
{
    PQconninfoOption *options = PQconninfoParse(url, NULL);
    bool is_valid = options != NULL;
    for (const PQconninfoOption *o = options; is_valid && o->keyword; o++) {
        if (!o->val || !*o->val)
            continue;
        if (strcmp(o->keyword, "host") == 0)
            is_valid = *o->val == '/' || !strchr(o->val + 1, '@');
        else if (strcmp(o->keyword, "port") == 0)
            is_valid = !o->val[strspn(o->val, "0123456789,")];
    }
    PQconninfoFree(options);
    return is_valid;
}

/* An import may run for days, and other users can read its arguments in the list of processes. */
static void hide_url(char *argument)
{
    char *rest = strstr(argument, "://") + strlen("://");
    memset(rest, '*', strlen(rest));
}

static enum ctl_exit read_options(const struct ctl_arguments *a, struct migrate_options *o)
{
    const char *jobs = ctl_argument(a, "--jobs");
    const char *pause = ctl_argument(a, "--max-pause");
    char *end;
    long count = strtol(jobs ? jobs : "4", &end, 10);
    if (*end || count < 1 || count > MIGRATE_JOBS_MAX)
        return ctl_arguments_refuse(a, "--jobs must be between 1 and %d", MIGRATE_JOBS_MAX);
    double seconds = strtod(pause ? pause : "2", &end);
    if (*end || !(seconds >= 0.1 && seconds <= 3600))
        return ctl_arguments_refuse(a, "--max-pause must be between 0.1 and 3600 seconds");
    if (!is_valid_url(a->operands[0]))
        return ctl_arguments_refuse(a, "the source's URL is malformed or has an unknown parameter; "
                                       "in a password, write %% as %%25, / as %%2F and @ as %%40");
    o->jobs = (int)count;
    o->pause_ms_max = (int)(seconds * 1000);
    o->omits_owners = ctl_argument(a, "--no-owner");
    o->skips_unsupported = ctl_argument(a, "--skip-unsupported");
    o->switch_command = ctl_argument(a, "--on-switch");
    o->database = ctl_argument(a, "--database");
    o->follows_back = ctl_argument(a, "--follow-back");
    o->accepts_loss = ctl_argument(a, LOSS_GATE_OPTION);
    o->is_forced = ctl_argument(a, "--force");
    if (o->is_forced && (pause || !ctl_argument(a, "--revert")))
        return ctl_arguments_refuse(a, "--force needs --revert, and cannot have --max-pause");
    if ((pause || o->switch_command) && !ctl_argument(a, "--cutover") &&
        !ctl_argument(a, "--revert"))
        return ctl_arguments_refuse(a, "--max-pause and --on-switch need --cutover or --revert");
    return read_goal(a, &o->goal);
}

int ctl_migrate_main(int argc, char **argv)
{
    struct ctl_arguments a;
    struct migrate_options options = {0};
    struct err err = {0};
    PGconn *target = NULL;
    if (ctl_arguments_read(argc, argv, 1, 1, &a) || read_options(&a, &options))
        return CTL_WRONG_ARGUMENTS;
    char *url = mem_strdup(a.operands[0]);
    options.source_url = url;
    hide_url((char *)a.operands[0]);
    enum ctl_exit status =
        options.is_forced ? CTL_DONE : ctl_target_connect_or_default(&a, &target);
    if (status && options.goal == MIGRATE_REVERT)
        fputs("If Cairn is lost, --revert --force reopens PostgreSQL without it.\n", stderr);
    /* Removing the slot and reopening a paused source must work while Cairn is down. */
    bool may_run = !status || options.goal == MIGRATE_ABANDON || options.goal == MIGRATE_CUTOVER;
    int rc = may_run ? migrate_run(&options, target, &err) : 0;
    free(url);
    if (!rc)
        return status;
    struct buf message = {0}, text = {0};
    buf_put_text(&message, err_text_get(&err, ERR_FIELD_MESSAGE, &text));
    if (*err.detail)
        buf_printf(&message, "\n%s", err_text_get(&err, ERR_FIELD_DETAIL, &text));
    ctl_print_error(buf_text(&message), err_text_get(&err, ERR_FIELD_HINT, &text),
                    err_sqlstate(err.code), false);
    buf_done(&message);
    buf_done(&text);
    switch (err.code) {
    case ERR_CONNECTION_FAILURE:
    case ERR_ADMIN_SHUTDOWN:
        return CTL_NO_ANSWER;
    case ERR_DATA_CORRUPTED:
        return CTL_NOT_HEALTHY;
    case ERR_QUERY_CANCELED:
    case ERR_SERIALIZATION_FAILURE:
        return CTL_NOT_YET;
    default:
        return CTL_REFUSED;
    }
}
