/* icu_copy.h: the copies of ICU libraries in a node's store.
 *
 *     icu/NAME/libicudata.so, libicuuc.so, libicui18n.so    the library's files, never encrypted
 *     icu/NAME/checksum       0  u32 version (1)    4  u32 CRC-32C of these files, in this order
 *
 * Integers are little endian. A copy is complete once it has its checksum. The caller must not run
 * two functions at once that write or load copies, and must validate names (icu_library_is_name).
 */
#ifndef CAIRN_SERVER_SQL_ICU_ICU_COPY_H
#define CAIRN_SERVER_SQL_ICU_ICU_COPY_H

#include "base/runtime/env.h"
#include "types/type/icu_library.h"

/* The checksum is read like a further file of the library. */
enum { ICU_COPY_CHECKSUM = ICU_FILE_COUNT };

struct icu_copy {
    const char *store, *name;
};

/* Appends some bytes of a file, from `offset` on, or none at its end. */
typedef int icu_copy_source(struct task *task, const void *arg, uint32_t file, uint64_t offset,
                            struct buf *out, struct err *err);

bool icu_copy_exists(struct task *task, const struct icu_copy *copy);
/* The source whose `arg` is a struct icu_copy. */
MUST_CHECK int icu_copy_read(struct task *task, const void *arg, uint32_t file, uint64_t offset,
                             struct buf *out, struct err *err);
/* Copies a loaded library into the store, unless it is there. */
MUST_CHECK int icu_copy_keep(struct task *task, const char *store,
                             const struct icu_library *library, struct err *err);
/* Writes a copy with its checksum from a source, and loads it. */
MUST_CHECK int icu_copy_import(struct task *task, const struct icu_copy *copy,
                               icu_copy_source *source, const void *arg, struct err *err);
/* Loads the library `name` from the store, or all of them if it is NULL. Logs what fails. A corrupt
 * copy loses its checksum, so that it is replaced. */
void icu_copy_load(struct task *task, const char *store, const char *name);

#endif
