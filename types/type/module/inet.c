/* Text and binary input and output for inet and cidr. */
#include "types/type/module/inet.h"

#include "base/hex.h"
#include "types/type/scalar/scalar_io.h"

enum { WIRE_IPV4 = 2, WIRE_IPV6 = 3, NO_BITS = -1 };

struct inet inet_load(const struct datum *value)
{
    const uint8_t *p = view_data(&value->u.bytes);
    struct inet ip = {.size = value->u.bytes.len == 2 + 2 * 16 ? 16 : 4};
    ip.bits = p[1 + ip.size];
    memcpy(ip.address, p + 2 + ip.size, ip.size);
    return ip;
}

struct inet inet_network(struct inet ip)
{
    for (uint32_t i = 0; i < ip.size; i++)
        ip.address[i] &= inet_mask_byte(ip.bits, i);
    return ip;
}

struct datum inet_datum(const struct inet *ip, struct arena *arena)
{
    uint8_t bytes[2 + 2 * 16] = {ip->size == 4 ? 4 : 6};
    struct inet network = inet_network(*ip);
    memcpy(bytes + 1, network.address, ip->size);
    bytes[1 + ip->size] = ip->bits;
    memcpy(bytes + 2 + ip->size, ip->address, ip->size);
    return form_bytes(bytes, 2 + 2 * (size_t)ip->size, arena);
}

static bool has_host_bits(const struct inet *ip)
{
    struct inet network = inet_network(*ip);
    return memcmp(network.address, ip->address, ip->size) != 0;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Parses a decimal number at *p and advances *p. Returns -1 if there are no digits or the number
 * exceeds `max`. */
static int read_decimal(const char **p, const char *end, int max)
{
    const char *start = *p;
    *p = form_skip_signs(*p, end, "0");
    int value = *p > start ? 0 : -1;
    for (; *p < end && form_is_digit(**p); ++*p) {
        value = (value < 0 ? 0 : value * 10) + (**p - '0');
        if (value > max)
            return -1;
    }
    return value;
}

/* Parses up to four dot-separated octets. Returns their number, or 0 on a syntax error. */
static int read_octets(const char *p, const char *end, bool last_dot_fine, uint8_t *out)
{
    for (int n = 0; n < 4;) {
        int octet = read_decimal(&p, end, 255);
        if (octet < 0)
            return 0;
        out[n++] = (uint8_t)octet;
        if (p == end)
            return n;
        if (*p++ != '.')
            return 0;
        if (p == end)
            return last_dot_fine ? n : 0;
    }
    return 0;
}

static int read_nibbles(const char *p, const char *end, uint8_t *out)
{
    int n = 0;
    for (; p < end; p++, n++) {
        int digit = hex_value(*p);
        if (digit < 0 || n == 8)
            return 0;
        out[n / 2] |= (uint8_t)(n % 2 ? digit : digit << 4);
    }
    return (n + 1) / 2;
}

/* Returns the default netmask length for a cidr value written without one. It is that of the
 * address class, extended to cover all octets given. */
static int class_bits(uint8_t first, int octets)
{
    int bits = first >= 240 ? 32 : first >= 224 ? 8 : first >= 192 ? 24 : first >= 128 ? 16 : 8;
    if (bits < 8 * octets)
        bits = 8 * octets;
    return bits == 8 && first == 224 ? 4 : bits;
}

static bool read_ipv4(const char *p, const char *end, int bits, bool is_cidr, struct inet *ip)
{
    bool hex = is_cidr && end - p > 2 && p[0] == '0' && (p[1] | 32) == 'x';
    int octets =
        hex ? read_nibbles(p + 2, end, ip->address) : read_octets(p, end, !is_cidr, ip->address);
    if (bits == NO_BITS)
        bits = is_cidr ? class_bits(ip->address[0], octets) : 32;
    ip->bits = (uint8_t)bits;
    return octets > 0 && (is_cidr || bits / 8 <= octets);
}

static bool read_ipv6(const char *p, const char *end, uint8_t *out)
{
    int n = 0, gap = -1;
    if (end - p >= 2 && p[0] == ':' && p[1] == ':') {
        gap = 0;
        p += 2;
    }
    while (p < end) {
        const char *colon = memchr(p, ':', (size_t)(end - p)), *stop = colon ? colon : end;
        if (!colon && memchr(p, '.', (size_t)(end - p))) {
            if (n > 12 || !read_octets(p, end, false, out + n))
                return false;
            n += 4;
            break;
        }
        if (n == 16 || stop == p || stop - p > 4)
            return false;
        int word = 0;
        for (; p < stop; p++) {
            if (hex_value(*p) < 0)
                return false;
            word = word << 4 | hex_value(*p);
        }
        store_be16(out + n, (uint16_t)word);
        n += 2;
        if (colon && ++p == end)
            return false;
        if (colon && *p == ':' && gap < 0) {
            gap = n;
            p++;
        }
    }
    if (gap < 0 || n == 16)
        return gap < 0 && n == 16;
    memmove(out + 16 - (n - gap), out + gap, (size_t)(n - gap));
    memset(out + gap, 0, (size_t)(16 - n));
    return true;
}

static bool read_inet(const struct type_module_input *in, struct inet *ip)
{
    const char *end = in->text + in->len, *slash = memchr(in->text, '/', in->len);
    int bits = NO_BITS;
    *ip = (struct inet){.size = memchr(in->text, ':', in->len) ? 16 : 4};
    if (slash) {
        const char *p = slash + 1;
        bits = read_decimal(&p, end, 8 * ip->size);
        if (bits < 0 || p != end || (ip->size == 16 && slash[1] == '0' && end - slash > 2))
            return false;
        end = slash;
    }
    if (ip->size == 4)
        return read_ipv4(in->text, end, bits, in->type == TYPE_CIDR, ip);
    ip->bits = (uint8_t)(bits == NO_BITS ? 128 : bits);
    return read_ipv6(in->text, end, ip->address);
}

static int inet_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct inet ip;
    if (!read_inet(in, &ip))
        return form_bad_syntax(in, in->type == TYPE_CIDR ? "cidr" : "inet", err);
    if (in->type == TYPE_CIDR && has_host_bits(&ip)) {
        err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid cidr value: \"%.*s\"",
                err_shown(in->len), in->text);
        return err_detail(err, "Value has bits set to right of mask.");
    }
    *out = inet_datum(&ip, in->arena);
    return 0;
}

/* ---- printing -------------------------------------------------------------------------------- */

static void put_octets(const uint8_t *p, uint32_t n, struct buf *out)
{
    for (uint32_t i = 0; i < n; i++) {
        if (i)
            buf_put_u8(out, '.');
        scalar_put_int(out, p[i]);
    }
}

/* Prints the first n 16-bit groups of an IPv6 address, replacing the longest run of at least
 * `run_min` zero groups with "::". */
static void put_words(const uint8_t *p, size_t n, size_t run_min, struct buf *out)
{
    size_t gap = n, gap_len = 0;
    for (size_t i = 0, run = 0; i < n; i++) {
        run = load_be16(p + 2 * i) ? 0 : run + 1;
        if (run > gap_len && run >= run_min) {
            gap = i + 1 - run;
            gap_len = run;
        }
    }
    bool holds_ipv4 =
        n == 8 && gap == 0 && (gap_len == 6 || (gap_len == 5 && load_be16(p + 10) == 0xffff));
    for (size_t i = 0; i < n; i++) {
        if (i >= gap && i < gap + gap_len) {
            buf_put(out, "::", (size_t)(i == gap) + (i == n - 1));
            continue;
        }
        buf_put(out, ":", i > 0);
        if (i == 6 && holds_ipv4) {
            put_octets(p + 12, 4, out);
            return;
        }
        buf_printf(out, "%x", load_be16(p + 2 * i));
    }
}

void inet_put_address(const struct inet *ip, struct buf *out)
{
    if (ip->size == 4)
        put_octets(ip->address, 4, out);
    else
        put_words(ip->address, 8, 2, out);
}

void inet_put_short(const struct inet *ip, struct buf *out)
{
    if (ip->size == 4)
        put_octets(ip->address, ip->bits ? (ip->bits + 7u) / 8 : 1, out);
    else
        put_words(ip->address, ip->bits <= 32 ? 2 : (ip->bits + 15u) / 16, 1, out);
    buf_put_u8(out, '/');
    scalar_put_int(out, ip->bits);
}

static int inet_out(const struct type_env *env, uint32_t type, const struct datum *value,
                    struct buf *out, struct err *err)
{
    struct inet ip = inet_load(value);
    inet_put_address(&ip, out);
    if (type == TYPE_CIDR || ip.bits != 8 * ip.size)
        buf_printf(out, "/%u", ip.bits);
    return 0;
}

/* ---- binary format: family, netmask length, cidr flag, address size, address ---- */

static int inet_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                     struct err *err)
{
    const char *name = in->type == TYPE_CIDR ? "cidr" : "inet";
    uint8_t family = buf_take_u8(r);
    struct inet ip = {.size = family == WIRE_IPV4 ? 4 : 16, .bits = buf_take_u8(r)};
    (void)buf_take_u8(r);
    uint8_t size = buf_take_u8(r);
    const char *fault = family != WIRE_IPV4 && family != WIRE_IPV6 ? "address family"
                        : ip.bits > 8 * ip.size                    ? "bits"
                        : size != ip.size                          ? "length"
                                                                   : NULL;
    if (fault)
        return err_set(err, ERR_INVALID_BINARY_REPRESENTATION,
                       "invalid %s in external \"%s\" value", fault, name);
    for (uint32_t i = 0; i < size; i++)
        ip.address[i] = buf_take_u8(r);
    if (in->type == TYPE_CIDR && has_host_bits(&ip)) {
        err_set(err, ERR_INVALID_BINARY_REPRESENTATION, "invalid external \"cidr\" value");
        return err_detail(err, "Value has bits set to right of mask.");
    }
    *out = inet_datum(&ip, in->arena);
    return 0;
}

static int inet_send(const struct type_env *env, uint32_t type, const struct datum *value,
                     struct buf *out, struct err *err)
{
    struct inet ip = inet_load(value);
    const uint8_t head[] = {ip.size == 4 ? WIRE_IPV4 : WIRE_IPV6, ip.bits, type == TYPE_CIDR,
                            ip.size};
    buf_put(out, head, sizeof head);
    buf_put(out, ip.address, ip.size);
    return 0;
}

const struct type_module inet_form = {
    .in = inet_in, .out = inet_out, .recv = inet_recv, .send = inet_send};
