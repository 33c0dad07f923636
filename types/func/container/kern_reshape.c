/* Converts stored composite values after the fields of their type have changed. This is needed
 * because each stored value includes its own field names and types. */
#include "types/func/kern_row.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

struct reshaping {
    struct arena *arena;
    uint32_t type;
    struct user_field *fields; /* The current fields of the type. */
    int32_t *sources; /* For each field, its index in the old row, or -1 if the field is new. */
    uint32_t n;
};

static int reshape(const struct reshaping *s, uint32_t type, struct datum *value, struct err *err);

static int reshape_array(const struct reshaping *s, struct datum *value, struct err *err)
{
    struct array a;
    struct array_builder b;
    struct datum item;
    int rc = 0;
    if (!array_open(&value->u.bytes, &a))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    array_begin(&b, a.elem);
    if (a.n_dims)
        array_shape(&b, a.n_dims, a.dims, a.lower);
    while (!rc && array_next(&a, &item)) {
        rc = reshape(s, a.elem, &item, err);
        array_add(&b, &item);
        if (!rc)
            rc = type_check_size(b.bytes.len, err);
    }
    *value = array_end(&b, s->arena);
    return rc;
}

static void add_new_fields(const struct reshaping *s, const struct record_field *old,
                           uint32_t n_old, struct buf *row)
{
    for (uint32_t i = 0; i < s->n; i++) {
        const struct user_field *f = &s->fields[i];
        struct datum value = datum_null((enum phys_kind)type_storage(f->type, -1).kind);
        uint32_t from = (uint32_t)s->sources[i];
        if (from < n_old && old[from].type == f->type)
            value = old[from].value;
        record_add(row, f->type, f->name, (uint32_t)strlen(f->name), &value);
    }
}

static int reshape_row(const struct reshaping *s, uint32_t type, struct datum *value,
                       struct err *err)
{
    struct record r;
    if (!record_open(&value->u.bytes, &r) || r.n > value->u.bytes.len)
        return err_set(err, ERR_DATA_CORRUPTED, "malformed record");
    struct record_field *old = arena_array(s->arena, struct record_field, r.n + 1);
    uint32_t n = 0;
    int rc = compute_check(r.n + s->n, err);
    for (; !rc && n < r.n && record_next(&r, &old[n]); n++)
        rc = reshape(s, old[n].type, &old[n].value, err);
    struct buf row = compute_buf();
    record_begin(&row, type == s->type ? s->n : n);
    if (type == s->type)
        add_new_fields(s, old, n, &row);
    for (uint32_t i = 0; type != s->type && i < n; i++)
        record_add(&row, old[i].type, old[i].name, old[i].name_len, &old[i].value);
    if (!rc)
        rc = record_end(&row, err);
    struct datum bytes = datum_bytes(row.data, (uint32_t)row.len);
    *value = compute_copy_datum(&bytes, s->arena);
    buf_done(&row);
    return rc;
}

/* Converts every row of the altered type within *value, recursing into arrays and nested rows. The
 * recursion is bounded by RECORD_DEPTH_MAX. */
static int reshape(const struct reshaping *s, uint32_t type, struct datum *value, struct err *err)
{
    if (value->null || !(type & USER_TYPE_ROW))
        return 0;
    return type & USER_TYPE_ARRAY ? reshape_array(s, value, err) : reshape_row(s, type, value, err);
}

/* Converts a value to the current definition of a composite type. The arguments are a value that
 * contains rows of that type, the type's OID, and the old index of each current field. */
ROW_KERNEL(cairn_row_reshape)
{
    struct reshaping s = {.arena = r->arena, .type = (uint32_t)r->arg[1].u.i64};
    const struct user_type_names *names;
    struct array sources;
    struct datum source, value = r->arg[0];
    int rc = user_type_names(r->call->env, &names, err);
    if (rc)
        return rc;
    if (type_is_named_row(s.type))
        s.n = names->fields_of(r->call->env->names_ctx, s.type, r->arena, &s.fields);
    if (!array_open(&r->arg[2].u.bytes, &sources) || sources.n != s.n)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "the type has %u fields", s.n);
    s.sources = arena_array(r->arena, int32_t, s.n + 1);
    for (uint32_t i = 0; i < s.n && array_next(&sources, &source); i++)
        s.sources[i] = source.null ? -1 : source.u.i32;
    rc = reshape(&s, r->call->arg_types[0], &value, err);
    return rc ? rc : give(r, value);
}
