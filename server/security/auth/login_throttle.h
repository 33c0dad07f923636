/* login_throttle.h: slows down password guessing without affecting other clients.
 *
 * Failed logins are counted per role and client address (for IPv6, per /64 network). After five
 * failures, attempts are answered one at a time, however many connections are open. The interval
 * starts at 0.1 s and doubles up to 5 s. A correct password waits as long as a wrong one, because
 * otherwise the delay itself would reveal the result. Other addresses never wait, so a remote
 * attacker cannot lock a role out. A correct password, or 15 minutes without a failure, clears the
 * count.
 *
 * A role's former or expired password is no guess. It takes no turn and is not counted, so outdated
 * clients do not lock out others at their address. It waits like any other password.
 *
 * Each node has one table, which any core may use. The table has a fixed size, and the entry with
 * the fewest failures is evicted to make room.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_LOGIN_THROTTLE_H
#define CAIRN_SERVER_SECURITY_AUTH_LOGIN_THROTTLE_H

#include "base/runtime/task.h"

struct guesses;

/* Creates the table. `seed` must be random, so that an attacker cannot cause collisions with a
 * chosen entry. */
struct guesses *login_throttle_create(uint64_t seed);
void login_throttle_destroy(struct guesses *g);
/* Returns the table key for a role and a client address. The address has 16 bytes, as in hba.h. */
uint64_t login_throttle_key(const struct guesses *g, const char *role, const uint8_t address[16]);
/* Records a login attempt and returns the earliest time at which it may be answered. Returns
 * TASK_FOREVER if too many attempts are already waiting. */
mono_ns login_throttle_record(struct guesses *g, uint64_t key, bool is_right, mono_ns now);
/* Returns what login_throttle_record would return, but records nothing. */
mono_ns login_throttle_peek(struct guesses *g, uint64_t key, mono_ns now);

#endif
