/* sort.h: what an operator tells the SORT below it. */
#ifndef CAIRN_EXECUTOR_OP_SORT_H
#define CAIRN_EXECUTOR_OP_SORT_H

#include "executor/exec_int.h"

/* Tells a SORT, before its first row, that `window` reads it. The order of peers then shows in
 * values (sort_peers.h), and rows beyond window->rank_max may be dropped. Any other operator stays
 * as it is. Fails if the program of rank_max cannot be opened. */
MUST_CHECK int sort_feeds_window(struct op *op, const struct plan_window *window, struct err *err);
/* Tells a SORT, before its first row, that its input is ordered by its first `key_count` keys. It
 * then sorts the input in pieces, each of which ends where those keys change. */
void sort_incrementally(struct op *op, uint32_t key_count);
/* Returns the sorter of a SORT that has sorted all its rows in memory. Otherwise returns NULL. */
struct sorter *sort_rows_in_memory(struct op *op);

#endif
