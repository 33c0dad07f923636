#include "types/type/array.h"

#include <stdlib.h>

#include "base/encoding/key.h"
#include "base/runtime/compute.h"
#include "types/type/extension.h"
#include "types/type/numeric/numeric.h"
#include "types/type/scalar/input_rules.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/type_module.h"
#include "types/type/user_type.h"

/* Passes the first n of an array's elements by: at once where all are of one width. */
static bool skip_elements(struct array *a, size_t n)
{
    const struct type_info *t = type_info(a->elem);
    size_t step_bytes = t && t->phys != PHYS_BYTES ? 4u + phys_width[t->phys] : 0;
    if ((size_t)(a->end - a->at) == a->n * step_bytes) { /* a null would be shorter */
        a->at += n * step_bytes;
        return true;
    }
    for (size_t i = 0; i < n; i++) {
        if (a->end - a->at < 4 || compute_byte(i))
            return false;
        int32_t len = (int32_t)load_le32(a->at);
        a->at += 4;
        if (a->end - a->at < len)
            return false;
        a->at += len < 0 ? 0 : len;
    }
    return !compute_over((uint32_t)(n % 16384 / 32));
}

bool array_element(const struct bytes_view *v, const int32_t *at, uint32_t n, struct datum *out)
{
    struct array a;
    if (!array_open(v, &a) || a.n_dims != n)
        return false;
    int64_t index = 0;
    for (uint32_t k = 0; k < n; k++) {
        int64_t place = (int64_t)at[k] - a.lower[k];
        if (place < 0 || place >= a.dims[k])
            return false;
        index = index * a.dims[k] + place;
    }
    return skip_elements(&a, (size_t)index) && array_next(&a, out);
}

struct datum array_slice(const struct bytes_view *v, const int32_t *from, const int32_t *to,
                         uint32_t n, struct arena *arena)
{
    struct array a;
    struct array_builder b;
    struct datum d;
    int64_t first[ARRAY_DIMS_MAX], last[ARRAY_DIMS_MAX]; /* from 0, inclusive */
    int32_t dims[ARRAY_DIMS_MAX], lower[ARRAY_DIMS_MAX], place[ARRAY_DIMS_MAX] = {0};
    bool some = array_open(v, &a) && a.n_dims >= n;
    array_begin(&b, a.elem);
    for (uint32_t k = 0; some && k < a.n_dims; k++) {
        first[k] = k < n ? (int64_t)from[k] - a.lower[k] : 0;
        last[k] = k < n ? (int64_t)to[k] - a.lower[k] : a.dims[k] - 1;
        first[k] = first[k] < 0 ? 0 : first[k];
        last[k] = last[k] >= a.dims[k] ? a.dims[k] - 1 : last[k];
        some = first[k] <= last[k];
        dims[k] = some ? (int32_t)(last[k] - first[k]) + 1 : 0;
        lower[k] = 1;
    }
    if (some && a.n_dims == 1) {
        some = skip_elements(&a, (size_t)first[0]);
        place[0] = (int32_t)first[0];
    }
    while (some && place[0] <= last[0] && array_next(&a, &d)) {
        bool in = true;
        for (uint32_t k = 0; k < a.n_dims; k++)
            in &= place[k] >= first[k] && place[k] <= last[k];
        if (in)
            array_add(&b, &d);
        for (uint32_t k = a.n_dims; k-- > 0 && ++place[k] == a.dims[k];)
            place[k] = 0;
    }
    if (some)
        array_shape(&b, a.n_dims, dims, lower);
    return array_end(&b, arena);
}

uint32_t array_element_type(uint32_t array_type)
{
    if (array_type & USER_TYPE_ARRAY)
        return array_type & ~(uint32_t)USER_TYPE_ARRAY;
    const struct type_info *t = type_info(array_type);
    return t && (t->category == 'A' || array_type == TYPE_RECORD_ARRAY) ? t->elem : 0;
}

uint32_t array_type_of(uint32_t elem_type)
{
    if (type_is_enum(elem_type) || type_is_named_row(elem_type) || type_is_user_range(elem_type))
        return elem_type | USER_TYPE_ARRAY;
    const struct type_info *t = type_info(elem_type);
    return t ? t->array : 0;
}

bool array_open(const struct bytes_view *v, struct array *out)
{
    struct buf_reader r = buf_reader_of(view_data(v), v->len);
    *out = (struct array){.elem = buf_take_le32(&r), .n_dims = buf_take_le32(&r)};
    if (r.bad || out->n_dims > ARRAY_DIMS_MAX)
        return false;
    uint64_t n = out->n_dims ? 1 : 0;
    for (uint32_t i = 0; i < out->n_dims; i++) {
        out->dims[i] = (int32_t)buf_take_le32(&r);
        out->lower[i] = (int32_t)buf_take_le32(&r);
        if (out->dims[i] <= 0)
            return false;
        n *= (uint64_t)out->dims[i];
        if (n > ARRAY_ELEMENTS_MAX)
            return false;
    }
    out->n = (uint32_t)n;
    out->at = r.at;
    out->end = r.end;
    return !r.bad;
}

bool array_next(struct array *a, struct datum *out)
{
    if ((size_t)(a->end - a->at) < 4 || compute_over(1)) /* over: nobody will look at the result */
        return false;
    const struct type_info *t = type_info(a->elem);
    enum phys_kind kind = t ? (enum phys_kind)t->phys : PHYS_BYTES;
    int32_t len = (int32_t)load_le32(a->at);
    a->at += 4;
    if (len < 0) {
        *out = datum_null(kind);
        return true;
    }
    if (a->end - a->at < len)
        return false;
    *out = (struct datum){.kind = (uint8_t)kind, .dec_scale = -1};
    if (kind != PHYS_BYTES && len != phys_width[kind])
        return false;
    if (len == sizeof(uint32_t) && kind != PHYS_BYTES) {
        memcpy(&out->u, a->at, sizeof(uint32_t));
    } else if (kind != PHYS_BYTES) {
        memcpy(&out->u, a->at, (size_t)len);
    } else if (len <= VIEW_INLINE) { /* A view that is built in place need not be read back. */
        out->u.bytes = (struct bytes_view){.len = (uint32_t)len};
        memcpy(out->u.bytes.inl, a->at, (size_t)len);
    } else {
        out->u.bytes = view_of(a->at, (uint32_t)len);
    }
    a->at += len;
    return true;
}

void array_begin(struct array_builder *b, uint32_t elem)
{
    *b = (struct array_builder){.elem = elem, .bytes = compute_buf()};
}

void array_shape(struct array_builder *b, uint32_t n_dims, const int32_t *dims,
                 const int32_t *lower)
{
    b->n_dims = n_dims;
    memcpy(b->dims, dims, n_dims * sizeof *dims);
    memcpy(b->lower, lower, n_dims * sizeof *lower);
}

static void add_bytes(struct array_builder *b, const struct bytes_view *v)
{
    buf_put_le32(&b->bytes, v->len);
    buf_put(&b->bytes, view_data(v), v->len);
}

void array_add(struct array_builder *b, const struct datum *value)
{
    enum { FIRST_BYTES = 256, TICK_ELEMENTS = 8 };
    if (!b->bytes.cap)
        buf_reserve(&b->bytes, FIRST_BYTES);
    if (b->n++ % TICK_ELEMENTS == TICK_ELEMENTS - 1)
        compute_tick(TICK_ELEMENTS);
    if (value->null) {
        buf_put_le32(&b->bytes, UINT32_MAX);
    } else if (value->kind == PHYS_BYTES) {
        if (value->u.bytes.len > FIRST_BYTES)
            compute_tick(COMPUTE_BYTES(value->u.bytes.len));
        add_bytes(b, &value->u.bytes);
    } else if (b->elem == TYPE_NUMERIC) {
        struct arena scratch;
        struct numeric n;
        arena_init(&scratch, NULL);
        numeric_open(value, &scratch, &n);
        struct datum num = numeric_close_num(&n, &scratch);
        add_bytes(b, &num.u.bytes);
        arena_done(&scratch);
    } else if (phys_width[value->kind] == sizeof(uint32_t)) {
        buf_put_le32(&b->bytes, sizeof(uint32_t));
        buf_put(&b->bytes, &value->u, sizeof(uint32_t));
    } else {
        buf_put_le32(&b->bytes, phys_width[value->kind]);
        buf_put(&b->bytes, &value->u, phys_width[value->kind]);
    }
}

int array_add_array(struct array_builder *b, const struct datum *value, struct err *err)
{
    struct array a;
    if (value->null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "cannot accumulate null arrays");
    if (!array_open(&value->u.bytes, &a))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    if (a.n_dims == 0)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "cannot accumulate empty arrays");
    if (a.n_dims == ARRAY_DIMS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%d) exceeds the maximum allowed (%d)",
                       ARRAY_DIMS_MAX + 1, ARRAY_DIMS_MAX);
    size_t shape = a.n_dims * sizeof *a.dims;
    if (b->n_dims == 0) {
        b->n_dims = a.n_dims + 1;
        b->dims[0] = 0;
        b->lower[0] = 1;
        memcpy(b->dims + 1, a.dims, shape);
        memcpy(b->lower + 1, a.lower, shape);
    } else if (b->n_dims != a.n_dims + 1 || memcmp(b->dims + 1, a.dims, shape) != 0 ||
               memcmp(b->lower + 1, a.lower, shape) != 0) {
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR,
                       "cannot accumulate arrays of different dimensionality");
    }
    b->dims[0]++;
    b->n += a.n;
    compute_copy(buf_extend(&b->bytes, (size_t)(a.end - a.at)), a.at, (size_t)(a.end - a.at));
    return 0;
}

struct datum array_end(struct array_builder *b, struct arena *arena)
{
    if (b->n == 0)
        b->n_dims = 0;
    else if (b->n_dims == 0) {
        b->n_dims = 1;
        b->dims[0] = (int32_t)b->n;
        b->lower[0] = 1;
    }
    size_t len = 8 + 8 * (size_t)b->n_dims + b->bytes.len;
    uint8_t *p = arena_alloc(arena, len);
    store_le32(p, b->elem);
    store_le32(p + 4, b->n_dims);
    for (uint32_t i = 0; i < b->n_dims; i++) {
        store_le32(p + 8 + 8 * i, (uint32_t)b->dims[i]);
        store_le32(p + 12 + 8 * i, (uint32_t)b->lower[i]);
    }
    if (b->bytes.len)
        compute_copy(p + 8 + 8 * b->n_dims, b->bytes.data, b->bytes.len);
    array_abandon(b);
    struct datum d = {.kind = PHYS_BYTES, .dec_scale = -1};
    d.u.bytes = view_of(p, (uint32_t)len);
    return d;
}

void array_abandon(struct array_builder *b)
{
    buf_done(&b->bytes);
}

/* ---- text ------------------------------------------------------------------------------------ */

struct reader {
    const struct type_env *env;
    const char *text, *p, *end;
    size_t len;
    struct arena *arena;
    struct array_builder b;
    uint32_t elem;
    int32_t typmod;
    char delim;
    int32_t counts[ARRAY_DIMS_MAX]; /* what the bounds in front promise */
    bool has_length[ARRAY_DIMS_MAX];
    struct buf item;
    struct err *err;
};

static int malformed(struct reader *r, const char *detail)
{
    err_set(r->err, ERR_INVALID_TEXT_REPRESENTATION, "malformed array literal: \"%.*s\"",
            err_shown(r->len), r->text);
    return err_detail(r->err, "%s", detail);
}

static void skip_spaces(struct reader *r)
{
    while (r->p < r->end && scalar_is_space(*r->p) && !compute_byte((size_t)(r->end - r->p)))
        r->p++;
}

static int read_item(struct reader *r)
{
    buf_reset(&r->item);
    bool quoted = r->p < r->end && *r->p == '"';
    size_t keep = 0; /* up to the last character that is not a trailing blank */
    if (quoted) {
        for (r->p++; r->p < r->end && *r->p != '"'; r->p++) {
            if (*r->p == '\\' && ++r->p == r->end)
                break;
            buf_put_u8(&r->item, (uint8_t)*r->p);
            if (compute_byte(r->item.len))
                return compute_check(0, r->err);
        }
        if (r->p == r->end)
            return malformed(r, "Unexpected end of input.");
        r->p++;
        keep = r->item.len;
        skip_spaces(r);
        if (r->p < r->end && *r->p != r->delim && *r->p != '}')
            return malformed(r, "Unexpected array element.");
    } else {
        for (; r->p < r->end && *r->p != r->delim && *r->p != '}'; r->p++) {
            if (*r->p == '{' || *r->p == '"')
                return malformed(r, *r->p == '{' ? "Unexpected \"{\" character."
                                                 : "Unexpected array element.");
            bool escaped = *r->p == '\\' && r->p + 1 < r->end;
            r->p += escaped;
            quoted |= escaped; /* A backslash also makes NULL ordinary text. */
            buf_put_u8(&r->item, (uint8_t)*r->p);
            if (escaped || !scalar_is_space(*r->p))
                keep = r->item.len;
            if (compute_byte(r->item.len))
                return compute_check(0, r->err);
        }
        if (r->p == r->end)
            return malformed(r, "Unexpected end of input.");
        if (keep == 0)
            return malformed(r, *r->p == '}' ? "Unexpected \"}\" character."
                                             : "Unexpected \",\" character.");
    }
    struct datum d;
    if (!quoted && keep == 4 && strncasecmp((char *)r->item.data, "null", 4) == 0) {
        d = datum_null(PHYS_BYTES);
    } else {
        buf_reserve(&r->item, 1);
        int rc = type_in(r->env, r->elem, r->typmod, (const char *)r->item.data, keep, r->arena, &d,
                         r->err);
        if (rc)
            return rc;
    }
    array_add(&r->b, &d);
    return type_check_room(r->arena, r->b.bytes.len, r->err);
}

/* One brace level at `depth`; every array of a level must have the same length. */
static int read_level(struct reader *r, uint32_t depth)
{
    if (depth >= ARRAY_DIMS_MAX)
        return err_set(r->err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%d) exceeds the maximum allowed (%d)",
                       (int)depth + 1, ARRAY_DIMS_MAX);
    int32_t n = 0;
    r->p++; /* { */
    skip_spaces(r);
    bool leaf = false, branch = false;
    bool is_empty =
        r->p < r->end && *r->p == '}' && (!depth || input_rules_accept_new_forms(r->env));
    r->p += is_empty;
    while (!is_empty) {
        skip_spaces(r);
        if (r->p == r->end)
            return malformed(r, "Unexpected end of input.");
        bool nested = *r->p == '{';
        if ((nested && leaf) || (!nested && branch))
            return malformed(r,
                             nested ? "Unexpected \"{\" character." : "Unexpected array element.");
        leaf |= !nested;
        branch |= nested;
        int rc = nested ? read_level(r, depth + 1) : read_item(r);
        if (rc)
            return rc;
        n++;
        skip_spaces(r);
        if (r->p < r->end && *r->p == r->delim) {
            r->p++;
            continue;
        }
        if (r->p < r->end && *r->p == '}') {
            r->p++;
            break;
        }
        return malformed(r, "Unexpected end of input.");
    }
    if (!r->b.n_dims)
        r->b.n_dims = depth + 1;
    if ((!branch && depth + 1 != r->b.n_dims) || (r->has_length[depth] && r->b.dims[depth] != n))
        return malformed(r,
                         "Multidimensional arrays must have sub-arrays with matching dimensions.");
    r->has_length[depth] = true;
    r->b.dims[depth] = n;
    return 0;
}

/* [l:u][l:u]= in front of the braces. */
static int read_bounds(struct reader *r, uint32_t *n_bounds)
{
    *n_bounds = 0;
    while (r->p < r->end && *r->p == '[') {
        char *next;
        if (*n_bounds == ARRAY_DIMS_MAX)
            return malformed(r, "Too many dimensions.");
        long lower = strtol(r->p + 1, &next, 10), upper = lower;
        bool has_upper = next < r->end && *next == ':';
        if (has_upper)
            upper = strtol(next + 1, &next, 10);
        else {
            upper = lower;
            lower = 1;
        }
        if (next >= r->end || *next != ']')
            return malformed(r, "Missing \"]\" after array dimensions.");
        if (next[-1] == ':' || next[-1] == '[' || r->p[1] == ':')
            return malformed(r, "Missing array dimension value.");
        if (lower != (int32_t)lower || upper != (int32_t)upper || upper == INT32_MAX ||
            upper - lower >= INT32_MAX)
            return err_set(r->err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "array bound is out of integer range");
        if (upper < lower)
            return err_set(r->err, ERR_ARRAY_SUBSCRIPT_ERROR,
                           "upper bound cannot be less than lower bound");
        r->b.lower[*n_bounds] = (int32_t)lower;
        r->counts[*n_bounds] = (int32_t)(upper - lower + 1);
        (*n_bounds)++;
        r->p = next + 1;
        skip_spaces(r);
    }
    if (*n_bounds == 0)
        return 0;
    if (r->p == r->end || *r->p != '=')
        return malformed(r, "Missing \"=\" after array dimensions.");
    r->p++;
    skip_spaces(r);
    return 0;
}

int array_in(const struct type_env *env, uint32_t array_type, int32_t typmod, const char *text,
             size_t len, struct arena *arena, struct datum *out, struct err *err)
{
    /* strtol needs an end */
    char *copy = arena_alloc(arena, len + 1);
    int rc = compute_copy_check(copy, text, len, err);
    if (rc)
        return rc;
    copy[len] = 0;
    struct reader r = {.env = env,
                       .text = copy,
                       .p = copy,
                       .end = copy + len,
                       .len = len,
                       .arena = arena,
                       .elem = array_element_type(array_type),
                       .typmod = typmod,
                       .err = err};
    r.delim = type_info(r.elem)->delim;
    array_begin(&r.b, r.elem);
    for (int i = 0; i < ARRAY_DIMS_MAX; i++)
        r.b.lower[i] = 1;
    skip_spaces(&r);
    uint32_t n_bounds;
    rc = read_bounds(&r, &n_bounds);
    if (rc == 0 && (r.p == r.end || *r.p != '{'))
        rc = malformed(&r, "Array value must start with \"{\" or dimension information.");
    if (rc == 0)
        rc = read_level(&r, 0);
    skip_spaces(&r);
    if (rc == 0 && r.p != r.end)
        rc = malformed(&r, "Junk after closing right brace.");
    bool kept = n_bounds == 0 || n_bounds == r.b.n_dims;
    for (uint32_t i = 0; i < n_bounds; i++)
        kept &= r.counts[i] == r.b.dims[i];
    if (rc == 0 && !kept)
        rc = malformed(&r, "Specified array dimensions do not match array contents.");
    buf_done(&r.item);
    if (rc) {
        array_abandon(&r.b);
        return rc;
    }
    r.b.n_dims = r.b.n ? r.b.n_dims : 0;
    *out = array_end(&r.b, arena);
    return 0;
}

static void put_item(const struct buf *item, char delim, struct buf *out)
{
    bool quote =
        item->len == 0 || (item->len == 4 && strncasecmp((char *)item->data, "null", 4) == 0);
    for (size_t i = 0; !quote && i < item->len && !compute_byte(i); i++) {
        char c = (char)item->data[i];
        quote |= c == '"' || c == '\\' || c == '{' || c == '}' || c == delim || scalar_is_space(c);
    }
    if (!quote) {
        buf_put(out, item->data, item->len);
        return;
    }
    buf_put_u8(out, '"');
    for (size_t i = 0; i < item->len && !compute_byte(i); i++) {
        if (item->data[i] == '"' || item->data[i] == '\\')
            buf_put_u8(out, '\\');
        buf_put_u8(out, item->data[i]);
    }
    buf_put_u8(out, '"');
}

/* Or the statement is over, and array_next had no more for that. */
static int corrupt(struct err *err)
{
    int late = compute_check(0, err);
    return late ? late : err_set(err, ERR_DATA_CORRUPTED, "malformed array");
}

int array_out(const struct type_env *env, const struct bytes_view *v, struct buf *out,
              struct err *err)
{
    struct array a;
    if (!array_open(v, &a))
        return corrupt(err);
    if (a.n_dims == 0) {
        buf_put_text(out, "{}");
        return 0;
    }
    bool bounds = false;
    for (uint32_t i = 0; i < a.n_dims; i++)
        bounds |= a.lower[i] != 1;
    for (uint32_t i = 0; bounds && i < a.n_dims; i++)
        buf_printf(out, "[%d:%d]", a.lower[i], a.lower[i] + a.dims[i] - 1);
    if (bounds)
        buf_put_u8(out, '=');
    const struct type_info *t = type_info(a.elem);
    char delim = t ? t->delim : ',';
    struct buf item = compute_buf();
    buf_reserve(&item, 32);
    struct datum d;
    int rc = 0;
    for (uint32_t i = 0; i < a.n && rc == 0; i++) {
        /* Braces open where a higher dimension begins, and close where it ends. */
        uint32_t span = 1, opened = 0, closed = 0;
        for (uint32_t k = a.n_dims; k-- > 0;) {
            span *= (uint32_t)a.dims[k];
            opened += i % span == 0;
            closed += (i + 1) % span == 0;
        }
        if (i)
            buf_put_u8(out, (uint8_t)delim);
        while (opened--)
            buf_put_u8(out, '{');
        if (!array_next(&a, &d)) {
            rc = corrupt(err);
        } else if (d.null) {
            buf_put_text(out, "NULL");
        } else {
            buf_reset(&item);
            rc = type_out(env, a.elem, &d, &item, err);
            put_item(&item, delim, out);
        }
        while (closed--)
            buf_put_u8(out, '}');
    }
    buf_done(&item);
    return rc;
}

/* ---- binary ---------------------------------------------------------------------------------- */

int array_send(const struct type_env *env, const struct bytes_view *v, struct buf *out,
               struct err *err)
{
    struct array a;
    if (!array_open(v, &a))
        return corrupt(err);
    struct array probe = a;
    struct datum d;
    bool nulls = false;
    while (array_next(&probe, &d))
        nulls |= d.null;
    buf_put_be32(out, a.n_dims);
    buf_put_be32(out, nulls);
    buf_put_be32(out, type_public_oid(env, a.elem));
    for (uint32_t i = 0; i < a.n_dims; i++) {
        buf_put_be32(out, (uint32_t)a.dims[i]);
        buf_put_be32(out, (uint32_t)a.lower[i]);
    }
    while (array_next(&a, &d)) {
        size_t at = out->len;
        buf_put_be32(out, UINT32_MAX);
        if (d.null)
            continue;
        int rc = type_send(env, a.elem, &d, out, err);
        if (rc)
            return rc;
        store_be32(out->data + at, (uint32_t)(out->len - at - 4));
    }
    return 0;
}

static int bad_wire(const char *what, struct err *err)
{
    return err_set(err, ERR_INVALID_BINARY_REPRESENTATION, "%s", what);
}

int array_recv(const struct type_env *env, uint32_t array_type, int32_t typmod, const uint8_t *data,
               size_t len, struct arena *arena, struct datum *out, struct err *err)
{
    struct buf_reader r = buf_reader_of(data, len);
    uint32_t n_dims = buf_take_be32(&r), flags = buf_take_be32(&r), elem = buf_take_be32(&r);
    int32_t dims[ARRAY_DIMS_MAX] = {0}, lower[ARRAY_DIMS_MAX] = {0};
    if (r.bad || n_dims > ARRAY_DIMS_MAX)
        return bad_wire("invalid number of dimensions", err);
    if (flags > 1)
        return bad_wire("invalid array flags", err);
    uint32_t want = array_element_type(array_type);
    /* As in PostgreSQL, the OIDs of other types than its own may come from another database. */
    if (elem != want && elem < USER_TYPE_FIRST && !extension_has(elem) && !extension_has(want))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "binary data has array element type %u instead of expected %u", elem, want);
    uint64_t n = n_dims ? 1 : 0;
    for (uint32_t i = 0; i < n_dims; i++) {
        dims[i] = (int32_t)buf_take_be32(&r);
        lower[i] = (int32_t)buf_take_be32(&r);
        n = dims[i] <= 0 ? 0 : n * (uint64_t)dims[i];
        if (n > ARRAY_ELEMENTS_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "array size exceeds the maximum allowed (%d)", ARRAY_ELEMENTS_MAX);
    }
    if (r.bad)
        return bad_wire("insufficient data left in message", err);
    struct array_builder b;
    elem = want;
    array_begin(&b, elem);
    if (n)
        array_shape(&b, n_dims, dims, lower);
    int rc = 0;
    for (uint64_t i = 0; i < n && rc == 0; i++) {
        int32_t size = (int32_t)buf_take_be32(&r);
        const uint8_t *p = size > 0 ? buf_take(&r, (size_t)size) : r.at;
        struct datum d = datum_null(PHYS_BYTES);
        if (r.bad || size < -1)
            rc = bad_wire("insufficient data left in message", err);
        else if (size >= 0)
            rc = type_recv(env, elem, typmod, p, (size_t)size, arena, &d, err);
        if (rc == 0 && (rc = type_check_room(arena, b.bytes.len, err)) == 0)
            array_add(&b, &d);
    }
    if (rc) {
        array_abandon(&b);
        return rc;
    }
    *out = array_end(&b, arena);
    return 0;
}

/* ---- comparing ------------------------------------------------------------------------------- */

int array_compare(const struct bytes_view *x, const struct bytes_view *y)
{
    struct array a, b;
    if (!array_open(x, &a) || !array_open(y, &b))
        return view_compare(x, y);
    struct datum p, q;
    for (;;) {
        bool more_a = array_next(&a, &p), more_b = array_next(&b, &q);
        if (!more_a || !more_b) {
            if (more_a != more_b)
                return more_a ? 1 : -1;
            break;
        }
        if (p.null || q.null) {
            if (p.null != q.null)
                return p.null ? 1 : -1;
            continue;
        }
        int cmp = type_compare(a.elem, &p, &q);
        if (cmp)
            return cmp;
    }
    if (a.n_dims != b.n_dims)
        return a.n_dims < b.n_dims ? -1 : 1;
    for (uint32_t i = 0; i < a.n_dims; i++) {
        if (a.dims[i] != b.dims[i])
            return a.dims[i] < b.dims[i] ? -1 : 1;
        if (a.lower[i] != b.lower[i])
            return a.lower[i] < b.lower[i] ? -1 : 1;
    }
    return 0;
}

/* Elements as key parts (nulls last), an end mark below every part, then the shape. */
void array_key_append(const struct bytes_view *v, struct buf *out)
{
    struct array a;
    if (!array_open(v, &a)) {
        compute_copy(buf_extend(out, v->len), view_data(v), v->len);
        return;
    }
    struct datum d;
    while (array_next(&a, &d))
        type_key_append(out, a.elem, false, false, &d);
    buf_put_u8(out, 0);
    buf_put_u8(out, (uint8_t)a.n_dims);
    for (uint32_t i = 0; i < a.n_dims; i++) {
        buf_put_be32(out, (uint32_t)a.dims[i]);
        buf_put_be32(out, (uint32_t)a.lower[i] ^ 0x80000000u);
    }
}

/* ---- int2vector, oidvector ------------------------------------------------------------------- */

int array_vector_in(uint32_t type, const char *text, size_t len, struct arena *arena,
                    struct datum *out, struct err *err)
{
    bool oids = type == TYPE_OIDVECTOR;
    struct array_builder b;
    array_begin(&b, oids ? TYPE_OID : TYPE_INT2);
    const char *p = text, *end = text + len;
    while (p < end) {
        while (p < end && scalar_is_space(*p))
            p++;
        const char *start = p;
        while (p < end && !scalar_is_space(*p))
            p++;
        if (p == start)
            break;
        int64_t v;
        int rc = scalar_int_in(start, (size_t)(p - start), oids ? 0 : INT16_MIN,
                               oids ? UINT32_MAX : INT16_MAX, oids ? "oid" : "smallint", &v, err);
        if (rc) {
            array_abandon(&b);
            return rc;
        }
        struct datum d = datum_i64(v);
        if (!oids)
            d = (struct datum){.kind = PHYS_INT16, .dec_scale = -1, .u.i16 = (int16_t)v};
        array_add(&b, &d);
    }
    if (b.n) {
        int32_t dims = (int32_t)b.n, lower = 0;
        array_shape(&b, 1, &dims, &lower);
    }
    *out = array_end(&b, arena);
    return 0;
}

void array_vector_out(const struct bytes_view *v, struct buf *out)
{
    struct array a;
    struct datum d;
    if (!array_open(v, &a))
        return;
    for (bool first = true; array_next(&a, &d); first = false) {
        if (!first)
            buf_put_u8(out, ' ');
        scalar_put_int(out, d.kind == PHYS_INT16 ? d.u.i16 : d.u.i64);
    }
}
