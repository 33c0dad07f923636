/* sort_peers.h: the order of a few rows under a window, as PostgreSQL has it.
 *
 * SQL leaves the order of peers open, but row_number(), lag() and frames of ROWS show it in their
 * values, and applications' tests hold what PostgreSQL answered for their small fixtures. It sorts
 * by the quicksort of Bentley and McIlroy ("Engineering a Sort Function", 1993), leaving alone each
 * part that is in order already. Peers so stay as they came among fewer than seven rows and in
 * sorted input; else the partitioning decides. More rows than SORT_PEERS_MAX are sorted faster by
 * ../key_sort.h, and their peers stay as they came.
 */
#ifndef CAIRN_EXECUTOR_OP_SORT_PEERS_H
#define CAIRN_EXECUTOR_OP_SORT_PEERS_H

#include "executor/rows/key_sort.h"

enum { SORT_PEERS_MAX = 128 };

/* The key of a ref is keys[row]. n <= SORT_PEERS_MAX. Fails when the statement is ended. */
int sort_peers(struct key_ref *refs, size_t n, const struct bytes_view *keys,
               struct err *err) MUST_CHECK;

#endif
