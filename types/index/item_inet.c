/* item_inet.c: the inverted index key of an inet or cidr value, which is the complete hexadecimal
 * digits of its network prefix. If two networks overlap, one contains the other, so one key is a
 * prefix of the other. */
#include "types/index/index_class.h"
#include "types/type/module/inet.h"

enum { DIGITS_MAX = 32 };

/* Stores the complete hexadecimal digits of the network prefix in `digits` and returns their
 * number. Sets *tag to the key tag of the address family. */
static uint32_t read_digits(const struct datum *value, uint8_t *tag, uint8_t digits[DIGITS_MAX])
{
    struct inet ip = inet_load(value);
    uint32_t n = ip.bits / 4 < DIGITS_MAX ? ip.bits / 4 : DIGITS_MAX;
    *tag = ip.size;
    for (uint32_t i = 0; i < n; i++)
        digits[i] = (uint8_t)(ip.address[i / 2] >> (i % 2 ? 0 : 4) & 0xf);
    return n;
}

static int add_network(uint32_t type, const struct datum *value, struct item_list *out,
                       struct err *err)
{
    uint8_t tag, digits[DIGITS_MAX] = {0};
    uint32_t n = read_digits(value, &tag, digits);
    item_add(out, tag, digits, n);
    return 0;
}

static int search_network(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct item_search **parts = arena_array(c->arena, struct item_search *, DIGITS_MAX + 1);
    uint8_t tag, digits[DIGITS_MAX] = {0};
    uint32_t n = read_digits(&c->operand, &tag, digits), n_parts = 0;
    bool around = c->oper[0] == '>' || c->oper[0] == '&';
    bool within = c->oper[0] == '<' || c->oper[0] == '&';
    for (; around && n_parts < n; n_parts++)
        parts[n_parts] = item_search_one(c->arena, tag, digits, n_parts);
    parts[n_parts++] = within
                           ? item_search_span(c->arena, tag, view_of(digits, n), view_of(digits, n))
                           : item_search_one(c->arena, tag, digits, n);
    *out = item_search_join(c->arena, ITEM_OR, parts, n_parts);
    (*out)->exact = false;
    return 0;
}

const struct item_support item_support_inet = {" && << <<= >> >>= = ", add_network, search_network};
