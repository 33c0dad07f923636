/* cairnsql_progress.h: a status line for statements that run longer than a second.
 *
 * The line shows the elapsed time. A second connection, which lasts until the statement ends, asks
 * the server what the statement is doing. If that fails, the line shows only the time.
 */
#ifndef CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_PROGRESS_H
#define CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_PROGRESS_H

#include <libpq-fe.h>
#include <stdint.h>

struct cairnsql_progress {
    bool is_enabled, is_shown;
    int64_t started_ms, next_draw_ms, next_query_ms;
    PGconn *monitor;
    PostgresPollingStatusType monitor_state;
    char detail[200];
};

/* The other functions do nothing unless `is_enabled` is true. */
void cairnsql_progress_init(struct cairnsql_progress *p, bool is_enabled);
void cairnsql_progress_done(struct cairnsql_progress *p);
/* Shows the line until the next result of `conn` has arrived. */
void cairnsql_progress_await(struct cairnsql_progress *p, PGconn *conn);
/* Shows how much a COPY has transferred. The total is 0 if it is unknown. */
void cairnsql_progress_copied(struct cairnsql_progress *p, int64_t bytes, int64_t total_bytes);
/* Removes the line, so that something else can be printed. */
void cairnsql_progress_hide(struct cairnsql_progress *p);

#endif
