/* login_throttle.h: makes guessing passwords slow for the one who guesses.
 *
 * Wrong passwords are counted by role and address (of IPv6: the network of 64 bits). After five,
 * attempts take turns: one in 0.1 s, doubling up to one in 5 s, however many connections ask at
 * once, and a right password waits like a wrong one, or the silence would tell. Other addresses
 * never wait, so nobody can lock a role out from afar. A right password, or a quarter of an hour
 * without a wrong one, clears the count.
 *
 * One table a node, for any core. It has a fixed size; the coldest entry makes room.
 */
#ifndef CAIRN_SERVER_SECURE_LOGIN_THROTTLE_H
#define CAIRN_SERVER_SECURE_LOGIN_THROTTLE_H

#include "base/runtime/task.h"

struct guesses;

/* seed: random, so that nobody can aim at an entry. */
struct guesses *guesses_create(uint64_t seed);
void guesses_destroy(struct guesses *g);
/* address: 16 bytes, as in hba.h. */
uint64_t guesses_key(const struct guesses *g, const char *role, const uint8_t address[16]);
/* Counts an attempt and says when it may be answered; TASK_FOREVER: too many wait already. */
mono_ns guesses_note(struct guesses *g, uint64_t key, bool is_right, mono_ns now);
/* For who must not learn whether a password is right before its turn, because that is dear: where
 * attempts take turns he notes it as wrong, and clears the count if it was not. */
bool guesses_are_paced(struct guesses *g, uint64_t key, mono_ns now);
void guesses_clear(struct guesses *g, uint64_t key, mono_ns now);

#endif
