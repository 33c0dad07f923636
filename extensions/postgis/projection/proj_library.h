/* proj_library.h: loads the functions of PROJ.
 *
 * A node calls only the geodesic routines, which are arithmetic on a fixed number of values and
 * allocate nothing. Everything else runs in a helper process (transformation.h).
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PROJECTION_PROJ_LIBRARY_H
#define CAIRN_EXTENSIONS_POSTGIS_PROJECTION_PROJ_LIBRARY_H

#include <geodesic.h>
#include <proj.h>

#include "base/err.h"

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

struct proj_library {
#define DECLARE(name) typeof(name) *(name);
    PROJ_FUNCTIONS(DECLARE)
#undef DECLARE
    struct geod_geodesic wgs84;
};

/* Returns the library, and waits for a worker thread to load it at the first call. Returns NULL and
 * sets io_error (58030) if the node lacks it. */
const struct proj_library *proj_library_get(struct err *err);
/* Sets and returns the io_error (58030) that says that the node lacks PROJ. */
int proj_library_refuse(const char *cause, struct err *err);

#endif
