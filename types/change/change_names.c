/* change_names.c: records and replays the answers of the catalog.
 *
 * An answer has a type and a key, as varints, and then a length and bytes. For an enum, the key is
 * the place of a label. For a reg* type, it is an OID. For a composite type, it is 0, and the bytes
 * are the type and the domain of each field, as varints.
 */
#include "types/change/change_names.h"

#include "base/varint.h"
#include "types/type/user_type.h"

enum { SEARCHED_BYTES_MAX = 512 };

/* Advances `in` past the answer to a question, and returns false if there is none. */
static bool find_answer(struct buf_reader *in, uint32_t type, uint64_t key, struct buf_reader *out)
{
    while (buf_reader_left(in)) {
        uint64_t its_type = varint_take(in), its_key = varint_take(in);
        size_t len;
        const uint8_t *data = varint_take_sized(in, &len);
        if (data && its_type == type && its_key == key) {
            *out = buf_reader_of(data, len);
            return true;
        }
    }
    return false;
}

/* Without a list of labels, enum_out asks for each label that it needs. */
static const struct user_labels *withhold_labels(void *ctx, uint32_t type, bool committed)
{
    return NULL;
}

/* ---- recording ---- */

struct recorder {
    const struct type_env *env;
    struct buf *names;
};

/* Only the first answers are searched for a duplicate, which keeps the cost linear. */
static void add_answer(struct recorder *r, uint32_t type, uint64_t key, const struct buf *text,
                       size_t start)
{
    if (r->names->len) {
        size_t len = r->names->len < SEARCHED_BYTES_MAX ? r->names->len : SEARCHED_BYTES_MAX;
        struct buf_reader first = buf_reader_of(r->names->data, len), found;
        if (find_answer(&first, type, key, &found))
            return;
    }
    buf_put_varint(r->names, type);
    buf_put_varint(r->names, key);
    buf_put_sized(r->names, text->len ? text->data + start : NULL, text->len - start);
}

static bool record_name(void *ctx, uint32_t reg, uint32_t oid, struct buf *out)
{
    struct recorder *r = ctx;
    size_t start = out->len;
    bool exists = r->env->names->name_of(r->env->names_ctx, reg | REG_QUALIFIED, oid, out);
    add_answer(r, reg, oid, out, start);
    return exists;
}

static bool record_label(void *ctx, uint32_t type, int64_t place, struct buf *out)
{
    struct recorder *r = ctx;
    struct err missing = {0};
    size_t start = out->len;
    if (enum_out(r->env, type, place, out, &missing))
        return false;
    add_answer(r, type, (uint64_t)place, out, start);
    return true;
}

static uint32_t record_fields(void *ctx, uint32_t type, struct arena *arena,
                              struct user_field **out)
{
    struct recorder *r = ctx;
    struct buf list = {0};
    uint32_t count = r->env->names->user->fields_of(r->env->names_ctx, type, arena, out);
    for (uint32_t i = 0; i < count; i++) {
        buf_put_varint(&list, (*out)[i].type);
        buf_put_varint(&list, (*out)[i].domain);
    }
    add_answer(r, type, 0, &list, 0);
    buf_done(&list);
    return count;
}

bool change_names_are_needed(uint32_t type)
{
    if (type_is_user(type))
        return true;
    const struct type_info *info = type_info(type);
    return info && strncmp(info->name + (info->name[0] == '_'), "reg", strlen("reg")) == 0;
}

int change_names_add(const struct type_env *env, uint32_t type, const struct datum *value,
                     struct buf *names, struct err *err)
{
    static const struct user_type_names user = {
        .labels_of = withhold_labels, .put_late_label = record_label, .fields_of = record_fields};
    static const struct type_names callbacks = {.name_of = record_name, .user = &user};
    const struct user_type_names *catalog;
    struct recorder recorder = {.env = env, .names = names};
    struct type_env recording = {.names = &callbacks, .names_ctx = &recorder};
    struct buf scratch = {0};
    if (user_type_names(env, &catalog, err))
        return err->code;
    int rc = type_out(&recording, type, value, &scratch, err);
    buf_reset(&scratch);
    /* If a field has no binary form, only a reader that asks for it gets the error. */
    struct err unsendable = {0};
    if (!rc && (type & USER_TYPE_ROW))
        (void)!type_send(&recording, type, value, &scratch, &unsendable);
    buf_done(&scratch);
    return rc;
}

/* ---- replaying ---- */

struct player {
    struct buf_reader all;
    struct buf_reader rest; /* Questions mostly come in the order in which they were recorded. */
};

static bool look_up(struct player *p, uint32_t type, uint64_t key, struct buf_reader *out)
{
    struct buf_reader first = p->all;
    if (buf_reader_left(&first) > SEARCHED_BYTES_MAX)
        first.end = first.at + SEARCHED_BYTES_MAX;
    if (find_answer(&first, type, key, out) || find_answer(&p->rest, type, key, out))
        return true;
    p->rest = p->all;
    return find_answer(&p->rest, type, key, out);
}

static bool replay_label(void *ctx, uint32_t type, int64_t place, struct buf *out)
{
    struct buf_reader answer;
    if (!look_up(ctx, type, (uint64_t)place, &answer))
        return false;
    buf_put(out, answer.at, buf_reader_left(&answer));
    return true;
}

static bool replay_name(void *ctx, uint32_t reg, uint32_t oid, struct buf *out)
{
    size_t start = out->len;
    return replay_label(ctx, reg, oid, out) && out->len > start;
}

static uint32_t replay_fields(void *ctx, uint32_t type, struct arena *arena,
                              struct user_field **out)
{
    struct buf_reader answer;
    uint32_t count = 0;
    if (!look_up(ctx, type, 0, &answer))
        return 0;
    *out = arena_array(arena, struct user_field, buf_reader_left(&answer) + 1);
    for (; buf_reader_left(&answer); count++) {
        (*out)[count].type = (uint32_t)varint_take(&answer);
        (*out)[count].domain = (uint32_t)varint_take(&answer);
    }
    return count;
}

int change_put_value(const struct type_env *env, const struct change_row *row,
                     const struct change_column *column, bool is_binary, struct buf *out,
                     struct err *err)
{
    enum { ARRAY_ITEM_TYPE_AT = 8 };
    static const struct user_type_names user = {
        .labels_of = withhold_labels, .put_late_label = replay_label, .fields_of = replay_fields};
    static const struct type_names callbacks = {.name_of = replay_name, .user = &user};
    struct buf_reader names = buf_reader_of(row->names, row->names_len);
    struct player player = {names, names};
    struct type_env replaying = *env;
    const struct datum *value = &row->values[column->position];
    size_t start = out->len;
    replaying.names = &callbacks;
    replaying.names_ctx = &player;
    if (!is_binary)
        return type_out(&replaying, column->type, value, out, err);
    if (type_send(&replaying, column->type, value, out, err))
        return err->code;
    if (column->declared_type != column->type && (column->declared_type & USER_TYPE_ARRAY))
        store_be32(out->data + start + ARRAY_ITEM_TYPE_AT, user_type_object(column->declared_type));
    return 0;
}
