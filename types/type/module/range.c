/* Reading, comparing and building range and multirange values. */
#include "types/type/module/range.h"

#include <stdckdint.h>

#include "base/runtime/compute.h"
#include "types/type/collator.h"
#include "types/type/collator_tag.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/numeric.h"
#include "types/type/sort.h"
#include "types/type/user_type.h"

static const struct range_type range_types[] = {
#define RANGE(range, multirange, subtype) {range, multirange, subtype},
#include "types/type/range.def"
#undef RANGE
};
enum { N_RANGE_TYPES = sizeof range_types / sizeof *range_types };

const struct range_type *range_type_table(uint32_t *count)
{
    *count = N_RANGE_TYPES;
    return range_types;
}

struct range_type range_type_of(uint32_t type)
{
    if (type_is_user_range(type))
        return (struct range_type){type & ~(uint32_t)USER_TYPE_ENUM, type | USER_TYPE_ENUM,
                                   type % USER_TYPE_FIRST};
    for (const struct range_type *t = range_types; t < range_types + N_RANGE_TYPES; t++)
        if (t->range == type || t->multirange == type || t->subtype == type)
            return *t;
    return (struct range_type){0};
}

bool range_has_strings(uint32_t type)
{
    return type_is_user_range(type) && collator_is_string(range_type_of(type).subtype);
}

/* ---- reading --------------------------------------------------------------------------------- */

struct range_reader range_open(const struct bytes_view *v)
{
    struct range_reader reader = {.r = buf_reader_of(view_data(v), v->len)};
    reader.subtype = buf_take_le16(&reader.r);
    const struct type_info *t = type_info(reader.subtype);
    reader.kind = t ? t->phys : PHYS_INT64;
    return reader;
}

static size_t width_of(uint8_t kind)
{
    return kind == PHYS_BOOL                            ? 1
           : kind == PHYS_INT16                         ? 2
           : kind == PHYS_INT32 || kind == PHYS_FLOAT32 ? 4
                                                        : 8;
}

static struct datum take_value(struct range_reader *reader)
{
    struct datum d = {.kind = reader->kind, .dec_scale = -1};
    size_t len = width_of(d.kind);
    const uint8_t *p =
        d.kind == PHYS_BYTES ? buf_take_sized(&reader->r, &len) : buf_take(&reader->r, len);
    if (d.kind == PHYS_BYTES)
        return datum_bytes(p, (uint32_t)len);
    if (!reader->r.bad)
        memcpy(&d.u, p, len);
    return d;
}

void range_bound_set_string(struct range_bound *b, const uint8_t *text, size_t len)
{
    uint32_t skipped = collator_tag_length(text, len);
    b->rules = skipped ? (const char *)text + 1 : NULL;
    b->value = datum_bytes(text + skipped, (uint32_t)len - skipped);
}

static void take_bound(struct range_reader *reader, bool is_absent, struct range_bound *out)
{
    if (is_absent || reader->kind != PHYS_BYTES || !collator_is_string(reader->subtype)) {
        out->value = is_absent ? datum_null(PHYS_BYTES) : take_value(reader);
        return;
    }
    size_t len = 0;
    const uint8_t *text = buf_take_sized(&reader->r, &len);
    if (!reader->r.bad)
        range_bound_set_string(out, text, len);
}

bool range_next(struct range_reader *reader, struct range *out)
{
    if (!buf_reader_left(&reader->r))
        return false;
    uint8_t flags = buf_take_u8(&reader->r);
    *out = (struct range){.lower = {.inclusive = flags & RANGE_LOWER_INCLUSIVE, .is_lower = true},
                          .upper = {.inclusive = flags & RANGE_UPPER_INCLUSIVE}};
    take_bound(reader, flags & RANGE_NO_LOWER, &out->lower);
    take_bound(reader, flags & RANGE_NO_UPPER, &out->upper);
    if (buf_reader_left(&reader->r) && compute_over(1))
        reader->r.at = reader->r.end; /* The statement was canceled, so the result is discarded. */
    return !reader->r.bad;
}

bool range_extent(const struct bytes_view *v, struct range *out)
{
    struct range_reader reader = range_open(v);
    if (!range_next(&reader, out))
        return false;
    for (struct range next; range_next(&reader, &next);)
        out->upper = next.upper;
    return true;
}

/* ---- comparing ------------------------------------------------------------------------------- */

/* Returns -1, 0 or 1 if the bound is just below, at or just above its value. For an infinite bound,
 * returns -1 or 1 for below or above all values. */
static int side_of(const struct range_bound *b)
{
    if (b->value.null)
        return b->is_lower ? -1 : 1;
    return b->inclusive ? 0 : b->is_lower ? 1 : -1;
}

static int compare_values(uint32_t subtype, const struct range_bound *a,
                          const struct range_bound *b)
{
    const char *rules = a->rules ? a->rules : b->rules;
    return rules ? collator_compare(rules, subtype, &a->value.u.bytes, &b->value.u.bytes)
                 : type_compare(subtype, &a->value, &b->value);
}

int range_bound_compare(uint32_t subtype, const struct range_bound *a, const struct range_bound *b)
{
    if (a->value.null != b->value.null)
        return a->value.null ? side_of(a) : -side_of(b);
    int cmp = a->value.null ? 0 : compare_values(subtype, a, b);
    return cmp ? cmp : side_of(a) - side_of(b);
}

bool range_bounds_touch(uint32_t subtype, const struct range_bound *upper,
                        const struct range_bound *lower)
{
    return !upper->value.null && !lower->value.null && upper->inclusive != lower->inclusive &&
           type_compare(subtype, &upper->value, &lower->value) == 0;
}

bool range_overlaps(const struct bytes_view *a, const struct bytes_view *b)
{
    struct range_reader left = range_open(a), right = range_open(b);
    struct range x, y;
    bool more = range_next(&left, &x) && range_next(&right, &y);
    while (more) {
        if (range_bound_compare(left.subtype, &x.upper, &y.lower) < 0)
            more = range_next(&left, &x);
        else if (range_bound_compare(left.subtype, &y.upper, &x.lower) < 0)
            more = range_next(&right, &y);
        else
            return true;
    }
    return false;
}

static int compare_entries(const void *a, const void *b, void *subtype)
{
    const struct range *x = a, *y = b;
    int cmp = range_bound_compare(*(uint32_t *)subtype, &x->lower, &y->lower);
    return cmp ? cmp : range_bound_compare(*(uint32_t *)subtype, &x->upper, &y->upper);
}

int range_compare(const struct bytes_view *a, const struct bytes_view *b)
{
    struct range_reader left = range_open(a), right = range_open(b);
    for (;;) {
        struct range x, y;
        bool has_x = range_next(&left, &x), has_y = range_next(&right, &y);
        if (!has_x || !has_y)
            return has_x - has_y;
        x.lower.rules = x.upper.rules = y.lower.rules = y.upper.rules = NULL;
        int cmp = compare_entries(&x, &y, &left.subtype);
        if (cmp)
            return cmp;
    }
}

void range_key_append_with(const struct bytes_view *v, type_module_put *put, void *ctx,
                           struct buf *out)
{
    struct range_reader reader = range_open(v);
    for (struct range range; range_next(&reader, &range);) {
        for (int i = 0; i < 2; i++) {
            const struct range_bound *b = i ? &range.upper : &range.lower;
            if (!b->value.null) {
                buf_put_u8(out, 2);
                put(ctx, reader.subtype, &b->value, b->rules != NULL);
            }
            buf_put_u8(out, (uint8_t)(2 + side_of(b)));
        }
    }
    buf_put_u8(out, 0);
}

static void put_plain_key(void *out, uint32_t subtype, const struct datum *value, bool is_collated)
{
    type_key_append(out, subtype, false, false, value);
}

void range_key_append(const struct bytes_view *v, struct buf *out)
{
    range_key_append_with(v, put_plain_key, out, out);
}

/* ---- building ---- */

void range_begin(struct buf *out, uint32_t subtype)
{
    buf_put_le16(out, (uint16_t)subtype);
}

uint8_t range_flags(const struct range *range)
{
    const struct range_bound *lower = &range->lower, *upper = &range->upper;
    return (lower->value.null ? RANGE_NO_LOWER : lower->inclusive * RANGE_LOWER_INCLUSIVE) |
           (upper->value.null ? RANGE_NO_UPPER : upper->inclusive * RANGE_UPPER_INCLUSIVE);
}

static void put_value(struct buf *out, uint32_t subtype, const struct range_bound *bound)
{
    const struct datum *value = &bound->value;
    if (value->null)
        return;
    if (bound->rules) {
        buf_put_varint(out, strlen(bound->rules) + 2 + value->u.bytes.len);
        collator_tag_put(out, bound->rules);
        buf_put(out, view_data(&value->u.bytes), value->u.bytes.len);
    } else if (subtype == TYPE_NUMERIC) {
        struct arena scratch;
        struct numeric n;
        arena_init(&scratch, NULL);
        numeric_open(value, &scratch, &n);
        struct datum num = numeric_close_num(&n, &scratch);
        buf_put_sized(out, view_data(&num.u.bytes), num.u.bytes.len);
        arena_done(&scratch);
    } else if (value->kind == PHYS_BYTES) {
        buf_put_sized(out, view_data(&value->u.bytes), value->u.bytes.len);
    } else {
        buf_put(out, &value->u, width_of(value->kind));
    }
}

void range_add(struct buf *out, const struct range *range)
{
    uint32_t subtype = load_le16(out->data);
    if (range_bound_compare(subtype, &range->lower, &range->upper) > 0)
        return;
    buf_put_u8(out, range_flags(range));
    put_value(out, subtype, &range->lower);
    put_value(out, subtype, &range->upper);
}

static int make_canonical(uint32_t subtype, struct range_bound *b, struct err *err)
{
    bool discrete = subtype == TYPE_INT4 || subtype == TYPE_INT8 || subtype == TYPE_DATE;
    if (!discrete || b->value.null || b->inclusive == b->is_lower ||
        (subtype == TYPE_DATE && !date_finite(b->value.u.i32)))
        return 0;
    b->inclusive = b->is_lower;
    if (subtype == TYPE_INT8 ? ckd_add(&b->value.u.i64, b->value.u.i64, 1)
                             : ckd_add(&b->value.u.i32, b->value.u.i32, 1))
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range",
                       subtype == TYPE_INT8 ? "bigint" : "integer");
    if (subtype == TYPE_DATE && !date_in_range(b->value.u.i32))
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "date out of range");
    return 0;
}

int range_add_checked(struct buf *out, uint32_t type, struct range range, struct err *err)
{
    uint32_t subtype = load_le16(out->data);
    range.lower.is_lower = true;
    if (!range.lower.value.null && !range.upper.value.null &&
        compare_values(subtype, &range.lower, &range.upper) > 0)
        return err_set(err, ERR_DATA_EXCEPTION,
                       "range lower bound must be less than or equal to range upper bound");
    if (range_bound_compare(subtype, &range.lower, &range.upper) > 0)
        return 0;
    int rc = type_is_user(type) ? 0 : make_canonical(subtype, &range.lower, err);
    if (!rc && !type_is_user(type))
        rc = make_canonical(subtype, &range.upper, err);
    if (!rc)
        range_add(out, &range);
    return rc;
}

int range_normalize(struct buf *value, struct arena *arena, struct err *err)
{
    struct buf given = *value, list = compute_buf();
    struct bytes_view view = view_of(given.data, (uint32_t)given.len);
    struct range_reader reader = range_open(&view);
    uint32_t subtype = reader.subtype;
    int rc = 0;
    for (struct range range; !rc && range_next(&reader, &range);) {
        buf_put(&list, &range, sizeof range);
        rc = type_check_room(arena, list.len, err);
    }
    struct range *ranges = (struct range *)list.data;
    size_t n = rc ? 0 : list.len / sizeof *ranges;
    sort_items(ranges, n, sizeof *ranges, compare_entries, &subtype);
    *value = compute_buf();
    range_begin(value, subtype);
    for (size_t i = 0; i < n && !compute_over(1);) {
        struct range whole = ranges[i++];
        for (; i < n && !compute_byte(i) &&
               (range_bound_compare(subtype, &whole.upper, &ranges[i].lower) >= 0 ||
                range_bounds_touch(subtype, &whole.upper, &ranges[i].lower));
             i++)
            if (range_bound_compare(subtype, &ranges[i].upper, &whole.upper) >= 0)
                whole.upper = ranges[i].upper;
        range_add(value, &whole);
    }
    buf_done(&list);
    buf_done(&given);
    return type_module_outcome(rc, err);
}

void range_intersect(const struct bytes_view *a, const struct bytes_view *b, struct buf *out)
{
    struct range_reader left = range_open(a), right = range_open(b);
    struct range x, y;
    range_begin(out, left.subtype);
    for (bool more = range_next(&left, &x) && range_next(&right, &y); more;) {
        bool begins_later = range_bound_compare(left.subtype, &x.lower, &y.lower) >= 0;
        bool ends_first = range_bound_compare(left.subtype, &x.upper, &y.upper) <= 0;
        struct range both = {begins_later ? x.lower : y.lower, ends_first ? x.upper : y.upper};
        range_add(out, &both);
        more = ends_first ? range_next(&left, &x) : range_next(&right, &y);
    }
}
