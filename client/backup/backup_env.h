/* backup_env.h: the system facilities that backup and restore need, apart from files. These are a
 * connection to a node, a clock and stop signals.
 *
 * backup_env.c implements them with libpq and the operating system. The cluster simulator has its
 * own implementation, so it can run the same backup code against failing nodes.
 *
 * The functions report the errors described in backup_link.h.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_ENV_H
#define CAIRN_CLIENT_BACKUP_BACKUP_ENV_H

#include <signal.h>

#include "client/backup/backup_link.h"

/* Starts the backup protocol (base/encoding/backup_wire.h) on the new connection l->conn. */
int backup_env_call(struct backup_link *l, struct err *err) MUST_CHECK;
int backup_env_send(struct backup_link *l, struct err *err) MUST_CHECK; /* Sends l->request. */
/* Receives a response into l->answer. */
int backup_env_receive(struct backup_link *l, struct err *err) MUST_CHECK;
/* Waits up to `timeout_ms` until a response or an error has begun to arrive on one of up to
 * BACKUP_STREAMS_MAX links. Returns whether that has happened. */
bool backup_env_await_any(struct backup_link *const *links, size_t count, int timeout_ms);
/* Waits for the CALL statement to end and returns its error, if any. */
int backup_env_finish(struct backup_link *l, struct err *err) MUST_CHECK;
/* Closes the connection, if there is one. */
void backup_env_disconnect(struct backup_link *l);
/* Writes the connected node's address to `out` as host:port. */
void backup_env_peer(const struct backup_link *l, char *out, size_t size);

uint64_t backup_clock_us(void); /* Returns the monotonic time. */
void backup_sleep_us(uint64_t us);
/* Installs a handler through which the next SIGINT or SIGTERM sets *flag. The signal may also end a
 * sleep early. */
void backup_catch_stop(volatile sig_atomic_t *flag);

/* Continues in a child process. The parent waits, and exits with the child's status or, after
 * backup_detach_finish, with 0. It must be called before any store, thread or connection exists. */
void backup_detach_begin(void);
/* Prints the job's ID, leaves the terminal and lets the parent exit. */
void backup_detach_finish(uint64_t job_id, bool json);

#endif
