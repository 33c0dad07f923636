/* host_server.h: the functions and views with which PostgreSQL's tools ask about the server's log,
 * files and build. They describe the node of the session, which always acts as a primary. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_SERVER_H
#define CAIRN_SERVER_BUILTIN_HOST_SERVER_H

#include "server/builtin/host_int.h"

/* Adds the rows of pg_config, pg_file_settings or pg_backend_memory_contexts, if it is one. */
int host_server_rows(struct session *s, uint32_t table_oid, struct system_rows *rows,
                     struct err *err) MUST_CHECK;

#endif
