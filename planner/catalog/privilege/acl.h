/* acl.h: who may do what with an object.
 *
 * An access control list is an ordered list of {grantee, grantor, privileges, grantable}. It lies
 * in its object, one for the whole and one for each column that has any. An object without a list
 * has the default one of its kind: pg_dump and psql tell the two apart. What is built in, and so
 * never stored, gets a *holder*, an object that is nothing but its lists.
 *
 * The verdicts are PostgreSQL 15's. All is pure: a function of a catalog view.
 *
 * Invariants
 * 1. No two items of a list have the same grantee and grantor; none is without privileges.
 * 2. grantable is within privileges, and empty for PUBLIC. An owner may grant all, always.
 */
#ifndef CAIRN_PLANNER_CATALOG_PRIVILEGE_ACL_H
#define CAIRN_PLANNER_CATALOG_PRIVILEGE_ACL_H

#include "planner/catalog/role.h"

/* Stored. In the order of their letters, "arwdDxtXUCTcsA". */
enum acl_privilege {
    ACL_INSERT = 1 << 0,
    ACL_SELECT = 1 << 1,
    ACL_UPDATE = 1 << 2,
    ACL_DELETE = 1 << 3,
    ACL_TRUNCATE = 1 << 4,
    ACL_REFERENCES = 1 << 5,
    ACL_TRIGGER = 1 << 6,
    ACL_EXECUTE = 1 << 7,
    ACL_USAGE = 1 << 8,
    ACL_CREATE = 1 << 9,
    ACL_TEMPORARY = 1 << 10,
    ACL_CONNECT = 1 << 11,
    ACL_SET = 1 << 12,
    ACL_ALTER_SYSTEM = 1 << 13,
};
/* In what is asked and answered, a privilege shifted by ACL_OPTION is the right to grant it. */
enum { ACL_COUNT = 14, ACL_ANY = (1 << ACL_COUNT) - 1, ACL_OPTION = 16 };

/* The letters of acldefault(). */
enum acl_kind {
    ACL_OF_COLUMN = 'c',
    ACL_OF_TABLE = 'r',
    ACL_OF_SEQUENCE = 's',
    ACL_OF_DATABASE = 'd',
    ACL_OF_FUNCTION = 'f',
    ACL_OF_LANGUAGE = 'l',
    ACL_OF_LARGE_OBJECT = 'L',
    ACL_OF_SCHEMA = 'n',
    ACL_OF_PARAMETER = 'p',
    ACL_OF_TABLESPACE = 't',
    ACL_OF_TYPE = 'T',
};

/* ALTER DEFAULT PRIVILEGES: its owner is the role, its namespace and parent the schema or 0. */
enum { CLASS_DEFAULT_ACL = 826 };
/* Named by the kind's letter and the OID, or the parameter's name. */
enum { CLASS_ACL_HOLDER = 3394 };

struct acl_item {
    uint32_t grantee, grantor;
    uint32_t privileges, grantable;
};

struct acl {
    int32_t attnum; /* 0: of the whole object */
    uint32_t n;
    struct acl_item *items;
};

/* Whatever can be granted on, stored or built in. */
struct acl_subject {
    enum acl_kind kind;
    uint32_t oid, owner;
    const char *name, *noun;        /* "materialized view" */
    const struct cat_object *lists; /* the object or its holder; NULL: there is no holder */
    const struct cat_relation *relation;
    bool is_built_in;
    uint32_t for_public; /* what PUBLIC may do without a list */
};

/* False: nothing can be granted on it (a trigger, a role). */
bool acl_subject_of(const struct catalog_view *v, const struct cat_object *obj,
                    struct acl_subject *out);
/* False: there is none. An array type stands for its element's. */
bool acl_subject_find(const struct catalog_view *v, enum acl_kind kind, uint32_t oid,
                      struct acl_subject *out);
/* A language or a tablespace; else 42704. */
int acl_built_in_named(const struct catalog_view *v, enum acl_kind kind, const char *name,
                       uint32_t *oid, struct err *err) MUST_CHECK;
void acl_subject_parameter(const struct catalog_view *v, const char *name, struct acl_subject *out);
/* Large objects are rows: the caller knows the owner, and gives it a name if it needs one. */
void acl_subject_large(const struct catalog_view *v, uint32_t oid, uint32_t owner,
                       struct acl_subject *out);
/* The large object whose holder it is; 0: it is none. */
uint32_t acl_holder_large(const struct cat_object *obj);
enum { ACL_NAME_BYTES = 64 };
void acl_holder_name(const struct acl_subject *subject, char out[ACL_NAME_BYTES]);
void acl_default_name(uint32_t role, enum acl_kind kind, char out[ACL_NAME_BYTES]);

/* ---- lists ---- */

uint32_t acl_all(enum acl_kind kind);
uint32_t acl_for_public(enum acl_kind kind);
const struct acl *acl_stored(const struct cat_object *obj, int32_t attnum); /* NULL: none */
/* A copy to change, of the stored list or else the default one. */
struct acl acl_current(const struct acl_subject *subject, int32_t attnum, struct arena *arena);
struct acl acl_default(enum acl_kind kind, uint32_t owner, struct arena *arena);
/* Into an object that is being built; acl NULL: it has none. */
void acl_store(struct cat_object *obj, int32_t attnum, const struct acl *acl);
/* A schema "public" without a list is the one a database began with. */
void acl_init_public(struct cat_object *schema);

void acl_add(struct acl *acl, const struct acl_item *item, struct arena *arena);
/* Takes item's privileges and grant options away; what was granted by these options goes too, or
 * without `cascade` it is 2BP01. */
int acl_remove(const struct catalog_view *v, struct acl *acl, const struct acl_item *item,
               uint32_t owner, bool cascade, struct err *err) MUST_CHECK;
void acl_change_owner(struct acl *acl, uint32_t from, uint32_t to, struct arena *arena);
void acl_sort(struct acl *acl);
bool acl_equal(const struct acl *a, const struct acl *b);
bool acl_names(const struct acl *acl, uint32_t role);

/* ---- verdicts ---- */

/* What a list gives to any of the roles or to PUBLIC, options included. */
uint32_t acl_gives(const struct acl *acl, const struct role_set *roles, uint32_t owner);
/* All that the role may do with the whole object; with a column, by that or the column's list. */
uint32_t acl_rights(const struct catalog_view *v, uint32_t role, const struct acl_subject *subject);
uint32_t acl_column_rights(const struct catalog_view *v, uint32_t role,
                           const struct acl_subject *table, int32_t attnum);
uint32_t acl_any_column_rights(const struct catalog_view *v, uint32_t role,
                               const struct acl_subject *table);
/* Has it one of these privileges? True where there is no such object. */
bool acl_allows(const struct catalog_view *v, uint32_t role, enum acl_kind kind, uint32_t oid,
                uint32_t privileges);
/* 42501, with a GRANT that would help as its hint. */
int acl_refuse(const struct catalog_view *v, uint32_t role, const struct acl_subject *subject,
               uint32_t privileges, struct err *err);
/* The setting `privileges`: are refusals errors, or only reported? */
bool acl_is_enforced(const struct catalog_view *v);

/* ---- words ---- */

const char *acl_privilege_name(uint32_t privilege);         /* of one: "SELECT" */
uint32_t acl_privilege_named(const char *name, size_t len); /* in any case; 0: none */
/* "alice=r*w/bob" */
void acl_item_print(const struct catalog_view *v, const struct acl_item *item, struct buf *out);
int acl_item_parse(const struct catalog_view *v, const char *text, struct acl_item *out,
                   struct err *err) MUST_CHECK;

#endif
