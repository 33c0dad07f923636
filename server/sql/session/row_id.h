/* row_id.h: the hidden numbers of rows whose table has no key.
 *
 * 1; 54 bits: eighths of a microsecond since 2020 of the node's clock, never twice; 2 bits: which
 * of its lives; 6 bits: the node. So rows lie about in the order they were inserted.
 *
 * The clock (base/runtime/hlc.h) follows numbers that run ahead of it, as they do while the time of
 * day stands behind it: what commits a row is later than the row's number, and the log that brings
 * the clock back at the next start brings it above them all. Where the log lies with other nodes
 * the clock may come back a little lower, in another life. The first version's numbers had no
 * leading 1.
 */
#ifndef CAIRN_SERVER_SQL_ROW_ID_H
#define CAIRN_SERVER_SQL_ROW_ID_H

#include <stdatomic.h>
#include <stdint.h>

struct hlc;

/* last: of this life of the node, 0 at first; any core. life: rises at each start. */
uint64_t row_id_next(struct hlc *clock, _Atomic uint64_t *last, uint32_t life, uint32_t node);

#endif
