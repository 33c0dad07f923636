/* row_size.h: how long a row may be. */
#ifndef CAIRN_STORAGE_TXN_ROW_SIZE_H
#define CAIRN_STORAGE_TXN_ROW_SIZE_H

#include <stdint.h>

#include "base/err.h"

/* 54000 for a row that would not fit into one entry, with what may go there before it. */
int kv_check_row_size(uint64_t size_bytes, struct err *err) MUST_CHECK;

#endif
