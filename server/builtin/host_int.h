/* host_int.h: what the files host*.c share: answering one call.
 *
 * host.c answers from the session; host_catalog.c (definitions, comments, visibility),
 * host_describe.c (functions, pg_describe_object) and host_privilege.c from the catalog view;
 * host_names.c and host_oper.c read and print reg* names; host_system.c makes rows of system
 * tables.
 */
#ifndef CAIRN_SERVER_BUILTIN_HOST_INT_H
#define CAIRN_SERVER_BUILTIN_HOST_INT_H

#include "server/builtin/host.h"
#include "server/builtin/host_answer.h"
#include "types/type/user_type.h"

/* *handled false: not one of these. */
int host_catalog_call(struct host_answer *a, enum host_func func, bool *handled,
                      struct err *err) MUST_CHECK;
int host_routine_call(struct host_answer *a, enum host_func func, bool *handled,
                      struct err *err) MUST_CHECK;
int host_describe_call(struct host_answer *a, enum host_func func, bool *handled,
                       struct err *err) MUST_CHECK;
int host_advisory_call(struct task *task, struct host_answer *a, enum host_func func,
                       struct err *err) MUST_CHECK;
int host_nodes_call(struct task *task, struct host_answer *a, enum host_func func,
                    struct err *err) MUST_CHECK;
int host_privilege_call(struct host_answer *a, enum host_func func, bool *handled,
                        struct err *err) MUST_CHECK;
/* *obj: the relation, or the table of the index *index_oid. */
int host_relation_of(struct host_answer *a, const char *text, const struct cat_object **obj,
                     uint32_t *index_oid, struct err *err) MUST_CHECK;

/* ---- names of reg* types ---- */

/* The schema of a name of two or three parts: *schema 0 = none was given. 3F000 unknown schema,
 * 0A000 another database, 42601 too many parts. */
int host_name_schema(struct session_host *h, const struct host_name *name, uint32_t *schema,
                     struct err *err) MUST_CHECK;
const char *host_name_text(const struct host_name *name, struct arena *arena);
/* Implements to_regtypemod. */
int host_answer_typmod(struct host_answer *a, struct err *err) MUST_CHECK;
/* Implements uuidv7, with or without an interval. */
int host_answer_uuidv7(struct host_answer *a, struct err *err) MUST_CHECK;
int host_type_of(struct session_host *h, const char *text, struct arena *arena, uint32_t *oid,
                 struct err *err) MUST_CHECK;
/* regprocedure, regoper, regoperator. */
int host_oper_of(struct session_host *h, uint32_t reg, const char *text, struct arena *arena,
                 uint32_t *oid, struct err *err) MUST_CHECK;
/* regproc and regprocedure of a stored routine; false = it is none. */
bool host_routine_name(const struct catalog_view *view, uint32_t oid, bool signature,
                       struct buf *out);
/* regproc and the three above; false = no such object. */
bool host_oper_name(const struct catalog_view *view, uint32_t reg, uint32_t oid, struct buf *out);

/* ---- struct system_source ---- */

int host_system_rows(void *ctx, uint32_t table_oid, struct system_rows *rows,
                     struct err *err) MUST_CHECK;
void host_system_size(void *ctx, const struct kv_schema *schema, uint64_t *n_rows, uint64_t *bytes);

/* host_type.c */
extern const struct user_type_names host_user_types;

/* host_statistics.c */
void host_add_stats(struct system_rows *rows, const struct session *s, bool as_slots);
void host_add_pipelines(struct system_rows *rows, const struct session *s);

/* host_zones.c */
void host_add_zone_abbrevs(struct system_rows *rows, const struct session *s);
int host_add_zones(struct system_rows *rows, const struct session *s, struct err *err) MUST_CHECK;
/* Answers "method:identity", or NULL if the client was not authenticated. */
int host_system_user(struct host_answer *a);

/* What the built-in functions keep for a session (session.builtins). */
struct builtin_session {
    int64_t last_uuid_ticks; /* The time of the last uuidv7(), in 1/4096 ms. */
};

#endif
