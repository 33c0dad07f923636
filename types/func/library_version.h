/* library_version.h: the versions of the libraries on which functions of extensions depend.
 *
 * Cairn removes an index entry by computing it again, so all entries of an index must come from the
 * same code. An index whose expressions call such functions records a stamp when it is built, such
 * as "GEOS 3.11.1-CAPI-1.17.1". A node with other versions does not read that index, and writes it
 * only after its admission (library-stamps.md).
 *
 * A stamp's first line has the versions of the builder. Each further line is a note, which is an
 * enum library_note followed by the versions of other nodes. Text in square brackets identifies
 * a library's data files. A first line lacks it if it was made before LIBRARY_DATA_LEVEL.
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
/* Returns the versions without the text in square brackets. */
const char *library_stamp_without_data(const char *versions, struct arena *arena);
/* Sets *out to this node's versions of the libraries that the stamp names. It loads them, may wait,
 * and fails if one is missing. */
MUST_CHECK int library_stamp_own(const char *stamp, struct arena *arena, const char **out,
                                 struct err *err);

/* The values are stored. */
enum library_note {
    LIBRARY_ANNOUNCED = '?', /* Nodes with these versions may soon write, so no node may read. */
    LIBRARY_ADMITTED = '+',  /* They may write. */
    LIBRARY_REFUSED = '-',   /* They compute other keys for the index of a constraint. */
};

/* If `versions` is NULL, it looks for any note of the kind. */
bool library_stamp_has_note(const char *stamp, enum library_note note, const char *versions);
/* Returns a copy of the stamp that has the note. */
const char *library_stamp_add_note(const char *stamp, enum library_note note, const char *versions,
                                   struct arena *arena);
/* Returns the first line. */
const char *library_stamp_builder(const char *stamp, struct arena *arena);
/* Returns whether some versions are announced. It accepts NULL. */
bool library_stamp_is_stale(const char *stamp);

/* What this node may do with an index. */
enum library_fit {
    LIBRARY_FIT_CURRENT,  /* It may read and write. */
    LIBRARY_FIT_WRITABLE, /* It may only write. */
    LIBRARY_FIT_UNTRIED,  /* It needs an admission to write, or lacks a library. */
    LIBRARY_FIT_REFUSED,
};

/* It accepts NULL. It loads the libraries, and may wait. */
enum library_fit library_stamp_fit(const char *stamp, struct arena *arena);
/* Returns whether the first line has this node's versions, but does not identify their data
 * files. It accepts NULL. It loads the libraries, and may wait. */
bool library_stamp_lacks_only_data(const char *stamp, struct arena *arena);
/* Fails with object_not_in_prerequisite_state (55000), or with the error of a missing library, if
 * the fit is worse than `needed`. */
MUST_CHECK int library_stamp_check(const char *stamp, enum library_fit needed,
                                   const char *index_name, struct arena *arena, struct err *err);

#endif
