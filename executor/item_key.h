/* item_key.h: the key format of an inverted index, shared by index maintenance and searches.
 *
 * An item is a part of a value for which the index has an entry, such as an array element, a word
 * or a trigram. The key of an entry has two parts, encoded as in base/encoding/key.h:
 *
 *     +---------------------------------------+------------------+
 *     | BYTES part: index key number, item    | the table's key  |
 *     +---------------------------------------+------------------+
 *
 * The entries for one item are therefore adjacent and sorted by the table's key.
 */
#ifndef CAIRN_EXECUTOR_ITEM_KEY_H
#define CAIRN_EXECUTOR_ITEM_KEY_H

#include "base/buf.h"
#include "base/column.h"

/* The length of the terminator of the BYTES part. Without the terminator, an encoded item is a
 * prefix of the encodings of all longer items that start with it. */
enum { ITEM_KEY_END_BYTES = 2 };

/* Appends the first part of an entry's key, which consists of `key_number` and `item`. */
void item_key_put(struct buf *out, uint8_t key_number, const struct bytes_view *item);
/* Returns the table's key from the key of an index entry. The result may point into `entry`. */
struct bytes_view item_key_row(const struct bytes_view *entry);

#endif
