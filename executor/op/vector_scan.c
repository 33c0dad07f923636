/* vector_scan.c: lets the vector index method create the VECTOR_SCAN operator. */
#include "executor/exec_int.h"
#include "executor/vector_method.h"

int op_plan_vector_scan(struct exec *x, const struct plan_vector_scan *plan, struct op **out,
                        struct err *err)
{
    return bug_if(!vector_method(), err) ? (int)err->code
                                         : vector_method()->open_scan(x, plan, out, err);
}
