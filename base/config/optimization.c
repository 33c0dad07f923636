/* optimization.c: the optimization table and the parser for debug_optimizations. */
#include "base/config/optimization.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"

enum mode { MODE_NORMAL, MODE_EAGER, MODE_OFF, MODE_RETRY, MODE_COUNT };

enum { SCALE_MAX = 10000 };

static const struct optimization_info table[OPTIMIZATION_COUNT] = {
#define OPTIMIZATION_DEF(name, kind, normal, minimum, doc)                                         \
    {#name, OPTIMIZATION_KIND_##kind, normal, minimum, doc},
#include "base/config/optimization.def"
#undef OPTIMIZATION_DEF
};

int64_t optimization_values[OPTIMIZATION_COUNT] = {
#define OPTIMIZATION_DEF(name, kind, normal, minimum, doc) normal,
#include "base/config/optimization.def"
#undef OPTIMIZATION_DEF
};

/* The divisor of the item scale=N. Like the values, it is set before any node starts. */
static uint64_t scale = 1;

/* The entries that the item scale=N divides. */
static const enum optimization scaled_entries[] = {
    OPTIMIZATION_ID_memtable_bytes,       OPTIMIZATION_ID_compaction_step_bytes,
    OPTIMIZATION_ID_reclaimed_bytes,      OPTIMIZATION_ID_journal_segment_bytes,
    OPTIMIZATION_ID_many_groups_bytes,    OPTIMIZATION_ID_archive_staged_bytes,
    OPTIMIZATION_ID_large_snapshot_bytes,
};

static uint64_t divide(uint64_t bytes, uint64_t divisor, uint64_t bytes_min)
{
    if (bytes <= bytes_min)
        return bytes;
    return bytes / divisor > bytes_min ? bytes / divisor : bytes_min;
}

uint64_t optimization_scale(uint64_t bytes, uint64_t bytes_min)
{
    return divide(bytes, scale, bytes_min);
}

const struct optimization_info *optimization_info(enum optimization which)
{
    return &table[which];
}

const char *optimization_kind_name(enum optimization_kind kind)
{
    static const char *const names[] = {"threshold", "capacity", "path", "retry"};
    return names[kind];
}

static bool is_word(const char *text, size_t len, const char *word)
{
    return strlen(word) == len && memcmp(text, word, len) == 0;
}

/* Returns the mode with the given name, or MODE_COUNT if there is none. */
static enum mode find_mode(const char *text, size_t len)
{
    static const char *const names[MODE_COUNT] = {"normal", "eager", "off", "retry"};
    int mode = 0;
    while (mode < MODE_COUNT && !is_word(text, len, names[mode]))
        mode++;
    return (enum mode)mode;
}

/* Sets *value as the mode requires. A mode does not change the kinds of entry to which it does not
 * apply, so that modes can be combined. */
static void apply_mode(const struct optimization_info *info, enum mode mode, int64_t *value)
{
    bool is_retry = info->kind == OPTIMIZATION_KIND_RETRY;
    if (mode == MODE_NORMAL)
        *value = info->normal;
    else if (mode == MODE_EAGER && !is_retry)
        *value = info->minimum;
    else if (mode == MODE_OFF && info->kind == OPTIMIZATION_KIND_THRESHOLD)
        *value = OPTIMIZATION_NEVER;
    else if (mode == MODE_OFF && info->kind != OPTIMIZATION_KIND_CAPACITY)
        *value = 0;
    else if (mode == MODE_RETRY && is_retry)
        *value = 1;
}

/* Sets *value from a mode name or a number. Only thresholds and capacities accept a number. It must
 * not exceed the default, because buffers may be sized for the default. */
static int apply_value(const struct optimization_info *info, const char *text, size_t len,
                       int64_t *value, struct err *err)
{
    enum mode mode = find_mode(text, len);
    if (mode != MODE_COUNT) {
        apply_mode(info, mode, value);
        return 0;
    }
    bool is_size =
        info->kind == OPTIMIZATION_KIND_THRESHOLD || info->kind == OPTIMIZATION_KIND_CAPACITY;
    char *end;
    long long number = strtoll(text, &end, 10);
    if (is_size && len && end == text + len && number >= info->minimum && number <= info->normal) {
        *value = number;
        return 0;
    }
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value \"%.*s\" for optimization \"%s\"",
            (int)len, text, info->name);
    if (is_size)
        return err_hint(err, "Use normal, eager, off, or a number from %lld to %lld.",
                        (long long)info->minimum, (long long)info->normal);
    return err_hint(err, "Use normal, eager, off or retry.");
}

/* Gives each entry a pseudorandom mode. The mode depends only on the seed and the entry's name, so
 * a seed keeps its meaning when other entries are added or removed. */
static void draw_modes(const char *seed, size_t len, int64_t *values)
{
    for (int i = 0; i < OPTIMIZATION_COUNT; i++) {
        uint64_t hash = hash_bytes(table[i].name, strlen(table[i].name), hash_bytes(seed, len, 0));
        apply_mode(&table[i], (enum mode)(hash % MODE_COUNT), &values[i]);
    }
}

static int apply_scale(const char *text, size_t len, int64_t *values, uint64_t *new_scale,
                       struct err *err)
{
    char *end;
    long long divisor = strtoll(text, &end, 10);
    if (end != text + len || divisor < 1 || divisor > SCALE_MAX) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid scale \"%.*s\" in debug_optimizations",
                (int)len, text);
        return err_hint(err, "Use a number from 1 to %d.", SCALE_MAX);
    }

    *new_scale = (uint64_t)divisor;
    for (size_t i = 0; i < sizeof scaled_entries / sizeof *scaled_entries; i++) {
        const struct optimization_info *info = &table[scaled_entries[i]];
        values[scaled_entries[i]] =
            (int64_t)divide((uint64_t)info->normal, *new_scale, (uint64_t)info->minimum);
    }
    return 0;
}

static int apply_item(const char *text, size_t len, int64_t *values, uint64_t *new_scale,
                      struct err *err)
{
    enum mode mode = find_mode(text, len);
    if (mode != MODE_COUNT) {
        for (int i = 0; i < OPTIMIZATION_COUNT; i++)
            apply_mode(&table[i], mode, &values[i]);
        return 0;
    }
    const char *equals = memchr(text, '=', len);
    size_t name_len = equals ? (size_t)(equals - text) : len;
    if (equals && is_word(text, name_len, "seed")) {
        draw_modes(equals + 1, len - name_len - 1, values);
        return 0;
    }
    if (equals && is_word(text, name_len, "scale"))
        return apply_scale(equals + 1, len - name_len - 1, values, new_scale, err);
    for (int i = 0; equals && i < OPTIMIZATION_COUNT; i++)
        if (is_word(text, name_len, table[i].name))
            return apply_value(&table[i], equals + 1, len - name_len - 1, &values[i], err);
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid item \"%.*s\" in debug_optimizations",
            (int)len, text);
    return err_hint(err, "An item is normal, eager, off, retry, seed=N, scale=N, or NAME=VALUE "
                         "with a name from cairn_optimizations().");
}

int optimization_configure(const char *text, struct err *err)
{
    int64_t values[OPTIMIZATION_COUNT];
    uint64_t new_scale = 1;
    for (int i = 0; i < OPTIMIZATION_COUNT; i++)
        values[i] = table[i].normal;
    for (text += strspn(text, ", "); *text; text += strspn(text, ", ")) {
        size_t len = strcspn(text, ", ");
        if (apply_item(text, len, values, &new_scale, err))
            return err->code;
        text += len;
    }
    memcpy(optimization_values, values, sizeof values);
    scale = new_scale;
    return 0;
}
