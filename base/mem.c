#include "base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_BYTES = 64 }; /* of a processor's cache */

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
    if (!old) /* most buffers never grow, and realloc has no quick way for the first bytes */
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
