/* library_version.h: the versions of the libraries on which functions of extensions depend.
 *
 * Cairn removes an index entry by computing it again, so all entries of an index must come from the
 * same code. An index whose expressions call such functions records a stamp when it is built, such
 * as "GEOS 3.11.1-CAPI-1.17.1". A node with other versions neither reads nor writes that index.
 */
#ifndef CAIRN_TYPES_FUNC_LIBRARY_VERSION_H
#define CAIRN_TYPES_FUNC_LIBRARY_VERSION_H

#include "base/arena.h"

/* A set of libraries, with one bit for each LIBRARY row of the extensions. */
typedef uint32_t library_set;

library_set library_set_of_function(uint32_t func);
/* Returns the next function that depends on a library, or 0. Start with 0. */
uint32_t library_next_function(uint32_t after);
/* Returns this node's stamp, or NULL for the empty set. It loads the libraries, and may wait. A
 * library that cannot be loaded gets a version that matches no other. */
const char *library_stamp_make(library_set set, struct arena *arena);
/* Fails with object_not_in_prerequisite_state (55000) unless this node has the versions in the
 * stamp of this index. It accepts NULL. It loads the libraries, and may wait. */
MUST_CHECK int library_stamp_check(const char *stamp, const char *index_name, struct arena *arena,
                                   struct err *err);

#endif
