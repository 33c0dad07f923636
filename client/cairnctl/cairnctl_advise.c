/* cairnctl_advise.c: prints the indexes that are advised for a workload, and measures them. */
#include "client/cairnctl/cairnctl_advise.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/config/tool_session.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/advice_choice.h"
#include "client/cairnctl/cairnctl_cost.h"

enum { RUNS = 3 };

/* A terminal and /dev/null are character devices, unlike a file or a pipe. */
static bool has_input(void)
{
    struct stat input;
    return fstat(STDIN_FILENO, &input) == 0 && !S_ISCHR(input.st_mode);
}

/* Returns the total time of the statements that the index helps, taking the fastest of RUNS runs
 * for each. Any writes are rolled back after each run. */
static double measure_ms(struct workload *w, const struct advised_index *x)
{
    double sum = 0;
    for (size_t i = 0; i < x->statements.count; i++) {
        const struct workload_statement *statement = x->statements.items[i];
        double least = 0;
        for (int run = 0; run < RUNS; run++) {
            PGresult *r = workload_ask(w, "EXPLAIN (ANALYZE) ", statement->sql);
            const char *time = r ? strchr(PQgetvalue(r, PQntuples(r) - 1, 0), ':') : NULL;
            double ms = time ? strtod(time + 1, NULL) : 0;
            least = run == 0 || ms < least ? ms : least;
            PQclear(r);
            PQclear(workload_ask(w, "ROLLBACK TO trial", ""));
        }
        sum += least;
    }
    return sum;
}

static void try_index(struct workload *w, struct advised_index *x)
{
    for (int with = 0; with < 2; with++) {
        PQclear(workload_ask(w, with ? x->index->create : "BEGIN", ""));
        PQclear(workload_ask(w, "SAVEPOINT trial", ""));
        x->measured_ms[with] = measure_ms(w, x);
    }
    PQclear(workload_ask(w, "ROLLBACK", ""));
}

static void print_index(const struct workload *w, const struct advised_index *x, bool is_tried)
{
    bool json = w->is_json, has_writes = w->is_recorded || x->index->write_ms > 0;
    if (json) {
        print_json("{\"index\":\"%s\"", x->index->create);
    } else {
        printf("%s%s;", x->is_recommended ? "" : "-- not worth its writes: ", x->index->create);
    }
    printf(json ? ",\"statements\":%u,\"predicted_ms\":[%.3f,%.3f]"
                : " -- statements: %u, predicted: %.3f -> %.3f ms",
           x->query_count, x->predicted_ms[0], x->predicted_ms[1]);
    if (has_writes)
        printf(json ? ",\"write_ms\":%.3f" : ", writes: +%.3f ms", x->index->write_ms);
    if (has_writes && json)
        print_json(",\"recommended\":%s", x->is_recommended ? "true" : "false");
    if (is_tried)
        printf(json ? ",\"measured_ms\":[%.3f,%.3f]" : ", measured: %.3f -> %.3f ms",
               x->measured_ms[0], x->measured_ms[1]);
    printf(json ? "}" : "\n");
}

enum ctl_exit ctl_index_advise(const struct ctl_cluster *c, const struct ctl_command *order)
{
    bool tries = strcmp(order->verb, "try") == 0 && !order->dry_run;
    struct workload w = {.is_json = order->json};
    uint32_t node = 0;
    for (int i = c->n_nodes; i-- > 0;)
        node = c->nodes[i].alive && *c->nodes[i].sql ? c->nodes[i].id : node;
    w.status = ctl_connect_node(c, node, TOOL_SESSION_DATA, order->json, &w.conn);
    arena_init(&w.arena, NULL);
    hashmap_init(&w.named);
    w.is_recorded = strcmp(order->verb, "advise") == 0 && !has_input();
    if (w.is_recorded)
        workload_read_recorded(&w);
    else
        workload_read_input(&w);
    struct pointer_list advised = {0};
    if (w.status == CTL_DONE)
        advised = advice_choose(&w);
    for (size_t i = 0; tries && i < advised.count; i++)
        try_index(&w, advised.items[i]);
    if (w.status == CTL_DONE) {
        printf("%s", w.is_json ? "[" : advised.count ? "" : "-- no new index would help\n");
        for (size_t i = 0; i < advised.count; i++) {
            printf("%s", w.is_json && i ? "," : "");
            print_index(&w, advised.items[i], tries);
        }
        printf("%s", w.is_json ? "]\n" : "");
    }
    hashmap_done(&w.named);
    arena_done(&w.arena);
    PQfinish(w.conn);
    return w.status;
}
