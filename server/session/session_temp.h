/* session_temp.h: a session's state for its temporary objects (schema/common/ddl_temp.h). */
#ifndef CAIRN_SERVER_SESSION_SESSION_TEMP_H
#define CAIRN_SERVER_SESSION_SESSION_TEMP_H

#include <stdint.h>

struct session_on_commit {
    uint32_t oid;   /* The OID of a temporary table with an ON COMMIT action. */
    bool drops;     /* True for ON COMMIT DROP, and false for ON COMMIT DELETE ROWS. */
    bool committed; /* True once the transaction that created the table has committed. */
};
struct session_temp {
    /* The OID of the temporary schema, or 0 if there is none yet. Its creation may have been rolled
     * back. */
    uint32_t oid;
    /* True if pg_temp is first in search_path, so that new objects are created there. */
    bool is_first;
    /* True if the commit in progress deletes the rows of the tables in `on_commit`. */
    bool empties;
    bool lends; /* True if the transaction has made a shared object depend on a temporary one. */
    /* The session's private objects (catalog/session_catalog.h), or NULL if it has none. */
    struct session_catalog *catalog;
    /* The storage of the session's temporary tables, or NULL if it has had none. */
    struct kv_temps *storages;
    uint32_t n_on_commit;
    struct session_on_commit *on_commit;
};

#endif
