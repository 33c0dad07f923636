#include "planner/catalog/physical.h"

#include <string.h>

#include "base/encoding/key_bucket.h"
#include "base/encoding/row.h"
#include "planner/catalog/collation.h"
#include "planner/plan/plan_op.h"
#include "types/type/collator.h"
#include "types/type/type.h"
#include "types/type/type_module.h"

const struct cat_index *phys_primary(const struct cat_relation *r)
{
    return r->n_indexes && r->indexes[0].primary ? &r->indexes[0] : NULL;
}

int32_t phys_serial_key(const struct cat_relation *r)
{
    const struct cat_index *key = phys_primary(r);
    if (!key)
        return CATALOG_ROWID;

    const struct cat_column *c = key->n_keys == 1 ? cat_column_at(r, key->keys->attnum) : NULL;
    bool is_integer =
        c && (c->type_oid == TYPE_INT2 || c->type_oid == TYPE_INT4 || c->type_oid == TYPE_INT8);
    return is_integer && (c->sequence_oid || c->identity) && !key->keys->desc ? c->attnum : 0;
}

/* An index keeps the layout that it was built with. */
static bool has_births(const struct cat_relation *r, const struct cat_index *index)
{
    if (!r->has_stamps || index->form != INDEX_ORDERED)
        return false;
    if (!index->schema)
        return !phys_serial_key(r);
    return index->schema->columns[index->schema->n_columns - 1].id == CATALOG_BIRTH;
}

static struct phys_part make_part(const struct cat_key_part *k, const struct cat_column *c,
                                  uint32_t at)
{
    struct phys_part p = {
        .attnum = k->attnum, .expr = at, .desc = k->desc, .nulls_first = k->nulls_first};
    p.type = c ? c->type_oid : k->type_oid;
    p.typmod = c ? c->typmod : k->typmod;
    p.collation = collation_of_sort_keys(k);
    p.sort_version = k->sort_version;
    struct type_storage s = type_storage(p.type, p.typmod);
    p.opaque = s.key_form == TYPE_KEY_OPAQUE || p.collation;
    p.kind = p.opaque ? PHYS_BYTES : s.kind;
    p.dec_scale = p.opaque ? -1 : s.dec_scale;
    p.column_id = p.opaque    ? CATALOG_OPAQUE + at
                  : k->attnum ? (uint32_t)k->attnum
                              : CATALOG_EXPR + at;
    return p;
}

/* The key parts that a form of index has instead of the index's own keys. */
static const struct layout {
    uint32_t part_count, part_types[3];
    bool has_table_key; /* The table's key follows these parts. */
    bool has_payload;   /* There is one value column of bytes. */
    uint16_t hashed_part; /* If not 0, only the part with this number, from 1, is hashed. */
} layouts[] = {
    [INDEX_ORDERED] = {.has_table_key = true},
    [INDEX_INVERTED] = {1, {TYPE_BYTEA}, .has_table_key = true},
    [INDEX_EMPTY] = {1, {TYPE_BYTEA}, .has_table_key = true},
    [INDEX_VECTOR] = {3, {TYPE_INT2, TYPE_INT4, TYPE_BYTEA}, .has_payload = true, .hashed_part = 2},
};

/* A damaged descriptor can have any form. */
static const struct layout *layout_of(const struct cat_index *x)
{
    return &layouts[x && !x->primary && x->form < sizeof layouts / sizeof *layouts ? x->form : 0];
}

static uint32_t own_parts(const struct cat_relation *r, const struct cat_index *x,
                          struct phys_part *parts)
{
    const struct layout *layout = layout_of(x);
    for (uint32_t i = 0; i < layout->part_count; i++)
        parts[i] = make_part(
            &(struct cat_key_part){.type_oid = layout->part_types[i], .typmod = -1}, NULL, i);
    if (layout->part_count)
        return layout->part_count;
    for (uint32_t i = 0; i < x->n_keys; i++)
        parts[i] = make_part(&x->keys[i],
                             x->keys[i].attnum ? cat_column_at(r, x->keys[i].attnum) : NULL, i);
    return x->n_keys;
}

static struct phys_part rowid_part(void)
{
    return (struct phys_part){.attnum = CATALOG_ROWID,
                              .type = TYPE_INT8,
                              .typmod = -1,
                              .column_id = CATALOG_ROWID,
                              .kind = PHYS_INT64,
                              .dec_scale = -1};
}

static uint32_t table_parts(const struct cat_relation *r, struct phys_part *parts)
{
    const struct cat_index *pk = phys_primary(r);
    if (pk)
        return own_parts(r, pk, parts);
    parts[0] = rowid_part();
    return 1;
}

/* Do these tell apart all values that `part` does? */
static bool has_part(const struct phys_part *parts, uint32_t n, const struct phys_part *part)
{
    for (uint32_t i = 0; i < n; i++)
        if (parts[i].attnum == part->attnum && part->attnum != 0 &&
            (!parts[i].collation || parts[i].collation == part->collation))
            return true;
    return false;
}

uint32_t phys_key(const struct cat_relation *r, const struct cat_index *index, struct arena *arena,
                  struct phys_part **out)
{
    const struct cat_index *pk = phys_primary(r);
    uint32_t most =
        layout_of(index)->part_count + (index ? index->n_keys : 0) + (pk ? pk->n_keys : 1);
    struct phys_part *parts = *out = arena_array(arena, struct phys_part, most);
    if (!index || index->primary)
        return table_parts(r, parts);
    uint32_t own = own_parts(r, index, parts), n = own;
    struct phys_part *rest = arena_array(arena, struct phys_part, pk ? pk->n_keys : 1);
    uint32_t n_rest = layout_of(index)->has_table_key ? table_parts(r, rest) : 0;
    for (uint32_t i = 0; i < n_rest; i++) {
        if (has_part(parts, own, &rest[i]))
            continue;
        struct phys_part p = rest[i];
        p.desc = p.nulls_first = false;
        if (index->unique) {
            p.tie = true;
            p.column_id = CATALOG_TIE + i;
        } else if (p.opaque) {
            p.column_id = CATALOG_OPAQUE + n;
        }
        parts[n++] = p;
    }
    return n;
}

uint32_t phys_unique_parts(const struct cat_relation *r, const struct cat_index *index)
{
    return index ? index->n_keys : 1;
}

struct columns {
    struct kv_column *items;
    uint32_t n;
};

static void add_column(struct columns *c, uint32_t id, uint8_t kind, int16_t dec_scale)
{
    for (uint32_t i = 0; i < c->n; i++)
        if (c->items[i].id == id)
            return;
    c->items[c->n++] = (struct kv_column){.id = id,
                                          .kind = kind,
                                          .dec_scale = dec_scale,
                                          .absent = {.kind = kind, .null = true, .dec_scale = -1}};
}

static void add_attribute(struct columns *out, const struct cat_relation *r, int32_t attnum,
                          bool with_absent)
{
    if (attnum == CATALOG_ROWID) {
        add_column(out, CATALOG_ROWID, PHYS_INT64, -1);
        return;
    }
    const struct cat_column *c = cat_column_at(r, attnum);
    struct type_storage s = type_storage(c->type_oid, c->typmod);
    uint32_t before = out->n;
    add_column(out, (uint32_t)attnum, s.kind, s.dec_scale);
    if (with_absent && out->n > before && c->absent_len) {
        struct datum value;
        if (row_find(c->absent, c->absent_len, (uint32_t)attnum, &value) == 1)
            out->items[before].absent = value;
    }
}

/* A row from before its table had stamps is the oldest, and is frozen in PostgreSQL's terms. */
static void add_stamps(struct columns *out)
{
    enum { FROZEN_XID = 2 };
    add_column(out, CATALOG_BIRTH, PHYS_INT64, -1);
    out->items[out->n - 1].absent = datum_i64(0);
    add_column(out, CATALOG_WRITER, PHYS_INT64, -1);
    out->items[out->n - 1].absent = datum_i64(FROZEN_XID);
}

static uint16_t place_of(const struct columns *c, uint32_t id)
{
    uint16_t at = 0;
    while (c->items[at].id != id)
        at++;
    return at;
}

/* Chooses the key part that determines the shard (resharding.md, H2). */
static void choose_hash(const struct cat_relation *r, const struct phys_part *parts, bool is_table,
                        struct kv_schema *s)
{
    s->n_hash_parts = s->n_shards > 1 ? 1 : 0;
    if (s->n_shards == 1 || !r->distribution_column)
        return;
    /* Hashing a later part sends lookups to all shards, which only the owner may choose (H4). */
    uint16_t candidate_count = r->distribution_inferred && !is_table ? 1 : s->n_key;
    for (uint16_t i = 0; i < candidate_count; i++) {
        bool is_row_id = parts[i].attnum == CATALOG_ROWID;
        bool has_text =
            parts[i].collation == COLLATION_DATABASE && collator_is_string(parts[i].type);
        if (parts[i].tie || (parts[i].collation && !has_text) ||
            (!is_row_id && parts[i].attnum != r->distribution_column))
            continue;
        s->n_hash_parts = i + 1;
        s->hash_method = is_row_id ? KEY_HASH_ROW_ID : KEY_HASH_VALUE;
        if (has_text)
            s->hash_method = KEY_HASH_SORTED_TEXT;
        return;
    }
}

struct phys_part phys_distribution_part(const struct cat_relation *r)
{
    return make_part(&(struct cat_key_part){.attnum = r->distribution_column},
                     cat_column_at(r, r->distribution_column), 0);
}

struct kv_schema *phys_schema(const struct cat_relation *r, const struct cat_index *index,
                              storage_id id, storage_id home, uint32_t version, uint16_t n_shards,
                              struct arena *arena)
{
    struct phys_part *parts;
    bool table = !index || index->primary;
    bool ordered = !table && index->form == INDEX_ORDERED;
    uint32_t n_parts = phys_key(r, index, arena, &parts);
    struct columns c = {
        arena_array(arena, struct kv_column,
                    r->n_columns + n_parts * 2 + 8 + (index ? index->n_include : 0)),
        0};
    for (uint32_t i = 0; i < n_parts; i++)
        add_column(&c, parts[i].column_id, parts[i].kind, parts[i].dec_scale);
    for (uint32_t i = 0; table && i < r->n_columns; i++)
        if (!r->columns[i].dropped)
            add_attribute(&c, r, r->columns[i].attnum, true);
    if (table && r->has_stamps)
        add_stamps(&c);
    for (uint32_t i = 0; ordered && i < n_parts; i++)
        if (parts[i].attnum && (parts[i].opaque || parts[i].tie))
            add_attribute(&c, r, parts[i].attnum, false);
    for (uint32_t i = 0; ordered && i < index->n_include; i++)
        add_attribute(&c, r, index->include[i], false);
    if (ordered && has_births(r, index))
        add_column(&c, CATALOG_BIRTH, PHYS_INT64, -1);
    if (layout_of(index)->has_payload)
        add_column(&c, CATALOG_EXPR + n_parts, PHYS_BYTES, -1);
    struct kv_schema *s = arena_new(arena, struct kv_schema);
    s->id = id;
    s->home = home;
    s->version = version;
    s->n_columns = (uint16_t)c.n;
    s->columns = c.items;
    s->n_key = (uint16_t)n_parts;
    s->key = arena_array(arena, struct kv_key_part, n_parts);
    for (uint32_t i = 0; i < n_parts; i++)
        s->key[i] = (struct kv_key_part){.column = place_of(&c, parts[i].column_id),
                                         .desc = parts[i].desc,
                                         .nulls_first = parts[i].nulls_first};
    s->n_shards = n_shards ? n_shards : 1;
    choose_hash(r, parts, table, s);
    if (s->n_shards > 1 && layout_of(index)->hashed_part) {
        s->n_hash_parts = layout_of(index)->hashed_part;
        s->hash_method = KEY_HASH_VALUE;
    }
    return s;
}

bool phys_column(const struct cat_relation *r, const struct cat_index *index, int32_t attnum,
                 uint32_t *column_id)
{
    *column_id = (uint32_t)attnum;
    if (!index || index->primary)
        return true;
    if (attnum == CATALOG_BIRTH)
        return has_births(r, index);
    for (uint32_t i = 0; i < index->n_keys; i++)
        if (index->keys[i].attnum == attnum)
            return true;
    for (uint32_t i = 0; i < index->n_include; i++)
        if (index->include[i] == attnum)
            return true;
    const struct cat_index *pk = phys_primary(r);
    if (!pk)
        return attnum == CATALOG_ROWID;
    for (uint32_t i = 0; i < pk->n_keys; i++)
        if (pk->keys[i].attnum == attnum)
            return true;
    return false;
}

struct plan_key_part *phys_describe_part(const struct catalog_view *view,
                                         const struct phys_part *part, struct arena *arena,
                                         uint32_t *size_bytes)
{
    struct collator_stamp stamp = {.version = (uint32_t)part->sort_version,
                                   .hash = (uint32_t)(part->sort_version >> 32)};
    const char *rules =
        part->collation ? collation_key_rules(view, part->collation, part->type, arena) : NULL;
    size_t tail_bytes = rules ? sizeof stamp + strlen(rules) + 1 : 0;
    *size_bytes = (uint32_t)(sizeof(struct plan_key_part) + tail_bytes);

    struct plan_key_part *out = memset(arena_alloc(arena, *size_bytes), 0, *size_bytes);
    *out = (struct plan_key_part){.type_oid = part->type,
                                  .typmod = part->typmod,
                                  .collation = part->collation,
                                  .kind = part->kind,
                                  .dec_scale = part->dec_scale,
                                  .opaque = part->opaque,
                                  .desc = part->desc,
                                  .nulls_first = part->nulls_first};
    if (rules)
        memcpy(mempcpy(out + 1, &stamp, sizeof stamp), rules, tail_bytes - sizeof stamp);
    return out;
}
