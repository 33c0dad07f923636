/* json_unique.c: sorts the keys of a JSON text by object and name, and compares neighbors. */
#include "types/func/json/json_unique.h"

#include "base/json/json.h"
#include "base/runtime/compute.h"
#include "types/type/sort.h"
#include "types/type/type_module.h"

struct member {
    uint32_t object; /* The offset of the object's opening brace. */
    struct bytes_view key;
};

static int compare_members(const void *left, const void *right, void *context)
{
    const struct member *a = left, *b = right;
    compute_tick(COMPUTE_BYTES(a->key.len));
    return a->object == b->object ? view_compare(&a->key, &b->key) : a->object < b->object ? -1 : 1;
}

static int list_members(struct json_reader *reader, bool is_deep, struct arena *arena,
                        struct buf *members, struct err *err)
{
    struct buf objects = {0};
    int rc = 0;
    while (!rc && !(rc = json_next(reader, err)) && reader->event != JSON_DONE) {
        if (reader->event == JSON_OBJECT)
            buf_put_le32(&objects, (uint32_t)(reader->token - reader->text));
        if (reader->event == JSON_OBJECT_END)
            objects.len -= sizeof(uint32_t);
        if (reader->event != JSON_KEY || !objects.data || (!is_deep && json_depth(reader) > 1))
            continue;
        struct member member = {
            load_le32(objects.data + objects.len - sizeof(uint32_t)),
            view_copy(arena, buf_text(&reader->value), (uint32_t)reader->value.len)};
        buf_put(members, &member, sizeof member);
        rc = type_check_room(arena, members->len, err);
    }
    buf_done(&objects);
    return rc;
}

int json_unique_check(const void *text, size_t len, bool is_deep, const struct arena *arena,
                      struct err *err)
{
    struct json_reader reader;
    struct arena keys;
    struct buf list = compute_buf();
    arena_init(&keys, arena->account);
    json_open(&reader, text, len, true);
    int rc = list_members(&reader, is_deep, &keys, &list, err);
    json_close(&reader);
    struct member *members = (struct member *)list.data;
    size_t count = list.len / sizeof *members;
    if (!rc && count) {
        sort_items(members, count, sizeof *members, compare_members, NULL);
        rc = compute_check(0, err);
    }
    for (size_t i = 1; !rc && i < count; i++)
        if (compare_members(&members[i - 1], &members[i], NULL) == 0)
            rc = err_set(err, ERR_DUPLICATE_JSON_OBJECT_KEY_VALUE,
                         "duplicate JSON object key value: \"%.*s\"", err_shown(members[i].key.len),
                         (const char *)view_data(&members[i].key));
    buf_done(&list);
    arena_done(&keys);
    return rc;
}
