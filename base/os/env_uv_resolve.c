/* env_uv_resolve.c: host names to addresses, to connect to and to listen on.
 *
 * Whoever connects tries a name's addresses one after the other. Whoever listens takes one: IPv4 if
 * the name has it, for every client can reach that.
 *
 * A machine often knows its own name only as a loopback address (Debian writes "127.0.1.1 NAME"
 * into every /etc/hosts), while all others know it by its real one. A server told to listen on that
 * name is meant to be reached by it, so it listens on every interface.
 *
 * getaddrinfo cannot be interrupted and may take many seconds. Each name therefore has at most one
 * lookup in progress, on a detached thread of its own, so that a slow name delays neither other
 * names nor the end of the process. The last good addresses of a name are used when its lookup
 * fails or takes longer than STALE_AFTER_MS. The NAMES_MAX most recently used names are remembered.
 */
#include <arpa/inet.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/os/env_uv_int.h"

enum { NAMES_MAX = 256, STALE_AFTER_MS = 200, POLL_US_MIN = 100, POLL_US_MAX = 20000 };

struct uv_name {
    struct uv_resolver *resolver;
    char *host;     /* NULL if the slot is free. */
    uint32_t users; /* Fibers that wait, and the lookup thread. A name in use is not evicted. */
    mono_ns used_at;
    bool is_running;
    mono_ns started_at;
    uint64_t lookups_done;
    const char *failure;           /* Why the last lookup found nothing; a static string. */
    struct uv_addresses addresses; /* The last good ones, with port 0. */
};

/* The env and each lookup thread hold a reference. The lock protects all fields of all names. */
struct uv_resolver {
    pthread_mutex_t lock;
    _Atomic uint32_t references;
    struct uv_name names[NAMES_MAX];
};

struct uv_resolver *uv_resolver_create(void)
{
    struct uv_resolver *resolver = mem_zalloc(1, sizeof *resolver);
    pthread_mutex_init(&resolver->lock, NULL);
    resolver->references = 1;
    return resolver;
}

void uv_resolver_unref(struct uv_resolver *resolver)
{
    if (atomic_fetch_sub(&resolver->references, 1) > 1)
        return;
    for (int i = 0; i < NAMES_MAX; i++)
        free(resolver->names[i].host);
    pthread_mutex_destroy(&resolver->lock);
    free(resolver);
}

static void *run_lookup(void *arg)
{
    struct uv_name *name = arg;
    struct uv_resolver *resolver = name->resolver;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list = NULL;
    struct uv_addresses found = {.by_name = true};
    int status = getaddrinfo(name->host, NULL, &hints, &list);
    for (const struct addrinfo *a = list; a && found.n < UV_ADDRESSES_MAX; a = a->ai_next)
        if (a->ai_family == AF_INET || a->ai_family == AF_INET6)
            memcpy(&found.list[found.n++], a->ai_addr, a->ai_addrlen);
    if (list)
        freeaddrinfo(list);
    pthread_mutex_lock(&resolver->lock);
    if (found.n)
        name->addresses = found;
    else
        name->failure = gai_strerror(status ? status : EAI_NONAME);
    name->is_running = false;
    name->lookups_done++;
    name->users--;
    pthread_mutex_unlock(&resolver->lock);
    uv_resolver_unref(resolver);
    return NULL;
}

/* The caller holds the lock. A thread that cannot be started counts as a failed lookup. */
static void start_lookup(struct uv_name *name, mono_ns now)
{
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    name->is_running = pthread_create(&thread, NULL, run_lookup, name) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!name->is_running) {
        name->failure = "no thread could be started for the lookup";
        name->lookups_done++;
        return;
    }
    pthread_detach(thread);
    name->started_at = now;
    name->users++;
    name->resolver->references++;
}

/* Returns the slot of a name, evicting the least recently used name if necessary, or NULL if all
 * slots are in use. The caller holds the lock. */
static struct uv_name *find_name(struct uv_resolver *resolver, const char *host)
{
    struct uv_name *oldest = NULL;
    for (struct uv_name *name = resolver->names; name < resolver->names + NAMES_MAX; name++) {
        if (name->host && strcmp(name->host, host) == 0)
            return name;
        if (!name->users && (!oldest || name->used_at < oldest->used_at))
            oldest = name;
    }
    if (oldest) {
        free(oldest->host);
        *oldest = (struct uv_name){.resolver = resolver, .host = mem_strdup(host)};
    }
    return oldest;
}

static int fail_resolve(const char *host, const char *reason, struct err *err)
{
    return err_set(err, ERR_CONNECTION_FAILURE, "could not resolve host name %s: %s", host, reason);
}

/* Starts or joins the lookup of a name and waits for it. The fiber polls, because the thread may
 * outlive the fiber and its core. The caller holds the lock, which is released while it sleeps. */
static int await_lookup(struct task *task, struct uv_name *name, struct err *err)
{
    uint64_t lookups_done = name->lookups_done, pause_us = POLL_US_MIN;
    name->used_at = env_mono_ns(task->env);
    if (!name->is_running)
        start_lookup(name, name->used_at);
    while (name->lookups_done == lookups_done) {
        mono_ns stale_at = name->started_at + STALE_AFTER_MS * UINT64_C(1000000);
        if (name->addresses.n && env_mono_ns(task->env) >= stale_at)
            break;
        pthread_mutex_unlock(&name->resolver->lock);
        int rc = task_sleep(task, pause_us * 1000, err);
        pthread_mutex_lock(&name->resolver->lock);
        if (rc)
            return rc;
        pause_us = pause_us * 2 < POLL_US_MAX ? pause_us * 2 : POLL_US_MAX;
    }
    return name->addresses.n ? 0 : fail_resolve(name->host, name->failure, err);
}

static void set_port(struct sockaddr_storage *address, uint16_t port)
{
    if (address->ss_family == AF_INET)
        ((struct sockaddr_in *)address)->sin_port = htons(port);
    else
        ((struct sockaddr_in6 *)address)->sin6_port = htons(port);
}

int uv_resolve(struct task *task, const char *host, uint16_t port, struct uv_addresses *out,
               struct err *err)
{
    *out = (struct uv_addresses){.n = 1};
    if (uv_ip4_addr(host, port, (struct sockaddr_in *)&out->list[0]) == 0 ||
        uv_ip6_addr(host, port, (struct sockaddr_in6 *)&out->list[0]) == 0)
        return 0;
    struct uv_resolver *resolver = container_of(task->core->env, struct env_uv, env)->resolver;
    pthread_mutex_lock(&resolver->lock);
    struct uv_name *name = find_name(resolver, host);
    if (!name) {
        pthread_mutex_unlock(&resolver->lock);
        return fail_resolve(host, "too many lookups are in progress", err);
    }
    name->users++;
    int rc = await_lookup(task, name, err);
    name->users--;
    *out = name->addresses;
    pthread_mutex_unlock(&resolver->lock);
    for (int i = 0; i < out->n; i++)
        set_port(&out->list[i], port);
    return rc;
}

static bool is_loopback(const struct sockaddr_storage *address)
{
    if (address->ss_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == 127;
    return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
}

/* localhost, localhost.localdomain, ip6-localhost */
static bool means_loopback(const char *host)
{
    return strncasecmp(host, "localhost", 9) == 0 || strncasecmp(host, "ip6-", 4) == 0;
}

int uv_resolve_own(struct task *task, const char *host, uint16_t port, struct sockaddr_storage *out,
                   struct err *err)
{
    struct uv_addresses found;
    int rc = uv_resolve(task, host, port, &found, err);
    if (rc)
        return rc;
    int best = 0;
    bool local = found.by_name && !means_loopback(host);
    for (int i = found.n - 1; i >= 0; i--) {
        local = local && is_loopback(&found.list[i]);
        if (found.list[i].ss_family == AF_INET)
            best = i;
    }
    *out = found.list[best];
    if (!local)
        return 0;
    if (out->ss_family == AF_INET)
        ((struct sockaddr_in *)out)->sin_addr.s_addr = htonl(INADDR_ANY);
    else
        ((struct sockaddr_in6 *)out)->sin6_addr = in6addr_any;
    return 0;
}
