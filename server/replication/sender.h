/* sender.h: streams the changes of a slot to a client (START_REPLICATION). */
#ifndef CAIRN_SERVER_REPLICATION_SENDER_H
#define CAIRN_SERVER_REPLICATION_SENDER_H

#include "server/replication/command_parse.h"

/* Returns 0 when the client ends the stream. What the client has confirmed is saved in any case. */
int sender_run(struct task *task, struct session *s, const struct command *command,
               struct err *err) MUST_CHECK;

#endif
