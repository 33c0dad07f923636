/* icu_library.c: loads, names and lists ICU libraries. */
#include "types/type/icu_library.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unicode/utf16.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/os/shared_object.h"

enum { SYMBOL_BYTES = 64 };

struct registry {
    const struct icu_library *_Atomic loaded[ICU_LIBRARIES_MAX];
    _Atomic uint32_t default_index, range_index;
};

static struct registry *get_registry(void)
{
    static struct registry registry;
    return &registry;
}

/* Hashes the sort key of a text that has all of Latin, Greek, Cyrillic and general punctuation,
 * a sample of all other scripts, and some contractions. The hash is stored, so the text must never
 * change. */
uint32_t icu_library_hash_sample(const struct icu_library *library, const UCollator *collator)
{
    enum { LAST = 0x2ffff, STEP = 61, UNITS_MAX = 8192 };
    static const char contractions[] = "ch Ch CH ll aa Aa ae oe ue dz dzs cs gy ny lj nj ng 9 10";
    UChar *text = mem_alloc(UNITS_MAX * sizeof *text);
    int32_t n = 0;
    for (const char *at = contractions; *at; at++)
        text[n++] = (UChar)*at;
    for (UChar32 code = 1; code <= LAST; code++) {
        bool is_common = code < 0x530 || (code >= 0x1e00 && code < 0x2070);
        if ((is_common || code % STEP == 0) && !U_IS_SURROGATE(code))
            U16_APPEND_UNSAFE(text, n, code);
    }
    int32_t size = library->ucol_getSortKey(collator, text, n, NULL, 0);
    uint8_t *key = mem_alloc((size_t)size + 1);
    size = library->ucol_getSortKey(collator, text, n, key, size);
    uint32_t hash = (uint32_t)hash_bytes(key, (size_t)size, 0);
    free(key);
    free(text);
    return hash ? hash : 1;
}

/* The symbols end in the major release, unless ICU was built without renaming. */
static void *find_function(struct shared_object *object, const char *name, int major)
{
    char symbol[SYMBOL_BYTES];
    snprintf(symbol, sizeof symbol, "%s_%d", name, major);
    void *function = shared_object_symbol(object, symbol);
    return function ? function : shared_object_symbol(object, name);
}

static bool compute_name(struct icu_library *library)
{
    UErrorCode status = U_ZERO_ERROR;
    UVersionInfo release, version;
    UCollator *root = library->ucol_open("", &status);
    if (U_FAILURE(status))
        return false;
    library->u_getVersion(release);
    library->ucol_getVersion(root, version);
    snprintf(library->name, sizeof library->name, "%u.%u-%08x", release[0], release[1],
             (uint32_t)hash_bytes(version, sizeof version, icu_library_hash_sample(library, root)));
    library->ucol_close(root);
    return true;
}

/* The functions come from the library's own files, so that a copy of these files behaves alike. */
static bool describe(struct shared_object *object, int major, struct icu_library *out)
{
    char data[SYMBOL_BYTES];
    out->clone = find_function(object, "ucol_clone", major);
    out->safe_clone = find_function(object, "ucol_safeClone", major);
    bool is_whole = out->clone || out->safe_clone;
#define ICU_FUNCTION(name) is_whole &= (out->name = find_function(object, #name, major)) != NULL;
#include "types/type/icu_function.def"
    snprintf(data, sizeof data, "icudt%d_dat", major);
    out->paths[ICU_FILE_DATA] = shared_object_path(shared_object_symbol(object, data));
    out->paths[ICU_FILE_COMMON] = shared_object_path(out->u_getVersion);
    out->paths[ICU_FILE_I18N] = shared_object_path(out->ucol_open);
    return is_whole && out->paths[ICU_FILE_DATA] && compute_name(out);
}

/* Lists the library. Returns false if its name is listed already, or if the list is full. */
static bool add(const struct icu_library *library)
{
    struct icu_library *copy = mem_alloc(sizeof *copy);
    *copy = *library;
    for (copy->index = 0; copy->index < ICU_LIBRARIES_MAX; copy->index++) {
        const struct icu_library *other = NULL;
        if (atomic_compare_exchange_strong(&get_registry()->loaded[copy->index], &other, copy))
            return true;
        if (other && strcmp(other->name, copy->name) == 0)
            break;
    }
    free(copy);
    return false;
}

const struct icu_library *icu_library_system(void)
{
    if (!atomic_load(&get_registry()->loaded[0])) {
        struct icu_library library = {0};
        struct shared_object *object = shared_object_find(shared_object_path(ucol_open));
        bool is_usable = object && describe(object, U_ICU_VERSION_MAJOR_NUM, &library);
        assert(is_usable);
        add(&library);
    }
    return atomic_load(&get_registry()->loaded[0]);
}

const struct icu_library *icu_library_at(uint32_t index)
{
    if (index >= ICU_LIBRARIES_MAX)
        return NULL;
    return index ? atomic_load(&get_registry()->loaded[index]) : icu_library_system();
}

const struct icu_library *icu_library_find(const char *name)
{
    const struct icu_library *library;
    for (uint32_t i = 0; (library = icu_library_at(i)); i++)
        if (strcmp(library->name, name) == 0)
            return library;
    return NULL;
}

bool icu_library_is_name(const char *text)
{
    size_t len = strspn(text, "0123456789abcdef.-");
    return !text[len] && len < ICU_NAME_BYTES && text[0] >= '1' && text[0] <= '9';
}

static bool is_loaded(int major)
{
    char soname[SYMBOL_BYTES];
    snprintf(soname, sizeof soname, "libicuuc.so.%d", major);
    struct shared_object *object = shared_object_find(soname);
    if (object)
        shared_object_close(object);
    return object != NULL;
}

int icu_library_load(const char *name, const char *const paths[ICU_FILE_COUNT], struct err *err)
{
    int major = (int)strtol(name, NULL, 10);
    struct shared_object *object = NULL;
    struct icu_library library = {0};
    if (icu_library_find(name))
        return 0;
    if (shared_object_open(paths, ICU_FILE_COUNT, is_loaded(major), &object, err))
        return err->code;
    if (describe(object, major, &library) && strcmp(library.name, name) == 0 && add(&library))
        return 0;
    shared_object_close(object);
    return err_set(err, ERR_IO_ERROR, "could not use \"%s\" as ICU library %s",
                   paths[ICU_FILE_I18N], name);
}

void icu_library_load_installed(void)
{
    enum { MAJOR_MIN = 60, MAJOR_MAX = U_ICU_VERSION_MAJOR_NUM + 20 };
    icu_library_system();
    for (int major = MAJOR_MIN; major <= MAJOR_MAX; major++) {
        char soname[SYMBOL_BYTES];
        struct shared_object *object = NULL;
        struct icu_library library = {0};
        struct err absent;
        snprintf(soname, sizeof soname, "libicui18n.so.%d", major);
        if (major != U_ICU_VERSION_MAJOR_NUM &&
            !shared_object_open((const char *[]){soname}, 1, false, &object, &absent) &&
            !(describe(object, major, &library) && add(&library)))
            shared_object_close(object);
    }
}

void icu_library_set_default(const struct icu_library *library)
{
    atomic_store(&get_registry()->default_index, library->index);
}

const struct icu_library *icu_library_default(void)
{
    return icu_library_at(atomic_load(&get_registry()->default_index));
}

void icu_library_set_for_ranges(const char *name)
{
    const struct icu_library *library = name && *name ? icu_library_find(name) : NULL;
    uint32_t index = library ? library->index : ICU_LIBRARIES_MAX;
    atomic_store(&get_registry()->range_index,
                 name ? index : atomic_load(&get_registry()->default_index));
}

const struct icu_library *icu_library_for_ranges(void)
{
    return icu_library_at(atomic_load(&get_registry()->range_index));
}
