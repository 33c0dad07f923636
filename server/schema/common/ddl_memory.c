/* ddl_memory.c: decides which commands need room in the memory budget. */
#include "server/schema/common/ddl_memory.h"

#include <string.h>

#include "base/mem_budget.h"

static bool starts_with(const char *tag, const char *words)
{
    return strncmp(tag, words, strlen(words)) == 0;
}

int ddl_memory_check(const char *tag, struct err *err)
{
    uint64_t share = mem_budget_share(BUDGET_DEFINITIONS);
    uint64_t used = mem_budget_used(BUDGET_DEFINITIONS) + mem_budget_used(BUDGET_TABLETS);
    bool creates = starts_with(tag, "CREATE") || starts_with(tag, "SELECT");
    bool extends = starts_with(tag, "COMMENT") || starts_with(tag, "GRANT") ||
                   (starts_with(tag, "ALTER") && !starts_with(tag, "ALTER SYSTEM"));
    /* Existing objects can still be changed for a while after new ones are refused. */
    if (creates ? used > share : extends && used > share + share / 4) {
        mem_budget_refuse(BUDGET_DEFINITIONS, "more tables or other objects", err);
        return err_hint(err, "Drop objects that are not needed, or give the node more memory.");
    }
    return creates ? mem_budget_check(BUDGET_DEFINITIONS, 0, "a new object", err) : 0;
}
