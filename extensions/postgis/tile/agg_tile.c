/* agg_tile.c: the aggregate ST_AsMVT(row, name, extent, geometry column, ID column).
 *
 * The state is a list of entries, each of which is a Protocol Buffers field of bytes:
 *
 *     state   := NAME EXTENT KEY... feature...      with the keys of the columns
 *     feature := [ID] (KEY [VALUE])... SHAPE
 *
 * ID, EXTENT and SHAPE hold finished fields. No entry refers to another, so states are merged by
 * concatenation, and the first name and extent count. The final function numbers the distinct keys
 * and values. Features keep the order of the rows, which is the order in which they are drawn.
 */
#include <stdio.h>

#include "base/hash.h"
#include "extensions/postgis/tile/tile.h"
#include "types/func/aggregate/agg_int.h"
#include "types/type/record.h"
#include "types/type/type_module.h"
#include "types/type/user_type.h"

AGG_FAMILY(st_asmvt)
AGG_FINAL(st_asmvt)
static_assert(sizeof(struct agg_state_collect) <= 24, "extension.def states the size");

enum { ARG_ROW, ARG_NAME, ARG_EXTENT, ARG_GEOMETRY, ARG_ID, ARG_COUNT };
enum { ENTRY_NAME = 1, ENTRY_EXTENT, ENTRY_KEY, ENTRY_VALUE, ENTRY_ID, ENTRY_SHAPE };

struct step {
    const struct agg_call *call;
    struct agg_state_collect *state;
    struct datum args[ARG_COUNT]; /* Omitted ones are NULL. */
    struct record_field geometry, id;
    int geometry_position, id_position; /* They are -1 if there is no such column. */
    struct buf entries, content;
    struct arena scratch;
};

static bool has_name(const struct record_field *f, int position, const struct datum *name)
{
    char unnamed[16];
    size_t len =
        f->name_len ? f->name_len : (size_t)snprintf(unnamed, sizeof unnamed, "f%d", position + 1);
    return !name->null && name->u.bytes.len == len &&
           !memcmp(view_data(&name->u.bytes), f->name_len ? f->name : unnamed, len);
}

static int find_columns(struct step *s, struct record row, struct err *err)
{
    const struct datum *geometry = &s->args[ARG_GEOMETRY], *id = &s->args[ARG_ID];
    struct record_field f;
    s->geometry_position = s->id_position = -1;
    for (int i = 0; record_next(&row, &f); i++) {
        if (s->geometry_position < 0 && f.type == TYPE_GEOMETRY &&
            (geometry->null || has_name(&f, i, geometry))) {
            s->geometry = f;
            s->geometry_position = i;
        } else if (s->id_position < 0 && tile_is_integer(f.type) && has_name(&f, i, id)) {
            s->id = f;
            s->id_position = i;
        }
    }
    if (s->geometry_position < 0)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsMVT: no geometry column found");
    if (s->id_position < 0 && !id->null)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "ST_AsMVT: Could not find column '%.*s' of integer type",
                       err_shown(id->u.bytes.len), (const char *)view_data(&id->u.bytes));
    return 0;
}

/* Moves `content` into an entry. */
static void end_entry(struct step *s, uint32_t entry)
{
    tile_put_bytes(&s->entries, entry, s->content.data, s->content.len);
    buf_reset(&s->content);
}

static void put_key(struct step *s, const struct record_field *f, int position)
{
    if (f->name_len)
        buf_put(&s->content, f->name, f->name_len);
    else
        buf_printf(&s->content, "f%d", position + 1);
    end_entry(s, ENTRY_KEY);
}

static int put_layer(struct step *s, struct record row, struct err *err)
{
    const struct datum *name = &s->args[ARG_NAME], *extent = &s->args[ARG_EXTENT];
    struct record_field f;
    if (!extent->null && extent->u.i32 <= 0)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsMVT: the extent must be greater than 0");
    if (name->null)
        buf_put_text(&s->content, "default");
    else
        buf_put(&s->content, view_data(&name->u.bytes), name->u.bytes.len);
    end_entry(s, ENTRY_NAME);
    tile_put_number(&s->content, LAYER_EXTENT,
                    extent->null ? TILE_EXTENT_DEFAULT : (uint64_t)extent->u.i32);
    end_entry(s, ENTRY_EXTENT);
    for (int i = 0; record_next(&row, &f); i++)
        if (i != s->geometry_position && i != s->id_position && f.type != TYPE_JSONB)
            put_key(s, &f, i);
    return 0;
}

/* The scalar members of an object become properties. */
static void put_members(struct step *s, struct jsonb object)
{
    uint32_t count = jsonb_kind(object) == JSON_OBJECT ? jsonb_count(object) : 0;
    for (uint32_t i = 0; i < count; i++) {
        struct jsonb key = jsonb_key(object, i), value = jsonb_item(object, i);
        compute_tick(1);
        tile_put_bytes(&s->entries, ENTRY_KEY, key.at, key.len);
        if (jsonb_is_scalar(value) && jsonb_kind(value) != JSON_NULL) {
            tile_put_json_value(&value, &s->scratch, &s->content);
            end_entry(s, ENTRY_VALUE);
        }
    }
}

static int put_feature(struct step *s, struct record row, const struct geom *g, struct err *err)
{
    struct record_field f;
    if (s->id_position >= 0 && !s->id.value.null && tile_integer(s->id.type, &s->id.value) >= 0) {
        tile_put_number(&s->content, FEATURE_ID, (uint64_t)tile_integer(s->id.type, &s->id.value));
        end_entry(s, ENTRY_ID);
    }
    for (int i = 0; record_next(&row, &f); i++) {
        if (i == s->geometry_position || i == s->id_position || f.value.null)
            continue;
        if (f.type == TYPE_JSONB) {
            put_members(s, jsonb_of(&f.value.u.bytes));
            continue;
        }
        put_key(s, &f, i);
        if (tile_put_value(s->call->env, f.type, &f.value, &s->content, err))
            return err->code;
        end_entry(s, ENTRY_VALUE);
    }
    if (tile_put_geometry(g, &s->content, err))
        return err->code;
    end_entry(s, ENTRY_SHAPE);
    return 0;
}

static int add_row(struct step *s, struct err *err)
{
    struct record row;
    struct geom g;
    if (s->args[ARG_ROW].null)
        return 0;
    if (bug_if(!record_open(&s->args[ARG_ROW].u.bytes, &row), err) || find_columns(s, row, err))
        return err->code;
    if (s->geometry.value.null && s->state->len)
        return 0;

    buf_reset(&s->entries);
    arena_reset(&s->scratch);
    if (!s->state->len && put_layer(s, row, err))
        return err->code;
    if (!s->geometry.value.null && (geom_load(&s->geometry.value.u.bytes, &s->scratch, &g, err) ||
                                    (!geom_is_empty(&g) && put_feature(s, row, &g, err))))
        return err->code;
    return agg_collect_append(s->call, s->state, s->entries.data, s->entries.len, err);
}

void agg_init_st_asmvt(const struct agg_call *call, void *state)
{
    agg_init_collect(call, state);
}

int agg_step_st_asmvt(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                      uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    if (!type_is_record(call->arg_types[0]))
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsMVT: the first argument must be a row");
    struct step s = {call, .entries = compute_buf(), .content = compute_buf()};
    int rc = 0;
    arena_init(&s.scratch, call->arena->account);
    for (uint32_t k = call->n_args; k < ARG_COUNT; k++)
        s.args[k] = datum_null(PHYS_BYTES);
    for (uint32_t i = 0; !rc && i < n; i++) {
        s.state = one ? one : agg_state(states, at, i);
        for (uint32_t k = 0; k < call->n_args; k++)
            if (!i || args[k].form != VEC_CONST)
                s.args[k] = vec_datum(&args[k], sel ? sel[i] : i);
        rc = add_row(&s, err);
    }
    arena_done(&s.scratch);
    buf_done(&s.entries);
    buf_done(&s.content);
    return rc;
}

void agg_serialise_st_asmvt(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_collect *entries = state;
    buf_put(out, entries->data, entries->len);
}

int agg_merge_st_asmvt(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                       struct err *err)
{
    return agg_collect_append(call, state, data, len, err);
}

/* ---- the final function ---- */

struct entry {
    const uint8_t *data; /* It points into the state, and is NULL in a free slot. */
    uint32_t len, index;
};

/* Numbers distinct entries with open addressing, and collects them as fields of the layer. */
struct dictionary {
    uint32_t field, count, capacity;
    struct entry *slots;
    struct agg_state_collect fields;
};

struct layer {
    struct agg_call call; /* Its arena is the scratch memory of one tile. */
    struct entry name, extent, key;
    struct dictionary keys, values;
    struct agg_state_collect features;
    struct buf feature, tags, field;
};

static struct entry *find_slot(const struct dictionary *d, struct entry e)
{
    for (uint64_t i = hash_bytes(e.data, e.len, 0);; i++) {
        struct entry *slot = &d->slots[i & (d->capacity - 1)];
        compute_tick(COMPUTE_BYTES(e.len));
        if (!slot->data || (slot->len == e.len && !memcmp(slot->data, e.data, e.len)))
            return slot;
    }
}

static int append_field(struct layer *l, struct agg_state_collect *to, uint32_t field,
                        const uint8_t *data, size_t len, struct err *err)
{
    buf_reset(&l->field);
    tile_put_bytes(&l->field, field, data, len);
    return agg_collect_append(&l->call, to, l->field.data, l->field.len, err);
}

/* Sets the entry's index. */
static int intern(struct layer *l, struct dictionary *d, struct entry *e, struct err *err)
{
    enum { CAPACITY_MIN = 16 };
    if (d->count >= d->capacity / 2) {
        struct dictionary old = *d;
        d->capacity = old.capacity ? 2 * old.capacity : CAPACITY_MIN;
        d->slots = form_zeros(l->call.arena, d->capacity * sizeof *d->slots, err);
        if (!d->slots)
            return err->code;
        for (uint32_t i = 0; i < old.capacity; i++)
            if (old.slots[i].data)
                *find_slot(d, old.slots[i]) = old.slots[i];
    }
    struct entry *slot = find_slot(d, *e);
    bool is_new = !slot->data;
    if (is_new)
        *slot = (struct entry){e->data, e->len, d->count++};
    e->index = slot->index;
    return is_new ? append_field(l, &d->fields, d->field, e->data, e->len, err)
                  : compute_check(1, err);
}

static int read_entry(struct layer *l, uint64_t kind, struct entry e, struct err *err)
{
    if (kind == ENTRY_NAME && !l->name.data) {
        l->name = e;
    } else if (kind == ENTRY_EXTENT && !l->extent.data) {
        l->extent = e;
    } else if (kind == ENTRY_KEY) {
        l->key = e;
        return intern(l, &l->keys, &l->key, err);
    } else if (kind == ENTRY_VALUE) {
        if (intern(l, &l->values, &e, err))
            return err->code;
        buf_put_varint(&l->tags, l->key.index);
        buf_put_varint(&l->tags, e.index);
    } else if (kind == ENTRY_ID) {
        buf_put(&l->feature, e.data, e.len);
    } else if (kind == ENTRY_SHAPE) {
        if (l->tags.len)
            tile_put_bytes(&l->feature, FEATURE_TAGS, l->tags.data, l->tags.len);
        buf_put(&l->feature, e.data, e.len);
        if (append_field(l, &l->features, LAYER_FEATURE, l->feature.data, l->feature.len, err))
            return err->code;
        buf_reset(&l->feature);
        buf_reset(&l->tags);
    }
    return 0;
}

/* Writes the layer as a tile in the arena. */
static int write_tile(struct layer *l, struct arena *arena, struct bytes_view *out, struct err *err)
{
    struct buf *head = &l->tags, *name = &l->feature, *tail = &l->field;
    buf_reset(head);
    buf_reset(name);
    buf_reset(tail);
    tile_put_bytes(name, LAYER_NAME, l->name.data, l->name.len);
    buf_put(tail, l->extent.data, l->extent.len);
    tile_put_number(tail, LAYER_VERSION, TILE_VERSION);
    size_t len =
        name->len + l->features.len + l->keys.fields.len + l->values.fields.len + tail->len;
    tile_put_tag(head, TILE_LAYER, WIRE_BYTES);
    buf_put_varint(head, len);
    const struct entry pieces[] = {{head->data, (uint32_t)head->len},
                                   {name->data, (uint32_t)name->len},
                                   {l->features.data, l->features.len},
                                   {l->keys.fields.data, l->keys.fields.len},
                                   {l->values.fields.data, l->values.fields.len},
                                   {tail->data, (uint32_t)tail->len}};
    uint8_t *tile = form_zeros(arena, head->len + len, err);
    if (!tile)
        return err->code;
    for (size_t i = 0, at = 0; i < sizeof pieces / sizeof *pieces; at += pieces[i++].len)
        if (pieces[i].len)
            compute_copy(tile + at, pieces[i].data, pieces[i].len);
    *out = view_of(tile, (uint32_t)(head->len + len));
    return 0;
}

static int finish_layer(struct layer *l, const struct agg_state_collect *state, struct arena *arena,
                        struct bytes_view *out, struct err *err)
{
    struct buf_reader r = buf_reader_of(state->data, state->len);
    while (buf_reader_left(&r)) {
        uint64_t tag = buf_take_varint(&r), len = buf_take_varint(&r);
        if (r.bad || len > buf_reader_left(&r))
            return err_set(err, ERR_DATA_CORRUPTED, "malformed aggregate state");
        if (read_entry(l, tag >> 3, (struct entry){r.at, (uint32_t)len}, err))
            return err->code;
        r.at += len;
    }
    return l->features.len ? write_tile(l, arena, out, err) : 0;
}

int agg_final_st_asmvt(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                       struct vec *out, struct arena *arena, struct err *err)
{
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, call->arena->account);
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; !rc && i < n; i++) {
        struct layer l = {*call, .keys = {LAYER_KEY}, .values = {LAYER_VALUE},
                          .feature = compute_buf(), .field = compute_buf()};
        struct bytes_view *tile = (struct bytes_view *)out->data + i;
        l.call.arena = &scratch;
        *tile = view_of("", 0);
        rc = finish_layer(&l, agg_state(states, at, i), arena, tile, err);
        buf_done(&l.feature);
        buf_done(&l.tags);
        buf_done(&l.field);
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc;
}
