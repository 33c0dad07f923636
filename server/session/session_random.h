/* session_random.h: a session's random numbers. After setseed, random() returns the same sequence
 * as in PostgreSQL 15. */
#ifndef CAIRN_SERVER_SESSION_SESSION_RANDOM_H
#define CAIRN_SERVER_SESSION_SESSION_RANDOM_H

#include "server/session/session.h"

/* Implements setseed and SET seed. `seed` must be between -1 and 1. */
void session_random_seed(struct session *s, double seed);
/* Returns random bits. If `obeys_seed` is set, they follow the seed.
 * Otherwise they neither depend on the seed nor advance its sequence. */
uint64_t session_random_next(struct session *s, bool obeys_seed);

#endif
