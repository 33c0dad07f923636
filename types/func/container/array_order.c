/* array_order.c: array_sort and array_reverse. */
#include "types/func/container/array_order.h"

#include "types/type/collator.h"
#include "types/type/record.h"
#include "types/type/sort.h"
#include "types/type/type_module.h"
#include "types/type/user_type.h"

int array_order_open(struct kern_row *r, struct array_order *order, struct err *err)
{
    struct array *array = &order->array;
    if (!array_open(&r->arg[0].u.bytes, array))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    if (type_check_room(r->arena, array->n * (sizeof(struct datum) + sizeof(uint32_t)), err))
        return err->code;
    order->count = array->n ? (uint32_t)array->dims[0] : 0;
    order->width = order->count ? array->n / order->count : 1;
    order->elements = arena_alloc(r->arena, (array->n + 1) * sizeof(struct datum));
    order->starts = arena_alloc(r->arena, (order->count + 1) * sizeof(uint32_t));
    for (uint32_t i = 0; i < array->n && array_next(array, &order->elements[i]); i++) {
        order->starts[i / order->width] = i - i % order->width;
        if (compute_check(1, err))
            return err->code;
    }
    return compute_check(0, err);
}

int array_order_give(struct kern_row *r, struct array_order *order, struct err *err)
{
    struct array *array = &order->array;
    struct array_builder result;
    int rc = compute_check(0, err);
    array_begin(&result, array->elem);
    array->dims[0] = (int32_t)order->count;
    if (order->count)
        array_shape(&result, array->n_dims, array->dims, array->lower);
    for (uint32_t i = 0; !rc && i < order->count * order->width; i++) {
        array_add(&result, &order->elements[order->starts[i / order->width] + i % order->width]);
        rc = compute_check(1, err);
    }
    return give_array(r, &result, rc);
}

ROW_KERNEL(array_reverse)
{
    struct array_order order = {0};
    if (array_order_open(r, &order, err))
        return err->code;
    for (uint32_t i = 0; i < order.count; i++)
        order.starts[i] = (order.count - 1 - i) * order.width;
    return array_order_give(r, &order, err);
}

struct sorting {
    struct array_order order;
    bool is_descending, has_nulls_first;
    int rc;
    struct err *err;
};

static int compare_items(const void *left, const void *right, void *context)
{
    struct sorting *s = context;
    const struct datum *a = &s->order.elements[*(const uint32_t *)left];
    const struct datum *b = &s->order.elements[*(const uint32_t *)right];
    int result = 0;
    if (s->order.array.n_dims == 1 && (a->null || b->null))
        return s->has_nulls_first ? b->null - a->null : a->null - b->null;
    for (uint32_t i = 0; !result && !s->rc && i < s->order.width; i++) {
        compute_tick(1);
        if (a[i].null || b[i].null)
            result = a[i].null - b[i].null;
        else if (type_is_record(s->order.array.elem))
            s->rc = record_compare_checked(&a[i].u.bytes, &b[i].u.bytes, &result, s->err);
        else
            result = type_compare(s->order.array.elem, &a[i], &b[i]);
    }
    return s->is_descending ? -result : result;
}

ROW_KERNEL(array_sort)
{
    struct sorting s = {.is_descending = r->n_args > 1 && r->arg[1].u.b, .err = err};
    s.has_nulls_first = r->n_args > 2 ? r->arg[2].u.b : s.is_descending;
    if (array_order_open(r, &s.order, err))
        return err->code;
    uint32_t type = s.order.array.elem;
    if (s.order.count > 1 && !type_is_record(type) && !(type_info(type)->flags & TYPE_ORDERED))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "could not identify a comparison function for type %s",
                       type_name(type, r->arena));
    sort_items(s.order.starts, s.order.count, sizeof(uint32_t), compare_items, &s);
    return s.rc ? s.rc : array_order_give(r, &s.order, err);
}

/* Converts an array of TYPE_COLLATED values back, after array_sort has ordered it. */
ROW_KERNEL(collated_originals)
{
    struct array_order order = {0};
    if (array_order_open(r, &order, err))
        return err->code;
    for (uint32_t i = 0; i < order.count * order.width; i++) {
        compute_tick(1);
        if (!order.elements[i].null)
            order.elements[i].u.bytes = collated_text(&order.elements[i].u.bytes);
    }
    order.array.elem = array_element_type(r->call->result_type);
    return array_order_give(r, &order, err);
}
