/* change.c: encodes and decodes the records of a change set.
 *
 * Byte 0 is the kind, which also serves as the version: a new layout gets a new kind. The fields
 * follow from byte 1. Numbers are varints, texts end with a zero byte, and bytes follow a length.
 *
 *     relation     count, tables, count, publications
 *     table        OID, schema, name, identity (1), partitioned (1), depth, count, columns
 *     column       name, flags (1), type, typmod + 1, [attnum, position], [declared type, 4 names]
 *     publication  name, actions (1), table, filter, one byte for each column
 *     insert, update, delete   table OID, split (1), filter bytes, old row, new row
 *     row          0 if absent; otherwise count + 1, values, name bytes
 *     value        physical kind (1; 0 is null), [scale], a zigzag integer, bytes or a fixed width
 *                  The kind 127 stands for an unchanged value, and nothing follows it.
 *     truncate     options (1), count, table OIDs
 *     message      transactional (1), prefix, content bytes
 *     origin       name, LSN
 *     begin        transaction ID, commit time (zigzag)
 */
#include "types/change/change.h"

#include "base/varint.h"

enum {
    COLUMN_IDENTITY = 1,
    COLUMN_PRIMARY = 2,
    COLUMN_NOT_NULL = 4,
    COLUMN_GENERATED = 8,
    COLUMN_VIRTUAL = 16,
    COLUMN_DISPLACED = 32, /* Its attnum and position do not follow from its index. */
    COLUMN_NAMED_TYPE = 64,
    VALUE_UNCHANGED = 127,
    VALUE_SCALED = 128,
};

/* ---- encoding ---- */

static void put_text(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text) + 1);
}

static void put_column(struct buf *out, const struct change_column *c, uint32_t index)
{
    bool is_displaced = c->attnum != index + 1 || c->position != index;
    put_text(out, c->name);
    buf_put_u8(out,
               (uint8_t)(c->is_identity * COLUMN_IDENTITY | c->is_primary * COLUMN_PRIMARY |
                         c->is_not_null * COLUMN_NOT_NULL | c->is_generated * COLUMN_GENERATED |
                         c->is_virtual * COLUMN_VIRTUAL | is_displaced * COLUMN_DISPLACED |
                         (c->type_name ? COLUMN_NAMED_TYPE : 0)));
    buf_put_varint(out, c->type);
    buf_put_varint(out, (uint32_t)c->typmod + 1);
    if (is_displaced) {
        buf_put_varint(out, c->attnum);
        buf_put_varint(out, c->position);
    }
    if (!c->type_name)
        return;
    buf_put_varint(out, c->declared_type);
    put_text(out, c->type_schema);
    put_text(out, c->type_name);
    put_text(out, c->base_schema);
    put_text(out, c->base_name);
}

static void put_relation(struct buf *out, const struct change_relation *relation)
{
    buf_put_varint(out, relation->table_count);
    for (uint32_t i = 0; i < relation->table_count; i++) {
        const struct change_table *table = &relation->tables[i];
        buf_put_varint(out, table->oid);
        put_text(out, table->schema);
        put_text(out, table->name);
        buf_put_u8(out, (uint8_t)table->identity);
        buf_put_u8(out, table->is_partitioned);
        buf_put_varint(out, table->depth);
        buf_put_varint(out, table->column_count);
        for (uint32_t c = 0; c < table->column_count; c++)
            put_column(out, &table->columns[c], c);
    }
    buf_put_varint(out, relation->publication_count);
    for (uint32_t i = 0; i < relation->publication_count; i++) {
        const struct change_publication *publication = &relation->publications[i];
        put_text(out, publication->name);
        buf_put_u8(out, publication->actions);
        buf_put_varint(out, publication->table);
        buf_put_varint(out, publication->filter);
        buf_put(out, publication->columns, relation->tables[publication->table].column_count);
    }
}

static void put_datum(struct buf *out, const struct datum *value)
{
    if (value->null) {
        buf_put_u8(out, 0);
        return;
    }
    buf_put_u8(out, value->kind | (value->dec_scale >= 0 ? VALUE_SCALED : 0));
    if (value->dec_scale >= 0)
        buf_put_varint(out, (uint64_t)value->dec_scale);
    if (value->kind == PHYS_BYTES)
        buf_put_sized(out, view_data(&value->u.bytes), value->u.bytes.len);
    else if (value->kind == PHYS_INT32)
        buf_put_svarint(out, value->u.i32);
    else if (value->kind == PHYS_INT64)
        buf_put_svarint(out, value->u.i64);
    else
        buf_put(out, &value->u, phys_width[value->kind]);
}

static void put_row(struct buf *out, const struct change_row *row)
{
    buf_put_varint(out, row ? row->count + 1 : 0);
    if (!row)
        return;
    for (uint32_t i = 0; i < row->count; i++) {
        if (change_is_unchanged(row, i))
            buf_put_u8(out, VALUE_UNCHANGED);
        else
            put_datum(out, &row->values[i]);
    }
    buf_put_sized(out, row->names, row->names_len);
}

void change_encode(const struct change *change, struct buf *out)
{
    buf_put_u8(out, (uint8_t)change->kind);
    switch (change->kind) {
    case CHANGE_RELATION:
        put_relation(out, &change->relation);
        break;
    case CHANGE_INSERT:
    case CHANGE_UPDATE:
    case CHANGE_DELETE:
        buf_put_varint(out, change->table_oid);
        buf_put_u8(out, change->is_split_update && change->kind != CHANGE_UPDATE);
        buf_put_sized(out, change->filters, change->filter_count);
        put_row(out, change->old_row);
        put_row(out, change->new_row);
        break;
    case CHANGE_TRUNCATE:
        buf_put_u8(out, change->truncate.options);
        buf_put_varint(out, change->truncate.count);
        for (uint32_t i = 0; i < change->truncate.count; i++)
            buf_put_varint(out, change->truncate.tables[i]);
        break;
    case CHANGE_MESSAGE:
        buf_put_u8(out, change->message.is_transactional);
        put_text(out, change->message.prefix);
        buf_put_sized(out, change->message.content, change->message.len);
        break;
    case CHANGE_ORIGIN:
        put_text(out, change->origin.name);
        buf_put_varint(out, change->origin.lsn);
        break;
    case CHANGE_BEGIN:
        buf_put_varint(out, change->begin.xid);
        buf_put_svarint(out, change->begin.commit_us);
        break;
    }
}

/* ---- decoding ---- */

static const char *take_text(struct buf_reader *in)
{
    const uint8_t *text = buf_take(in, strnlen((const char *)in->at, buf_reader_left(in)) + 1);
    return text ? (const char *)text : "";
}

static uint32_t take_number(struct buf_reader *in)
{
    return (uint32_t)varint_take(in);
}

/* Reads the number of items that follow, each of which takes at least one byte. */
static uint32_t take_count(struct buf_reader *in)
{
    uint32_t count = take_number(in);
    in->bad |= count > buf_reader_left(in);
    return in->bad ? 0 : count;
}

static void take_column(struct buf_reader *in, uint32_t index, struct change_column *c)
{
    c->name = take_text(in);
    uint8_t flags = buf_take_u8(in);
    c->is_identity = flags & COLUMN_IDENTITY;
    c->is_primary = flags & COLUMN_PRIMARY;
    c->is_not_null = flags & COLUMN_NOT_NULL;
    c->is_generated = flags & COLUMN_GENERATED;
    c->is_virtual = flags & COLUMN_VIRTUAL;
    c->declared_type = c->type = take_number(in);
    c->typmod = (int32_t)(take_number(in) - 1);
    c->attnum = flags & COLUMN_DISPLACED ? take_number(in) : index + 1;
    c->position = flags & COLUMN_DISPLACED ? take_number(in) : index;
    if (!(flags & COLUMN_NAMED_TYPE))
        return;
    c->declared_type = take_number(in);
    c->type_schema = take_text(in);
    c->type_name = take_text(in);
    c->base_schema = take_text(in);
    c->base_name = take_text(in);
}

static void take_relation(struct buf_reader *in, struct arena *arena, struct change_relation *out)
{
    out->table_count = take_count(in);
    in->bad |= !out->table_count;
    out->tables = arena_array(arena, struct change_table, out->table_count + 1);
    for (struct change_table *table = out->tables; table < out->tables + out->table_count;
         table++) {
        table->oid = take_number(in);
        table->schema = take_text(in);
        table->name = take_text(in);
        table->identity = (char)buf_take_u8(in);
        table->is_partitioned = buf_take_u8(in);
        table->depth = take_number(in);
        table->column_count = take_count(in);
        table->columns = arena_array(arena, struct change_column, table->column_count + 1);
        for (uint32_t c = 0; c < table->column_count; c++) {
            take_column(in, c, &table->columns[c]);
            in->bad |= table->columns[c].position >= out->tables[0].column_count;
        }
    }
    out->publication_count = take_count(in);
    out->publications = arena_array(arena, struct change_publication, out->publication_count + 1);
    for (uint32_t i = 0; i < out->publication_count; i++) {
        struct change_publication *publication = &out->publications[i];
        publication->name = take_text(in);
        publication->actions = buf_take_u8(in);
        publication->table = take_number(in);
        publication->filter = take_number(in);
        in->bad |= publication->table >= out->table_count;
        if (!in->bad)
            publication->columns = buf_take(in, out->tables[publication->table].column_count);
    }
}

static void take_datum(struct buf_reader *in, uint8_t head, struct datum *out)
{
    uint8_t kind = head & (VALUE_SCALED - 1);
    *out = (struct datum){.kind = kind, .null = !kind, .dec_scale = -1};
    in->bad |= kind >= PHYS_KIND_COUNT;
    if (!kind || in->bad)
        return;
    if (head & VALUE_SCALED)
        out->dec_scale = (int16_t)(take_number(in) & INT16_MAX);
    if (kind == PHYS_BOOL) {
        out->u.b = buf_take_u8(in);
    } else if (kind == PHYS_INT32) {
        out->u.i32 = (int32_t)unzigzag(varint_take(in));
    } else if (kind == PHYS_INT64) {
        out->u.i64 = unzigzag(varint_take(in));
    } else {
        uint32_t len = kind == PHYS_BYTES ? take_count(in) : phys_width[kind];
        const uint8_t *data = buf_take(in, len);
        if (data && kind == PHYS_BYTES)
            out->u.bytes = view_of(data, len);
        else if (data)
            memcpy(&out->u, data, len);
    }
}

static struct change_row *take_row(struct buf_reader *in, struct arena *arena)
{
    uint32_t count = take_count(in);
    if (!count)
        return NULL;
    struct change_row *row = arena_new(arena, struct change_row);
    row->count = count - 1;
    row->values = arena_array(arena, struct datum, count);
    row->unchanged = arena_array(arena, bool, count);
    for (uint32_t i = 0; i < row->count; i++) {
        uint8_t head = buf_take_u8(in);
        row->unchanged[i] = head == VALUE_UNCHANGED;
        take_datum(in, row->unchanged[i] ? 0 : head, &row->values[i]);
    }
    row->names = buf_take_sized(in, &row->names_len);
    return row;
}

static int report_corruption(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "the change journal has an invalid record");
}

int change_decode(const uint8_t *data, size_t len, struct arena *arena, struct change *out,
                  struct err *err)
{
    struct buf_reader in = buf_reader_of(data, len);
    struct change change = {.kind = (enum change_kind)buf_take_u8(&in)};
    switch (change.kind) {
    case CHANGE_RELATION:
        take_relation(&in, arena, &change.relation);
        change.table_oid = change.relation.tables[0].oid;
        break;
    case CHANGE_INSERT:
    case CHANGE_UPDATE:
    case CHANGE_DELETE:
        change.table_oid = take_number(&in);
        change.is_split_update = buf_take_u8(&in);
        change.filter_count = take_count(&in);
        change.filters = buf_take(&in, change.filter_count);
        change.old_row = take_row(&in, arena);
        change.new_row = take_row(&in, arena);
        in.bad |= !change.new_row != (change.kind == CHANGE_DELETE);
        break;
    case CHANGE_TRUNCATE:
        change.truncate.options = buf_take_u8(&in);
        change.truncate.count = take_count(&in);
        change.truncate.tables = arena_array(arena, uint32_t, change.truncate.count + 1);
        for (uint32_t i = 0; i < change.truncate.count; i++)
            change.truncate.tables[i] = take_number(&in);
        break;
    case CHANGE_MESSAGE:
        change.message.is_transactional = buf_take_u8(&in);
        change.message.prefix = take_text(&in);
        change.message.content = buf_take_sized(&in, &change.message.len);
        break;
    case CHANGE_ORIGIN:
        change.origin.name = take_text(&in);
        change.origin.lsn = buf_take_varint(&in);
        break;
    case CHANGE_BEGIN:
        change.begin.xid = take_number(&in);
        change.begin.commit_us = unzigzag(buf_take_varint(&in));
        break;
    default:
        in.bad = true;
    }
    if (in.bad || buf_reader_left(&in))
        return report_corruption(err);
    *out = change;
    return 0;
}

int change_check(const struct change *change, const struct change_relation *relation,
                 struct err *err)
{
    uint32_t width = relation->tables[0].column_count;
    bool fits = (!change->old_row || change->old_row->count == width) &&
                (!change->new_row || change->new_row->count == width);
    for (uint32_t i = 0; i < relation->publication_count; i++)
        fits &= relation->publications[i].filter <= change->filter_count;
    return fits ? 0 : report_corruption(err);
}
