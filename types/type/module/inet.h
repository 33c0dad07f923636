/* inet.h: the inet and cidr types, which hold an IPv4 or IPv6 address and a netmask length.
 *
 *     +--------+-----------------+------+---------+
 *     | family | network address | bits | address |      family: 4 or 6
 *     +--------+-----------------+------+---------+      addresses: 4 or 16 bytes
 *
 * The network address is the address with its host bits cleared. Because it comes first, byte order
 * equals PostgreSQL's sort order, so the storage layer can filter and index the raw bytes.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_INET_H
#define CAIRN_TYPES_TYPE_MODULE_INET_H

#include "types/type/type_module.h"

struct inet {
    uint8_t size; /* The size of the address in bytes, 4 or 16. */
    uint8_t bits;
    uint8_t address[16];
};

struct inet inet_load(const struct datum *value);
struct datum inet_datum(const struct inet *ip, struct arena *arena);
/* Returns byte i of the netmask of length `bits`. */
static inline uint8_t inet_mask_byte(uint32_t bits, uint32_t i)
{
    return bits >= 8 * i + 8 ? 0xff : bits <= 8 * i ? 0 : (uint8_t)(0xff00 >> (bits - 8 * i));
}
/* Returns the address with its host bits cleared. */
struct inet inet_network(struct inet ip);
void inet_put_address(const struct inet *ip, struct buf *out);
/* Appends a network in abbreviated form, omitting the parts beyond the netmask, as in 10.1/16. */
void inet_put_short(const struct inet *ip, struct buf *out);

#endif
