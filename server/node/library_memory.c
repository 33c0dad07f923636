/* library_memory.c: the allocation functions of OpenSSL and libxml2. */
#include "server/node/library_memory.h"

#include <libxml/xmlmemory.h>
#include <openssl/crypto.h>
#include <string.h>

#include "base/mem_budget.h"

static void *allocate_for_tls(size_t bytes, const char *file, int line)
{
    return mem_budget_alloc(BUDGET_CONNECTIONS, bytes);
}

static void *resize_for_tls(void *block, size_t bytes, const char *file, int line)
{
    return mem_budget_resize(BUDGET_CONNECTIONS, block, bytes);
}

static void free_for_tls(void *block, const char *file, int line)
{
    mem_budget_free(BUDGET_CONNECTIONS, block);
}

static void *allocate_for_xml(size_t bytes)
{
    return mem_budget_alloc(BUDGET_STATEMENTS, bytes);
}

static void *resize_for_xml(void *block, size_t bytes)
{
    return mem_budget_resize(BUDGET_STATEMENTS, block, bytes);
}

static void free_for_xml(void *block)
{
    mem_budget_free(BUDGET_STATEMENTS, block);
}

static char *copy_for_xml(const char *text)
{
    size_t bytes = strlen(text) + 1;
    return memcpy(allocate_for_xml(bytes), text, bytes);
}

void library_memory_open(void)
{
    CRYPTO_set_mem_functions(allocate_for_tls, resize_for_tls, free_for_tls);
    xmlMemSetup(free_for_xml, allocate_for_xml, resize_for_xml, copy_for_xml);
}
