/* key_moves.h: the order in which ON UPDATE CASCADE follows the changed keys of one foreign key.
 *
 * An UPDATE checks uniqueness after it has changed all rows, so one row may take a key that a later
 * row gives up. The cascade for the later row must then run first. Otherwise it would also move the
 * referencing rows that have just arrived at its old key. PostgreSQL needs no such order, because
 * it checks uniqueness row by row and rejects the statement.
 *
 * The old and the new key of every move stay in memory until the statement ends.
 */
#ifndef CAIRN_EXECUTOR_WRITE_KEY_MOVES_H
#define CAIRN_EXECUTOR_WRITE_KEY_MOVES_H

#include "executor/write/foreign.h"

struct key_moves;

struct key_moves *key_moves_create(uint32_t column_count, struct mem_account *account);
void key_moves_destroy(struct key_moves *moves); /* Accepts NULL. */
/* Records the move of the event at `offset` in the queue, and forgets those at or after it. Only
 * moves of the same statement wait for each other. */
void key_moves_add(struct key_moves *moves, uint64_t statement, uint64_t offset,
                   const uint32_t *types, const struct datum *key, const struct datum *new_key);
/* Runs the cascade for the event at `offset`, after the cascades that it has to wait for. Does
 * nothing if it has already run. Keys that move in a cycle fail with feature_not_supported. */
MUST_CHECK int key_moves_cascade(struct key_moves *moves, uint64_t offset, struct foreign_key *key,
                                 struct err *err);

#endif
