/* Comparison kernels of byte strings: text, name, char(n), bytea, "char", uuid, interval. */
#include "types/func/kern.h"
#include "types/type/datetime/datetime.h"
#include "types/type/scalar/text.h"

static inline int compare_views(const struct bytes_view *x, const struct bytes_view *y)
{
    uint32_t p = load_be32(x->prefix), q = load_be32(y->prefix);
    if (p != q)
        return p < q ? -1 : 1; /* the pad of a shorter string is zero, which sorts first */
    return view_compare(x, y);
}
static inline bool same_views(const struct bytes_view *x, const struct bytes_view *y)
{
    uint64_t p, q;
    memcpy(&p, x, 8);
    memcpy(&q, y, 8);
    if (p != q)
        return false;
    return x->len <= 4 || view_equal(x, y);
}

/* PostgreSQL spells these two without the underscore. */
#define text_eq texteq
#define text_ne textne

#define C_KERNEL(op) text_##op
#define C_THREE_WAY bttextcmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) compare_views(&(x), &(y))
#define C_EQUAL(x, y) same_views(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

#define C_KERNEL(op) name##op
#define C_THREE_WAY btnamecmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) compare_views(&(x), &(y))
#define C_EQUAL(x, y) same_views(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

#define C_KERNEL(op) name##op##text
#define C_THREE_WAY btnametextcmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) compare_views(&(x), &(y))
#define C_EQUAL(x, y) same_views(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

#define C_KERNEL(op) text##op##name
#define C_THREE_WAY bttextnamecmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) compare_views(&(x), &(y))
#define C_EQUAL(x, y) same_views(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

#define C_KERNEL(op) bytea##op
#define C_THREE_WAY byteacmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) compare_views(&(x), &(y))
#define C_EQUAL(x, y) same_views(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

#define C_KERNEL(op) uuid_##op
#define C_THREE_WAY uuid_cmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) compare_views(&(x), &(y))
#define C_EQUAL(x, y) same_views(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

#define C_KERNEL(op) char##op
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) compare_views(&(x), &(y))
#define C_EQUAL(x, y) same_views(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

/* char(n): trailing blanks do not count. */
#define C_KERNEL(op) bpchar##op
#define C_THREE_WAY bpcharcmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) text_compare_bpchar(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

/* interval: 1 month = 30 days, 1 day = 24 hours. */
#define C_KERNEL(op) interval_##op
#define C_THREE_WAY interval_cmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) interval_compare(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) timetz_##op
#define C_THREE_WAY timetz_cmp
#define C_X struct bytes_view
#define C_Y struct bytes_view
#define C_CMP(x, y) timetz_compare(&(x), &(y))
#include "types/func/kern_compare_tmpl.h"

#define B_NAME btcharcmp
#define B_X struct bytes_view
#define B_Y struct bytes_view
#define B_R int32_t
#define B_OP(x, y, r) (*(r) = (x).inl[0] - (y).inl[0], 0)
#include "types/func/kern_binary_tmpl.h"
