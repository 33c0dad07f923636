/* emit_index.c: emission of index maintenance and of index searches. */
#include "planner/opt/emit/emit_index.h"

#include <string.h>

#include "planner/bind/collate.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/index_kind.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/access/access_nearest.h"
#include "planner/plan/plan_index.h"
#include "types/func/library_version.h"

/* ---- index entries ---- */

/* Emits the position in the full table row of each non-key column of the index schema `s`. */
static struct plan_list emit_values_of(struct planner *p, const struct cat_relation *r,
                                       const struct kv_schema *s)
{
    uint32_t *items = arena_array(p->arena, uint32_t, s->n_columns + 1), n = 0;
    for (uint32_t c = 0; c < s->n_columns; c++) {
        bool key = false;
        for (uint32_t k = 0; k < s->n_key; k++)
            key |= s->key[k].column == c;
        if (key)
            continue;
        items[n++] = (uint32_t)row_position(r, (int32_t)s->columns[c].id);
    }
    return plan_put_list(&p->pb, items, n);
}

/* Emits the positions of the table columns that an entry of index `x` is computed from. */
static struct plan_list emit_inputs(struct planner *p, const struct cat_relation *r,
                                    const struct cat_index *x)
{
    const struct cat_index *primary = phys_primary(r);
    uint32_t *items = arena_array(p->arena, uint32_t, r->n_columns + 1), n = 0, at = 0;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        int32_t attnum = r->columns[i].attnum;
        if (r->columns[i].dropped)
            continue;
        if (index_uses(x, attnum) || (primary && index_uses(primary, attnum)))
            items[n++] = at;
        at++;
    }
    if (r->hidden_rowid)
        items[n++] = (uint32_t)row_position(r, CATALOG_ROWID);
    return plan_put_list(&p->pb, items, n);
}

static int emit_expr_texts(struct planner *p, const struct cat_object *table,
                           const struct cat_index *x, struct plan_list *out, struct err *err)
{
    uint32_t *items = arena_array(p->arena, uint32_t, x->n_keys);
    int rc = 0;
    for (uint32_t k = 0; k < x->n_keys && !rc; k++) {
        struct buf text = {0};
        rc = system_def_key(p->opt->view, table, &x->keys[k], &text, err);
        items[k] = plan_put_str(&p->pb, buf_text(&text));
        buf_done(&text);
    }
    *out = plan_put_list(&p->pb, items, x->n_keys);
    return rc;
}

static void emit_inverted(struct planner *p, const struct cat_index *x, struct bound_index *trees,
                          struct plan_target_index *t)
{
    uint32_t *items = arena_array(p->arena, uint32_t, x->n_keys);
    for (uint32_t k = 0; k < x->n_keys; k++) {
        struct plan_item_source source = {index_stored_class(x, k), trees->keys[k]->type};
        items[k] = plan_put(&p->pb, &source, sizeof source);
    }
    t->items = plan_put_list(&p->pb, items, x->n_keys);
}

static void emit_empty(struct planner *p, const struct cat_index *x, struct bound_index *trees,
                       struct plan_target_index *t)
{
    t->vector_class = index_item_class(x, 0); /* The keys of an hnsw index are still checked. */
    if (!t->vector_class)
        trees->predicate = expr_const_bool(p->arena, false);
}

static void emit_vector(struct planner *p, const struct cat_index *x, struct bound_index *trees,
                        struct plan_target_index *t)
{
    t->vector_class = index_item_class(x, 0);
    t->dimensions = (uint32_t)x->keys->typmod;
}

/* Adds what a writer needs to derive entries from the keys. An ordered index stores the keys. */
typedef void emit_entries_fn(struct planner *p, const struct cat_index *x,
                             struct bound_index *trees, struct plan_target_index *t);

static emit_entries_fn *find_emitter(uint8_t form)
{
    static emit_entries_fn *const emitters[] = {
        [INDEX_INVERTED] = emit_inverted, [INDEX_EMPTY] = emit_empty, [INDEX_VECTOR] = emit_vector};
    return form < sizeof emitters / sizeof *emitters ? emitters[form] : NULL;
}

static uint8_t exclusion_kind(const struct oper_info *oper, uint32_t class_oid)
{
    if (strcmp(oper->name, "=") == 0)
        return PLAN_EXCLUDE_EQUAL;
    return strcmp(oper->name, "&&") == 0 && item_support_of(class_oid) == &item_support_range
               ? PLAN_EXCLUDE_OVERLAP
               : PLAN_EXCLUDE_OTHER;
}

/* Makes a comparison of two rows follow the collations of their fields. */
static int collate_fields(struct planner *p, struct expr **term, struct err *err)
{
    struct expr **rows = (*term)->args;
    if (collate_wrap(p->b, &rows[0], COLLATION_FIELDS, err) ||
        collate_wrap(p->b, &rows[1], COLLATION_FIELDS, err))
        return err->code;
    const char *name = oper_info((*term)->oper)->name;
    *term = expr_oper(p->arena, oper_exact(name, TYPE_COLLATED, TYPE_COLLATED), rows[0], rows[1]);
    return 0;
}

static int emit_exclusion(struct planner *p, const struct cat_relation *r,
                          const struct cat_index *x, plan_off *out, struct err *err)
{
    const struct cat_constraint *c = index_constraint(r, x);
    uint32_t n = x->n_keys, *keys = arena_array(p->arena, uint32_t, n);
    struct expr **terms = arena_array(p->arena, struct expr *, n);
    struct pnode pair = {.n_outs = 2 * n, .outs = arena_array(p->arena, struct expr *, 2 * n)};
    struct plan_exclusion e = {.deferrable = c && c->deferrable ? c->oid : 0,
                               .without_overlaps = x->without_overlaps,
                               .is_key = index_is_unique(r, x) && !x->without_overlaps};
    for (uint32_t k = 0; k < n; k++) {
        const struct oper_info *oper = oper_info(x->keys[k].oper);
        uint32_t type = x->keys[k].type_oid, class_oid = index_stored_class(x, k);
        struct plan_exclusion_key key = {exclusion_kind(oper, class_oid), type, class_oid,
                                         .oper = plan_put_str(&p->pb, oper->name)};
        bool has_fields = collation_reach_of_fields(p->b->view, type) == REACH_ALL;
        /* The bytes of such a row cannot narrow the search or the locks. */
        if (has_fields && !collation_of_sort_keys(&x->keys[k])) {
            key.kind = PLAN_EXCLUDE_OTHER;
            key.oper = plan_put_str(&p->pb, "<>");
        }
        if (x->without_overlaps)
            key.column = (uint32_t)row_position(r, x->keys[k].attnum);
        keys[k] = plan_put(&p->pb, &key, sizeof key);
        pair.outs[k] = expr_column(p->arena, 0, k, type, -1);
        pair.outs[n + k] = expr_column(p->arena, 0, n + k, type, -1);
        terms[k] = expr_oper(p->arena, oper, pair.outs[k], pair.outs[n + k]);
        if (has_fields && collate_fields(p, &terms[k], err))
            return err->code;
        if (x->nulls_not_distinct) {
            terms[k]->op = EXPR_DISTINCT;
            terms[k]->sub = 1;
        }
    }
    e.keys = plan_put_list(&p->pb, keys, n);
    int rc = emit_program(p, &pair, NULL, terms, n, true, &e.conflict, err);
    if (!rc)
        *out = plan_put(&p->pb, &e, sizeof e);
    return rc;
}

static int emit_computed(struct planner *p, const struct rel *rel, const struct pnode *row,
                         const struct cat_index *x, struct plan_target_index *t, struct err *err)
{
    struct bound_index trees;
    uint32_t *exprs = arena_array(p->arena, uint32_t, x->n_keys);
    int rc = bind_index(p->b, rel, x, &trees, err);
    if (rc)
        return rc;
    emit_entries_fn *emit_entries = find_emitter(x->form);
    if (x->retired && !x->valid)
        trees.predicate = expr_const_bool(p->arena, false);
    for (uint32_t k = 0; !rc && k < x->n_keys; k++)
        if (!x->keys[k].attnum || emit_entries || x->keys->oper)
            rc = emit_program(p, row, NULL, &trees.keys[k], 1, false, &exprs[k], err);
    t->exprs = plan_put_list(&p->pb, exprs, x->n_keys);
    t->inputs = emit_inputs(p, rel->object->relation, x);
    if (emit_entries)
        emit_entries(p, x, &trees, t);
    if (!rc && trees.predicate)
        rc = emit_program(p, row, NULL, &trees.predicate, 1, true, &t->predicate, err);
    if (!rc && x->keys->oper)
        rc = emit_exclusion(p, rel->object->relation, x, &t->exclusion, err);
    return rc || !(x->unique || x->keys->oper)
               ? rc
               : emit_expr_texts(p, rel->object, x, &t->expr_texts, err);
}

static int emit_index(struct planner *p, const struct rel *rel, const struct pnode *row,
                      const struct cat_index *x, plan_off *out, struct err *err)
{
    const struct cat_relation *r = rel->object->relation;
    bool table = !x || x->primary;
    const struct kv_schema *schema = table ? r->schema : x->schema;
    bool may_lack_entries =
        x && (!x->valid || index_library_fit(x, p->arena) != LIBRARY_FIT_CURRENT);
    struct plan_target_index t = {.unique = table || x->unique,
                                  .nulls_not_distinct = x && x->nulls_not_distinct,
                                  .partial = may_lack_entries,
                                  .form = table ? INDEX_ORDERED : x->form,
                                  .oid = x ? x->oid : 0};
    t.schema = (uint16_t)emit_schema(p, schema);
    t.name = plan_put_str(&p->pb, x ? x->name : "");
    t.key = emit_key_parts(p, r, table ? NULL : x);
    t.n_unique = (uint16_t)(x ? x->n_keys : 1);
    if (!find_emitter(t.form))
        t.values = emit_values_of(p, r, schema);
    bool computed = !table && (find_emitter(t.form) || x->predicate || x->keys->oper ||
                               x->retired || index_has_expressions(x));
    int rc = computed ? emit_computed(p, rel, row, x, &t, err) : 0;
    if (rc == 0)
        *out = plan_put(&p->pb, &t, sizeof t);
    return rc;
}

int emit_indexes(struct planner *p, const struct rel *rel, const struct pnode *row,
                 struct plan_list *out, struct err *err)
{
    const struct cat_relation *r = rel->object->relation;
    uint32_t *items = arena_array(p->arena, uint32_t, r->n_indexes + 2), n = 0;
    int rc = emit_index(p, rel, row, phys_primary(r), &items[n++], err);
    for (uint32_t i = 0; rc == 0 && i < r->n_indexes; i++)
        if (!r->indexes[i].primary)
            rc = emit_index(p, rel, row, &r->indexes[i], &items[n++], err);
    *out = plan_put_list(&p->pb, items, n);
    return rc;
}

/* ---- searches ---- */

static int emit_search(struct planner *p, const struct psearch *s, plan_off *out, struct err *err)
{
    struct plan_search x = {.kind = s->kind, .key = (uint8_t)s->key, .each = s->each};
    uint32_t *parts = arena_array(p->arena, uint32_t, s->n_parts + 1);
    int rc = 0;
    for (uint32_t i = 0; i < s->n_parts && !rc; i++)
        rc = emit_search(p, s->parts[i], &parts[i], err);
    x.parts = plan_put_list(&p->pb, parts, s->n_parts);
    if (!rc && s->kind == PLAN_SEARCH_ITEMS) {
        x.schema = (uint16_t)emit_schema(p, s->index->schema);
        x.class_oid = index_stored_class(s->index, s->key);
        x.operand_type = s->operand->type;
        x.oper = plan_put_str(&p->pb, s->oper);
    }
    if (!rc && s->operand)
        rc = emit_program(p, NULL, NULL, &s->operand, 1, false, &x.operand, err);
    if (!rc && s->distance)
        rc = emit_program(p, NULL, NULL, &s->distance, 1, false, &x.distance, err);
    if (!rc)
        *out = plan_put(&p->pb, &x, sizeof x);
    return rc;
}

int emit_key_scan(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                  struct err *err)
{
    struct plan_key_scan s = {.with_key = n->with_key,
                              .intersects = n->search && n->search->narrows_child};
    emit_base(p, n, kids, &s.op);
    s.schema = (uint16_t)emit_schema(p, n->schema);
    s.columns = emit_column_ids(p, n, &s.op);
    s.key = emit_key_parts(p, n->rel->object->relation, NULL);
    int rc = n->search ? emit_search(p, n->search, &s.search, err) : 0;
    if (!rc && n->n_terms)
        rc =
            emit_program(p, n->own ? n->own : n, NULL, n->terms, n->n_terms, true, &s.recheck, err);
    if (!rc)
        *out = plan_put(&p->pb, &s, sizeof s);
    return rc;
}

static int emit_value(struct planner *p, struct expr *value, plan_off *out, struct err *err)
{
    return value ? emit_program(p, NULL, NULL, &value, 1, false, out, err) : 0;
}

int emit_vector_scan(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                     struct err *err)
{
    const struct pnearest *search = n->nearest;
    const struct pnode *rows = n->own ? n->own : n;
    struct pnode fetched = {.outs = rows->outs, .n_outs = n->n_ids + n->with_key};
    struct plan_vector_scan s = {.class_oid = search->class_oid,
                                 .type = n->index->keys[search->key].type_oid,
                                 .key = search->key,
                                 .dimensions = search->dimensions,
                                 .lists = search->lists,
                                 .entry_us = (float)search->entry_us,
                                 .row_us = (float)search->row_us,
                                 .exact_us = (float)search->exact_us};
    emit_base(p, n, kids, &s.op);
    s.table_schema = (uint16_t)emit_schema(p, n->schema);
    s.index_schema = (uint16_t)emit_schema(p, n->index->schema);
    s.columns = plan_put_list(&p->pb, n->ids, n->n_ids);
    if (emit_value(p, search->query, &s.query, err) || emit_value(p, n->limit, &s.limit, err) ||
        emit_value(p, n->offset, &s.offset, err) ||
        emit_program(p, &fetched, NULL, &search->distance, 1, false, &s.distance, err) ||
        (n->n_terms &&
         emit_program(p, &fetched, NULL, n->terms, n->n_terms, true, &s.filter, err)) ||
        (search->cutoff && emit_program(p, rows, NULL, &search->cutoff, 1, true, &s.cutoff, err)))
        return err->code;
    *out = plan_put(&p->pb, &s, sizeof s);
    return 0;
}

static void describe_search(struct planner *p, const struct psearch *s, struct buf *out)
{
    buf_put_text(out, "(");
    for (uint32_t i = 0; i < s->n_parts; i++) {
        buf_put_text(out, !i ? "" : s->kind == PLAN_SEARCH_AND ? " AND " : " OR ");
        describe_search(p, s->parts[i], out);
    }
    if (s->kind == PLAN_SEARCH_ITEMS) {
        buf_printf(out, "%s: ", s->index->name);
        expr_print(p, s->subject, out);
        buf_printf(out, " %s %s", s->oper, s->each ? "ANY " : "");
    } else if (s->kind == PLAN_SEARCH_CTID) {
        buf_put_text(out, s->each ? "ctid = ANY " : "ctid = ");
    }
    if (s->operand)
        expr_print(p, s->operand, out);
    if (s->distance) {
        buf_put_text(out, " within ");
        expr_print(p, s->distance, out);
    }
    buf_put_text(out, ")");
}

void describe_key_scan(struct planner *p, const struct pnode *n, struct buf *title,
                       struct buf *details)
{
    buf_printf(title, "Key Set Scan on %s", n->rel->object->name);
    if (!n->search)
        return;
    buf_put_text(details, "Index Search: ");
    describe_search(p, n->search, details);
}
