/* vector_method.c: finds the vector index method that an extension has registered. */
#include "executor/vector_method.h"

#define VECTOR_METHOD(method) extern const struct vector_method method;
#include "types/builtin/vector_method.def"
#undef VECTOR_METHOD

const struct vector_method *vector_method(void)
{
    static const struct vector_method *const methods[] = {
#define VECTOR_METHOD(method) &method,
#include "types/builtin/vector_method.def"
#undef VECTOR_METHOD
        NULL};
    _Static_assert(sizeof methods / sizeof *methods <= 2, "there is at most one vector method");
    return methods[0];
}
