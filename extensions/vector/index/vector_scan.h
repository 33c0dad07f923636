/* vector_scan.h: the operator that returns a table's rows by approximate distance. */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_SCAN_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_SCAN_H

#include "executor/vector_method.h"

/* Creates the operator of a plan's VECTOR_SCAN. */
int vector_scan_open(struct exec *x, const struct plan_vector_scan *plan, struct op **out,
                     struct err *err) MUST_CHECK;

#endif
