/* restore_layout.c: stores the OIDs and the staged tables of a restore in its job. */
#include "server/backup/restore/restore_layout.h"

#include "planner/catalog/codec/catalog_renumber.h"
#include "storage/kv_schema.h"

enum { FORMAT = 1, PIECE_BYTES = 256 * 1024 };

struct staged {
    struct kv_schema *schema;
    uint8_t *sort_versions;
    size_t sort_versions_len;
};

void restore_layout_init(struct restore_layout *layout, struct mem_account *account)
{
    *layout = (struct restore_layout){0};
    arena_init(&layout->arena, account);
    intmap_init(&layout->numbers);
    intmap_init(&layout->storages);
}

void restore_layout_done(struct restore_layout *layout)
{
    intmap_done(&layout->numbers);
    intmap_done(&layout->storages);
    arena_done(&layout->arena);
}

void restore_layout_add(struct restore_layout *layout, storage_id saved_id,
                        const struct kv_schema *schema, const struct cat_index *index)
{
    struct staged *staged = arena_new(&layout->arena, struct staged);
    staged->schema = kv_schema_copy(schema, &layout->arena);
    staged->sort_versions_len = index ? sizeof(uint64_t) * index->n_keys : 0;
    staged->sort_versions = arena_alloc(&layout->arena, staged->sort_versions_len + 1);
    for (uint32_t k = 0; index && k < index->n_keys; k++)
        store_le64(staged->sort_versions + sizeof(uint64_t) * k, index->keys[k].sort_version);
    intmap_put(&layout->storages, saved_id, staged);
}

bool restore_layout_apply(const struct restore_layout *layout, struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    const struct staged *own = intmap_get(&layout->storages, r->schema->id);
    if (!own)
        return false;
    r->schema = kv_schema_copy(own->schema, table->arena);
    r->storage = r->schema->id;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        struct cat_index *x = &r->indexes[i];
        const struct staged *staged = x->primary ? own : intmap_get(&layout->storages, x->storage);
        x->storage = staged ? staged->schema->id : 0;
        if (!staged)
            continue;
        struct buf_reader versions =
            buf_reader_of(staged->sort_versions, staged->sort_versions_len);
        x->schema = x->primary ? r->schema : kv_schema_copy(staged->schema, table->arena);
        for (uint32_t k = 0; k < x->n_keys; k++)
            x->keys[k].sort_version = buf_take_le64(&versions);
    }
    return true;
}

void restore_layout_encode(const struct restore_layout *layout, struct buf *out)
{
    buf_put_le64(out, layout->row_id_shift);
    buf_put_le32(out, (uint32_t)layout->numbers.entry_count);
    for (size_t i = 0; i < layout->numbers.entry_count; i++) {
        uint32_t saved_oid = (uint32_t)layout->numbers.entries[i].key;
        buf_put_le32(out, saved_oid);
        buf_put_le32(out, cat_numbers_get(&layout->numbers, saved_oid));
    }
    for (size_t i = 0; i < layout->storages.entry_count; i++) {
        const struct staged *staged = layout->storages.entries[i].value;
        buf_put_le64(out, layout->storages.entries[i].key);
        size_t begun = buf_begin_sized(out);
        kv_schema_encode(staged->schema, out);
        buf_end_sized(out, begun);
        buf_put_sized(out, staged->sort_versions, staged->sort_versions_len);
    }
}

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "the checkpoint of the restore is malformed");
}

int restore_layout_decode(struct buf_reader in, struct restore_layout *layout, struct err *err)
{
    layout->row_id_shift = buf_take_le64(&in);
    for (uint32_t n = buf_take_le32(&in); n && !in.bad; n--) {
        uint32_t saved_oid = buf_take_le32(&in), oid = buf_take_le32(&in);
        if (oid < CATALOG_OID_FIRST)
            return fail_malformed(err);
        cat_numbers_put(&layout->numbers, saved_oid, oid);
    }
    while (!in.bad && buf_reader_left(&in)) {
        struct staged *staged = arena_new(&layout->arena, struct staged);
        storage_id saved_id = buf_take_le64(&in);
        size_t len;
        const uint8_t *schema = buf_take_sized(&in, &len);
        staged->sort_versions = (uint8_t *)buf_take_sized(&in, &staged->sort_versions_len);
        if (!in.bad && kv_schema_decode(schema, len, &layout->arena, &staged->schema, err))
            return err->code;
        intmap_put(&layout->storages, saved_id, staged);
    }
    return in.bad ? fail_malformed(err) : 0;
}

int restore_layout_save(struct task *task, struct job *job, const struct restore_layout *layout,
                        struct err *err)
{
    struct buf body = {0}, piece = {0};
    uint32_t count = 0;
    int rc = 0;
    restore_layout_encode(layout, &body);
    for (size_t at = 0; !rc && at < body.len; at += PIECE_BYTES, buf_reset(&piece)) {
        buf_put(&piece, body.data + at, body.len - at < PIECE_BYTES ? body.len - at : PIECE_BYTES);
        rc = job_save_now(task, job, ++count, &piece, 0, err);
    }
    buf_put_u8(&piece, FORMAT);
    buf_put_le64(&piece, layout->moment);
    buf_put_le32(&piece, count);
    if (!rc)
        rc = job_save_now(task, job, 0, &piece, 0, err);
    buf_done(&body);
    buf_done(&piece);
    return rc;
}

int restore_layout_load(struct task *task, struct job *job, struct restore_layout *layout,
                        struct err *err)
{
    struct buf body = {0}, piece = {0};
    int rc = job_load(task, job, 0, &piece, NULL, err);
    if (!rc && piece.len) {
        struct buf_reader head = buf_reader_of(piece.data, piece.len);
        bool is_known = buf_take_u8(&head) == FORMAT;
        layout->moment = buf_take_le64(&head);
        uint32_t count = buf_take_le32(&head);
        for (uint32_t slot = 1; is_known && piece.len && slot <= count &&
                                !(rc = job_load(task, job, slot, &piece, NULL, err));
             slot++)
            buf_put(&body, piece.data, piece.len);
        if (!rc)
            rc = body.len ? restore_layout_decode(
                                buf_reader_of(arena_memdup(&layout->arena, body.data, body.len),
                                              body.len),
                                layout, err)
                          : fail_malformed(err);
    }
    buf_done(&body);
    buf_done(&piece);
    return rc;
}
