/* Functions and operators on ranges and multiranges. Both share one representation (see
 * type/module/range.h), so one kernel handles every combination of range and multirange arguments.
 */
#include "types/func/kern_row.h"
#include "types/type/module/range.h"

static const struct bytes_view *view_at(const struct kern_row *r, uint32_t arg)
{
    return &r->arg[arg].u.bytes;
}

static uint32_t subtype_of(const struct kern_row *r)
{
    return load_le16(row_data(r, 0));
}

static void put_entries(struct buf *out, const struct bytes_view *v)
{
    buf_put(out, view_data(v) + RANGE_HEAD_BYTES, v->len - RANGE_HEAD_BYTES);
}

/* ---- constructors ---- */

ROW_KERNEL(range_constructor)
{
    const uint8_t *flags = r->n_args == 3 ? row_data(r, 2) : (const uint8_t *)"[)";
    if (r->n_args == 3 && r->arg[2].null)
        return err_set(err, ERR_DATA_EXCEPTION,
                       "range constructor flags argument must not be null");
    if ((r->n_args == 3 && row_len(r, 2) != 2) || (flags[0] != '[' && flags[0] != '(') ||
        (flags[1] != ']' && flags[1] != ')')) {
        err_set(err, ERR_SYNTAX_ERROR, "invalid range bound flags");
        return err_hint(err, "Valid values are \"[]\", \"[)\", \"(]\", and \"()\".");
    }
    struct range range = {.lower = {.value = r->arg[0], .inclusive = flags[0] == '['},
                          .upper = {.value = r->arg[1], .inclusive = flags[1] == ']'}};
    for (uint32_t i = 0; i < 2 && range_has_strings(r->call->result_type); i++)
        if (!r->arg[i].null)
            range_bound_set_string(i ? &range.upper : &range.lower, row_data(r, i), row_len(r, i));
    range_begin(r->text, range_type_of(r->call->result_type).subtype);
    int rc = range_add_checked(r->text, r->call->result_type, range, err);
    return rc ? rc : give_text(r);
}

ROW_KERNEL(multirange_constructor1)
{
    return give(r, r->arg[0]);
}

/* Builds a multirange from an array of ranges, or an empty multirange if there is no argument. */
ROW_KERNEL(multirange_constructor2)
{
    struct array ranges = {0};
    range_begin(r->text, range_type_of(r->call->result_type).subtype);
    if (r->n_args && array_open(view_at(r, 0), &ranges) && ranges.n_dims > 1)
        return err_set(err, ERR_CARDINALITY_VIOLATION,
                       "multiranges cannot be constructed from multidimensional arrays");
    for (struct datum d = {0}; ranges.n && array_next(&ranges, &d);) {
        if (d.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "multirange values cannot contain null members");
        put_entries(r->text, &d.u.bytes);
    }
    int rc = range_normalize(r->text, r->arena, err);
    return rc ? rc : give_text(r);
}

ROW_KERNEL(multirange_unnest)
{
    struct range_reader reader = range_open(view_at(r, 0));
    struct array_builder rows;
    array_begin(&rows, range_type_of(r->call->arg_types[0]).range);
    for (struct range range; range_next(&reader, &range); buf_reset(r->text)) {
        range_begin(r->text, reader.subtype);
        range_add(r->text, &range);
        struct datum one = datum_bytes(r->text->data, (uint32_t)r->text->len);
        array_add(&rows, &one);
    }
    return give_array(r, &rows, 0);
}

/* ---- parts ----------------------------------------------------------------------------------- */

ROW_KERNEL(range_empty)
{
    return give_bool(r, row_len(r, 0) == RANGE_HEAD_BYTES);
}
ROW_KERNEL(range_lower)
{
    struct range range;
    return range_extent(view_at(r, 0), &range) ? give(r, range.lower.value) : give_null(r);
}
ROW_KERNEL(range_upper)
{
    struct range range;
    return range_extent(view_at(r, 0), &range) ? give(r, range.upper.value) : give_null(r);
}

static int give_flag(struct kern_row *r, uint8_t flag)
{
    struct range range;
    return give_bool(r, range_extent(view_at(r, 0), &range) && (range_flags(&range) & flag));
}
ROW_KERNEL(range_lower_inc)
{
    return give_flag(r, RANGE_LOWER_INCLUSIVE);
}
ROW_KERNEL(range_upper_inc)
{
    return give_flag(r, RANGE_UPPER_INCLUSIVE);
}
ROW_KERNEL(range_lower_inf)
{
    return give_flag(r, RANGE_NO_LOWER);
}
ROW_KERNEL(range_upper_inf)
{
    return give_flag(r, RANGE_NO_UPPER);
}

/* ---- relative position ---- */

/* Advances *at to the first range that does not end before `inner` ends. Returns true if that range
 * contains `inner`. */
static bool seek_holder(struct range_reader *reader, struct range *at, const struct range *inner)
{
    while (range_bound_compare(reader->subtype, &at->upper, &inner->upper) < 0)
        if (!range_next(reader, at))
            return false;
    return range_bound_compare(reader->subtype, &at->lower, &inner->lower) <= 0;
}

static bool contains(const struct bytes_view *outer, const struct bytes_view *inner)
{
    struct range_reader holders = range_open(outer), held = range_open(inner);
    struct range holder, range;
    bool any = range_next(&holders, &holder);
    while (range_next(&held, &range))
        if (!any || !seek_holder(&holders, &holder, &range))
            return false;
    return true;
}

static bool contains_value(const struct bytes_view *outer, const struct datum *value)
{
    struct range_reader holders = range_open(outer);
    struct range holder, point = {{*value, true, true}, {*value, true, false}};
    return range_next(&holders, &holder) && seek_holder(&holders, &holder, &point);
}

ROW_KERNEL(range_contains)
{
    return give_bool(r, contains(view_at(r, 0), view_at(r, 1)));
}
ROW_KERNEL(range_contained_by)
{
    return give_bool(r, contains(view_at(r, 1), view_at(r, 0)));
}
ROW_KERNEL(range_contains_elem)
{
    return give_bool(r, contains_value(view_at(r, 0), &r->arg[1]));
}
ROW_KERNEL(elem_contained_by_range)
{
    return give_bool(r, contains_value(view_at(r, 1), &r->arg[0]));
}
ROW_KERNEL(range_overlaps)
{
    return give_bool(r, range_overlaps(view_at(r, 0), view_at(r, 1)));
}

/* Stores the overall bounds of the two arguments in *a and *b. Returns false if either argument is
 * empty. */
static bool load_extents(const struct kern_row *r, struct range *a, struct range *b)
{
    return range_extent(view_at(r, 0), a) && range_extent(view_at(r, 1), b);
}

ROW_KERNEL(range_before)
{
    struct range a, b;
    return give_bool(r, load_extents(r, &a, &b) &&
                            range_bound_compare(subtype_of(r), &a.upper, &b.lower) < 0);
}
ROW_KERNEL(range_after)
{
    struct range a, b;
    return give_bool(r, load_extents(r, &a, &b) &&
                            range_bound_compare(subtype_of(r), &a.lower, &b.upper) > 0);
}
ROW_KERNEL(range_overleft)
{
    struct range a, b;
    return give_bool(r, load_extents(r, &a, &b) &&
                            range_bound_compare(subtype_of(r), &a.upper, &b.upper) <= 0);
}
ROW_KERNEL(range_overright)
{
    struct range a, b;
    return give_bool(r, load_extents(r, &a, &b) &&
                            range_bound_compare(subtype_of(r), &a.lower, &b.lower) >= 0);
}
ROW_KERNEL(range_adjacent)
{
    struct range a, b;
    return give_bool(r, load_extents(r, &a, &b) &&
                            (range_bounds_touch(subtype_of(r), &a.upper, &b.lower) ||
                             range_bounds_touch(subtype_of(r), &b.upper, &a.lower)));
}

/* ---- set operations ---- */

/* Sets the result to the value in r->text. Fails if the result type is a range and the value is not
 * contiguous. */
static int give_result(struct kern_row *r, const char *operation, struct err *err)
{
    struct bytes_view v = view_of(r->text->data, (uint32_t)r->text->len);
    struct range_reader reader = range_open(&v);
    struct range first, second;
    if (r->call->result_type == range_type_of(r->call->result_type).range &&
        range_next(&reader, &first) && range_next(&reader, &second))
        return err_set(err, ERR_DATA_EXCEPTION, "result of range %s would not be contiguous",
                       operation);
    return give_text(r);
}

static int unite(struct kern_row *r, struct err *err)
{
    range_begin(r->text, subtype_of(r));
    for (uint32_t i = 0; i < r->n_args; i++)
        put_entries(r->text, view_at(r, i));
    return range_normalize(r->text, r->arena, err);
}

ROW_KERNEL(range_union)
{
    int rc = unite(r, err);
    return rc ? rc : give_result(r, "union", err);
}

ROW_KERNEL(range_merge)
{
    int rc = unite(r, err);
    if (rc)
        return rc;
    struct datum all = form_bytes(r->text->data, r->text->len, r->arena);
    struct range extent;
    r->text->len = RANGE_HEAD_BYTES;
    if (range_extent(&all.u.bytes, &extent))
        range_add(r->text, &extent);
    return give_text(r);
}

ROW_KERNEL(range_intersect)
{
    range_intersect(view_at(r, 0), view_at(r, 1), r->text);
    return give_text(r);
}

/* Returns the complementary bound, which delimits the values on the other side of `b`. */
static struct range_bound facing(struct range_bound b)
{
    return (struct range_bound){b.value, !b.inclusive, !b.is_lower, b.rules};
}

ROW_KERNEL(range_minus)
{
    struct range_reader reader = range_open(view_at(r, 1));
    struct range gap = {.lower = {.value.null = true, .is_lower = true}};
    struct buf rest = compute_buf(); /* The complement of the second argument. */
    bool open = true;
    range_begin(&rest, reader.subtype);
    for (struct range range; range_next(&reader, &range);) {
        gap.upper = facing(range.lower);
        if (!range.lower.value.null)
            range_add(&rest, &gap);
        gap.lower = facing(range.upper);
        open = !range.upper.value.null;
    }
    gap.upper = (struct range_bound){.value.null = true};
    if (open)
        range_add(&rest, &gap);
    struct bytes_view view = view_of(rest.data, (uint32_t)rest.len);
    range_intersect(view_at(r, 0), &view, r->text);
    buf_done(&rest);
    return give_result(r, "difference", err);
}
