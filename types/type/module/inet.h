/* inet.h: inet and cidr: an IPv4 or IPv6 address with the length of its network.
 *
 *     +--------+-------------------+------+---------+
 *     | family | network's address | bits | address |      family: 4 or 6
 *     +--------+-------------------+------+---------+      addresses: 4 or 16 bytes
 *
 * The network's address is the address without its host bits. With it in front, the order of the
 * bytes is PostgreSQL's order, so storage tests and indexes these values as they are.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_INET_H
#define CAIRN_TYPES_TYPE_MODULE_INET_H

#include "types/type/type_module.h"

struct inet {
    uint8_t size; /* of the address: 4 or 16 */
    uint8_t bits;
    uint8_t address[16];
};

struct inet inet_load(const struct datum *value);
struct datum inet_datum(const struct inet *ip, struct arena *arena);
/* Of byte i of the netmask. */
static inline uint8_t inet_mask_byte(uint32_t bits, uint32_t i)
{
    return bits >= 8 * i + 8 ? 0xff : bits <= 8 * i ? 0 : (uint8_t)(0xff00 >> (bits - 8 * i));
}
/* Without its host bits. */
struct inet inet_network(struct inet ip);
void inet_put_address(const struct inet *ip, struct buf *out);
/* A network without the parts that its length leaves out: 10.1/16. */
void inet_put_short(const struct inet *ip, struct buf *out);

#endif
