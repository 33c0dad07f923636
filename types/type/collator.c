/* ICU collation keys, collation versions and case conversion. */
#include "types/type/collator.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/runtime/compute.h"
#include "base/runtime/task.h"
#include "base/utf8.h"
#include "types/type/collator_latin.h"
#include "types/type/collator_nested.h"
#include "types/type/icu_library.h"
#include "types/type/scalar/text.h"

enum {
    UNITS_FEW = 256,
    PIECE_UNITS = 32768, /* A fiber may yield after this many UTF-8 or UTF-16 units. */
    GROWTH_MAX = 3 /* The largest factor by which case conversion grows a text, in UTF-16 units. */
};

static int report(UErrorCode status, const char *what, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "could not %s: %s", what, u_errorName(status));
}

static const char missing_library[] = "this node does not have the ICU library of the database";
static const char other_keys[] = "an index was built with another version of the collation";

int collator_find_library(const char *rules, const struct icu_library **out, struct err *err)
{
    const char *mark = strrchr(rules, COLLATOR_LIBRARY_MARK);
    *out = mark ? icu_library_find(mark + 1) : icu_library_system();
    if (*out || !mark)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s", missing_library);
    err_detail(err, "The database uses ICU library %s.", mark + 1);
    err_hint(err, "Connect to another node, or install that release of ICU. If no node has it, "
                  "run cairnctl check.");
    return ERR_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

bool collator_lacks_library(const struct err *err)
{
    return err->code == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE &&
           (strcmp(err->message, missing_library) == 0 ||
            strncmp(err->message, other_keys, strlen(other_keys)) == 0);
}

static size_t length_before_library(const char *rules)
{
    const char *mark = strrchr(rules, COLLATOR_LIBRARY_MARK);
    return mark ? (size_t)(mark - rules) : strlen(rules);
}

static void join_library(const char *rules, size_t len, const char *name,
                         char out[COLLATOR_RULES_MAX])
{
    size_t name_bytes = strlen(name) + 1;
    if (!len || len + 1 + name_bytes > COLLATOR_RULES_MAX) {
        out[0] = 0;
        return;
    }
    memmove(out, rules, len);
    out[len] = COLLATOR_LIBRARY_MARK;
    memcpy(out + len + 1, name, name_bytes);
}

void collator_add_library(const char *rules, const char *name, char out[COLLATOR_RULES_MAX])
{
    join_library(rules, strlen(rules), name ? name : icu_library_default()->name, out);
}

/* Replaces the collator by one whose rules are followed by `tailoring`. Closes it on failure. */
static int add_tailoring(struct collator *c, const char *locale, const char *tailoring,
                         struct err *err)
{
    UErrorCode status = U_ZERO_ERROR;
    int32_t own_count, added_count = 0, len = (int32_t)length_before_library(tailoring);
    const UChar *own = c->library->ucol_getRules(c->icu, &own_count);
    UChar *all = mem_alloc(((size_t)own_count + COLLATOR_RULES_MAX) * sizeof *all);
    u_memcpy(all, own, own_count);
    u_strFromUTF8(all + own_count, COLLATOR_RULES_MAX, &added_count, tailoring, len, &status);
    c->library->ucol_close(c->icu);
    c->icu = c->library->ucol_openRules(all, own_count + added_count, UCOL_DEFAULT, UCOL_DEFAULT,
                                        NULL, &status);
    free(all);
    if (U_SUCCESS(status))
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "could not open collator for locale \"%s\" with rules \"%.*s\": %s", locale, len,
                   tailoring, u_errorName(status));
}

static void read_locale(const char *rules, char locale[COLLATOR_RULES_MAX])
{
    const char *name = rules + (rules[0] != 0);
    size_t len = strcspn(name, (const char[]){'\n', COLLATOR_LIBRARY_MARK, 0}) % COLLATOR_RULES_MAX;
    memcpy(locale, name, len);
    locale[len] = 0;
}

static int open_private(struct collator *c, const char *rules, struct err *err)
{
    UErrorCode status = U_ZERO_ERROR;
    if (!rules[0] || !strchr("dnl", rules[0]) ||
        length_before_library(rules) >= COLLATOR_DEFINITION_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid locale name");
    char locale[COLLATOR_RULES_MAX];
    const char *tailoring = strchr(rules, '\n');
    read_locale(rules, locale);
    const struct icu_library *library;
    if (collator_find_library(rules, &library, err))
        return err->code;
    *c = (struct collator){library, library->ucol_open(locale, &status), rules[0] != 'n',
                           rules[0] == 'l'};
    if (U_SUCCESS(status))
        return tailoring ? add_tailoring(c, locale, tailoring + 1, err) : 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "could not open collator for locale \"%s\": %s", locale, u_errorName(status));
}

void collator_close(struct collator *c)
{
    if (c->icu && !c->is_shared)
        c->library->ucol_close(c->icu);
    c->icu = NULL;
}

struct UCollator *collator_copy_primary(const struct collator *c)
{
    UErrorCode status = U_ZERO_ERROR;
    const struct icu_library *library = c->library;
    UCollator *copy = library->clone ? library->clone(c->icu, &status)
                                     : library->safe_clone(c->icu, NULL, NULL, &status);
    library->ucol_setAttribute(copy, UCOL_STRENGTH, UCOL_PRIMARY, &status);
    library->ucol_setAttribute(copy, UCOL_CASE_LEVEL, UCOL_OFF, &status);
    if (U_SUCCESS(status))
        return copy;
    library->ucol_close(copy);
    return NULL;
}

static uint32_t version_of(const struct collator *c)
{
    UVersionInfo version;
    c->library->ucol_getVersion(c->icu, version);
    return load_le32(version);
}

uint32_t collator_version(const char *rules)
{
    struct collator c = {0};
    struct err refused;
    if (collator_open(&c, rules, &refused))
        return 0;
    uint32_t version = version_of(&c);
    collator_close(&c);
    return version;
}

/* Returns the sample hash for `rules` from a cache. The hash depends only on the rules,
 * so all nodes and threads of the process share the cache. Each slot holds a
 * tag derived from the rules, and the hash. */
static uint32_t sample_hash(const struct collator *c, const char *rules)
{
    enum { SLOTS = 1024 };
    static _Atomic uint64_t known[SLOTS];
    uint64_t name = hash_bytes(rules, strlen(rules), 0);
    for (uint64_t i = 0; i < 2; i++) {
        uint64_t slot = atomic_load(&known[(name + i) % SLOTS]);
        if (slot && slot >> 32 == name >> 32)
            return (uint32_t)slot;
    }
    uint32_t hash = icu_library_hash_sample(c->library, c->icu);
    uint64_t at = (name + (atomic_load(&known[name % SLOTS]) != 0)) % SLOTS;
    atomic_store(&known[at], name >> 32 << 32 | hash);
    return hash;
}

static uint64_t key_version_of(const struct collator *c, const char *rules)
{
    return (uint64_t)sample_hash(c, rules) << 32 | version_of(c);
}

struct shared_collator {
    struct collator collator;
    uint64_t key_version;
    char rules[COLLATOR_RULES_MAX];
};

static struct shared_collator *create_shared(const char *rules)
{
    struct collator c = {0};
    struct err refused;
    if (open_private(&c, rules, &refused))
        return NULL;
    struct shared_collator *shared = mem_alloc(sizeof *shared);
    c.is_shared = true;
    c.latin = collator_latin_create(&c);
    c.primary = collator_copy_primary(&c);
    *shared = (struct shared_collator){c, key_version_of(&c, rules)};
    memcpy(shared->rules, rules, strlen(rules) + 1);
    return shared;
}

/* Returns the process's collator for a database's locale or a tailoring, or NULL for other rules
 * and if all slots are taken. Opening a collator costs more than a sort key, and threads may share
 * an open one. */
static const struct shared_collator *find_shared(const char *rules)
{
    enum { SLOTS = 128 };
    static struct shared_collator *_Atomic slots[SLOTS];
    bool is_kept = rules[0] == 'l' || (rules[0] != '(' && strchr(rules, '\n'));
    for (int i = 0; is_kept && OPTIMIZATION(shared_collators) && i < SLOTS; i++) {
        struct shared_collator *shared = atomic_load(&slots[i]);
        if (!shared) {
            struct shared_collator *made = create_shared(rules);
            if (!made || atomic_compare_exchange_strong(&slots[i], &shared, made))
                return made;
            made->collator.library->ucol_close(made->collator.icu);
            made->collator.library->ucol_close(made->collator.primary);
            free((void *)made->collator.latin);
            free(made);
        }
        if (shared && strcmp(shared->rules, rules) == 0)
            return shared;
    }
    return NULL;
}

int collator_open(struct collator *c, const char *rules, struct err *err)
{
    const char *fields = rules[0] == '(' ? rules : NULL;
    const struct shared_collator *shared;
    rules = fields ? collator_nested_skip_field(fields) : rules;
    if ((shared = find_shared(rules)))
        *c = shared->collator;
    else if (open_private(c, rules, err))
        return err->code;
    c->fields = fields;
    return 0;
}

uint64_t collator_key_version(const char *rules)
{
    const struct shared_collator *shared = find_shared(rules);
    if (shared)
        return shared->key_version;
    struct collator c = {0};
    struct err refused;
    if (collator_open(&c, rules, &refused))
        return 0;
    uint64_t key_version = key_version_of(&c, rules);
    collator_close(&c);
    return key_version;
}

static bool is_accepted(uint64_t stored, uint64_t own)
{
    return own && (stored == own || stored == (uint32_t)own);
}

bool collator_accepts(const char *rules, uint64_t key_version)
{
    return is_accepted(key_version, collator_key_version(rules));
}

const struct icu_library *collator_find_maker(const char *rules, uint64_t key_version)
{
    const struct icu_library *library;
    char other[COLLATOR_RULES_MAX];
    for (uint32_t i = 0; (library = icu_library_at(i)); i++) {
        join_library(rules, length_before_library(rules), library->name, other);
        if (collator_accepts(other, key_version))
            return library;
    }
    return NULL;
}

const char *collator_version_text(uint32_t version, struct arena *arena)
{
    UVersionInfo parts;
    char text[U_MAX_VERSION_STRING_LENGTH];
    store_le32(parts, version);
    u_versionToString(parts, text);
    return arena_strdup(arena, text);
}

/* ---- conversion to UTF-16, which ICU requires ---- */

struct units {
    UChar *at;
    int32_t n, capacity;
    UChar few[UNITS_FEW];
};

static void units_init(struct units *u, size_t capacity)
{
    u->at = capacity <= UNITS_FEW ? u->few : mem_alloc(capacity * sizeof(UChar));
    mem_tag(BUDGET_STATEMENTS, u->at, capacity * sizeof(UChar));
    u->capacity = (int32_t)capacity;
    u->n = 0;
}

static void units_done(struct units *u)
{
    if (u->at != u->few)
        free(u->at);
}

/* Fails unless a result of `bytes` is a valid value, and the node has room for `copies` of it. */
static int check_room(size_t bytes, uint32_t copies, struct err *err)
{
    if (type_check_size(bytes, err) || compute_reserve(bytes * copies, err))
        return err->code;
    return mem_budget_check(BUDGET_STATEMENTS, bytes * copies, "a long text in ICU", err);
}

/* The caller calls units_done even after an error. */
static int units_read(struct units *u, const uint8_t *text, uint32_t len, struct err *err)
{
    int rc = len > COLLATOR_TEXT_MAX ? check_room(len, sizeof(UChar), err) : 0;
    units_init(u, rc ? 0 : len + 1);
    for (const uint8_t *end = text + len; !rc && text < end;) {
        UErrorCode status = U_ZERO_ERROR;
        size_t left = (size_t)(end - text);
        int32_t piece = left > PIECE_UNITS ? PIECE_UNITS : (int32_t)left, count = 0;
        while (text + piece < end && U8_IS_TRAIL(text[piece]))
            piece++;

        u_strFromUTF8(u->at + u->n, u->capacity - u->n, &count, (const char *)text, piece, &status);
        u->n += count;
        text += piece;
        rc = U_FAILURE(status) ? report(status, "read a string", err)
                               : compute_check((uint32_t)piece / 8 + 1, err);
    }
    return rc;
}

/* Returns the length of the piece that starts at `from`. It does not divide a surrogate pair. */
static int32_t units_piece(const struct units *u, int32_t from)
{
    if (u->n - from <= PIECE_UNITS)
        return u->n - from;
    return PIECE_UNITS - U16_IS_TRAIL(u->at[from + PIECE_UNITS]);
}

static int units_write(const struct units *u, struct buf *out, struct err *err)
{
    for (int32_t from = 0, count; from < u->n; from += count) {
        if (from && compute_check(PIECE_UNITS / 8, err))
            return err->code;
        count = units_piece(u, from);

        UErrorCode status = U_ZERO_ERROR;
        int32_t room = 3 * count + 1, len = 0;
        buf_reserve(out, (size_t)room);
        u_strToUTF8((char *)out->data + out->len, room, &len, u->at + from, count, &status);
        if (U_FAILURE(status))
            return report(status, "write a string", err);
        out->len += (size_t)len;
    }
    return 0;
}

/* ICU cannot yield within a text, so it processes a long one on a worker thread. */
static int call_icu(const struct units *text, void (*run)(struct task *task, void *arg), void *arg,
                    struct err *err)
{
    if (text->n >= OPTIMIZATION(icu_worker_units))
        return compute_offload(&(struct compute_job){.run = run, .arg = arg}, err);
    run(NULL, arg);
    return 0;
}

/* ---- keys ---- */

static uint32_t counted_length(uint32_t type, const struct bytes_view *text)
{
    uint32_t len = text->len;
    while (type == TYPE_BPCHAR && len && view_data(text)[len - 1] == ' ')
        len--;
    return len;
}

struct key_call {
    const struct collator *collator;
    const struct units *text;
    uint8_t *key;
    int32_t room, len; /* The length includes the terminating zero byte. */
};

static void make_key(struct task *task, void *arg)
{
    struct key_call *call = arg;
    call->len = call->collator->library->ucol_getSortKey(call->collator->icu, call->text->at,
                                                         call->text->n, call->key, call->room);
}

/* Estimates call->room from the keys of the text's pieces, and fails if the key would be too large.
 * A key can be many times longer than its text, and ICU counts its bytes in 32 bits. */
static int measure_key(struct key_call *call, struct err *err)
{
    enum { KEY_COPIES = 3 }; /* ICU buffers the levels, and the caller copies the key. */
    const struct collator *c = call->collator;
    size_t bytes = 0;
    for (int32_t from = 0, count; from < call->text->n; from += count) {
        count = units_piece(call->text, from);
        bytes += (size_t)c->library->ucol_getSortKey(c->icu, call->text->at + from, count, NULL, 0);
        if (compute_check(PIECE_UNITS / 8, err))
            return err->code;
    }
    call->room = (int32_t)bytes;
    return check_room(bytes, KEY_COPIES, err);
}

static int put_icu_key(const struct collator *c, const struct bytes_view *text, uint32_t len,
                       struct buf *out, struct err *err)
{
    struct units u;
    /* The rest of a very long text counts only in the tie break. */
    size_t sorted = c->is_of_database && len > COLLATOR_TEXT_MAX
                        ? utf8_cut(view_data(text), len, COLLATOR_TEXT_MAX)
                        : len;
    int rc = units_read(&u, view_data(text), (uint32_t)sorted, err);
    struct key_call call = {c, &u};
    if (sorted <= COLLATOR_TEXT_MAX)
        call.room = 2 * u.n + 32;
    else if (!rc)
        rc = measure_key(&call, err);

    for (; !rc; call.room = call.len) {
        buf_reserve(out, (size_t)call.room);
        mem_tag_buf(BUDGET_STATEMENTS, out);
        call.key = out->data + out->len;
        rc = call_icu(&u, make_key, &call, err);
        if (!rc && call.len == 0)
            rc = report(U_INTERNAL_PROGRAM_ERROR, "create a sort key", err);
        if (call.len <= call.room) {
            out->len += (size_t)call.len;
            break;
        }
    }
    units_done(&u);
    return rc;
}

int collator_put_key(const struct collator *c, uint32_t type, const struct bytes_view *text,
                     struct buf *out, struct err *err)
{
    if (!collator_takes(type))
        return collator_nested_put_key(c, type, text, out, err);
    uint32_t len = counted_length(type, text);
    bool is_done = c->latin && OPTIMIZATION(latin_sort_keys) &&
                   collator_latin_put_key(c->latin, view_data(text), len, out);
    int rc = is_done ? compute_check(len / 64 + 1, err) : put_icu_key(c, text, len, out, err);
    if (!rc && c->is_deterministic)
        buf_put(out, view_data(text), len);
    return rc;
}

int collator_compare(const char *rules, uint32_t type, const struct bytes_view *a,
                     const struct bytes_view *b)
{
    struct collator c = {0};
    struct buf x = compute_buf(), y = compute_buf();
    struct err err;
    char of_range[COLLATOR_RULES_MAX];
    if (!strchr(rules, COLLATOR_LIBRARY_MARK)) {
        const struct icu_library *library = icu_library_for_ranges();
        collator_add_library(rules, library ? library->name : "", of_range);
        rules = of_range;
    }
    bool has_failed = collator_open(&c, rules, &err) || collator_put_key(&c, type, a, &x, &err) ||
                      collator_put_key(&c, type, b, &y, &err);
    if (has_failed && collator_lacks_library(&err) && task_running())
        task_cancel(task_running(), err.code, missing_library);
    int order = has_failed ? view_compare(a, b) : key_compare(x.data, x.len, y.data, y.len);
    collator_close(&c);
    buf_done(&x);
    buf_done(&y);
    return order;
}

int collator_put_value(const struct collator *c, uint32_t type, const struct bytes_view *text,
                       struct buf *out, struct err *err)
{
    int rc = collator_put_key(c, type, text, out, err);
    if (rc ||
        (c->is_deterministic && collator_takes(type) && counted_length(type, text) == text->len))
        return rc;
    buf_put_u8(out, 0);
    buf_put(out, view_data(text), text->len);
    return 0;
}

/* Opens a collator in the library that has made the keys of `key_version`. */
static int open_for_keys(struct collator *c, const char *rules, uint64_t key_version,
                         struct err *err)
{
    char other[COLLATOR_RULES_MAX];
    struct err ignored;
    if (!collator_open(c, rules, &ignored) && is_accepted(key_version, key_version_of(c, rules)))
        return 0;
    collator_close(c);
    const char *fields = rules[0] == '(' ? rules : NULL;
    rules = fields ? collator_nested_skip_field(fields) : rules;
    const struct icu_library *maker = collator_find_maker(rules, key_version);
    if (maker) {
        join_library(rules, length_before_library(rules), maker->name, other);
        int rc = collator_open(c, other, err);
        c->fields = fields;
        return rc;
    }
    read_locale(rules, other);
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s for locale \"%s\"", other_keys, other);
    return err_hint(err, "This node does not have the ICU library of the index. Install that "
                         "release of ICU, or run cairnctl check.");
}

int collator_put_stored_key(const char *rules, uint64_t key_version, uint32_t type,
                            const struct bytes_view *text, struct buf *out, struct err *err)
{
    const struct shared_collator *shared = find_shared(rules);
    if (shared && is_accepted(key_version, shared->key_version))
        return collator_put_key(&shared->collator, type, text, out, err);
    struct collator c = {0};
    int rc = open_for_keys(&c, rules, key_version, err);
    if (!rc)
        rc = collator_put_key(&c, type, text, out, err);
    collator_close(&c);
    return rc;
}

/* ---- TYPE_COLLATED ---- */

/* Returns the number of bytes from offset `at` to the next zero byte or the end of the value. */
static uint32_t piece_length(const struct bytes_view *v, uint32_t at)
{
    const uint8_t *zero = at < v->len ? memchr(view_data(v) + at, 0, v->len - at) : NULL;
    return zero ? (uint32_t)(zero - view_data(v)) - at : at < v->len ? v->len - at : 0;
}

static uint32_t key_length(const struct bytes_view *v)
{
    uint32_t tie = piece_length(v, 0) + 1;
    return tie > v->len ? v->len : tie + piece_length(v, tie);
}

struct bytes_view collated_text(const struct bytes_view *value)
{
    uint32_t key = key_length(value);
    uint32_t at = (key < value->len ? key : piece_length(value, 0)) + 1;
    return at < value->len ? view_of(view_data(value) + at, value->len - at) : view_of("", 0);
}

struct bytes_view collated_key(const struct bytes_view *value)
{
    return view_of(view_data(value), key_length(value));
}

static int collated_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot accept a value of type cairn_collated");
}

static int collated_out(const struct type_env *env, uint32_t type, const struct datum *value,
                        struct buf *out, struct err *err)
{
    struct bytes_view text = collated_text(&value->u.bytes);
    /* EXPLAIN prints constants, which may have been made of a value that is not a string. */
    if (memchr(view_data(&text), 0, text.len) ||
        utf8_valid_prefix(view_data(&text), text.len) < text.len)
        buf_put_text(out, "...");
    else
        buf_put(out, view_data(&text), text.len);
    return 0;
}

static int collated_compare(const struct bytes_view *a, const struct bytes_view *b)
{
    uint32_t x = key_length(a), y = key_length(b);
    int cmp = memcmp(view_data(a), view_data(b), x < y ? x : y);
    return cmp ? cmp : (x > y) - (x < y);
}

static void collated_key_append(const struct bytes_view *v, struct buf *out)
{
    buf_put(out, view_data(v), key_length(v));
}

const struct type_module collated_form = {.in = collated_in,
                                          .out = collated_out,
                                          .compare = collated_compare,
                                          .key_append = collated_key_append};

/* ---- case conversion ---- */

struct case_call {
    const struct icu_library *library;
    const char *rules;
    enum collator_case to;
    struct units *from, *made;
    UErrorCode status;
};

static void convert_case(struct task *task, void *arg)
{
    struct case_call *call = arg;
    const struct icu_library *library = call->library;
    struct units *from = call->from, *made = call->made;
    char locale[COLLATOR_RULES_MAX];
    read_locale(call->rules, locale);
    bool has_dotless_i = strcspn(locale, "-_@") == 2 &&
                         (strncmp(locale, "tr", 2) == 0 || strncmp(locale, "az", 2) == 0);

    if (call->to == COLLATOR_TITLE)
        made->n = library->u_strToTitle(made->at, made->capacity, from->at, from->n, NULL, locale,
                                        &call->status);
    else if (call->to == COLLATOR_FOLD)
        made->n = library->u_strFoldCase(
            made->at, made->capacity, from->at, from->n,
            has_dotless_i ? U_FOLD_CASE_EXCLUDE_SPECIAL_I : U_FOLD_CASE_DEFAULT, &call->status);
    else
        made->n = (call->to == COLLATOR_LOWER ? library->u_strToLower : library->u_strToUpper)(
            made->at, made->capacity, from->at, from->n, locale, &call->status);
}

static int put_icu_case(const struct icu_library *library, const char *rules, enum collator_case to,
                        const struct bytes_view *text, struct buf *out, struct err *err)
{
    struct units from, made;
    int rc = units_read(&from, view_data(text), text->len, err);
    size_t capacity = (size_t)from.n * GROWTH_MAX + 1;
    if (!rc && text->len > COLLATOR_TEXT_MAX)
        rc = check_room(capacity, sizeof(UChar), err);
    units_init(&made, rc ? 0 : capacity);

    struct case_call call = {library, rules, to, &from, &made, U_ZERO_ERROR};
    if (!rc)
        rc = call_icu(&from, convert_case, &call, err);
    if (!rc)
        rc = U_FAILURE(call.status) ? report(call.status, "change the case of a string", err)
                                    : units_write(&made, out, err);
    units_done(&from);
    units_done(&made);
    return rc;
}

static int put_ascii_case(enum collator_case to, const struct bytes_view *text, struct buf *out,
                          struct err *err)
{
    const uint8_t *from = view_data(text);
    uint8_t *made = buf_extend(out, text->len);
    bool is_in_word = false;
    for (uint32_t i = 0; i < text->len && !compute_byte(i); i++) {
        uint8_t lower = from[i] | 32;
        bool is_letter = lower >= 'a' && lower <= 'z';
        bool raises = to == COLLATOR_UPPER || (to == COLLATOR_TITLE && !is_in_word);
        made[i] = is_letter ? (uint8_t)(lower - 32 * raises) : from[i];
        is_in_word = is_letter || form_is_digit(from[i]);
    }
    return compute_check(1, err);
}

static int put_simple_case(const struct icu_library *library, enum collator_case to,
                           const struct bytes_view *text, struct buf *out, struct err *err)
{
    const uint8_t *at = view_data(text), *end = at + text->len;
    bool is_in_word = false;
    for (uint32_t len, count = 0; at < end && !compute_byte(count++); at += len) {
        UChar32 code = (UChar32)text_decode(at, end, &len);
        bool raises = to == COLLATOR_UPPER || (to == COLLATOR_TITLE && !is_in_word);
        uint8_t bytes[4];
        is_in_word = library->u_isUAlphabetic(code) || form_is_digit(*at);
        code = raises                ? library->u_toupper(code)
               : to == COLLATOR_FOLD ? library->u_foldCase(code, U_FOLD_CASE_DEFAULT)
                                     : library->u_tolower(code);
        buf_put(out, bytes, text_encode((uint32_t)code, bytes));
    }
    return compute_check(1, err);
}

/* The built-in provider takes every run of letters and digits for a word, unlike ICU. */
static int put_full_title(const struct icu_library *library, const struct bytes_view *text,
                          struct buf *out, struct err *err)
{
    const uint8_t *start = view_data(text), *end = start + text->len;
    uint32_t len, count = 0;
    for (const uint8_t *at = start; at < end && !compute_byte(count++);) {
        UChar32 code = (UChar32)text_decode(at, end, &len);
        at += len;
        if (at < end && (library->u_isUAlphabetic(code) || library->u_isdigit(code)))
            continue;
        struct bytes_view word = view_of(start, (uint32_t)(at - start));
        if (put_icu_case(library, "lund", COLLATOR_TITLE, &word, out, err))
            return err->code;
        start = at;
    }
    return compute_check(1, err);
}

/* Only Turkish and Azerbaijani map ASCII letters differently. ICU also takes three-letter codes. */
static bool maps_as_ascii(const char *rules, enum collator_case to, const struct bytes_view *text)
{
    enum { TEXT_BYTES_MAX = 4096 };
    if (to == COLLATOR_TITLE || text->len > TEXT_BYTES_MAX || !OPTIMIZATION(ascii_case_mapping) ||
        !rules[0] || (rules[1] | 32) == 't' || (rules[1] | 32) == 'a')
        return false;
    uint8_t bits = 0;
    for (const uint8_t *at = view_data(text), *end = at + text->len; at < end; at++)
        bits |= *at;
    return bits < 0x80;
}

int collator_put_case(const char *rules, enum collator_case to, const struct bytes_view *text,
                      struct buf *out, struct err *err)
{
    if (rules[0] == COLLATOR_ASCII[0] || maps_as_ascii(rules, to, text))
        return put_ascii_case(to, text, out, err);
    const struct icu_library *library;
    if (collator_find_library(rules, &library, err))
        return err->code;
    if (rules[0] == COLLATOR_SIMPLE[0])
        return put_simple_case(library, to, text, out, err);
    if (rules[0] == COLLATOR_FULL[0]) {
        if (to == COLLATOR_TITLE)
            return put_full_title(library, text, out, err);
        rules = "lund";
    }
    const uint8_t *at = view_data(text);
    uint32_t left = text->len;
    /* A very long text is cut at spaces, because the case of a letter can depend on its word. */
    while (left > COLLATOR_TEXT_MAX) {
        const uint8_t *space = memrchr(at + 1, ' ', COLLATOR_TEXT_MAX);
        if (!space && rules[0] != 'l')
            break;
        size_t len = space ? (size_t)(space - at) : utf8_cut(at, left, COLLATOR_TEXT_MAX);
        struct bytes_view piece = view_of(at, (uint32_t)len);
        if (put_icu_case(library, rules, to, &piece, out, err))
            return err->code;
        at += piece.len;
        left -= piece.len;
    }
    struct bytes_view rest = view_of(at, left);
    return put_icu_case(library, rules, to, &rest, out, err);
}
