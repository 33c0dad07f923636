/* Functions and operators of inet, cidr, macaddr and macaddr8. */
#include <stdckdint.h>

#include "types/func/hash.h"
#include "types/func/kern_row.h"
#include "types/type/module/inet.h"
#include "types/type/module/macaddr.h"

static int give_inet(struct kern_row *r, struct inet ip)
{
    return give(r, inet_datum(&ip, r->arena));
}

static uint32_t common_bits(const struct inet *a, const struct inet *b)
{
    for (uint32_t i = 0; i < a->size; i++)
        if (a->address[i] != b->address[i])
            return 8 * i + (uint32_t)__builtin_clz(a->address[i] ^ b->address[i]) - 24;
    return 8u * a->size;
}

/* Returns true if the network in argument `outer` contains the other argument, and the other
 * argument's netmask is at least `longer` bits longer. */
static bool network_contains(const struct kern_row *r, uint32_t outer, uint32_t longer)
{
    struct inet a = inet_load(&r->arg[outer]), b = inet_load(&r->arg[1 - outer]);
    return a.size == b.size && b.bits >= a.bits + longer && common_bits(&a, &b) >= a.bits;
}

ROW_KERNEL(network_sub)
{
    return give_bool(r, network_contains(r, 1, 1));
}
ROW_KERNEL(network_subeq)
{
    return give_bool(r, network_contains(r, 1, 0));
}
ROW_KERNEL(network_sup)
{
    return give_bool(r, network_contains(r, 0, 1));
}
ROW_KERNEL(network_supeq)
{
    return give_bool(r, network_contains(r, 0, 0));
}
ROW_KERNEL(network_overlap)
{
    return give_bool(r, network_contains(r, 0, 0) || network_contains(r, 1, 0));
}

/* ---- parts ----------------------------------------------------------------------------------- */

ROW_KERNEL(network_host)
{
    struct inet ip = inet_load(&r->arg[0]);
    inet_put_address(&ip, r->text);
    return give_text(r);
}
ROW_KERNEL(network_show)
{
    struct inet ip = inet_load(&r->arg[0]);
    inet_put_address(&ip, r->text);
    buf_printf(r->text, "/%u", ip.bits);
    return give_text(r);
}
ROW_KERNEL(inet_abbrev)
{
    int rc = type_out(r->call->env, TYPE_INET, &r->arg[0], r->text, err);
    return rc ? rc : give_text(r);
}
ROW_KERNEL(cidr_abbrev)
{
    struct inet ip = inet_load(&r->arg[0]);
    inet_put_short(&ip, r->text);
    return give_text(r);
}
ROW_KERNEL(network_masklen)
{
    return give_i32(r, inet_load(&r->arg[0]).bits);
}
ROW_KERNEL(network_family)
{
    return give_i32(r, inet_load(&r->arg[0]).size == 4 ? 4 : 6);
}
ROW_KERNEL(inet_same_family)
{
    return give_bool(r, row_len(r, 0) == row_len(r, 1));
}
ROW_KERNEL(network_network)
{
    return give_inet(r, inet_network(inet_load(&r->arg[0])));
}
ROW_KERNEL(network_broadcast)
{
    struct inet ip = inet_load(&r->arg[0]);
    for (uint32_t i = 0; i < ip.size; i++)
        ip.address[i] |= (uint8_t)~inet_mask_byte(ip.bits, i);
    return give_inet(r, ip);
}

static int give_mask(struct kern_row *r, uint8_t flip)
{
    struct inet ip = inet_load(&r->arg[0]);
    for (uint32_t i = 0; i < ip.size; i++)
        ip.address[i] = inet_mask_byte(ip.bits, i) ^ flip;
    ip.bits = 8 * ip.size;
    return give_inet(r, ip);
}
ROW_KERNEL(network_netmask)
{
    return give_mask(r, 0);
}
ROW_KERNEL(network_hostmask)
{
    return give_mask(r, 0xff);
}

ROW_KERNEL(inet_set_masklen)
{
    struct inet ip = inet_load(&r->arg[0]);
    int32_t bits = r->arg[1].u.i32 == -1 ? 8 * ip.size : r->arg[1].u.i32;
    if (bits < 0 || bits > 8 * ip.size)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid mask length: %d", bits);
    ip.bits = (uint8_t)bits;
    return give_inet(r, r->call->result_type == TYPE_CIDR ? inet_network(ip) : ip);
}

ROW_KERNEL(inet_merge)
{
    struct inet a = inet_load(&r->arg[0]), b = inet_load(&r->arg[1]);
    if (a.size != b.size)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "cannot merge addresses from different families");
    uint32_t common = common_bits(&a, &b), shorter = a.bits < b.bits ? a.bits : b.bits;
    a.bits = (uint8_t)(common < shorter ? common : shorter);
    return give_inet(r, inet_network(a));
}

ROW_KERNEL(hashinet)
{
    struct inet ip = inet_load(&r->arg[0]);
    uint8_t bytes[18] = {ip.size == 4 ? 2 : 3, ip.bits};
    memcpy(bytes + 2, ip.address, ip.size);
    return give_i32(r, (int32_t)pg_hash_bytes(bytes, 2 + (size_t)ip.size, 0));
}

/* ---- arithmetic ------------------------------------------------------------------------------ */

ROW_KERNEL(inetnot)
{
    struct inet ip = inet_load(&r->arg[0]);
    for (uint32_t i = 0; i < ip.size; i++)
        ip.address[i] ^= 0xff;
    return give_inet(r, ip);
}

static int combine(struct kern_row *r, bool is_and, struct err *err)
{
    struct inet a = inet_load(&r->arg[0]), b = inet_load(&r->arg[1]);
    if (a.size != b.size)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot %s inet values of different sizes",
                       is_and ? "AND" : "OR");
    for (uint32_t i = 0; i < a.size; i++)
        a.address[i] = is_and ? a.address[i] & b.address[i] : a.address[i] | b.address[i];
    a.bits = a.bits > b.bits ? a.bits : b.bits;
    return give_inet(r, a);
}
ROW_KERNEL(inetand)
{
    return combine(r, true, err);
}
ROW_KERNEL(inetor)
{
    return combine(r, false, err);
}

static uint128 number_of(const struct inet *ip)
{
    uint128 n = 0;
    for (uint32_t i = 0; i < ip->size; i++)
        n = n << 8 | ip->address[i];
    return n;
}

static int refuse_range(struct err *err)
{
    return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "result is out of range");
}

static int shift(struct kern_row *r, struct inet ip, int128 by, struct err *err)
{
    uint128 n;
    if (ckd_add(&n, number_of(&ip), by) || (ip.size == 4 && n > UINT32_MAX))
        return refuse_range(err);
    for (uint32_t i = ip.size; i-- > 0; n >>= 8)
        ip.address[i] = (uint8_t)n;
    return give_inet(r, ip);
}
ROW_KERNEL(inetpl)
{
    uint32_t at = r->arg[0].kind == PHYS_BYTES ? 0 : 1;
    return shift(r, inet_load(&r->arg[at]), r->arg[1 - at].u.i64, err);
}
ROW_KERNEL(inetmi_int8)
{
    return shift(r, inet_load(&r->arg[0]), -(int128)r->arg[1].u.i64, err);
}
ROW_KERNEL(inetmi)
{
    struct inet a = inet_load(&r->arg[0]), b = inet_load(&r->arg[1]);
    int64_t difference;
    if (a.size != b.size)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "cannot subtract inet values of different sizes");
    if (ckd_sub(&difference, number_of(&a), number_of(&b)))
        return refuse_range(err);
    return give_i64(r, difference);
}

/* ---- MAC addresses, whose bytes are stored inline in the bytes_view ---- */

ROW_KERNEL(macaddr_not)
{
    for (uint32_t i = 0; i < row_len(r, 0); i++)
        r->arg[0].u.bytes.inl[i] ^= 0xff;
    return give(r, r->arg[0]);
}
ROW_KERNEL(macaddr_and)
{
    for (uint32_t i = 0; i < row_len(r, 0); i++)
        r->arg[0].u.bytes.inl[i] &= row_data(r, 1)[i];
    return give(r, r->arg[0]);
}
ROW_KERNEL(macaddr_or)
{
    for (uint32_t i = 0; i < row_len(r, 0); i++)
        r->arg[0].u.bytes.inl[i] |= row_data(r, 1)[i];
    return give(r, r->arg[0]);
}
ROW_KERNEL(macaddr_trunc)
{
    memset(r->arg[0].u.bytes.inl + 3, 0, VIEW_INLINE - 3);
    return give(r, r->arg[0]);
}
ROW_KERNEL(macaddr8_set7bit)
{
    r->arg[0].u.bytes.inl[0] |= 2;
    return give(r, r->arg[0]);
}
ROW_KERNEL(macaddrtomacaddr8)
{
    return give(r, macaddr_widen(row_data(r, 0)));
}
ROW_KERNEL(macaddr8tomacaddr)
{
    const uint8_t *p = row_data(r, 0), six[] = {p[0], p[1], p[2], p[5], p[6], p[7]};
    if (p[3] == 0xff && p[4] == 0xfe)
        return give_bytes(r, six, sizeof six);
    err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
            "macaddr8 data out of range to convert to macaddr");
    return err_hint(err, "Only addresses that have FF and FE as values in the 4th and 5th bytes "
                         "from the left, for example xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be "
                         "converted from macaddr8 to macaddr.");
}
ROW_KERNEL(hashmacaddr)
{
    return give_i32(r, (int32_t)pg_hash_bytes(row_data(r, 0), row_len(r, 0), 0));
}
