/* cairnsql_list.c: the lists of privileges, types, domains, extensions and settings. Their columns
 * and titles are those of psql. */
#include <string.h>

#include "client/cairnsql/cairnsql.h"

#define LINES(array) "pg_catalog.array_to_string(" array ", E'\\n')"
#define PRIVILEGES(acl) LINES(acl) " AS \"Access privileges\""
#define TYPE_DESCRIPTION "pg_catalog.obj_description(t.oid, 'pg_type') AS \"Description\""
#define TYPE_NAME "n.nspname AS \"Schema\", pg_catalog.format_type(t.oid, NULL) AS \"Name\", "
#define TYPES "pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace"
#define USER_SCHEMA "n.nspname NOT IN ('pg_catalog', 'information_schema')"

struct list {
    const char *command, *title;
    const char *columns;
    const char *more_columns, *plain_columns; /* They follow with and without a plus sign. */
    const char *source;                       /* The FROM list and a WHERE clause. */
    const char *name, *other_name;            /* The pattern must match one of these. */
    const char
        *visible;      /* The condition for a pattern without a schema, if objects have schemas. */
    const char *usual; /* The condition if there is neither a pattern nor an S. */
    const char *usual_title;
    const char *order;
};

static const struct list lists[] = {
    {"dp", "Access privileges",
     "n.nspname AS \"Schema\", c.relname AS \"Name\", k.word AS \"Type\", "
     "pg_catalog.array_to_string(c.relacl, E'\\n') AS \"Access privileges\", "
     "(SELECT pg_catalog.string_agg(attname || E':\\n  ' ||"
     "  pg_catalog.array_to_string(attacl, E'\\n  '), E'\\n' ORDER BY attnum)"
     " FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND NOT attisdropped)"
     " AS \"Column privileges\", "
     "(SELECT pg_catalog.string_agg(pg_catalog.concat(polname,"
     "  CASE WHEN NOT polpermissive THEN ' (RESTRICTIVE)' END,"
     "  ' (' || nullif(polcmd::text, '*') || ')', ':',"
     "  E'\\n  (u): ' || pg_catalog.pg_get_expr(polqual, polrelid),"
     "  E'\\n  (c): ' || pg_catalog.pg_get_expr(polwithcheck, polrelid),"
     "  E'\\n  to: ' || (SELECT pg_catalog.string_agg(rolname::text, ', ' ORDER BY rolname)"
     "   FROM pg_catalog.pg_roles r WHERE r.oid = ANY (polroles))), E'\\n')"
     " FROM pg_catalog.pg_policy WHERE polrelid = c.oid) AS \"Policies\"",
     .source = "pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace,"
               " (VALUES ('r', 'table'), ('v', 'view'), ('m', 'materialized view'),"
               " ('S', 'sequence'), ('f', 'foreign table'), ('p', 'partitioned table'))"
               " k (kind, word) WHERE k.kind = c.relkind::text",
     .name = "c.relname",
     .visible = "n.nspname !~ '^pg_' AND pg_catalog.pg_table_is_visible(c.oid)"},
    {"ddp", "Default access privileges",
     "r.rolname AS \"Owner\", n.nspname AS \"Schema\", CASE defaclobjtype WHEN 'r' THEN 'table'"
     " WHEN 'S' THEN 'sequence' WHEN 'f' THEN 'function' WHEN 'T' THEN 'type' ELSE 'schema' END"
     " AS \"Type\", " PRIVILEGES("defaclacl"),
     .source = "pg_catalog.pg_roles r, pg_catalog.pg_default_acl LEFT JOIN"
               " pg_catalog.pg_namespace n ON n.oid = defaclnamespace WHERE r.oid = defaclrole",
     .name = "n.nspname", .other_name = "r.rolname", .order = "1, 2, 3"},
    {"dT", "List of data types", TYPE_NAME,
     "t.typname AS \"Internal name\", CASE WHEN t.typrelid <> 0 THEN 'tuple' WHEN t.typlen < 0"
     " THEN 'var' ELSE t.typlen::text END AS \"Size\","
     " (SELECT pg_catalog.string_agg(enumlabel::text, E'\\n' ORDER BY enumsortorder)"
     " FROM pg_catalog.pg_enum WHERE enumtypid = t.oid) AS \"Elements\","
     " pg_catalog.pg_get_userbyid(t.typowner) AS \"Owner\","
     " pg_catalog.array_to_string(t.typacl, E'\\n') AS \"Access privileges\", " TYPE_DESCRIPTION,
     TYPE_DESCRIPTION,
     TYPES " WHERE t.typrelid NOT IN (SELECT oid FROM pg_catalog.pg_class WHERE relkind <> 'c')"
           " AND t.oid NOT IN (SELECT typarray FROM pg_catalog.pg_type)",
     "t.typname", "pg_catalog.format_type(t.oid, NULL)", "pg_catalog.pg_type_is_visible(t.oid)",
     USER_SCHEMA},
    {"dD", "List of domains",
     "n.nspname AS \"Schema\", t.typname AS \"Name\","
     " pg_catalog.format_type(t.typbasetype, t.typtypmod) AS \"Type\","
     " (SELECT collname FROM pg_catalog.pg_collation c WHERE c.oid = t.typcollation"
     "  AND c.oid <> base.typcollation) AS \"Collation\","
     " CASE WHEN t.typnotnull THEN 'not null' END AS \"Nullable\", t.typdefault AS \"Default\","
     " (SELECT pg_catalog.string_agg(pg_catalog.pg_get_constraintdef(c.oid, true), ' ')"
     "  FROM pg_catalog.pg_constraint c WHERE contypid = t.oid AND contype = 'c') AS \"Check\"",
     ", " PRIVILEGES("t.typacl") ", " TYPE_DESCRIPTION,
     .source = TYPES ", pg_catalog.pg_type base WHERE base.oid = t.typbasetype",
     .name = "t.typname", .visible = "pg_catalog.pg_type_is_visible(t.oid)", .usual = USER_SCHEMA},
    {"dx", "List of installed extensions",
     "extname AS \"Name\", extversion AS \"Version\", nspname AS \"Schema\","
     " pg_catalog.obj_description(e.oid, 'pg_extension') AS \"Description\"",
     .source = "pg_catalog.pg_extension e, pg_catalog.pg_namespace n WHERE n.oid = extnamespace",
     .name = "extname"},
    {"dconfig", "List of configuration parameters",
     "name AS \"Parameter\", pg_catalog.current_setting(name) AS \"Value\"",
     ", vartype AS \"Type\", context AS \"Context\", " PRIVILEGES("paracl"),
     .source = "pg_catalog.pg_settings LEFT JOIN pg_catalog.pg_parameter_acl"
               " ON parname = pg_catalog.lower(name) WHERE true",
     .name = "pg_catalog.lower(name)",
     .usual = "source <> 'default' AND setting IS DISTINCT FROM boot_val",
     .usual_title = "List of non-default configuration parameters"}};

static bool show_extension_objects(struct cairnsql *shell, const char *pattern)
{
    struct buf sql = {0};
    buf_put_text(&sql, "SELECT oid, 'Objects in extension \"' || extname || '\"'"
                       " FROM pg_catalog.pg_extension WHERE true");
    cairnsql_put_pattern(&sql, pattern, NULL, "extname", NULL);
    buf_put_text(&sql, " ORDER BY extname");
    PGresult *extensions = cairnsql_ask(shell, buf_text(&sql));
    buf_done(&sql);
    bool is_ok = PQntuples(extensions) > 0;
    if (extensions && !is_ok)
        cairnsql_error(shell, "Did not find any extension named \"%s\".", pattern ? pattern : "*");
    for (int i = 0; is_ok && i < PQntuples(extensions); i++) {
        buf_init(&sql);
        buf_printf(
            &sql,
            "SELECT pg_catalog.pg_describe_object(classid, objid, 0) AS \"Object description\""
            " FROM pg_catalog.pg_depend WHERE deptype = 'e' AND refobjid = '%s' ORDER BY 1",
            PQgetvalue(extensions, i, 0));
        is_ok = cairnsql_show_list(shell, &sql, PQgetvalue(extensions, i, 1));
    }
    PQclear(extensions);
    return is_ok;
}

static bool show(struct cairnsql *shell, const struct list *list, const char *modifiers,
                 const char *pattern)
{
    bool has_plus = strchr(modifiers, '+') != NULL;
    if (has_plus && strcmp(list->command, "dx") == 0)
        return show_extension_objects(shell, pattern);
    const char *last_columns = has_plus ? list->more_columns : list->plain_columns;
    const char *schema = list->visible ? "n.nspname" : NULL;
    bool is_usual = list->usual && !pattern && !strchr(modifiers, 'S');
    struct buf sql = {0};
    buf_printf(&sql, "SELECT %s%s FROM %s AND %s AND (true", list->columns,
               last_columns ? last_columns : "", list->source, is_usual ? list->usual : "true");
    cairnsql_put_pattern(&sql, pattern, schema, list->name, list->visible);
    if (pattern && list->other_name) {
        buf_put_text(&sql, " OR true");
        cairnsql_put_pattern(&sql, pattern, schema, list->other_name, list->visible);
    }
    buf_printf(&sql, ") ORDER BY %s", list->order ? list->order : "1, 2");
    return cairnsql_show_list(shell, &sql,
                              is_usual && list->usual_title ? list->usual_title : list->title);
}

bool cairnsql_list(struct cairnsql *shell, const char *command, const char *pattern, bool *known)
{
    command = strcmp(command, "z") == 0 ? "dp" : command;
    size_t len = strcspn(command, "+S;");
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        *known = strlen(lists[i].command) == len && strncmp(lists[i].command, command, len) == 0;
        if (*known)
            return show(shell, &lists[i], command + len, pattern);
    }
    return false;
}
