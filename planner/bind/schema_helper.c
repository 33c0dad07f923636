/* schema_helper.c: expands calls of the helper functions of information_schema. */
#include "planner/bind/schema_helper.h"

#include <string.h>

#include "parser/parser.h"
#include "planner/bind/collate_int.h"
#include "planner/catalog/database.h"

/* All helpers take two arguments. */
static const struct {
    const char *name, *sql;
} helpers[] = {
    {"_pg_truetypid", "CASE WHEN ($2).typtype <> 'd' THEN ($1).atttypid "
                      "WHEN ($1).attnum IS NOT NULL THEN ($2).typbasetype END"},
    {"_pg_truetypmod", "CASE WHEN ($2).typtype <> 'd' THEN ($1).atttypmod "
                       "WHEN ($1).attnum IS NOT NULL THEN ($2).typtypmod END"},
    {"_pg_char_max_length",
     "CASE WHEN $2 = -1 THEN NULL WHEN $1::pg_catalog.oid IN (1042, 1043) THEN $2 - 4 "
     "WHEN $1 IN (1560, 1562) THEN $2 END"},
    {"_pg_char_octet_length",
     "CASE WHEN $1::pg_catalog.oid IN (25, 1042, 1043) AND $2 = -1 THEN 1073741824 "
     "WHEN $1 IN (1042, 1043) THEN ($2 - 4) * 4 END"},
    {"_pg_numeric_precision",
     "CASE $1::pg_catalog.oid WHEN 21 THEN 16 WHEN 23 THEN 32 WHEN 20 THEN 64 WHEN 700 THEN 24 "
     "WHEN 701 THEN 53 WHEN 1700 THEN ((nullif($2, -1) - 4) >> 16) & 65535 END"},
    {"_pg_numeric_precision_radix",
     "CASE WHEN $2::pg_catalog.int4 IS NULL THEN NULL "
     "WHEN $1::pg_catalog.oid IN (20, 21, 23, 700, 701) THEN 2 WHEN $1 = 1700 THEN 10 END"},
    {"_pg_numeric_scale", "CASE WHEN $1::pg_catalog.oid IN (20, 21, 23) THEN 0 "
                          "WHEN $1 = 1700 THEN (nullif($2, -1) - 4) & 65535 END"},
    {"_pg_datetime_precision",
     "CASE WHEN $1::pg_catalog.oid = 1082 THEN 0 WHEN $1 IN (1083, 1114, 1184, 1186, 1266) "
     "THEN CASE WHEN $2 < 0 OR $2 & 65535 = 65535 THEN 6 ELSE $2 & 65535 END END"},
    {"_pg_interval_type", "CASE WHEN $1::pg_catalog.oid = 1186 THEN pg_catalog.upper(substring("
                          "pg_catalog.format_type($1, $2) FROM '^interval[()0-9]* (.*)$')) END"},
    {"_pg_index_position",
     "(SELECT _pg_key.n::pg_catalog.int4 FROM (SELECT $1::pg_catalog.oid, $2::pg_catalog.int2) "
     "_pg_arg(id, attnum), pg_catalog.pg_index _pg_index, pg_catalog.unnest(_pg_index.indkey) "
     "WITH ORDINALITY _pg_key(attnum, n) WHERE _pg_index.indexrelid = _pg_arg.id "
     "AND _pg_key.attnum = _pg_arg.attnum LIMIT 1)"},
};

static bool is_in_information_schema(const struct binder *b, const struct ast_list *name)
{
    if (name->count > 1)
        return strcmp(ast_string_at(name, name->count - 2), "information_schema") == 0;
    for (uint32_t i = 0; i < b->view->n_search_path; i++)
        if (b->view->search_path[i] == OID_INFORMATION_SCHEMA)
            return true;
    return false;
}

int schema_helper_expand(struct binder *b, const struct ast_func_call *call, struct ast_node **out,
                         struct err *err)
{
    const char *name = ast_string_at(call->name, call->name->count - 1);
    *out = NULL;
    if (name[0] != '_' || ast_count(call->args) != 2 || call->over || call->filter ||
        call->distinct || call->order_by || !is_in_information_schema(b, call->name))
        return 0;
    for (size_t i = 0; i < sizeof helpers / sizeof *helpers; i++) {
        if (strcmp(helpers[i].name, name) != 0)
            continue;
        if (parse_expression(helpers[i].sql, strlen(helpers[i].sql), b->arena, out, err))
            return err->code;
        *out = ast_fill(b->arena, *out, call->args->items);
        if (bind_stores(b))
            ast_to(func_call, call)->name = ast_name_list(b->arena, "information_schema", name);
    }
    return 0;
}

uint32_t schema_helper_find_type(const struct ast_list *name)
{
    static const struct {
        const char *name;
        uint32_t base;
    } domains[] = {{"cardinal_number", TYPE_INT4},
                   {"character_data", TYPE_VARCHAR},
                   {"sql_identifier", TYPE_NAME},
                   {"time_stamp", TYPE_TIMESTAMPTZ},
                   {"yes_or_no", TYPE_VARCHAR}};
    if (name->count < 2 || strcmp(ast_string_at(name, name->count - 2), "information_schema") != 0)
        return 0;
    for (size_t i = 0; i < sizeof domains / sizeof *domains; i++)
        if (strcmp(ast_string_at(name, name->count - 1), domains[i].name) == 0)
            return domains[i].base;
    return 0;
}

bool schema_helper_has_collation(const struct ast_list *name)
{
    return collate_of_type(schema_helper_find_type(name));
}

int schema_helper_collate(struct binder *b, const struct ast_type_name *type, struct expr **cast,
                          struct err *err)
{
    if (!schema_helper_has_collation(type->names))
        return 0;
    if (collate_expr(b, *cast, err))
        return err->code;

    if ((*cast)->derivation == COLLATE_EXPLICIT || (*cast)->collation == COLLATION_C)
        return 0;

    /* A node of its own keeps the cast from matching a sort key with the collation of its input. */
    *cast = collate_add_clause(b, *cast, COLLATION_C);
    collate_declare(b, *cast, COLLATION_C);
    return 0;
}
