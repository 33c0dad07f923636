/* rewrite_plan.c: encodes the plan of an online rewrite, and compares it with the catalog.
 *
 *     plan   := u8 version (2 or 3), u64 now, sql (sized), oids foreign_keys, oids locks,
 *               oids weak_locks, varint n, object x n (the sequences), varint n, table x n,
 *               and in version 3: oids reads, u64 fingerprint of the reads
 *     table  := object source, object target, u64 key map, u64 fingerprint, oids uses,
 *               u64 fingerprint of the uses, value x columns
 *     value  := u8 0 | u8 1, sql (sized)
 *     object := an encoded catalog object (sized)
 *     oids   := varint n, u32 x n
 *
 * In version 3, the values are bound text.
 */
#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "server/schema/rewrite/rewrite.h"
#include "server/schema/rewrite/rewrite_uses.h"

enum { VERSION_UNBOUND = 2, VERSION_BOUND = 3 };

static void put_text(struct buf *out, const char *text)
{
    buf_put_sized(out, text ? text : "", text ? strlen(text) : 0);
}

static void put_oids(struct buf *out, const struct ddl_oids *oids)
{
    buf_put_varint(out, oids->count);
    for (uint32_t i = 0; i < oids->count; i++)
        buf_put_le32(out, oids->items[i]);
}

/* Statistics are left out, because they are large and the job does not need them. */
static void put_object(struct buf *out, const struct cat_object *object)
{
    struct cat_object lean = *object;
    struct cat_relation relation = *object->relation;
    struct buf bytes = {0};
    relation.statistics = NULL;
    lean.relation = &relation;
    cat_object_encode(&lean, &bytes);
    buf_put_sized(out, bytes.data, bytes.len);
    buf_done(&bytes);
}

void rewrite_plan_encode(const struct rewrite_plan *plan, struct buf *out)
{
    bool is_bound = plan->tables[0].conversion.is_bound;
    buf_put_u8(out, is_bound ? VERSION_BOUND : VERSION_UNBOUND);
    buf_put_le64(out, (uint64_t)plan->now_us);
    put_text(out, plan->sql);
    put_oids(out, &plan->foreign_keys);
    put_oids(out, &plan->locks);
    put_oids(out, &plan->weak_locks);
    buf_put_varint(out, plan->sequence_count);
    for (uint32_t i = 0; i < plan->sequence_count; i++)
        put_object(out, plan->sequences[i]);
    buf_put_varint(out, plan->table_count);
    for (uint32_t i = 0; i < plan->table_count; i++) {
        const struct conversion *c = &plan->tables[i].conversion;
        put_object(out, c->source);
        put_object(out, c->target);
        buf_put_le64(out, plan->tables[i].key_map_id);
        buf_put_le64(out, plan->tables[i].target_fingerprint);
        put_oids(out, &plan->tables[i].uses);
        buf_put_le64(out, plan->tables[i].uses_fingerprint);
        for (uint32_t k = 0; k < c->target->relation->n_columns; k++) {
            buf_put_u8(out, c->values[k] != NULL);
            if (c->values[k])
                put_text(out, c->values[k]);
        }
    }
    if (is_bound) {
        put_oids(out, &plan->reads);
        buf_put_le64(out, plan->reads_fingerprint);
    }
}

static uint32_t take_count(struct buf_reader *in)
{
    uint64_t count = buf_take_varint(in);
    in->bad |= count > buf_reader_left(in);
    return in->bad ? 0 : (uint32_t)count;
}

static const char *take_text(struct buf_reader *in, struct arena *arena)
{
    size_t len;
    const uint8_t *text = buf_take_sized(in, &len);
    return in->bad ? "" : arena_strndup(arena, (const char *)text, len);
}

static void take_oids(struct buf_reader *in, struct ddl_oids *oids, struct arena *arena)
{
    for (uint32_t left = take_count(in); left; left--)
        ddl_oids_add(oids, buf_take_le32(in), arena);
}

static const struct cat_object *take_object(struct buf_reader *in)
{
    size_t len;
    const uint8_t *bytes = buf_take_sized(in, &len);
    struct cat_object *object = NULL;
    in->bad = in->bad || cat_object_decode(bytes, len, 0, &object, NULL) || !object->relation;
    return object;
}

/* A key map is a table of its own in the Raft groups of the target. */
static const struct kv_schema *make_key_map(storage_id id, const struct kv_schema *target,
                                            struct arena *arena)
{
    struct kv_column columns[] = {{KEY_MAP_OLD, PHYS_BYTES, -1, datum_null(PHYS_BYTES)},
                                  {KEY_MAP_NEW, PHYS_BYTES, -1, datum_null(PHYS_BYTES)}};
    struct kv_schema map = {.id = id,
                            .home = id,
                            .version = 1,
                            .n_columns = 2,
                            .n_key = 1,
                            .n_shards = target->n_shards,
                            .n_hash_parts = target->n_shards > 1,
                            .groups = target->groups,
                            .columns = arena_memdup(arena, columns, sizeof columns),
                            .key = arena_new(arena, struct kv_key_part)};
    return arena_memdup(arena, &map, sizeof map);
}

static void take_table(struct buf_reader *in, struct rewrite_table *t, struct arena *arena)
{
    struct conversion *c = &t->conversion;
    c->source = take_object(in);
    c->target = take_object(in);
    t->key_map_id = buf_take_le64(in);
    t->target_fingerprint = buf_take_le64(in);
    take_oids(in, &t->uses, arena);
    t->uses_fingerprint = buf_take_le64(in);
    in->bad = in->bad || !c->source || !c->target || !c->source->relation->schema ||
              !c->target->relation->schema;
    if (in->bad)
        return;
    const struct cat_relation *to = c->target->relation;
    t->key_map = t->key_map_id ? make_key_map(t->key_map_id, to->schema, arena) : NULL;
    c->values = arena_array(arena, const char *, to->n_columns + 1);
    for (uint32_t i = 0; i < to->n_columns; i++)
        c->values[i] = buf_take_u8(in) ? take_text(in, arena) : NULL;
}

int rewrite_plan_decode(struct buf_reader in, struct arena *arena, struct rewrite_plan *plan,
                        struct err *err)
{
    uint8_t version = buf_take_u8(&in);
    in.bad |= version != VERSION_UNBOUND && version != VERSION_BOUND;
    plan->now_us = (int64_t)buf_take_le64(&in);
    plan->sql = take_text(&in, arena);
    take_oids(&in, &plan->foreign_keys, arena);
    take_oids(&in, &plan->locks, arena);
    take_oids(&in, &plan->weak_locks, arena);
    plan->sequence_count = take_count(&in);
    plan->sequences = arena_array(arena, const struct cat_object *, plan->sequence_count + 1);
    for (uint32_t i = 0; i < plan->sequence_count; i++)
        plan->sequences[i] = take_object(&in);
    plan->table_count = take_count(&in);
    plan->tables = arena_array(arena, struct rewrite_table, plan->table_count + 1);
    for (uint32_t i = 0; i < plan->table_count; i++) {
        take_table(&in, &plan->tables[i], arena);
        plan->tables[i].conversion.is_bound = version == VERSION_BOUND;
    }
    if (version == VERSION_BOUND) {
        take_oids(&in, &plan->reads, arena);
        plan->reads_fingerprint = buf_take_le64(&in);
    }
    if (in.bad || !plan->table_count || buf_reader_left(&in))
        return err_set(err, ERR_DATA_CORRUPTED, "the plan of a table rewrite is malformed");
    return 0;
}

void rewrite_plan_done(struct rewrite_plan *plan)
{
    for (uint32_t i = 0; i < plan->sequence_count; i++)
        cat_object_unref(plan->sequences[i]);
    for (uint32_t i = 0; i < plan->table_count; i++) {
        cat_object_unref(plan->tables[i].conversion.source);
        cat_object_unref(plan->tables[i].conversion.target);
    }
    plan->table_count = plan->sequence_count = 0;
}

const struct rewrite_table *rewrite_plan_find(const struct rewrite_plan *plan, uint32_t oid)
{
    for (uint32_t i = 0; i < plan->table_count; i++)
        if (plan->tables[i].conversion.source->oid == oid)
            return &plan->tables[i];
    return NULL;
}

uint64_t rewrite_estimate_bytes(struct ddl *d, const struct cat_object *table)
{
    enum { ROW_BYTES_MIN = 64 }; /* Rewriting a row costs at least as much as this many bytes. */
    uint64_t rows = 0, bytes = 0;
    if (table && table->relation->schema)
        kv_size_est(d->s->node->kv, table->relation->schema, &rows, &bytes);
    return bytes > rows * ROW_BYTES_MIN ? bytes : rows * ROW_BYTES_MIN;
}

/* ---- concurrent changes ---- */

static void describe_column(const struct catalog_view *view, const struct cat_column *c,
                            struct buf *out)
{
    buf_printf(out, "c%u %d %u %u %d", c->type_oid, c->typmod, c->domain_oid, c->collation,
               c->not_null);
    put_text(out, c->name);
    put_text(out, c->generated_expr);
    /* ALTER DOMAIN does not validate the rows of a target. */
    const struct cat_object *domain;
    for (; c->domain_oid && (domain = catalog_domain(view, c->domain_oid));
         c = &domain->type->base) {
        buf_put_u8(out, domain->type->base.not_null);
        for (uint32_t i = 0; i < domain->type->n_constraints; i++)
            put_text(out, domain->type->constraints[i].check_expr);
    }
}

static void describe_index(const struct cat_index *x, struct buf *out)
{
    buf_printf(out, "i%d %d %d %d %u", x->retired, x->primary, x->unique, x->nulls_not_distinct,
               x->form);
    put_text(out, x->predicate);
    for (const struct cat_key_part *k = x->keys; k < x->keys + x->n_keys; k++) {
        buf_printf(out, "k%d %u %u %u %d %d", k->attnum, k->collation, k->opclass, k->oper, k->desc,
                   k->nulls_first);
        put_text(out, k->expr);
    }
    for (uint32_t i = 0; i < x->n_include; i++)
        buf_printf(out, "+%d", x->include[i]);
}

uint64_t rewrite_fingerprint(const struct catalog_view *view, const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    struct buf out = {0};
    buf_printf(&out, "t%d", r->distribution_column);
    for (uint32_t i = 0; i < r->n_columns; i++)
        describe_column(view, &r->columns[i], &out);
    for (uint32_t i = 0; i < r->n_indexes; i++)
        describe_index(&r->indexes[i], &out);
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        buf_printf(&out, "%c%u %d", c->kind, c->ref_table, c->validated);
        put_text(&out, c->check_expr);
        for (uint32_t k = 0; k < c->n_ref_columns; k++)
            buf_printf(&out, "r%d %d", c->columns[k], c->ref_columns[k]);
    }
    uint64_t sum = cat_object_sum(out.data, out.len);
    buf_done(&out);
    return sum;
}

static const char changed[] = "was altered while it was being rewritten";

bool rewrite_is_changed_error(const struct err *err)
{
    return err->code == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE && strstr(err->message, changed);
}

int rewrite_fail_changed(const struct cat_object *table, struct err *err)
{
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "table \"%s\" %s", table->name,
                   changed);
}

int rewrite_fail_read(const struct cat_object *table, struct err *err)
{
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "data that the conversion of table \"%s\" reads %s", table->name, changed);
}

/* An index is rebuilt when its entries would now be different, so those of the target are stale. */
static bool has_same_storages(const struct cat_relation *a, const struct cat_relation *b)
{
    bool is_same = a->storage == b->storage && a->n_indexes == b->n_indexes;
    for (uint32_t i = 0; is_same && i < a->n_indexes; i++)
        is_same = a->indexes[i].storage == b->indexes[i].storage;
    return is_same;
}

int rewrite_check_source(const struct catalog_view *view, const struct rewrite_table *t,
                         struct err *err)
{
    const struct cat_object *planned = t->conversion.source;
    const struct cat_object *now = catalog_find(view->catalog, planned->oid);
    if (!now)
        return rewrite_fail_changed(planned, err);
    if (!has_same_storages(now->relation, planned->relation) || now->owner != planned->owner ||
        rewrite_uses_fingerprint(view->catalog, &t->uses) != t->uses_fingerprint ||
        rewrite_fingerprint(view, now) != rewrite_fingerprint(view, planned))
        return rewrite_fail_changed(now, err);
    return 0;
}
