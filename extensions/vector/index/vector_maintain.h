/* vector_maintain.h: splits and merges the partitions of a vector index (vector-indexes.md).
 *
 * Maintenance keeps no state of its own. It derives its work from the directory and from the sizes
 * of the partitions, so it can stop anywhere, and any node can run it at any time.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_MAINTAIN_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_MAINTAIN_H

#include "extensions/vector/index/vector_step.h"

/* Works until nothing more can be done now, or for a limited number of rounds. *report is also set
 * after an error. */
int vector_maintain(struct vector_host *host, struct vector_report *report,
                    struct err *err) MUST_CHECK;

#endif
