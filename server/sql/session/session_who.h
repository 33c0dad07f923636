/* session_who.h: what a session keeps for the checks of session_role.h. */
#ifndef CAIRN_SERVER_SQL_SESSION_WHO_H
#define CAIRN_SERVER_SQL_SESSION_WHO_H

#include <stdbool.h>
#include <stdint.h>

struct session_who {
    uint32_t login_role_oid;
    uint32_t acting_oid;      /* the owner of what runs; 0: the settings tell the current user */
    bool is_superuser;        /* the current user is one */
    bool is_lent;             /* run_as_owner.h */
    uint8_t audited;          /* enum audit_class */
    uint32_t usable_sequence; /* nextval was last allowed on it, at this view_stamp */
    uint64_t usable_stamp;
};

#endif
