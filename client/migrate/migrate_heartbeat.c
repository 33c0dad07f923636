/* migrate_heartbeat.c: reports the stream's position, also while the main thread is waiting.
 *
 * The source ends a stream that is silent for wal_sender_timeout, and cannot shut down while a
 * stream answers without reading. A shutdown ends ordinary sessions first. A thread therefore
 * repeats the last position while the import's ordinary session lives, and then closes the stream.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/migrate/migrate_int.h"

enum { HEARTBEAT_MS = 1000 };

/* The caller holds the stream's mutex. */
static bool send_status(struct migrate_stream *s)
{
    char status[1 + 3 * 8 + 8 + 1] = {'r'};
    for (size_t i = 0; i < 3; i++) /* The written, flushed and applied positions. */
        store_be64(status + 1 + 8 * i, i > 0 && s->hides_flush ? 0 : s->confirmed_lsn);
    store_be64(status + 25, (uint64_t)(migrate_clock_ms() - s->clock_offset_ms) * 1000);
    return PQputCopyData(s->sender.conn, status, sizeof status) == 1 && !PQflush(s->sender.conn);
}

/* The main thread finds a closed stream at its next read, and reports the error. */
static void *beat(void *argument)
{
    struct migrate_stream *s = argument;
    for (bool is_alive = true; is_alive;) {
        struct pollfd events[] = {{.fd = s->stop_fd, .events = POLLIN},
                                  {.fd = s->session_fd, .events = POLLRDHUP}};
        poll(events, 2, HEARTBEAT_MS);
        if (events[0].revents)
            break;
        pthread_mutex_lock(&s->mutex);
        is_alive = !events[1].revents && send_status(s);
        if (!is_alive)
            shutdown(PQsocket(s->sender.conn), SHUT_RDWR);
        pthread_mutex_unlock(&s->mutex);
    }
    return NULL;
}

int migrate_heartbeat_start(struct migrate *m, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    sigset_t all;
    sigset_t before;
    s->stop_fd = eventfd(0, EFD_CLOEXEC);
    /* libpq closes its own descriptor when the connection fails. */
    s->session_fd = fcntl(PQsocket(m->source.conn), F_DUPFD_CLOEXEC, 0);
    /* The thread must not receive the signals that a cutover postpones. */
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    s->has_heartbeat =
        s->stop_fd >= 0 && s->session_fd >= 0 && !pthread_create(&s->heartbeat, NULL, beat, s);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (s->has_heartbeat)
        return 0;
    close(s->stop_fd);
    close(s->session_fd);
    return err_set(err, ERR_SYSTEM_ERROR, "could not start the thread that answers the source");
}

int migrate_heartbeat_confirm(struct migrate_stream *s, struct err *err)
{
    pthread_mutex_lock(&s->mutex);
    s->confirmed_lsn = s->received_lsn;
    int rc = send_status(s) ? 0 : migrate_sql_accept(&s->sender, NULL, err);
    pthread_mutex_unlock(&s->mutex);
    return rc;
}

void migrate_heartbeat_stop(struct migrate_stream *s)
{
    if (!s->has_heartbeat)
        return;
    eventfd_write(s->stop_fd, 1);
    pthread_join(s->heartbeat, NULL);
    close(s->stop_fd);
    close(s->session_fd);
    s->has_heartbeat = false;
}
