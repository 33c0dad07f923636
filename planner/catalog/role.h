/* role.h: roles, and who is a member of which.
 *
 * A role lists the roles that it is a direct member of, so that the predefined ones (pg_monitor and
 * its kin) can be compiled in and never change. Whoever has a database is a member of
 * pg_database_owner in it, without that being stored.
 *
 * Two relations follow from the lists, as in PostgreSQL 15:
 *
 *     is a member of   over any chain: may SET ROLE to it
 *     acts as          over a chain of roles that INHERIT: has its privileges and owns its objects
 *
 * A superuser is and does both for every role. An OID that is no role has only what PUBLIC has.
 */
#ifndef CAIRN_PLANNER_CATALOG_ROLE_H
#define CAIRN_PLANNER_CATALOG_ROLE_H

#include "base/buf.h"
#include "planner/catalog/catalog.h"
#include "planner/catalog/role_predefined.h"

/* Predefined roles, then stored ones; *at starts at 0. */
const struct cat_object *role_next(const struct catalog_view *v, uint64_t *at);

/* Its attributes; none of them for an OID that is no role. Never NULL. */
const struct cat_role *role_attributes(const struct catalog_view *v, uint32_t role);
const char *role_name(const struct catalog_view *v, uint32_t role); /* NULL: it is none */

static inline bool role_is_superuser(const struct catalog_view *v, uint32_t role)
{
    return role_attributes(v, role)->superuser;
}

/* A role and those it reaches, nearest first. Being superuser does not count here. */
struct role_set {
    struct buf oids;
};
enum role_reach { ROLE_INHERITED, ROLE_ANY_CHAIN };
void role_set_init(struct role_set *set, const struct catalog_view *v, uint32_t role,
                   enum role_reach reach);
void role_set_done(struct role_set *set);
uint32_t role_set_count(const struct role_set *set);
uint32_t role_set_at(const struct role_set *set, uint32_t i);
bool role_set_has(const struct role_set *set, uint32_t role);

/* By the lists alone, as the search for circles needs it. */
bool role_reaches(const struct catalog_view *v, uint32_t member, uint32_t role,
                  enum role_reach reach);
bool role_is_member(const struct catalog_view *v, uint32_t member, uint32_t role);
bool role_acts_as(const struct catalog_view *v, uint32_t member, uint32_t role);
/* May `member` grant `role` to others? */
bool role_is_admin(const struct catalog_view *v, uint32_t member, uint32_t role);

#endif
