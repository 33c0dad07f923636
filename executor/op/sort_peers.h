/* sort_peers.h: sorts a small input of a window function so that peers are in PostgreSQL's order.
 *
 * SQL does not define the order of peers (rows with equal sort keys). However, the results of
 * row_number(), lag() and ROWS frames depend on it, and applications' tests record what PostgreSQL
 * returned for their small fixtures.
 *
 * PostgreSQL uses the quicksort of Bentley and McIlroy ("Engineering a Sort Function", 1993), and
 * skips any partition that is already sorted. Peers therefore keep their input order if there are
 * fewer than seven rows or the input is sorted. Otherwise the partitioning determines their order.
 *
 * Inputs with more than SORT_PEERS_MAX rows use the faster stable sort in executor/sorter.h.
 */
#ifndef CAIRN_EXECUTOR_OP_SORT_PEERS_H
#define CAIRN_EXECUTOR_OP_SORT_PEERS_H

#include "executor/rows/key_sort.h"

enum { SORT_PEERS_MAX = 128 };

/* Sorts `n` references, at most SORT_PEERS_MAX. The key of a reference is keys[ref.row]. Fails if
 * the statement is canceled. */
int sort_peers(struct key_ref *refs, size_t n, const struct bytes_view *keys,
               struct err *err) MUST_CHECK;

#endif
