/* backup_env.c: implements backup_env.h with libpq and the operating system. */
#include "client/backup/backup_env.h"

#include <fcntl.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/encoding/restore_wire.h"

enum { SECOND_US = 1000000, PROBE_AFTER_MS = 10000, REFUSAL_US_MAX = 2 * SECOND_US };

static volatile sig_atomic_t *stop_flag;
static int parent_fd = -1;

static int fail_connection(const struct backup_link *l, struct err *err)
{
    const char *why = PQerrorMessage(l->conn);
    /* libpq provides no SQLSTATE for a rejected connection, so recognize a missing role or database
     * by the message. */
    int code = strstr(why, "\" does not exist") ? ERR_UNDEFINED_OBJECT : ERR_CONNECTION_FAILURE;
    return err_set(err, code, "%.*s", (int)strcspn(why, "\n"), why);
}

/* A frozen process keeps its sockets open, and TCP needs a quarter of an hour to give up a machine
 * that owes it an acknowledgment. A quick refusal, as for too many clients, is a sign of life. */
static bool probe_has_failed(struct backup_link *l)
{
    uint64_t began_us = backup_clock_us();
    if (!l->probes || l->has_vanished || began_us - l->heard_us < PROBE_AFTER_MS * UINT64_C(1000))
        return l->has_vanished;
    PGconn *probe = l->connect(l->ctx, (l->turn - 1) % l->n_nodes);
    l->heard_us = backup_clock_us();
    l->has_vanished = PQstatus(probe) != CONNECTION_OK && l->heard_us - began_us > REFUSAL_US_MAX;
    PQfinish(probe);
    return l->has_vanished;
}

/* Waits for `events` and reads what has arrived. It may return early. */
static int await_socket(struct backup_link *l, short events, struct err *err)
{
    struct pollfd socket = {.fd = PQsocket(l->conn), .events = events};
    int ms = l->silence_ms_max;
    if (l->is_interrupted && *l->is_interrupted)
        return err_set(err, ERR_QUERY_CANCELED, "interrupted");
    if (l->has_vanished)
        return err_set(err, ERR_CONNECTION_FAILURE, "%s:%s has stopped responding", PQhost(l->conn),
                       PQport(l->conn));
    if (socket.fd < 0 || poll(&socket, 1, ms ? ms : PROBE_AFTER_MS) != 0)
        return PQconsumeInput(l->conn) ? 0 : fail_connection(l, err);
    if (!ms) {
        (void)probe_has_failed(l);
        return 0;
    }
    l->silence_ms_max = ms < INT32_MAX / 2 ? 2 * ms : ms;
    return err_set(err, ERR_CONNECTION_FAILURE, "%s:%s has not responded for %d s", PQhost(l->conn),
                   PQport(l->conn), ms / 1000);
}

static int expect(struct backup_link *l, ExecStatusType status, struct err *err)
{
    while (PQisBusy(l->conn))
        if (await_socket(l, POLLIN, err))
            return err->code;
    PGresult *result = PQgetResult(l->conn);
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
    const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
    int rc = 0;
    if (state)
        rc = err_set(err, err_code_of_sqlstate(state), "%s",
                     PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY));
    else if (PQresultStatus(result) != status)
        rc = fail_connection(l, err);
    if (rc == RESTORE_LOSS_ERROR && detail)
        err_detail(err, "%s", detail);
    if (rc && hint)
        err_hint(err, "%s", hint);
    PQclear(result);
    return rc;
}

int backup_env_call(struct backup_link *l, struct err *err)
{
    if (PQstatus(l->conn) != CONNECTION_OK || !PQsendQuery(l->conn, "CALL cairn_backup()") ||
        PQsetnonblocking(l->conn, true))
        return fail_connection(l, err);
    return 0;
}

static int flush(struct backup_link *l, struct err *err)
{
    int unsent;
    l->heard_us = backup_clock_us();
    while ((unsent = PQflush(l->conn)) > 0)
        if (await_socket(l, POLLIN | POLLOUT, err))
            return err->code;
    return unsent ? fail_connection(l, err) : 0;
}

int backup_env_send(struct backup_link *l, struct err *err)
{
    if (l->is_interrupted && *l->is_interrupted)
        return err_set(err, ERR_QUERY_CANCELED, "interrupted");
    if (expect(l, PGRES_COPY_IN, err))
        return err->code;
    for (size_t at = 0, n; at < l->request.len; at += n) {
        n = l->request.len - at < BUF_LONG ? l->request.len - at : BUF_LONG;
        if (PQputCopyData(l->conn, (const char *)l->request.data + at, (int)n) != 1)
            return fail_connection(l, err);
        if (at + n < l->request.len && flush(l, err))
            return err->code;
    }
    return PQputCopyEnd(l->conn, NULL) == 1 ? flush(l, err) : fail_connection(l, err);
}

int backup_env_receive(struct backup_link *l, struct err *err)
{
    char *data;
    int n;
    if (expect(l, PGRES_COPY_OUT, err))
        return err->code;
    while ((n = PQgetCopyData(l->conn, &data, true)) >= 0) {
        if (!n && await_socket(l, POLLIN, err))
            return err->code;
        buf_put(&l->answer, data, (size_t)n);
        PQfreemem(data);
    }
    return n == -1 ? 0 : fail_connection(l, err);
}

bool backup_env_await_any(struct backup_link *const *links, size_t count, int timeout_ms)
{
    struct pollfd sockets[BACKUP_STREAMS_MAX];
    for (size_t i = 0; i < count; i++) {
        if (!PQconsumeInput(links[i]->conn) || !PQisBusy(links[i]->conn) ||
            (links[i]->is_interrupted && *links[i]->is_interrupted) || probe_has_failed(links[i]))
            return true;
        sockets[i] = (struct pollfd){.fd = PQsocket(links[i]->conn), .events = POLLIN};
    }
    return timeout_ms && poll(sockets, count, timeout_ms) > 0 &&
           backup_env_await_any(links, count, 0);
}

int backup_env_finish(struct backup_link *l, struct err *err)
{
    return expect(l, PGRES_COMMAND_OK, err);
}

void backup_env_disconnect(struct backup_link *l)
{
    PQfinish(l->conn);
    l->conn = NULL;
    l->has_vanished = false;
}

void backup_env_peer(const struct backup_link *l, char *out, size_t size)
{
    snprintf(out, size, "%s:%s", PQhost(l->conn), PQport(l->conn));
}

uint64_t backup_clock_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * SECOND_US + (uint64_t)now.tv_nsec / 1000;
}

void backup_sleep_us(uint64_t us)
{
    nanosleep(&(struct timespec){(time_t)(us / SECOND_US), (long)(us % SECOND_US) * 1000}, NULL);
}

void backup_detach_begin(void)
{
    int ends[2], status = 0;
    char byte;
    pid_t child = pipe2(ends, O_CLOEXEC) ? -1 : fork();
    if (child < 0) {
        perror("cairnctl: could not start a process");
        _exit(EXIT_FAILURE);
    }
    close(ends[child != 0]);
    parent_fd = ends[1];
    if (!child)
        return;
    if (read(ends[0], &byte, 1) != 1)
        waitpid(child, &status, 0);
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE);
}

void backup_detach_finish(uint64_t job_id, bool json)
{
    printf(json ? "{\"job\":%llu}\n" : "job %llu continues in the background\n",
           (unsigned long long)job_id);
    fflush(stdout);
    setsid();
    int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; null_fd >= 0 && fd <= STDERR_FILENO; fd++)
        dup2(null_fd, fd);
    if (null_fd > STDERR_FILENO)
        close(null_fd);
    (void)!write(parent_fd, "", 1);
    close(parent_fd);
}

static void note_signal(int number)
{
    *stop_flag = true;
}

void backup_catch_stop(volatile sig_atomic_t *flag)
{
    struct sigaction stop = {.sa_handler = note_signal, .sa_flags = SA_RESETHAND | SA_RESTART};
    stop_flag = flag;
    sigaction(SIGINT, &stop, NULL);
    sigaction(SIGTERM, &stop, NULL);
}
