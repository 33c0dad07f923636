/* err_text.c: stores the long texts of errors. */
#include "base/err_text.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hashmap.h"
#include "base/list.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/utf8.h"

#define ELLIPSIS "..."
enum { REFERENCE_BYTES = 13, CHARACTER_BYTES_MAX = 4, STORED_COUNT_MAX = 16384 };
/* This much of a text is enough to see that it is too long, and where to cut it. */
enum { SCANNED_BYTES_MAX = ERR_TEXT_BYTES_MAX + CHARACTER_BYTES_MAX };

#define PLACE(name) offsetof(struct err, name), sizeof((struct err *)0)->name
#define NAME_PLACE(object) PLACE(object##_name)
static const struct {
    size_t offset, size;
} places[ERR_FIELD_COUNT] = {{PLACE(message)},     {PLACE(detail)},      {PLACE(hint)},
                             {PLACE(where)},       {NAME_PLACE(schema)}, {NAME_PLACE(table)},
                             {NAME_PLACE(column)}, {NAME_PLACE(type)},   {NAME_PLACE(constraint)}};

struct reference {
    uint64_t id; /* It is 0 if the field holds its whole text. */
    uint32_t len;
};

struct entry {
    struct list_node link; /* An entry is in store.evictable unless it is pinned. */
    uint64_t id;
    uint32_t pin_count;
    struct buf text;
};

struct text_store {
    struct lock lock;
    struct intmap by_id;
    struct list evictable; /* The oldest entry is first. */
    size_t evictable_bytes, evictable_count;
    uint64_t last_id;
};

/* Like the heap, the store belongs to the process, because errors are raised where no node is
 * known. Nodes in one process never see each other's IDs. */
static struct text_store store = {.lock = {PTHREAD_MUTEX_INITIALIZER}};

/* ---- the store; the caller holds its lock ---- */

static void withdraw(struct entry *entry)
{
    list_remove(&entry->link);
    store.evictable_bytes -= entry->text.cap;
    store.evictable_count--;
}

static void discard(struct entry *entry)
{
    withdraw(entry);
    intmap_remove(&store.by_id, entry->id);
    buf_done(&entry->text);
    free(entry);
}

static void make_evictable(struct entry *entry)
{
    while (store.evictable_bytes + entry->text.cap > ERR_TEXT_STORE_BYTES ||
           store.evictable_count >= STORED_COUNT_MAX) {
        struct list_node *oldest = list_pop_front(&store.evictable);
        assert(oldest); /* One text is much smaller than the store. */
        discard(container_of(oldest, struct entry, link));
    }
    list_push_back(&store.evictable, &entry->link);
    store.evictable_bytes += entry->text.cap;
    store.evictable_count++;
}

/* ---- references ---- */

static const char *field_text(const struct err *err, enum err_field field)
{
    return (const char *)err + places[field].offset;
}

static size_t start_len_max(enum err_field field)
{
    return places[field].size - REFERENCE_BYTES - sizeof ELLIPSIS;
}

static struct reference read_reference(const struct err *err, enum err_field field)
{
    const char *text = field_text(err, field), *end = text + places[field].size;
    if (!*text || strlen(text) < start_len_max(field) || end[-1] != 1)
        return (struct reference){0};
    const uint8_t *at = (const uint8_t *)end - REFERENCE_BYTES;
    return (struct reference){load_le64(at), load_le32(at + sizeof(uint64_t))};
}

static void write_reference(struct err *err, enum err_field field, const struct entry *entry)
{
    uint8_t *at = (uint8_t *)err + places[field].offset + places[field].size - REFERENCE_BYTES;
    store_le64(at, entry->id);
    store_le32(at + sizeof(uint64_t), (uint32_t)entry->text.len);
    at[REFERENCE_BYTES - 1] = 1;
}

/* Returns a field's entry with the store locked, or NULL with the store unlocked. A field that was
 * overwritten directly no longer matches the entry that it refers to. */
static struct entry *lock_entry(const struct err *err, enum err_field field)
{
    struct reference reference = read_reference(err, field);
    if (!reference.id)
        return NULL;
    const char *start = field_text(err, field);
    size_t len = strlen(start) - strlen(ELLIPSIS);
    lock_take(&store.lock);
    struct entry *entry = intmap_get(&store.by_id, reference.id);
    if (entry && len < reference.len && reference.len <= entry->text.len &&
        memcmp(entry->text.data, start, len) == 0 && strcmp(start + len, ELLIPSIS) == 0)
        return entry;
    lock_give(&store.lock);
    return NULL;
}

/* ---- writing ---- */

static void set_long(struct err *err, enum err_field field, struct buf take_text)
{
    struct entry *entry = mem_zalloc(1, sizeof *entry);
    struct buf *text = &entry->text;
    *text = take_text;
    if (text->len > ERR_TEXT_BYTES_MAX) {
        text->len = utf8_cut(text->data, text->len, ERR_TEXT_BYTES_MAX - strlen(ELLIPSIS));
        buf_put_text(text, ELLIPSIS);
    }
    char *start = (char *)err + places[field].offset;
    size_t len = utf8_cut(text->data, text->len, start_len_max(field));
    memcpy(start, text->data, len);
    memcpy(start + len, ELLIPSIS, sizeof ELLIPSIS);
    list_node_init(&entry->link);
    lock_take(&store.lock);
    if (!store.last_id)
        list_init(&store.evictable);
    entry->id = ++store.last_id;
    intmap_put(&store.by_id, entry->id, entry);
    make_evictable(entry);
    write_reference(err, field, entry);
    lock_give(&store.lock);
}

void err_text_set(struct err *err, enum err_field field, const char *text)
{
    char *start = (char *)err + places[field].offset;
    size_t len = strnlen(text, SCANNED_BYTES_MAX);
    if (len < places[field].size) {
        memmove(start, text, len + 1);
        start[places[field].size - 1] = 0;
        return;
    }
    struct buf copy = {0};
    buf_printf(&copy, "%.*s", (int)len, text);
    set_long(err, field, copy);
}

void err_text_vformat(struct err *err, enum err_field field, const char *fmt, va_list args)
{
    char *start = (char *)err + places[field].offset;
    va_list again;
    va_copy(again, args);
    int len = vsnprintf(start, places[field].size, fmt, args);
    start[places[field].size - 1] = 0;
    if (len < 0) {
        *start = 0;
    } else if ((size_t)len >= places[field].size) {
        struct buf text = {0};
        size_t size = (size_t)(len < SCANNED_BYTES_MAX ? len : SCANNED_BYTES_MAX) + 1;
        (void)vsnprintf((char *)buf_extend(&text, size), size, fmt, again);
        text.len = strlen((const char *)text.data);
        if (text.len >= places[field].size)
            set_long(err, field, text);
        else
            buf_done(&text); /* An argument contained a NUL. */
    }
    va_end(again);
}

/* Appends in place, so that a context of many lines takes linear time. Returns false if the text
 * is not stored, is pinned, or has been extended through another copy of the error. */
static bool extend_context(struct err *err, const char *line, size_t len)
{
    struct entry *entry = lock_entry(err, ERR_FIELD_CONTEXT);
    if (!entry)
        return false;
    bool may_extend = !entry->pin_count && entry->text.len + len < ERR_TEXT_BYTES_MAX &&
                      entry->text.len == read_reference(err, ERR_FIELD_CONTEXT).len;
    if (may_extend) {
        withdraw(entry);
        buf_put_u8(&entry->text, '\n');
        buf_put(&entry->text, line, len);
        make_evictable(entry);
        write_reference(err, ERR_FIELD_CONTEXT, entry);
    }
    lock_give(&store.lock);
    return may_extend;
}

bool err_text_is_context_full(const struct err *err)
{
    return read_reference(err, ERR_FIELD_CONTEXT).len + CHARACTER_BYTES_MAX > ERR_TEXT_BYTES_MAX;
}

void err_text_add_context(struct err *err, const char *line)
{
    size_t used = strlen(err->where), len = strnlen(line, SCANNED_BYTES_MAX);
    struct reference reference = read_reference(err, ERR_FIELD_CONTEXT);
    if (err_text_is_context_full(err))
        return;
    if (!used) {
        err_text_set(err, ERR_FIELD_CONTEXT, line);
    } else if (!reference.id && used + 1 + len < sizeof err->where) {
        err->where[used] = '\n';
        memcpy(err->where + used + 1, line, len + 1);
    } else if (!extend_context(err, line, len)) {
        struct buf text = {0};
        if (err_text_get(err, ERR_FIELD_CONTEXT, &text) == err->where)
            buf_put(&text, err->where, used);
        buf_put_u8(&text, '\n');
        buf_put(&text, line, len);
        set_long(err, ERR_FIELD_CONTEXT, text);
    }
}

/* ---- reading and lifetimes ---- */

const char *err_text_get(const struct err *err, enum err_field field, struct buf *scratch)
{
    assert(!scratch->task); /* The copy must not yield under the lock. */
    const struct entry *entry = lock_entry(err, field);
    if (!entry)
        return field_text(err, field);
    buf_reset(scratch);
    buf_put(scratch, entry->text.data, read_reference(err, field).len);
    lock_give(&store.lock);
    return buf_text(scratch);
}

void err_text_release(const struct err *err)
{
    for (enum err_field field = 0; field < ERR_FIELD_COUNT; field++) {
        struct entry *entry = lock_entry(err, field);
        if (!entry)
            continue;
        if (!entry->pin_count)
            discard(entry);
        lock_give(&store.lock);
    }
}

size_t err_text_pin(const struct err *err)
{
    size_t bytes = 0;
    for (enum err_field field = 0; field < ERR_FIELD_COUNT; field++) {
        struct entry *entry = lock_entry(err, field);
        if (!entry)
            continue;
        if (!entry->pin_count++)
            withdraw(entry);
        bytes += entry->text.cap;
        lock_give(&store.lock);
    }
    return bytes;
}

void err_text_unpin(const struct err *err)
{
    for (enum err_field field = 0; field < ERR_FIELD_COUNT; field++) {
        struct entry *entry = lock_entry(err, field);
        if (!entry)
            continue;
        assert(entry->pin_count);
        if (!--entry->pin_count)
            make_evictable(entry);
        lock_give(&store.lock);
    }
}

size_t err_text_stored_bytes(void)
{
    lock_take(&store.lock);
    size_t bytes = store.evictable_bytes;
    lock_give(&store.lock);
    return bytes;
}

/* ---- between nodes ---- */

bool err_text_has_long(const struct err *err)
{
    for (enum err_field field = 0; field < ERR_FIELD_COUNT; field++)
        if (read_reference(err, field).id)
            return true;
    return false;
}

void err_text_encode(const struct err *err, struct buf *out)
{
    struct buf scratch = {0};
    for (enum err_field field = 0; field < ERR_FIELD_COUNT; field++) {
        const char *text = err_text_get(err, field, &scratch);
        if (text == field_text(err, field))
            continue;
        buf_put_u8(out, (uint8_t)(field + 1));
        buf_put_sized(out, text, scratch.len + 1);
    }
    buf_put_u8(out, 0);
    buf_done(&scratch);
}

void err_text_decode(struct buf_reader *in, struct err *err)
{
    for (uint8_t number, previous = 0; (number = buf_take_u8(in)); previous = number) {
        size_t size = 0;
        const uint8_t *text = buf_take_sized(in, &size);
        in->bad =
            in->bad || number <= previous || number > ERR_FIELD_COUNT || !size || text[size - 1];
        if (in->bad)
            return;
        err_text_set(err, (enum err_field)(number - 1), (const char *)text);
    }
}
