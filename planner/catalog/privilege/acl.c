/* acl.c: modifies access control lists and computes the privileges that they grant. */
#include "planner/catalog/privilege/acl.h"

#include <stdlib.h>
#include <string.h>

/* ---- access control lists ---- */

uint32_t acl_all(enum acl_kind kind)
{
    switch (kind) {
    case ACL_OF_COLUMN:
        return ACL_INSERT | ACL_SELECT | ACL_UPDATE | ACL_REFERENCES;
    case ACL_OF_TABLE:
        return ACL_INSERT | ACL_SELECT | ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE | ACL_REFERENCES |
               ACL_TRIGGER | ACL_MAINTAIN;
    case ACL_OF_SEQUENCE:
        return ACL_USAGE | ACL_SELECT | ACL_UPDATE;
    case ACL_OF_DATABASE:
        return ACL_CREATE | ACL_TEMPORARY | ACL_CONNECT;
    case ACL_OF_FUNCTION:
        return ACL_EXECUTE;
    case ACL_OF_SCHEMA:
        return ACL_USAGE | ACL_CREATE;
    case ACL_OF_LARGE_OBJECT:
        return ACL_SELECT | ACL_UPDATE;
    case ACL_OF_PARAMETER:
        return ACL_SET | ACL_ALTER_SYSTEM;
    case ACL_OF_TABLESPACE:
        return ACL_CREATE;
    default:
        return ACL_USAGE;
    }
}

uint32_t acl_for_public(enum acl_kind kind)
{
    if (kind == ACL_OF_DATABASE)
        return ACL_TEMPORARY | ACL_CONNECT;
    bool is_open = kind == ACL_OF_FUNCTION || kind == ACL_OF_LANGUAGE || kind == ACL_OF_TYPE;
    return is_open ? acl_all(kind) : 0;
}

const struct acl *acl_stored(const struct cat_object *obj, int32_t attnum)
{
    for (uint32_t i = 0; obj && i < obj->n_acls; i++)
        if (obj->acls[i].attnum == attnum)
            return &obj->acls[i];
    return NULL;
}

static struct acl copy_list(const struct acl *acl, struct arena *arena)
{
    struct acl copy = {acl->attnum, acl->n, arena_array(arena, struct acl_item, acl->n + 1)};
    for (uint32_t i = 0; i < acl->n; i++)
        copy.items[i] = acl->items[i];
    return copy;
}

struct acl acl_default(enum acl_kind kind, uint32_t owner, struct arena *arena)
{
    struct acl acl = {0};
    acl_add(&acl, &(struct acl_item){ROLE_PUBLIC, owner, acl_for_public(kind), 0}, arena);
    if (kind != ACL_OF_COLUMN)
        acl_add(&acl, &(struct acl_item){owner, owner, acl_all(kind), 0}, arena);
    return acl;
}

struct acl acl_current(const struct acl_subject *subject, int32_t attnum, struct arena *arena)
{
    const struct acl *stored = acl_stored(subject->lists, attnum);
    uint32_t owner = subject->owner;
    struct acl acl = {.attnum = attnum};
    if (stored || attnum)
        return stored ? copy_list(stored, arena) : acl;
    if (subject->for_public == acl_for_public(subject->kind))
        return acl_default(subject->kind, owner, arena);
    acl_add(&acl, &(struct acl_item){owner, owner, acl_all(subject->kind), 0}, arena);
    acl_add(&acl, &(struct acl_item){ROLE_PUBLIC, owner, subject->for_public, 0}, arena);
    return acl;
}

void acl_store(struct cat_object *obj, int32_t attnum, const struct acl *acl)
{
    struct acl *all = arena_array(obj->arena, struct acl, obj->n_acls + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < obj->n_acls; i++)
        if (obj->acls[i].attnum != attnum)
            all[n++] = obj->acls[i];
    if (acl) {
        all[n] = copy_list(acl, obj->arena);
        all[n++].attnum = attnum;
    }
    obj->acls = all;
    obj->n_acls = n;
}

void acl_init_public(struct cat_object *schema)
{
    if (schema->n_acls || strcmp(schema->name, "public") != 0)
        return;
    if (schema->owner == OID_ROLE_CAIRN)
        schema->owner = ROLE_DATABASE_OWNER;
    struct acl acl = acl_default(ACL_OF_SCHEMA, schema->owner, schema->arena);
    acl_add(&acl, &(struct acl_item){ROLE_PUBLIC, schema->owner, ACL_USAGE, 0}, schema->arena);
    acl_store(schema, 0, &acl);
}

static struct acl_item *find_item(const struct acl *acl, uint32_t grantee, uint32_t grantor)
{
    for (uint32_t i = 0; i < acl->n; i++)
        if (acl->items[i].grantee == grantee && acl->items[i].grantor == grantor)
            return &acl->items[i];
    return NULL;
}

void acl_add(struct acl *acl, const struct acl_item *item, struct arena *arena)
{
    struct acl_item *known = find_item(acl, item->grantee, item->grantor);
    if (known) {
        known->privileges |= item->privileges;
        known->grantable |= item->grantable;
    } else if (item->privileges) {
        *acl = copy_list(acl, arena);
        acl->items[acl->n++] = *item;
    }
}

static void drop_empty(struct acl *acl)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < acl->n; i++)
        if (acl->items[i].privileges)
            acl->items[n++] = acl->items[i];
    acl->n = n;
}

/* Removes privileges and grant options from an item. If the grantee loses grant options, appends
 * the pair (grantee, options) to `lost`. */
static void revoke_from_item(struct acl_item *from, uint32_t privileges, uint32_t options,
                             struct buf *lost)
{
    options = from->grantable & (options | privileges);
    from->privileges &= ~privileges;
    from->grantable &= ~options;
    if (options) {
        buf_put_le32(lost, from->grantee);
        buf_put_le32(lost, options);
    }
}

int acl_remove(const struct catalog_view *v, struct acl *acl, const struct acl_item *item,
               uint32_t owner, bool cascade, struct err *err)
{
    struct acl_item *known = find_item(acl, item->grantee, item->grantor);
    struct buf lost = {0};
    bool has_dependants = false;
    if (known)
        revoke_from_item(known, item->privileges, item->grantable, &lost);
    for (size_t at = 0; at < lost.len; at += 2 * sizeof(uint32_t)) {
        uint32_t role = load_le32(lost.data + at);
        uint32_t options = load_le32(lost.data + at + sizeof(uint32_t));
        struct role_set roles;
        role_set_init(&roles, v, role, ROLE_INHERITED);
        /* Ignore the grant options that the role still holds through other items. */
        options &= ~(acl_gives(acl, &roles, owner) >> ACL_OPTION);
        role_set_done(&roles);
        for (uint32_t i = 0; i < acl->n && !role_is_superuser(v, role); i++) {
            if (acl->items[i].grantor != role || !(acl->items[i].privileges & options))
                continue;
            has_dependants = true;
            revoke_from_item(&acl->items[i], options, 0, &lost);
        }
    }
    buf_done(&lost);
    drop_empty(acl);
    if (!has_dependants || cascade)
        return 0;
    err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST, "dependent privileges exist");
    return err_hint(err, "Use CASCADE to revoke them too.");
}

void acl_change_owner(struct acl *acl, uint32_t from, uint32_t to, struct arena *arena)
{
    struct acl changed = {.attnum = acl->attnum};
    for (uint32_t i = 0; i < acl->n; i++) {
        struct acl_item item = acl->items[i];
        item.grantee = item.grantee == from ? to : item.grantee;
        item.grantor = item.grantor == from ? to : item.grantor;
        acl_add(&changed, &item, arena);
    }
    *acl = changed;
}

static int compare_items(const void *left, const void *right)
{
    const struct acl_item *a = left, *b = right;
    if (a->grantee != b->grantee)
        return a->grantee < b->grantee ? -1 : 1;
    return (a->grantor > b->grantor) - (a->grantor < b->grantor);
}

void acl_sort(struct acl *acl)
{
    if (acl->n)
        qsort(acl->items, acl->n, sizeof *acl->items, compare_items);
}

bool acl_equal(const struct acl *a, const struct acl *b)
{
    return a->n == b->n && (!a->n || memcmp(a->items, b->items, a->n * sizeof *a->items) == 0);
}

bool acl_names(const struct acl *acl, uint32_t role)
{
    for (uint32_t i = 0; i < acl->n; i++)
        if (acl->items[i].grantee == role || acl->items[i].grantor == role)
            return true;
    return false;
}

/* ---- privilege checks ---- */

uint32_t acl_gives(const struct acl *acl, const struct role_set *roles, uint32_t owner)
{
    uint32_t rights = role_set_has(roles, owner) ? (uint32_t)ACL_ANY << ACL_OPTION : 0;
    for (uint32_t i = 0; i < acl->n; i++) {
        const struct acl_item *item = &acl->items[i];
        if (item->grantee == ROLE_PUBLIC || role_set_has(roles, item->grantee))
            rights |= item->privileges | item->grantable << ACL_OPTION;
    }
    return rights;
}

/* Returns the privileges that need no ACL: those that come with the predefined roles, and
 * USAGE on the session's temporary schema. */
static uint32_t implied_rights(const struct catalog_view *v, const struct role_set *roles,
                               const struct acl_subject *subject)
{
    bool reads = role_set_has(roles, ROLE_READ_ALL_DATA);
    bool writes = role_set_has(roles, ROLE_WRITE_ALL_DATA);
    if (subject->kind == ACL_OF_SCHEMA)
        return reads || writes || subject->oid == v->temp_oid ? ACL_USAGE : 0;
    /* Members of pg_monitor can read the same data at /status. */
    if (subject->kind == ACL_OF_FUNCTION && subject->is_built_in &&
        strcmp(subject->name, "cairn_status") == 0)
        return role_set_has(roles, ROLE_MONITOR) ? ACL_EXECUTE : 0;
    if (!subject->relation || subject->kind == ACL_OF_TYPE)
        return 0;
    return (reads ? ACL_SELECT : 0) | (role_set_has(roles, ROLE_MAINTAIN) ? ACL_MAINTAIN : 0) |
           (writes && !subject->is_built_in ? ACL_INSERT | ACL_UPDATE | ACL_DELETE : 0);
}

enum { EVERY_COLUMN = -1 };

static uint32_t find_rights(const struct catalog_view *v, uint32_t role,
                            const struct acl_subject *subject, int32_t attnum)
{
    if (role_is_superuser(v, role))
        return ACL_ANY | (uint32_t)ACL_ANY << ACL_OPTION;
    const struct cat_object *lists = subject->lists;
    struct role_set roles;
    role_set_init(&roles, v, role, ROLE_INHERITED);
    uint32_t rights = implied_rights(v, &roles, subject), all = acl_all(subject->kind);
    if (!acl_stored(lists, 0))
        rights |=
            role_set_has(&roles, subject->owner) ? all | all << ACL_OPTION : subject->for_public;
    for (uint32_t i = 0; lists && i < lists->n_acls; i++) {
        int32_t of = lists->acls[i].attnum;
        const struct cat_column *column =
            of && subject->relation ? cat_column_at(subject->relation, of) : NULL;
        if (!of || (column && !column->dropped && (of == attnum || attnum == EVERY_COLUMN)))
            rights |= acl_gives(&lists->acls[i], &roles, subject->owner);
    }
    role_set_done(&roles);
    return rights;
}

uint32_t acl_rights(const struct catalog_view *v, uint32_t role, const struct acl_subject *subject)
{
    return find_rights(v, role, subject, 0);
}

uint32_t acl_column_rights(const struct catalog_view *v, uint32_t role,
                           const struct acl_subject *table, int32_t attnum)
{
    return find_rights(v, role, table, attnum > 0 ? attnum : 0);
}

uint32_t acl_any_column_rights(const struct catalog_view *v, uint32_t role,
                               const struct acl_subject *table)
{
    return find_rights(v, role, table, EVERY_COLUMN);
}

bool acl_allows(const struct catalog_view *v, uint32_t role, enum acl_kind kind, uint32_t oid,
                uint32_t privileges)
{
    struct acl_subject subject;
    return role_is_superuser(v, role) || !acl_subject_find(v, kind, oid, &subject) ||
           (acl_rights(v, role, &subject) & privileges);
}
