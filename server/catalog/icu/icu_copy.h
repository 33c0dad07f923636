/* icu_copy.h: the copies of ICU libraries in a node's store.
 *
 *     icu/NAME/libicudata.so, libicuuc.so, libicui18n.so    the library's files, never encrypted
 *     icu/NAME/checksum       0  u32 version (1)    4  u32 CRC-32C of these files, in this order
 *
 * Integers are little endian. A copy is complete once it has its checksum. The caller must not run
 * two functions at once that write or load copies.
 */
#ifndef CAIRN_SERVER_CATALOG_ICU_ICU_COPY_H
#define CAIRN_SERVER_CATALOG_ICU_ICU_COPY_H

#include "base/runtime/env.h"
#include "types/type/icu_library.h"

/* Copies a loaded library into the store, unless an intact copy is there. Fails with disk_full
 * (53100) before it takes the last of the free space. */
MUST_CHECK int icu_copy_keep(struct task *task, const char *store,
                             const struct icu_library *library, struct err *err);
/* Loads the library `name` from the store, or all of them if it is NULL. Logs what fails. It
 * changes no file, because an operator may still be copying them. */
void icu_copy_load(struct task *task, const char *store, const char *name);

#endif
