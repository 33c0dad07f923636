/* ldap_client.c: runs each check of a password on a thread, and bounds the threads and the time. */
#include "base/os/ldap_client.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/os/ldap_exchange.h"
#include "base/runtime/env.h"

enum { POLL_US_MIN = 200, POLL_US_MAX = 20000, STACK_BYTES = 1 << 20, MILLION = 1000000 };
enum { FAILURES_MAX = 16 };

#define FAILURE_KEPT_NS UINT64_C(60000000000)

struct failure {
    uint64_t server_hash;
    mono_ns kept_until;
};

struct ldap_client {
    _Atomic uint32_t references;
    pthread_mutex_t lock; /* It protects `checks` and their shared members, and is held briefly. */
    struct list checks;   /* The checks that have a running thread. */
    struct failure failures[FAILURES_MAX]; /* `lock` protects them too. */
    pthread_mutex_t loading;               /* It protects `library`. Cores never take it. */
    struct ldap_library *library;
};

/* The fiber and the thread each hold a reference, because either may end first. */
struct check {
    _Atomic uint32_t references;
    struct ldap_client *client;
    struct ldap_address server;
    struct ldap_request request;
    struct buf texts; /* The texts of `server` and `request`, as an array of `char *`. */
    /* The following members are shared under the client's lock. */
    struct list_node link;
    int fd; /* The connected socket, or -1. */
    bool is_abandoned;
    bool follows_timeout; /* The last check of this server that has ended had timed out. */
    /* The thread writes the following members before it sets `is_done`. */
    struct ldap_outcome outcome;
    int rc;
    struct err err;
    _Atomic bool is_done;
};

struct ldap_client *ldap_client_create(void)
{
    struct ldap_client *client = mem_zalloc(1, sizeof *client);
    client->references = 1;
    pthread_mutex_init(&client->lock, NULL);
    pthread_mutex_init(&client->loading, NULL);
    list_init(&client->checks);
    return client;
}

void ldap_client_unref(struct ldap_client *client)
{
    if (atomic_fetch_sub(&client->references, 1) > 1)
        return;
    pthread_mutex_destroy(&client->lock);
    pthread_mutex_destroy(&client->loading);
    free(client->library);
    free(client);
}

static uint64_t hash_server(const struct ldap_address *server)
{
    return hash_bytes(server->host, strlen(server->host), server->port);
}

/* Returns the server's entry, or else the oldest one. The caller holds the lock. */
static struct failure *find_failure(struct ldap_client *client, uint64_t server_hash)
{
    struct failure *oldest = client->failures;
    for (struct failure *f = client->failures; f < client->failures + FAILURES_MAX; f++) {
        if (f->server_hash == server_hash)
            return f;
        oldest = f->kept_until < oldest->kept_until ? f : oldest;
    }
    return oldest;
}

void ldap_client_note_failure(struct ldap_client *client, const struct ldap_address *server,
                              mono_ns now)
{
    uint64_t hash = hash_server(server);
    pthread_mutex_lock(&client->lock);
    *find_failure(client, hash) = (struct failure){hash, now + FAILURE_KEPT_NS};
    pthread_mutex_unlock(&client->lock);
}

void ldap_client_note_answer(struct ldap_client *client, const struct ldap_address *server)
{
    uint64_t hash = hash_server(server);
    pthread_mutex_lock(&client->lock);
    struct failure *failure = find_failure(client, hash);
    if (failure->server_hash == hash)
        failure->kept_until = 0;
    pthread_mutex_unlock(&client->lock);
}

bool ldap_client_has_failed_lately(struct ldap_client *client, const struct ldap_address *server,
                                   mono_ns now)
{
    uint64_t hash = hash_server(server);
    pthread_mutex_lock(&client->lock);
    struct failure failure = *find_failure(client, hash);
    pthread_mutex_unlock(&client->lock);
    return failure.server_hash == hash && now < failure.kept_until;
}

static struct check *create_check(struct ldap_client *client, const struct ldap_address *server,
                                  const struct ldap_request *request)
{
    struct check *c = mem_alloc(sizeof *c);
    *c = (struct check){
        .references = 1, .client = client, .server = *server, .request = *request, .fd = -1};
    struct ldap_request *r = &c->request;
    const char **texts[] = {
        &c->server.host, &r->ca_file,   &r->user_dn,         &r->password,        &r->base,
        &r->filter,      &r->search_dn, &r->search_password, &r->group_attribute, &r->group_base,
        &r->group_filter};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (*texts[i]) {
            *texts[i] = mem_strdup(*texts[i]);
            buf_put(&c->texts, (const void *)texts[i], sizeof(char *));
        }
    client->references++;
    return c;
}

static void unref_check(struct check *c)
{
    if (atomic_fetch_sub(&c->references, 1) > 1)
        return;
    char **texts = (char **)c->texts.data;
    for (size_t i = 0; i < c->texts.len / sizeof *texts; i++) {
        explicit_bzero(texts[i], strlen(texts[i]));
        free(texts[i]);
    }
    buf_done(&c->texts);
    buf_done(&c->outcome.dn);
    buf_done(&c->outcome.groups);
    ldap_client_unref(c->client);
    free(c);
}

/* ---- the thread ---- */

/* Tries the addresses of the server in turn, each for an equal share of the time. */
static int connect_server(const struct check *c, int *out, struct err *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list = NULL;
    char port[8];
    snprintf(port, sizeof port, "%u", c->server.port);
    int status = getaddrinfo(c->server.host, port, &hints, &list), fd = -1, reason = 0;
    if (status)
        return err_set(err, ERR_CONNECTION_FAILURE, "could not resolve the host name: %s",
                       gai_strerror(status));
    long count = 0;
    for (const struct addrinfo *a = list; a; a = a->ai_next)
        count++;
    for (const struct addrinfo *a = list; a && fd < 0; a = a->ai_next) {
        long share_us = (long)c->request.timeout_s * MILLION / count;
        struct timeval limit = {share_us / MILLION, share_us % MILLION};
        fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        bool is_connected = fd >= 0 &&
                            !setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) &&
                            !setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) &&
                            !connect(fd, a->ai_addr, a->ai_addrlen);
        reason = errno == EINPROGRESS ? ETIMEDOUT : errno;
        if (!is_connected && fd >= 0) {
            close(fd);
            fd = -1;
        }
    }
    freeaddrinfo(list);
    *out = fd;
    return fd < 0 ? err_set(err, ERR_CONNECTION_FAILURE, "could not connect: %s", strerror(reason))
                  : 0;
}

static int ask_server(struct check *c, struct err *err)
{
    struct ldap_client *client = c->client;
    int fd = -1;
    pthread_mutex_lock(&client->loading);
    int rc = client->library ? 0 : ldap_library_load(&client->library, err);
    pthread_mutex_unlock(&client->loading);
    if (rc || connect_server(c, &fd, err))
        return err->code;
    pthread_mutex_lock(&client->lock);
    c->fd = fd;
    if (c->is_abandoned)
        shutdown(fd, SHUT_RDWR);
    pthread_mutex_unlock(&client->lock);
    /* The library closes its descriptor whenever it likes, and the fiber needs a valid one. */
    int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (copy < 0)
        return err_set(err, ERR_CONNECTION_FAILURE, "could not connect: %s", strerror(errno));
    return ldap_exchange_run(client->library, copy, &c->server, &c->request, &c->outcome, err);
}

static void *run_check(void *arg)
{
    struct check *c = arg;
    pthread_setname_np(pthread_self(), "ldap");
    c->rc = ask_server(c, &c->err);
    pthread_mutex_lock(&c->client->lock);
    int fd = c->fd;
    c->fd = -1;
    list_remove(&c->link);
    pthread_mutex_unlock(&c->client->lock);
    if (fd >= 0)
        close(fd);
    c->is_done = true;
    unref_check(c);
    return NULL;
}

/* ---- the fiber ---- */

static bool has_same_server(const struct check *a, const struct check *b)
{
    return a->server.port == b->server.port && strcmp(a->server.host, b->server.host) == 0;
}

static bool start_thread(struct check *c)
{
    pthread_t thread;
    pthread_attr_t attributes;
    sigset_t all, before;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool is_started = pthread_create(&thread, &attributes, run_check, c) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return is_started;
}

/* Starts the thread if the server has a free place. */
static int try_start(struct check *c, bool *is_started, struct err *err)
{
    struct list *checks = &c->client->checks;
    uint32_t count = 0;
    bool is_hanging = false;
    pthread_mutex_lock(&c->client->lock);
    list_each(struct check, other, checks, link)
    {
        count += has_same_server(c, other);
        is_hanging |= has_same_server(c, other) && other->follows_timeout;
    }
    c->follows_timeout = is_hanging;
    bool has_place = count < LDAP_CHECKS_MAX;
    *is_started = has_place && start_thread(c);
    if (*is_started) { /* The thread needs the lock before it can end. */
        c->references++;
        list_push_back(checks, &c->link);
    }
    pthread_mutex_unlock(&c->client->lock);
    if (*is_started || (!has_place && !is_hanging))
        return 0;
    return err_set(err, ERR_CONNECTION_FAILURE, "%s",
                   has_place ? "could not start a thread" : "too many logins wait for an answer");
}

/* Ends the thread's exchange if it still runs, and tells the server's other checks the result. */
static void end_check(struct check *c, bool has_timed_out, bool has_answer)
{
    pthread_mutex_lock(&c->client->lock);
    c->is_abandoned = true;
    if (c->fd >= 0)
        shutdown(c->fd, SHUT_RDWR);
    list_each(struct check, other, &c->client->checks, link)
    {
        if (has_same_server(c, other) && (has_timed_out || has_answer))
            other->follows_timeout = has_timed_out;
    }
    pthread_mutex_unlock(&c->client->lock);
}

/* The fiber polls, because the thread may outlive the fiber and its core. */
static int await_check(struct task *task, struct check *c, struct err *err)
{
    mono_ns deadline = env_mono_ns(task->env) + c->request.timeout_s * UINT64_C(1000000000);
    bool is_started = false, has_timed_out = false;
    int rc = 0;
    for (uint64_t pause_us = POLL_US_MIN; !rc && !c->is_done; pause_us += pause_us / 2) {
        pause_us = pause_us < POLL_US_MAX ? pause_us : POLL_US_MAX;
        has_timed_out = env_mono_ns(task->env) >= deadline;
        if (has_timed_out)
            rc =
                err_set(err, ERR_CONNECTION_FAILURE, "no answer within %u s", c->request.timeout_s);
        else if (!is_started)
            rc = try_start(c, &is_started, err);
        if (!rc)
            rc = task_sleep(task, pause_us * 1000, err);
    }
    end_check(c, has_timed_out, !rc);
    if (!rc && c->rc)
        *err = c->err;
    return rc ? rc : c->rc;
}

static void copy_outcome(struct ldap_outcome *from, struct arena *arena, struct ldap_reply *out)
{
    *out = (struct ldap_reply){.refusal = from->refusal,
                               .dn = arena_strdup(arena, buf_text(&from->dn)),
                               .groups = arena_array(arena, const char *, from->n_groups + 1),
                               .n_groups = from->n_groups};
    const char *group = (const char *)from->groups.data;
    for (uint32_t i = 0; i < from->n_groups; i++, group += strlen(group) + 1)
        out->groups[i] = arena_strdup(arena, group);
}

int ldap_client_check(struct task *task, struct ldap_client *client,
                      const struct ldap_address *server, const struct ldap_request *request,
                      struct arena *arena, struct ldap_reply *out, struct err *err)
{
    if (!request->password || !*request->password) {
        *out = (struct ldap_reply){.refusal = "the password is empty"};
        return 0;
    }
    struct check *c = create_check(client, server, request);
    int rc = await_check(task, c, err);
    if (!rc)
        copy_outcome(&c->outcome, arena, out);
    unref_check(c);
    return rc;
}
