/* stack_trace.h: describes the calling thread's stack in one line, also in a signal handler. */
#ifndef CAIRN_BASE_OS_STACK_TRACE_H
#define CAIRN_BASE_OS_STACK_TRACE_H

#include <stddef.h>

/* Loads the unwinder, which a signal handler must not do. */
void stack_trace_prepare(void);
/* Writes frames such as "op_next (cairnd+0x1a2b)", the innermost first. addr2line accepts the
 * offsets. A name is missing if its file has no symbol for it. It allocates nothing. */
void stack_trace_format(char *out, size_t size);

#endif
