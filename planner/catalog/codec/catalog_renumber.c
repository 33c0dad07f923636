/* catalog_renumber.c: replaces OIDs in stored objects, stored expressions and values. */
#include "planner/catalog/codec/catalog_renumber.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>

#include "base/buf.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/descriptor.pb-c.h"
#include "planner/catalog/extension_depends.h"
#include "types/stored/stored_text.h"
#include "types/type/array.h"
#include "types/type/module/range.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

/* The type bits that are ignored when OIDs are mapped. USER_TYPE_RANGE is not among them, because
 * without that bit a range's OID may equal another object's. */
enum { KIND_BITS = USER_TYPE_BITS & ~USER_TYPE_RANGE };

/* descriptor.proto explains the marks. */
enum mark {
    MARK_PLAIN,
    MARK_OWN_OID,
    MARK_OID,
    MARK_COLLATION,
    MARK_SQL,
    MARK_OID_LIST,
    MARK_OID_PREFIX
};

static uint32_t bare(uint32_t oid)
{
    return oid & ~(uint32_t)KIND_BITS;
}

void cat_numbers_put(struct intmap *numbers, uint32_t old_oid, uint32_t new_oid)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the value is the number */
    intmap_put(numbers, bare(old_oid), (void *)(uintptr_t)bare(new_oid));
}

uint32_t cat_numbers_get(const struct intmap *numbers, uint32_t old_oid)
{
    uint32_t found = (uint32_t)(uintptr_t)intmap_get(numbers, bare(old_oid));
    return found ? found | (old_oid & KIND_BITS) : 0;
}

static uint32_t renumber(const struct intmap *numbers, uint32_t oid)
{
    uint32_t found = cat_numbers_get(numbers, oid);
    return found ? found : oid;
}

/* ---- strings ---- */

static const char *renumber_reference(void *numbers, struct stored_ref *ref)
{
    if (ref->oid >= CATALOG_OID_FIRST)
        ref->oid = renumber(numbers, ref->oid);
    return NULL;
}

static char *renumber_text(const struct intmap *numbers, enum mark mark, const char *text,
                           struct arena *arena)
{
    if (mark == MARK_SQL)
        return (char *)stored_text_rewrite(arena, text, renumber_reference, (void *)numbers);
    struct buf out = {0};
    for (const char *at = text; *at;) {
        size_t n = strspn(at, "0123456789");
        unsigned long long number = n && n <= 10 ? strtoull(at, NULL, 10) : 0;
        if (number >= CATALOG_OID_FIRST && number <= UINT32_MAX &&
            (mark == MARK_OID_LIST || at == text))
            buf_printf(&out, "%u", renumber(numbers, (uint32_t)number));
        else
            buf_put(&out, at, n = n ? n : strcspn(at, "0123456789"));
        at += n;
    }
    char *result = arena_strdup(arena, buf_text(&out));
    buf_done(&out);
    return result;
}

/* ---- objects ---- */

struct walk {
    /* If NULL, the walk only collects the defined OIDs in `defined`. */
    const struct intmap *numbers;
    const struct cat_conversion *conversion;
    struct buf *defined;
    struct arena *arena;
};

static enum mark find_mark(const ProtobufCMessage *message, uint32_t number)
{
    static const struct {
        const char *message;
        uint32_t number;
        enum mark mark;
    } fields[] = {
#include "planner/catalog/descriptor_fields.h"
    };
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        if (fields[i].number == number &&
            strcmp(fields[i].message, message->descriptor->short_name) == 0)
            return fields[i].mark;
    return MARK_PLAIN;
}

static void walk_message(const struct walk *w, ProtobufCMessage *message);

static void walk_items(const struct walk *w, const ProtobufCFieldDescriptor *field, enum mark mark,
                       void *items, size_t n)
{
    uint32_t *oids = items;
    char **texts = items;
    ProtobufCMessage **messages = items;
    for (size_t i = 0; i < n; i++) {
        /* The OID of a built-in ICU collation could be mistaken for that of a multirange. */
        if (mark == MARK_COLLATION && !collation_is_stored(oids[i]))
            continue;
        if (mark == MARK_SQL && w->numbers && w->conversion->rewrite && *texts[i])
            texts[i] = (char *)stored_text_rewrite_constants(
                w->arena, texts[i], w->conversion->rewrite, w->conversion->rewrite_ctx);
        /* The recursion depth is bounded by the nesting in descriptor.proto. */
        if (field->type == PROTOBUF_C_TYPE_MESSAGE && messages[i])
            walk_message(w, messages[i]);
        else if (field->type == PROTOBUF_C_TYPE_UINT32 && w->numbers)
            oids[i] = renumber(w->numbers, oids[i]);
        else if (mark == MARK_OWN_OID)
            buf_put_le32(w->defined, oids[i]);
        else if (field->type == PROTOBUF_C_TYPE_STRING && w->numbers && *texts[i])
            texts[i] = renumber_text(w->numbers, mark, texts[i], w->arena);
    }
}

static void walk_message(const struct walk *w, ProtobufCMessage *message)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        void *member = (char *)message + field->offset;
        const void *quantifier = (char *)message + field->quantifier_offset;
        enum mark mark = find_mark(message, field->id);
        if (mark == MARK_PLAIN && field->type != PROTOBUF_C_TYPE_MESSAGE)
            continue;
        if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF &&
            *(const uint32_t *)quantifier != field->id)
            continue;
        if (field->label == PROTOBUF_C_LABEL_REPEATED)
            walk_items(w, field, mark, *(void **)member, *(const size_t *)quantifier);
        else
            walk_items(w, field, mark, member, 1);
    }
}

static void *take_memory(void *arena, size_t size)
{
    return arena_alloc(arena, size);
}

static void leave_memory(void *arena, void *memory)
{
}

static Cairn__CatObject *open_stored(const struct cat_object *obj, struct arena *arena)
{
    ProtobufCAllocator allocator = {take_memory, leave_memory, arena};
    struct buf bytes = {0};
    cat_object_encode(obj, &bytes);
    Cairn__CatObject *stored = cairn__cat_object__unpack(&allocator, bytes.len, bytes.data);
    assert(stored);
    buf_done(&bytes);
    return stored;
}

void cat_list_oids(const struct cat_object *obj, struct buf *out)
{
    struct arena arena;
    arena_init(&arena, NULL);
    walk_message(&(struct walk){.defined = out}, &open_stored(obj, &arena)->base);
    arena_done(&arena);
}

/* Renumbers the OIDs that some objects store as text, in their name or in an attribute. */
static void renumber_attributes(const struct intmap *numbers, const struct cat_object *obj,
                                Cairn__CatObject *stored, struct arena *arena)
{
    const char *name = obj->class_oid == CLASS_CAST ? "function" : "subtype_diff";
    for (size_t i = 0; i < stored->n_settings; i++)
        if (strncmp(stored->settings[i]->name, EXTENSION_DEPENDS_PREFIX,
                    strlen(EXTENSION_DEPENDS_PREFIX)) == 0)
            stored->settings[i]->value =
                renumber_text(numbers, MARK_OID_LIST, stored->settings[i]->value, arena);
    if (obj->class_oid == CLASS_CAST || obj->class_oid == CLASS_DEFAULT_ACL ||
        obj->class_oid == CLASS_ACL_HOLDER)
        stored->name = renumber_text(numbers, MARK_OID_LIST, stored->name, arena);
    else if (!obj->type)
        return;
    for (size_t i = 0; i < stored->n_settings; i++)
        if (strcmp(stored->settings[i]->name, name) == 0)
            stored->settings[i]->value =
                renumber_text(numbers, MARK_OID_LIST, stored->settings[i]->value, arena);
}

int cat_renumber(const struct intmap *numbers, const struct cat_object *obj,
                 struct cat_object **out, struct err *err)
{
    return cat_convert(&(struct cat_conversion){numbers, numbers}, obj, out, err);
}

int cat_convert(const struct cat_conversion *c, const struct cat_object *obj,
                struct cat_object **out, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    Cairn__CatObject *stored = open_stored(obj, &arena);
    walk_message(&(struct walk){.numbers = c->numbers, .conversion = c, .arena = &arena},
                 &stored->base);
    renumber_attributes(c->numbers, obj, stored, &arena);
    /* Discard the statistics, because their sample values contain old OIDs. */
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_columns; i++)
        if (cat_conversion_affects(c, obj->relation->columns[i].type_oid))
            stored->relation->statistics.len = 0;
    size_t len = cairn__cat_object__get_packed_size(stored);
    uint8_t *bytes = arena_alloc(&arena, len);
    cairn__cat_object__pack(stored, bytes);
    int rc = cat_object_decode(bytes, len, 0, out, err);
    if (!rc)
        (*out)->stored = 0;
    arena_done(&arena);
    return rc;
}

/* ---- values ---- */

static bool is_name_type(uint32_t type)
{
    return type == TYPE_REGCLASS || type == TYPE_REGTYPE || type == TYPE_REGPROC ||
           type == TYPE_REGPROCEDURE || type == TYPE_REGNAMESPACE || type == TYPE_REGCONFIG ||
           type == TYPE_REGDICTIONARY || type == TYPE_REGROLE || type == TYPE_REGOPER ||
           type == TYPE_REGOPERATOR || type == TYPE_REGCOLLATION;
}

bool cat_type_names_objects(uint32_t type)
{
    return is_name_type(type) || is_name_type(array_element_type(type));
}

bool cat_type_has_oids(uint32_t type)
{
    return type & (USER_TYPE_ARRAY | USER_TYPE_ROW | USER_TYPE_RANGE) ||
           cat_type_names_objects(type);
}

static const struct cat_shape *find_shape(const struct cat_conversion *c, uint32_t type)
{
    return c->shapes ? intmap_get(c->shapes, type) : NULL;
}

bool cat_conversion_affects(const struct cat_conversion *c, uint32_t type)
{
    return cat_type_has_oids(type) || find_shape(c, type);
}

static int convert_array(const struct cat_conversion *c, struct datum *value, struct arena *arena,
                         struct err *err)
{
    struct array array;
    struct array_builder builder;
    struct datum element;
    int rc = 0;
    if (!array_open(&value->u.bytes, &array))
        return 0;
    array_begin(&builder, renumber(c->numbers, array.elem));
    if (array.n_dims)
        array_shape(&builder, array.n_dims, array.dims, array.lower);
    while (array_next(&array, &element)) {
        if (!rc)
            rc = cat_convert_value(c, array.elem, &element, arena, err);
        array_add(&builder, &element);
    }
    *value = array_end(&builder, arena);
    return rc;
}

static int convert_record(const struct cat_conversion *c, const struct cat_shape *shape,
                          struct datum *value, struct arena *arena, struct err *err)
{
    struct record record;
    struct buf out = {0};
    uint32_t count = 0;
    if (!record_open(&value->u.bytes, &record))
        return 0;
    struct record_field *fields = arena_array(arena, struct record_field, record.n + 1);
    /* The recursion is at most RECORD_DEPTH_MAX deep. */
    for (; count < record.n && record_next(&record, &fields[count]); count++)
        if (cat_convert_value(c, fields[count].type, &fields[count].value, arena, err))
            return err->code;
    record_begin(&out, shape ? shape->field_count : count);
    for (const struct record_field *f = fields; !shape && f < fields + count; f++)
        record_add(&out, renumber(c->numbers, f->type), f->name, f->name_len, &f->value);
    for (uint32_t i = 0; shape && i < shape->field_count; i++) {
        const struct cat_shape_field *f = &shape->fields[i];
        struct datum null = datum_null(type_storage(f->type, -1).kind);
        record_add(&out, f->type, f->name, (uint32_t)strlen(f->name),
                   (uint32_t)f->source < count ? &fields[f->source].value : &null);
    }
    *value = datum_bytes(arena_memdup(arena, out.data, out.len), (uint32_t)out.len);
    buf_done(&out);
    return 0;
}

static int convert_label(const struct cat_shape *shape, struct datum *value, struct err *err)
{
    const struct user_label *label = user_label_at(shape->labels, value->u.i64);
    if (!label)
        return err_set(err, ERR_DATA_CORRUPTED, "invalid internal value for enum: %lld",
                       (long long)value->u.i64);
    value->u.i64 = shape->places[label - shape->labels->items];
    return 0;
}

/* Converts a range value to its new type. A value records its subtype, which differs from
 * the new one only if the value was written while its type's OID encoded the wrong subtype. Such a
 * value is converted through its text form, as is one whose bounds get another order. */
static int convert_range(const struct cat_conversion *c, uint32_t from, struct datum *value,
                         struct arena *arena, struct err *err)
{
    uint32_t to = renumber(c->numbers, from);
    const struct type_env *env = range_has_strings(to) ? c->range_env : NULL;
    if (!env && range_open(&value->u.bytes).subtype == range_type_of(to).subtype)
        return 0;
    struct buf text = {0};
    int rc = type_out(&type_env_default, from, value, &text, err);
    if (!rc)
        rc = type_in_stored(env, to, -1, buf_text(&text), text.len, arena, value, err);
    buf_done(&text);
    return rc;
}

int cat_renumber_value(const struct intmap *numbers, uint32_t type, struct datum *value,
                       struct arena *arena, struct err *err)
{
    return cat_convert_value(&(struct cat_conversion){numbers, numbers}, type, value, arena, err);
}

int cat_convert_value(const struct cat_conversion *c, uint32_t type, struct datum *value,
                      struct arena *arena, struct err *err)
{
    if (value->null || !cat_conversion_affects(c, type))
        return 0;
    if (is_name_type(type)) {
        if (type != TYPE_REGCOLLATION || collation_is_stored((uint32_t)value->u.i64))
            value->u.i64 = renumber(c->names, (uint32_t)value->u.i64);
        return 0;
    }
    const struct cat_shape *shape = find_shape(c, type);
    if (shape && shape->labels)
        return convert_label(shape, value, err);
    if (type_is_user_range(type))
        return convert_range(c, type, value, arena, err);
    return type_is_named_row(type) ? convert_record(c, shape, value, arena, err)
                                   : convert_array(c, value, arena, err);
}
