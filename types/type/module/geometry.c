/* Text and binary input and output for the geometric types. */
#include "types/type/module/geometry.h"

#include <math.h>

#include "base/runtime/compute.h"
#include "types/type/scalar/scalar_io.h"

void shape_put_box(struct point a, struct point b, struct buf *out)
{
    const double corners[] = {
        a.x < b.x || isnan(b.x) ? b.x : a.x, a.y < b.y || isnan(b.y) ? b.y : a.y,
        a.x < b.x || isnan(b.x) ? a.x : b.x, a.y < b.y || isnan(b.y) ? a.y : b.y};
    buf_put(out, corners, sizeof corners);
}

static bool is_near(double a, double b)
{
    return a == b || fabs(a - b) <= SHAPE_EPSILON;
}

int shape_put_line(struct point a, struct point b, struct buf *out, struct err *err)
{
    if (is_near(a.x, b.x) && is_near(a.y, b.y))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "invalid line specification: must be two distinct points");
    double slope = is_near(a.y, b.y) ? 0 : (a.y - b.y) / (a.x - b.x);
    double height = slope == 0 ? a.y : a.y - slope * a.x;
    const double upright[] = {-1, 0, a.x}, sloping[] = {slope, -1, height + 0.0};
    buf_put(out, is_near(a.x, b.x) || isinf(slope) ? upright : sloping, sizeof upright);
    return 0;
}

/* Validates the parsed numbers, converts them to a value of the input type and frees the buffer.
 * Clears *fits if they do not form a valid value. */
static int finish(const struct type_module_input *in, struct buf *numbers, bool as_points,
                  bool *fits, struct datum *out, struct err *err)
{
    struct shape s = {in->type, numbers->data, numbers->len / sizeof(double)};
    bool is_list = in->type == TYPE_PATH || in->type == TYPE_POLYGON;
    size_t wanted = in->type == TYPE_POINT                                             ? 2
                    : in->type == TYPE_CIRCLE || (in->type == TYPE_LINE && !as_points) ? 3
                                                                                       : 4;
    *fits = *fits && (is_list ? s.n_numbers >= 2 && s.n_numbers % 2 == (in->type == TYPE_PATH)
                              : s.n_numbers == wanted);
    *fits = *fits && !(in->type == TYPE_CIRCLE && shape_last(&s) < 0);
    int rc = 0;
    if (*fits && wanted == 4 && !is_list && in->type != TYPE_LSEG) {
        struct point a = shape_point(&s, 0), b = shape_point(&s, 1);
        buf_reset(numbers);
        if (in->type == TYPE_BOX)
            shape_put_box(a, b, numbers);
        else
            rc = shape_put_line(a, b, numbers, err);
    } else if (*fits && in->type == TYPE_LINE && is_near(shape_number(&s, 0), 0) &&
               is_near(shape_number(&s, 1), 0)) {
        rc = err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                     "invalid line specification: A and B cannot both be zero");
    }
    return form_finish(rc, numbers, in->arena, out, err);
}

/* ---- text ------------------------------------------------------------------------------------ */

struct reading {
    const char *p, *end;
    struct buf numbers;
    bool fits;
};

static bool take(struct reading *r, char sign)
{
    r->p = form_skip_spaces(r->p, r->end);
    bool found = r->p < r->end && *r->p == sign;
    r->p += found;
    return found;
}

static int read_number(struct reading *r, struct err *err)
{
    const char *start = r->p;
    double number = 0;
    while (r->p < r->end && !strchr(",()[]<>{}", *r->p) && !compute_byte((size_t)(r->p - start)))
        r->p++;
    int rc = scalar_float8_in(start, (size_t)(r->p - start), &number, err);
    buf_put(&r->numbers, &number, sizeof number);
    r->fits &= rc != ERR_INVALID_TEXT_REPRESENTATION;
    return r->fits ? rc : 0;
}

/* Parses a comma-separated list of numbers. A pair of numbers may be enclosed in parentheses, and
 * the comma before such a pair is optional. */
static int read_list(struct reading *r, const struct arena *arena, struct err *err)
{
    int rc;
    do {
        bool is_pair = take(r, '(');
        r->fits &= !is_pair || r->numbers.len % sizeof(struct point) == 0;
        rc = read_number(r, err);
        if (!rc && is_pair) {
            r->fits &= take(r, ',');
            rc = read_number(r, err);
            r->fits &= take(r, ')');
        }
    } while (!rc && r->fits && !(rc = type_check_room(arena, r->numbers.len, err)) &&
             (take(r, ',') || (r->p < r->end && *r->p == '(')));
    return rc;
}

/* Consumes the bracket that encloses the whole value and returns the matching closing bracket, or 0
 * if there is none. */
static char take_opening(struct reading *r, uint32_t type)
{
    bool may_be_open = type == TYPE_LSEG || type == TYPE_PATH || type == TYPE_LINE;
    if (may_be_open && take(r, '['))
        return ']';
    if (type == TYPE_LINE && take(r, '{'))
        return '}';
    if (type == TYPE_CIRCLE && take(r, '<'))
        return '>';
    const char *start = r->p;
    if (type != TYPE_POINT && take(r, '(')) {
        const char *inner = r->p, *close = memchr(inner, ')', (size_t)(r->end - inner));
        bool encloses = take(r, '(') || (close && !memchr(close, ',', (size_t)(r->end - close)));
        r->p = encloses ? inner : start;
        return encloses ? ')' : 0;
    }
    return 0;
}

static int shape_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct reading r = {in->text, in->text + in->len, compute_buf(), true};
    char closing = take_opening(&r, in->type);
    int rc = read_list(&r, in->arena, err);
    r.fits &= (!closing || take(&r, closing)) && !take(&r, ' ') && r.p == r.end;
    if (in->type == TYPE_PATH)
        buf_put(&r.numbers, &(double){closing != ']'}, sizeof(double));
    if (rc)
        buf_done(&r.numbers);
    else
        rc = finish(in, &r.numbers, closing != '}', &r.fits, out, err);
    return rc || r.fits ? rc : form_bad_syntax(in, type_info(in->type)->name, err);
}

static int shape_out(const struct type_env *env, uint32_t type, const struct datum *value,
                     struct buf *out, struct err *err)
{
    struct shape s = shape_of(type, &value->u.bytes);
    const char *brackets = type == TYPE_POINT || type == TYPE_BOX                        ? ""
                           : type == TYPE_LINE                                           ? "{}"
                           : type == TYPE_CIRCLE                                         ? "<>"
                           : type == TYPE_LSEG || (type == TYPE_PATH && !shape_last(&s)) ? "[]"
                                                                                         : "()";
    buf_put(out, brackets, *brackets != 0);
    for (size_t i = 0; i < s.n_numbers - (type == TYPE_PATH) && !compute_over(2); i++) {
        bool in_pair = type != TYPE_LINE && i / 2 < shape_points(&s);
        buf_put(out, ",", i > 0);
        buf_put(out, "(", in_pair && i % 2 == 0);
        scalar_put_float8(out, shape_number(&s, i), env->float_digits_less);
        buf_put(out, ")", in_pair && i % 2);
    }
    buf_put(out, brackets + 1, *brackets != 0);
    return 0;
}

/* ---- binary format: closed flag (path), point count (path, polygon), then the numbers ---- */

static int shape_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                      struct err *err)
{
    bool is_list = in->type == TYPE_PATH || in->type == TYPE_POLYGON;
    double closed = in->type == TYPE_PATH && buf_take_u8(r);
    size_t n = is_list ? 2 * (size_t)buf_take_be32(r) : in->len / sizeof(double);
    struct buf numbers = compute_buf();
    for (size_t i = 0; i < n && !r->bad && !compute_byte(i); i++)
        buf_put_le64(&numbers, buf_take_be64(r));
    buf_put(&numbers, &closed, in->type == TYPE_PATH ? sizeof closed : 0);
    bool fits = true;
    int rc = finish(in, &numbers, false, &fits, out, err);
    return rc || fits ? rc
                      : err_set(err, ERR_INVALID_BINARY_REPRESENTATION,
                                "invalid external \"%s\" value", type_info(in->type)->name);
}

static int shape_send(const struct type_env *env, uint32_t type, const struct datum *value,
                      struct buf *out, struct err *err)
{
    struct shape s = shape_of(type, &value->u.bytes);
    if (type == TYPE_PATH)
        buf_put_u8(out, shape_last(&s) != 0);
    if (type == TYPE_PATH || type == TYPE_POLYGON)
        buf_put_be32(out, (uint32_t)shape_points(&s));
    for (size_t i = 0; i < s.n_numbers - (type == TYPE_PATH) && !compute_byte(i); i++)
        buf_put_be64(out, load_le64(s.numbers + i * sizeof(double)));
    return 0;
}

const struct type_module shape_form = {
    .in = shape_in, .out = shape_out, .recv = shape_recv, .send = shape_send};
