/* host_catalog.c: what functions ask of the catalog: definitions, names, visibility, comments,
 * privileges. */
#include <stdlib.h>
#include <string.h>

#include "planner/bind/write_view.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/default_tree.h"
#include "planner/catalog/deparse/extended_statistics.h"
#include "planner/catalog/deparse/rule.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/privilege/policy.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/row_type_comment.h"
#include "planner/catalog/text_search.h"
#include "server/builtin/host_answer.h"
#include "server/builtin/host_index.h"
#include "server/builtin/host_int.h"
#include "server/builtin/host_partition.h"
#include "server/builtin/host_publication.h"
#include "server/builtin/host_server.h"
#include "server/foreign/foreign_wrapper.h"
#include "types/search/tokenizer.h"
#include "types/type/array.h"

static bool is_pretty(const struct host_answer *a, uint32_t arg)
{
    return a->n_args > arg && !a->args[arg].null && a->args[arg].u.b;
}

/* Can rows of the relation be written so? column: 0, or the one that is asked about. */
static int can_write(struct host_answer *a, uint8_t command, int32_t column, bool *can,
                     struct err *err)
{
    const struct cat_object *obj = catalog_view_object(a->view, arg_oid(a, 0));
    const struct cat_relation *r = obj ? obj->relation : NULL;
    bool table = r && r->kind == 'r' && !r->view_query, view = r && r->kind == 'v' && !r->system;
    const struct foreign_wrapper *wrapper = NULL;
    if (table && r->is_foreign && foreign_wrapper_find(a->view, obj, &wrapper, err))
        return err->code;
    table = table && (!wrapper || wrapper->is_updatable(a->view, obj));
    struct view_updatable how = {.why_not = table ? NULL : "", .any_column = table};
    struct planner_options options;
    session_planner_options(a->host->session, &a->host->host.env, NULL, 0, &options);
    options.view = a->view;
    bool with_triggers = a->args[a->n_args - 1].u.b;
    if (view &&
        write_view_examine(&options, obj, true, command, with_triggers, a->arena, &how, err))
        return err->code;
    *can = command == PLAN_DELETE ? !how.why_not
           : column && view       ? (uint32_t)column <= r->n_columns && how.columns[column - 1]
                                  : how.any_column;
    return 0;
}

static int answer_updatable(struct host_answer *a, bool of_column, struct err *err)
{
    enum { UPDATES = 4, INSERTS = 8, DELETES = 16 };
    int32_t attnum = of_column ? a->args[1].u.i16 : 0;
    bool updates = false, inserts = false, deletes = false;
    if (attnum >= of_column && (can_write(a, PLAN_UPDATE, attnum, &updates, err) ||
                                can_write(a, PLAN_DELETE, 0, &deletes, err) ||
                                (!of_column && can_write(a, PLAN_INSERT, 0, &inserts, err))))
        return err->code;
    if (of_column)
        answer_bool(a, updates && deletes);
    else
        answer_int(a, updates * UPDATES | inserts * INSERTS | deletes * DELETES);
    return 0;
}

static int answer_expr(struct host_answer *a, struct err *err)
{
    const char *bound = default_tree_unwrap(a->arena, arg_text(a, 0));
    uint32_t table = arg_oid(a, 1);
    struct buf out = {0};
    if (strncmp(bound, "FOR VALUES ", strlen("FOR VALUES ")) == 0 || !strcmp(bound, "DEFAULT")) {
        answer_text(a, bound); /* relpartbound */
        return 0;
    }
    if (strncmp(bound, "SELECT ", strlen("SELECT ")) == 0) { /* The condition of a policy. */
        int rc =
            policy_condition_sql(a->view, table, bound, is_pretty(a, 2), a->arena, &bound, err);
        answer_text(a, bound);
        return rc;
    }
    if (strncmp(bound, "({QUERY", strlen("({QUERY")) == 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "input is a query rather than an expression");
    if (strcmp(bound, "<>") == 0) { /* The empty tree. */
        answer_text(a, "");
        return 0;
    }
    if (strncmp(bound, SYSTEM_TREE_DOMAIN, strlen(SYSTEM_TREE_DOMAIN)) == 0)
        table = (uint32_t)strtoul(bound + strlen(SYSTEM_TREE_DOMAIN), NULL, 10);
    char *copy = arena_strdup(a->arena, bound);
    for (char *part = copy; part;) { /* expressions of an index stand side by side */
        char *next = strchr(part, '\x1f');
        if (next)
            *next++ = 0;
        buf_put_text(&out, out.len ? ", " : "");
        int rc = system_def_styled_expr(a->view, part, table, is_pretty(a, 2), &out, err);
        if (rc) {
            buf_done(&out);
            return rc;
        }
        part = next;
    }
    answer_buf(a, &out);
    return 0;
}

static int answer_view(struct host_answer *a, const struct cat_object *obj, struct err *err)
{
    struct buf out = {0};
    if (!obj || !obj->relation || !obj->relation->view_query) {
        answer_null(a);
        return 0;
    }
    bool pretty = a->n_args > 1 && (a->args[1].kind != PHYS_BOOL || is_pretty(a, 1));
    int rc = system_def_view(a->view, obj, pretty, &out, err);
    if (rc)
        buf_done(&out);
    else
        answer_buf(a, &out);
    return rc;
}

/* A view's _RETURN rule has the view's OID (pg_rewrite). */
static int answer_rule(struct host_answer *a, struct err *err)
{
    struct buf out = {0};
    const struct cat_object *obj = catalog_view_object(a->view, arg_oid(a, 0));
    if (!obj || !(obj->rule || (obj->relation && obj->relation->view_query))) {
        answer_null(a);
        return 0;
    }
    if (!obj->rule) {
        buf_put_text(&out, "CREATE RULE \"_RETURN\" AS\n    ON SELECT TO ");
        system_def_relation(a->view, obj, true, &out);
        buf_put_text(&out, " DO INSTEAD ");
    }
    int rc = obj->rule ? rule_put_definition(a->view, obj, &out, err)
                       : system_def_view(a->view, obj, is_pretty(a, 1), &out, err);
    if (rc)
        buf_done(&out);
    else
        answer_buf(a, &out);
    return rc;
}

static int answer_index(struct host_answer *a, struct err *err)
{
    uint32_t at;
    const struct cat_object *table = catalog_view_index_by_oid(a->view, arg_oid(a, 0), &at);
    if (!table) {
        answer_null(a);
        return 0;
    }
    struct buf out = {0};
    int32_t column = a->n_args > 1 ? a->args[1].u.i32 : 0;
    int rc = system_def_index(a->view, table, &table->relation->indexes[at], column,
                              !is_pretty(a, 2), &out, err);
    if (rc)
        buf_done(&out);
    else
        answer_buf(a, &out);
    return rc;
}

static int answer_constraint(struct host_answer *a, struct err *err)
{
    const struct cat_constraint *con;
    const struct cat_object *table = catalog_view_constraint(a->view, arg_oid(a, 0), &con);
    const struct cat_column *column;
    struct cat_constraint not_null;
    if (!table && (table = not_null_find(a->view, arg_oid(a, 0), &column))) {
        not_null = not_null_describe(table, column);
        con = &not_null;
    }
    if (!table)
        table = catalog_domain_constraint(a->view, arg_oid(a, 0), &con);
    if (!table) {
        answer_null(a);
        return 0;
    }
    struct buf out = {0};
    int rc = system_def_constraint(a->view, table, con, is_pretty(a, 1), &out, err);
    if (rc) {
        buf_done(&out);
        return rc;
    }
    answer_buf(a, &out);
    return 0;
}

static int answer_serial(struct host_answer *a, struct err *err)
{
    const struct cat_object *table, *seq;
    uint32_t index_oid;
    uint64_t at = 0;
    int rc = host_relation_of(a, arg_text(a, 0), &table, &index_oid, err);
    if (rc)
        return rc;
    const struct cat_column *c;
    if (cat_column_require(table, arg_text(a, 1), &c, err))
        return err->code;
    answer_null(a);
    while ((seq = catalog_view_next_user(a->view, table->oid, &at))) {
        const struct cat_sequence *q = seq->relation->sequence;
        if (!q || q->owner_table != table->oid || q->owner_attnum != c->attnum)
            continue;
        struct buf out = {0};
        system_def_relation(a->view, seq, true, &out);
        answer_buf(a, &out);
        break;
    }
    return 0;
}

static void answer_visible(struct host_answer *a)
{
    uint32_t at, oid = arg_oid(a, 0), other_at;
    const struct cat_object *obj = catalog_view_object(a->view, oid);
    if (obj && obj->relation) {
        answer_bool(a, catalog_view_relation(a->view, NULL, obj->name) == obj);
        return;
    }
    obj = catalog_view_index_by_oid(a->view, oid, &at);
    if (obj)
        answer_bool(a, catalog_view_index(a->view, NULL, obj->relation->indexes[at].name,
                                          &other_at) == obj);
    else
        answer_null(a);
}

static bool is_opclass(uint32_t oid)
{
    uint32_t n;
    const struct opclass_info *classes = opclass_table(&n);
    for (uint32_t i = 0; i < n; i++)
        if (classes[i].oid == oid)
            return true;
    return false;
}

static void answer_locale_version(struct host_answer *a, uint32_t db_oid)
{
    const struct cat_object *obj = catalog_view_object(a->view, db_oid);
    struct database_locale locale =
        database_locale_get(obj && obj->class_oid == CLASS_DATABASE ? obj : NULL);
    const char *version = database_locale_actual_version(&locale, a->arena);
    if (version)
        answer_text(a, version);
    else
        answer_null(a);
}

/* These are built in: in pg_catalog or an extension's schema. Null: there is no such object. */
static void answer_collation(struct host_answer *a, enum host_func func)
{
    char rules[COLLATOR_RULES_MAX];
    struct collation c;
    bool there = collation_get(a->view, arg_oid(a, 0), &c);
    if (there && func == HOST_PG_COLLATION_IS_VISIBLE) {
        answer_bool(a, !collation_qualifier(a->view, &c));
    } else if (there && c.oid == COLLATION_DEFAULT) {
        answer_locale_version(a, a->view->db_oid);
    } else if (there && collation_is_icu(c.oid)) {
        collation_rules(a->view, c.oid, rules);
        answer_text(a, collator_version_text(collator_version(rules), a->arena));
    } else {
        answer_null(a);
    }
}

static void answer_builtin_visible(struct host_answer *a, enum host_func func)
{
    uint32_t oid =
        func == HOST_PG_TYPE_IS_VISIBLE ? public_type_resolve(arg_oid(a, 0)) : arg_oid(a, 0);
    bool there = false;
    if (func == HOST_PG_TYPE_IS_VISIBLE && catalog_type_object(a->view, oid)) {
        answer_bool(a, catalog_type_is_visible(a->view, oid));
        return;
    }
    uint32_t search = func == HOST_PG_TS_CONFIG_IS_VISIBLE ? CLASS_TS_CONFIG
                      : func == HOST_PG_TS_DICT_IS_VISIBLE ? CLASS_TS_DICT
                                                           : 0;
    const char *name = search ? search_name(a->view, search, oid) : NULL;
    if (name) {
        answer_bool(a, search_named(a->view, search, NULL, name) == oid);
        return;
    }
    if (func == HOST_PG_TYPE_IS_VISIBLE)
        there = oid < USER_TYPE_FIRST && type_info(oid);
    else if (func == HOST_PG_FUNCTION_IS_VISIBLE)
        there = func_info(oid) != NULL;
    else if (func == HOST_PG_OPERATOR_IS_VISIBLE)
        there = oper_info(oid) != NULL;
    else if (func == HOST_PG_OPCLASS_IS_VISIBLE)
        there = is_opclass(oid);
    else if (func == HOST_PG_OPFAMILY_IS_VISIBLE)
        there = true;
    else if (func == HOST_PG_TS_PARSER_IS_VISIBLE)
        there = oid == TOKENIZER_OID;
    bool is_hidden = there && func == HOST_PG_TYPE_IS_VISIBLE && extension_has(oid) &&
                     catalog_type_ahead(a->view, type_info(oid)->name);
    if (there)
        answer_bool(a, !is_hidden && catalog_builtin_is_at(a->view, oid, 0));
    else
        answer_null(a);
}

static int answer_group_expressions(struct host_answer *a, const struct cat_object *obj,
                                    struct err *err)
{
    struct column_group group = column_group_of(obj);
    struct array_builder all;
    int rc = 0;
    array_begin(&all, TYPE_TEXT);
    for (uint32_t i = 0; i < group.expression_count && !rc; i++) {
        struct buf text = {0};
        rc = system_def_expr(a->view, group.expressions[i], obj->parent_oid, &text, err);
        struct datum item = datum_bytes(buf_text(&text), (uint32_t)text.len);
        array_add(&all, &item);
        buf_done(&text);
    }
    *a->out = array_end(&all, a->arena);
    if (!group.expression_count)
        answer_null(a);
    return rc;
}

static int answer_column_group(struct host_answer *a, enum host_func func, struct err *err)
{
    const struct cat_object *obj = catalog_view_object(a->view, arg_oid(a, 0));
    struct buf text = {0};
    int rc = 0;
    if (!obj || obj->class_oid != CLASS_COLUMN_GROUP ||
        !catalog_view_object(a->view, obj->parent_oid)) {
        answer_null(a);
    } else if (func == HOST_PG_STATISTICS_OBJ_IS_VISIBLE) {
        answer_bool(a, catalog_view_on_path(a->view, CLASS_COLUMN_GROUP, NULL, obj->name) == obj);
    } else if (func == HOST_PG_GET_STATISTICSOBJDEF_EXPRESSIONS) {
        rc = answer_group_expressions(a, obj, err);
    } else {
        rc = column_group_print(a->view, obj, func == HOST_PG_GET_STATISTICSOBJDEF, &text, err);
        answer_buf(a, &text);
    }
    return rc;
}

/* Relation, index, constraint or schema; a class that is named must be its own. */
static void answer_comment(struct host_answer *a)
{
    uint32_t at, oid = arg_oid(a, 0), class_oid = CLASS_RELATION;
    const struct cat_constraint *con;
    const struct cat_column *column;
    const struct cat_object *obj = catalog_view_object(a->view, oid);
    const char *text = NULL;
    if (a->n_args > 1 && strcmp(arg_text(a, 1), "pg_largeobject") == 0) {
        struct acl_subject large;
        acl_subject_large(a->view, oid, 0, &large);
        answer_text(a, large.lists ? large.lists->comment : NULL);
        return;
    }
    if (obj) {
        class_oid = obj->class_oid;
        text = obj->relation && obj->relation->kind == 'c' ? NULL : obj->comment;
    } else if (type_is_named_row(oid) && (obj = catalog_type_object(a->view, oid))) {
        class_oid = CLASS_TYPE;
        text = obj->relation->kind == 'c' ? obj->comment
                                          : cat_part_comment(obj, ROW_TYPE_COMMENT_PART);
    } else if ((obj = catalog_view_index_by_oid(a->view, oid, &at))) {
        text = cat_part_comment(obj, oid);
    } else if (not_null_find(a->view, oid, &column)) {
        class_oid = CLASS_CONSTRAINT;
        text = column->null_constraint.comment;
    } else if ((obj = catalog_view_constraint(a->view, oid, &con)) ||
               (obj = catalog_domain_constraint(a->view, oid, &con))) {
        class_oid = CLASS_CONSTRAINT;
        text = cat_part_comment(obj, oid);
    }
    if (a->n_args > 1) {
        const struct cat_object *class = system_table_named(OID_PG_CATALOG, arg_text(a, 1));
        if (!class || class->oid != class_oid)
            text = NULL;
    }
    answer_text(a, text);
}

static void answer_column_comment(struct host_answer *a)
{
    const struct cat_object *obj = catalog_view_object(a->view, arg_oid(a, 0));
    int32_t attnum = a->args[1].u.i32;
    bool may_be = obj && attnum > 0 && attnum < ROW_TYPE_COMMENT_PART;
    answer_text(a, may_be ? cat_part_comment(obj, (uint32_t)attnum) : NULL);
}

static void answer_format_type(struct host_answer *a)
{
    struct buf out = {0};
    if (a->args[0].null) {
        answer_null(a);
        return;
    }
    uint32_t oid = public_type_resolve(arg_oid(a, 0));
    bool no_mod = a->n_args < 2 || a->args[1].null;
    if (oid == 0)
        buf_put_text(&out, "-");
    else if (!catalog_type_format(a->view, oid, no_mod ? TYPMOD_UNASKED : a->args[1].u.i32, &out))
        buf_put_text(&out, "???");
    answer_buf(a, &out);
}

/* to_reg*: null where the name names nothing; what is no name at all fails under version 15. */
static int answer_reg(struct host_answer *a, uint32_t reg, struct err *err)
{
    uint32_t oid;
    const char *text = arg_text(a, 0);
    int rc = session_type_names.oid_of(a->host, reg, text, strlen(text), &oid, err);
    switch (rc == ERR_INVALID_NAME && a->view->pg_version >= PG_18 ? ERR_UNDEFINED_OBJECT : rc) {
    case 0:
        answer_int(a, oid);
        return 0;
    case ERR_UNDEFINED_TABLE:
    case ERR_UNDEFINED_OBJECT:
    case ERR_UNDEFINED_FUNCTION:
    case ERR_AMBIGUOUS_FUNCTION:
    case ERR_INVALID_SCHEMA_NAME:
        err_clear(err);
        answer_null(a);
        return 0;
    default:
        return err->code;
    }
}

static int answer_base_type(struct host_answer *a)
{
    uint32_t type = public_type_resolve(arg_oid(a, 0));
    if (type >= USER_TYPE_FIRST ? !catalog_type_object(a->view, type) : !type_info(type))
        answer_null(a);
    else
        answer_int(a, public_type_oid(a->view, array_element_type(type)
                                                   ? type
                                                   : catalog_type_base(a->view, type, NULL)));
    return 0;
}

static int definition_call(struct host_answer *a, enum host_func func, bool *handled,
                           struct err *err)
{
    const struct cat_object *obj;
    uint32_t index_oid;
    switch (func) {
    case HOST_PG_GET_EXPR:
    case HOST_PG_GET_EXPR_EXT:
        return answer_expr(a, err);
    case HOST_PG_GET_VIEWDEF_NAME:
    case HOST_PG_GET_VIEWDEF_NAME_EXT: {
        int rc = host_relation_of(a, arg_text(a, 0), &obj, &index_oid, err);
        return rc ? rc : answer_view(a, obj, err);
    }
    case HOST_PG_GET_VIEWDEF:
    case HOST_PG_GET_VIEWDEF_EXT:
    case HOST_PG_GET_VIEWDEF_WRAP:
        return answer_view(a, catalog_view_object(a->view, arg_oid(a, 0)), err);
    case HOST_PG_GET_INDEXDEF:
    case HOST_PG_GET_INDEXDEF_EXT:
        return answer_index(a, err);
    case HOST_PG_GET_CONSTRAINTDEF:
    case HOST_PG_GET_CONSTRAINTDEF_EXT:
        return answer_constraint(a, err);
    case HOST_PG_GET_SERIAL_SEQUENCE:
        return answer_serial(a, err);
    case HOST_PG_GET_PARTKEYDEF:
    case HOST_PG_GET_PARTITION_CONSTRAINTDEF:
    case HOST_PG_PARTITION_ANCESTORS:
    case HOST_PG_PARTITION_ROOT:
    case HOST_PG_PARTITION_TREE:
        return host_partition_call(a, func, err);
    case HOST_PG_GET_STATISTICSOBJDEF:
    case HOST_PG_GET_STATISTICSOBJDEF_COLUMNS:
    case HOST_PG_STATISTICS_OBJ_IS_VISIBLE:
    case HOST_PG_GET_STATISTICSOBJDEF_EXPRESSIONS:
        return answer_column_group(a, func, err);
    case HOST_PG_GET_RULEDEF:
    case HOST_PG_GET_RULEDEF_EXT:
        return answer_rule(a, err);
    case HOST_PG_GET_REPLICA_IDENTITY_INDEX:
    case HOST_PG_INDEXAM_HAS_PROPERTY:
    case HOST_PG_INDEX_HAS_PROPERTY:
    case HOST_PG_INDEX_COLUMN_HAS_PROPERTY:
        host_index_call(a, func);
        return 0;
    case HOST_PG_DATABASE_COLLATION_ACTUAL_VERSION:
        answer_locale_version(a, arg_oid(a, 0));
        return 0;
    case HOST_PG_CURRENT_WAL_LSN ... HOST_PG_JIT_AVAILABLE:
    case HOST_PG_COLUMN_COMPRESSION:
        return host_server_call(a, func, err);
    default:
        return host_describe_call(a, func, handled, err);
    }
}

int host_catalog_call(struct host_answer *a, enum host_func func, bool *handled, struct err *err)
{
    const struct cat_object *obj;
    *handled = true;
    switch (func) {
    case HOST_PG_GET_USERBYID:
        obj = catalog_view_object(a->view, arg_oid(a, 0));
        answer_text(a, obj && obj->class_oid == CLASS_ROLE
                           ? obj->name
                           : arena_printf(a->arena, "unknown (OID=%u)", arg_oid(a, 0)));
        return 0;
    case HOST_PG_TABLE_IS_VISIBLE:
        answer_visible(a);
        return 0;
    case HOST_PG_COLLATION_IS_VISIBLE:
    case HOST_PG_COLLATION_ACTUAL_VERSION:
        answer_collation(a, func);
        return 0;
    case HOST_PG_TYPE_IS_VISIBLE:
    case HOST_PG_FUNCTION_IS_VISIBLE:
    case HOST_PG_OPERATOR_IS_VISIBLE:
    case HOST_PG_OPCLASS_IS_VISIBLE:
    case HOST_PG_CONVERSION_IS_VISIBLE:
    case HOST_PG_OPFAMILY_IS_VISIBLE:
    case HOST_PG_TS_PARSER_IS_VISIBLE:
    case HOST_PG_TS_DICT_IS_VISIBLE:
    case HOST_PG_TS_CONFIG_IS_VISIBLE:
    case HOST_PG_TS_TEMPLATE_IS_VISIBLE:
        answer_builtin_visible(a, func);
        return 0;
    case HOST_OBJ_DESCRIPTION:
    case HOST_OBJ_DESCRIPTION_OLD:
    case HOST_SHOBJ_DESCRIPTION:
        answer_comment(a);
        return 0;
    case HOST_COL_DESCRIPTION:
        answer_column_comment(a);
        return 0;
    case HOST_FORMAT_TYPE:
        answer_format_type(a);
        return 0;
    case HOST_TO_REGCLASS:
        return answer_reg(a, TYPE_REGCLASS, err);
    case HOST_TO_REGTYPE:
        return answer_reg(a, TYPE_REGTYPE, err);
    case HOST_TO_REGTYPEMOD:
        return host_answer_typmod(a, err);
    case HOST_PG_BASETYPE:
        return answer_base_type(a);
    case HOST_TO_REGNAMESPACE:
        return answer_reg(a, TYPE_REGNAMESPACE, err);
    case HOST_TO_REGPROC:
        return answer_reg(a, TYPE_REGPROC, err);
    case HOST_TO_REGOPERATOR:
        return answer_reg(a, TYPE_REGOPERATOR, err);
    case HOST_TO_REGPROCEDURE:
        return answer_reg(a, TYPE_REGPROCEDURE, err);
    case HOST_TO_REGOPER:
        return answer_reg(a, TYPE_REGOPER, err);
    case HOST_TO_REGCOLLATION:
        return answer_reg(a, TYPE_REGCOLLATION, err);
    case HOST_TO_REGROLE:
        return answer_reg(a, TYPE_REGROLE, err);
    case HOST_PG_RELATION_IS_UPDATABLE:
    case HOST_PG_COLUMN_IS_UPDATABLE:
        return answer_updatable(a, func == HOST_PG_COLUMN_IS_UPDATABLE, err);
    case HOST_PG_RELATION_IS_PUBLISHABLE:
        host_publication_test_relation(a);
        return 0;
    default:
        return definition_call(a, func, handled, err);
    }
}
