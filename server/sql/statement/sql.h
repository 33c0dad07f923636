/* sql.h: what the wire, the pages and the node ask of sessions (server/sql's face).
 *
 * sql_core_open on each core, then sessions: session_create, queries or messages, session_destroy;
 * sql_core_close at the end. What a session has to say goes out through its session_client.
 */
#ifndef CAIRN_SERVER_SQL_SQL_H
#define CAIRN_SERVER_SQL_SQL_H

#include "server/sql/session/session.h"

/* ---- a node and its cores ---- */

/* On the core itself, before its first and after its last session. */
void sql_core_open(struct core *core, struct sql_node *node);
void sql_core_close(struct core *core);
/* Sets up the memory pool of statements and the admission queue, before any core is opened. */
void sql_memory_open(struct sql_node *node);
/* Returns the budget of the node's memtables, which is in addition to node_mem_limit. */
uint64_t session_memtable_limit(const struct sql_node *node);
/* What node_mem_limit leaves for blocks of files. */
uint64_t session_cache_limit(const struct sql_node *node);
/* Once the catalog is loaded: does every table have the tablets its descriptor speaks of? Mends
 * what it can and logs the rest by name; other tables are served all the same. *behind: replicas
 * here lack what the others have, for longer than the patience: ask again later. */
int ddl_check_storages(struct task *task, struct sql_node *node, uint32_t patience_ms, bool *behind,
                       struct err *err) MUST_CHECK;

/* ---- the life of a session ---- */

struct session_start {
    struct session_client *client;
    const char *user, *database;
    const char *client_address;
    uint32_t n_options; /* startup parameters that are settings: name, value, ... */
    const char *const *options;
};
/* 28000 unknown role, 3D000 unknown database, 42704/22023 bad settings. */
int session_create(struct task *task, struct sql_node *node, const struct session_start *start,
                   struct session **out, struct err *err) MUST_CHECK;
void session_destroy(struct task *task, struct session *s);

/* ---- driven by pgwire ---- */

/* A whole simple Query. Errors are told to the client; what remains is ReadyForQuery. */
void session_query(struct task *task, struct session *s, const char *text, size_t len);
int session_parse(struct task *task, struct session *s, const char *name, const char *text,
                  size_t len, const uint32_t *types, uint32_t n_types, struct err *err) MUST_CHECK;

struct bind_value {
    const uint8_t *data; /* NULL = null */
    uint32_t len;
};
struct session_bind {
    const char *portal, *statement;
    uint32_t n_formats;
    const int16_t *formats;
    uint32_t n_values;
    const struct bind_value *values;
    uint32_t n_result_formats;
    const int16_t *result_formats;
};
int session_bind(struct task *task, struct session *s, const struct session_bind *bind,
                 struct err *err) MUST_CHECK;
/* types, shape: borrowed until the next message; !shape->has_rows: NoData. types are also set when
 * only the shape is refused. */
int session_describe_statement(struct task *task, struct session *s, const char *name,
                               const uint32_t **types, uint32_t *n_types,
                               const struct result_shape **shape, struct err *err) MUST_CHECK;
int session_describe_portal(struct task *task, struct session *s, const char *name,
                            const struct result_shape **shape, struct err *err) MUST_CHECK;
/* rows_max 0 = all. last: a Sync follows, so an implicit transaction may commit here. */
int session_execute(struct task *task, struct session *s, const char *name, uint64_t rows_max,
                    bool last, struct err *err) MUST_CHECK;
void session_close_statement(struct session *s, const char *name);
void session_close_portal(struct task *task, struct session *s, const char *name);
/* Ends the implicit transaction. */
int session_sync(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* A message failed: rolls back what must be, makes a block a failed one. The caller has told the
 * client. */
void session_fail(struct task *task, struct session *s);

#endif
