/* slot.c: the types and the memory of a routine's variables, each of which is stored in a struct
 * slot, and the conversion between records and their fields. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/relation_part.h"
#include "server/routine/routine_int.h"
#include "types/type/record.h"

/* The largest buffer that a variable keeps between two calls of its routine. */
enum { KEPT_BYTES_MAX = 4096 };

struct datum null_of(uint32_t type)
{
    const struct type_info *info = type_info(type);
    return datum_null(info ? (enum phys_kind)info->phys : PHYS_BYTES);
}

/* ---- shapes ---- */

static bool is_same_shape(const struct shape *shape, const struct routine_column *columns)
{
    for (uint32_t i = 0; i < shape->n; i++)
        if (shape->columns[i].type != columns[i].type ||
            shape->columns[i].typmod != columns[i].typmod ||
            shape->columns[i].domain != columns[i].domain ||
            shape->columns[i].collation != columns[i].collation ||
            strcmp(shape->columns[i].name, columns[i].name) != 0)
            return false;
    return true;
}

const struct shape *shape_of(struct frame *f, uint32_t type, const struct routine_column *columns,
                             uint32_t n)
{
    struct shape *shape = f->shapes;
    while (shape && (shape->type != type || shape->n != n || !is_same_shape(shape, columns)))
        shape = shape->next;
    if (shape)
        return shape;
    shape = arena_new(&f->arena, struct shape);
    *shape =
        (struct shape){f->shapes, type, n, arena_array(&f->arena, struct routine_column, n + 1)};
    for (uint32_t i = 0; i < n; i++) {
        shape->columns[i] = columns[i];
        shape->columns[i].name = arena_strdup(&f->arena, columns[i].name);
    }
    return f->shapes = shape;
}

const struct shape *shape_of_table(struct frame *f, const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    struct routine_column *columns =
        arena_array(&f->scratch, struct routine_column, r->n_columns + 1);
    uint32_t n = 0;
    for (const struct cat_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (c->dropped)
            continue;
        columns[n++] =
            (struct routine_column){c->name, c->type_oid, c->typmod, c->domain_oid, c->collation};
    }
    uint32_t type = cat_object_type(table);
    return shape_of(f, type ? type : TYPE_RECORD, columns, n);
}

const struct shape *shape_of_type(struct frame *f, uint32_t type)
{
    const struct cat_object *table =
        type_is_named_row(type) ? catalog_view_object(&f->s->view, user_type_object(type)) : NULL;
    return table && table->relation ? shape_of_table(f, table) : NULL;
}

int32_t shape_field(const struct shape *shape, const char *name)
{
    for (uint32_t i = 0; shape && i < shape->n; i++)
        if (strcmp(shape->columns[i].name, name) == 0)
            return (int32_t)i;
    return -1;
}

int refuse_field(const struct frame *f, uint32_t var, const char *field, struct err *err)
{
    const char *name = f->routine->pl.vars[var].name ? f->routine->pl.vars[var].name : "$n";
    if (f->slots[var].shape)
        return err_set(err, ERR_UNDEFINED_COLUMN, "record \"%s\" has no field \"%s\"", name, field);
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "record \"%s\" is not assigned yet", name);
    return err_detail(err, "The tuple structure of a not-yet-assigned record is indeterminate.");
}

/* ---- values ---- */

static void release_bytes(struct frame *f, struct slot *slot)
{
    mem_release(&f->s->routines->account, slot->capacity);
    free(slot->bytes);
    slot->bytes = NULL;
    slot->capacity = 0;
}

static int put_long(struct frame *f, struct slot *slot, const uint8_t *bytes, uint32_t len,
                    struct err *err)
{
    /* The value is larger than the slot's buffer, so it cannot point into that buffer. */
    if (len > slot->capacity) {
        size_t capacity = (size_t)len + len / 4;
        if (!mem_charge(&f->s->routines->account, capacity))
            return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for a variable of %u bytes", len);
        release_bytes(f, slot);
        slot->bytes = mem_alloc(capacity);
        slot->capacity = capacity;
        task_copy(f->task, slot->bytes, bytes, len);
    } else if (len <= KEPT_BYTES_MAX ||
               (bytes >= slot->bytes && bytes < slot->bytes + slot->capacity)) {
        memmove(slot->bytes, bytes, len);
    } else {
        task_copy(f->task, slot->bytes, bytes, len);
    }
    slot->value.datum = datum_bytes(slot->bytes, len);
    return 0;
}

int slot_put_any(struct frame *f, struct slot *slot, const struct datum *value, struct err *err)
{
    if (value->null)
        slot->value.datum = null_of(slot->value.type);
    else if (value->kind != PHYS_BYTES || value->u.bytes.len <= VIEW_INLINE)
        slot->value.datum = *value;
    else if (put_long(f, slot, value->u.bytes.ptr, value->u.bytes.len, err))
        return err->code;
    if (slot->table)
        array_table_forget(slot->table);
    return 0;
}

int slot_append(struct frame *f, struct slot *slot, const void *head, uint32_t head_len,
                const void *bytes, uint32_t len, struct err *err)
{
    const struct bytes_view *had = &slot->value.datum.u.bytes;
    size_t all = (size_t)had->len + head_len + len, capacity = slot->capacity;
    uint8_t *room = slot->bytes;
    if (type_check_size(all, err))
        return err->code;
    if (all > capacity || !room) {
        capacity = all + (all < KEPT_BYTES_MAX / 4 ? all + 64 : all / 4);
        if (!mem_charge(&f->s->routines->account, capacity))
            return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for a variable of %zu bytes",
                           all);
        room = mem_alloc(capacity);
    }
    if (room != view_data(had))
        task_copy(f->task, room, view_data(had), had->len);
    if (head_len)
        memcpy(room + had->len, head, head_len);
    if (len > KEPT_BYTES_MAX)
        task_copy(f->task, room + had->len + head_len, bytes, len);
    else if (len)
        memcpy(room + had->len + head_len, bytes, len);
    if (room != slot->bytes) {
        release_bytes(f, slot);
        slot->bytes = room;
        slot->capacity = capacity;
    }
    slot->value.datum = datum_bytes(room, (uint32_t)all);
    return 0;
}

void slot_clear(struct frame *f, struct slot *slot)
{
    if (!slot->value.datum.null)
        slot->value.datum = (struct datum){
            .kind = slot->value.datum.kind, .null = true, .dec_scale = slot->value.datum.dec_scale};
    if (slot->table)
        array_table_forget(slot->table);
    if (!slot->is_row)
        return;
    for (uint32_t i = 0; slot->shape && i < slot->shape->n; i++)
        slot_clear(f, &slot->fields[i]);
    if (!slot->keeps_shape) {
        f->epoch += slot->shape != NULL;
        slot->shape = NULL;
        slot->value.type = TYPE_RECORD;
    }
}

void slot_release(struct frame *f, struct slot *slot, bool all)
{
    if (!slot->is_row && !slot->capacity && !slot->n_fields && !slot->table) {
        slot->value.datum.null = true;
        return;
    }
    slot_clear(f, slot);
    if (slot->capacity > (all ? 0 : KEPT_BYTES_MAX))
        release_bytes(f, slot);
    for (uint32_t i = 0; i < slot->n_fields; i++)
        if (slot->fields[i].capacity > (all ? 0 : KEPT_BYTES_MAX))
            release_bytes(f, &slot->fields[i]);
}

int record_to_row(struct frame *f, const struct datum *record, struct row *out, struct err *err)
{
    /* Copy the datum, because a short record is stored inside it and the fields will point into it.
     */
    const struct datum *kept = arena_memdup(&f->scratch, record, sizeof *record);
    struct record r;
    struct record_field field;
    if (!record_open(&kept->u.bytes, &r))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed record");
    struct routine_column *columns = arena_array(&f->scratch, struct routine_column, r.n + 1);
    struct datum *values = arena_array(&f->scratch, struct datum, r.n + 1);
    *out = (struct row){0, columns, values};
    for (uint32_t n = r.n; out->n < n && record_next(&r, &field); out->n++) {
        const char *name = field.name_len ? arena_strndup(&f->scratch, field.name, field.name_len)
                                          : arena_printf(&f->scratch, "f%u", out->n + 1);
        columns[out->n] = (struct routine_column){name, field.type, -1};
        values[out->n] = field.value;
    }
    return 0;
}

int row_to_record(struct frame *f, const struct row *row, struct datum *out, struct err *err)
{
    struct buf *bytes = &f->record;
    int rc = 0;
    bytes->task = f->task;
    record_begin(bytes, row->n);
    for (uint32_t i = 0; i < row->n && !rc; i++) {
        const struct routine_column *c = &row->columns[i];
        struct datum value = row->values ? row->values[i] : null_of(c->type);
        record_add(bytes, c->type, c->name, (uint32_t)strlen(c->name), &value);
        rc = type_check_size(bytes->len, err);
    }
    if (!rc)
        rc = record_end(bytes, err);
    if (!rc) {
        *out = datum_null(PHYS_BYTES);
        out->null = false;
        out->u.bytes = view_copy_slowly(f->task, &f->scratch, bytes->data, (uint32_t)bytes->len);
    }
    if (bytes->cap > KEPT_BYTES_MAX)
        buf_done(bytes);
    buf_reset(bytes);
    return rc;
}

int slot_get(struct frame *f, struct slot *slot, struct value *out, struct err *err)
{
    if (slot->table && slot_flatten_array(f, slot, err))
        return err->code;
    *out = slot->value;
    if (!slot->is_row || slot->value.datum.null)
        return 0;
    struct datum *values = arena_array(&f->scratch, struct datum, slot->shape->n + 1);
    for (uint32_t i = 0; i < slot->shape->n; i++)
        values[i] = slot->fields[i].value.datum;
    return row_to_record(f, &(struct row){slot->shape->n, slot->shape->columns, values},
                         &out->datum, err);
}

/* ---- types ---- */

static void set_type(struct slot *slot, uint32_t type, int32_t typmod, uint32_t domain)
{
    slot->value = (struct value){null_of(type), type, typmod};
    slot->domain = domain;
    slot->is_row = slot->keeps_shape = false;
    slot->shape = NULL;
}

/* The fields keep their buffers, because the values about to be assigned may point into them. */
void slot_declare_row(struct frame *f, struct slot *slot, const struct shape *shape)
{
    f->epoch++;
    if (shape->n > slot->n_fields) {
        struct slot *fields = arena_array(&f->arena, struct slot, shape->n);
        if (slot->n_fields)
            memcpy(fields, slot->fields, slot->n_fields * sizeof *fields);
        slot->fields = fields;
        slot->n_fields = shape->n;
    }
    for (uint32_t i = 0; i < shape->n; i++)
        set_type(&slot->fields[i], shape->columns[i].type, shape->columns[i].typmod,
                 shape->columns[i].domain);
    slot->value = (struct value){datum_null(PHYS_BYTES), shape->type, -1};
    slot->is_row = true;
    slot->shape = shape;
}

int slot_declare(struct frame *f, struct slot *slot, uint32_t declared, int32_t typmod,
                 struct err *err)
{
    f->epoch++;
    uint32_t type = catalog_type_base(&f->s->view, declared, &typmod);
    set_type(slot, type, typmod, type == declared ? 0 : declared);
    const struct cat_object *domain = catalog_domain(&f->s->view, slot->domain);
    /* As in PostgreSQL, all variables take the collation of the call's arguments. */
    slot->collation = f->routine->call.collation;
    if (!slot->collation && domain)
        slot->collation = domain->type->base.collation;
    if (slot->table) {
        array_table_forget(slot->table);
    } else if (array_element_type(type)) {
        slot->table = arena_new(&f->arena, struct array_table);
        array_table_init(slot->table, &f->s->routines->account);
    }
    slot->is_row = type_is_record(type);
    if (!slot->is_row || type == TYPE_RECORD)
        return 0;
    const struct shape *shape = shape_of_type(f, type);
    if (!shape)
        return err_set(err, ERR_UNDEFINED_OBJECT, "type with OID %u does not exist", type);
    slot_declare_row(f, slot, shape);
    slot->keeps_shape = true;
    return 0;
}

/* Looks up the relation that the first `n` parts of `names` refer to. Fails if it does not exist.
 */
static int find_relation(struct frame *f, const struct ast_list *names, uint32_t n,
                         const struct cat_object **out, struct err *err)
{
    const char *schema = n > 1 ? ast_string_at(names, n - 2) : NULL;
    const char *name = ast_string_at(names, n - 1);
    *out = catalog_view_relation(&f->s->view, schema, name);
    if (*out && (*out)->relation)
        return 0;
    return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s%s%s\" does not exist",
                   schema ? schema : "", schema ? "." : "", name);
}

static int declare_as_column(struct frame *f, struct slot *slot, const struct ast_list *names,
                             struct err *err)
{
    const struct cat_object *table;
    const char *name = ast_string_at(names, names->count - 1);
    if (names->count == 1)
        return err_set(err, ERR_SYNTAX_ERROR, "invalid type name \"%s%%TYPE\"", name);
    if (find_relation(f, names, names->count - 1, &table, err))
        return err->code;
    const struct cat_column *c;
    if (cat_column_require(table, name, &c, err))
        return err->code;
    int rc = slot_declare(f, slot, c->type_oid, c->typmod, err);
    slot->domain = c->domain_oid;
    slot->collation = c->collation;
    return rc;
}

static int declare_as_var(struct frame *f, struct slot *slot, const struct pl_var *var,
                          struct err *err)
{
    const struct slot *of = &f->slots[var->of_var];
    int32_t field = var->names ? shape_field(of->shape, ast_string_at(var->names, 0)) : -1;
    /* The variable has no such field, so treat the name as a table that has the same name as the
     * variable. */
    if (var->names && field < 0) {
        const char *table = f->routine->pl.vars[var->of_var].name;
        return declare_as_column(
            f, slot, ast_name_list(&f->scratch, table, ast_string_at(var->names, 0)), err);
    }
    uint32_t collation = field < 0 ? of->collation : of->shape->columns[field].collation;
    if (field >= 0)
        of = &of->fields[field];
    int rc = slot_declare(f, slot, of->value.type, of->value.typmod, err);
    slot->domain = of->domain;
    slot->collation = collation;
    if (!rc && of->keeps_shape) {
        slot_declare_row(f, slot, of->shape);
        slot->keeps_shape = true;
    }
    return rc;
}

static int declare_named(struct frame *f, struct slot *slot, const struct pl_var *var,
                         struct err *err)
{
    struct planner_options options;
    uint32_t type;
    int32_t typmod;
    frame_planner_options(f, &options);
    int rc = bind_declared_type(&options, var->type_name, &f->scratch, &type, &typmod, err);
    const struct type_info *info = rc ? NULL : type_info(type);
    if (info && (info->flags & TYPE_PSEUDO) && type != TYPE_RECORD)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "variable \"%s\" has pseudo-type %s",
                       var->name, type_name(type, &f->scratch));
    return rc ? rc : slot_declare(f, slot, type, typmod, err);
}

static int declare_var(struct frame *f, struct slot *slot, const struct pl_var *var,
                       struct err *err)
{
    const struct cat_object *table;
    switch ((enum pl_type_kind)var->type) {
    case PL_TYPE_GIVEN:
    case PL_TYPE_ANY:
        return slot_declare(f, slot, TYPE_RECORD, -1, err);
    case PL_TYPE_NAMED:
        return declare_named(f, slot, var, err);
    case PL_TYPE_OF_VAR:
        return declare_as_var(f, slot, var, err);
    case PL_TYPE_COLUMN:
        return declare_as_column(f, slot, var->names, err);
    case PL_TYPE_ROW:
        if (find_relation(f, var->names, var->names->count, &table, err))
            return err->code;
        slot_declare_row(f, slot, shape_of_table(f, table));
        slot->keeps_shape = true;
        slot->domain = 0;
    }
    return 0;
}

/* Declares a variable of the type x%TYPE[] or x%ROWTYPE[]. */
static int declare_array(struct frame *f, struct slot *slot, const struct pl_var *var,
                         struct err *err)
{
    if (declare_var(f, slot, var, err))
        return err->code;
    uint32_t element = slot->domain ? slot->domain : slot->value.type, collation = slot->collation;
    uint32_t type = slot->domain                  ? element | USER_TYPE_ARRAY
                    : array_element_type(element) ? element
                                                  : array_type_of(element);
    if (!type)
        return err_set(err, ERR_UNDEFINED_OBJECT, "could not find array type for data type %s",
                       type_name(element, &f->scratch));
    if (element == TYPE_RECORD)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "variable \"%s\" has pseudo-type record[]",
                       var->name);
    slot->shape = NULL;
    slot->keeps_shape = false;
    int rc = slot_declare(f, slot, type, slot->value.typmod, err);
    slot->collation = collation;
    return rc;
}

/* Returns the shape of a record result, whose fields have the domains of the output parameters. */
static const struct shape *shape_of_result(struct frame *f)
{
    const struct routine_call *call = &f->routine->call;
    const struct cat_function *function = f->routine->object->function;
    struct routine_column *columns =
        arena_memdup(&f->scratch, call->columns, call->n_columns * sizeof *columns);
    for (uint32_t i = 0, at = 0; i < function->n_params && at < call->n_columns; i++) {
        const struct cat_param *param = &function->params[i];
        if (cat_param_is_output(param))
            columns[at++].domain = catalog_domain(&f->s->view, param->type) ? param->type : 0;
    }
    return shape_of(f, TYPE_RECORD, columns, call->n_columns);
}

static int declare_collation(struct frame *f, struct slot *slot, const struct pl_var *var,
                             struct err *err)
{
    const struct type_info *info = type_info(slot->value.type);
    if (!info || !info->collation)
        return err_set(err, ERR_DATATYPE_MISMATCH, "collations are not supported by type %s",
                       type_name(slot->value.type, &f->scratch));
    return collation_find(&f->s->view, var->collation_schema, var->collation, &slot->collation,
                          err);
}

int slots_declare(struct frame *f, struct err *err)
{
    const struct routine *r = f->routine;
    const struct routine_call *call = &r->call;
    struct slot *result = &f->slots[r->pl.result_var];
    int rc = 0;
    for (uint32_t i = 0, var = 0; i < call->n_params && !rc; i++)
        if (!r->in_sql || cat_param_is_input(&r->object->function->params[i]))
            rc = slot_declare(f, &f->slots[var++], call->types[i], -1, err);
    if (!rc)
        rc = slot_declare(f, result, r->is_trigger ? TYPE_RECORD : call->result, -1, err);
    if (!rc && call->n_columns && call->result == TYPE_RECORD) {
        slot_declare_row(f, result, shape_of_result(f));
        result->keeps_shape = true;
    }
    for (uint32_t i = r->pl.result_var + 1; i < r->pl.n_vars && !rc; i++) {
        rc = r->pl.vars[i].is_array ? declare_array(f, &f->slots[i], &r->pl.vars[i], err)
                                    : declare_var(f, &f->slots[i], &r->pl.vars[i], err);
        if (!rc && r->pl.vars[i].collation)
            rc = declare_collation(f, &f->slots[i], &r->pl.vars[i], err);
    }
    f->typed_key = rc ? 0 : f->key;
    return rc;
}
