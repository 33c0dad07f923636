/* read_ahead.h: starts a read without waiting for it, as posix_fadvise(POSIX_FADV_WILLNEED)
 * does. */
#ifndef CAIRN_BASE_RUNTIME_READ_AHEAD_H
#define CAIRN_BASE_RUNTIME_READ_AHEAD_H

#include "base/runtime/env.h"

/* Asks the operating system to load a range of the file into its cache. Each implementation of
 * file_pread takes a read without a destination as this hint, which never fails. */
static inline void file_read_ahead(struct task *task, struct file *file, size_t len, uint64_t at)
{
    size_t got = 0;
    (void)!file_pread(task, file, NULL, len, at, &got, NULL);
}

#endif
