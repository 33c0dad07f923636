/* wrapper.h: the functions of struct foreign_wrapper that wrapper.c collects. */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_WRAPPER_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_WRAPPER_H

#include "server/foreign/foreign_wrapper.h"

int fdw_scan_open(struct task *task, struct session *s, const struct foreign_request *request,
                  struct foreign_scan **out, struct err *err) MUST_CHECK;
int fdw_scan_plan_sample(struct task *task, struct session *s, const struct cat_object *table,
                         uint32_t rows_max, uint64_t *row_count, struct buf *query,
                         struct err *err) MUST_CHECK;
int fdw_import_schema(struct task *task, struct session *s, struct foreign_import *import,
                      struct err *err) MUST_CHECK;

#endif
