/* session_temp.h: what a session remembers of its temporary objects (ddl/common/ddl_temp.h). */
#ifndef CAIRN_SERVER_SQL_SESSION_SESSION_TEMP_H
#define CAIRN_SERVER_SQL_SESSION_SESSION_TEMP_H

#include <stdbool.h>
#include <stdint.h>

struct session_on_commit {
    uint32_t oid;   /* of a temporary table */
    bool drops;     /* else ON COMMIT DELETE ROWS */
    bool committed; /* the transaction that made it has ended */
};
struct session_temp {
    uint32_t oid;  /* of its schema, which may have been rolled back; 0: none so far */
    bool is_first; /* pg_temp stands first in search_path: new objects go there */
    bool empties;  /* the commit under way deletes the rows of `on_commit` */
    bool lends;    /* the transaction has let a shared object use one of its own */
    struct own_catalog *catalog; /* catalog/session_catalog.h; NULL: it has no objects */
    struct kv_temps *storages;   /* of its tables; NULL: none so far */
    uint32_t n_loading; /* CREATE TABLE AS under way: a new try takes back its functions' DDL */
    uint32_t n_on_commit;
    struct session_on_commit *on_commit;
};

#endif
