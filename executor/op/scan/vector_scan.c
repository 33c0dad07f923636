/* vector_scan.c: creates the VECTOR_SCAN operator for an index of vectors or of shapes. */
#include "executor/exec_int.h"
#include "executor/op/scan/nearest_scan.h"
#include "executor/vector_method.h"
#include "types/index/index_class.h"

int op_plan_vector_scan(struct exec *x, const struct plan_vector_scan *plan, struct op **out,
                        struct err *err)
{
    if (item_support_of(plan->class_oid)->space)
        return nearest_scan_open(x, plan, out, err);
    return bug_if(!vector_method(), err) ? (int)err->code
                                         : vector_method()->open_scan(x, plan, out, err);
}
