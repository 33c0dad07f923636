/* session_replication.h: what server/replication keeps for a session. */
#ifndef CAIRN_SERVER_SESSION_SESSION_REPLICATION_H
#define CAIRN_SERVER_SESSION_SESSION_REPLICATION_H

#include <stdint.h>

/* The replication origin that a session has set up (replication/origin.h). */
struct session_origin {
    uint32_t number;
    uint64_t id;  /* It is 0 if there is none. */
    uint64_t lsn; /* This and the time are those of pg_replication_origin_xact_setup, or 0. */
    int64_t commit_us;
};

struct session_replication {
    struct session_origin origin;
    uint64_t slot_changes; /* A statement that has changed a slot cannot be retried. */
    /* A subscription's statement fires only row triggers, or fires them as each table's owner. */
    bool is_applying_rows, is_truncating_as_owner;
};

#endif
