/* session_view.h: the state with which server/catalog keeps a session's catalog view current. */
#ifndef CAIRN_SERVER_SESSION_SESSION_VIEW_H
#define CAIRN_SERVER_SESSION_SESSION_VIEW_H

#include <stdint.h>

struct session_view_state {
    uint64_t stamp; /* It rises whenever the view is rebuilt, or plans must be checked again. */
    /* The view was built from these four. */
    uint64_t number;                   /* The result of session_catalog_number. */
    uint64_t changes;                  /* The result of catalog_overlay_stamp. */
    struct session_settings *settings; /* A counted reference. */
    uint32_t role_oid;

    /* Between session_views_keep and session_views_drop, `seen` has the earlier catalogs. */
    bool keeps_seen;
    struct catalog_seen *seen;
    bool accepts_old_catalog;  /* See catalog_lease_hold_for. */
    uint32_t old_catalog_uses; /* Counts how often that has made a difference. */
    uint64_t awaited_commit;   /* The number of a mark (lock/schema_commit.h), or 0. */
    uint32_t search_path[32];
    struct long_path *long_path; /* Room for a path that exceeds search_path. */
};

#endif
