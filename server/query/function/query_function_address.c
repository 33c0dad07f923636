/* query_function_address.c: finds an object by its type and name in the system catalogs. */
#include <string.h>

#include "base/runtime/stack.h"
#include "parser/ast_print.h"
#include "server/query/function/query_function.h"
#include "server/query/portal/portal.h"
#include "types/type/array.h"
#include "types/type/record.h"

enum { LIST_MAX = 100, QUALIFIED_MAX = 3, PARAMETER_COUNT = 5, FIELD_COUNT = 3 };

/* The query returns the object's OID, its column number, and whether it has the right kind. $1 is
 * the quoted name, $2 its last part, $3 the quoted parts before that, $4 the list of arguments, and
 * $5 the first part. */
struct lookup {
    const char *type, *catalog;
    uint32_t names_min, names_max;
    int missing;
    const char *sql;
};

#define IS " OPERATOR(pg_catalog.=) "
#define FIND(catalog, is_right, where)                                                             \
    "SELECT oid, 0, " is_right " FROM pg_catalog." catalog " WHERE " where
#define AMONG(column, letters) column IS "ANY ('{" letters "}')"
#define PUBLICATION "(SELECT oid FROM pg_catalog.pg_publication WHERE pubname" IS "$4)"
#define SIGNATURE "pg_catalog.format('%s(%s)', $1, $4)"
#define PLAIN(type, catalog, name, missing)                                                        \
    {type, catalog, 1, 1, missing, FIND(catalog, "true", name IS "$2")}
#define QUALIFIED(type, catalog, is_right, reg)                                                    \
    {type,                                                                                         \
     catalog,                                                                                      \
     1,                                                                                            \
     QUALIFIED_MAX,                                                                                \
     ERR_UNDEFINED_OBJECT,                                                                         \
     FIND(catalog, is_right, "oid" IS reg "::pg_catalog.oid")}
#define RELATION(type, kinds)                                                                      \
    QUALIFIED(type, "pg_class", AMONG("relkind", kinds), "$1::pg_catalog.regclass")
#define ROUTINE(type, kinds)                                                                       \
    QUALIFIED(type, "pg_proc", AMONG("prokind", kinds), SIGNATURE "::pg_catalog.regprocedure")
#define PART(type, catalog, name, table)                                                           \
    {type,                                                                                         \
     catalog,                                                                                      \
     2,                                                                                            \
     QUALIFIED_MAX + 1,                                                                            \
     ERR_UNDEFINED_OBJECT,                                                                         \
     FIND(catalog, "true", name IS "$2 AND " table IS "$3::pg_catalog.regclass")}
#define COLUMN                                                                                     \
    " FROM pg_catalog.pg_attribute WHERE attname" IS "$2 AND attrelid" IS "$3::pg_catalog."        \
    "regclass"

static const struct lookup lookups[] = {
    RELATION("table", "r,p"),
    RELATION("index", "i,I"),
    RELATION("sequence", "S"),
    RELATION("view", "v"),
    RELATION("materialized view", "m"),
    RELATION("foreign table", "f"),
    ROUTINE("function", "f,a,w"),
    ROUTINE("aggregate", "a"),
    ROUTINE("procedure", "p"),
    QUALIFIED("operator", "pg_operator", "true", SIGNATURE "::pg_catalog.regoperator"),
    QUALIFIED("collation", "pg_collation", "true", "$1::pg_catalog.regcollation"),
    QUALIFIED("text search configuration", "pg_ts_config", "true", "$1::pg_catalog.regconfig"),
    QUALIFIED("text search dictionary", "pg_ts_dict", "true", "$1::pg_catalog.regdictionary"),
    PART("table constraint", "pg_constraint", "conname", "conrelid"),
    PART("trigger", "pg_trigger", "tgname", "tgrelid"),
    PART("rule", "pg_rewrite", "rulename", "ev_class"),
    PART("policy", "pg_policy", "polname", "polrelid"),
    PLAIN("schema", "pg_namespace", "nspname", ERR_INVALID_SCHEMA_NAME),
    PLAIN("database", "pg_database", "datname", ERR_INVALID_CATALOG_NAME),
    PLAIN("role", "pg_authid", "rolname", ERR_UNDEFINED_OBJECT),
    PLAIN("language", "pg_language", "lanname", ERR_UNDEFINED_OBJECT),
    PLAIN("tablespace", "pg_tablespace", "spcname", ERR_UNDEFINED_OBJECT),
    PLAIN("extension", "pg_extension", "extname", ERR_UNDEFINED_OBJECT),
    PLAIN("event trigger", "pg_event_trigger", "evtname", ERR_UNDEFINED_OBJECT),
    PLAIN("access method", "pg_am", "amname", ERR_UNDEFINED_OBJECT),
    PLAIN("parameter ACL", "pg_parameter_acl", "parname", ERR_UNDEFINED_OBJECT),
    PLAIN("foreign-data wrapper", "pg_foreign_data_wrapper", "fdwname", ERR_UNDEFINED_OBJECT),
    PLAIN("server", "pg_foreign_server", "srvname", ERR_UNDEFINED_OBJECT),
    PLAIN("publication", "pg_publication", "pubname", ERR_UNDEFINED_OBJECT),
    PLAIN("subscription", "pg_subscription", "subname", ERR_UNDEFINED_OBJECT),
    {"table column", "pg_class", 2, QUALIFIED_MAX + 1, ERR_UNDEFINED_COLUMN,
     "SELECT attrelid, attnum::int, true" COLUMN},
    {"foreign table column", "pg_class", 2, QUALIFIED_MAX + 1, ERR_UNDEFINED_COLUMN,
     "SELECT attrelid, attnum::int, true" COLUMN},
    {"user mapping", "pg_user_mapping", 1, 1, ERR_UNDEFINED_OBJECT,
     "SELECT umid, 0, true FROM pg_catalog.pg_user_mappings WHERE usename" IS "$2 AND srvname" IS
     "$4"},
    {"default value", "pg_attrdef", 2, QUALIFIED_MAX + 1, ERR_UNDEFINED_COLUMN,
     FIND("pg_attrdef", "true",
          "adrelid" IS "$3::pg_catalog.regclass AND adnum" IS "(SELECT attnum" COLUMN ")")},
    {"type", "pg_type", 1, 1, ERR_UNDEFINED_OBJECT,
     FIND("pg_type", "true", "oid" IS "$2::pg_catalog.regtype")},
    {"domain constraint", "pg_constraint", 1, 1, ERR_UNDEFINED_OBJECT,
     FIND("pg_constraint", "true", "conname" IS "$4 AND contypid" IS "$2::pg_catalog.regtype")},
    {"cast", "pg_cast", 1, 1, ERR_UNDEFINED_OBJECT,
     FIND("pg_cast", "true",
          "castsource" IS "$2::pg_catalog.regtype AND casttarget" IS "$4::pg_catalog.regtype")},
    {"large object", "pg_largeobject", 1, 1, ERR_UNDEFINED_OBJECT,
     FIND("pg_largeobject_metadata", "true", "oid" IS "$2::pg_catalog.oid")},
    {"statistics object", "pg_statistic_ext", 1, 2, ERR_UNDEFINED_OBJECT,
     FIND("pg_statistic_ext", "true",
          "stxname" IS "$2 AND coalesce(stxnamespace" IS
          "$3::pg_catalog.regnamespace, pg_catalog.pg_statistics_obj_is_visible(oid))")},
    {"default acl", "pg_default_acl", 1, 2, ERR_UNDEFINED_OBJECT,
     FIND("pg_default_acl", "true",
          "pg_catalog.pg_get_userbyid(defaclrole)" IS "$5 AND defaclobjtype::pg_catalog.text" IS
          "$4 AND defaclnamespace" IS "CASE WHEN $3 IS NULL THEN 0::pg_catalog.oid ELSE "
          "pg_catalog.to_regnamespace(pg_catalog.quote_ident($2))::pg_catalog.oid END")},
    {"publication namespace", "pg_publication_namespace", 1, 1, ERR_UNDEFINED_OBJECT,
     FIND("pg_publication_namespace", "true",
          "pnnspid" IS "$1::pg_catalog.regnamespace AND pnpubid" IS PUBLICATION)},
    {"publication relation", "pg_publication_rel", 1, QUALIFIED_MAX, ERR_UNDEFINED_OBJECT,
     FIND("pg_publication_rel", "true",
          "prrelid" IS "$1::pg_catalog.regclass AND prpubid" IS PUBLICATION)},
    {"conversion"},
    {"function of access method"},
    {"operator class"},
    {"operator family"},
    {"operator of access method"},
    {"text search parser"},
    {"text search template"},
    {"transform"},
};

static int read_list(struct host_answer *a, uint32_t index, struct cat_texts *out, struct err *err)
{
    struct array list;
    struct datum value;
    *out = (struct cat_texts){.items = arena_array(a->arena, const char *, LIST_MAX)};
    for (bool more = array_open(&a->args[index].u.bytes, &list);
         more && array_next(&list, &value);) {
        if (value.null)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "name or argument lists may not contain nulls");
        if (out->n == LIST_MAX)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "name or argument list is too long");
        out->items[out->n++] =
            arena_strndup(a->arena, (const char *)view_data(&value.u.bytes), value.u.bytes.len);
    }
    return 0;
}

/* Joins quoted names with dots, or arguments with commas. Returns a null if there are none. */
static struct datum join(struct arena *arena, const char *const *items, uint32_t count,
                         bool are_names)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < count; i++)
        buf_printf(&text, "%s%s",
                   !i          ? ""
                   : are_names ? "."
                               : ",",
                   are_names ? ast_print_name(arena, items[i]) : items[i]);
    struct datum value = datum_bytes(arena_strdup(arena, buf_text(&text)), (uint32_t)text.len);
    buf_done(&text);
    return count ? value : datum_null(PHYS_BYTES);
}

struct found {
    struct host_answer *a;
    const struct lookup *lookup;
    struct err *err;
    struct datum oid, column, is_right;
};

static int take_row(void *ctx, struct batch *batch, struct err *err)
{
    struct found *found = ctx;
    struct datum *fields[FIELD_COUNT] = {&found->oid, &found->column, &found->is_right};
    for (size_t i = 0; batch_count(batch) && i < FIELD_COUNT; i++) {
        vec_flatten(&batch->cols[i], batch->sel, batch->n_sel, batch->arena);
        *fields[i] = vec_datum(&batch->cols[i], batch_row(batch, 0));
    }
    return 0;
}

static int look_up(void *arg)
{
    struct found *found = arg;
    struct host_answer *a = found->a;
    const struct lookup *lookup = found->lookup;
    struct err *err = found->err;
    static const uint32_t types[PARAMETER_COUNT] = {TYPE_TEXT, TYPE_TEXT, TYPE_TEXT, TYPE_TEXT,
                                                    TYPE_TEXT};
    struct cat_texts names, args;
    if (read_list(a, 1, &names, err) || read_list(a, 2, &args, err))
        return err->code;
    bool is_short = names.n < lookup->names_min;
    if (is_short || names.n > lookup->names_max)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "name list length must be %s %u",
                       lookup->names_max == 1 ? "exactly"
                       : is_short             ? "at least"
                                              : "at most",
                       is_short ? lookup->names_min : lookup->names_max);
    const char *last = names.items[names.n - 1];
    const struct datum values[PARAMETER_COUNT] = {
        join(a->arena, names.items, names.n, true), join(a->arena, &last, 1, false),
        join(a->arena, names.items, names.n - 1, true), join(a->arena, args.items, args.n, false),
        join(a->arena, names.items, 1, false)};
    if (statement_run_text(task_running(), a->host->session, lookup->sql, types, values,
                           PARAMETER_COUNT, take_row, found, err))
        return err->code;
    if (!found->oid.u.i64)
        return err_set(err, lookup->missing, "%s \"%s\" does not exist", lookup->type, last);
    return found->is_right.u.b ? 0
                               : err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not of type %s",
                                         last, lookup->type);
}

int query_function_find_address(struct host_answer *a, struct err *err)
{
    const struct lookup *lookup = lookups, *end = lookups + sizeof lookups / sizeof *lookups;
    const char *type = arg_text(a, 0);
    struct buf row = {0};
    while (lookup < end && strcmp(lookup->type, type) != 0)
        lookup++;
    if (lookup == end)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized object type \"%s\"", type);
    if (!lookup->sql)
        return session_unsupported(
            err, arena_printf(a->arena, "pg_get_object_address for type \"%s\"", type));
    struct found found = {a, lookup, err};
    if (stack_call_roomy(STACK_SEGMENT_BYTES / 2, look_up, &found, err))
        return err->code;
    struct datum class_oid =
        datum_i64(catalog_view_relation(a->view, "pg_catalog", lookup->catalog)->oid);
    record_begin(&row, FIELD_COUNT);
    record_add(&row, TYPE_OID, "classid", strlen("classid"), &class_oid);
    record_add(&row, TYPE_OID, "objid", strlen("objid"), &found.oid);
    record_add(&row, TYPE_INT4, "objsubid", strlen("objsubid"), &found.column);
    answer_buf(a, &row);
    return 0;
}
