/* item_key.h: the keys of an inverted index, for who writes them and who searches.
 *
 *     +-----------------------------------+------------------+
 *     | BYTES part: key's number, item    | the table's key  |     parts as in base/encoding/key.h
 *     +-----------------------------------+------------------+
 *
 * So the rows of one item follow each other in the order of the table.
 */
#ifndef CAIRN_EXECUTOR_ITEM_KEY_H
#define CAIRN_EXECUTOR_ITEM_KEY_H

#include "base/buf.h"
#include "base/column.h"

enum { ITEM_KEY_END_BYTES = 2 }; /* without them a part is the prefix of all longer items' */

void item_key_put(struct buf *out, uint8_t key_number, const struct bytes_view *item);
/* The table's key within an entry's; borrows from it. */
struct bytes_view item_key_row(const struct bytes_view *entry);

#endif
