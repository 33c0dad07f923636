/* icu_library.h: the ICU libraries that the process has loaded.
 *
 * Sort keys, and a few orders and case mappings, differ between releases of ICU. A database
 * therefore keeps its library (icu-libraries.md), and several can be loaded at once. The one that
 * the program is linked with is called the system's library.
 *
 * A library's name, such as "72.1-5d0c31a7", is its release and a hash of its sort keys. Names are
 * stored. A library is never unloaded, and all nodes and threads of the process share it.
 */
#ifndef CAIRN_TYPES_TYPE_ICU_LIBRARY_H
#define CAIRN_TYPES_TYPE_ICU_LIBRARY_H

#include <unicode/uchar.h>
#include <unicode/ucol.h>
#include <unicode/uiter.h>
#include <unicode/uset.h>
#include <unicode/ustring.h>

#include "base/err.h"

enum { ICU_LIBRARIES_MAX = 16, ICU_NAME_BYTES = 20 };
/* The files of a library, each of which needs the one before it. */
enum icu_file { ICU_FILE_DATA, ICU_FILE_COMMON, ICU_FILE_I18N, ICU_FILE_COUNT };

struct icu_library {
    char name[ICU_NAME_BYTES];
    uint32_t index; /* Its position for icu_library_at. */
    const char *paths[ICU_FILE_COUNT];
#define ICU_FUNCTION(function) typeof(function) *(function);
#include "types/type/icu_function.def"
    /* ICU 71 has replaced the second function by the first, which is NULL before. */
    UCollator *(*clone)(const UCollator *, UErrorCode *);
    UCollator *(*safe_clone)(const UCollator *, void *, int32_t *, UErrorCode *);
};

const struct icu_library *icu_library_system(void);
/* Returns a loaded library, or NULL after the last. The system's library comes first. */
const struct icu_library *icu_library_at(uint32_t index);
/* Returns the loaded library of this name, or NULL. */
const struct icu_library *icu_library_find(const char *name);
bool icu_library_is_name(const char *text);

/* Loads the library `name` from its files. It blocks the thread. Fails with io_error (58030)
 * if the files do not run on this machine or are those of another library. */
MUST_CHECK int icu_library_load(const char *name, const char *const paths[ICU_FILE_COUNT],
                                struct err *err);
/* Loads the other releases that are installed on this machine. It blocks the thread. */
void icu_library_load_installed(void);

/* The default library serves the databases that record none. It is the system's unless the node
 * sets another before it accepts clients. */
void icu_library_set_default(const struct icu_library *library);
const struct icu_library *icu_library_default(void);

/* The stored bounds of a range name no library, so one library of the process compares them. This
 * function selects it. NULL stands for the default library. */
void icu_library_set_for_ranges(const char *name);
/* Returns the library for ranges, or NULL if it was not loaded when it was selected. */
const struct icu_library *icu_library_for_ranges(void);

/* Returns a nonzero hash of the sort key that a collator gives to a fixed text. */
uint32_t icu_library_hash_sample(const struct icu_library *library, const UCollator *collator);

#endif
