/* mem_exhausted.h: lets a program exit in its own way when the functions of mem.h get no memory. */
#ifndef CAIRN_BASE_MEM_EXHAUSTED_H
#define CAIRN_BASE_MEM_EXHAUSTED_H

#include <stddef.h>

struct mem_exhausted {
    void (*report)(void *context, size_t bytes); /* If it returns or is NULL, the process aborts. */
    void *context;
};

/* Replaces the handler of the process. No other thread may be running. */
void mem_exhausted_set(struct mem_exhausted handler);

#endif
