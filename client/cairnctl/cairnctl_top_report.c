/* cairnctl_top_report.c: composes one screen of `cairnctl top`.
 *
 * The nodes' states come over HTTP, which works without a quorum. All else comes from system views.
 */
#include "client/cairnctl/cairnctl_top_report.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/hashmap.h"
#include "base/mem.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_json.h"

#define ONE_LINE(text) "regexp_replace(left(" text ", 300), '\\s+', ' ', 'g')"

/* A query of counters returns a key, COUNTERS numbers and a label. */
enum { COUNTERS = 4, LABEL_COLUMN = COUNTERS + 1 };
enum { COMMITS, ROLLBACKS, ROWS_READ, ROWS_WRITTEN };
enum { TIME_MS, CALLS, ROWS, ERRORS };

/* The alias cairnctl_top keeps these queries out of the list of statements. */
static const char nodes_query[] =
    "SELECT node_id AS cairnctl_top, sum(xact_commit), sum(xact_rollback), sum(tup_returned), "
    "sum(tup_inserted + tup_updated + tup_deleted), sum(numbackends) "
    "FROM cairn_node_stat_database GROUP BY 1";
static const char statements_query[] =
    "SELECT queryid AS cairnctl_top, sum(total_exec_time), sum(calls), sum(rows), "
    "sum(errors), " ONE_LINE(
        "min(query)") " FROM pg_stat_statements "
                      "WHERE toplevel AND query NOT LIKE '% AS cairnctl_top,%' GROUP BY 1";
static const char sessions_query[] =
    "SELECT pid AS cairnctl_top, rpad(usename, 10), rpad(datname, 10), "
    "CASE WHEN state <> 'active' THEN 'idle in txn' ELSE coalesce(wait_event_type, state) END, "
    "greatest(0, extract(epoch FROM now() - coalesce(xact_start, query_start))), "
    "blockers, " ONE_LINE(
        "query") " FROM pg_stat_activity LEFT JOIN "
                 "(SELECT pid, string_agg(DISTINCT blocking_pid::text, ',') AS blockers "
                 "FROM cairn_lock_waits GROUP BY pid) w USING (pid) "
                 "WHERE state <> 'idle' AND pid <> pg_backend_pid() ORDER BY 5 DESC";

/* ---- rates ---- */

struct rate {
    const char *key, *label; /* They are valid until the next sample. */
    double per_second[COUNTERS];
};

struct rates {
    struct rate *list;
    int count;
};

/* Takes a new sample. Without an earlier one, and for counters that were reset, the rates are 0.
 * The caller frees out->list. Returns false if the query fails. */
static bool measure(struct ctl_probe *probe, const char *query, struct top_sample *sample,
                    struct rates *out)
{
    struct timespec now;
    struct hashmap by_key;
    struct top_sample before = *sample;
    clock_gettime(CLOCK_MONOTONIC, &now);
    sample->taken_s = (double)now.tv_sec + ((double)now.tv_nsec / 1e9);
    probe->warning[0] = 0;
    sample->rows = ctl_probe_query(probe, query);
    memcpy(sample->warning, probe->warning, sizeof sample->warning);
    /* The totals of a node that has returned would look like the work of one interval. */
    bool is_comparable = before.rows && strcmp(before.warning, sample->warning) == 0;
    out->count = PQntuples(sample->rows);
    out->list = mem_zalloc((size_t)out->count + 1, sizeof *out->list);
    double elapsed_s = sample->taken_s - before.taken_s;
    hashmap_init(&by_key);
    for (int row = 0; row < out->count; row++) {
        struct rate *rate = &out->list[row];
        rate->key = PQgetvalue(sample->rows, row, 0);
        rate->label = PQgetvalue(sample->rows, row, LABEL_COLUMN);
        for (int i = 0; is_comparable && i < COUNTERS; i++)
            rate->per_second[i] = strtod(PQgetvalue(sample->rows, row, i + 1), NULL) / elapsed_s;
        hashmap_put(&by_key, rate->key, strlen(rate->key), rate);
    }
    for (int row = 0; row < PQntuples(before.rows); row++) {
        const char *key = PQgetvalue(before.rows, row, 0);
        struct rate *rate = hashmap_get(&by_key, key, strlen(key));
        for (int i = 0; rate && i < COUNTERS; i++) {
            double earlier = strtod(PQgetvalue(before.rows, row, i + 1), NULL) / elapsed_s;
            rate->per_second[i] = rate->per_second[i] > earlier ? rate->per_second[i] - earlier : 0;
        }
    }
    hashmap_done(&by_key);
    PQclear(before.rows);
    return sample->rows != NULL;
}

/* ---- nodes ---- */

/* Node 0 is the one that is asked. */
static const char *ask_summary(const struct ctl_cluster *c, uint32_t node, struct buf *in)
{
    char path[48];
    snprintf(path, sizeof path, "/status/of?%u&summary", node);
    buf_reset(in);
    return ctl_ask(c->url, &(struct ctl_question){.path = path, .has_tls = c->has_tls}, in);
}

/* Finds a node at the given addresses, or at those of the nodes that were known before. */
static bool reconnect(struct top_source *source, struct buf *out)
{
    struct ctl_cluster *c = &source->cluster;
    struct ctl_contact_failure failure;
    struct buf urls = {0};
    buf_put_text(&urls, ctl_ask_urls(source->urls));
    for (int i = 0; i < c->n_nodes; i++)
        if (c->nodes[i].http[0] && c->nodes[i].id != c->first)
            buf_printf(&urls, ",%s%s", c->has_tls ? "https://" : "", c->nodes[i].http);
    ctl_probe_close(&source->probe);
    cluster_done(c);
    memset(c, 0, sizeof *c);
    const char *status = ctl_contact_ask(buf_text(&urls), c, &source->status, &failure);
    bool is_found = status && cluster_learn(c, status);
    if (!is_found)
        buf_printf(out, "%s\n%s\n", failure.message, failure.hint);
    buf_done(&urls);
    return is_found;
}

static void put_node(uint32_t id, const char *status, const struct rates *rates, struct buf *out)
{
    const char *groups = json_member(status, "groups"), *disk = json_member(status, "disk");
    const char *problem = json_item(json_member(status, "troubles"), NULL);
    const struct rate *rate = rates->list, *end = rate + rates->count;
    char text[200];
    uint32_t led_count = 0;
    for (const char *group = NULL; (group = json_item(groups, group));)
        led_count += json_number(group, "leader") == id;
    buf_printf(out, "%4u %5u %7.0f", id, led_count,
               (double)json_number(status, "memory_bytes") / (1 << 20));
    if (disk)
        buf_printf(out, " %8.1f", (double)json_number(disk, "free_bytes") / (1 << 30));
    else
        buf_printf(out, " %8s", "-");
    while (rate < end && strtoul(rate->key, NULL, 10) != id)
        rate++;
    if (rate < end)
        buf_printf(out, " %8s %9.0f %8.0f %9.0f %9.0f", rate->label, rate->per_second[COMMITS],
                   rate->per_second[ROLLBACKS], rate->per_second[ROWS_READ],
                   rate->per_second[ROWS_WRITTEN]);
    problem = problem ? problem : json_item(json_member(status, "warnings"), NULL);
    if (problem)
        buf_printf(out, "\n     ! %s", json_text(problem, "text", text, sizeof text));
    buf_put_u8(out, '\n');
}

static void put_nodes(const struct ctl_cluster *c, const char *summary, const struct rates *rates,
                      struct buf *out)
{
    const char *nodes = json_member(summary, "nodes");
    struct buf page = {0};
    struct tm parts;
    char clock[16];
    time_t now = time(NULL);
    uint32_t count = 0, live_count = 0;
    for (const char *node = NULL; (node = json_item(nodes, node)); count++)
        live_count += json_true(node, "alive");
    strftime(clock, sizeof clock, "%H:%M:%S", localtime_r(&now, &parts));
    buf_printf(out, "%s  %u of %u nodes up, as node %u sees it%s\n\n", clock, live_count, count,
               c->first,
               json_item(json_member(summary, "leaderless"), NULL) ? "; DATA IS UNAVAILABLE" : "");
    buf_put_text(out,
                 "NODE LEADS  MEM MB  FREE GB SESSIONS COMMITS/S ABORTS/S    READ/S WRITTEN/S\n");
    for (const char *node = NULL; (node = json_item(nodes, node));) {
        uint32_t id = (uint32_t)json_number(node, "id");
        bool is_alive = json_true(node, "alive");
        const char *status = id == c->first ? summary : NULL;
        if (!status && is_alive)
            status = ask_summary(c, id, &page);
        if (status)
            put_node(id, status, rates, out);
        else
            buf_printf(out, "%4u  %s\n", id, is_alive ? "silent" : "DOWN");
    }
    buf_done(&page);
}

/* ---- sessions and statements ---- */

static bool put_sessions(struct ctl_probe *probe, int rows_max, struct buf *out)
{
    enum { PID, ROLE, DATABASE, STATE, AGE, BLOCKERS, QUERY };
    PGresult *r = ctl_probe_query(probe, sessions_query);
    if (!r)
        return false;
    buf_printf(out, "\n%10s %-10s %-10s %-11s %7s %-10s QUERY\n", "PID", "ROLE", "DATABASE",
               "STATE", "AGE S", "BLOCKED BY");
    for (int i = 0; i < PQntuples(r) && i < rows_max; i++)
        buf_printf(out, "%10s %s %s %-11s %7.1f %-10s %s\n", PQgetvalue(r, i, PID),
                   PQgetvalue(r, i, ROLE), PQgetvalue(r, i, DATABASE), PQgetvalue(r, i, STATE),
                   strtod(PQgetvalue(r, i, AGE), NULL), PQgetvalue(r, i, BLOCKERS),
                   PQgetvalue(r, i, QUERY));
    if (PQntuples(r) > rows_max)
        buf_printf(out, "  (%d more)\n", PQntuples(r) - rows_max);
    buf_put_text(out, PQntuples(r) ? "" : "  (all sessions are idle)\n");
    PQclear(r);
    return true;
}

static int compare_load(const void *a, const void *b)
{
    const double *x = ((const struct rate *)a)->per_second;
    const double *y = ((const struct rate *)b)->per_second;
    return (x[TIME_MS] < y[TIME_MS]) - (x[TIME_MS] > y[TIME_MS]);
}

static bool put_statements(struct top_source *source, int rows_max, struct buf *out)
{
    struct rates rates;
    int shown_count = 0;
    bool is_measured = measure(&source->probe, statements_query, &source->statements, &rates);
    qsort(rates.list, (size_t)rates.count, sizeof *rates.list, compare_load);
    buf_put_text(out, "\n  LOAD  CALLS/S   MEAN MS   ROWS/S ERRORS/S STATEMENT\n");
    for (int i = 0; i < rates.count && shown_count < rows_max; i++) {
        const double *v = rates.list[i].per_second;
        if (v[CALLS] + v[ERRORS] <= 0)
            continue;
        buf_printf(out, "%6.2f %8.1f %9.2f %8.0f %8.1f %s\n", v[TIME_MS] / 1e3, v[CALLS],
                   v[CALLS] > 0 ? v[TIME_MS] / v[CALLS] : 0, v[ROWS], v[ERRORS],
                   rates.list[i].label);
        shown_count++;
    }
    buf_put_text(out, shown_count || !is_measured ? "" : "  (none ended in this interval)\n");
    free(rates.list);
    return is_measured;
}

/* Returns the rows that each of the remaining sections may have, besides its heading and notes. */
static int share_lines(struct buf *out, int line_count, int section_count)
{
    enum { OVERHEAD_LINES = 3, ROWS_MIN = 3 };
    for (const char *at = buf_text(out); *at; at++)
        line_count -= *at == '\n';
    int rows = (line_count / section_count) - OVERHEAD_LINES;
    return rows > ROWS_MIN ? rows : ROWS_MIN;
}

enum top_result top_report(struct top_source *source, int line_count, struct buf *out)
{
    struct ctl_cluster *c = &source->cluster;
    struct ctl_probe *probe = &source->probe;
    struct buf page = {0};
    struct rates rates;
    const char *summary = c->n_nodes ? ask_summary(c, 0, &page) : NULL;
    if (!summary && reconnect(source, out))
        summary = buf_text(&source->status);
    if (!summary) {
        buf_done(&page);
        return TOP_NO_ANSWER;
    }
    if (!json_true(summary, "quorum")) {
        ctl_probe_close(probe);
        snprintf(probe->why, sizeof probe->why, "the node cannot reach a majority");
    } else if (!probe->conn) {
        ctl_probe_open(probe, c, cluster_node(c, c->first));
    }
    bool is_complete = measure(probe, nodes_query, &source->nodes, &rates);
    put_nodes(c, summary, &rates, out);
    is_complete = is_complete && put_sessions(probe, share_lines(out, line_count, 2), out) &&
                  put_statements(source, share_lines(out, line_count, 1), out);
    if (!is_complete)
        buf_printf(out, "\nCould not read the statistics: %s\n", probe->why);
    else if (probe->warning[0])
        buf_printf(out, "%s\n", probe->warning);
    free(rates.list);
    buf_done(&page);
    return is_complete ? TOP_COMPLETE : TOP_PARTIAL;
}

void top_source_done(struct top_source *source)
{
    ctl_probe_close(&source->probe);
    PQclear(source->nodes.rows);
    PQclear(source->statements.rows);
    cluster_done(&source->cluster);
    buf_done(&source->status);
}
