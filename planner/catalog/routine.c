/* routine.c: looks up routines and triggers, and encodes routine calls for plans. */
#include "planner/catalog/routine.h"

#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_lookup.h"
#include "types/expr/tree.h"
#include "types/type/array.h"

uint32_t routine_variadic_element(uint32_t array)
{
    return array == TYPE_ANYARRAY             ? TYPE_ANYELEMENT
           : array == TYPE_ANYCOMPATIBLEARRAY ? TYPE_ANYCOMPATIBLE
                                              : array_element_type(array);
}

/* ---- lookup by name ---- */

const char *routine_signature(const uint32_t *types, uint32_t n, struct arena *arena)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < n; i++)
        buf_printf(&text, "%s%u", i ? "," : "", types[i]);
    const char *signature = arena_printf(arena, "(%s)", buf_text(&text));
    buf_done(&text);
    return signature;
}

static bool has_signature(const struct catalog_view *view, uint32_t schema, const char *name,
                          const char *signature)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_named(view, CLASS_PROC, schema, name, &at));)
        if (strcmp(obj->signature, signature) == 0)
            return true;
    return false;
}

uint32_t routine_find(const struct catalog_view *view, uint32_t schema, const char *name,
                      const char *signature, const struct cat_object **first)
{
    const uint32_t *path = schema ? &schema : view->search_path;
    const struct cat_object *obj;
    uint32_t n = 0;
    *first = NULL;
    for (uint32_t i = 0; i < (schema ? 1 : view->n_search_path); i++) {
        uint64_t at = 0;
        /* As in PostgreSQL, a routine in the temporary schema is found only by a qualified name. */
        if (!schema && path[i] == view->temp_oid)
            continue;
        while ((obj = catalog_view_next_named(view, CLASS_PROC, path[i], name, &at))) {
            bool counts = !signature || strcmp(obj->signature, signature) == 0;
            for (uint32_t k = 0; k < i && counts; k++)
                counts = path[k] == view->temp_oid ||
                         !has_signature(view, path[k], name, obj->signature);
            if (counts && !n++)
                *first = obj;
        }
    }
    return n;
}

bool routine_is_visible(const struct catalog_view *view, const struct cat_object *routine)
{
    const struct cat_object *found;
    return routine_find(view, 0, routine->name, routine->signature, &found) &&
           found->oid == routine->oid;
}

/* ---- triggers ---- */

const char *routine_kind_name(char kind)
{
    return kind == PROKIND_PROCEDURE   ? "procedure"
           : kind == PROKIND_AGGREGATE ? "aggregate"
           : kind == PROKIND_OPERATOR  ? "operator"
                                       : "function";
}

static const struct {
    uint32_t oid;
    const char *name;
} builtin_triggers[] = {{TRIGGER_SUPPRESS_REDUNDANT, "suppress_redundant_updates_trigger"},
                        {TRIGGER_TSVECTOR, "tsvector_update_trigger"},
                        {TRIGGER_TSVECTOR_COLUMN, "tsvector_update_trigger_column"}};

const char *trigger_builtin_name(uint32_t function)
{
    for (size_t i = 0; i < sizeof builtin_triggers / sizeof *builtin_triggers; i++)
        if (builtin_triggers[i].oid == function)
            return builtin_triggers[i].name;
    return NULL;
}

bool trigger_exists(const struct catalog_view *view, uint32_t table_oid, uint32_t wanted,
                    uint32_t unwanted)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_attached(view, table_oid, &at));)
        if (obj->class_oid == CLASS_TRIGGER && obj->parent_oid == table_oid &&
            (obj->trigger->type & (wanted | unwanted)) == wanted)
            return true;
    return false;
}

uint32_t trigger_builtin_named(const char *name)
{
    for (size_t i = 0; i < sizeof builtin_triggers / sizeof *builtin_triggers; i++)
        if (strcmp(builtin_triggers[i].name, name) == 0)
            return builtin_triggers[i].oid;
    return 0;
}

/* ---- calls ---- */

/* Plans call user-defined routines through six built-in functions with consecutive OIDs: immutable,
 * stable and volatile, each followed by its strict variant (func_routine.def). */
enum { CALLER_FIRST = 12990, CALLER_COUNT = 6 };

uint32_t routine_caller(const struct cat_function *function)
{
    uint32_t rank = function->volatility == 'i' ? 0 : function->volatility == 's' ? 1 : 2;
    return CALLER_FIRST + 2 * rank + function->strict;
}

bool routine_is_caller(uint32_t func)
{
    return func >= CALLER_FIRST && func < CALLER_FIRST + CALLER_COUNT;
}

struct datum routine_call_encode(const struct routine_call *call, struct arena *arena)
{
    struct buf out = {0};
    buf_put_varint(&out, call->oid);
    buf_put_varint(&out, call->result);
    buf_put_varint(&out, call->returns_set + call->is_inlinable);
    buf_put_sized(&out, call->name, strlen(call->name) + 1);
    buf_put_varint(&out, call->n_params);
    for (uint32_t i = 0; i < call->n_params; i++)
        buf_put_varint(&out, call->types[i]);
    buf_put_varint(&out, call->n_columns);
    for (uint32_t i = 0; i < call->n_columns; i++) {
        buf_put_varint(&out, call->columns[i].type);
        buf_put_svarint(&out, call->columns[i].typmod);
        buf_put_sized(&out, call->columns[i].name, strlen(call->columns[i].name) + 1);
    }
    if (call->collation)
        buf_put_varint(&out, call->collation);
    struct datum bytes = datum_bytes(out.data, (uint32_t)out.len);
    bytes = datum_copy(&bytes, arena);
    buf_done(&out);
    return bytes;
}

static const char *take_name(struct buf_reader *r, struct arena *arena)
{
    size_t len;
    const uint8_t *name = buf_take_sized(r, &len);
    return name ? arena_strndup(arena, (const char *)name, len) : "";
}

/* Reads an element count. Each element takes at least one byte, so a count above the remaining
 * length marks the input as malformed. */
static uint32_t take_count(struct buf_reader *r)
{
    uint64_t n = buf_take_varint(r);
    r->bad |= n > buf_reader_left(r);
    return r->bad ? 0 : (uint32_t)n;
}

bool routine_call_decode(const struct bytes_view *bytes, struct arena *arena,
                         struct routine_call *out)
{
    struct buf_reader r = buf_reader_of(view_data(bytes), bytes->len);
    out->oid = (uint32_t)buf_take_varint(&r);
    out->result = (uint32_t)buf_take_varint(&r);
    uint64_t set_kind = buf_take_varint(&r);
    out->returns_set = set_kind > 0;
    out->is_inlinable = set_kind > 1;
    out->name = take_name(&r, arena);
    out->n_params = take_count(&r);
    out->types = arena_array(arena, uint32_t, out->n_params + 1);
    for (uint32_t i = 0; i < out->n_params; i++)
        out->types[i] = (uint32_t)buf_take_varint(&r);
    out->n_columns = take_count(&r);
    out->columns = arena_array(arena, struct routine_column, out->n_columns + 1);
    for (uint32_t i = 0; i < out->n_columns; i++) {
        out->columns[i].type = (uint32_t)buf_take_varint(&r);
        out->columns[i].typmod = (int32_t)buf_take_svarint(&r);
        out->columns[i].name = take_name(&r, arena);
    }
    out->collation = buf_reader_left(&r) ? (uint32_t)buf_take_varint(&r) : 0;
    return !r.bad && !buf_reader_left(&r);
}

bool routine_call_of(const struct expr *e, struct arena *arena, struct routine_call *out)
{
    bool set = e->op == EXPR_SRF && e->n_args == 1;
    if (set)
        e = e->args[0];
    return e->op == EXPR_FUNC && routine_is_caller(e->func) && e->args[0]->type == TYPE_BYTEA &&
           routine_call_decode(&e->args[0]->value.u.bytes, arena, out) &&
           (out->returns_set || !set);
}
