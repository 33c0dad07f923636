/* cairnctl_memory.c: the linker sends allocations here, as client/rules.mk tells it to. */
#include "client/cairnctl/cairnctl_memory.h"

#include <stdlib.h>

void *__real_mem_resize(void *old, size_t bytes);
void *__real_mem_zalloc(size_t count, size_t bytes);
void *__wrap_mem_resize(void *old, size_t bytes);
void *__wrap_mem_zalloc(size_t count, size_t bytes);
void *__wrap_mem_alloc(size_t bytes);

static struct ctl_memory_handler current;

void ctl_memory_set_handler(struct ctl_memory_handler handler)
{
    current = handler;
}

void *__wrap_mem_resize(void *old, size_t bytes)
{
    if (current.report && bytes) {
        void *p = realloc(old, bytes);
        if (p)
            return p;
        current.report(current.context, bytes);
    }
    return __real_mem_resize(old, bytes);
}

void *__wrap_mem_zalloc(size_t count, size_t bytes)
{
    if (current.report && count && bytes) {
        void *p = calloc(count, bytes);
        if (p)
            return p;
        current.report(current.context, count * bytes);
    }
    return __real_mem_zalloc(count, bytes);
}

void *__wrap_mem_alloc(size_t bytes)
{
    return __wrap_mem_resize(NULL, bytes);
}
