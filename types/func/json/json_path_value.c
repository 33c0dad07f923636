/* json_path_value.c: jsonpath operations on individual items, namely arithmetic, methods and
 * comparisons. */
#include <math.h>

#include "base/runtime/compute.h"
#include "types/func/json/json_path.h"
#include "types/type/collator_tag.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/numeric.h"
#include "types/type/scalar/scalar_io.h"

int path_items_add(struct path_search *s, struct path_items *list, struct path_item item)
{
    if (list->n == list->cap) {
        size_t cap = list->cap ? 4 * list->cap : 1;
        int rc = type_check_room(s->arena, cap * sizeof item, s->err);
        if (rc)
            return rc;
        struct path_item *at = arena_alloc(s->arena, cap * sizeof item);
        if (list->n)
            compute_copy(at, list->at, list->n * sizeof item);
        *list = (struct path_items){at, list->n, cap};
    }
    list->at[list->n++] = item;
    return list->n % 64 ? 0 : type_check_room(s->arena, 0, s->err);
}

static int add_made(struct path_search *s, struct path_items *out, struct jsonb_value v,
                    uint32_t time_type)
{
    return path_items_add(s, out, (struct path_item){{v.at, v.len}, time_type});
}

static int add_number(struct path_search *s, struct path_items *out, const struct numeric *n)
{
    struct datum d = numeric_close_num(n, s->arena);
    return add_made(s, out, jsonb_value_number(&d, s->arena), 0);
}

int path_items_add_int(struct path_search *s, struct path_items *list, int64_t n)
{
    struct numeric number = numeric_of_i128(n, 0, s->arena);
    return add_number(s, list, &number);
}

static bool open_number(struct path_search *s, struct path_item item, struct numeric *out)
{
    if (jsonb_kind(item.value) != JSON_NUMBER)
        return false;
    struct datum d = jsonb_scalar(item.value);
    numeric_open(&d, s->arena, out);
    return true;
}

/* Returns the characters of a jsonb string, which follow its one-byte header. */
static struct jsonb characters(struct path_item item)
{
    return (struct jsonb){item.value.at + 1, item.value.len - 1};
}

static bool is_string(struct path_item item)
{
    return jsonb_kind(item.value) == JSON_STRING && !item.time_type;
}

/* ---- arithmetic ------------------------------------------------------------------------------ */

static int put_signs(struct path_search *s, enum path_kind kind, const struct path_items *items,
                     struct path_items *out)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < items->n; i++) {
        struct numeric n;
        if (!open_number(s, items->at[i], &n))
            return err_set(s->err, ERR_SQL_JSON_NUMBER_NOT_FOUND,
                           "operand of unary jsonpath operator %s is not a numeric value",
                           path_kinds[kind].text);
        n.neg ^= kind == PATH_MINUS && !numeric_is_zero(&n);
        if (kind == PATH_MINUS && n.kind >= NUMERIC_INF)
            n.kind = n.kind == NUMERIC_INF ? NUMERIC_NEG_INF : NUMERIC_INF;
        rc = add_number(s, out, &n);
    }
    return rc;
}

int path_compute(struct path_search *s, enum path_kind kind, const struct path_items *left,
                 const struct path_items *right, struct path_items *out)
{
    if (!right)
        return put_signs(s, kind, left, out);
    struct numeric a, b, result;
    bool has_left = left->n == 1 && open_number(s, *left->at, &a);
    if (!has_left || right->n != 1 || !open_number(s, *right->at, &b))
        return err_set(s->err, ERR_SINGLETON_SQL_JSON_ITEM_REQUIRED,
                       "%s operand of jsonpath operator %s is not a single numeric value",
                       has_left ? "right" : "left", path_kinds[kind].text);
    int rc = kind == PATH_MULTIPLY ? numeric_mul(&a, &b, s->arena, &result, s->err)
             : kind == PATH_DIVIDE ? numeric_div(&a, &b, s->arena, &result, s->err)
             : kind == PATH_MODULO
                 ? numeric_mod(&a, &b, s->arena, &result, s->err)
                 : numeric_add(&a, &b, kind == PATH_SUBTRACT, s->arena, &result, s->err);
    return rc ? rc : add_number(s, out, &result);
}

/* ---- dates and times ------------------------------------------------------------------------- */

static bool has_zone(uint32_t type)
{
    return type == TYPE_TIMETZ || type == TYPE_TIMESTAMPTZ;
}

static bool is_clock(uint32_t type)
{
    return type == TYPE_TIME || type == TYPE_TIMETZ;
}

/* Compares two .datetime() items after converting both to their common type. */
static int compare_times(struct path_search *s, struct path_item a, struct path_item b, int *out)
{
    bool zoned = has_zone(a.time_type) || has_zone(b.time_type);
    uint32_t type = is_clock(a.time_type) ? zoned ? TYPE_TIMETZ : TYPE_TIME
                    : zoned               ? TYPE_TIMESTAMPTZ
                                          : TYPE_TIMESTAMP;
    if (has_zone(a.time_type) != has_zone(b.time_type) &&
        path_check_zone_use(s, has_zone(a.time_type) ? b.time_type : a.time_type, type))
        return s->err->code;
    if (a.time_type == b.time_type)
        type = a.time_type;
    const struct jsonb texts[] = {characters(a), characters(b)};
    struct datum values[2];
    for (int i = 0; i < 2; i++) {
        int rc = type_in(s->env, type, -1, (const char *)texts[i].at, texts[i].len, s->arena,
                         &values[i], s->err);
        if (rc && (i ? b : a).time_type != TYPE_DATE)
            return rc;
        if (rc) { /* The date is later than every timestamp. */
            err_clear(s->err);
            values[i] = datum_i64(DATETIME_INFINITY);
        }
    }
    *out = type_compare(type, &values[0], &values[1]);
    return 0;
}

/* ---- methods --------------------------------------------------------------------------------- */

static int call_double(struct path_search *s, struct path_item item, struct path_items *out)
{
    struct numeric n;
    double value = 0;
    if (open_number(s, item, &n))
        return isfinite(numeric_to_f64(&n))
                   ? path_items_add(s, out, item)
                   : err_set(s->err, ERR_NON_NUMERIC_SQL_JSON_ITEM,
                             "numeric argument of jsonpath item method .double() is out of range "
                             "for type double precision");
    if (!is_string(item))
        return err_set(
            s->err, ERR_NON_NUMERIC_SQL_JSON_ITEM,
            "jsonpath item method .double() can only be applied to a string or numeric value");
    struct jsonb text = characters(item);
    if (scalar_float8_in((const char *)text.at, text.len, &value, s->err) || !isfinite(value))
        return err_set(s->err, ERR_NON_NUMERIC_SQL_JSON_ITEM,
                       "string argument of jsonpath item method .double() is not a valid "
                       "representation of a double precision number");
    numeric_of_f64(value, 15, s->arena, &n);
    return add_number(s, out, &n);
}

/* Implements the .keyvalue() method. The "id" member identifies the object by its byte offset from
 * the start of the document. */
static int call_keyvalue(struct path_search *s, struct jsonb object, struct path_items *out)
{
    if (jsonb_kind(object) != JSON_OBJECT)
        return err_set(s->err, ERR_SQL_JSON_OBJECT_NOT_FOUND,
                       "jsonpath item method .keyvalue() can only be applied to an object");
    uintptr_t offset = (uintptr_t)object.at - (uintptr_t)s->root.at;
    struct datum id = {.kind = PHYS_INT64, .dec_scale = 0};
    id.u.i64 = offset < s->root.len ? (int64_t)offset : 10000000000 + (int64_t)out->n;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < jsonb_count(object); i++) {
        struct jsonb key = jsonb_key(object, i);
        struct jsonb_value pair,
            members[] = {jsonb_value_key((struct jsonb){(const uint8_t *)"id", 2}),
                         jsonb_value_number(&id, s->arena),
                         jsonb_value_key((struct jsonb){(const uint8_t *)"key", 3}),
                         jsonb_value_string(key.at, key.len, s->arena),
                         jsonb_value_key((struct jsonb){(const uint8_t *)"value", 5}),
                         jsonb_value_of(jsonb_item(object, i))};
        if ((rc = jsonb_value_container(JSON_OBJECT, members, 3, &pair, s->err)) ||
            (rc = type_check_room(s->arena, pair.len, s->err)))
            break;
        struct datum made = jsonb_write(&pair, s->arena);
        const struct bytes_view *kept = arena_memdup(s->arena, &made.u.bytes, sizeof *kept);
        rc = path_items_add(s, out, (struct path_item){jsonb_of(kept)});
    }
    return rc;
}

static int call_size(struct path_search *s, struct jsonb value, struct path_items *out)
{
    if (jsonb_kind(value) == JSON_ARRAY || !s->path->strict)
        return path_items_add_int(s, out, jsonb_kind(value) == JSON_ARRAY ? jsonb_count(value) : 1);
    return s->lenient ? 0
                      : err_set(s->err, ERR_SQL_JSON_ARRAY_NOT_FOUND,
                                "jsonpath item method .size() can only be applied to an array");
}

int path_call_method(struct path_search *s, const struct path_node *node, struct path_item item,
                     struct path_items *out)
{
    switch (node->kind) {
    case PATH_TYPE: {
        const char *name = item.time_type ? type_name(item.time_type, s->arena)
                                          : json_event_name(jsonb_kind(item.value));
        return add_made(s, out, jsonb_value_string(name, strlen(name), s->arena), 0);
    }
    case PATH_SIZE:
        return call_size(s, item.value, out);
    case PATH_DOUBLE:
        return call_double(s, item, out);
    case PATH_DATETIME:
    case PATH_TO_DATE ... PATH_TO_TIMESTAMP_TZ:
        return path_convert_time(s, node, &item) ? s->err->code : path_items_add(s, out, item);
    case PATH_TO_BIGINT ... PATH_TO_STRING:
        return path_convert(s, node, &item) ? s->err->code : path_items_add(s, out, item);
    case PATH_KEYVALUE:
        return call_keyvalue(s, item.value, out);
    default:
        break;
    }
    struct numeric n;
    if (!open_number(s, item, &n))
        return err_set(s->err, ERR_NON_NUMERIC_SQL_JSON_ITEM,
                       "jsonpath item method .%s() can only be applied to a numeric value",
                       path_kinds[node->kind].text);
    struct numeric result = n;
    if (node->kind == PATH_ABS && n.kind == NUMERIC_NEG_INF)
        result.kind = NUMERIC_INF;
    result.neg = false;
    if (node->kind != PATH_ABS)
        (node->kind == PATH_FLOOR ? numeric_floor : numeric_ceil)(&n, s->arena, &result);
    return add_number(s, out, &result);
}

/* ---- comparisons and other predicates ---- */

static bool has_flag(const struct path_node *node, char letter)
{
    const char *const known = PATH_REGEX_FLAGS;
    return node->flags >> (strchr(known, letter) - known) & 1;
}

static int match_regex(struct path_search *s, const struct path_node *node, struct jsonb text,
                       bool *found)
{
    struct regex **re = &s->regexes[node->number];
    uint32_t flags = has_flag(node, 'q')
                         ? REGEX_LITERAL
                         : REGEX_ARE | (has_flag(node, 's') ? 0 : REGEX_LINE_STOPS) |
                               (has_flag(node, 'm') ? REGEX_LINE_EDGES : 0);
    int rc = 0;
    if (!*re) {
        struct buf pattern = {0};
        if (s->path->letters)
            collator_tag_put(&pattern, s->path->letters);
        buf_put(&pattern, node->text, node->len);
        rc = regex_open((const uint8_t *)buf_text(&pattern), pattern.len,
                        flags | (has_flag(node, 'i') ? REGEX_ICASE : 0), s->arena->account, re,
                        s->err);
        buf_done(&pattern);
    }
    return rc ? rc : regex_find(*re, text.at, text.len, 0, NULL, 0, found, s->err);
}

/* Compares two scalar items. Sets *comparable to false if their types cannot be compared. */
static int compare_items(struct path_search *s, struct path_item a, struct path_item b,
                         bool *comparable, int *out)
{
    enum json_event x = jsonb_kind(a.value), y = jsonb_kind(b.value);
    bool booleans = (x == JSON_TRUE || x == JSON_FALSE) && (y == JSON_TRUE || y == JSON_FALSE);
    *comparable = (x == y || booleans) && x < JSON_ARRAY && !a.time_type == !b.time_type &&
                  is_clock(a.time_type) == is_clock(b.time_type);
    *out = (int)x - (int)y;
    if (!*comparable || x < JSON_NUMBER)
        return 0;
    if (a.time_type)
        return compare_times(s, a, b, out);
    struct datum left = jsonb_scalar(a.value), right = jsonb_scalar(b.value);
    *out = type_compare(x == JSON_NUMBER ? TYPE_NUMERIC : TYPE_TEXT, &left, &right);
    return 0;
}

int path_test(struct path_search *s, const struct path_node *node, struct path_item a,
              struct path_item b, enum path_truth *out)
{
    enum path_kind kind = node->kind;
    bool known = is_string(a) && is_string(b), holds = false;
    int cmp = 0, rc = compute_check(COMPUTE_BYTES(a.value.len), s->err);
    if (rc)
        return rc;
    if (kind == PATH_LIKE_REGEX) {
        rc = known ? match_regex(s, node, characters(a), &holds) : 0;
    } else if (kind == PATH_STARTS_WITH) {
        holds = a.value.len >= b.value.len && memcmp(a.value.at, b.value.at, b.value.len) == 0;
    } else if ((jsonb_kind(a.value) == JSON_NULL) != (jsonb_kind(b.value) == JSON_NULL)) {
        known = true;
        holds = kind == PATH_NOT_EQUAL;
    } else {
        rc = compare_items(s, a, b, &known, &cmp);
        holds = cmp == 0
                    ? kind == PATH_EQUAL || kind == PATH_LESS_EQUAL || kind == PATH_GREATER_EQUAL
                : cmp < 0
                    ? kind == PATH_NOT_EQUAL || kind == PATH_LESS || kind == PATH_LESS_EQUAL
                    : kind == PATH_NOT_EQUAL || kind == PATH_GREATER || kind == PATH_GREATER_EQUAL;
    }
    *out = known ? (enum path_truth)holds : PATH_UNKNOWN;
    return rc;
}
