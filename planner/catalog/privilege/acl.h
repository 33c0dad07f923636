/* acl.h: access control lists (ACLs) and privilege checks.
 *
 * An ACL is an ordered list of {grantee, grantor, privileges, grantable} items. It is stored in its
 * object, which has one ACL for the whole object and one for each column with privileges of its
 * own. An object without a stored ACL has the default ACL of its kind, and pg_dump and psql
 * distinguish these two cases. Built-in objects are never stored, so their ACLs are stored in a
 * *holder*, a catalog object that contains nothing else.
 *
 * The checks give the same results as in PostgreSQL 15. They have no side effects and depend only
 * on a catalog view.
 *
 * Invariants:
 * 1. No two items of an ACL have the same grantee and grantor, and every item has at least one
 *    privilege.
 * 2. `grantable` is a subset of `privileges`, and is empty for PUBLIC. An owner may always grant
 *    every privilege.
 */
#ifndef CAIRN_PLANNER_CATALOG_PRIVILEGE_ACL_H
#define CAIRN_PLANNER_CATALOG_PRIVILEGE_ACL_H

#include "planner/catalog/role.h"

/* The privilege bits, in the order of their aclitem letters "arwdDxtXUCTcsAm". These values are
 * stored and must not change. */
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
    ACL_MAINTAIN = 1 << 14,
};
/* In the masks that the checks take and return, a privilege shifted left by ACL_OPTION is its grant
 * option. */
enum { ACL_COUNT = 15, ACL_ANY = (1 << ACL_COUNT) - 1, ACL_OPTION = 16 };

/* The kinds of objects, identified by the letters that acldefault() uses. */
enum acl_kind {
    ACL_OF_COLUMN = 'c',
    ACL_OF_TABLE = 'r',
    ACL_OF_SEQUENCE = 's',
    ACL_OF_DATABASE = 'd',
    ACL_OF_FDW = 'F',
    ACL_OF_FOREIGN_SERVER = 'S',
    ACL_OF_FUNCTION = 'f',
    ACL_OF_LANGUAGE = 'l',
    ACL_OF_LARGE_OBJECT = 'L',
    ACL_OF_SCHEMA = 'n',
    ACL_OF_PARAMETER = 'p',
    ACL_OF_TABLESPACE = 't',
    ACL_OF_TYPE = 'T',
};

struct acl_item {
    uint32_t grantee, grantor;
    uint32_t privileges, grantable;
};

struct acl {
    int32_t attnum; /* The column, or 0 for the ACL of the whole object. */
    uint32_t n;
    struct acl_item *items;
};

/* Describes a stored or built-in object on which privileges can be granted. */
struct acl_subject {
    enum acl_kind kind;
    uint32_t oid, owner;
    /* For messages. `noun` is the object's kind, such as "materialized view". */
    const char *name, *noun;
    /* The catalog object that stores the ACLs. This is the object itself or, for example for a
     * built-in object, a separate CLASS_ACL_HOLDER object. NULL if no such holder exists yet. */
    const struct cat_object *lists;
    const struct cat_relation *relation;
    bool is_built_in;
    uint32_t for_public; /* The privileges that PUBLIC has if no ACL is stored. */
};

/* Describes `obj` in *out. Returns false if privileges cannot be granted on such an object, for
 * example on a trigger or role. */
bool acl_subject_of(const struct catalog_view *v, const struct cat_object *obj,
                    struct acl_subject *out);
/* Describes the object with this kind and OID in *out. Returns false if it does not exist. An array
 * type is described as its element type. */
bool acl_subject_find(const struct catalog_view *v, enum acl_kind kind, uint32_t oid,
                      struct acl_subject *out);
/* Finds the OID of a language, tablespace, wrapper or foreign server. Fails with undefined_object
 * (42704) if there is none of that name. */
int acl_built_in_named(const struct catalog_view *v, enum acl_kind kind, const char *name,
                       uint32_t *oid, struct err *err) MUST_CHECK;
void acl_subject_parameter(const struct catalog_view *v, const char *name, struct acl_subject *out);
/* Describes a large object in *out. Large objects are table rows, not catalog objects, so the
 * caller supplies the owner and sets out->name if it needs one. */
void acl_subject_large(const struct catalog_view *v, uint32_t oid, uint32_t owner,
                       struct acl_subject *out);
/* If `obj` is the catalog object that stores the ACL of a large object, returns the large object's
 * OID. Otherwise returns 0. */
uint32_t acl_holder_large(const struct cat_object *obj);
enum { ACL_NAME_BYTES = 64 };
void acl_holder_name(const struct acl_subject *subject, char out[ACL_NAME_BYTES]);
void acl_default_name(uint32_t role, enum acl_kind kind, char out[ACL_NAME_BYTES]);

/* ---- access control lists ---- */

/* Returns all privileges that apply to this kind of object. */
uint32_t acl_all(enum acl_kind kind);
/* Returns the privileges that PUBLIC has by default on this kind of object. */
uint32_t acl_for_public(enum acl_kind kind);
/* Returns the stored ACL of column `attnum`, or of the whole object if `attnum` is 0. Returns NULL
 * if none is stored. */
const struct acl *acl_stored(const struct cat_object *obj, int32_t attnum);
/* Returns a modifiable copy of the stored ACL, or the default ACL if none is stored. `attnum` is 0
 * for the whole object. */
struct acl acl_current(const struct acl_subject *subject, int32_t attnum, struct arena *arena);
struct acl acl_default(enum acl_kind kind, uint32_t owner, struct arena *arena);
/* Stores a copy of `acl` in an object that is being built. If `acl` is NULL, removes the stored
 * ACL. */
void acl_store(struct cat_object *obj, int32_t attnum, const struct acl *acl);
/* Gives a schema named "public" that has no stored ACL the initial ACL and owner of a new
 * database's public schema. Does nothing for other schemas. */
void acl_init_public(struct cat_object *schema);

void acl_add(struct acl *acl, const struct acl_item *item, struct arena *arena);
/* Revokes the item's privileges and grant options. Privileges that were granted through those grant
 * options are revoked too if `cascade` is set. Otherwise their existence causes
 * dependent_objects_still_exist (2BP01). */
int acl_remove(const struct catalog_view *v, struct acl *acl, const struct acl_item *item,
               uint32_t owner, bool cascade, struct err *err) MUST_CHECK;
void acl_change_owner(struct acl *acl, uint32_t from, uint32_t to, struct arena *arena);
void acl_sort(struct acl *acl);
bool acl_equal(const struct acl *a, const struct acl *b);
/* Returns true if `role` appears in the ACL as a grantee or grantor. */
bool acl_names(const struct acl *acl, uint32_t role);

/* ---- privilege checks ---- */

/* Returns the privileges and grant options that `acl` gives to any of `roles` or to PUBLIC. */
uint32_t acl_gives(const struct acl *acl, const struct role_set *roles, uint32_t owner);
/* Returns the privileges and grant options that `role` has on the whole object. */
uint32_t acl_rights(const struct catalog_view *v, uint32_t role, const struct acl_subject *subject);
/* Returns the privileges that `role` has on a column, through the ACL of the table or of the
 * column. */
uint32_t acl_column_rights(const struct catalog_view *v, uint32_t role,
                           const struct acl_subject *table, int32_t attnum);
/* Returns the privileges that `role` has on the table or on at least one of its columns. */
uint32_t acl_any_column_rights(const struct catalog_view *v, uint32_t role,
                               const struct acl_subject *table);
/* Returns true if `role` has at least one of `privileges` on the object, or if the object does not
 * exist. */
bool acl_allows(const struct catalog_view *v, uint32_t role, enum acl_kind kind, uint32_t oid,
                uint32_t privileges);
/* Fails with insufficient_privilege (42501). The hint shows a GRANT statement that would allow the
 * access. */
int acl_refuse(const struct catalog_view *v, uint32_t role, const struct acl_subject *subject,
               uint32_t privileges, struct err *err);

/* ---- text forms ---- */

/* Returns the name of a single privilege, such as "SELECT". */
const char *acl_privilege_name(uint32_t privilege);
/* Returns the privilege with this name, ignoring case, or 0 if there is none. */
uint32_t acl_privilege_named(const char *name, size_t len);
/* Returns the privileges that the reported PostgreSQL version has. */
static inline uint32_t acl_shown(const struct catalog_view *v)
{
    return v->pg_version >= PG_18 ? ACL_ANY : ACL_ANY & ~ACL_MAINTAIN;
}
/* Appends the text form of an aclitem, such as "alice=r*w/bob". */
void acl_item_print(const struct catalog_view *v, const struct acl_item *item, struct buf *out);
int acl_item_parse(const struct catalog_view *v, const char *text, struct acl_item *out,
                   struct err *err) MUST_CHECK;

#endif
