/* txid_status.h: what became of the transactions that got their txid from this node.
 *
 * In memory alone: those that are open, and the last TXID_BOOK_ENDED that have ended. Of older
 * ones, and of those before the node's start, nothing is known. Pure but for a short lock; any
 * core.
 */
#ifndef CAIRN_SERVER_SQL_SESSION_TXID_STATUS_H
#define CAIRN_SERVER_SQL_SESSION_TXID_STATUS_H

#include <stdint.h>

enum { TXID_BOOK_ENDED = 65536 };

/* Sent between nodes. */
enum txid_fate { TXID_UNKNOWN, TXID_OPEN, TXID_COMMITTED, TXID_ABORTED, TXID_NOT_GIVEN };

struct txid_book;

/* known_from: lower txids may have been given before. */
struct txid_book *txid_book_create(uint64_t known_from);
void txid_book_destroy(struct txid_book *book);
void txid_book_begin(struct txid_book *book, uint64_t txid);
/* fate: committed, aborted or unknown. */
void txid_book_end(struct txid_book *book, uint64_t txid, enum txid_fate fate);
enum txid_fate txid_book_find(struct txid_book *book, uint64_t txid);

#endif
