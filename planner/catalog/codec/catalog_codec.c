/* catalog_codec.c: catalog objects to and from their stored protobuf form (descriptor.proto). */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/hash.h"
#include "planner/catalog/catalog.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/codec/acl_codec.h"
#include "planner/catalog/codec/routine_codec.h"
#include "planner/catalog/descriptor.pb-c.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/older_results.h"
#include "planner/catalog/physical.h"
#include "planner/stat/stat.h"
#include "types/func/library_version.h"

typedef Cairn__CatColumn pb_column;
typedef Cairn__CatKeyPart pb_key_part;
typedef Cairn__CatIndex pb_index;
typedef Cairn__CatConstraint pb_constraint;
typedef Cairn__CatSequence pb_sequence;
typedef Cairn__CatRelation pb_relation;
typedef Cairn__CatObject pb_object;

/* protobuf's absent string is "", ours is NULL. */
static char *text_out(const char *text)
{
    return text ? (char *)text : (char *)"";
}

static const char *text_in(struct arena *arena, const char *text)
{
    return text && text[0] ? arena_strdup(arena, text) : NULL;
}

static struct cat_texts texts_in(struct arena *arena, char *const *items, size_t n)
{
    struct cat_texts texts = {(uint32_t)n, n ? arena_array(arena, const char *, n) : NULL};
    for (size_t i = 0; i < n; i++)
        texts.items[i] = arena_strdup(arena, items[i]);
    return texts;
}

static char *char_out(struct arena *arena, char c)
{
    return c ? arena_strndup(arena, &c, 1) : (char *)"";
}

static ProtobufCBinaryData schema_out(struct arena *arena, const struct kv_schema *schema)
{
    if (!schema)
        return (ProtobufCBinaryData){0};
    struct buf bytes;
    buf_init(&bytes);
    kv_schema_encode(schema, &bytes);
    ProtobufCBinaryData out = {bytes.len, arena_memdup(arena, bytes.data, bytes.len)};
    buf_done(&bytes);
    return out;
}

static Cairn__CatNotNull *not_null_out(struct arena *arena, const struct cat_not_null *c)
{
    if (c->is_derived || !c->name)
        return NULL;
    Cairn__CatNotNull *out = arena_new(arena, Cairn__CatNotNull);
    cairn__cat_not_null__init(out);
    out->name = text_out(c->name);
    out->comment = text_out(c->comment);
    out->not_valid = c->not_valid;
    out->no_inherit = c->no_inherit;
    out->inherited = c->inherited;
    out->is_explicit = c->is_explicit;
    return out;
}

static struct cat_not_null not_null_in(struct arena *arena, const Cairn__CatNotNull *c)
{
    if (!c)
        return (struct cat_not_null){0};
    return (struct cat_not_null){.name = text_in(arena, c->name),
                                 .comment = text_in(arena, c->comment),
                                 .not_valid = c->not_valid,
                                 .no_inherit = c->no_inherit,
                                 .inherited = c->inherited,
                                 .is_explicit = c->is_explicit};
}

static void column_out(struct arena *arena, const struct cat_column *c, pb_column *out)
{
    cairn__cat_column__init(out);
    out->attnum = c->attnum;
    out->name = text_out(c->name);
    out->type_oid = c->type_oid;
    out->typmod = c->typmod;
    out->not_null = c->not_null;
    out->dropped = c->dropped;
    out->has_default = c->has_default;
    out->default_expr = text_out(c->default_expr);
    out->generated_expr = text_out(c->generated_expr);
    out->is_virtual = c->is_virtual;
    out->identity = char_out(arena, c->identity);
    out->sequence_oid = c->sequence_oid;
    out->absent = (ProtobufCBinaryData){c->absent_len, (uint8_t *)c->absent};
    out->collation = c->collation;
    out->ndims = c->ndims;
    out->null_constraint = not_null_out(arena, &c->null_constraint);
    out->storage = (uint8_t)c->storage;
    out->compression = (uint8_t)c->compression;
    out->statistics_target = c->statistics_target;
    out->domain_oid = c->domain_oid;
    out->n_foreign_options = c->foreign_options.n;
    out->foreign_options = (char **)c->foreign_options.items;
    out->inherited = c->inherited;
}

static void column_in(struct arena *arena, const pb_column *c, struct cat_column *out)
{
    *out = (struct cat_column){
        .attnum = c->attnum,
        .name = arena_strdup(arena, c->name),
        .type_oid = c->type_oid,
        .typmod = c->typmod,
        .collation = c->collation,
        .not_null = c->not_null,
        .dropped = c->dropped,
        .has_default = c->has_default,
        .identity = c->identity[0],
        .default_expr = text_in(arena, c->default_expr),
        .generated_expr = text_in(arena, c->generated_expr),
        .is_virtual = c->is_virtual && *c->generated_expr,
        .sequence_oid = c->sequence_oid,
        .ndims = c->ndims,
        .null_constraint = not_null_in(arena, c->null_constraint),
        .storage = (char)c->storage,
        .compression = (char)c->compression,
        .statistics_target = c->statistics_target,
        .domain_oid = c->domain_oid,
        .foreign_options = texts_in(arena, c->foreign_options, c->n_foreign_options),
        .inherited = c->inherited,
    };
    if (c->absent.len) {
        out->absent = arena_memdup(arena, c->absent.data, c->absent.len);
        out->absent_len = (uint32_t)c->absent.len;
    }
}

static void stamp_out(struct arena *arena, const char *stamp, pb_key_part *out)
{
    out->libraries = text_out(stamp ? library_stamp_builder(stamp, arena) : NULL);
    out->library_notes = text_out(stamp ? strchr(stamp, '\n') : NULL);
}

static const char *stamp_in(struct arena *arena, const pb_key_part *key)
{
    return *key->libraries ? arena_printf(arena, "%s%s", key->libraries, key->library_notes) : NULL;
}

static void index_out(struct arena *arena, const struct cat_index *x, pb_index *out)
{
    cairn__cat_index__init(out);
    out->oid = x->oid;
    out->name = text_out(x->name);
    out->constraint_oid = x->constraint_oid;
    out->storage_id = x->storage;
    out->primary = x->primary;
    out->unique = x->unique;
    out->nulls_not_distinct = x->nulls_not_distinct;
    out->results_version = older_results_encode_index(x);
    out->valid = x->valid && !older_results_hide_index(out->results_version);
    out->retired = x->retired && !x->valid;
    out->clustered = x->clustered;
    out->identifies = x->identifies;
    out->without_overlaps = x->without_overlaps;
    out->n_keys = x->n_keys;
    out->keys = arena_array(arena, pb_key_part *, x->n_keys);
    for (uint32_t i = 0; i < x->n_keys; i++) {
        pb_key_part *k = out->keys[i] = arena_new(arena, pb_key_part);
        cairn__cat_key_part__init(k);
        k->attnum = x->keys[i].attnum;
        k->expr = text_out(x->keys[i].expr);
        k->desc = x->keys[i].desc;
        k->nulls_first = x->keys[i].nulls_first;
        k->type_oid = x->keys[i].type_oid;
        k->typmod = x->keys[i].typmod;
        k->collation = x->keys[i].collation;
        k->sort_version = (uint32_t)x->keys[i].sort_version;
        k->sort_hash = (uint32_t)(x->keys[i].sort_version >> 32);
        stamp_out(arena, x->keys[i].libraries, k);
        k->opclass = x->keys[i].opclass;
        k->options = text_out(x->keys[i].options);
        k->oper = x->keys[i].oper;
    }
    out->method = x->method;
    out->form = x->form;
    out->n_options = x->n_options;
    out->options = (char **)x->options;
    out->n_include = x->n_include;
    out->include = x->include;
    out->predicate = text_out(x->predicate);
    out->schema = schema_out(arena, x->schema);
}

static void index_in(struct arena *arena, const pb_index *x, struct cat_index *out)
{
    *out = (struct cat_index){
        .oid = x->oid,
        .name = arena_strdup(arena, x->name),
        .constraint_oid = x->constraint_oid,
        .storage = x->storage_id,
        .primary = x->primary,
        .unique = x->unique,
        .nulls_not_distinct = x->nulls_not_distinct,
        .valid = x->valid || x->is_hidden || older_results_hide_index(x->results_version),
        .retired = x->retired,
        .clustered = x->clustered,
        .identifies = x->identifies,
        .without_overlaps = x->without_overlaps,
        .n_keys = (uint32_t)x->n_keys,
        .n_include = (uint32_t)x->n_include,
        .include = arena_memdup(arena, x->include, x->n_include * sizeof *x->include),
        .predicate = text_in(arena, x->predicate),
        .method = x->method,
        .form = (uint8_t)x->form,
        .n_options = (uint32_t)x->n_options,
        .options = arena_array(arena, const char *, x->n_options),
    };
    for (size_t i = 0; i < x->n_options; i++)
        out->options[i] = arena_strdup(arena, x->options[i]);
    out->keys = arena_array(arena, struct cat_key_part, x->n_keys);
    for (size_t i = 0; i < x->n_keys; i++)
        out->keys[i] = (struct cat_key_part){
            .attnum = x->keys[i]->attnum,
            .expr = text_in(arena, x->keys[i]->expr),
            .type_oid = x->keys[i]->type_oid,
            .typmod = x->keys[i]->typmod,
            .collation = x->keys[i]->collation,
            .sort_version = (uint64_t)x->keys[i]->sort_hash << 32 | x->keys[i]->sort_version,
            .libraries = stamp_in(arena, x->keys[i]),
            .opclass = x->keys[i]->opclass,
            .options = text_in(arena, x->keys[i]->options),
            .oper = x->keys[i]->oper,
            .desc = x->keys[i]->desc,
            .nulls_first = x->keys[i]->nulls_first,
        };
    if (older_results_apply_to_index(out))
        out->keys->results = older_results_decode(x->results_version);
    /* What the first version wrote for an index that names a column twice cannot be read: then
     * relation_in says what it should be, and the node finds it without tablets (ddl_reindex.c). */
    struct err ignored;
    if (x->schema.len)
        (void)!kv_schema_decode(x->schema.data, x->schema.len, arena, &out->schema, &ignored);
}

static bool has_columns_of(const struct cat_relation *r, const struct cat_index *x)
{
    for (uint32_t i = 0; i < x->n_keys + x->n_include; i++) {
        int32_t attnum = i < x->n_keys ? x->keys[i].attnum : x->include[i - x->n_keys];
        if (!cat_column_at(r, attnum))
            return false;
    }
    return true;
}

static void restore_schema(struct arena *arena, const struct cat_relation *r, struct cat_index *x)
{
    const struct kv_schema *table = r->schema;
    x->schema = phys_schema(r, x, x->storage, r->storage, 1, table->n_shards, arena);
    x->schema->groups = table->groups;
}

static void constraint_out(struct arena *arena, const struct cat_constraint *c, pb_constraint *out)
{
    cairn__cat_constraint__init(out);
    out->oid = c->oid;
    out->name = text_out(c->name);
    out->kind = char_out(arena, c->kind);
    out->n_columns = c->n_columns;
    out->columns = c->columns;
    out->check_expr = text_out(c->check_expr);
    out->index_oid = c->index_oid;
    out->ref_table = c->ref_table;
    out->n_ref_columns = c->n_ref_columns;
    out->ref_columns = c->ref_columns;
    out->n_set_columns = c->n_set_columns;
    out->set_columns = c->set_columns;
    out->match = char_out(arena, c->match);
    out->on_update = char_out(arena, c->on_update);
    out->on_delete = char_out(arena, c->on_delete);
    out->deferrable = c->deferrable;
    out->initially_deferred = c->initially_deferred;
    out->validated = c->validated;
    out->not_enforced = c->not_enforced;
    out->has_period = c->has_period;
    out->inherited = c->inherited;
    out->no_inherit = c->no_inherit;
}

static void constraint_in(struct arena *arena, const pb_constraint *c, struct cat_constraint *out)
{
    *out = (struct cat_constraint){
        .oid = c->oid,
        .name = arena_strdup(arena, c->name),
        .kind = c->kind[0],
        .n_columns = (uint32_t)c->n_columns,
        .columns = arena_memdup(arena, c->columns, c->n_columns * sizeof *c->columns),
        .check_expr = text_in(arena, c->check_expr),
        .index_oid = c->index_oid,
        .ref_table = c->ref_table,
        .n_ref_columns = (uint32_t)c->n_ref_columns,
        .ref_columns =
            arena_memdup(arena, c->ref_columns, c->n_ref_columns * sizeof *c->ref_columns),
        .n_set_columns = (uint32_t)c->n_set_columns,
        .set_columns = arena_memdup(arena, c->set_columns, c->n_set_columns * sizeof(int32_t)),
        .match = c->match[0],
        .on_update = c->on_update[0],
        .on_delete = c->on_delete[0],
        .deferrable = c->deferrable,
        .initially_deferred = c->initially_deferred,
        .validated = c->validated,
        .not_enforced = c->not_enforced,
        .has_period = c->has_period,
        .inherited = c->inherited,
        .no_inherit = c->no_inherit,
    };
    if (out->check_expr) /* earlier programs wrote none where there are several */
        cat_check_columns(out, arena);
}

static pb_sequence *sequence_out(struct arena *arena, const struct cat_sequence *s)
{
    if (!s)
        return NULL;
    pb_sequence *out = arena_new(arena, pb_sequence);
    cairn__cat_sequence__init(out);
    out->type_oid = s->type_oid;
    out->start = s->start;
    out->increment = s->increment;
    out->min = s->min;
    out->max = s->max;
    out->cache = s->cache;
    out->cycle = s->cycle;
    out->owner_table = s->owner_table;
    out->owner_attnum = s->owner_attnum;
    return out;
}

static pb_relation *relation_out(struct arena *arena, const struct cat_relation *r)
{
    pb_relation *out = arena_new(arena, pb_relation);
    cairn__cat_relation__init(out);
    out->kind = char_out(arena, r->kind);
    out->n_columns = r->n_columns;
    out->columns = arena_array(arena, pb_column *, r->n_columns);
    for (uint32_t i = 0; i < r->n_columns; i++)
        column_out(arena, &r->columns[i], out->columns[i] = arena_new(arena, pb_column));
    out->n_indexes = r->n_indexes;
    out->indexes = arena_array(arena, pb_index *, r->n_indexes);
    for (uint32_t i = 0; i < r->n_indexes; i++)
        index_out(arena, &r->indexes[i], out->indexes[i] = arena_new(arena, pb_index));
    out->n_constraints = r->n_constraints;
    out->constraints = arena_array(arena, pb_constraint *, r->n_constraints);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        constraint_out(arena, &r->constraints[i],
                       out->constraints[i] = arena_new(arena, pb_constraint));
    out->storage_id = r->storage;
    out->schema = schema_out(arena, r->schema);
    out->next_attnum = r->next_attnum;
    out->view_query = text_out(r->view_query);
    out->sequence = sequence_out(arena, r->sequence);
    out->n_options = r->n_options;
    out->options = (char **)r->options;
    out->n_partition_key = r->partition_key.n;
    out->partition_key = (char **)r->partition_key.items;
    out->n_partition_bound = r->partition_bound.n;
    out->partition_bound = (char **)r->partition_bound.items;
    out->n_parents = r->n_parents;
    out->parents = r->parents;
    out->had_heirs = r->had_heirs;
    out->replica_identity = (uint8_t)r->replica_identity;
    out->of_type = r->of_type;
    out->distribution_column = r->distribution_column;
    out->colocated_with = r->colocated_with;
    out->distribution_inferred = r->distribution_inferred;
    out->n_depends = r->n_depends;
    out->depends = r->depends;
    out->n_referenced_by = r->n_referenced_by;
    out->referenced_by = r->referenced_by;
    out->hidden_rowid = r->hidden_rowid;
    out->unpopulated = r->unpopulated;
    out->keys_disabled = r->keys_disabled;
    out->unlogged = r->unlogged;
    out->tablespace = r->tablespace;
    out->results_version = older_results_apply_to_rows(r) ? older_results_encode(r->results) : 0;
    out->row_security = r->row_security;
    out->force_row_security = r->force_row_security;
    if (r->statistics) {
        struct buf bytes = {0};
        stat_encode(r->statistics, &bytes);
        out->statistics =
            (ProtobufCBinaryData){bytes.len, arena_memdup(arena, bytes.data, bytes.len)};
        buf_done(&bytes);
    }
    return out;
}

static void sequence_in(struct arena *arena, const pb_sequence *s, struct cat_relation *r)
{
    if (!s)
        return;
    r->sequence = arena_new(arena, struct cat_sequence);
    *r->sequence = (struct cat_sequence){
        .type_oid = s->type_oid,
        .start = s->start,
        .increment = s->increment,
        .min = s->min,
        .max = s->max,
        .cache = s->cache,
        .cycle = s->cycle,
        .owner_table = s->owner_table,
        .owner_attnum = s->owner_attnum,
    };
}

static int relation_in(struct arena *arena, const pb_relation *r, struct cat_relation **out,
                       struct err *err)
{
    struct cat_relation *rel = arena_new(arena, struct cat_relation);
    rel->kind = r->kind[0];
    rel->hidden_rowid = r->hidden_rowid;
    rel->unpopulated = r->unpopulated;
    rel->keys_disabled = r->keys_disabled;
    rel->unlogged = r->unlogged;
    rel->tablespace = r->tablespace;
    rel->row_security = r->row_security;
    rel->force_row_security = r->force_row_security;
    rel->n_columns = (uint32_t)r->n_columns;
    rel->columns = arena_array(arena, struct cat_column, r->n_columns);
    for (size_t i = 0; i < r->n_columns; i++)
        column_in(arena, r->columns[i], &rel->columns[i]);
    rel->n_indexes = (uint32_t)r->n_indexes;
    rel->indexes = arena_array(arena, struct cat_index, r->n_indexes);
    for (size_t i = 0; i < r->n_indexes; i++)
        index_in(arena, r->indexes[i], &rel->indexes[i]);
    rel->n_constraints = (uint32_t)r->n_constraints;
    rel->constraints = arena_array(arena, struct cat_constraint, r->n_constraints);
    for (size_t i = 0; i < r->n_constraints; i++)
        constraint_in(arena, r->constraints[i], &rel->constraints[i]);
    rel->storage = r->storage_id;
    rel->next_attnum = r->next_attnum;
    rel->view_query = text_in(arena, r->view_query);
    sequence_in(arena, r->sequence, rel);
    rel->n_options = (uint32_t)r->n_options;
    rel->options = arena_array(arena, const char *, r->n_options);
    for (size_t i = 0; i < r->n_options; i++)
        rel->options[i] = arena_strdup(arena, r->options[i]);
    rel->partition_key = texts_in(arena, r->partition_key, r->n_partition_key);
    rel->partition_bound = texts_in(arena, r->partition_bound, r->n_partition_bound);
    rel->n_parents = (uint32_t)r->n_parents;
    rel->parents = arena_memdup(arena, r->parents, r->n_parents * sizeof *r->parents);
    rel->had_heirs = r->had_heirs;
    rel->replica_identity = (char)r->replica_identity;
    rel->of_type = r->of_type;
    rel->distribution_column = r->distribution_column;
    rel->colocated_with = r->colocated_with;
    rel->distribution_inferred = r->distribution_inferred;
    rel->n_depends = (uint32_t)r->n_depends;
    rel->depends = arena_memdup(arena, r->depends, r->n_depends * sizeof *r->depends);
    rel->n_referenced_by = (uint32_t)r->n_referenced_by;
    rel->referenced_by =
        arena_memdup(arena, r->referenced_by, r->n_referenced_by * sizeof *r->referenced_by);
    rel->statistics = stat_decode(r->statistics.data, r->statistics.len, arena);
    if (r->schema.len) {
        int rc = kv_schema_decode(r->schema.data, r->schema.len, arena, &rel->schema, err);
        if (rc)
            return rc;
        for (uint32_t c = 0; c < rel->schema->n_columns; c++)
            rel->has_stamps |= rel->schema->columns[c].id == CATALOG_WRITER;
    }
    for (uint32_t i = 0; i < rel->n_indexes; i++) {
        if (rel->indexes[i].schema || !rel->schema || !r->indexes[i]->schema.len)
            continue;
        const struct cat_index *primary = phys_primary(rel);
        if (!has_columns_of(rel, &rel->indexes[i]) || (primary && !has_columns_of(rel, primary)))
            return err_set(err, ERR_DATA_CORRUPTED,
                           "an index references a column that its table does not have");
        restore_schema(arena, rel, &rel->indexes[i]);
    }
    if (older_results_apply_to_rows(rel))
        rel->results = older_results_decode(r->results_version);
    *out = rel;
    return 0;
}

static Cairn__CatType *type_out_of(struct arena *arena, const struct cat_type *t)
{
    Cairn__CatType *out = arena_new(arena, Cairn__CatType);
    cairn__cat_type__init(out);
    out->kind = char_out(arena, t->kind);
    out->n_labels = t->labels.n;
    out->labels = arena_array(arena, Cairn__CatLabel *, t->labels.n);
    for (uint32_t i = 0; i < t->labels.n; i++) {
        Cairn__CatLabel *label = out->labels[i] = arena_new(arena, Cairn__CatLabel);
        cairn__cat_label__init(label);
        label->oid = t->labels.items[i].oid;
        label->name = text_out(t->labels.items[i].name);
        label->place = t->labels.items[i].place;
    }
    if (t->kind == 'd' || t->kind == 'r')
        column_out(arena, &t->base, out->column = arena_new(arena, pb_column));
    out->n_constraints = t->n_constraints;
    out->constraints = arena_array(arena, pb_constraint *, t->n_constraints);
    for (uint32_t i = 0; i < t->n_constraints; i++)
        constraint_out(arena, &t->constraints[i],
                       out->constraints[i] = arena_new(arena, pb_constraint));
    return out;
}

static int type_in_of(const Cairn__CatType *t, struct cat_object *obj, struct err *err)
{
    struct arena *arena = obj->arena;
    struct cat_type *out = obj->type = arena_new(arena, struct cat_type);
    out->kind = t ? t->kind[0] : 0;
    if (!t || out->kind != (type_info(obj->oid) ? type_info(obj->oid)->kind : 'd') ||
        (out->kind == 'd' && (!t->column || !type_info(t->column->type_oid))))
        return err_set(err, ERR_DATA_CORRUPTED, "the stored type \"%s\" cannot be read", obj->name);
    out->labels.n = (uint32_t)t->n_labels;
    out->labels.items = arena_array(arena, struct user_label, t->n_labels);
    for (size_t i = 0; i < t->n_labels; i++)
        out->labels.items[i] = (struct user_label){
            t->labels[i]->oid, arena_strdup(arena, t->labels[i]->name), t->labels[i]->place};
    if (t->column)
        column_in(arena, t->column, &out->base);
    out->n_constraints = (uint32_t)t->n_constraints;
    out->constraints = arena_array(arena, struct cat_constraint, t->n_constraints);
    for (size_t i = 0; i < t->n_constraints; i++)
        constraint_in(arena, t->constraints[i], &out->constraints[i]);
    return 0;
}

/* Release 0.15 drops an index's results_version whenever it changes the table, which would leave a
 * hidden index invalid. It keeps a table's settings, so one of these repeats the version. The
 * setting's db_oid is the OID of the index. */
static const char hidden_index_setting[] = "hidden index";

static void add_setting(struct arena *arena, struct cat_setting setting, pb_object *pb)
{
    Cairn__CatSetting *s = pb->settings[pb->n_settings++] = arena_new(arena, Cairn__CatSetting);
    cairn__cat_setting__init(s);
    s->db_oid = setting.db_oid;
    s->name = text_out(setting.name);
    s->value = text_out(setting.value);
}

static void settings_out(struct arena *arena, const struct cat_object *obj, pb_object *pb)
{
    uint32_t index_count = obj->relation ? obj->relation->n_indexes : 0;
    pb->settings = arena_array(arena, Cairn__CatSetting *, obj->n_settings + index_count);
    for (uint32_t i = 0; i < obj->n_settings; i++)
        add_setting(arena, obj->settings[i], pb);

    for (uint32_t i = 0; i < index_count; i++) {
        const struct cat_index *x = &obj->relation->indexes[i];
        uint32_t version = older_results_encode_index(x);
        if (older_results_hide_index(version))
            add_setting(arena,
                        (struct cat_setting){x->oid, hidden_index_setting,
                                             arena_printf(arena, "%u", version)},
                        pb);
    }
}

static void take_hidden_indexes(struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < table->n_settings; i++) {
        struct cat_setting setting = table->settings[i];
        if (strcmp(setting.name, hidden_index_setting) != 0) {
            table->settings[kept++] = setting;
            continue;
        }

        for (struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
            if (x->oid != setting.db_oid || x->valid || x->retired ||
                !older_results_apply_to_index(x))
                continue;
            x->valid = true;
            x->keys->results = older_results_decode((uint32_t)strtoul(setting.value, NULL, 10));
        }
    }
    table->n_settings = kept;
}

static void settings_in(const pb_object *pb, struct cat_object *obj)
{
    obj->n_settings = (uint32_t)pb->n_settings;
    obj->settings = arena_array(obj->arena, struct cat_setting, pb->n_settings);
    for (size_t i = 0; i < pb->n_settings; i++)
        obj->settings[i] = (struct cat_setting){pb->settings[i]->db_oid,
                                                arena_strdup(obj->arena, pb->settings[i]->name),
                                                arena_strdup(obj->arena, pb->settings[i]->value)};
}

static Cairn__CatForeign *foreign_out(struct arena *arena, const struct cat_foreign *f)
{
    if (!f)
        return NULL;
    Cairn__CatForeign *out = arena_new(arena, Cairn__CatForeign);
    cairn__cat_foreign__init(out);
    out->n_options = f->options.n;
    out->options = (char **)f->options.items;
    out->handler = f->handler;
    out->validator = f->validator;
    out->wrapper = f->wrapper;
    out->type = text_out(f->type);
    out->version = text_out(f->version);
    out->server = f->server;
    return out;
}

static int foreign_in(const Cairn__CatForeign *f, struct cat_object *obj, struct err *err)
{
    if (!f && (obj->class_oid == CLASS_FDW || obj->class_oid == CLASS_FOREIGN_SERVER ||
               obj->class_oid == CLASS_USER_MAPPING))
        return err_set(err, ERR_DATA_CORRUPTED, "the stored object \"%s\" cannot be read",
                       obj->name);
    if (!f)
        return 0;
    obj->foreign = arena_new(obj->arena, struct cat_foreign);
    *obj->foreign = (struct cat_foreign){.options = texts_in(obj->arena, f->options, f->n_options),
                                         .handler = f->handler,
                                         .validator = f->validator,
                                         .wrapper = f->wrapper,
                                         .type = text_in(obj->arena, f->type),
                                         .version = text_in(obj->arena, f->version),
                                         .server = f->server};
    return 0;
}

void cat_object_encode(const struct cat_object *obj, struct buf *out)
{
    struct arena scratch;
    arena_init(&scratch, NULL);
    pb_object pb;
    cairn__cat_object__init(&pb);
    pb.format = 1;
    pb.oid = obj->oid;
    pb.db_oid = obj->db_oid;
    pb.class_oid = obj->class_oid;
    pb.name = text_out(obj->name);
    pb.namespace_oid = obj->namespace_oid;
    pb.owner = obj->owner;
    pb.signature = text_out(obj->signature);
    pb.parent_oid = obj->parent_oid;
    pb.n_uses = obj->n_uses;
    pb.uses = obj->uses;
    settings_out(&scratch, obj, &pb);
    pb.foreign = foreign_out(&scratch, obj->foreign);
    pb.comment = text_out(obj->comment);
    pb.n_column_comments = obj->n_column_comments;
    pb.column_comments = (char **)obj->column_comments;
    Cairn__CatNamespace ns;
    Cairn__CatDatabase db;
    if (obj->relation) {
        pb.body_case = CAIRN__CAT_OBJECT__BODY_RELATION;
        pb.relation = relation_out(&scratch, obj->relation);
    } else if (obj->type) {
        pb.body_case = CAIRN__CAT_OBJECT__BODY_TYPE;
        pb.type = type_out_of(&scratch, obj->type);
    } else if (obj->class_oid == CLASS_NAMESPACE) {
        cairn__cat_namespace__init(&ns);
        pb.body_case = CAIRN__CAT_OBJECT__BODY_NAMESPACE_;
        pb.namespace_ = &ns;
    } else if (obj->class_oid == CLASS_DATABASE) {
        cairn__cat_database__init(&db);
        pb.body_case = CAIRN__CAT_OBJECT__BODY_DATABASE;
        pb.database = &db;
    }
    acl_codec_out(obj, &scratch, &pb);
    routine_body_out(obj, &scratch, &pb);
    size_t size = cairn__cat_object__get_packed_size(&pb);
    cairn__cat_object__pack(&pb, buf_extend(out, size));
    arena_done(&scratch);
}

static int object_in(const pb_object *pb, struct cat_object *obj, struct err *err)
{
    struct arena *arena = obj->arena;
    obj->namespace_oid = pb->namespace_oid;
    obj->owner = pb->owner;
    obj->signature = text_in(arena, pb->signature);
    obj->parent_oid = pb->parent_oid;
    settings_in(pb, obj);
    obj->n_uses = (uint32_t)pb->n_uses;
    obj->uses = arena_memdup(arena, pb->uses, pb->n_uses * sizeof *pb->uses);
    obj->comment = text_in(arena, pb->comment);
    obj->n_column_comments = (uint32_t)pb->n_column_comments;
    obj->column_comments = arena_array(arena, const char *, pb->n_column_comments);
    for (size_t i = 0; i < pb->n_column_comments; i++)
        obj->column_comments[i] = arena_strdup(arena, pb->column_comments[i]);
    if (routine_body_in(pb, obj, err) || acl_codec_in(pb, obj, err) ||
        foreign_in(pb->foreign, obj, err))
        return ERR_DATA_CORRUPTED;
    if (obj->class_oid == CLASS_TYPE)
        return type_in_of(pb->body_case == CAIRN__CAT_OBJECT__BODY_TYPE ? pb->type : NULL, obj,
                          err);
    if (pb->body_case != CAIRN__CAT_OBJECT__BODY_RELATION)
        return 0;
    int rc = relation_in(arena, pb->relation, &obj->relation, err);
    if (rc)
        return rc;
    obj->relation->is_foreign = obj->foreign != NULL;
    take_hidden_indexes(obj);
    return 0;
}

uint64_t cat_object_sum(const uint8_t *data, size_t len)
{
    return hash_bytes(data, len, 0) | 1;
}

int cat_object_decode(const uint8_t *data, size_t len, hlc_time version, struct cat_object **out,
                      struct err *err)
{
    pb_object *pb = cairn__cat_object__unpack(NULL, len, data);
    if (!pb)
        return err_set(err, ERR_DATA_CORRUPTED, "a stored catalog object cannot be read");
    if (pb->format != 1) {
        uint32_t format = pb->format;
        cairn__cat_object__free_unpacked(pb, NULL);
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "catalog format %u is newer than this server supports", format);
    }
    struct cat_object *obj = cat_object_create(pb->class_oid, pb->oid, pb->db_oid, pb->name);
    obj->version = version;
    obj->stored = cat_object_sum(data, len);
    int rc = object_in(pb, obj, err);
    cairn__cat_object__free_unpacked(pb, NULL);
    if (rc) {
        cat_object_unref(obj);
        return rc;
    }
    not_null_assign_names(obj, NULL);
    *out = obj;
    return 0;
}

struct cat_object *cat_object_copy(const struct cat_object *obj)
{
    /* By its stored form: one list of fields to keep right instead of two. */
    struct buf bytes;
    buf_init(&bytes);
    cat_object_encode(obj, &bytes);
    struct cat_object *copy = NULL;
    int rc = cat_object_decode(bytes.data, bytes.len, 0, &copy, NULL);
    buf_done(&bytes);
    if (rc)
        return NULL;
    copy->stored = 0;
    return copy;
}
