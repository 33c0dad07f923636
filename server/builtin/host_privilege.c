/* host_privilege.c: has_*_privilege, pg_has_role, row_security_active, and those on aclitem.
 *
 * The forms of one function differ in their arguments alone, so these are read by their types: a
 * role as name or oid, an object as text or oid, a column as text or int2. */
#include <string.h>
#include <strings.h>

#include "planner/catalog/database_template.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/privilege/policy.h"
#include "planner/catalog/public_type.h"
#include "server/builtin/host_identify.h"
#include "server/builtin/host_int.h"
#include "server/session/session_role.h"
#include "types/type/array.h"
#include "types/type/record.h"

/* ---- arguments ---- */

static size_t cut_suffix(const char *text, size_t len, const char *suffix)
{
    size_t n = strlen(suffix);
    return len > n && strncasecmp(text + len - n, suffix, n) == 0 ? len - n : len;
}

/* Of pg_has_role; USAGE is as elsewhere. */
enum { ASKS_MEMBER = ACL_CREATE, ASKS_SET = ACL_SELECT, ASKS_ROLE = ASKS_MEMBER | ACL_USAGE };

/* "select, insert with grant option". */
static int read_privileges(const char *text, uint32_t known, bool of_role, uint32_t *asked,
                           struct err *err)
{
    *asked = 0;
    for (const char *at = text;; at++) {
        size_t full = strcspn(at, ","), len = full;
        const char *word = at;
        while (len && strchr(" \t\r\n", *word))
            word++, len--;
        while (len && strchr(" \t\r\n", word[len - 1]))
            len--;
        size_t bare = cut_suffix(word, len, " WITH GRANT OPTION");
        if (of_role && bare == len)
            bare = cut_suffix(word, len, " WITH ADMIN OPTION");
        uint32_t one = acl_privilege_named(word, bare) & known;
        if (of_role)
            one =
                bare == 6 && strncasecmp(word, "member", bare) == 0 ? ASKS_MEMBER : one & ACL_USAGE;
        if (of_role && bare == 3 && strncasecmp(word, "set", bare) == 0)
            one = ASKS_SET;
        bool is_leftover =
            (known & ACL_TRIGGER) && bare == 4 && strncasecmp(word, "rule", bare) == 0;
        if (!one && !is_leftover)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "unrecognized privilege type: \"%.*s\"", err_shown(len), word);
        *asked |= bare < len ? one << ACL_OPTION : one;
        at += full;
        if (!*at)
            return 0;
    }
}

static int read_role(struct host_answer *a, const struct func_info *f, uint32_t at, bool or_public,
                     uint32_t *role, struct err *err)
{
    if (f->args[at] == TYPE_OID) {
        *role = arg_oid(a, at);
        return 0;
    }
    const struct cat_object *found = catalog_view_named(a->view, CLASS_ROLE, 0, arg_text(a, at));
    if (!found && !(or_public && strcmp(arg_text(a, at), "public") == 0))
        return err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", arg_text(a, at));
    *role = found ? found->oid : ROLE_PUBLIC;
    return 0;
}

static int find_named(struct host_answer *a, enum acl_kind kind, const char *name, uint32_t *oid,
                      struct err *err)
{
    const struct cat_object *obj = NULL;
    uint32_t index_oid;
    switch (kind) {
    case ACL_OF_SCHEMA:
        *oid = catalog_view_namespace(a->view, name);
        return *oid ? 0
                    : err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name);
    case ACL_OF_DATABASE:
        if (!(obj = database_named(a->view, name)))
            return err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist", name);
        break;
    case ACL_OF_FUNCTION:
        return host_oper_of(a->host, TYPE_REGPROCEDURE, name, a->arena, oid, err);
    case ACL_OF_TYPE:
        return host_type_of(a->host, name, a->arena, oid, err);
    case ACL_OF_FDW:
    case ACL_OF_FOREIGN_SERVER:
    case ACL_OF_LANGUAGE:
    case ACL_OF_TABLESPACE:
        return acl_built_in_named(a->view, kind, name, oid, err);
    default:
        if (host_relation_of(a, name, &obj, &index_oid, err) ||
            session_need(a->host->session, ACL_OF_SCHEMA, obj->namespace_oid, ACL_USAGE, err))
            return err->code;
    }
    *oid = obj->oid;
    return 0;
}

/* *is_there false: no object has that OID, and the answer is null. */
static int read_subject(struct host_answer *a, const struct func_info *f, uint32_t at,
                        enum acl_kind kind, struct acl_subject *subject, bool *is_there,
                        struct err *err)
{
    uint32_t oid = f->args[at] == TYPE_OID ? arg_oid(a, at) : 0, index_at;
    *is_there = true;
    if (kind == ACL_OF_PARAMETER) {
        acl_subject_parameter(a->view, arg_text(a, at), subject);
        return 0;
    }
    if (kind == ACL_OF_LARGE_OBJECT) {
        struct session *s = a->host->session;
        struct datum owner = datum_i64(0);
        int rc = s->above->large_call(s->task, s, NULL, HOST_HAS_LARGEOBJECT_PRIVILEGE,
                                      &a->args[at], a->arena, &owner, err);
        acl_subject_large(&s->view, oid, (uint32_t)owner.u.i64, subject);
        *is_there = !rc;
        return rc == ERR_UNDEFINED_OBJECT ? 0 : rc;
    }
    if (f->args[at] != TYPE_OID && find_named(a, kind, arg_text(a, at), &oid, err))
        return err->code;
    oid = kind == ACL_OF_TYPE ? public_type_resolve(oid) : oid;
    bool is_relation = kind == ACL_OF_TABLE || kind == ACL_OF_COLUMN || kind == ACL_OF_SEQUENCE;
    const struct cat_object *table =
        is_relation ? catalog_view_index_by_oid(a->view, oid, &index_at) : NULL;
    *is_there = acl_subject_find(a->view, is_relation ? ACL_OF_TABLE : kind,
                                 table ? table->oid : oid, subject);
    if (*is_there && kind == ACL_OF_SEQUENCE && subject->kind != kind)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", subject->name);
    return 0;
}

static int read_column(struct host_answer *a, const struct func_info *f, uint32_t at,
                       const struct acl_subject *table, int32_t *attnum, bool *is_there,
                       struct err *err)
{
    enum { SYSTEM_COLUMNS = 6 };
    bool by_name = f->args[at] == TYPE_TEXT;
    *attnum = by_name ? 0 : a->args[at].u.i16;
    const struct cat_column *c = by_name ? cat_column_named(table->relation, arg_text(a, at))
                                         : cat_column_at(table->relation, *attnum);
    if (!c && by_name && strncmp(arg_text(a, at), "........pg.dropped.", 19) != 0)
        return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                       arg_text(a, at), table->name);
    *is_there = c ? !c->dropped : *attnum < 0 && *attnum >= -SYSTEM_COLUMNS;
    *attnum = c ? c->attnum : *attnum;
    return 0;
}

/* ---- answers ---- */

static int answer_privilege(struct host_answer *a, const struct func_info *f, enum acl_kind kind,
                            struct err *err)
{
    bool names_column = strcmp(f->name, "has_column_privilege") == 0, is_there;
    uint32_t at = a->n_args > 2U + names_column, role = a->host->session->role_oid, asked;
    struct acl_subject subject;
    int32_t attnum = 0;
    if ((at && read_role(a, f, 0, true, &role, err)) ||
        read_subject(a, f, at, kind, &subject, &is_there, err) ||
        (names_column && is_there &&
         read_column(a, f, at + 1, &subject, &attnum, &is_there, err)) ||
        read_privileges(arg_text(a, a->n_args - 1), acl_all(kind), false, &asked, err))
        return err->code;
    if (!is_there)
        answer_null(a);
    else if (kind == ACL_OF_COLUMN && !names_column)
        answer_bool(a, acl_any_column_rights(a->view, role, &subject) & asked);
    else
        answer_bool(a, acl_column_rights(a->view, role, &subject, attnum) & asked);
    return 0;
}

static int answer_member(struct host_answer *a, const struct func_info *f, struct err *err)
{
    uint32_t at = a->n_args > 2, member = a->host->session->role_oid, role, asked;
    if ((at && read_role(a, f, 0, false, &member, err)) || read_role(a, f, at, false, &role, err) ||
        read_privileges(arg_text(a, at + 1), ASKS_ROLE, true, &asked, err))
        return err->code;
    answer_bool(a, ((asked >> ACL_OPTION) && role_is_admin(a->view, member, role)) ||
                       ((asked & ASKS_MEMBER) && role_is_member(a->view, member, role)) ||
                       ((asked & ASKS_SET) && role_may_become(a->view, member, role)) ||
                       ((asked & ACL_USAGE) && role_acts_as(a->view, member, role)));
    return 0;
}

static int answer_row_security(struct host_answer *a, const struct func_info *f, struct err *err)
{
    struct acl_subject table;
    bool is_there;
    if (read_subject(a, f, 0, ACL_OF_TABLE, &table, &is_there, err))
        return err->code;
    answer_bool(a, is_there && !table.is_built_in &&
                       policies_apply_to_role(a->view, table.lists, a->host->session->role_oid));
    return 0;
}

/* ---- aclitem ---- */

static struct datum make_item(struct host_answer *a, const struct acl_item *item)
{
    struct buf text = {0};
    acl_item_print(a->view, item, &text);
    struct datum value =
        datum_bytes(arena_memdup(a->arena, text.data, text.len), (uint32_t)text.len);
    buf_done(&text);
    return value;
}

static int read_item(struct host_answer *a, const struct datum *value, struct acl_item *item,
                     struct err *err)
{
    if (value->null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "ACL arrays must not contain null values");
    const char *text =
        arena_strndup(a->arena, (const char *)view_data(&value->u.bytes), value->u.bytes.len);
    return acl_item_parse(a->view, text, item, err);
}

static void answer_acl(struct host_answer *a, const struct acl *acl)
{
    struct array_builder list;
    array_begin(&list, TYPE_ACLITEM);
    for (uint32_t i = 0; i < acl->n; i++) {
        struct datum item = make_item(a, &acl->items[i]);
        if (acl->items[i].privileges & acl_shown(a->view))
            array_add(&list, &item);
    }
    *a->out = array_end(&list, a->arena);
}

/* Implements pg_get_acl. */
static void answer_stored(struct host_answer *a)
{
    static const struct {
        uint32_t class_oid;
        enum acl_kind kind;
    } kinds[] = {{CLASS_RELATION, ACL_OF_TABLE},
                 {CLASS_PROC, ACL_OF_FUNCTION},
                 {CLASS_TYPE, ACL_OF_TYPE},
                 {CLASS_NAMESPACE, ACL_OF_SCHEMA},
                 {CLASS_DATABASE, ACL_OF_DATABASE},
                 {CLASS_FDW, ACL_OF_FDW},
                 {CLASS_FOREIGN_SERVER, ACL_OF_FOREIGN_SERVER},
                 {CLASS_LANGUAGE, ACL_OF_LANGUAGE},
                 {CLASS_TABLESPACE, ACL_OF_TABLESPACE}};
    uint32_t class_oid = host_identify_class(a), oid = arg_oid(a, 1);
    struct acl_subject subject;
    const struct acl *acl = NULL;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (kinds[i].class_oid == class_oid &&
            acl_subject_find(a->view, kinds[i].kind, oid, &subject))
            acl = acl_stored(subject.lists, class_oid == CLASS_RELATION ? a->args[2].u.i32 : 0);
    if (class_oid == CLASS_LARGE_OBJECT) {
        acl_subject_large(a->view, oid, 0, &subject);
        acl = acl_stored(subject.lists, 0);
    }
    if (acl)
        answer_acl(a, acl);
    else
        answer_null(a);
}

static int answer_default(struct host_answer *a, struct err *err)
{
    char letter = arg_text(a, 0)[0];
    uint32_t owner = arg_oid(a, 1);
    struct acl acl = {0};
    if (letter && strchr("crsdfFlLnpStT", letter))
        acl = acl_default((enum acl_kind)letter, owner, a->arena);
    else
        return err_set(err, ERR_INTERNAL_ERROR, "unrecognized objtype abbreviation: %c", letter);
    answer_acl(a, &acl);
    return 0;
}

static void add_exploded(struct array_builder *rows, const struct acl_item *item,
                         uint32_t privilege)
{
    const char *name = acl_privilege_name(privilege);
    struct datum grantor = datum_i64(item->grantor), grantee = datum_i64(item->grantee);
    struct datum word = datum_bytes(name, (uint32_t)strlen(name));
    struct datum grantable = {
        .kind = PHYS_BOOL, .dec_scale = -1, .u.b = item->grantable & privilege};
    static const uint32_t types[] = {TYPE_OID, TYPE_OID, TYPE_TEXT, TYPE_BOOL};
    record_add_to_array(rows, types, NULL, (struct datum[]){grantor, grantee, word, grantable}, 4);
}

static int answer_explode(struct host_answer *a, struct err *err)
{
    struct array list;
    struct array_builder rows;
    struct datum value;
    struct acl_item item = {0};
    int rc = 0;
    array_begin(&rows, TYPE_RECORD);
    for (bool more = array_open(&a->args[0].u.bytes, &list);
         more && !rc && array_next(&list, &value);) {
        rc = read_item(a, &value, &item, err);
        for (uint32_t left = rc ? 0 : item.privileges; left; left &= left - 1)
            add_exploded(&rows, &item, left & -left);
    }
    *a->out = array_end(&rows, a->arena);
    return rc;
}

static int answer_contains(struct host_answer *a, struct err *err)
{
    struct array list;
    struct datum value;
    struct acl_item wanted = {0}, item = {0};
    bool found = false;
    int rc = read_item(a, &a->args[1], &wanted, err);
    for (bool more = array_open(&a->args[0].u.bytes, &list);
         more && !rc && array_next(&list, &value);) {
        rc = read_item(a, &value, &item, err);
        found |= item.grantee == wanted.grantee && item.grantor == wanted.grantor &&
                 !(wanted.privileges & ~item.privileges) && !(wanted.grantable & ~item.grantable);
    }
    answer_bool(a, found);
    return rc;
}

static int answer_make(struct host_answer *a, struct err *err)
{
    struct acl_item item = {arg_oid(a, 0), arg_oid(a, 1), 0, 0};
    if (read_privileges(arg_text(a, 2), acl_shown(a->view), false, &item.privileges, err))
        return err->code;
    if (!item.privileges || item.privileges > ACL_ANY)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized privilege type: \"%s\"",
                       arg_text(a, 2));
    item.grantable = a->args[3].u.b ? item.privileges : 0;
    *a->out = make_item(a, &item);
    return 0;
}

int host_privilege_call(struct host_answer *a, enum host_func func, bool *handled, struct err *err)
{
    static const uint32_t oids[] = {
#define HOST(NAME, oid, waits) [HOST_##NAME] = (oid),
#include "types/expr/host.def"
#undef HOST
    };
    static const struct {
        const char *name;
        enum acl_kind kind;
    } kinds[] = {{"has_table_privilege", ACL_OF_TABLE},
                 {"has_column_privilege", ACL_OF_COLUMN},
                 {"has_any_column_privilege", ACL_OF_COLUMN},
                 {"has_sequence_privilege", ACL_OF_SEQUENCE},
                 {"has_schema_privilege", ACL_OF_SCHEMA},
                 {"has_database_privilege", ACL_OF_DATABASE},
                 {"has_function_privilege", ACL_OF_FUNCTION},
                 {"has_foreign_data_wrapper_privilege", ACL_OF_FDW},
                 {"has_server_privilege", ACL_OF_FOREIGN_SERVER},
                 {"has_type_privilege", ACL_OF_TYPE},
                 {"has_language_privilege", ACL_OF_LANGUAGE},
                 {"has_largeobject_privilege", ACL_OF_LARGE_OBJECT},
                 {"has_parameter_privilege", ACL_OF_PARAMETER},
                 {"has_tablespace_privilege", ACL_OF_TABLESPACE}};
    const struct func_info *f = func_info(oids[func]);
    for (size_t i = 0; f->name[0] == 'h' && i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(f->name, kinds[i].name) == 0)
            return answer_privilege(a, f, kinds[i].kind, err);
    if (strcmp(f->name, "pg_has_role") == 0)
        return answer_member(a, f, err);
    switch (func) {
    case HOST_ROW_SECURITY_ACTIVE:
    case HOST_ROW_SECURITY_ACTIVE_NAME:
        return answer_row_security(a, f, err);
    case HOST_PG_GET_ACL:
        answer_stored(a);
        return 0;
    case HOST_ACLDEFAULT:
        return answer_default(a, err);
    case HOST_ACLEXPLODE:
        return answer_explode(a, err);
    case HOST_ACLCONTAINS:
        return answer_contains(a, err);
    case HOST_MAKEACLITEM:
        return answer_make(a, err);
    default:
        *handled = false;
        return 0;
    }
}
