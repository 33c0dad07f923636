/* portable_env.h: the part of a session's state that expressions see outside the session.
 *
 * A parallel worker and a fragment on another node get the same environment. It has every setting
 * of the session's struct type_env, and it can look up time zones. It has no catalog, so an
 * expression that needs one must have a trait that keeps it in the session (types/expr/tree.h).
 * tests/cluster/executor/test_function_placement.sh checks this for all built-in functions.
 *
 * Only nodes with the same build exchange the encoded form, so it has no version.
 *
 *     environment := sized time zone name, one byte for each format setting, start time (8)
 */
#ifndef CAIRN_EXECUTOR_PORTABLE_ENV_H
#define CAIRN_EXECUTOR_PORTABLE_ENV_H

#include "types/type/type.h"

/* Fills *out for a worker on this node. *out refers to *names, which the function fills too. In
 * this module, a `session` of NULL stands for the default settings. */
void portable_env_copy(const struct type_env *session, struct type_names *names,
                       struct type_env *out);
/* Returns whether `copy`, which portable_env_copy has filled, has the settings of `session`. */
bool portable_env_is_current(const struct type_env *session, const struct type_env *copy);
void portable_env_encode(const struct type_env *session, struct buf *out);
/* Reads the settings into *env, which must already have the node's callback for time zones. Marks
 * `in` as bad if it is malformed. Fails with connection_failure (08006) if this node does not know
 * the time zone, which makes the gateway run the fragment itself. */
MUST_CHECK int portable_env_decode(struct buf_reader *in, struct arena *arena, struct type_env *env,
                                   struct err *err);

#endif
