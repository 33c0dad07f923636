/* library.h: loads GEOS, runs calls of it, and converts shapes to and from its objects.
 *
 * Only a helper process loads GEOS (types/func/isolated_batch.h).
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_GEOS_LIBRARY_H
#define CAIRN_EXTENSIONS_POSTGIS_GEOS_LIBRARY_H

#define GEOS_USE_ONLY_R_API
#include <geos_c.h>

#include "extensions/postgis/shape/shape.h"

/* GEOS can crash if its arithmetic overflows, so it never sees a larger number. */
#define GEOS_NUMBER_MAX 1e100

struct geos_library {
#define GEOS_FUNCTION(name) typeof(name) *(name);
#include "extensions/postgis/geos/library.def"
#undef GEOS_FUNCTION
};

/* A shape that GEOS has indexed. The first call that gets it fills it, and a failed call empties
 * it. */
struct geos_prepared {
    GEOSGeometry *shape;
    const GEOSPreparedGeometry *index;
};

/* One call. `run` gets the converted shapes, calls GEOS and sets the results. */
struct geos_call {
    const char *name; /* The prefix of GEOS's error messages. */
    void (*run)(struct geos_call *c);
    const void *arg;
    const struct geom *a, *b;       /* Either may be NULL. */
    struct geos_prepared *prepared; /* If it is set, it replaces `a`, or is made from it. */
    bool closes_rings;              /* Open and short rings are completed instead of refused. */
    bool drops_z;                   /* The result has two dimensions. */
    bool is_validation;             /* Coordinates may be NaN or infinite. */

    const struct geos_library *library;
    GEOSContextHandle_t context;
    GEOSGeometry *first, *second;
    GEOSGeometry *made; /* If `run` sets it, it becomes `shape`. */

    struct geom shape;
    double number;
    bool answer;
    char text[256];
    bool has_refused_input; /* GEOS could not represent an argument. `text` says why. */

    enum err_code failure;
};

/* Calls a function of the reentrant interface. */
#define GEOS_CALL(c, name, ...) ((c)->library->GEOS##name##_r((c)->context, __VA_ARGS__))

/* Runs the call, and fails as operation.h describes. */
MUST_CHECK int geos_call_run(struct geos_call *c, struct arena *arena, struct err *err);
/* Sets the result of a kernel to the record of its OUT parameters, and returns 0. */
int geos_give_record(struct kern_row *r, const struct datum *values);
void geos_prepared_done(struct geos_prepared *prepared);

#endif
