/* thread_number.h: numbers the threads, so that a shared structure can give each its own part. */
#ifndef CAIRN_BASE_RUNTIME_THREAD_NUMBER_H
#define CAIRN_BASE_RUNTIME_THREAD_NUMBER_H

#include <stdint.h>

/* Returns the calling thread's number. The threads of a process are numbered from 1 in the order of
 * their first calls. That order varies between runs, so no result may depend on the number. */
uint32_t thread_number(void);

#endif
