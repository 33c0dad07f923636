/* row_size.h: the limit on the size of a row. */
#ifndef CAIRN_STORAGE_TXN_ROW_SIZE_H
#define CAIRN_STORAGE_TXN_ROW_SIZE_H

#include <stdint.h>

#include "base/err.h"

/* Fails with program_limit_exceeded (54000) if a row of this size would not fit into one replicated
 * command, allowing for the data that may precede it there. */
int kv_check_row_size(uint64_t size_bytes, struct err *err) MUST_CHECK;

#endif
