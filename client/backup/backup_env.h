/* backup_env.h: all that backing up and restoring need of the machine, but for files: a node to
 * talk to, time, and being told to stop. backup_env.c has it from libpq and the system; the
 * cluster simulator has another, and so runs the same code among nodes that fail.
 *
 * Errors are those of backup_link.h.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_ENV_H
#define CAIRN_CLIENT_BACKUP_BACKUP_ENV_H

#include <signal.h>

#include "client/backup/backup_link.h"

/* Begins the conversation (base/encoding/backup_wire.h) on l->conn, which has just been made. */
int backup_world_call(struct backup_link *l, struct err *err) MUST_CHECK;
int backup_world_send(struct backup_link *l, struct err *err) MUST_CHECK;    /* l->request */
int backup_world_receive(struct backup_link *l, struct err *err) MUST_CHECK; /* to l->answer */
/* How the statement ends. */
int backup_world_finish(struct backup_link *l, struct err *err) MUST_CHECK;
/* Whether there is a connection or not. */
void backup_world_hang_up(struct backup_link *l);
/* host:port */
void backup_world_peer(const struct backup_link *l, char *out, size_t size);

uint64_t backup_clock_us(void); /* monotonic */
void backup_sleep_us(uint64_t us);
/* From now on the first SIGINT or SIGTERM sets the flag, which may end a sleep early. */
void backup_catch_stop(volatile sig_atomic_t *flag);

#endif
