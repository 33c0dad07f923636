/* system_rows_access.c: the system catalogs for roles, privileges and policies. */
#include "planner/catalog/system/system_rows_access.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/privilege/policy.h"
#include "planner/catalog/system/object_address.h"
#include "planner/catalog/system_layout.h"
#include "types/type/array.h"

/* ---- access control lists ---- */

static void put_acl(struct system_rows *rows, const char *column, const struct acl *acl)
{
    if (!acl)
        return;
    const char **items = arena_array(rows->arena, const char *, acl->n + 1);
    struct buf text = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < acl->n; i++) {
        if (!(acl->items[i].privileges & acl_shown(rows->view)))
            continue;
        buf_reset(&text);
        acl_item_print(rows->view, &acl->items[i], &text);
        items[count++] = arena_strdup(rows->arena, buf_text(&text));
    }
    buf_done(&text);
    system_row_privileges(rows, column, items, count);
}

/* Adds the row of pg_init_privs for an extension's member. It leaves out dropped roles, from which
 * a dump would otherwise revoke the privileges. */
static void add_member_privileges(struct system_rows *rows, uint32_t oid, const struct acl *stored)
{
    const struct cat_object *member = catalog_view_object(rows->view, oid);
    struct acl initial = {0};
    if (!member)
        return;
    for (uint32_t i = 0; i < stored->n; i++) {
        const struct acl_item *item = &stored->items[i];
        if (role_name(rows->view, item->grantor) &&
            (!item->grantee || role_name(rows->view, item->grantee)))
            acl_add(&initial, item, rows->arena);
    }
    struct object_address address = object_address_of(member);
    system_row_begin(rows);
    system_row_int(rows, "objoid", address.oid);
    system_row_int(rows, "classoid", address.class_oid);
    system_row_int(rows, "objsubid", stored->attnum);
    system_row_char(rows, "privtype", 'e');
    put_acl(rows, "initprivs", &initial);
}

void system_row_acl(struct system_rows *rows, const char *column, enum acl_kind kind, uint32_t oid,
                    int32_t attnum)
{
    struct acl_subject subject;
    if (!system_row_wants(rows, column) || !acl_subject_find(rows->view, kind, oid, &subject))
        return;
    if (subject.is_built_in && subject.kind == ACL_OF_TABLE && !attnum) {
        struct acl current = acl_current(&subject, 0, rows->arena);
        put_acl(rows, column, &current);
        return;
    }
    /* An array type shares its element type's ACL, and the relation of a composite type shares the
     * type's. Neither shows an ACL of its own. */
    if (kind == ACL_OF_TYPE ? !array_element_type(oid) : subject.kind != ACL_OF_TYPE)
        put_acl(rows, column, acl_stored(subject.lists, attnum));
}

void make_pg_default_acl(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_DEFAULT_ACL, &at));) {
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_int(rows, "defaclrole", obj->owner);
        system_row_int(rows, "defaclnamespace", obj->namespace_oid);
        system_row_char(rows, "defaclobjtype",
                        obj->name[0] == ACL_OF_SEQUENCE ? 'S' : obj->name[0]);
        put_acl(rows, "defaclacl", acl_stored(obj, 0));
    }
}

void make_pg_parameter_acl(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_ACL_HOLDER, &at));) {
        const struct acl *acl = acl_stored(obj, 0);
        if (obj->name[0] != ACL_OF_PARAMETER || !acl || acl->n < 2)
            continue;
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_text(rows, "parname", obj->name + 1);
        put_acl(rows, "paracl", acl);
    }
}

static void add_initial_privileges(struct system_rows *rows, uint32_t class_oid,
                                   struct acl_subject subject)
{
    subject.lists = NULL;
    struct acl initial = acl_current(&subject, 0, rows->arena);
    system_row_begin(rows);
    system_row_int(rows, "objoid", subject.oid);
    system_row_int(rows, "classoid", class_oid);
    system_row_char(rows, "privtype", 'i');
    put_acl(rows, "initprivs", &initial);
}

/* Generates pg_init_privs, with the initial ACL of each built-in object that shows an ACL.
 * pg_dump dumps the difference between the two. */
void make_pg_init_privs(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_EXTENSION_MEMBER, &at));)
        for (uint32_t i = 0; i < obj->n_acls; i++)
            add_member_privileges(rows, obj->parent_oid, &obj->acls[i]);
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_ACL_HOLDER, &at));) {
        enum acl_kind kind = (enum acl_kind)obj->name[0];
        uint32_t class_oid = kind == ACL_OF_TABLE      ? CLASS_RELATION
                             : kind == ACL_OF_FUNCTION ? CLASS_PROC
                             : kind == ACL_OF_SCHEMA   ? CLASS_NAMESPACE
                                                       : 0;
        struct acl_subject subject;
        if (!class_oid || !acl_subject_find(rows->view, kind,
                                            (uint32_t)strtoul(obj->name + 1, NULL, 10), &subject))
            continue;
        add_initial_privileges(rows, class_oid, subject);
    }
    for (uint32_t at = 0; (obj = system_layout_next_table(rows->view->pg_version, &at));) {
        struct acl_subject subject;
        if (obj->namespace_oid != OID_INFORMATION_SCHEMA && cat_object_type(obj) &&
            acl_subject_of(rows->view, obj, &subject) && !subject.lists)
            add_initial_privileges(rows, CLASS_RELATION, subject);
    }
}

/* ---- roles ---- */

/* A grant has no stored OID, so it shows a hash of its key. */
static uint32_t hash_grant(uint32_t member, const struct cat_membership *m)
{
    const uint32_t key[] = {member, m->role, m->grantor};
    return (uint32_t)hash_bytes(key, sizeof key, 0) | 1U << 31;
}

void make_pg_auth_members(struct system_rows *rows)
{
    enum { PG_AUTH_MEMBERS = 1261 };
    bool has_options = false, is_18 = rows->view->pg_version >= PG_18;
    const struct cat_object *member;
    for (uint64_t at = 0; (member = role_next(rows->view, &at));) {
        for (uint32_t i = 0; i < member->role->n_memberships; i++) {
            const struct cat_membership *m = &member->role->memberships[i];
            system_row_begin(rows);
            system_row_int(rows, "roleid", m->role);
            system_row_int(rows, "member", member->oid);
            system_row_int(rows, "grantor",
                           is_18 || !m->grantor ? role_find_grantor(rows->view, m) : m->grantor);
            system_row_int(rows, "oid", hash_grant(member->oid, m));
            system_row_bool(rows, "inherit_option",
                            m->always_inherits ||
                                (!m->never_inherits && !member->role->no_inherit));
            system_row_bool(rows, "set_option", !m->forbids_set);
            system_row_bool(rows, "admin_option", m->admin);
            has_options |= m->always_inherits || m->never_inherits || m->forbids_set;
        }
    }
    /* The session adds no rows, but it stops a dump that would lose these options. */
    if (has_options && !is_18 && !rows->rc && rows->source && rows->source->rows)
        rows->rc = rows->source->rows(rows->source->ctx, PG_AUTH_MEMBERS, rows, rows->err);
}

static void add_group(struct system_rows *rows, const struct cat_object *group)
{
    const struct cat_object *member;
    struct buf members = {0};
    for (uint64_t at = 0; (member = role_next(rows->view, &at));)
        for (uint32_t i = 0; i < member->role->n_memberships; i++)
            if (member->role->memberships[i].role == group->oid)
                buf_put(&members, &(int64_t){member->oid}, sizeof(int64_t));
    system_row_begin(rows);
    system_row_text(rows, "groname", group->name);
    system_row_int(rows, "grosysid", group->oid);
    system_row_ints(rows, "grolist", TYPE_OID_ARRAY, (const void *)members.data,
                    (uint32_t)(members.len / sizeof(int64_t)));
    buf_done(&members);
}

void make_pg_group(struct system_rows *rows)
{
    const struct cat_object *role;
    for (uint64_t at = 0; !rows->rc && (role = role_next(rows->view, &at));)
        if (!role->role->login)
            add_group(rows, role);
}

static void add_shared(struct system_rows *rows, const struct cat_object *obj, int32_t attnum,
                       uint32_t role, char type)
{
    if (role < CATALOG_OID_FIRST)
        return;
    system_row_begin(rows);
    system_row_int(rows, "dbid", obj->db_oid);
    system_row_int(rows, "classid", object_address_of(obj).class_oid);
    system_row_int(rows, "objid", object_address_of(obj).oid);
    system_row_int(rows, "objsubid", attnum);
    system_row_int(rows, "refclassid", CLASS_ROLE);
    system_row_int(rows, "refobjid", role);
    system_row_char(rows, "deptype", type);
}

static void add_listed(struct system_rows *rows, const struct cat_object *obj,
                       const struct acl *acl)
{
    for (uint32_t i = 0; i < acl->n; i++) {
        uint32_t role = acl->items[i].grantee;
        if (role != obj->owner && !acl_names(&(struct acl){.n = i, .items = acl->items}, role))
            add_shared(rows, obj, acl->attnum, role, 'a');
    }
}

/* Generates pg_shdepend for the objects of the current database and for shared objects. */
void make_pg_shdepend(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; !rows->rc && (obj = system_rows_next(rows, 0, &at));) {
        const struct object_class *class = object_class_find(obj->class_oid);
        if (obj->class_oid == CLASS_EXTENSION_MEMBER)
            continue;
        if (class && class->has_owner)
            add_shared(rows, obj, 0, obj->owner, 'o');
        for (uint32_t i = 0; i < obj->n_acls; i++)
            add_listed(rows, obj, &obj->acls[i]);
        for (uint32_t i = 0; obj->policy && i < obj->policy->n_roles; i++)
            add_shared(rows, obj, 0, obj->policy->roles[i], 'r');
    }
}

/* ---- policies ---- */

static void put_condition(struct system_rows *rows, const char *column,
                          const struct cat_object *obj, const char *bound)
{
    const char *sql = NULL;
    if (bound && !rows->rc && system_row_wants(rows, column))
        rows->rc = policy_condition_sql(rows->view, obj->parent_oid, bound, false, rows->arena,
                                        &sql, rows->err);
    system_row_text(rows, column, sql);
}

void make_pg_policy(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; !rows->rc && (obj = system_rows_next(rows, CLASS_POLICY, &at));) {
        const struct cat_policy *policy = obj->policy;
        int64_t *roles = arena_array(rows->arena, int64_t, policy->n_roles + 1);
        for (uint32_t i = 0; i < policy->n_roles; i++)
            roles[i] = policy->roles[i];
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_text(rows, "polname", obj->name);
        system_row_int(rows, "polrelid", obj->parent_oid);
        system_row_char(rows, "polcmd", policy->command);
        system_row_bool(rows, "polpermissive", !policy->restrictive);
        system_row_ints(rows, "polroles", TYPE_OID_ARRAY, roles, policy->n_roles);
        system_row_text(rows, "polqual", policy->using_query);
        system_row_text(rows, "polwithcheck", policy->check_query);
    }
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void put_role_names(struct system_rows *rows, const struct cat_policy *policy)
{
    const char **names = arena_array(rows->arena, const char *, policy->n_roles + 1);
    struct array_builder list;
    for (uint32_t i = 0; i < policy->n_roles; i++) {
        const char *name = role_name(rows->view, policy->roles[i]);
        names[i] = name ? name : "public";
    }
    qsort((void *)names, policy->n_roles, sizeof(const char *), compare_texts);
    array_begin(&list, TYPE_NAME);
    for (uint32_t i = 0; i < policy->n_roles; i++) {
        struct datum name = datum_bytes(names[i], (uint32_t)strlen(names[i]));
        array_add(&list, &name);
    }
    struct datum all = array_end(&list, rows->arena);
    system_row_datum(rows, "roles", &all);
}

void make_pg_policies(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; !rows->rc && (obj = catalog_view_next(rows->view, CLASS_POLICY, &at));) {
        const struct cat_object *table = catalog_view_object(rows->view, obj->parent_oid);
        char command = obj->policy->command;
        if (!table || !system_rows_want_name(rows, table->name))
            continue;
        system_row_begin(rows);
        system_row_text(rows, "schemaname",
                        catalog_view_namespace_name(rows->view, table->namespace_oid));
        system_row_text(rows, "tablename", table->name);
        system_row_text(rows, "policyname", obj->name);
        system_row_text(rows, "permissive",
                        obj->policy->restrictive ? "RESTRICTIVE" : "PERMISSIVE");
        put_role_names(rows, obj->policy);
        system_row_text(rows, "cmd",
                        command == 'r'   ? "SELECT"
                        : command == 'a' ? "INSERT"
                        : command == 'w' ? "UPDATE"
                        : command == 'd' ? "DELETE"
                                         : "ALL");
        put_condition(rows, "qual", obj, obj->policy->using_query);
        put_condition(rows, "with_check", obj, obj->policy->check_query);
    }
}
