/* cairnctl_memory.h: lets a command exit in its own way when an allocation of base/mem.h fails. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_MEMORY_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_MEMORY_H

#include <stddef.h>

struct ctl_memory_handler {
    void (*report)(void *context, size_t bytes); /* If it returns or is NULL, the process aborts. */
    void *context;
};

/* Replaces the handler of the process. No other thread may be running. */
void ctl_memory_set_handler(struct ctl_memory_handler handler);

#endif
