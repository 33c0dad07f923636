/* proj_library.h: loads PROJ, and keeps its transformations for reuse.
 *
 * Invariants:
 * 1. Only the geodesic routines, which are pure arithmetic, run on a core. Everything else of PROJ
 *    may read files, and runs in proj_library_run.
 * 2. PROJ has no network access, and can open only the files in the directory of proj.db.
 * 3. A transformation has its own context, and one thread uses it at a time.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PROJECTION_PROJ_LIBRARY_H
#define CAIRN_EXTENSIONS_POSTGIS_PROJECTION_PROJ_LIBRARY_H

#include <geodesic.h>
#include <proj.h>

#include "base/runtime/stack.h"

#define PROJ_FUNCTIONS(F)                                                                          \
    F(geod_init)                                                                                   \
    F(geod_inverse)                                                                                \
    F(geod_direct)                                                                                 \
    F(geod_polygon_init)                                                                           \
    F(geod_polygon_addpoint)                                                                       \
    F(geod_polygon_compute)                                                                        \
    F(proj_info)                                                                                   \
    F(proj_context_create)                                                                         \
    F(proj_context_destroy)                                                                        \
    F(proj_context_errno_string)                                                                   \
    F(proj_context_get_database_metadata)                                                          \
    F(proj_context_get_database_path)                                                              \
    F(proj_context_set_enable_network)                                                             \
    F(proj_context_set_fileapi)                                                                    \
    F(proj_log_level)                                                                              \
    F(proj_create_crs_to_crs)                                                                      \
    F(proj_normalize_for_visualization)                                                            \
    F(proj_destroy)                                                                                \
    F(proj_errno)                                                                                  \
    F(proj_errno_reset)                                                                            \
    F(proj_trans)

enum { PROJ_TEXT_BYTES = 512 };

struct proj_library {
#define DECLARE(name) __typeof__(name) *(name);
    PROJ_FUNCTIONS(DECLARE)
#undef DECLARE
    struct geod_geodesic wgs84;
    char version[PROJ_TEXT_BYTES];      /* That of the library, such as "9.1.1". */
    char full_version[PROJ_TEXT_BYTES]; /* It includes the version of the EPSG data. */
    char directory[PROJ_TEXT_BYTES];    /* It contains proj.db, and ends with a slash. */
};

struct proj_transformation {
    struct proj_transformation *next;
    PJ_CONTEXT *context;
    PJ *operation;
    const char *to;
    char from[];
};

/* Returns the library, and waits for a worker thread to load it at the first call. Returns NULL and
 * sets io_error (58030) if the node lacks it. */
const struct proj_library *proj_library_get(struct err *err);
/* Runs `fn` on a worker thread, where compute_check reports a cancellation, and returns its result.
 * Code that may not yield runs it directly. */
MUST_CHECK int proj_library_run(stack_fn *fn, void *arg, struct err *err);

/* Takes an idle transformation or creates one, after proj_library_get has succeeded. The first
 * pair of alternative definitions that PROJ accepts is used. Returns NULL and sets internal_error
 * (XX000) if there is none. */
struct proj_transformation *proj_library_take(const char *from, const char *to, struct err *err);
void proj_library_release(struct proj_transformation *take_transformation);

#endif
