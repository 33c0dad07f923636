/* plan_pin.c: converts between pinned plans and their catalog objects. */
#include "server/query/learn/plan_pin.h"

#include <inttypes.h>
#include <stdio.h>

#include "planner/cost/plan_memory_codec.h"

struct pin_name {
    char text[24];
};

static struct pin_name make_name(uint64_t query_id)
{
    struct pin_name name;
    (void)snprintf(name.text, sizeof name.text, "%" PRId64, (int64_t)query_id);
    return name;
}

bool plan_pin_exists(const struct catalog_view *view)
{
    uint64_t at = 0;
    return catalog_next_of(view->catalog, CLASS_PLAN_PIN, &at) != NULL;
}

const struct cat_object *plan_pin_find(const struct catalog_view *view, uint64_t query_id)
{
    struct pin_name name = make_name(query_id);
    return catalog_view_named(view, CLASS_PLAN_PIN, 0, name.text);
}

struct cat_object *plan_pin_create(uint32_t oid, const struct plan_memory *pin)
{
    struct pin_name name = make_name(pin->query_id);
    struct cat_object *object = cat_object_create(CLASS_PLAN_PIN, oid, pin->db_oid, name.text);
    struct buf bytes = {0}, hex = {0};
    plan_memory_encode(pin, &bytes);
    for (size_t i = 0; i < bytes.len; i++)
        buf_printf(&hex, "%02x", bytes.data[i]);
    object->n_settings = 1;
    object->settings = arena_new(object->arena, struct cat_setting);
    *object->settings =
        (struct cat_setting){0, "plan", arena_strdup(object->arena, buf_text(&hex))};
    buf_done(&bytes);
    buf_done(&hex);
    return object;
}

static int read_digit(char digit)
{
    return digit <= '9' ? digit - '0' : digit - 'a' + 10;
}

bool plan_pin_decode(const struct cat_object *object, struct plan_memory *out)
{
    if (!object || !object->n_settings)
        return false;
    const char *hex = object->settings->value;
    uint8_t bytes[sizeof *out];
    size_t size = strspn(hex, "0123456789abcdef") / 2;
    if (hex[2 * size] || size > sizeof bytes)
        return false;
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)(16 * read_digit(hex[2 * i]) + read_digit(hex[2 * i + 1]));
    return plan_memory_decode(bytes, size, out);
}
