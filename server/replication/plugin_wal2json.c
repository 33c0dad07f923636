/* plugin_wal2json.c: the two JSON formats of wal2json. Version 1 has an object for each
 * transaction, and version 2 one for each change. */
#include "base/json/json.h"
#include "planner/catalog/public_type.h"
#include "server/replication/wal2json_options.h"
#include "server/session/session_admission.h"

enum { MESSAGE_COPIES = 4, MESSAGE_BYTES_MAX = 1 << 29 };

enum column_set { ALL_COLUMNS, IDENTITY_COLUMNS, PRIMARY_COLUMNS };
enum property { NAME, TYPE, TYPE_NUMBER, VALUE, OPTIONAL, POSITION, PROPERTIES };
static const char *const property_names[] = {"name",  "type",     "typeoid",
                                             "value", "optional", "position"};

struct wal2json {
    struct wal2json_options options;
    uint64_t change_count; /* Of the current transaction. */
};

struct tuple {
    const struct change_table *table;
    const struct change_row *row;
    enum column_set set;
};

static const struct wal2json_options *options_of(const struct plugin_context *c)
{
    return &((const struct wal2json *)c->state)->options;
}

static bool is_set(const struct plugin_context *c, enum wal2json_flag flag)
{
    return options_of(c)->flags[flag];
}

static bool is_version_1(const struct plugin_context *c)
{
    return options_of(c)->version == 1;
}

static int open_plugin(struct plugin_context *c, const struct plugin_option *options,
                       struct err *err)
{
    struct wal2json *w = c->state = arena_new(&c->arena, struct wal2json);
    return wal2json_options_read(options, &c->arena, &w->options, err);
}

/* Appends JSON syntax, whose white space is kept only under pretty-print. */
static void put(struct plugin_context *c, const char *syntax)
{
    bool is_pretty = is_set(c, WAL2JSON_PRETTY) && is_version_1(c);
    for (; *syntax; syntax++)
        if (is_pretty || *syntax > ' ')
            buf_put_u8(&c->out, (uint8_t)*syntax);
}

static void put_string(struct plugin_context *c, const char *syntax, const char *text)
{
    put(c, syntax);
    json_put_string(text, strlen(text), &c->out);
}

static void put_lsn(struct plugin_context *c, const char *syntax, uint64_t lsn)
{
    put(c, syntax);
    buf_printf(&c->out, "\"" LSN_FORMAT "\"", LSN_PARTS(lsn));
}

/* ---- columns ---- */

static void put_type(struct plugin_context *c, struct change_column column)
{
    bool is_domain = column.type_name && (strcmp(column.type_name, column.base_name) != 0 ||
                                          strcmp(column.type_schema, column.base_schema) != 0);
    if (is_domain && is_set(c, WAL2JSON_BASE_TYPES)) {
        column.declared_type = column.type;
        column.type_schema = column.base_schema;
        column.type_name = strcmp(column.base_schema, "pg_catalog") == 0 ? NULL : column.base_name;
    }
    buf_reset(&c->scratch);
    if (is_set(c, WAL2JSON_TYPMOD) || !is_version_1(c))
        plugin_put_type(c, &column, change_declared_typmod(&column), &c->scratch);
    else
        buf_put_text(&c->scratch,
                     column.type_name ? column.type_name : type_info(column.declared_type)->name);
    const char *name = buf_text(&c->scratch);
    size_t quotes = *name == '"' && strchr(name + 1, '"') == name + c->scratch.len - 1;
    json_put_string(name + quotes, c->scratch.len - 2 * quotes, &c->out);
}

static int put_value(struct plugin_context *c, const struct change_row *row,
                     const struct change_column *column, struct err *err)
{
    uint32_t type =
        is_version_1(c) && is_set(c, WAL2JSON_BASE_TYPES) ? column->type : column->declared_type;
    if (row->values[column->position].null) {
        put(c, "null");
        return 0;
    }
    if (plugin_print_value(c, row, column, err))
        return err->code;
    const char *text = buf_text(&c->scratch);
    if (type == TYPE_BOOL)
        put(c, *text == 't' ? "true" : "false");
    else if (plugin_is_number(type) && !is_set(c, WAL2JSON_NUMBER_STRINGS))
        put(c, strpbrk(text, "NI") ? "null" : text); /* JSON has no NaN or Infinity. */
    else
        put_string(c, "", type == TYPE_BYTEA && strncmp(text, "\\x", 2) == 0 ? text + 2 : text);
    return 0;
}

static bool has_property(const struct plugin_context *c, enum column_set set,
                         enum property property)
{
    switch (property) {
    case TYPE:
        return is_set(c, WAL2JSON_TYPES) || (is_version_1(c) && set == PRIMARY_COLUMNS);
    case TYPE_NUMBER:
        return is_set(c, WAL2JSON_TYPE_OIDS) && !(is_version_1(c) && set == PRIMARY_COLUMNS);
    case VALUE:
        return set != PRIMARY_COLUMNS;
    case OPTIONAL:
        return set == ALL_COLUMNS && is_set(c, WAL2JSON_NOT_NULL);
    case POSITION:
        return set == ALL_COLUMNS && is_set(c, WAL2JSON_POSITIONS);
    default:
        return true;
    }
}

static int put_property(struct plugin_context *c, const struct change_row *row,
                        const struct change_column *column, enum property property, struct err *err)
{
    if (property == VALUE)
        return put_value(c, row, column, err);
    if (property == NAME)
        put_string(c, "", column->name);
    else if (property == TYPE)
        put_type(c, *column);
    else if (property == OPTIONAL)
        put(c, column->is_not_null ? "false" : "true");
    else
        buf_printf(&c->out, "%u",
                   property == POSITION ? column->attnum
                                        : public_type_oid(&c->s->view, column->declared_type));
    return 0;
}

static bool is_in_set(const struct change_column *column, struct tuple t)
{
    if (column->is_virtual)
        return false;
    if (t.set == ALL_COLUMNS)
        return !change_is_unchanged(t.row, column->position);
    return t.set == IDENTITY_COLUMNS ? column->is_identity : column->is_primary;
}

static int put_array(struct plugin_context *c, struct tuple t, enum property property,
                     struct err *err)
{
    const char *separator = "";
    for (uint32_t i = 0; i < t.table->column_count; i++) {
        const struct change_column *column = &t.table->columns[i];
        if (!is_in_set(column, t) ||
            (t.set == IDENTITY_COLUMNS && t.row->values[column->position].null) ||
            (property == TYPE && !is_set(c, WAL2JSON_TYPES)))
            continue;
        put(c, separator);
        separator = ", ";
        if (put_property(c, t.row, column, property, err))
            return err->code;
    }
    return 0;
}

/* Version 1 has an array for each property. */
static int put_arrays(struct plugin_context *c, struct tuple t, struct err *err)
{
    static const enum property order[] = {NAME, TYPE, TYPE_NUMBER, POSITION, OPTIONAL, VALUE};
    static const char *const openings[] = {",\n", ",\n\t\t\t\"oldkeys\": {\n",
                                           ",\n\t\t\t\"pk\": {\n"};
    static const char *const prefixes[] = {"\t\t\t\"column", "\t\t\t\t\"key", "\t\t\t\t\"pk"};
    for (size_t i = 0; i < PROPERTIES; i++) {
        if (!has_property(c, t.set, order[i]))
            continue;
        put(c, i ? ",\n" : openings[t.set]);
        put(c, prefixes[t.set]);
        put(c, property_names[order[i]]);
        put(c, "s\": [");
        if (put_array(c, t, order[i], err))
            return err->code;
        put(c, "]");
    }
    put(c, t.set == ALL_COLUMNS ? "" : "\n\t\t\t}");
    return 0;
}

/* Version 2 has an object for each column. */
static int put_objects(struct plugin_context *c, struct tuple t, struct err *err)
{
    static const char *const openings[] = {",\"columns\":[", ",\"identity\":[", ",\"pk\":["};
    const char *opening = "{\"";
    put(c, openings[t.set]);
    for (uint32_t i = 0; i < t.table->column_count; i++) {
        if (!is_in_set(&t.table->columns[i], t))
            continue;
        for (enum property property = NAME; property < PROPERTIES; property++) {
            if (!has_property(c, t.set, property))
                continue;
            put(c, property == NAME ? opening : ",\"");
            put(c, property_names[property]);
            put(c, "\":");
            if (put_property(c, t.row, &t.table->columns[i], property, err))
                return err->code;
        }
        put(c, "}");
        opening = ",{\"";
    }
    put(c, "]");
    return 0;
}

/* ---- events ---- */

/* Begins an object of version 2. */
static int put_action(struct plugin_context *c, char action, uint64_t lsn, struct err *err)
{
    buf_printf(&c->out, "{\"action\":\"%c\"", action);
    if (is_set(c, WAL2JSON_XIDS))
        buf_printf(&c->out, c->xid ? ",\"xid\":%u" : ",\"xid\":null", c->xid);
    if (is_set(c, WAL2JSON_TIMESTAMP)) {
        put(c, c->xid ? ",\"timestamp\":\"" : ",\"timestamp\":null");
        if (c->xid && plugin_put_time(c, err))
            return err->code;
        put(c, c->xid ? "\"" : "");
    }
    if (is_set(c, WAL2JSON_LSN))
        put_lsn(c, ",\"lsn\":", lsn);
    return 0;
}

static int write_boundary(struct plugin_context *c, char action, struct err *err)
{
    if (!is_set(c, WAL2JSON_TRANSACTION))
        return 0;
    if (put_action(c, action, c->commit_lsn, err))
        return err->code;
    if (is_set(c, WAL2JSON_LSN))
        put_lsn(c, ",\"nextlsn\":", c->end_lsn);
    put(c, "}");
    return plugin_emit(c, err);
}

static int end_piece(struct plugin_context *c, struct err *err)
{
    if (!is_version_1(c) || is_set(c, WAL2JSON_CHUNKS))
        return plugin_emit(c, err);
    if (c->out.len < MESSAGE_BYTES_MAX &&
        c->out.len * MESSAGE_COPIES < session_statement_limit(c->s))
        return 0;
    err_set(err, ERR_OUT_OF_MEMORY, "transaction is too large for one wal2json message");
    return err_hint(err, "Use the option write-in-chunks, or format-version 2.");
}

static int write_begin(struct plugin_context *c, struct err *err)
{
    if (!is_version_1(c))
        return write_boundary(c, 'B', err);
    ((struct wal2json *)c->state)->change_count = 0;
    put(c, "{\n");
    if (is_set(c, WAL2JSON_XIDS)) {
        put(c, "\t\"xid\": ");
        buf_printf(&c->out, "%u", c->xid);
        put(c, ",\n");
    }
    if (is_set(c, WAL2JSON_LSN)) {
        put_lsn(c, "\t\"nextlsn\": ", c->end_lsn);
        put(c, ",\n");
    }
    if (is_set(c, WAL2JSON_TIMESTAMP)) {
        put(c, "\t\"timestamp\": \"");
        if (plugin_put_time(c, err))
            return err->code;
        put(c, "\",\n");
    }
    put(c, "\t\"change\": [");
    return end_piece(c, err);
}

static int write_commit(struct plugin_context *c, struct err *err)
{
    if (!is_version_1(c))
        return write_boundary(c, 'C', err);
    put(c, is_set(c, WAL2JSON_CHUNKS) ? "\t]\n}" : "\n\t]\n}");
    return plugin_emit(c, err);
}

static int begin_change(struct plugin_context *c, enum change_kind kind,
                        const struct change_table *table, struct err *err)
{
    struct wal2json *w = c->state;
    if (is_version_1(c)) {
        if (c->xid)
            put(c, is_set(c, WAL2JSON_CHUNKS) ? "" : "\n");
        else
            put(c, "{\n\t\"change\": [\n");
        put(c, c->xid && w->change_count++ ? "\t\t,{\n" : "\t\t{\n");
        put_string(c, "\t\t\t\"kind\": ", wal2json_action_name(kind));
    } else if (put_action(c, (char)kind, c->lsn, err)) {
        return err->code;
    }
    if (table && is_set(c, WAL2JSON_SCHEMAS))
        put_string(c, ",\n\t\t\t\"schema\": ", table->schema);
    if (table)
        put_string(c, ",\n\t\t\t\"table\": ", table->name);
    return 0;
}

static bool has_columns(const struct change_table *table, enum column_set set)
{
    for (uint32_t i = 0; i < table->column_count; i++)
        if (is_in_set(&table->columns[i], (struct tuple){.set = set}))
            return true;
    return false;
}

static int write_row(struct plugin_context *c, struct plugin_relation *relation,
                     const struct change *change, struct err *err)
{
    const struct change_table *table = relation->definition.tables;
    struct tuple all = {table, change->new_row, ALL_COLUMNS};
    struct tuple identity = {table, change->old_row ? change->old_row : change->new_row,
                             IDENTITY_COLUMNS};
    struct tuple key = {table, identity.row, PRIMARY_COLUMNS};
    bool has_old = change->kind != CHANGE_INSERT, has_key = is_set(c, WAL2JSON_PRIMARY_KEY);
    if (!wal2json_wants_change(options_of(c), change->kind, table))
        return 0;
    if (!identity.row || (has_old && !has_columns(table, IDENTITY_COLUMNS))) {
        if (!relation->state) /* One warning for each table keeps the output bounded. */
            session_notice(c->s, "WARNING", ERR_WARNING,
                           "table \"%s\" without primary key or replica identity is nothing",
                           table->name);
        relation->state = relation;
        return 0;
    }
    if (begin_change(c, change->kind, table, err))
        return err->code;
    if (is_version_1(c)) {
        has_key &= has_columns(table, PRIMARY_COLUMNS);
        if ((all.row && put_arrays(c, all, err)) || (has_key && put_arrays(c, key, err)) ||
            (has_old && put_arrays(c, identity, err)))
            return err->code;
    } else if ((all.row && put_objects(c, all, err)) ||
               (has_old && put_objects(c, identity, err)) ||
               (has_key && put_objects(c, key, err))) {
        return err->code;
    }
    put(c, "\n\t\t}");
    return end_piece(c, err);
}

static int write_truncate(struct plugin_context *c, const struct change *change, struct err *err)
{
    for (uint32_t i = 0; !is_version_1(c) && i < change->truncate.count; i++) {
        const struct plugin_relation *relation =
            intmap_get(&c->relations, change->truncate.tables[i]);
        if (!wal2json_wants_change(options_of(c), CHANGE_TRUNCATE, relation->definition.tables))
            continue;
        if (begin_change(c, CHANGE_TRUNCATE, relation->definition.tables, err))
            return err->code;
        put(c, "}");
        if (plugin_emit(c, err))
            return err->code;
    }
    return 0;
}

static int write_message(struct plugin_context *c, const struct change *change, struct err *err)
{
    const char *content = change->message.len ? (const char *)change->message.content : "";
    if (!wal2json_wants_message(options_of(c), change->message.prefix))
        return 0;
    if (begin_change(c, CHANGE_MESSAGE, NULL, err))
        return err->code;
    put(c, ",\n\t\t\t\"transactional\": ");
    put(c, c->xid ? "true" : "false");
    put_string(c, ",\n\t\t\t\"prefix\": ", change->message.prefix);
    put(c, ",\n\t\t\t\"content\": ");
    json_put_string(content, strnlen(content, change->message.len), &c->out);
    put(c, "\n\t\t}");
    if (c->xid || !is_version_1(c))
        return end_piece(c, err);
    put(c, "\n\t]\n}");
    return plugin_emit(c, err);
}

const struct plugin plugin_wal2json = {.name = "wal2json",
                                       .capture = CAPTURE_ALL,
                                       .open = open_plugin,
                                       .begin = write_begin,
                                       .row = write_row,
                                       .truncate = write_truncate,
                                       .message = write_message,
                                       .commit = write_commit};
