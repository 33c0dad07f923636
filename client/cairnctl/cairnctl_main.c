/* cairnctl: the administrator's look at a cluster from the command line.
 *
 * Asks GET /status (server/http/http.h) of one node, then of every node that one knows, and prints
 * the picture cairnctl_cluster.h makes of the answers. It holds no state.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/flag.h"
#include "base/version.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_advise.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_ask.h"
#include "client/cairnctl/cairnctl_bounds.h"
#include "client/cairnctl/cairnctl_cluster.h"
#include "client/cairnctl/cairnctl_commands.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnctl/cairnctl_dispatch.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_node_name.h"
#include "client/cairnctl/cairnctl_output.h"
#include "client/cairnctl/cairnctl_rebalance.h"
#include "client/cairnctl/cairnctl_recover.h"
#include "client/cairnctl/cairnctl_role.h"
#include "client/cairnctl/cairnctl_schedule.h"
#include "client/cairnctl/cairnctl_survival.h"
#include "client/cairnsql/cairnsql_print.h"

struct options {
    const char *url, *table;
    const char *node_name; /* The node of the command, unless it was given as a number. */
    bool plain, json, dry_run, wait, empty, lists_nodes;
    const char *timeout, *confirm;
    uint64_t until_ms;      /* of --wait */
    struct ctl_command order; /* of `node` and `upgrade` */
};

/* ---- asking ---- */

enum { ROUNDS_MAX = 10, ROUND_MS = 100, LOOK_AGAIN_MS = 250 };

/* What nodes answered: kept until the end, since the cluster points into it. */
struct answers {
    struct buf *items;
    int n;
};

static struct buf *add_answer(struct answers *a)
{
    a->items = realloc(a->items, sizeof *a->items * (size_t)(a->n + 1));
    if (!a->items)
        abort();
    a->items[a->n] = (struct buf){0};
    return &a->items[a->n++];
}

static void free_answers(struct answers *a)
{
    for (int i = 0; i < a->n; i++)
        buf_done(&a->items[i]);
    free(a->items);
}

/* One that does not know us is asked through the first, which does. */
static void ask_node(struct ctl_cluster *c, const struct ctl_node *node, struct answers *answers)
{
    char path[32];
    struct ctl_question q = {.path = "/status", .stays_plain = true};
    const char *status = node->http[0] ? ctl_ask(node->http, &q, add_answer(answers)) : NULL;
    if (q.is_guarded) {
        snprintf(path, sizeof path, "/status/of?%u", node->id);
        status = ctl_ask(c->url, &(struct ctl_question){.path = path}, add_answer(answers));
    }
    /* An address like 127.0.0.1 may be another node's from here; one that starts has no number. */
    if (status && cluster_answer_of(status) == 0)
        cluster_take_starting(c, node->id, status);
    else if (status && cluster_answer_of(status) == node->id)
        cluster_take(c, status);
}

static void look_at(struct ctl_cluster *c, const char *first, struct answers *answers)
{
    cluster_take(c, first);
    for (int i = 0; i < c->n_nodes; i++)
        if (c->nodes[i].id != cluster_answer_of(first))
            ask_node(c, &c->nodes[i], answers);
    c->second_round = true;
    for (int round = 0; round < ROUNDS_MAX; round++) {
        bool again = false;
        for (int i = 0; i < c->n_nodes; i++) {
            if (!c->nodes[i].answered || !cluster_is_behind(c, c->nodes[i].id))
                continue;
            ask_node(c, &c->nodes[i], answers);
            again = again || cluster_is_behind(c, c->nodes[i].id);
        }
        if (!again)
            break;
        ctl_sleep_ms(ROUND_MS);
    }
    cluster_judge(c);
}

/* ---- a table on the terminal ---- */

enum { COLUMNS_MAX = 13 };

struct sheet {
    const char *title;
    int columns, rows, room;
    const char *headers[COLUMNS_MAX];
    bool right[COLUMNS_MAX];
    char **cells;
};

/* headers: "name" flushed left, ">name" flushed right; NULL ends them. */
static struct sheet sheet_of(const char *title, const char *const *headers)
{
    struct sheet s = {.title = title};
    for (; headers[s.columns]; s.columns++) {
        s.right[s.columns] = headers[s.columns][0] == '>';
        s.headers[s.columns] = headers[s.columns] + s.right[s.columns];
    }
    return s;
}

static void add_row(struct sheet *s, char *const *cells)
{
    if (s->rows == s->room) {
        s->room = s->room ? s->room * 2 : 64;
        s->cells = realloc(s->cells, sizeof *s->cells * (size_t)(s->room * s->columns));
        if (!s->cells)
            abort();
    }
    for (int i = 0; i < s->columns; i++)
        s->cells[s->rows * s->columns + i] = strdup(cells[i]);
    s->rows++;
}

static void print_sheet(struct sheet *s, const struct options *o)
{
    struct cairnsql_print_options look = {.format = o->plain ? FORMAT_UNALIGNED : FORMAT_ALIGNED,
                                          .border = 1,
                                          .tuples_only = o->plain,
                                          .field_separator = "\t"};
    struct cairnsql_table table = {.title = s->title,
                                   .columns = s->columns,
                                   .rows = s->rows,
                                   .headers = s->headers,
                                   .cells = (const char *const *)s->cells,
                                   .right = s->right};
    cairnsql_print_table(stdout, &table, &look);
    for (int i = 0; i < s->rows * s->columns; i++)
        free(s->cells[i]);
    free(s->cells);
}

enum { CELL = 160 };

static char *size_text(uint64_t bytes, char out[CELL])
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
    double v = (double)bytes;
    int u = 0;
    for (; v >= 1000 && u < 4; u++)
        v /= 1024;
    snprintf(out, CELL, u && v < 9.95 ? "%.1f %s" : "%.0f %s", v, units[u]);
    return out;
}

static char *time_text(uint64_t us, char out[CELL])
{
    unsigned long long s = us / 1000000;
    if (s < 60)
        snprintf(out, CELL, "%llus", s);
    else if (s < 3600)
        snprintf(out, CELL, "%llum %llus", s / 60, s % 60);
    else if (s < 86400)
        snprintf(out, CELL, "%lluh %llum", s / 3600, s / 60 % 60);
    else
        snprintf(out, CELL, "%llud %lluh", s / 86400, s / 3600 % 24);
    return out;
}

static char *number_text(uint64_t n, char out[CELL])
{
    snprintf(out, CELL, "%llu", (unsigned long long)n);
    return out;
}

static char *leader_text(uint32_t leader, char out[CELL])
{
    return leader ? number_text(leader, out) : strcpy(out, "none");
}

static char *replicas_text(const struct ctl_group *g, char out[CELL])
{
    uint32_t last = 0;
    int len = 0;
    out[0] = 0;
    for (int n = 0; n < g->n_replicas; n++) { /* in the order of node numbers */
        uint32_t next = UINT32_MAX;
        for (int i = 0; i < g->n_replicas; i++)
            if (g->replicas[i].node > last && g->replicas[i].node < next)
                next = g->replicas[i].node;
        len += snprintf(out + len, CELL - (size_t)len, "%s%u", n ? " " : "", next);
        last = next;
    }
    return out;
}

/* ---- nodes and groups ---- */

static const char *state_of(const struct ctl_node *n)
{
    return !n->alive ? "DOWN" : !n->answered ? "silent" : n->ready ? "up" : "starting";
}

static void print_nodes(const struct ctl_cluster *c, const struct options *o)
{
    static const char *const headers[] = {">node",   "state",     "sql",    "http",    "rpc",
                                          ">uptime", ">sessions", ">leads", ">memory", NULL};
    struct sheet s = sheet_of("Nodes", headers);
    for (int i = 0; i < c->n_nodes; i++) {
        const struct ctl_node *n = &c->nodes[i];
        char id[CELL], uptime[CELL] = "", sessions[CELL] = "", leads[CELL], memory[CELL] = "";
        if (n->answered) {
            time_text(n->uptime_us, uptime);
            number_text(n->sessions, sessions);
            size_text(n->memory_bytes, memory);
        }
        const char *state = state_of(n);
        add_row(&s,
                (char *[]){number_text(n->id, id), (char *)state, (char *)n->sql, (char *)n->http,
                           (char *)n->rpc, uptime, sessions, number_text(n->leads, leads), memory});
    }
    print_sheet(&s, o);
}

static void print_node_json(const struct ctl_cluster *c, const struct ctl_node *n)
{
    char host[CTL_ADDRESS_BYTES];
    const char *members[][2] = {{"host", ctl_address_host(n->rpc, host)},
                                {"state", state_of(n)},
                                {"zone", n->zone},
                                {"region", n->region},
                                {"sql", n->sql},
                                {"http", n->http},
                                {"rpc", n->rpc}};
    print_json("%s{\"id\":%u", n > c->nodes ? "," : "", n->id);
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        print_json(",\"%s\":\"%s\"", members[i][0], members[i][1]);
    }
    print_json(",\"leaving\":%s,\"self\":%s,\"leads\":%u}", n->leaving ? "true" : "false",
               n->id == c->first ? "true" : "false", n->leads);
}

static int run_node_list(struct ctl_cluster *c, const struct options *o)
{
    static const char *const headers[] = {">node", "host", "state", "membership", "zone",
                                          "sql",   "http", "rpc",   ">leads",     NULL};
    if (o->json) {
        print_json("{\"nodes\":[");
        for (int i = 0; i < c->n_nodes; i++)
            print_node_json(c, &c->nodes[i]);
        printf("]}\n");
        return CTL_DONE;
    }
    struct sheet s = sheet_of(NULL, headers);
    for (struct ctl_node *n = c->nodes; n < c->nodes + c->n_nodes; n++) {
        char id[CELL], host[CTL_ADDRESS_BYTES], leads[CELL];
        add_row(&s, (char *[]){number_text(n->id, id), ctl_address_host(n->rpc, host),
                               (char *)state_of(n), n->leaving ? "leaving" : "member", n->zone,
                               n->sql, n->http, n->rpc, number_text(n->leads, leads)});
    }
    print_sheet(&s, o);
    return CTL_DONE;
}

/* What nodes say keeps them from their work, and why the others do not answer. */
static void print_troubles(const struct ctl_cluster *c)
{
    char text[500];
    /* `node replace` is a membership change, which needs a quorum. */
    bool lacks_majority = cluster_lacks_majority(c);
    bool can_replace = !lacks_majority;
    /* A group without a quorum must be recovered first, as ctl_print_lost_groups advises. */
    for (const struct ctl_group *g = c->groups; g < c->groups + c->n_groups; g++)
        can_replace &= g->state != CTL_DOWN;
    bool any = lacks_majority;
    if (lacks_majority)
        printf("no majority of the nodes is up: start the others; if they are permanently lost, "
               "see --recover in cairnd --help\n"
               "nodes that are only cut off from here may still be serving: check them first\n");
    for (int i = 0; i < c->n_nodes; i++) {
        const struct ctl_node *n = &c->nodes[i];
        if (!n->alive && n->why[0] && printf("node %u is unreachable: %s\n", n->id, n->why) > 0)
            any = true;
        if (!n->alive && can_replace)
            any |= printf(n->leaving
                              ? "node %u is leaving; for progress, run: cairnctl node replace %u\n"
                              : "if node %u is permanently lost, run: cairnctl node replace %u\n",
                          n->id, n->id) > 0;
        for (const char *t = json_item(n->troubles, NULL); t; t = json_item(n->troubles, t)) {
            printf("node %u: %s\n", n->id, json_text(t, "text", text, sizeof text));
            any = true;
        }
        for (const char *w = json_item(n->warnings, NULL); w; w = json_item(n->warnings, w)) {
            const char *kind = json_text(w, "kind", text, sizeof text);
            if (n->id != c->first &&
                (strcmp(kind, "backup") == 0 || strcmp(kind, "replication") == 0 ||
                 strcmp(kind, "standby") == 0 || strcmp(kind, "placement") == 0))
                continue; /* All nodes report the same. */
            printf("warning: node %u: %s\n", n->id, json_text(w, "text", text, sizeof text));
            any = true;
        }
    }
    if (any)
        printf("\n");
}

#define UNKNOWN_SIZE "?" /* No replica of the group has answered. */

struct weight {
    uint64_t tablets, rows, bytes;
    bool lacks_size;
};

static struct weight weigh_group(const struct ctl_group *g)
{
    struct weight w = {0};
    for (const char *t = json_item(g->tablets, NULL); t; t = json_item(g->tablets, t)) {
        w.tablets++;
        w.rows += json_number(t, "rows");
        w.bytes += json_number(t, "bytes");
        w.lacks_size |= !json_has(t, "bytes");
    }
    return w;
}

static void print_groups(const struct ctl_cluster *c, const struct options *o)
{
    static const char *const headers[] = {">group",   "leader", "replicas", "state",
                                          ">tablets", ">size",  NULL};
    struct sheet s = sheet_of("Groups", headers);
    for (size_t i = 0; i < c->n_groups; i++) {
        const struct ctl_group *g = &c->groups[i];
        struct weight w = weigh_group(g);
        char id[CELL], leader[CELL], replicas[CELL], tablets[CELL], size[CELL];
        add_row(&s, (char *[]){number_text(g->id, id), leader_text(g->leader, leader),
                               replicas_text(g, replicas), (char *)g->note,
                               number_text(w.tablets, tablets),
                               w.lacks_size ? UNKNOWN_SIZE : size_text(w.bytes, size)});
    }
    print_sheet(&s, o);
}

/* ---- tables ---- */

struct part { /* one tablet */
    char database[64], schema[64], table[64], index[64];
    const struct ctl_group *group;
    uint64_t shard, rows, bytes;
    uint64_t storage, range, reads, writes;
    bool has_load, has_size;
};

static int compare_parts(const void *a, const void *b)
{
    const struct part *x = a, *y = b;
    int by = strcmp(x->database, y->database);
    by = by ? by : strcmp(x->schema, y->schema);
    by = by ? by : strcmp(x->table, y->table);
    by = by ? by : strcmp(x->index, y->index);
    by = by ? by : (x->shard > y->shard) - (x->shard < y->shard);
    return by ? by : (x->range > y->range) - (x->range < y->range);
}

static void name_unfinished(struct part *p, uint64_t job)
{
    if (job)
        snprintf(p->table, sizeof p->table, "(being filled by job %llu)", (unsigned long long)job);
    else
        snprintf(p->table, sizeof p->table, "(being filled)");
}

/* Every tablet, by table, index, shard and key. The caller frees. */
static struct part *list_parts(const struct ctl_cluster *c, size_t *n)
{
    size_t room = 0;
    *n = 0;
    for (size_t i = 0; i < c->n_groups; i++)
        room += weigh_group(&c->groups[i]).tablets;
    struct part *parts = calloc(room + 1, sizeof *parts);
    if (!parts)
        abort();
    for (size_t i = 0; i < c->n_groups; i++) {
        const char *list = c->groups[i].tablets;
        for (const char *t = json_item(list, NULL); t; t = json_item(list, t)) {
            struct part *p = &parts[(*n)++];
            p->group = &c->groups[i];
            json_text(t, "database", p->database, sizeof p->database);
            json_text(t, "schema", p->schema, sizeof p->schema);
            json_text(t, "table", p->table, sizeof p->table);
            json_text(t, "index", p->index, sizeof p->index);
            p->shard = json_number(t, "shard");
            p->rows = json_number(t, "rows");
            p->bytes = json_number(t, "bytes");
            p->storage = json_number(t, "storage");
            p->range = json_number(t, "range");
            p->reads = json_number(t, "reads_per_second");
            p->writes = json_number(t, "writes_per_second");
            p->has_load = json_has(t, "reads_per_second");
            p->has_size = json_has(t, "bytes");
            if (!p->table[0] && json_true(t, "filling"))
                name_unfinished(p, json_number(t, "job"));
        }
    }
    qsort(parts, *n, sizeof *parts, compare_parts);
    return parts;
}

static bool is_system(const struct part *p)
{
    return !p->database[0];
}

/* The name as one would write it in the database `cairn`. */
static const char *table_name(const struct part *p, char out[CELL + 64])
{
    bool plain = strcmp(p->schema, "public") == 0 || is_system(p);
    bool home = strcmp(p->database, "cairn") == 0 || is_system(p);
    snprintf(out, CELL + 64, "%s%s%s%s%s", home ? "" : p->database, home ? "" : ".",
             plain && home ? "" : p->schema, plain && home ? "" : ".",
             p->table[0] ? p->table : "(dropped)");
    return out;
}

static bool is_same_table(const struct part *a, const struct part *b)
{
    return strcmp(a->table, b->table) == 0 && strcmp(a->schema, b->schema) == 0 &&
           strcmp(a->database, b->database) == 0;
}

/* "1 2 3": the nodes whose bit is set. */
static char *node_set(const struct ctl_cluster *c, const bool *set, char out[CELL])
{
    int len = 0;
    out[0] = 0;
    for (int i = 0; i < c->n_nodes && len < CELL - 12; i++)
        if (set[i])
            len += snprintf(out + len, CELL - (size_t)len, "%s%u", len ? " " : "", c->nodes[i].id);
    return out;
}

/* One line for the table the first of the parts belongs to; returns how many parts are its. */
static size_t add_table(const struct ctl_cluster *c, struct sheet *s, const struct part *p,
                        size_t n)
{
    static const char *const states[] = {"ok", "degraded", "UNAVAILABLE"};
    bool leads[CTL_NODES_MAX] = {0}, holds[CTL_NODES_MAX] = {0};
    uint64_t tablets = 0, rows = 0, bytes = 0, indexes = 0;
    enum ctl_state state = CTL_OK;
    bool has_size = true;
    size_t k = 0;
    for (; k < n && is_same_table(p, &p[k]); k++) {
        const struct ctl_group *g = p[k].group;
        bool is_index = p[k].index[0];
        tablets += !is_index;
        rows += is_index ? 0 : p[k].rows;
        bytes += p[k].bytes;
        has_size &= p[k].has_size;
        indexes += is_index && (k == 0 || strcmp(p[k].index, p[k - 1].index) != 0);
        state = g->state > state ? g->state : state;
        for (int i = 0; i < c->n_nodes; i++) {
            leads[i] = leads[i] || c->nodes[i].id == g->leader;
            for (int r = 0; r < g->n_replicas; r++)
                holds[i] = holds[i] || c->nodes[i].id == g->replicas[r].node;
        }
    }
    char name[CELL + 64], t[CELL], l[CELL], h[CELL], i[CELL], r[CELL], b[CELL];
    add_row(s, (char *[]){(char *)table_name(p, name), number_text(tablets, t),
                          node_set(c, leads, l), node_set(c, holds, h), (char *)states[state],
                          number_text(indexes, i), has_size ? number_text(rows, r) : UNKNOWN_SIZE,
                          has_size ? size_text(bytes, b) : UNKNOWN_SIZE});
    return k;
}

static bool is_first_of_region(const struct ctl_cluster *c, const struct ctl_node *node)
{
    const struct ctl_node *first = c->nodes;
    while (strcmp(first->region, node->region) != 0)
        first++;
    return first == node && *node->region;
}

/* Prints the zones, or the regions with the round trips from each to the others. */
static void print_places(const struct ctl_cluster *c, bool by_region, const struct options *o)
{
    const char *const headers[] = {by_region ? "region" : "zone",    "nodes", ">up", ">leads",
                                   by_region ? "round trips" : NULL, NULL};
    struct sheet s = sheet_of(by_region ? "Regions" : "Zones", headers);
    bool listed[CTL_NODES_MAX] = {0};
    for (const struct ctl_node *n = c->nodes; n < c->nodes + c->n_nodes; n++) {
        bool members[CTL_NODES_MAX] = {0};
        uint32_t up = 0, leads = 0;
        char nodes[CELL], up_text[CELL], leads_text[CELL];
        struct buf trips = {0};
        if (listed[n - c->nodes])
            continue;
        for (int k = 0; k < c->n_nodes; k++) {
            const struct ctl_node *other = &c->nodes[k];
            if (by_region ? !strcmp(other->region, n->region) : cluster_is_same_zone(other, n)) {
                listed[k] = members[k] = true;
                up += other->alive;
                leads += other->leads;
            } else if (by_region && is_first_of_region(c, other)) {
                uint64_t us = cluster_round_trip_us(c, n->region, other->region);
                buf_printf(&trips, "%s%s ", trips.len ? ", " : "", other->region);
                buf_printf(&trips, us ? "%.0f ms" : "DOWN", (double)us / 1000);
            }
        }
        const char *name = by_region ? n->region : n->zone;
        add_row(&s, (char *[]){*name ? (char *)name : "(none)", node_set(c, members, nodes),
                               number_text(up, up_text), number_text(leads, leads_text),
                               (char *)buf_text(&trips)});
        buf_done(&trips);
    }
    print_sheet(&s, o);
}

static void print_tablespaces(const char *list, const struct options *o)
{
    static const char *const headers[] = {"tablespace", "regions",      "leaders", "read regions",
                                          "survive",    "survives now", NULL};
    static const char *const members[] = {"name",         "regions", "leaders",
                                          "read_regions", "survive", "survives_now"};
    enum { COUNT = sizeof members / sizeof *members };
    struct sheet s = sheet_of("Tablespaces", headers);
    for (const char *t = json_item(list, NULL); t; t = json_item(list, t)) {
        char texts[COUNT][2 * CELL], *cells[COUNT];
        for (int i = 0; i < COUNT; i++)
            cells[i] = (char *)json_text(t, members[i], texts[i], sizeof texts[i]);
        add_row(&s, cells);
    }
    print_sheet(&s, o);
}

static void print_tables(const struct ctl_cluster *c, const struct options *o)
{
    static const char *const headers[] = {"table",    ">tablets", "leaders", "replicas", "state",
                                          ">indexes", ">rows",    ">size",   NULL};
    struct sheet s =
        sheet_of("Tables (rows are estimates; sizes are of one replica, with indexes)", headers);
    size_t n;
    struct part *parts = list_parts(c, &n);
    for (size_t i = 0; i < n;)
        i += is_system(&parts[i]) ? 1 : add_table(c, &s, &parts[i], n - i);
    free(parts);
    if (s.rows)
        print_sheet(&s, o);
}

static enum ctl_exit exit_of(const struct ctl_cluster *c)
{
    return c->state == CTL_OK         ? CTL_DONE
           : c->state == CTL_DEGRADED ? CTL_NOT_HEALTHY
                                      : CTL_UNAVAILABLE;
}

static void print_notes_json(const char *name, const char *list)
{
    char kind[32], text[500];
    print_json(",\"%s\":[", name);
    for (const char *first = json_item(list, NULL), *t = first; t; t = json_item(list, t)) {
        print_json("%s{\"kind\":\"%s\"", t == first ? "" : ",",
                   json_text(t, "kind", kind, sizeof kind));
        print_json(",\"text\":\"%s\"", json_text(t, "text", text, sizeof text));
        printf("}");
    }
    printf("]");
}

/* The first node's answer with the verdict on all of them; the object stays open. */
static void begin_json(const struct ctl_cluster *c, const char *first)
{
    static const char *const states[] = {"healthy", "degraded", "unavailable"};
    const char *end = strrchr(first, '}');
    print_json("%.*s,\"verdict\":{\"state\":\"%s\",\"text\":\"%s\"", end ? (int)(end - first) : 0,
               first, states[c->state], c->summary);
    struct ctl_survival survival;
    cluster_survival(c, &survival);
    print_json(",\"survives\":{\"nodes\":%d,\"zone\":%s,\"text\":\"%s\"", survival.nodes,
               survival.zone ? "true" : "false", survival.text);
    print_json("},\"nodes\":[");
    for (const struct ctl_node *n = c->nodes; n < c->nodes + c->n_nodes; n++) {
        print_json("%s{\"id\":%u,\"state\":\"%s\"", n > c->nodes ? "," : "", n->id, state_of(n));
        print_notes_json("troubles", n->troubles);
        print_notes_json("warnings", n->warnings);
        printf("}");
    }
    printf("]");
    if (c->unsplit_tables)
        print_json(",\"unsplit_tables\":%.*s", (int)json_length(c->unsplit_tables),
                   c->unsplit_tables);
    printf("}");
}

static int run_status(const struct ctl_cluster *c, const char *first, const struct options *o)
{
    if (o->json) {
        begin_json(c, first);
        printf("}\n");
    } else if (o->plain) {
        printf("%s\n", c->summary);
    } else {
        struct ctl_survival survival;
        cluster_survival(c, &survival);
        printf("%s\ncluster %s, version %s\n\n", c->summary, c->id, c->version);
        print_troubles(c);
        ctl_print_lost_groups(c);
        print_nodes(c, o);
        const char *tablespaces = json_member(first, "tablespaces");
        if (tablespaces)
            print_places(c, true, o);
        if (survival.has_zones)
            print_places(c, false, o);
        if (tablespaces && json_item(tablespaces, json_item(tablespaces, NULL)))
            print_tablespaces(tablespaces, o);
        print_groups(c, o);
        print_tables(c, o);
        ctl_rebalance_print_unsplit(c->unsplit_tables);
        ctl_print_backup_age(first);
        ctl_role_print_line(first);
        char region_loss[1000];
        if (*json_text(first, "region_loss_streams", region_loss, sizeof region_loss))
            printf("%s\n", region_loss);
        if (*json_text(first, "region_loss", region_loss, sizeof region_loss))
            printf("%s\n", region_loss);
        printf("the cluster %s\n", survival.text);
    }
    return o->json && !o->wait ? CTL_DONE : exit_of(c);
}

/* ---- tablet ls ---- */

static bool is_meant(const struct part *p, const char *name)
{
    char full[CELL + 64];
    snprintf(full, sizeof full, "%s.%s", p->schema, p->table);
    return !name || strcmp(name, p->table) == 0 || strcmp(name, p->index) == 0 ||
           strcmp(name, full) == 0;
}

/* `end` is the end of the sorted parts. Only a split shard needs a SQL connection. */
static struct ctl_key_range find_keys(const struct ctl_cluster *c, struct ctl_bounds *bounds,
                                      const struct part *p, const struct part *end)
{
    bool is_split = p->range || (p + 1 < end && p[1].range);
    if (is_split && !is_system(p))
        ctl_bounds_load(bounds, c, p->database);
    return ctl_bounds_find(bounds,
                           (struct ctl_tablet_id){p->storage, p->shard, p->range, p->group->id});
}

static void print_range_json(const struct part *p, struct ctl_key_range keys)
{
    print_json(",\"range\":%llu", (unsigned long long)p->range);
    if (*keys.start)
        print_json(",\"start_key\":\"%s\"", keys.start);
    if (*keys.end)
        print_json(",\"end_key\":\"%s\"", keys.end);
    if (p->has_load)
        print_json(",\"reads_per_second\":%llu,\"writes_per_second\":%llu",
                   (unsigned long long)p->reads, (unsigned long long)p->writes);
}

static int print_tablets_json(const struct ctl_cluster *c, const char *first, const char *table)
{
    size_t n, shown = 0;
    struct part *parts = list_parts(c, &n);
    struct ctl_bounds bounds = {0};
    begin_json(c, first);
    print_json(",\"tablets\":[");
    for (size_t i = 0; i < n; i++) {
        const struct part *p = &parts[i];
        char name[CELL + 64];
        if (!is_meant(p, table))
            continue;
        print_json("%s{\"table\":\"%s\"", shown++ ? "," : "", table_name(p, name));
        print_json(",\"index\":\"%s\"", p->index);
        print_json(",\"shard\":%llu,\"group\":%u,\"leader\":%u,\"rows\":%llu,\"bytes\":%llu",
                   (unsigned long long)p->shard, p->group->id, p->group->leader,
                   (unsigned long long)p->rows, (unsigned long long)p->bytes);
        if (!p->has_size)
            print_json(",\"size_unknown\":true");
        print_range_json(p, find_keys(c, &bounds, p, parts + n));
        printf("}");
    }
    ctl_bounds_done(&bounds);
    printf("]}\n");
    free(parts);
    return CTL_DONE;
}

static int run_tablets(const struct ctl_cluster *c, const struct options *o)
{
    static const char *const headers[] = {"table",     "index", ">shard", ">group", "leader",
                                          "replicas",  "state", ">rows",  ">size",  ">reads/s",
                                          ">writes/s", "from",  "to",     NULL};
    struct sheet s = sheet_of(NULL, headers);
    struct ctl_bounds bounds = {0};
    size_t n;
    struct part *parts = list_parts(c, &n);
    for (size_t i = 0; i < n; i++) {
        const struct part *p = &parts[i];
        char name[CELL + 64], shard[CELL], group[CELL], leader[CELL], replicas[CELL];
        char rows[CELL], size[CELL], reads[CELL] = "", writes[CELL] = "";
        if (!is_meant(p, o->table))
            continue;
        struct ctl_key_range keys = find_keys(c, &bounds, p, parts + n);
        if (p->has_load) {
            number_text(p->reads, reads);
            number_text(p->writes, writes);
        }
        add_row(&s, (char *[]){(char *)table_name(p, name), (char *)p->index,
                               number_text(p->shard, shard), number_text(p->group->id, group),
                               leader_text(p->group->leader, leader),
                               replicas_text(p->group, replicas), (char *)p->group->note,
                               p->has_size ? number_text(p->rows, rows) : UNKNOWN_SIZE,
                               p->has_size ? size_text(p->bytes, size) : UNKNOWN_SIZE, reads,
                               writes, (char *)keys.start, (char *)keys.end});
    }
    ctl_bounds_done(&bounds);
    bool found = s.rows > 0;
    free(parts);
    if (found)
        print_sheet(&s, o);
    else
        fprintf(stderr, "cairnctl: no table or index \"%s\"\n", o->table ? o->table : "");
    return found ? 0 : 1;
}

/* ---- the command line ---- */

static int complain(const char *what, const char *of)
{
    fprintf(stderr, "cairnctl: %s \"%s\"\nTry \"cairnctl --help\".\n", what, of);
    return CTL_WRONG_ARGUMENTS;
}

/* words: what is not an option, at most three. */
static int read_options(int argc, char **argv, struct options *o, const char *words[4],
                        int *n_words)
{
    static const char tolerated[] = "--plain --dry-run --wait --timeout --empty --confirm";
    struct ctl_arguments a;
    const char *wrong = ctl_arguments_scan(argc, argv, tolerated, words, 4, &a);
    if (wrong && (strcmp(wrong, "--timeout") == 0 || strcmp(wrong, "--confirm") == 0))
        return complain("a value is missing after", wrong);
    if (wrong)
        return complain(strcmp(wrong, "--url") ? "unknown option" : "an address is missing after",
                        wrong);

    o->json = ctl_argument(&a, "--json");
    o->plain = ctl_argument(&a, "--plain");
    o->dry_run = ctl_argument(&a, "--dry-run");
    o->wait = ctl_argument(&a, "--wait");
    o->url = ctl_argument(&a, "--url");
    o->timeout = ctl_argument(&a, "--timeout");
    o->empty = ctl_argument(&a, "--empty");
    o->confirm = ctl_argument(&a, "--confirm");
    *n_words = a.operand_count;
    return words[3] ? complain("unexpected extra argument", words[3]) : 0;
}

static int read_timeout(struct options *o)
{
    char *end;
    o->until_ms = UINT64_MAX;
    if (!o->timeout)
        return 0;
    double seconds = strtod(o->timeout, &end);
    if (!o->wait || end == o->timeout || *end || !(seconds >= 0 && seconds < 1e9))
        return complain("--timeout requires --wait and must be a number of seconds:", o->timeout);
    o->until_ms = ctl_clock_ms() + (uint64_t)(seconds * 1000);
    return 0;
}

/* ---- running ---- */

/* One look at the cluster. */
struct look {
    struct ctl_cluster cluster;
    struct answers answers;
    const char *first; /* NULL: nobody answered */
    bool has_joined;
    struct ctl_contact_failure failure;
    bool has_moving_tablets;
};

static void look_done(struct look *l)
{
    cluster_done(&l->cluster);
    free_answers(&l->answers);
    memset(l, 0, sizeof *l);
}

/* An order needs a node; `status` and `tablet ls` wait for health. */
static bool take_look(const struct options *o, struct look *l)
{
    uint64_t start_ms = ctl_clock_ms();
    l->first = ctl_contact_ask(o->url, &l->cluster, add_answer(&l->answers), &l->failure);
    l->has_joined = l->first && cluster_learn(&l->cluster, l->first);
    if (!l->has_joined || o->order.verb)
        return l->has_joined;
    look_at(&l->cluster, l->first, &l->answers);
    l->has_moving_tablets = !cluster_tablets_are_settled(&l->cluster, ctl_clock_ms() - start_ms);
    return l->cluster.state == CTL_OK;
}

/* A move is brief, unless one of its groups is down. */
static void await_settled_tablets(const struct options *o, struct look *l)
{
    enum { SETTLE_MS_MAX = 10000 };
    uint64_t until_ms = ctl_clock_ms() + SETTLE_MS_MAX;
    while (l->has_moving_tablets && l->cluster.state != CTL_DOWN && ctl_clock_ms() < until_ms) {
        look_done(l);
        ctl_sleep_ms(ROUND_MS);
        (void)take_look(o, l);
    }

    if (l->has_moving_tablets)
        fputs("cairnctl: warning: tablets are moving, so some may be missing or listed twice\n",
              stderr);
}

static int report_no_cluster(const struct options *o, struct look *l)
{
    if (!l->first) {
        char message[sizeof l->failure.message];
        snprintf(message, sizeof message, "%s; %s", l->failure.reasons, l->failure.cause);
        ctl_print_error(message, l->failure.hint, "08006", o->json);
        return CTL_NO_ANSWER;
    }
    if (o->json && !o->order.verb && !o->lists_nodes) {
        fputs(l->first, stdout);
        return o->wait ? CTL_UNAVAILABLE : CTL_DONE;
    }
    ctl_print_error("the node is up but has not joined its cluster yet (check that a majority of "
                    "the nodes is running)",
                    "", "57P03", o->json);
    char text[500];
    const char *list = json_member(l->first, "troubles");
    for (const char *t = json_item(list, NULL); t; t = json_item(list, t))
        fprintf(stderr, "cairnctl: - %s\n", json_text(t, "text", text, sizeof text));
    return CTL_UNAVAILABLE;
}

/* Sets the command's node from its name. Prints an error unless exactly one node has that name. */
static bool find_named_node(const struct ctl_cluster *c, struct options *o)
{
    uint32_t ids[CTL_NODES_MAX];
    struct buf text = {0};
    int count = ctl_nodes_named(c, o->node_name, ids);
    if (count == 1) {
        o->order.node = ids[0];
        return true;
    }
    buf_printf(&text, "\"%s\" names %s", o->node_name, count ? "several nodes:" : "no node");
    for (int i = 0; i < count; i++)
        buf_printf(&text, " %u", ids[i]);
    ctl_print_error(buf_text(&text), "Give a number or an address from \"cairnctl node ls\".",
                    "42704", o->json);
    buf_done(&text);
    return false;
}

static int run(struct options *o, bool tablets)
{
    static struct look l;
    char told[sizeof l.cluster.summary] = "";
    if (o->plain && (o->json || o->order.verb))
        flag_warn_unused("cairnctl", "--plain", o->json ? "with --json" : "on this command");
    while (!take_look(o, &l) && o->wait && !o->order.verb && ctl_clock_ms() < o->until_ms) {
        const char *now = l.has_joined ? l.cluster.summary : l.failure.cause;
        if (strcmp(now, told) != 0)
            fprintf(stderr, "waiting: %s\n", now);
        snprintf(told, sizeof told, "%s", now);
        look_done(&l);
        ctl_sleep_ms(LOOK_AGAIN_MS);
    }
    if (tablets)
        await_settled_tablets(o, &l);

    int rc;
    if (!l.has_joined)
        rc = report_no_cluster(o, &l);
    else if (o->node_name && !find_named_node(&l.cluster, o))
        rc = CTL_WRONG_ARGUMENTS;
    else if (o->lists_nodes)
        rc = run_node_list(&l.cluster, o);
    else if (o->order.verb && strcmp(o->order.noun, "cost-model") == 0)
        rc = ctl_cost_model(&l.cluster, &o->order);
    else if (o->order.verb && strcmp(o->order.noun, "index") == 0)
        rc = ctl_index_advise(&l.cluster, &o->order);
    else if (o->order.verb && strcmp(o->order.noun, "group") == 0)
        rc = ctl_group_recover(&l.cluster, &o->order);
    else if (o->order.verb)
        rc = ctl_command_run(&l.cluster, &o->order);
    else if (!tablets)
        rc = run_status(&l.cluster, l.first, o);
    else
        rc = o->json ? print_tablets_json(&l.cluster, l.first, o->table)
                     : run_tablets(&l.cluster, o);
    look_done(&l);
    return rc;
}

/* The commands that are SQL functions. */
static const struct ctl_command orders[] = {
    {"node", "drain", .has_node = true},      {"node", "decommission", .has_node = true},
    {"node", "replace", .has_node = true},    {"node", "recommission", .has_node = true},
    {"upgrade", "check", .is_read_only = true}, {"upgrade", "finalize"},
    {"rebalance", "status", .is_read_only = true}, {"rebalance", "plan", .is_read_only = true},
    {"cost-model", "show", .has_node = true},    {"cost-model", "train", .has_node = true},
    {"cost-model", "promote", .has_node = true}, {"cost-model", "rollback", .has_node = true},
    {"index", "advise", .is_read_only = true},     {"index", "try"},
    {"encryption", "status", .is_read_only = true}, {"encryption", "rotate"},
    {"encryption", "rewrite"},                      {"replication", "set", .has_node = true},
    {"group", "recover"},
};

static int run_order(struct options *o, const char *const words[3])
{
    const char *number = words[2];
    for (size_t i = 0; words[1] && i < sizeof orders / sizeof *orders; i++)
        if (strcmp(orders[i].noun, words[0]) == 0 && strcmp(orders[i].verb, words[1]) == 0)
            o->order = orders[i];
    if (!o->order.verb)
        return complain("unexpected extra argument after", words[0]);
    if (strcmp(words[0], "group") == 0 && number) {
        if (strlen(number) > 9 || number[strspn(number, "0123456789")] || !atoi(number))
            return complain("a group number, as shown by cairnctl status, is expected, not",
                            number);
        o->order.has_node = true;
    }
    o->order.confirm = o->confirm;
    o->order.empty = o->empty;
    if (!o->order.has_node && number)
        return complain("unexpected extra argument", number);
    if (number && number[strspn(number, "0123456789")] && strcmp(words[0], "replication") != 0)
        o->node_name = number;
    if (o->node_name && strcmp(o->node_name, "self") == 0 && strchr(ctl_ask_urls(o->url), ','))
        return complain("--url must name exactly one node for", o->node_name);
    if (o->order.has_node && !o->node_name &&
        (!number || !*number || strlen(number) > 9 || number[strspn(number, "0123456789")]))
        return complain(strcmp(words[0], "replication") == 0
                            ? "the number of replicas, 3 or 5, is missing after"
                            : "a node, as shown by cairnctl node ls, is missing after",
                        words[1]);
    o->order.node = number ? (uint32_t)strtoul(number, NULL, 10) : 0;
    o->order.dry_run = o->dry_run;
    o->order.wait = o->wait;
    o->order.json = o->json;
    o->order.until_ms = o->until_ms;
    return run(o, false);
}

int ctl_cluster_main(int argc, char **argv)
{
    struct options o = {0};
    const char *words[4] = {0};
    int n_words = 0;
    int rc = read_options(argc, argv, &o, words, &n_words);
    if (rc || !n_words || read_timeout(&o))
        return CTL_WRONG_ARGUMENTS;
    if ((o.confirm || o.empty) && strcmp(words[0], "group") != 0)
        return complain("this command does not accept", o.empty ? "--empty" : "--confirm");
    if (o.confirm && (o.dry_run || !*o.confirm))
        return complain("the ID of a plan, and no --dry-run, must be given with", "--confirm");
    o.lists_nodes = n_words == 2 && strcmp(words[0], "node") == 0 && strcmp(words[1], "ls") == 0;
    if (o.lists_nodes || (n_words == 1 && strcmp(words[0], "status") == 0))
        return run(&o, false);
    if (n_words >= 2 && strcmp(words[0], "tablet") == 0 && strcmp(words[1], "ls") == 0) {
        o.table = words[2];
        return run(&o, true);
    }
    return run_order(&o, words);
}

int main(int argc, char **argv)
{
    if (argc == 2 && (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "version") == 0)) {
        printf("cairnctl (Cairn) %s, commit %s\n", CAIRN_VERSION, version_commit());
        return CTL_DONE;
    }
    ctl_output_escape_controls();
    return ctl_dispatch(argc, argv);
}
