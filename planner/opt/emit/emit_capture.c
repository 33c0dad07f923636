/* emit_capture.c: puts the relation record and the row filters of a table into a plan. */
#include "planner/opt/emit/emit_capture.h"

#include "planner/bind/bind_virtual.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/publication/capture_spec.h"

static int emit_filter(struct planner *p, const struct rel *rel, const struct pnode *row,
                       const struct published *published, plan_off *out, struct err *err)
{
    const char *text = published->filter;
    struct catalog_view view = *p->b->view;
    struct expr *e;
    view.env = NULL;
    view.analyzer = NULL;
    /* The columns of an ancestor have the same names, but may have other numbers. */
    if (published->depth &&
        bound_to_sql(&view, text, published->table->oid, false, p->arena, &text, err))
        return err->code;
    if (bind_stored(p->b, rel->object, rel->number, text, &e, err) ||
        coerce_bool(p->b, e, "PUBLICATION WHERE", &e, err) ||
        bind_virtual_expand(p->b, rel, &e, err))
        return err->code;
    return emit_program(p, row, NULL, &e, 1, false, out, err);
}

static plan_off emit_identity_error(struct planner *p, const struct cat_object *table,
                                    uint8_t action)
{
    struct err found;
    if (!capture_spec_check_identity(p->b->view, table, action, &found))
        return 0;
    struct plan_identity_error error = {.code = found.code};
    error.message = plan_put_str(&p->pb, found.message);
    error.detail = plan_put_str(&p->pb, found.detail);
    error.hint = plan_put_str(&p->pb, found.hint);
    return plan_put(&p->pb, &error, sizeof error);
}

int emit_capture(struct planner *p, const struct rel *rel, const struct pnode *row, uint8_t command,
                 bool has_set, struct plan_target *target, struct err *err)
{
    if (command != PLAN_INSERT || has_set)
        target->identity_error = emit_identity_error(
            p, rel->object, command == PLAN_DELETE && !has_set ? PUBLISH_DELETE : PUBLISH_UPDATE);
    struct capture_spec spec = capture_spec_make(p->b->view, rel->object, p->arena);
    if (!spec.actions)
        return 0;
    uint32_t *filters = arena_array(p->arena, uint32_t, spec.filter_count + 1);
    for (uint32_t i = 0; i < spec.filter_count; i++)
        if (emit_filter(p, rel, row, &spec.filters[i], &filters[i], err))
            return err->code;
    struct plan_capture capture = {.record_hash = spec.record_hash,
                                   .database = p->b->view->db_oid,
                                   .actions = spec.actions,
                                   .has_full_identity = spec.table.identity == 'f',
                                   .record.len = spec.record_len};
    capture.record.at = plan_put(&p->pb, spec.record, spec.record_len);
    capture.filters = plan_put_list(&p->pb, filters, spec.filter_count);
    capture.identity = plan_put_list(&p->pb, spec.identity, spec.identity_count);
    capture.named_types = plan_put_list(&p->pb, spec.named_types, spec.table.column_count);
    target->capture = plan_put(&p->pb, &capture, sizeof capture);
    return 0;
}
