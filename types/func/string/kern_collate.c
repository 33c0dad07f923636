/* The internal functions that the binder inserts to implement collations (see type/collator.h). The
 * second argument of each function is the collation's rules. */
#include "types/func/string/kern_collate.h"

#include <string.h>

#include "types/func/kern.h"
#include "types/func/kern_row.h"
#include "types/type/collator_nested.h"
#include "types/type/collator_order.h"
#include "types/type/collator_tag.h"

/* The state of one call site, which keeps its collator open between rows. */
struct site {
    struct func_state state;
    struct collator collator;
    struct buf rules; /* The collations of a row's fields may precede them. */
};

static void close_site(struct func_state *state)
{
    collator_close(&((struct site *)state)->collator);
    buf_done(&((struct site *)state)->rules);
}

static const char *rules_of(const struct kern_row *r, struct err *err)
{
    if (row_len(r, 1) < COLLATOR_RULES_MAX)
        return arena_strndup(r->arena, (const char *)row_data(r, 1), row_len(r, 1));
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid locale name");
    return NULL;
}

const struct collator *kern_collate_open(struct kern_row *r, uint32_t type, struct err *err)
{
    struct site *site = (struct site *)*r->call->state;
    if (site && site->collator.icu && site->rules.len == row_len(r, 1) &&
        memcmp(site->rules.data, row_data(r, 1), row_len(r, 1)) == 0)
        return &site->collator;
    bool has_fields = row_len(r, 1) && row_data(r, 1)[0] == '(';
    bool is_of_database = has_fields || (row_len(r, 1) && row_data(r, 1)[0] == 'l');
    if (!collator_is_string(type) && !collator_nested_is_string_array(type) &&
        !(is_of_database && collator_nested_takes(type))) {
        err_set(err, ERR_DATATYPE_MISMATCH, "collations are not supported by type %s",
                type_name(type, r->arena));
        return NULL;
    }
    if (!site) {
        site = arena_new(r->call->keep, struct site);
        site->state.done = close_site;
        *r->call->state = &site->state;
    }
    collator_close(&site->collator);
    buf_reset(&site->rules);
    buf_put(&site->rules, row_data(r, 1), row_len(r, 1));
    return collator_open(&site->collator, buf_text(&site->rules), err) ? NULL : &site->collator;
}

ROW_KERNEL(collated)
{
    uint32_t type = r->call->arg_types[0];
    const struct collator *c = kern_collate_open(r, type, err);
    if (!c || collator_put_value(c, type, &r->arg[0].u.bytes, r->text, err))
        return err->code;
    return give_text(r);
}

ROW_KERNEL(collated_key)
{
    uint32_t type = r->call->arg_types[0];
    const struct collator *c = kern_collate_open(r, type, err);
    if (!c || collator_put_key(c, type, &r->arg[0].u.bytes, r->text, err))
        return err->code;
    return give_text(r);
}

static int put_tagged(struct kern_row *r, const struct bytes_view *text)
{
    buf_put(r->text, row_data(r, 1), row_len(r, 1));
    buf_put(r->text, view_data(text), text->len);
    return 0;
}

/* Converts each element to TYPE_COLLATED, or tags it if the rules are given as a tag. */
ROW_KERNEL(collated_items)
{
    bool is_tag = collator_tag_length(row_data(r, 1), row_len(r, 1));
    uint32_t type = array_element_type(r->call->arg_types[0]);
    const struct collator *c = is_tag ? NULL : kern_collate_open(r, type, err);
    struct array items = {0};
    struct array_builder made;
    int rc = 0;
    if (!c && !is_tag)
        return err->code;
    array_open(&r->arg[0].u.bytes, &items);
    array_begin(&made, is_tag ? type : TYPE_COLLATED);
    if (items.n)
        array_shape(&made, items.n_dims, items.dims, items.lower);
    for (struct datum d = {0}; !rc && items.n && array_next(&items, &d); buf_reset(r->text)) {
        if (!d.null)
            rc = is_tag ? put_tagged(r, &d.u.bytes)
                        : collator_put_value(c, type, &d.u.bytes, r->text, err);
        struct datum item = d.null ? d : datum_bytes(r->text->data, (uint32_t)r->text->len);
        array_add(&made, &item);
    }
    return give_array(r, &made, rc);
}

ROW_KERNEL(collated_text)
{
    struct bytes_view text = collated_text(&r->arg[0].u.bytes);
    buf_put(r->text, view_data(&text), text.len);
    return give_text(r);
}

/* The binder resolves direct calls of pg_collation_for. The collation is unknown at run time, so
 * any other call fails. */
ROW_KERNEL(collation_for)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "pg_collation_for is not supported here");
}

ROW_KERNEL(collated_case)
{
    const char *rules = rules_of(r, err);
    if (!rules || collator_put_case(rules, (enum collator_case)r->arg[2].u.i32, &r->arg[0].u.bytes,
                                    r->text, err))
        return err->code;
    return give_text(r);
}

struct compare_site {
    struct func_state state;
    struct collator_order order;
};

static void close_compare_site(struct func_state *state)
{
    collator_order_close(&((struct compare_site *)state)->order);
}

/* Compares the first argument with the third. */
KERNEL(collated_compare)
{
    struct compare_site *site = (struct compare_site *)*call->state;
    if (!site) {
        site = arena_new(call->keep, struct compare_site);
        site->state.done = close_compare_site;
        *call->state = &site->state;
    }
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        bool is_open = i && call->args[1].form == VEC_CONST;
        if ((!is_open && collator_order_open(&site->order, arg_bytes(call, 1, row), err)) ||
            collator_order_compare(&site->order, arg_bytes(call, 0, row), arg_bytes(call, 2, row),
                                   (int32_t *)call->out->data + row, err))
            return fail_row(call, i, err->code);
    }
    return 0;
}
