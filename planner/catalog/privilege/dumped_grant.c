/* dumped_grant.c: writes and reads the options of a membership as a setting. */
#include "planner/catalog/privilege/dumped_grant.h"

#include <string.h>

#include "base/hash.h"

static const char *name_setting(const struct catalog_view *view, uint32_t role, struct arena *arena)
{
    const char *name = role_name(view, role);
    return arena_printf(arena, "cairn_dump.grant_%016llx",
                        (unsigned long long)(name ? hash_bytes(name, strlen(name), 0) : 0));
}

const char *dumped_grant_describe(const struct catalog_view *view, const struct cat_object *member,
                                  uint32_t role, struct arena *arena)
{
    const struct cat_role *r = member->role;
    bool inherits = false, may_set = false;
    /* Version 15 merges the grants of several grantors. */
    for (uint32_t i = 0; i < r->n_memberships; i++) {
        const struct cat_membership *m = &r->memberships[i];
        inherits |=
            m->role == role && (m->always_inherits || !(m->never_inherits || r->no_inherit));
        may_set |= m->role == role && !m->forbids_set;
    }
    const char *inherit = inherits != r->no_inherit ? ""
                          : inherits                ? "INHERIT TRUE, "
                                                    : "INHERIT FALSE, ";
    if (!*inherit && may_set)
        return NULL;
    return arena_printf(arena, "%s=%sSET %s", name_setting(view, role, arena), inherit,
                        may_set ? "TRUE" : "FALSE");
}

void dumped_grant_apply(const struct catalog_view *view, struct cat_object *member,
                        struct cat_membership *m)
{
    const char *name = name_setting(view, m->role, member->arena);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < member->n_settings; i++) {
        const struct cat_setting *setting = &member->settings[i];
        if (setting->db_oid || !setting->value || strcmp(setting->name, name) != 0) {
            member->settings[kept++] = *setting;
            continue;
        }
        m->forbids_set = strstr(setting->value, "SET FALSE");
        if (strstr(setting->value, "INHERIT")) {
            m->always_inherits = strstr(setting->value, "INHERIT TRUE");
            m->never_inherits = !m->always_inherits;
        }
    }
    member->n_settings = kept;
}
