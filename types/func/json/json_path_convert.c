/* json_path_convert.c: the jsonpath methods that convert to a number, a boolean or a string. */
#include <stdckdint.h>

#include "base/runtime/compute.h"
#include "types/func/json/json_path.h"
#include "types/type/numeric/numeric.h"
#include "types/type/scalar/scalar_io.h"

enum { DECIMAL_DIGITS_MAX = 1000 };

struct conversion {
    struct path_search *s;
    const struct path_node *node;
    const char *method;
    bool is_number;
    const char *text; /* The item's text, without the quotes of a string. */
    size_t len;
};

static bool round_to_integer(struct path_search *s, struct jsonb number, int64_t *out)
{
    struct datum value = jsonb_scalar(number);
    struct numeric exact, whole;
    numeric_open(&value, s->arena, &exact);
    numeric_round(&exact, 0, s->arena, &whole);
    return numeric_to_i64(&whole, out);
}

bool path_read_argument(struct path_search *s, const struct path_node *argument, int32_t *out)
{
    int64_t value;
    return round_to_integer(s, argument->value, &value) && !ckd_add(out, value, 0);
}

static int refuse_value(const struct conversion *c, const char *type)
{
    if (compute_check(0, c->s->err))
        return c->s->err->code;
    return err_set(c->s->err, ERR_NON_NUMERIC_SQL_JSON_ITEM,
                   "argument \"%.*s\" of jsonpath item method .%s() is invalid for type %s",
                   err_shown(c->len), c->text, c->method, type);
}

static int set_item(struct path_item *item, struct jsonb_value value)
{
    *item = (struct path_item){{value.at, value.len}};
    return 0;
}

static int convert_to_integer(const struct conversion *c, struct path_item *item)
{
    struct datum whole = {.kind = PHYS_INT64, .dec_scale = 0};
    bool is_valid = c->is_number ? round_to_integer(c->s, item->value, &whole.u.i64)
                                 : !scalar_int_in(c->text, c->len, INT64_MIN, INT64_MAX, c->method,
                                                  &whole.u.i64, c->s->err);
    if (!is_valid || (c->node->kind == PATH_TO_INTEGER && whole.u.i64 != (int32_t)whole.u.i64))
        return refuse_value(c, c->method);
    return set_item(item, jsonb_value_number(&whole, c->s->arena));
}

static int read_limit(const struct conversion *c, const struct path_node *argument,
                      const char *name, int32_t min, int32_t *out)
{
    if (!path_read_argument(c->s, argument, out))
        return err_set(c->s->err, ERR_NON_NUMERIC_SQL_JSON_ITEM,
                       "%s of jsonpath item method .decimal() is out of range for type integer",
                       name);
    if (*out < min || *out > DECIMAL_DIGITS_MAX)
        return err_set(c->s->err, ERR_INVALID_PARAMETER_VALUE,
                       "NUMERIC %s %d must be between %d and %d", name, *out, min,
                       DECIMAL_DIGITS_MAX);
    return 0;
}

static int convert_to_numeric(const struct conversion *c, struct path_item *item)
{
    struct path_search *s = c->s;
    struct datum value;
    struct numeric number;
    int32_t precision = 0, scale = 0;
    if (numeric_in(c->text, c->len, -1, s->arena, &value, s->err))
        return refuse_value(c, "numeric");
    numeric_open(&value, s->arena, &number);
    if (number.kind != NUMERIC_FINITE)
        return err_set(s->err, ERR_NON_NUMERIC_SQL_JSON_ITEM,
                       "NaN or Infinity is not allowed for jsonpath item method .%s()", c->method);
    if ((c->node->left && read_limit(c, c->node->left, "precision", 1, &precision)) ||
        (c->node->right && read_limit(c, c->node->right, "scale", -DECIMAL_DIGITS_MAX, &scale)))
        return s->err->code;
    if (precision &&
        numeric_apply_typmod(&number, numeric_typmod(precision, scale), s->arena, s->err))
        return refuse_value(c, "numeric");
    value = numeric_close_num(&number, s->arena);
    return set_item(item, jsonb_value_number(&value, s->arena));
}

static int convert_to_boolean(const struct conversion *c, struct path_item *item)
{
    static const uint8_t truths[] = {JSON_FALSE, JSON_TRUE};
    int64_t number = 0;
    bool is_true = false;
    int rc = c->is_number ? scalar_int_in(c->text, c->len, INT32_MIN, INT32_MAX, "integer", &number,
                                          c->s->err)
                          : scalar_bool_in(c->text, c->len, &is_true, c->s->err);
    /* Unlike a cast, the method accepts no spaces around the word. */
    if (rc || scalar_is_space(c->text[0]) || scalar_is_space(c->text[c->len - 1]))
        return refuse_value(c, "boolean");
    *item = (struct path_item){{&truths[is_true || number], 1}};
    return 0;
}

static int check_kind(const struct conversion *c, const struct path_item *item)
{
    enum json_event kind = jsonb_kind(item->value);
    bool takes_time = c->node->kind == PATH_TO_STRING;
    bool takes_boolean = takes_time || c->node->kind == PATH_TO_BOOLEAN;
    if (kind == JSON_NUMBER || (kind == JSON_STRING && (takes_time || !item->time_type)) ||
        (takes_boolean && (kind == JSON_TRUE || kind == JSON_FALSE)))
        return 0;
    return err_set(c->s->err, ERR_NON_NUMERIC_SQL_JSON_ITEM,
                   "jsonpath item method .%s() can only be applied to a %s value", c->method,
                   takes_time      ? "boolean, string, numeric, or datetime"
                   : takes_boolean ? "boolean, string, or numeric"
                                   : "string or numeric");
}

static int convert_text(const struct conversion *c, struct path_item *item)
{
    switch (c->node->kind) {
    case PATH_TO_STRING:
        return set_item(item, jsonb_value_string(c->text, c->len, c->s->arena));
    case PATH_TO_BOOLEAN:
        return convert_to_boolean(c, item);
    case PATH_TO_BIGINT:
    case PATH_TO_INTEGER:
        return convert_to_integer(c, item);
    default:
        return convert_to_numeric(c, item);
    }
}

int path_convert(struct path_search *s, const struct path_node *node, struct path_item *item)
{
    enum json_event kind = jsonb_kind(item->value);
    struct conversion c = {s,
                           node,
                           path_kinds[node->kind].text,
                           kind == JSON_NUMBER,
                           (const char *)item->value.at + 1,
                           item->value.len - 1};
    struct buf printed = {0};
    int rc = check_kind(&c, item);
    if (!rc && kind != JSON_STRING) {
        rc = jsonb_out(item->value, false, &printed, s->err);
        c.text = buf_text(&printed);
        c.len = printed.len;
    }
    if (!rc)
        rc = type_check_room(s->arena, c.len, s->err);
    if (!rc)
        rc = convert_text(&c, item);
    buf_done(&printed);
    return rc;
}
