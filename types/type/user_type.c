/* Type information for user-defined types, and enum input and output. */
#include "types/type/user_type.h"

#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "types/stored/stored_name.h"
#include "types/type/extension.h"

static const struct type_info enum_info = {.oid = TYPE_ANYENUM,
                                           .name = "anyenum",
                                           .len = 4,
                                           .byval = true,
                                           .kind = 'e',
                                           .category = 'E',
                                           .delim = ',',
                                           .array = TYPE_ANYARRAY,
                                           .in = 3506,
                                           .out = 3507,
                                           .recv = 3532,
                                           .send = 3533,
                                           .align = 'i',
                                           .storage = 'p',
                                           .phys = PHYS_INT64,
                                           .flags =
                                               TYPE_PHYS_EQUAL | TYPE_PHYS_ORDER | TYPE_ORDERED};

static const struct type_info row_info = {.oid = TYPE_RECORD,
                                          .name = "record",
                                          .len = -1,
                                          .kind = 'c',
                                          .category = 'C',
                                          .delim = ',',
                                          .array = TYPE_RECORD_ARRAY,
                                          .in = 2290,
                                          .out = 2291,
                                          .recv = 2402,
                                          .send = 2403,
                                          .align = 'd',
                                          .storage = 'x',
                                          .phys = PHYS_BYTES,
                                          .flags = TYPE_ORDERED};

static const struct type_info array_info = {.oid = TYPE_ANYARRAY,
                                            .name = "anyarray",
                                            .len = -1,
                                            .kind = 'b',
                                            .category = 'A',
                                            .delim = ',',
                                            .elem = TYPE_ANYELEMENT,
                                            .in = 750,
                                            .out = 751,
                                            .recv = 2400,
                                            .send = 2401,
                                            .analyze = 3816,
                                            .subscript = 6179,
                                            .align = 'i',
                                            .storage = 'x',
                                            .phys = PHYS_BYTES,
                                            .flags = TYPE_ORDERED};

#define RANGE_INFO(oid_, name_, kind_, in_)                                                        \
    {.oid = oid_,                                                                                  \
     .name = name_,                                                                                \
     .len = -1,                                                                                    \
     .kind = kind_,                                                                                \
     .category = 'R',                                                                              \
     .delim = ',',                                                                                 \
     .array = TYPE_ANYARRAY,                                                                       \
     .in = in_,                                                                                    \
     .out = (in_) + 1,                                                                             \
     .recv = (in_) + 2,                                                                            \
     .send = (in_) + 3,                                                                            \
     .align = 'd',                                                                                 \
     .storage = 'x',                                                                               \
     .phys = PHYS_BYTES,                                                                           \
     .flags = TYPE_ORDERED}
static const struct type_info range_infos[] = {
    RANGE_INFO(TYPE_ANYRANGE, "anyrange", 'r', 3834),
    RANGE_INFO(TYPE_ANYMULTIRANGE, "anymultirange", 'm', 4231)};
#undef RANGE_INFO

const struct type_info *user_type_info(uint32_t type)
{
    uint32_t item = type & ~(uint32_t)USER_TYPE_ARRAY;
    if (type_is_user_range(item) && type_info(item % USER_TYPE_FIRST))
        return item != type ? &array_info : &range_infos[(type & USER_TYPE_ENUM) != 0];
    if (!type_is_enum(item) && !type_is_named_row(item))
        return NULL;
    return item != type ? &array_info : type_is_enum(type) ? &enum_info : &row_info;
}

/* ---- enums ---- */

static const struct user_type_names no_catalog = {0};
static const struct type_names stored_names = {.user = &no_catalog};
const struct type_env type_env_stored = {.names = &stored_names};

const struct user_label *user_label_at(const struct user_labels *labels, int64_t place)
{
    uint32_t low = 0, high = labels->n;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (labels->items[middle].place < place)
            low = middle + 1;
        else
            high = middle;
    }
    return low < labels->n && labels->items[low].place == place ? &labels->items[low] : NULL;
}

const struct user_label *user_label_named(const struct user_labels *labels, const char *name,
                                          size_t len)
{
    compute_tick(labels->n / 16);
    for (uint32_t i = 0; i < labels->n; i++) {
        const char *own = labels->items[i].name;
        if ((len == 0 || strncmp(own, name, len) == 0) && strlen(own) == len)
            return &labels->items[i];
    }
    return NULL;
}

int user_type_names(const struct type_env *env, const struct user_type_names **out, struct err *err)
{
    if (!env->names || !env->names->user || env->names->user == &no_catalog) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "user-defined types are not available here");
        return ERR_FEATURE_NOT_SUPPORTED;
    }
    *out = env->names->user;
    return 0;
}

int enum_labels(const struct type_env *env, uint32_t type, const struct user_labels **out,
                struct err *err)
{
    const struct user_type_names *names;
    int rc = user_type_names(env, &names, err);
    if (rc)
        return rc;
    *out = names->labels_of(env->names_ctx, type, false);
    if (*out)
        return 0;
    err_set(err, ERR_UNDEFINED_OBJECT, "type with OID %u does not exist", type);
    return ERR_UNDEFINED_OBJECT;
}

static const char *name_type(const struct type_env *env, uint32_t type, struct buf *out)
{
    if (!env->names->name_of || !env->names->name_of(env->names_ctx, TYPE_REGTYPE, type, out))
        buf_printf(out, "%u", type);
    return buf_text(out);
}

int enum_check_usable(const struct type_env *env, uint32_t type, const struct user_label *label,
                      struct err *err)
{
    const struct user_labels *committed = env->names->user->labels_of(env->names_ctx, type, true);
    if (!committed || user_label_at(committed, label->place))
        return 0;
    struct buf name = {0};
    err_set(err, ERR_UNSAFE_NEW_ENUM_VALUE_USAGE, "unsafe use of new value \"%s\" of enum type %s",
            label->name, name_type(env, type, &name));
    err_hint(err, "New enum values must be committed before they can be used.");
    buf_done(&name);
    return ERR_UNSAFE_NEW_ENUM_VALUE_USAGE;
}

/* Returns the label for a marker, as written by type_env_stored, or NULL. */
static const struct user_label *find_stored(const struct user_labels *labels, const char *text,
                                            size_t len)
{
    int64_t place;
    return stored_name_read_label(text, len, &place) ? user_label_at(labels, place) : NULL;
}

int enum_in(const struct type_env *env, uint32_t type, const char *text, size_t len,
            struct datum *out, struct err *err)
{
    const struct user_labels *labels;
    int rc = enum_labels(env, type, &labels, err);
    if (rc)
        return rc;
    const struct user_label *label = user_label_named(labels, text, len);
    if (!label)
        label = find_stored(labels, text, len);
    if (label) {
        *out = datum_i64(label->place);
        return enum_check_usable(env, type, label, err);
    }
    struct buf name = {0};
    rc = err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid input value for enum %s: \"%.*s\"",
                 name_type(env, type, &name), err_shown(len), text);
    buf_done(&name);
    return rc;
}

int enum_out(const struct type_env *env, uint32_t type, int64_t place, struct buf *out,
             struct err *err)
{
    const struct user_type_names *names;
    if (env->names == &stored_names) {
        stored_name_put_label(out, place);
        return 0;
    }
    int rc = user_type_names(env, &names, err);
    if (rc)
        return rc;
    const struct user_labels *labels = names->labels_of(env->names_ctx, type, false);
    const struct user_label *label = labels ? user_label_at(labels, place) : NULL;
    if (label)
        buf_put_text(out, label->name);
    else if (!names->put_late_label || !names->put_late_label(env->names_ctx, type, place, out))
        return err_set(err, ERR_INVALID_BINARY_REPRESENTATION,
                       "invalid internal value for enum: %lld", (long long)place);
    return 0;
}

uint32_t type_public_oid(const struct type_env *env, uint32_t type)
{
    const struct user_type_names *names =
        extension_has(type) && env->names ? env->names->user : NULL;
    return names && names->public_oid_of ? names->public_oid_of(env->names_ctx, type) : type;
}

uint32_t public_type_resolve(uint32_t oid)
{
    bool is_array = oid & USER_TYPE_ARRAY;
    uint32_t element = oid ^ (is_array ? USER_TYPE_ARRAY : USER_TYPE_ENUM);
    const struct type_info *info = extension_has(element) ? type_info(element) : NULL;
    if (!info || !info->array)
        return oid;
    return is_array ? info->array : element;
}
