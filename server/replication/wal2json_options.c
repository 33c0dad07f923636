/* wal2json_options.c: parses the options of wal2json. In its lists, a backslash escapes a
 * character. */
#include "server/replication/wal2json_options.h"

#include "base/runtime/compute.h"

#define SPACES " \t\n\r"

struct wal2json_pattern {
    const char *schema, *name; /* NULL matches everything. */
    struct wal2json_pattern *next;
};

static const char *const flag_names[WAL2JSON_FLAGS] = {"include-transaction",
                                                       "include-xids",
                                                       "include-timestamp",
                                                       "include-pk",
                                                       "include-schemas",
                                                       "include-types",
                                                       "include-type-oids",
                                                       "include-typmod",
                                                       "include-domain-data-type",
                                                       "include-column-positions",
                                                       "include-not-null",
                                                       "pretty-print",
                                                       "write-in-chunks",
                                                       "include-lsn",
                                                       "numeric-data-types-as-string",
                                                       "include-default",
                                                       "include-origin"};
static const char *const list_names[WAL2JSON_LISTS] = {
    "add-tables", "filter-tables", "add-msg-prefixes", "filter-msg-prefixes", "actions"};

const char *wal2json_action_name(enum change_kind kind)
{
    switch (kind) {
    case CHANGE_INSERT:
        return "insert";
    case CHANGE_UPDATE:
        return "update";
    case CHANGE_DELETE:
        return "delete";
    case CHANGE_TRUNCATE:
        return "truncate";
    default:
        return "message";
    }
}

static bool is_action(const char *name)
{
    for (const char *kind = "IUDT"; name && *kind; kind++)
        if (strcmp(name, wal2json_action_name((enum change_kind)kind[0])) == 0)
            return true;
    return false;
}

static const char *take_part(const char **at, const char *ends, bool has_wildcards,
                             struct arena *arena)
{
    struct buf part = {0};
    const char *start = *at;
    for (; !strchr(ends, **at); ++*at, compute_tick(1)) {
        *at += **at == '\\' && (*at)[1];
        buf_put_u8(&part, (uint8_t)(*at)[0]);
    }
    const char *text = has_wildcards && part.len == 1 && *start == '*'
                           ? NULL
                           : arena_strdup(arena, buf_text(&part));
    buf_done(&part);
    return text;
}

static bool read_list(const char *at, enum wal2json_list list, struct arena *arena,
                      struct wal2json_pattern **out)
{
    bool has_tables = list <= WAL2JSON_FILTERED_TABLES;
    for (at += strspn(at, SPACES); *at; at += strspn(at, SPACES)) {
        struct wal2json_pattern *pattern = arena_new(arena, struct wal2json_pattern);
        pattern->schema = has_tables ? take_part(&at, ".," SPACES, true, arena) : NULL;
        if (has_tables && *at++ != '.')
            return false;
        pattern->name = take_part(&at, "," SPACES, has_tables, arena);
        pattern->next = *out;
        *out = pattern;
        at += strspn(at, SPACES);
        if ((pattern->name && !*pattern->name) ||
            (list == WAL2JSON_ACTIONS && !is_action(pattern->name)))
            return false;
        if (*at && *at++ != ',')
            return false;
    }
    return true;
}

static int read_option(const struct plugin_option *option, struct arena *arena,
                       struct wal2json_options *out, struct err *err)
{
    const char *value = option->value ? option->value : "";
    for (enum wal2json_list list = 0; list < WAL2JSON_LISTS; list++) {
        if (!plugin_option_is(option, list_names[list]))
            continue;
        out->lists[list] = NULL;
        return read_list(value, list, arena, &out->lists[list])
                   ? 0
                   : err_set(err, ERR_INVALID_NAME,
                             "could not parse value \"%s\" for parameter \"%s\"", value,
                             option->name);
    }
    if (plugin_option_is(option, "filter-origins"))
        return session_unsupported(err, "the wal2json option filter-origins");
    if (!plugin_option_is(option, "format-version"))
        return plugin_option_flag(option, flag_names, out->flags, WAL2JSON_FLAGS, err);
    if (strcmp(value, "1") != 0 && strcmp(value, "2") != 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "client sent format_version=%s but we only support formats 1 and 2", value);
    out->version = *value - '0';
    return 0;
}

int wal2json_options_read(const struct plugin_option *options, struct arena *arena,
                          struct wal2json_options *out, struct err *err)
{
    *out = (struct wal2json_options){.version = 1,
                                     .flags = {[WAL2JSON_TRANSACTION] = true,
                                               [WAL2JSON_SCHEMAS] = true,
                                               [WAL2JSON_TYPES] = true,
                                               [WAL2JSON_TYPMOD] = true}};
    for (; options; options = options->next)
        if (read_option(options, arena, out, err))
            return err->code;
    if (out->flags[WAL2JSON_DEFAULTS])
        return session_unsupported(err, "the wal2json option include-default");
    return out->flags[WAL2JSON_ORIGIN]
               ? session_unsupported(err, "the wal2json option include-origin")
               : 0;
}

static bool is_listed(const struct wal2json_pattern *p, const char *schema, const char *name)
{
    for (; p; p = p->next, compute_tick(1))
        if ((!p->schema || strcmp(p->schema, schema) == 0) &&
            (!p->name || strcmp(p->name, name) == 0))
            return true;
    return false;
}

static bool is_selected(const struct wal2json_pattern *added,
                        const struct wal2json_pattern *filtered, const char *schema,
                        const char *name)
{
    return (!added || is_listed(added, schema, name)) && !is_listed(filtered, schema, name);
}

bool wal2json_wants_change(const struct wal2json_options *options, enum change_kind kind,
                           const struct change_table *table)
{
    return is_selected(options->lists[WAL2JSON_ACTIONS], NULL, "", wal2json_action_name(kind)) &&
           is_selected(options->lists[WAL2JSON_ADDED_TABLES],
                       options->lists[WAL2JSON_FILTERED_TABLES], table->schema, table->name);
}

bool wal2json_wants_message(const struct wal2json_options *options, const char *prefix)
{
    return is_selected(options->lists[WAL2JSON_ADDED_PREFIXES],
                       options->lists[WAL2JSON_FILTERED_PREFIXES], "", prefix);
}
