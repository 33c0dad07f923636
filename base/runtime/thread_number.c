#include "base/runtime/thread_number.h"

#include <stdatomic.h>

uint32_t thread_number(void)
{
    static _Atomic uint32_t thread_count;
    static thread_local uint32_t number;
    if (!number)
        number = atomic_fetch_add_explicit(&thread_count, 1, memory_order_relaxed) + 1;
    return number;
}
