/* role.h: roles and role membership.
 *
 * Each role lists the roles that it is a direct member of. The predefined roles (pg_monitor and
 * others) therefore never change and can be compiled in. The owner of a database is implicitly a
 * member of pg_database_owner in that database. This membership is not stored.
 *
 * Three relations are derived from the lists:
 *
 * - A role *is a member of* another if any chain of memberships leads to it.
 * - A role *may become* another if such a chain has no membership WITH SET FALSE.
 * - A role *acts as* another if a chain of inherited memberships leads to it. It then has that
 *   role's privileges and counts as the owner of its objects.
 *
 * An ADMIN option that an upgrade has given has the grantor 0, and neither INHERIT nor SET. It is
 * no membership, so only ROLE_ANY_GRANT follows it.
 *
 * A superuser is a member of every role and acts as every role. An OID that is not a role has only
 * the privileges of PUBLIC.
 */
#ifndef CAIRN_PLANNER_CATALOG_ROLE_H
#define CAIRN_PLANNER_CATALOG_ROLE_H

#include "base/buf.h"
#include "planner/catalog/catalog.h"
#include "planner/catalog/role_predefined.h"

/* Iterates over the predefined roles and then the stored roles, and returns NULL at the end. Set
 * *at to 0 before the first call. Version 15 shows a predefined role of a later version only if it
 * has members. */
const struct cat_object *role_next(const struct catalog_view *v, uint64_t *at);

/* Returns the attributes of a role. Never returns NULL: an OID that is not a role has all
 * attributes turned off. */
const struct cat_role *role_attributes(const struct catalog_view *v, uint32_t role);
/* Returns the name of `role`, or NULL if there is no such role. */
const char *role_name(const struct catalog_view *v, uint32_t role);

static inline bool role_is_superuser(const struct catalog_view *v, uint32_t role)
{
    return role_attributes(v, role)->superuser;
}

/* The set of a role and all roles that it belongs to directly or indirectly, nearest first.
 * Superuser status is ignored. */
struct role_set {
    struct buf oids;
};
enum role_reach { ROLE_INHERITED, ROLE_ANY_CHAIN, ROLE_SETTABLE, ROLE_ANY_GRANT };
/* Returns true if chains of the kind `reach` pass through this membership of `member`. */
bool role_follows(const struct cat_role *member, const struct cat_membership *m,
                  enum role_reach reach);
void role_set_init(struct role_set *set, const struct catalog_view *v, uint32_t role,
                   enum role_reach reach);
void role_set_done(struct role_set *set);
uint32_t role_set_count(const struct role_set *set);
uint32_t role_set_at(const struct role_set *set, uint32_t i);
bool role_set_has(const struct role_set *set, uint32_t role);

/* Returns true if a chain of memberships leads from `member` to `role`. Superuser status is
 * ignored, as the detection of membership cycles requires. */
bool role_reaches(const struct catalog_view *v, uint32_t member, uint32_t role,
                  enum role_reach reach);
/* Returns true if `member` is a superuser or a direct or indirect member of `role`. */
bool role_is_member(const struct catalog_view *v, uint32_t member, uint32_t role);
/* Returns true if `member` may SET ROLE to `role`, and make it the owner of objects. */
bool role_may_become(const struct catalog_view *v, uint32_t member, uint32_t role);
/* Returns true if `member` is a superuser or has the privileges of `role` through INHERIT. */
bool role_acts_as(const struct catalog_view *v, uint32_t member, uint32_t role);
/* Returns true if `member` may grant `role` to other roles. */
bool role_is_admin(const struct catalog_view *v, uint32_t member, uint32_t role);
/* Returns true if the admin option on `role` was granted to `member` itself. */
bool role_holds_admin(const struct catalog_view *v, uint32_t member, uint32_t role);
/* Returns true for a role that got CREATEROLE before cluster version 16, and has not yet been given
 * the ADMIN options that replace its reach. */
static inline bool role_is_unconfined(const struct cat_role *role)
{
    return role->create_role && !role->superuser && !role->is_confined;
}
/* Returns false if `role`, or a role that it is a member of, is predefined or has SUPERUSER,
 * CREATEROLE, REPLICATION or BYPASSRLS. */
bool role_is_ordinary(const struct catalog_view *v, uint32_t role);
/* Returns the grantor that version 18 shows. A grant under the rules of version 15 can record a
 * role without the admin option, and then counts as a grant by the cluster's first role. */
uint32_t role_find_grantor(const struct catalog_view *v, const struct cat_membership *m);

#endif
