/* vector_method.c: finds the vector index method that an extension has registered. */
#include "executor/vector_method.h"

/* This tentative definition leaves the pointer NULL if there is no row. A second row does not
 * compile. */
static const struct vector_method *const registered;

#define VECTOR_METHOD(method)                                                                      \
    extern const struct vector_method method;                                                      \
    static const struct vector_method *const registered = &(method);
#include "types/builtin/vector_method.def"
#undef VECTOR_METHOD

const struct vector_method *vector_method(void)
{
    return registered;
}
