/* mem.c: wrappers around malloc that abort the process if an allocation fails. */
#include "base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_BYTES = 64 }; /* The size of a CPU cache line. */

static void *must_have(void *p, size_t bytes)
{
    if (!p) {
        fprintf(stderr, "cairn: out of memory taking %zu bytes\n", bytes);
        abort();
    }
    return p;
}

void *mem_alloc(size_t bytes)
{
    return must_have(malloc(bytes ? bytes : 1), bytes);
}

void *mem_zalloc(size_t count, size_t bytes)
{
    return must_have(calloc(count ? count : 1, bytes ? bytes : 1), count * bytes);
}

void *mem_resize(void *old, size_t bytes)
{
    /* Use malloc for the first allocation. Most buffers never grow, and realloc has no fast path
     * for a NULL pointer. */
    if (!old)
        return mem_alloc(bytes);
    return must_have(realloc(old, bytes ? bytes : 1), bytes);
}

char *mem_strdup(const char *text)
{
    size_t bytes = strlen(text) + 1;
    return memcpy(mem_alloc(bytes), text, bytes);
}

void *mem_zalloc_apart(size_t bytes)
{
    size_t whole = (bytes + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
    return memset(must_have(aligned_alloc(LINE_BYTES, whole), whole), 0, whole);
}
