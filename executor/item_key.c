/* item_key.c: encodes and decodes the keys of inverted index entries. */
#include "executor/item_key.h"

#include "base/encoding/key.h"
#include "types/index/item.h"

void item_key_put(struct buf *out, uint8_t key_number, const struct bytes_view *item)
{
    static const struct key_part part = {.kind = PHYS_BYTES, .dec_scale = -1};
    uint8_t bytes[1 + ITEM_BYTES_MAX] = {key_number};
    memcpy(bytes + 1, view_data(item), item->len);
    struct datum value = datum_bytes(bytes, item->len + 1);
    key_append(out, &part, &value);
}

struct bytes_view item_key_row(const struct bytes_view *entry)
{
    const uint8_t *bytes = view_data(entry);
    uint32_t at = ITEM_KEY_END_BYTES;
    while (at < entry->len && !(bytes[at - 2] == 0 && bytes[at - 1] == 1))
        at++;
    return view_of(bytes + at, entry->len - at);
}
