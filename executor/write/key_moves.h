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
/* Records that the UPDATE event at `offset` in the AFTER event queue changes a referenced key from
 * `key` to `new_key`. Any changes recorded earlier at or after that offset are forgotten. Only
 * changes with the same `statement` number are ordered relative to each other. */
void key_moves_add(struct key_moves *moves, uint64_t statement, uint64_t offset,
                   const uint32_t *types, const struct datum *key, const struct datum *new_key);
/* Returns whether no new key equals an old key, so that the cascades may run in any order. */
bool key_moves_are_independent(const struct key_moves *moves);
/* Runs ON UPDATE CASCADE for the key change that is queued at `offset`, after the cascades that
 * must free its new key first. Does nothing if it has already run. Keys that are exchanged in a
 * cycle fail with feature_not_supported. */
MUST_CHECK int key_moves_cascade(struct key_moves *moves, uint64_t offset, struct foreign_key *key,
                                 struct err *err);

#endif
