/* cube.c: input, output and the key encoding of cubes. */
#include "extensions/cube/cube.h"

#include <math.h>

#include "base/runtime/compute.h"
#include "types/type/float_rank.h"
#include "types/type/scalar/scalar_io.h"

enum { HEADER_BYTES = 2, WIRE_POINT_SHIFT = 31 };

struct cube cube_load(const struct bytes_view *v)
{
    const uint8_t *data = view_data(v);
    struct cube c = {0};
    if (v->len < HEADER_BYTES || data[1] > CUBE_DIMENSIONS_MAX ||
        v->len < HEADER_BYTES + data[1] * sizeof(double))
        return c;
    c.is_point = data[0];
    c.count = data[1];
    size_t size = c.count * sizeof(double);
    memcpy(c.first, data + HEADER_BYTES, size);
    memcpy(c.second, data + v->len - size, size);
    return c;
}

struct datum cube_store(const struct cube *c, struct arena *arena)
{
    uint8_t data[HEADER_BYTES + 2 * sizeof c->first] = {true, (uint8_t)c->count};
    size_t size = c->count * sizeof(double);
    for (uint32_t i = 0; i < c->count && !c->is_point; i++)
        data[0] &= c->first[i] == c->second[i];
    memcpy(data + HEADER_BYTES, c->first, size);
    memcpy(data + HEADER_BYTES + size, c->second, size);
    return form_bytes(data, HEADER_BYTES + (data[0] ? size : 2 * size), arena);
}

/* ---- text ---- */

struct reader {
    const char *at, *end;
};

static bool take(struct reader *r, char sign)
{
    r->at = form_skip_spaces(r->at, r->end);
    bool is_found = r->at < r->end && *r->at == sign;
    r->at += is_found;
    return is_found;
}

static int refuse(struct err *err)
{
    return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid input syntax for cube");
}

static int read_list(struct reader *r, double *corner, uint32_t *count, struct err *err)
{
    do {
        if (*count == CUBE_DIMENSIONS_MAX) {
            refuse(err);
            return err_detail(err, "A cube cannot have more than %d dimensions.",
                              CUBE_DIMENSIONS_MAX);
        }
        /* The scan stops at "x", because a cube has no hexadecimal numbers. */
        const char *start = r->at;
        while (r->at < r->end && !strchr(",()xX", *r->at) && !compute_byte((size_t)(r->at - start)))
            r->at++;
        int rc = scalar_float8_in(start, (size_t)(r->at - start), &corner[(*count)++], err);
        if (rc)
            return rc == ERR_INVALID_TEXT_REPRESENTATION ? refuse(err) : rc;
    } while (take(r, ','));
    return 0;
}

static int read_corner(struct reader *r, double *corner, uint32_t *count, struct err *err)
{
    if (!take(r, '('))
        return refuse(err);
    if (take(r, ')'))
        return 0;
    if (read_list(r, corner, count, err))
        return err->code;
    return take(r, ')') ? 0 : refuse(err);
}

static int cube_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct reader r = {in->text, in->text + in->len};
    struct cube c = {0};
    uint32_t second_count = 0;
    bool has_brackets = take(&r, '[');
    if ((r.at < r.end && *r.at != '(' && !has_brackets) ? read_list(&r, c.first, &c.count, err)
                                                        : read_corner(&r, c.first, &c.count, err))
        return err->code;
    c.is_point = !take(&r, ',');
    if (!c.is_point && read_corner(&r, c.second, &second_count, err))
        return err->code;
    if ((has_brackets && (c.is_point || !take(&r, ']'))) || form_skip_spaces(r.at, r.end) != r.end)
        return refuse(err);
    if (!c.is_point && second_count != c.count) {
        refuse(err);
        return err_detail(err, "The corners have %u and %u dimensions.", c.count, second_count);
    }
    *out = cube_store(&c, in->arena);
    return 0;
}

static int cube_out(const struct type_env *env, uint32_t type, const struct datum *value,
                    struct buf *out, struct err *err)
{
    struct cube c = cube_load(&value->u.bytes);
    for (int corner = 0; corner < 2 - c.is_point; corner++) {
        buf_put_text(out, corner ? ",(" : "(");
        for (uint32_t i = 0; i < c.count; i++) {
            buf_put_text(out, i ? ", " : "");
            scalar_put_float8(out, corner ? c.second[i] : c.first[i], env->float_digits_less);
        }
        buf_put_u8(out, ')');
    }
    return compute_check(4 * c.count, err);
}

/* ---- binary format: the count, whose highest bit marks a point, and then the corners ---- */

static int cube_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                     struct err *err)
{
    uint32_t header = buf_take_be32(r);
    struct cube c = {header & INT32_MAX, header >> WIRE_POINT_SHIFT};
    if (c.count > CUBE_DIMENSIONS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "cube dimension is too large");
    for (uint32_t i = 0; i < (c.is_point ? c.count : 2 * c.count); i++) {
        uint64_t bits = buf_take_be64(r);
        memcpy(i < c.count ? &c.first[i] : &c.second[i - c.count], &bits, sizeof bits);
    }
    *out = cube_store(&c, in->arena);
    return 0;
}

static int cube_send(const struct type_env *env, uint32_t type, const struct datum *value,
                     struct buf *out, struct err *err)
{
    struct cube c = cube_load(&value->u.bytes);
    buf_put_be32(out, (uint32_t)c.is_point << WIRE_POINT_SHIFT | c.count);
    for (size_t at = HEADER_BYTES; at + sizeof(double) <= value->u.bytes.len; at += sizeof(double))
        buf_put_be64(out, load_le64(view_data(&value->u.bytes) + at));
    return 0;
}

/* ---- order ---- */

/* Cubes sort by their lower bounds, their upper bounds and their number of dimensions. A missing
 * coordinate counts as 0, so the key leaves out all zeros. The byte before each other coordinate
 * gives its sign and dimension, and is farther from END for an earlier dimension. */
static void cube_key(const struct bytes_view *v, struct buf *out)
{
    enum { END = 128 };
    struct cube c = cube_load(v);
    for (int is_upper = 0; is_upper < 2; is_upper++) {
        for (uint32_t i = 0; i < c.count; i++) {
            double bound = is_upper ? cube_high(&c, i) : cube_low(&c, i);
            if (bound == 0)
                continue;
            buf_put_u8(out, (uint8_t)(bound < 0 ? i + 1 : UINT8_MAX - 1 - i));
            buf_put_be64(out, float_rank(bound));
        }
        buf_put_u8(out, END);
    }
    buf_put_u8(out, (uint8_t)c.count);
}

const struct type_module cube_form = {
    .in = cube_in, .out = cube_out, .recv = cube_recv, .send = cube_send, .key_append = cube_key};
