/* kern_intarray.c: the functions and operators of the extension intarray. */
#include <strings.h>

#include "base/sort.h"
#include "extensions/intarray/intarray.h"
#include "types/func/kern_row.h"

struct numbers {
    int32_t *items;
    uint32_t count;
};

/* Concatenates the arguments from `first` to `last`, which are integers or arrays of them. */
static int load(struct kern_row *r, uint32_t first, uint32_t last, struct numbers *out,
                struct err *err)
{
    size_t size_bytes = 0;
    for (uint32_t i = first; i <= last; i++) /* An array spends half of its bytes on lengths. */
        size_bytes += r->call->info->args[i] == TYPE_INT4 ? sizeof(int32_t) : row_len(r, i) / 2;
    *out = (struct numbers){form_zeros(r->arena, size_bytes, err)};
    if (!out->items)
        return err->code;
    for (uint32_t i = first; i <= last; i++) {
        struct array a;
        if (r->call->info->args[i] == TYPE_INT4) {
            out->items[out->count++] = r->arg[i].u.i32;
            continue;
        }
        if (bug_if(!array_open(&r->arg[i].u.bytes, &a) || a.elem != TYPE_INT4, err))
            return err->code;
        for (struct datum element; array_next(&a, &element) && !compute_over(1);) {
            if (element.null)
                return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
            out->items[out->count++] = element.u.i32;
        }
    }
    return compute_check(0, err);
}

/* With `has_bounds`, the result has the dimensions and lower bounds of the first argument. If
 * elements were removed, the first dimension holds all that are left. */
static int give_numbers(struct kern_row *r, struct numbers list, bool has_bounds, struct err *err)
{
    struct array_builder b;
    struct array a;
    if (type_check_room(r->arena, 2 * sizeof(int32_t) * list.count, err))
        return err->code;
    has_bounds = has_bounds && list.count && array_open(&r->arg[0].u.bytes, &a);
    for (uint32_t i = 0; has_bounds && i < a.n_dims && a.n != list.count; i++) {
        a.dims[i] = i ? 1 : (int32_t)list.count;
        if ((int64_t)a.lower[i] + a.dims[i] > INT32_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "array lower bound is too large: %d",
                           a.lower[i]);
    }
    array_begin(&b, TYPE_INT4);
    if (has_bounds)
        array_shape(&b, a.n_dims, a.dims, a.lower);
    for (uint32_t i = 0; i < list.count && !compute_over(1); i++)
        array_add(&b, &(struct datum){.kind = PHYS_INT32, .u.i32 = list.items[i]});
    return give_array(r, &b, compute_check(0, err));
}

static int compare_ascending(const void *a, const void *b, void *ctx)
{
    int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;
    return (x > y) - (x < y);
}

static int compare_descending(const void *a, const void *b, void *ctx)
{
    return -compare_ascending(a, b, ctx);
}

static struct numbers sort(struct numbers list, sort_compare_fn *compare)
{
    sort_stable(list.items, list.count, sizeof *list.items, compare, NULL, compute_over);
    return list;
}

static int load_sorted(struct kern_row *r, uint32_t arg, struct numbers *out, struct err *err)
{
    int rc = load(r, arg, arg, out, err);
    if (!rc)
        sort(*out, compare_ascending);
    return rc;
}

static struct numbers remove_repeats(struct numbers list)
{
    struct numbers kept = {list.items};
    for (uint32_t i = 0; i < list.count && !compute_byte(i); i++)
        if (!i || list.items[i] != kept.items[kept.count - 1])
            kept.items[kept.count++] = list.items[i];
    return kept;
}

static bool has_number(struct numbers sorted, int32_t number)
{
    size_t at = sort_lower_bound(sorted.items, sorted.count, sizeof number, &number,
                                 compare_ascending, NULL);
    return at < sorted.count && sorted.items[at] == number;
}

/* Loads the elements of argument `arg` that are in the other argument, or those that are not. */
static int load_filtered(struct kern_row *r, uint32_t arg, bool is_shared, struct numbers *out,
                         struct err *err)
{
    struct numbers other;
    uint32_t kept = 0;
    if (load(r, arg, arg, out, err) || load_sorted(r, 1 - arg, &other, err))
        return err->code;
    for (uint32_t i = 0; i < out->count && !compute_over(2); i++)
        if (has_number(other, out->items[i]) == is_shared)
            out->items[kept++] = out->items[i];
    out->count = kept;
    return 0;
}

/* ---- arrays as lists ---- */

ROW_KERNEL(intarray_count)
{
    struct array a;
    if (bug_if(!array_open(&r->arg[0].u.bytes, &a), err))
        return err->code;
    return give_i32(r, (int32_t)a.n);
}

static int give_sorted(struct kern_row *r, const char *direction, struct err *err)
{
    struct numbers list;
    bool is_ascending = strcasecmp(direction, "asc") == 0;
    if (load(r, 0, 0, &list, err))
        return err->code;
    if (list.count > 1 && !is_ascending && strcasecmp(direction, "desc") != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "second parameter must be \"ASC\" or \"DESC\"");
    return give_numbers(r, sort(list, is_ascending ? compare_ascending : compare_descending), true,
                        err);
}
ROW_KERNEL(intarray_sort)
{
    return give_sorted(r, r->n_args == 2 ? row_name(r, 1) : "asc", err);
}
ROW_KERNEL(intarray_sort_desc)
{
    return give_sorted(r, "desc", err);
}

ROW_KERNEL(intarray_uniq)
{
    struct numbers list;
    int rc = load(r, 0, 0, &list, err);
    return rc ? rc : give_numbers(r, remove_repeats(list), true, err);
}

ROW_KERNEL(intarray_index)
{
    struct numbers list;
    if (load(r, 0, 0, &list, err))
        return err->code;
    for (uint32_t i = 0; i < list.count && !compute_byte(i); i++)
        if (list.items[i] == r->arg[1].u.i32)
            return give_i32(r, (int32_t)i + 1);
    return give_i32(r, 0);
}

/* A negative start, and a length that is not positive, count from the end of the array. */
ROW_KERNEL(intarray_slice)
{
    struct numbers list, part = {0};
    if (load(r, 0, 0, &list, err))
        return err->code;
    int64_t start = r->arg[1].u.i32, length = r->n_args == 3 ? r->arg[2].u.i32 : 0;
    start = start < 0 ? start + list.count : start - (start > 0);
    int64_t end = (length > 0 ? start : list.count) + length;
    start = start < 0 ? 0 : start;
    end = end > list.count ? list.count : end;
    if (start < end)
        part = (struct numbers){list.items + start, (uint32_t)(end - start)};
    return give_numbers(r, part, false, err);
}

ROW_KERNEL(intarray_concat)
{
    struct numbers list;
    int rc = load(r, 0, r->n_args - 1, &list, err);
    return rc ? rc : give_numbers(r, list, false, err);
}

ROW_KERNEL(intarray_remove)
{
    struct numbers list;
    int rc = load_filtered(r, 0, false, &list, err);
    return rc ? rc : give_numbers(r, list, true, err);
}

/* ---- arrays as sets ---- */

static int give_set(struct kern_row *r, struct numbers list, struct err *err)
{
    return give_numbers(r, remove_repeats(sort(list, compare_ascending)), false, err);
}
ROW_KERNEL(intarray_union)
{
    struct numbers list;
    int rc = load(r, 0, 1, &list, err);
    return rc ? rc : give_set(r, list, err);
}
ROW_KERNEL(intarray_intersect)
{
    struct numbers list;
    int rc = load_filtered(r, 0, true, &list, err);
    return rc ? rc : give_set(r, list, err);
}
ROW_KERNEL(intarray_subtract)
{
    struct numbers list;
    int rc = load_filtered(r, 0, false, &list, err);
    return rc ? rc : give_set(r, list, err);
}

ROW_KERNEL(intarray_contains)
{
    struct numbers missing;
    int rc = load_filtered(r, 1, false, &missing, err);
    return rc ? rc : give_bool(r, missing.count == 0);
}
ROW_KERNEL(intarray_contained)
{
    struct numbers missing;
    int rc = load_filtered(r, 0, false, &missing, err);
    return rc ? rc : give_bool(r, missing.count == 0);
}
ROW_KERNEL(intarray_overlap)
{
    struct numbers shared;
    int rc = load_filtered(r, 0, true, &shared, err);
    return rc ? rc : give_bool(r, shared.count > 0);
}

static int test_permutation(struct kern_row *r, bool is_wanted, struct err *err)
{
    struct numbers a, b;
    if (load_sorted(r, 0, &a, err) || load_sorted(r, 1, &b, err))
        return err->code;
    bool is_same = a.count == b.count;
    for (uint32_t i = 0; is_same && i < a.count && !compute_byte(i); i++)
        is_same = a.items[i] == b.items[i];
    return give_bool(r, is_same == is_wanted);
}
ROW_KERNEL(intarray_same)
{
    return test_permutation(r, true, err);
}
ROW_KERNEL(intarray_different)
{
    return test_permutation(r, false, err);
}

/* Evaluates a query_int, which may be either argument. */
ROW_KERNEL(intarray_match)
{
    uint32_t arg = r->call->info->args[0] == TYPE_QUERY_INT, depth = 0;
    const struct bytes_view *query = &r->arg[1 - arg].u.bytes;
    bool *stack = form_zeros(r->arena, query_int_count(query) + 1, err);
    struct numbers list;
    if (!stack || load_sorted(r, arg, &list, err))
        return err->code;
    for (uint32_t i = 0; i < query_int_count(query) && !compute_over(2); i++) {
        struct query_int_step step = query_int_at(query, i);
        if (bug_if(depth < step.operand_count, err))
            return err->code;
        depth -= step.operand_count;
        bool *top = &stack[depth++];
        if (step.operand_count == 2)
            *top = step.kind == '&' ? top[0] && top[1] : top[0] || top[1];
        else
            *top = step.operand_count ? !*top : has_number(list, step.number);
    }
    return give_bool(r, stack[0]);
}
