/* ddl_memory.h: refuses new objects before their definitions and tablets endanger the node.
 *
 * This memory can neither wait nor shrink, and a restart does not free it. Definitions and tablets
 * therefore have one share of the memory budget together.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_MEMORY_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_MEMORY_H

#include "base/err.h"

/* Fails with out_of_memory (53200) if the node has no room for a command with this tag. */
MUST_CHECK int ddl_memory_check(const char *tag, struct err *err);

#endif
