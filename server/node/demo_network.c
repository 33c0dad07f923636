/* demo_network.c: delays and cuts the connections between the regions of a demo. */
#include "server/node/demo_network.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/core.h"
#include "base/runtime/sync.h"

enum {
    ROUND_TRIP_MS_DEFAULT = 30,
    /* A node that does not answer for 600 ms counts as dead. */
    ROUND_TRIP_MS_MAX = 300,
    REGION_NAME_MAX = STORE_ZONE_MAX - 3, /* The names of its zones have two more characters. */
    PAIRS_MAX = DEMO_REGIONS_MAX * (DEMO_REGIONS_MAX - 1) / 2,
    CHUNK_BYTES = 32 << 10,
    WINDOW_BYTES = 4 << 20, /* The most that is in flight in one direction of a connection. */
    CUT_CHECK_NS = 100 * 1000 * 1000,
};

#define HOST_PREFIX "127.0.2."

/* ---- the options ---- */

static int parse_regions(struct demo_network *network, const char *list, struct err *err)
{
    for (const char *at = list;; at++) {
        size_t len = strcspn(at, ",");
        if (network->region_count == DEMO_REGIONS_MAX)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "--regions takes at most %d names",
                           DEMO_REGIONS_MAX);
        char *name = network->regions[network->region_count];
        snprintf(name, sizeof *network->regions, "%.*s", (int)len, at);
        if (len > REGION_NAME_MAX || !zone_name_is_valid(name))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "a region of a demo has a name of 1 to %d letters, digits, dots, "
                           "underscores or hyphens, unlike \"%s\"",
                           REGION_NAME_MAX, name);
        for (int i = 0; i < network->region_count; i++)
            if (strcmp(network->regions[i], name) == 0)
                return err_set(err, ERR_INVALID_PARAMETER_VALUE, "--regions names %s twice", name);
        network->region_count++;
        at += len;
        if (!*at)
            return 0;
    }
}

/* Returns the number of values, or 0 if the list is invalid. */
static int parse_delays(const char *list, uint32_t ms[PAIRS_MAX])
{
    int count = 0;
    for (const char *at = list; count < PAIRS_MAX; at++) {
        size_t len = strspn(at, "0123456789");
        unsigned long value = strtoul(at, NULL, 10);
        if (!len || value > ROUND_TRIP_MS_MAX || (at[len] && at[len] != ','))
            return 0;
        ms[count++] = (uint32_t)value;
        at += len;
        if (!*at)
            return count;
    }
    return 0;
}

int demo_network_parse(struct demo_network *network, const char *regions, const char *delays,
                       struct err *err)
{
    if (parse_regions(network, regions, err))
        return err->code;
    uint32_t ms[PAIRS_MAX] = {ROUND_TRIP_MS_DEFAULT};
    int count = delays ? parse_delays(delays, ms) : 1;
    int pair_count = network->region_count * (network->region_count - 1) / 2;
    if (!count || (count != 1 && count != pair_count))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "--delays takes round trips of 0 to %d milliseconds: one for all pairs of "
                       "regions, or one for each of the %d pairs",
                       ROUND_TRIP_MS_MAX, pair_count);
    int pair = 0;
    for (int a = 0; a < network->region_count; a++)
        for (int b = a + 1; b < network->region_count; b++)
            network->round_trip_ms[a][b] = network->round_trip_ms[b][a] = ms[pair++ % count];
    return 0;
}

int demo_network_region_of(const struct demo_network *network, int node)
{
    return node * network->region_count / network->node_count;
}

void demo_network_host_of(int region, char out[DEMO_HOST_BYTES])
{
    snprintf(out, DEMO_HOST_BYTES, HOST_PREFIX "%u", (uint8_t)(region + 1));
}

/* ---- connections ---- */

struct proxy {
    struct demo_network *network;
    const struct env_local *local;
    bool is_cut[DEMO_REGIONS_MAX];
    struct cond repaired;
};

/* A chunk without bytes is the end of the stream. */
struct chunk {
    struct list_node link;
    mono_ns due;
    size_t len;
    uint8_t bytes[];
};

struct connection {
    struct proxy *proxy;
    struct sock *caller, *callee;
    int from_region, to_region, to_node;
    struct task_group tasks;
};

struct direction {
    struct connection *connection;
    struct sock *from, *to;
    struct list chunks;
    size_t queued_bytes;
    struct cond changed;
};

static bool is_cut(const struct connection *c)
{
    return c->from_region != c->to_region &&
           (c->proxy->is_cut[c->from_region] || c->proxy->is_cut[c->to_region]);
}

static uint64_t round_trip_ns(const struct connection *c)
{
    return c->proxy->network->round_trip_ms[c->from_region][c->to_region] * UINT64_C(1000000);
}

static void read_chunks(struct task *task, void *arg)
{
    struct direction *d = arg;
    uint8_t *bytes = mem_alloc(CHUNK_BYTES);
    for (size_t len = 1; len;) {
        struct err err;
        while (d->queued_bytes >= WINDOW_BYTES && !task_is_cancelled(task))
            cond_wait(task, &d->changed, TASK_FOREVER);
        if (task_check(task, &err) || sock_read(task, d->from, bytes, CHUNK_BYTES, &len, &err))
            len = 0;
        struct chunk *chunk = mem_alloc(sizeof *chunk + len);
        *chunk = (struct chunk){.due = env_mono_ns(task->env) + round_trip_ns(d->connection) / 2,
                                .len = len};
        memcpy(chunk->bytes, bytes, len);
        list_push_back(&d->chunks, &chunk->link);
        d->queued_bytes += len;
        cond_broadcast(&d->changed);
    }
    free(bytes);
}

/* Returns the next chunk when it is due, or NULL if the connection ends first. */
static struct chunk *await_chunk(struct task *task, struct direction *d)
{
    struct err err;
    while (list_is_empty(&d->chunks))
        if (cond_wait(task, &d->changed, TASK_FOREVER) == PARK_CANCELED)
            return NULL;
    struct chunk *chunk = container_of(list_first(&d->chunks), struct chunk, link);
    if (chunk->due > env_mono_ns(task->env) && task_sleep_until(task, chunk->due, &err))
        return NULL;
    while (is_cut(d->connection))
        if (cond_wait(task, &d->connection->proxy->repaired, TASK_FOREVER) == PARK_CANCELED)
            return NULL;
    return chunk;
}

static void write_chunks(struct task *task, void *arg)
{
    struct direction *d = arg;
    struct err err;
    struct chunk *chunk;
    while ((chunk = await_chunk(task, d)) && chunk->len &&
           !sock_write(task, d->to, chunk->bytes, chunk->len, &err)) {
        list_remove(&chunk->link);
        d->queued_bytes -= chunk->len;
        free(chunk);
        cond_broadcast(&d->changed);
    }
    task_group_cancel(&d->connection->tasks, ERR_CONNECTION_FAILURE, "the connection has ended");
}

static void copy_both_ways(struct task *task, struct connection *c)
{
    struct direction directions[2] = {{c, c->caller, c->callee}, {c, c->callee, c->caller}};
    struct err err;
    task_group_init(&c->tasks, task->core);
    for (int i = 0; i < 2; i++) {
        list_init(&directions[i].chunks);
        cond_init(&directions[i].changed);
        task_group_spawn(&c->tasks, TASK_TXN, "demo_read", read_chunks, &directions[i]);
        task_group_spawn(&c->tasks, TASK_TXN, "demo_write", write_chunks, &directions[i]);
    }
    (void)!task_group_wait(task, &c->tasks, &err); /* The nodes report why a connection ended. */
    for (int i = 0; i < 2; i++)
        for (struct list_node *node; (node = list_pop_front(&directions[i].chunks));)
            free(container_of(node, struct chunk, link));
}

/* An attempt to connect across a cut gets no answer until the caller gives up. */
static void ignore_caller(struct task *task, struct connection *c)
{
    uint8_t bytes[512];
    struct err err;
    size_t len = 1;
    while (len && !sock_read(task, c->caller, bytes, sizeof bytes, &len, &err))
        task_tick(task, 1);
}

static void serve_connection(struct task *task, void *arg)
{
    struct connection *c = arg;
    struct err err;
    uint16_t port = (uint16_t)(c->proxy->network->first_port + c->to_node);
    char host[DEMO_HOST_BYTES];
    demo_network_host_of(c->to_region, host);
    if (is_cut(c)) {
        ignore_caller(task, c);
    } else if (!task_sleep(task, round_trip_ns(c), &err) && /* TCP's handshake */
               !sock_connect(task, host, port, &c->callee, &err)) {
        copy_both_ways(task, c);
        sock_close(c->callee);
    }
    sock_close(c->caller);
    free(c);
}

/* ---- ports ---- */

struct port {
    struct proxy *proxy;
    struct listener *listener;
    int node;
};

/* A node that was added by hand has no source address of a region, and is near every node. */
static int find_source_region(const struct demo_network *network, const char *peer, int otherwise)
{
    if (strncmp(peer, HOST_PREFIX, strlen(HOST_PREFIX)) != 0)
        return otherwise;
    long number = strtol(peer + strlen(HOST_PREFIX), NULL, 10);
    return number >= 1 && number <= network->region_count ? (int)number - 1 : otherwise;
}

static void accept_connections(struct task *task, void *arg)
{
    struct port *port = arg;
    const struct demo_network *network = port->proxy->network;
    int region = demo_network_region_of(network, port->node);
    struct sock *sock;
    struct err err;
    while (!listener_accept(task, port->listener, &sock, &err)) {
        struct local_peer peer;
        port->proxy->local->peer(sock, &peer);
        if (!peer.is_own_user) {
            sock_close(sock);
            continue;
        }
        struct connection *c = mem_alloc(sizeof *c);
        *c =
            (struct connection){.proxy = port->proxy,
                                .caller = sock,
                                .from_region = find_source_region(network, sock_peer(sock), region),
                                .to_region = region,
                                .to_node = port->node};
        task_spawn(task->core, TASK_TXN, "demo_connection", serve_connection, c);
    }
}

static void look_for_cuts(struct task *task, struct proxy *proxy)
{
    for (int i = 0; i < proxy->network->region_count; i++) {
        struct buf path = {0};
        struct file_stat stat;
        struct err err;
        enum fs_result result;
        bool was_cut = proxy->is_cut[i];
        buf_printf(&path, "%s/cut-%s", proxy->network->dir, proxy->network->regions[i]);
        proxy->is_cut[i] = !fs_stat(task, buf_text(&path), &result, &stat, &err) && result == FS_OK;
        buf_done(&path);
        if (was_cut && !proxy->is_cut[i])
            cond_broadcast(&proxy->repaired);
    }
}

static void run_proxy(struct task *task, void *arg)
{
    struct proxy *proxy = arg;
    struct demo_network *network = proxy->network;
    struct port ports[DEMO_NODES_MAX];
    for (int i = 0; i < network->node_count && !network->has_failed; i++) {
        ports[i] = (struct port){.proxy = proxy, .node = i};
        if (sock_listen(task, "127.0.0.1", (uint16_t)(network->first_port + i), &ports[i].listener,
                        &network->failure))
            network->has_failed = true;
        else
            task_spawn(task->core, TASK_TXN, "demo_accept", accept_connections, &ports[i]);
    }
    for (;;) {
        task_park(task, env_mono_ns(task->env) + CUT_CHECK_NS);
        look_for_cuts(task, proxy);
    }
}

int demo_network_start(struct demo_network *network, struct env *env, const struct env_local *local,
                       struct err *err)
{
    struct proxy *proxy = mem_alloc(sizeof *proxy);
    struct runtime *runtime;
    *proxy = (struct proxy){.network = network, .local = local};
    cond_init(&proxy->repaired);
    /* A warning about a stall would appear in the middle of the user's SQL shell. */
    struct runtime_config config = {.core_count = 1, .stall_ns = UINT64_MAX};
    int rc = runtime_start(env, &config, run_proxy, proxy, &runtime, err);
    if (rc)
        free(proxy);
    return rc;
}
