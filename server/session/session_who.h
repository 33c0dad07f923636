/* session_who.h: the session state that the privilege checks in session_role.h use. */
#ifndef CAIRN_SERVER_SESSION_SESSION_WHO_H
#define CAIRN_SERVER_SESSION_SESSION_WHO_H

#include <stdint.h>

struct session_who {
    uint32_t login_role_oid;
    /* The owner as whom the current code runs, or 0 if the settings determine the current user. */
    uint32_t acting_oid;
    bool is_superuser;  /* True if the current user is a superuser. */
    bool runs_as_owner; /* True during a security-restricted operation (run_as_owner.h). */
    uint8_t audited;    /* The audited classes, as a bit set of enum audit_class. */
    /* The portals with lower numbers belong to the caller of a security-restricted operation. */
    uint64_t first_own_portal;
    /* The sequence on which nextval was last permitted. It is valid while session.view_state.stamp
     * equals `usable_stamp`. */
    uint32_t usable_sequence;
    uint64_t usable_stamp;
    /* The last result of deferred_events_choose_role, and a hash of what it depends on. */
    uint32_t deferred_role;
    uint64_t deferred_role_key;
};

#endif
