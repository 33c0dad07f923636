/* plugin_test_decoding.c: the text format of PostgreSQL's test_decoding. */
#include "planner/catalog/deparse/system_def.h"
#include "server/replication/plugin.h"

/* The last two ask for events that never occur: transactions are whole, and rewrites change no
 * row. */
enum flag { XIDS, TIMESTAMP, FORCE_BINARY, SKIP_EMPTY, ONLY_LOCAL, STREAM, REWRITES, FLAGS };
static const char *const flag_names[FLAGS] = {
    "include-xids", "include-timestamp", "force-binary",    "skip-empty-xacts",
    "only-local",   "stream-changes",    "include-rewrites"};

static bool is_set(const struct plugin_context *c, enum flag flag)
{
    return ((const bool *)c->state)[flag];
}

static int open_plugin(struct plugin_context *c, const struct plugin_option *options,
                       struct err *err)
{
    bool *flags = c->state = arena_array(&c->arena, bool, FLAGS);
    flags[XIDS] = true;
    for (; options; options = options->next)
        if (plugin_option_flag(options, flag_names, flags, FLAGS, err))
            return err->code;
    c->is_binary = flags[FORCE_BINARY];
    c->skips_origins = flags[ONLY_LOCAL];
    return 0;
}

static void put_boundary(struct plugin_context *c, const char *word)
{
    buf_put_text(&c->out, word);
    if (is_set(c, XIDS))
        buf_printf(&c->out, " %u", c->xid);
}

static int write_begin(struct plugin_context *c, struct err *err)
{
    put_boundary(c, "BEGIN");
    return plugin_emit(c, err);
}

static int write_commit(struct plugin_context *c, struct err *err)
{
    put_boundary(c, "COMMIT");
    if (is_set(c, TIMESTAMP)) {
        buf_put_text(&c->out, " (at ");
        if (plugin_put_time(c, err))
            return err->code;
        buf_put_u8(&c->out, ')');
    }
    return plugin_emit(c, err);
}

static void put_literal(struct plugin_context *c, uint32_t type)
{
    const char *text = buf_text(&c->scratch);
    if (type == TYPE_BOOL) {
        buf_put_text(&c->out, *text == 't' ? "true" : "false");
    } else if (plugin_is_number(type)) {
        buf_put_text(&c->out, text);
    } else {
        buf_put_text(&c->out, type == TYPE_BIT || type == TYPE_VARBIT ? "B'" : "'");
        for (const char *quote; (quote = strchr(text, '\'')); text = quote + 1) {
            buf_put(&c->out, text, (size_t)(quote - text));
            buf_put_text(&c->out, "''");
            task_tick(c->task, 1);
        }
        buf_put_text(&c->out, text);
        buf_put_u8(&c->out, '\'');
    }
}

static int put_row(struct plugin_context *c, const struct change_table *table,
                   const struct change_row *row, bool skips_nulls, struct err *err)
{
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct change_column *column = &table->columns[i];
        bool is_null = row->values[column->position].null;
        if (is_null && skips_nulls)
            continue;
        buf_put_u8(&c->out, ' ');
        system_def_name(&c->out, column->name);
        buf_put_u8(&c->out, '[');
        plugin_put_type(c, column, TYPMOD_UNASKED, &c->out);
        buf_put_text(&c->out, "]:");
        if (is_null) {
            buf_put_text(&c->out, change_is_unchanged(row, column->position)
                                      ? "unchanged-toast-datum"
                                      : "null");
            continue;
        }
        if (plugin_print_value(c, row, column, err))
            return err->code;
        put_literal(c, column->declared_type);
    }
    return 0;
}

static void put_table(struct buf *out, const char *before, const struct plugin_relation *relation)
{
    buf_put_text(out, before);
    system_def_name(out, relation->definition.tables->schema);
    buf_put_u8(out, '.');
    system_def_name(out, relation->definition.tables->name);
}

static int write_row(struct plugin_context *c, struct plugin_relation *relation,
                     const struct change *change, struct err *err)
{
    const struct change_table *table = relation->definition.tables;
    put_table(&c->out, "table ", relation);
    if (change->kind == CHANGE_UPDATE)
        buf_put_text(&c->out, change->old_row ? ": UPDATE: old-key:" : ": UPDATE:");
    else if (change->kind == CHANGE_DELETE)
        buf_put_text(&c->out, change->old_row ? ": DELETE:" : ": DELETE: (no-tuple-data)");
    else
        buf_put_text(&c->out, ": INSERT:");
    if (change->old_row && put_row(c, table, change->old_row, true, err))
        return err->code;
    if (change->old_row && change->new_row)
        buf_put_text(&c->out, " new-tuple:");
    if (change->new_row && put_row(c, table, change->new_row, false, err))
        return err->code;
    return plugin_emit(c, err);
}

static int write_truncate(struct plugin_context *c, const struct change *change, struct err *err)
{
    uint8_t options = change->truncate.options;
    for (uint32_t i = 0; i < change->truncate.count; i++)
        put_table(&c->out, i ? ", " : "table ",
                  intmap_get(&c->relations, change->truncate.tables[i]));
    buf_printf(&c->out, ": TRUNCATE:%s%s%s",
               options & CHANGE_RESTART_IDENTITY ? " restart_seqs" : "",
               options & CHANGE_CASCADE ? " cascade" : "", options ? "" : " (no-flags)");
    return plugin_emit(c, err);
}

static int write_message(struct plugin_context *c, const struct change *change, struct err *err)
{
    buf_printf(&c->out, "message: transactional: %d prefix: %s, sz: %zu content:",
               change->message.is_transactional, change->message.prefix, change->message.len);
    buf_put(&c->out, change->message.content, change->message.len);
    return plugin_emit(c, err);
}

const struct plugin plugin_test_decoding = {.name = "test_decoding",
                                            .capture = CAPTURE_ALL,
                                            .open = open_plugin,
                                            .begin = write_begin,
                                            .row = write_row,
                                            .truncate = write_truncate,
                                            .message = write_message,
                                            .commit = write_commit};
