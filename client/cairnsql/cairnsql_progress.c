/* cairnsql_progress.c: draws the status line, and polls the server for its details. */
#include "client/cairnsql/cairnsql_progress.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/config/tool_session.h"
#include "base/control_character.h"

enum { DELAY_MS = 1000, DRAW_INTERVAL_MS = 250, QUERY_INTERVAL_MS = 2000, PARAMETERS_MAX = 100 };

static const char query[] = "SELECT coalesce('waiting for a lock of session ' ||"
                            "  nullif(array_to_string(pg_blocking_pids($1::int), ', '), ''),"
                            " (SELECT concat_ws(', ', phase, tuples_done || coalesce(' of ' || "
                            "tuples_total, '') || ' rows')"
                            "  FROM cairn_stat_progress WHERE pid = $1::int LIMIT 1))";

static int64_t read_clock_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void cairnsql_progress_init(struct cairnsql_progress *p, bool is_enabled)
{
    int64_t now = read_clock_ms();
    *p = (struct cairnsql_progress){.is_enabled = is_enabled,
                                    .started_ms = now,
                                    .next_draw_ms = now + DELAY_MS,
                                    .next_query_ms = now + DELAY_MS};
}

void cairnsql_progress_done(struct cairnsql_progress *p)
{
    cairnsql_progress_hide(p);
    PQfinish(p->monitor);
    *p = (struct cairnsql_progress){0};
}

void cairnsql_progress_hide(struct cairnsql_progress *p)
{
    if (p->is_shown)
        fputs("\r\033[K", stderr);
    p->is_shown = false;
}

static bool is_due(const struct cairnsql_progress *p)
{
    return p->is_enabled && read_clock_ms() >= p->next_draw_ms;
}

static void draw(struct cairnsql_progress *p)
{
    int64_t now = read_clock_ms();
    int seconds = (int)((now - p->started_ms) / 1000);
    struct buf detail = {0};
    control_character_escape(p->detail, strcspn(p->detail, "\n"), &detail);
    /* Wrapping is off meanwhile, so that the line stays in one row. */
    fprintf(stderr, "\r\033[K\033[?7lRunning for %d:%02d%s%s. Ctrl-C cancels. \033[?7h",
            seconds / 60, seconds % 60, detail.len ? ", " : "", buf_text(&detail));
    buf_done(&detail);
    p->is_shown = true;
    p->next_draw_ms = now + DRAW_INTERVAL_MS;
}

void cairnsql_progress_copied(struct cairnsql_progress *p, int64_t bytes, int64_t total_bytes)
{
    if (!is_due(p))
        return;
    int len = snprintf(p->detail, sizeof p->detail, "%.1f MB copied", (double)bytes / (1 << 20));
    if (total_bytes)
        snprintf(p->detail + len, sizeof p->detail - len, " (%d%%)",
                 (int)(100 * bytes / total_bytes));
    draw(p);
}

static void ignore_notice(void *context, const char *message)
{
}

/* Starts to connect to the same server as the same user. Later parameters take priority. */
static void open_monitor(struct cairnsql_progress *p, PGconn *conn)
{
    const char *const overrides[][2] = {{"host", PQhost(conn)},
                                        {"hostaddr", PQhostaddr(conn)},
                                        {"port", PQport(conn)},
                                        {"options", TOOL_SESSION_ADMINISTRATIVE},
                                        {"application_name", "cairnsql progress"}};
    const char *keywords[2 * PARAMETERS_MAX] = {0}, *values[2 * PARAMETERS_MAX] = {0};
    PQconninfoOption *options = PQconninfo(conn);
    int count = 0;
    for (; options && options[count].keyword && count < PARAMETERS_MAX; count++) {
        keywords[count] = options[count].keyword;
        values[count] = options[count].val;
    }
    for (size_t i = 0; i < sizeof overrides / sizeof *overrides; i++, count++) {
        keywords[count] = overrides[i][0];
        values[count] = overrides[i][1];
    }
    p->monitor = options ? PQconnectStartParams(keywords, values, 0) : NULL;
    p->monitor_state =
        PQstatus(p->monitor) == CONNECTION_BAD ? PGRES_POLLING_FAILED : PGRES_POLLING_WRITING;
    PQsetNoticeProcessor(p->monitor, ignore_notice, NULL);
    PQconninfoFree(options);
}

static void query_monitor(struct cairnsql_progress *p, PGconn *conn)
{
    if (read_clock_ms() < p->next_query_ms)
        return;
    if (!p->monitor)
        open_monitor(p, conn);
    if (p->monitor_state != PGRES_POLLING_OK || PQtransactionStatus(p->monitor) != PQTRANS_IDLE)
        return;
    char pid[16];
    snprintf(pid, sizeof pid, "%d", PQbackendPID(conn));
    if (!PQsendQueryParams(p->monitor, query, 1, NULL, (const char *[]){pid}, NULL, NULL, 0))
        p->monitor_state = PGRES_POLLING_FAILED;
    p->next_query_ms = read_clock_ms() + QUERY_INTERVAL_MS;
}

static void read_monitor(struct cairnsql_progress *p)
{
    if (p->monitor_state != PGRES_POLLING_OK) {
        p->monitor_state = PQconnectPoll(p->monitor);
        return;
    }
    bool is_usable = PQconsumeInput(p->monitor);
    for (PGresult *r; is_usable && !PQisBusy(p->monitor) && (r = PQgetResult(p->monitor));
         PQclear(r)) {
        is_usable = PQntuples(r) == 1;
        if (is_usable)
            snprintf(p->detail, sizeof p->detail, "%s", PQgetvalue(r, 0, 0));
    }
    if (!is_usable) {
        p->monitor_state = PGRES_POLLING_FAILED;
        p->detail[0] = 0;
    }
}

void cairnsql_progress_await(struct cairnsql_progress *p, PGconn *conn)
{
    while (p->is_enabled && PQisBusy(conn)) {
        query_monitor(p, conn);
        struct pollfd sockets[] = {
            {PQsocket(conn), POLLIN},
            {p->monitor_state == PGRES_POLLING_FAILED ? -1 : PQsocket(p->monitor),
             p->monitor_state == PGRES_POLLING_WRITING ? POLLOUT : POLLIN}};
        poll(sockets, 2, DRAW_INTERVAL_MS);
        if (!PQconsumeInput(conn))
            break;
        if (sockets[1].revents)
            read_monitor(p);
        if (is_due(p))
            draw(p);
    }
    cairnsql_progress_hide(p);
}
