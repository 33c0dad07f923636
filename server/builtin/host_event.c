#include "server/builtin/host_event.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "server/session/ddl_event.h"
#include "types/type/array.h"
#include "types/type/record.h"

enum { COMMAND_COLUMNS = 9, DROP_COLUMNS = 12, ROW_WORK_UNITS = 100 };

static void add_field(struct buf *row, const char *name, uint32_t type, struct datum value)
{
    record_add(row, type, name, (uint32_t)strlen(name), &value);
}

static struct datum make_text(const char *text)
{
    return text ? datum_bytes(text, (uint32_t)strlen(text)) : datum_null(PHYS_BYTES);
}

static struct datum make_bool(bool value)
{
    return (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .u.b = value};
}

static struct datum make_array(struct cat_texts texts, struct arena *arena)
{
    struct array_builder array;
    array_begin(&array, TYPE_TEXT);
    for (uint32_t i = 0; i < texts.n; i++) {
        struct datum text = make_text(texts.items[i]);
        array_add(&array, &text);
    }
    return array_end(&array, arena);
}

static void begin_row(struct buf *row, uint32_t column_count, struct object_address address)
{
    struct datum class_oid = datum_i64(address.class_oid), oid = datum_i64(address.oid);
    struct datum column = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = address.column};
    class_oid.null = oid.null = column.null = !address.oid;
    record_begin(row, column_count);
    add_field(row, "classid", TYPE_OID, class_oid);
    add_field(row, "objid", TYPE_OID, oid);
    add_field(row, "objsubid", TYPE_INT4, column);
}

static void end_row(struct array_builder *rows, struct buf *take_row)
{
    struct datum row = datum_bytes(take_row->data, (uint32_t)take_row->len);
    array_add(rows, &row);
    buf_done(take_row);
    compute_tick(ROW_WORK_UNITS);
}

static int add_command(struct host_answer *a, const struct ddl_event_command *command,
                       struct array_builder *rows, struct err *err)
{
    struct object_names names = {.type = command->type};
    struct buf row = {0};
    if (!command->type) {
        int rc = object_list_names(a->view, command->address, NULL, a->arena, &names, err);
        if (rc || !names.identity) /* A trigger may have dropped the object. */
            return rc;
        uint32_t class_oid = command->address.class_oid;
        if (class_oid == CLASS_TRIGGER || class_oid == CLASS_POLICY)
            names.schema = NULL;
    }
    begin_row(&row, COMMAND_COLUMNS, command->address);
    add_field(&row, "command_tag", TYPE_TEXT, make_text(command->tag));
    add_field(&row, "object_type", TYPE_TEXT, make_text(names.type));
    add_field(&row, "schema_name", TYPE_TEXT, make_text(names.schema));
    add_field(&row, "object_identity", TYPE_TEXT, make_text(names.identity));
    add_field(&row, "in_extension", TYPE_BOOL, make_bool(command->is_in_extension));
    /* In PostgreSQL, only functions in C can look into this value. */
    add_field(&row, "command", TYPE_PG_DDL_COMMAND, make_text(""));
    end_row(rows, &row);
    return 0;
}

int host_event_list_commands(struct host_answer *a, struct err *err)
{
    const struct ddl_event *event = a->host->session->ddl_event;
    if (!event)
        return err_set(
            err, ERR_EVENT_TRIGGER_PROTOCOL_VIOLATED,
            "pg_event_trigger_ddl_commands() can only be called in an event trigger function");
    const struct ddl_event_command *commands =
        (const struct ddl_event_command *)event->commands.data;
    struct array_builder rows;
    int rc = 0;
    array_begin(&rows, TYPE_RECORD);
    for (size_t i = 0; !rc && i < event->commands.len / sizeof *commands; i++)
        rc = add_command(a, &commands[i], &rows, err);
    *a->out = array_end(&rows, a->arena);
    return rc;
}

int host_event_list_dropped(struct host_answer *a, struct err *err)
{
    const struct ddl_event *event = a->host->session->ddl_event;
    if (!event || !event->is_in_sql_drop)
        return err_set(err, ERR_EVENT_TRIGGER_PROTOCOL_VIOLATED,
                       "pg_event_trigger_dropped_objects() can only be called in a sql_drop event "
                       "trigger function");
    const struct ddl_event_drop *drops = (const struct ddl_event_drop *)event->drops.data;
    struct array_builder rows;
    array_begin(&rows, TYPE_RECORD);
    for (size_t i = 0; i < event->drops.len / sizeof *drops; i++) {
        const struct object_names *names = &drops[i].names;
        struct buf row = {0};
        begin_row(&row, DROP_COLUMNS, drops[i].address);
        add_field(&row, "original", TYPE_BOOL, make_bool(drops[i].is_original));
        add_field(&row, "normal", TYPE_BOOL, make_bool(drops[i].is_normal));
        add_field(&row, "is_temporary", TYPE_BOOL, make_bool(names->is_temporary));
        add_field(&row, "object_type", TYPE_TEXT, make_text(names->type));
        add_field(&row, "schema_name", TYPE_TEXT, make_text(names->schema));
        add_field(&row, "object_name", TYPE_TEXT, make_text(names->name));
        add_field(&row, "object_identity", TYPE_TEXT, make_text(names->identity));
        add_field(&row, "address_names", TYPE_TEXT_ARRAY, make_array(names->names, a->arena));
        add_field(&row, "address_args", TYPE_TEXT_ARRAY, make_array(names->args, a->arena));
        end_row(&rows, &row);
    }
    *a->out = array_end(&rows, a->arena);
    return 0;
}
