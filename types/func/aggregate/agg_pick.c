/* Aggregates that pick or fold single values: min, max, bool_and, bit_or, sum of intervals, and
 * those that collect them all. */
#include "base/runtime/compute.h"
#include "types/func/aggregate/agg_combine.h"
#include "types/func/aggregate/agg_int.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"

/* ---- min, max -------------------------------------------------------------------------------- */

/* A value kept beyond its batch. Room grows by doubling: a maximum that every row raises must not
 * leave every row's value in the arena. */
void agg_keep_value(const struct agg_call *call, struct agg_state_greatest *st,
                    const struct datum *d)
{
    st->value = *d;
    st->has = true;
    if (d->kind != PHYS_BYTES || d->u.bytes.len <= VIEW_INLINE)
        return;
    uint32_t len = d->u.bytes.len;
    if (len > st->room_bytes) {
        uint32_t more = st->room_bytes > UINT32_MAX / 2 ? UINT32_MAX : st->room_bytes * 2;
        st->room_bytes = len > more ? len : more;
        st->room = arena_alloc(call->arena, st->room_bytes);
    }
    memcpy(st->room, d->u.bytes.ptr, len);
    st->value.u.bytes = view_of(st->room, len);
}

/* any_value shares the state of max, but keeps its first value. */
static bool keeps_first(const struct agg_call *call)
{
    return call->agg->oid == FN_ANY_VALUE;
}

static bool is_unsigned(const struct agg_call *call)
{
    return type_is_unsigned(call->arg_types[0]);
}

/* Integers of one width are compared as such; everything else by its type. Of equals the later is
 * taken (they may print differently: 3.0 and 3), except of char(n). */
static bool better(const struct agg_call *call, const struct agg_state_greatest *st,
                   const struct datum *d, bool greatest)
{
    int cmp;
    bool plain = !is_unsigned(call) && d->kind == st->value.kind && d->kind != PHYS_BYTES &&
                 d->dec_scale == st->value.dec_scale;
    cmp = plain ? datum_compare(d, &st->value) : type_compare(call->arg_types[0], d, &st->value);
    if (cmp == 0)
        return call->arg_types[0] != TYPE_BPCHAR;
    return greatest ? cmp > 0 : cmp < 0;
}

void agg_pick_value(const struct agg_call *call, struct agg_state_greatest *state,
                    const struct datum *value, bool is_max)
{
    if (!state->has || (!keeps_first(call) && better(call, state, value, is_max)))
        agg_keep_value(call, state, value);
}

static int step_pick(const struct agg_call *call, const struct vec *v, const uint16_t *sel,
                     uint32_t n, uint8_t *const *states, uint32_t at, void *one, bool greatest)
{
    struct agg_extreme_input input = {call, v, sel, n, states, at, one, greatest};
    if (!n || (!keeps_first(call) && agg_step_typed_extreme(&input)))
        return 0;
    if (one && v->form == VEC_CONST)
        n = 1;
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = vec_datum(v, sel ? sel[i] : i);
        if (!d.null)
            agg_pick_value(call, one ? one : agg_state(states, at, i), &d, greatest);
    }
    return 0;
}

void agg_init_greatest(const struct agg_call *call, void *state)
{
    *(struct agg_state_greatest *)state = (struct agg_state_greatest){0};
}

int agg_step_greatest(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                      uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    return step_pick(call, &args[0], sel, n, states, at, one, true);
}

void agg_serialise_greatest(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_greatest *st = state;
    buf_put_u8(out, st->has);
    if (!st->has)
        return;
    buf_put_u8(out, st->value.kind);
    buf_put_le16(out, (uint16_t)st->value.dec_scale);
    if (st->value.kind == PHYS_BYTES)
        compute_copy(buf_extend(out, st->value.u.bytes.len), view_data(&st->value.u.bytes),
                     st->value.u.bytes.len);
    else
        buf_put(out, &st->value.u, phys_width[st->value.kind]);
}

static int merge_pick(const struct agg_call *call, struct agg_state_greatest *st,
                      const uint8_t *data, size_t len, bool greatest, struct err *err)
{
    struct buf_reader r = buf_reader_of(data, len);
    if (!buf_take_u8(&r))
        return r.bad ? agg_bad_state(err) : 0;
    struct datum d = {.kind = buf_take_u8(&r)};
    d.dec_scale = (int16_t)buf_take_le16(&r);
    if (r.bad || d.kind == 0 || d.kind >= PHYS_KIND_COUNT)
        return agg_bad_state(err);
    if (d.kind == PHYS_BYTES) {
        if (call->arg_types[0] == TYPE_NUMERIC && !numeric_valid(r.at, buf_reader_left(&r)))
            return agg_bad_state(err);
        d.u.bytes = view_of(r.at, (uint32_t)buf_reader_left(&r));
    } else if (buf_reader_left(&r) != phys_width[d.kind]) {
        return agg_bad_state(err);
    } else {
        memcpy(&d.u, r.at, phys_width[d.kind]);
    }
    agg_pick_value(call, st, &d, greatest);
    return 0;
}

int agg_merge_greatest(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                       struct err *err)
{
    return merge_pick(call, state, data, len, true, err);
}

int agg_final_greatest(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                       struct vec *out, struct arena *arena, struct err *err)
{
    /* A numeric result takes the form its values share. */
    const struct type_info *t = type_info(call->result_type);
    struct datum like = {.kind = t ? t->phys : PHYS_BYTES, .dec_scale = -1};
    bool numeric = call->result_type == TYPE_NUMERIC, mixed = false, any = false;
    for (uint32_t i = 0; numeric && i < n; i++) {
        const struct agg_state_greatest *st = agg_state(states, at, i);
        if (!st->has)
            continue;
        mixed |= any && (st->value.kind != like.kind || st->value.dec_scale != like.dec_scale);
        like = st->value;
        any = true;
    }
    vec_alloc(out, mixed ? PHYS_BYTES : (enum phys_kind)like.kind, n, arena);
    out->dec_scale = mixed ? -1 : like.dec_scale;
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_greatest *st = agg_state(states, at, i);
        struct datum d = st->has ? st->value : datum_null((enum phys_kind)out->kind);
        if (mixed && st->has) {
            struct numeric v;
            numeric_open(&d, arena, &v);
            d = numeric_close_num(&v, arena);
        }
        vec_put(out, i, &d, arena);
    }
    return 0;
}

/* min shares max's state. */
void agg_init_least(const struct agg_call *call, void *state)
{
    agg_init_greatest(call, state);
}

int agg_step_least(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                   uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    return step_pick(call, &args[0], sel, n, states, at, one, false);
}

void agg_serialise_least(const struct agg_call *call, const void *state, struct buf *out)
{
    agg_serialise_greatest(call, state, out);
}

int agg_merge_least(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                    struct err *err)
{
    return merge_pick(call, state, data, len, false, err);
}

int agg_final_least(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                    struct vec *out, struct arena *arena, struct err *err)
{
    return agg_final_greatest(call, states, at, n, out, arena, err);
}

/* ---- booleans -------------------------------------------------------------------------------- */

void agg_init_boolean(const struct agg_call *call, void *state)
{
    *(struct agg_state_boolean *)state = (struct agg_state_boolean){.all = 1};
}

#define G_LINKAGE
#define G_FAMILY boolean
#define G_ADD(st, row)                                                                             \
    (st->has = 1, st->all &= ((const uint8_t *)v->data)[row],                                      \
     st->any |= ((const uint8_t *)v->data)[row], 0)
#include "types/func/aggregate/agg_step_tmpl.h"
#undef G_FAMILY

void agg_serialise_boolean(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_boolean *st = state;
    buf_put_u8(out, (uint8_t)(st->has | st->all << 1 | st->any << 2));
}

int agg_merge_boolean(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                      struct err *err)
{
    struct agg_state_boolean *st = state;
    if (len != 1)
        return agg_bad_state(err);
    st->has |= data[0] & 1;
    st->all &= data[0] >> 1 & 1;
    st->any |= data[0] >> 2 & 1;
    return 0;
}

static int final_bool(uint8_t *const *states, uint32_t at, uint32_t n, bool all, struct vec *out,
                      struct arena *arena)
{
    vec_alloc(out, PHYS_BOOL, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_boolean *st = agg_state(states, at, i);
        ((uint8_t *)out->data)[i] = all ? st->all : st->any;
        if (!st->has)
            vec_set_null(out, i, arena);
    }
    return 0;
}

int agg_final_bool_and(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                       struct vec *out, struct arena *arena, struct err *err)
{
    return final_bool(states, at, n, true, out, arena);
}
int agg_final_bool_or(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                      struct vec *out, struct arena *arena, struct err *err)
{
    return final_bool(states, at, n, false, out, arena);
}

/* ---- bits ------------------------------------------------------------------------------------ */

void agg_init_bits(const struct agg_call *call, void *state)
{
    *(struct agg_state_bits *)state = (struct agg_state_bits){.and_ = -1};
}

static int add_bits(struct agg_state_bits *st, int64_t v)
{
    st->and_ &= v;
    st->or_ |= v;
    st->xor_ ^= v;
    st->has = true;
    return 0;
}

#define G_FAMILY bits
#define G_ADD(st, row) add_bits(st, vec_integer(v, row))
#include "types/func/aggregate/agg_step_tmpl.h"
#undef G_FAMILY

void agg_serialise_bits(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_bits *st = state;
    buf_put_u8(out, st->has);
    buf_put_le64(out, (uint64_t)st->and_);
    buf_put_le64(out, (uint64_t)st->or_);
    buf_put_le64(out, (uint64_t)st->xor_);
}

int agg_merge_bits(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                   struct err *err)
{
    struct agg_state_bits *st = state;
    struct buf_reader r = buf_reader_of(data, len);
    st->has |= buf_take_u8(&r);
    st->and_ &= (int64_t)buf_take_le64(&r);
    st->or_ |= (int64_t)buf_take_le64(&r);
    st->xor_ ^= (int64_t)buf_take_le64(&r);
    return r.bad ? agg_bad_state(err) : 0;
}

static int final_bits(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                      char what, struct vec *out, struct arena *arena)
{
    const struct type_info *t = type_info(call->result_type);
    vec_alloc(out, (enum phys_kind)t->phys, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_bits *st = agg_state(states, at, i);
        int64_t v = what == '&' ? st->and_ : what == '|' ? st->or_ : st->xor_;
        if (!st->has)
            vec_set_null(out, i, arena);
        else if (t->phys == PHYS_INT16)
            ((int16_t *)out->data)[i] = (int16_t)v;
        else if (t->phys == PHYS_INT32)
            ((int32_t *)out->data)[i] = (int32_t)v;
        else
            ((int64_t *)out->data)[i] = v;
    }
    return 0;
}

int agg_final_bit_and(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                      struct vec *out, struct arena *arena, struct err *err)
{
    return final_bits(call, states, at, n, '&', out, arena);
}
int agg_final_bit_or(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                     struct vec *out, struct arena *arena, struct err *err)
{
    return final_bits(call, states, at, n, '|', out, arena);
}
int agg_final_bit_xor(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                      struct vec *out, struct arena *arena, struct err *err)
{
    return final_bits(call, states, at, n, '^', out, arena);
}

/* ---- intervals ------------------------------------------------------------------------------- */

void agg_init_interval(const struct agg_call *call, void *state)
{
    *(struct agg_state_interval *)state = (struct agg_state_interval){0};
}

static int add_interval(struct agg_state_interval *st, const struct interval *iv, int64_t n,
                        struct err *err)
{
    if (!interval_add(&st->sum, iv, false))
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "interval out of range");
    st->n += n;
    return 0;
}

static int add_interval_view(struct agg_state_interval *st, const struct bytes_view *v,
                             struct err *err)
{
    struct interval iv = interval_load(v);
    return add_interval(st, &iv, 1, err);
}

#define G_FAMILY interval
#define G_ADD(st, row) add_interval_view(st, (const struct bytes_view *)v->data + (row), err)
#include "types/func/aggregate/agg_step_tmpl.h"
#undef G_FAMILY

void agg_serialise_interval(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_interval *st = state;
    buf_put_svarint(out, st->n);
    buf_put_svarint(out, st->sum.us);
    buf_put_svarint(out, st->sum.days);
    buf_put_svarint(out, st->sum.months);
    if (st->sum.is_infinite)
        buf_put_u8(out, 1);
}

int agg_merge_interval(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                       struct err *err)
{
    struct buf_reader r = buf_reader_of(data, len);
    int64_t n = buf_take_svarint(&r);
    struct interval iv = {.us = buf_take_svarint(&r)};
    iv.days = (int32_t)buf_take_svarint(&r);
    iv.months = (int32_t)buf_take_svarint(&r);
    iv.is_infinite = buf_reader_left(&r) && buf_take_u8(&r);
    return r.bad ? agg_bad_state(err) : add_interval(state, &iv, n, err);
}

static int final_interval(uint8_t *const *states, uint32_t at, uint32_t n, bool mean,
                          struct vec *out, struct arena *arena, struct err *err)
{
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_interval *st = agg_state(states, at, i);
        struct interval iv = st->sum;
        if (st->n == 0) {
            vec_set_null(out, i, arena);
            continue;
        }
        int rc = mean ? interval_divide(&st->sum, (double)st->n, &iv, err) : 0;
        if (rc)
            return rc;
        ((struct bytes_view *)out->data)[i] = interval_datum(&iv, arena).u.bytes;
    }
    return 0;
}

int agg_final_isum_interval(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                            uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    return final_interval(states, at, n, false, out, arena, err);
}
int agg_final_iavg_interval(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                            uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    return final_interval(states, at, n, true, out, arena, err);
}

/* ---- string_agg ------------------------------------------------------------------------------ */

enum { COLLECT_MAX = 1 << 30 };

static int grow(const struct agg_call *call, struct agg_state_collect *st, size_t more,
                struct err *err)
{
    if (st->len + more > COLLECT_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "aggregated value is too long");
    if (st->cap - st->len >= more)
        return 0;
    uint32_t cap = st->cap ? st->cap * 2 : 64;
    while (cap < st->len + more)
        cap *= 2;
    uint8_t *data = arena_try_alloc(call->arena, cap);
    if (!data)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    int rc = st->len ? compute_copy_check(data, st->data, st->len, err) : 0;
    if (rc)
        return rc;
    st->data = data;
    st->cap = cap;
    return 0;
}

void agg_expect_input(const struct agg_call *call, void *state, uint64_t row_count,
                      uint64_t size_bytes)
{
    struct agg_state_collect *st = state;
    if (call->agg->step == agg_step_array)
        size_bytes += row_count * sizeof(uint32_t);
    else if (call->agg->step != agg_step_collect)
        return;
    if (size_bytes > COLLECT_MAX)
        return;
    st->data = arena_try_alloc(call->arena, size_bytes);
    st->cap = st->data ? (uint32_t)size_bytes : 0;
}

int agg_collect_append(const struct agg_call *call, struct agg_state_collect *st, const void *data,
                       size_t len, struct err *err)
{
    int rc = grow(call, st, len, err);
    if (rc == 0 && len)
        rc = compute_copy_check(st->data + st->len, data, len, err);
    if (rc == 0)
        st->len += (uint32_t)len;
    return rc ? rc : compute_check(COMPUTE_BYTES(len), err);
}

void agg_init_collect(const struct agg_call *call, void *state)
{
    *(struct agg_state_collect *)state = (struct agg_state_collect){0};
}

/* Every value goes in behind its delimiter, the first one's too: so two partial results can be
 * joined. */
int agg_step_collect(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                     uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel ? sel[i] : i;
        if (vec_is_null(&args[0], row))
            continue;
        struct agg_state_collect *st = one ? one : agg_state(states, at, i);
        struct datum v = vec_datum(&args[0], row), delim = vec_datum(&args[1], row);
        uint32_t delim_len = delim.null ? 0 : delim.u.bytes.len;
        if (st->n++ == 0)
            st->first = delim_len;
        int rc = delim.null
                     ? 0
                     : agg_collect_append(call, st, view_data(&delim.u.bytes), delim_len, err);
        if (rc == 0)
            rc = agg_collect_append(call, st, view_data(&v.u.bytes), v.u.bytes.len, err);
        if (rc)
            return rc;
    }
    return 0;
}

void agg_serialise_collect(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_collect *st = state;
    buf_put_varint(out, st->n);
    buf_put_varint(out, st->first);
    compute_copy(buf_extend(out, st->len), st->data, st->len);
}

int agg_merge_collect(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                      struct err *err)
{
    struct agg_state_collect *st = state;
    struct buf_reader r = buf_reader_of(data, len);
    uint64_t n = buf_take_varint(&r), first = buf_take_varint(&r);
    if (r.bad || first > buf_reader_left(&r))
        return agg_bad_state(err);
    if (n == 0)
        return 0;
    if (st->n == 0)
        st->first = (uint32_t)first;
    st->n += (uint32_t)n;
    return agg_collect_append(call, st, r.at, buf_reader_left(&r), err);
}

int agg_final_collect(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                      struct vec *out, struct arena *arena, struct err *err)
{
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_collect *st = agg_state(states, at, i);
        if (st->n == 0) {
            vec_set_null(out, i, arena);
            continue;
        }
        struct datum d = {.kind = PHYS_BYTES, .dec_scale = -1};
        d.u.bytes = view_of(st->data + st->first, st->len - st->first);
        ((struct bytes_view *)out->data)[i] = compute_copy_datum(&d, arena).u.bytes;
    }
    return 0;
}

/* ---- array_agg ------------------------------------------------------------------------------- */

void agg_init_array(const struct agg_call *call, void *state)
{
    *(struct agg_state_array *)state = (struct agg_state_array){0};
}

/* Elements in an array's own element form: length (-1 = null), bytes. */
static int append_element(const struct agg_call *call, struct agg_state_collect *st,
                          const struct datum *d, struct err *err)
{
    struct array_builder b;
    array_begin(&b, call->arg_types[0]);
    array_add(&b, d);
    int rc = agg_collect_append(call, st, b.bytes.data, b.bytes.len, err);
    array_abandon(&b);
    st->n++;
    return rc;
}

int agg_step_array(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                   uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = vec_datum(&args[0], sel ? sel[i] : i);
        int rc = append_element(call, one ? one : agg_state(states, at, i), &d, err);
        if (rc)
            return rc;
    }
    return 0;
}

uint32_t agg_array_bytes(const void *state)
{
    return ((const struct agg_state_collect *)state)->len;
}

int agg_replace_array(const struct agg_call *call, void *state, const struct bytes_view *array,
                      struct err *err)
{
    struct agg_state_collect *collected = state;
    struct array elements;
    if (bug_if(!array_open(array, &elements), err))
        return err->code;

    collected->len = collected->n = 0;
    for (struct datum element; array_next(&elements, &element);)
        if (append_element(call, state, &element, err))
            return err->code;
    return 0;
}

void agg_serialise_array(const struct agg_call *call, const void *state, struct buf *out)
{
    agg_serialise_collect(call, state, out);
}

int agg_merge_array(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                    struct err *err)
{
    return agg_merge_collect(call, state, data, len, err);
}

int agg_final_array(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                    struct vec *out, struct arena *arena, struct err *err)
{
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_array *st = agg_state(states, at, i);
        if (st->n == 0) {
            vec_set_null(out, i, arena);
            continue;
        }
        struct array_builder b;
        array_begin(&b, call->arg_types[0]);
        buf_put(&b.bytes, st->data, st->len);
        b.n = st->n;
        ((struct bytes_view *)out->data)[i] = array_end(&b, arena).u.bytes;
    }
    return 0;
}

/* Arrays are kept as elements, each with its own head, until all are there to be put into one. */
static int join_arrays(const struct agg_call *call, const struct agg_state_array *st,
                       struct arena *arena, struct bytes_view *out, struct err *err)
{
    struct array all = {
        .elem = call->arg_types[0], .at = st->data, .end = st->data + st->len, .n = st->n};
    struct array_builder b;
    struct datum d;
    int rc = 0;
    array_begin(&b, array_element_type(call->arg_types[0]));
    while (rc == 0 && array_next(&all, &d))
        rc = array_add_array(&b, &d, err);
    if (rc)
        array_abandon(&b);
    else
        *out = array_end(&b, arena).u.bytes;
    return rc;
}

int agg_final_arrays(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                     struct vec *out, struct arena *arena, struct err *err)
{
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_array *st = agg_state(states, at, i);
        if (st->n == 0) {
            vec_set_null(out, i, arena);
            continue;
        }
        int rc = join_arrays(call, st, arena, &((struct bytes_view *)out->data)[i], err);
        if (rc)
            return rc;
    }
    return 0;
}
