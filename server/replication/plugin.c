/* plugin.c: the list of output plugins, and the functions that they share. */
#include "server/replication/plugin.h"

#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/runtime/compute.h"
#include "base/sqlstate.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/system_def.h"
#include "types/type/array.h"
#include "types/type/extension.h"

const struct plugin *plugin_find(const char *name, struct err *err)
{
    static const struct plugin *const plugins[] = {&plugin_pgoutput, &plugin_test_decoding,
                                                   &plugin_wal2json, NULL};
    for (size_t i = 0; plugins[i]; i++)
        if (strcmp(plugins[i]->name, name) == 0)
            return plugins[i];
    err_set(err, (enum err_code)sqlstate_code("58P01"),
            "could not access file \"%s\": No such file or directory", name);
    err_hint(err, "The output plugins are pgoutput, test_decoding and wal2json.");
    return NULL;
}

enum capture_level plugin_capture_level(const char *name)
{
    struct err unknown;
    const struct plugin *plugin = plugin_find(name, &unknown);
    return plugin ? plugin->capture : CAPTURE_ALL;
}

void plugin_charge_buffers(struct plugin_context *c)
{
    uint64_t bytes = c->out.cap + c->scratch.cap;
    mem_untag_buf(&c->out);
    mem_untag_buf(&c->scratch);
    if (bytes == c->charged_bytes)
        return;
    mem_release(&c->s->account, c->charged_bytes);
    mem_charge_always(&c->s->account, bytes);
    c->charged_bytes = bytes;
}

int plugin_check_memory(const struct plugin_context *c, struct err *err)
{
    const struct mem_account *own = &c->s->account, *node = own->parent;
    while (node->parent) /* The accounts of the role and the database are in between. */
        node = node->parent;
    return mem_used(node) > own->used_bytes + node->limit_bytes / 2 ? mem_check(own, err) : 0;
}

static int emit(struct plugin_context *c, bool is_preamble, struct err *err)
{
    plugin_charge_buffers(c);
    int rc = compute_check(1, err); /* A cancellation may have cut a value short. */
    if (!rc)
        rc = c->deliver(c, is_preamble, err);
    buf_reset(&c->out);
    return rc;
}

int plugin_emit(struct plugin_context *c, struct err *err)
{
    return emit(c, false, err);
}

int plugin_emit_preamble(struct plugin_context *c, struct err *err)
{
    return emit(c, true, err);
}

int plugin_refuse_value(const struct plugin_option *option, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "could not parse value \"%s\" for parameter \"%s\"",
                   option->value ? option->value : "", option->name);
}

int plugin_option_bool(const struct plugin_option *option, bool *out, struct err *err)
{
    const char *text = option->value ? option->value : "on";
    struct datum value;
    if (type_in(&(struct type_env){0}, TYPE_BOOL, -1, text, strlen(text), NULL, &value, err))
        return plugin_refuse_value(option, err);
    *out = value.u.b;
    return 0;
}

int plugin_option_flag(const struct plugin_option *option, const char *const *names, bool *flags,
                       size_t count, struct err *err)
{
    for (size_t i = 0; i < count; i++)
        if (plugin_option_is(option, names[i]))
            return plugin_option_bool(option, &flags[i], err);
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "option \"%s\" = \"%s\" is unknown",
                   option->name, option->value ? option->value : "(null)");
}

int plugin_print_value(struct plugin_context *c, const struct change_row *row,
                       const struct change_column *column, struct err *err)
{
    buf_reset(&c->scratch);
    return change_put_value(&c->s->type_env, row, column, false, &c->scratch, err);
}

bool plugin_is_number(uint32_t type)
{
    return type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8 || type == TYPE_OID ||
           type == TYPE_FLOAT4 || type == TYPE_FLOAT8 || type == TYPE_NUMERIC;
}

int plugin_put_time(struct plugin_context *c, struct err *err)
{
    struct datum time = datum_i64(c->commit_us);
    struct type_env env = {.zone = c->s->type_env.zone};
    return type_out(&env, TYPE_TIMESTAMPTZ, &time, &c->out, err);
}

static bool is_in_search_path(const struct catalog_view *view, const char *name)
{
    const struct cat_object *schema = catalog_view_named(view, CLASS_NAMESPACE, 0, name);
    for (uint32_t i = 0; schema && i < view->n_search_path; i++)
        if (view->search_path[i] == schema->oid)
            return true;
    return strcmp(name, "pg_catalog") == 0;
}

void plugin_put_type(const struct plugin_context *c, const struct change_column *column,
                     int32_t typmod, struct buf *out)
{
    const char *name = column->type_name;
    if (!name) {
        type_format(column->declared_type, typmod, out);
        return;
    }
    const struct type_info *built_in = type_by_name(name, strlen(name));
    bool is_hidden =
        built_in && !extension_has(built_in->oid) && !catalog_type_ahead(&c->s->view, name);
    if (is_hidden || !is_in_search_path(&c->s->view, column->type_schema)) {
        system_def_name(out, column->type_schema);
        buf_put_u8(out, '.');
    }
    bool is_array = *name == '_' && array_element_type(column->declared_type);
    system_def_name(out, name + is_array);
    if (typmod >= 0) { /* Only the types of built-in extensions have modifiers. */
        struct buf whole = {0};
        type_format(column->declared_type, typmod, &whole);
        const char *modifier = strchr(buf_text(&whole), '(');
        if (modifier)
            buf_put(out, modifier, strcspn(modifier, "["));
        buf_done(&whole);
    }
    buf_put_text(out, is_array ? "[]" : "");
}
