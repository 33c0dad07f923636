/* emit_capture.c: puts the relation record and the row filters of a table into a plan. */
#include "planner/opt/emit/emit_capture.h"

#include "planner/bind/stored/bind_virtual.h"
#include "planner/opt/access/partition_pruning.h"

int emit_capture_bind_filter(struct planner *p, const struct rel *rel,
                             const struct published *published, struct expr **out, struct err *err)
{
    const char *text = published->filter;
    struct expr *e;
    int rc = published->depth ? bind_partition_stored(p->b, rel, published->table, text, &e, err)
                              : bind_stored(p->b, rel->object, rel->number, text, &e, err);
    if (rc || coerce_bool(p->b, e, "PUBLICATION WHERE", &e, err) ||
        bind_virtual_expand(p->b, rel, &e, err))
        return err->code;
    *out = e;
    return 0;
}

static bool is_surely_read(const struct rel *partition)
{
    for (const struct partition_node *node = partition->read; node; node = node->next)
        if (node->table->oid == partition->object->oid)
            return !node->when;
    return false;
}

plan_off emit_identity_error(struct planner *p, const struct rel *rel, uint8_t command,
                             bool has_set)
{
    uint8_t action = command == PLAN_DELETE && !has_set ? PUBLISH_DELETE : PUBLISH_UPDATE;
    struct err found;
    if ((command == PLAN_INSERT && !has_set) ||
        !capture_spec_check_identity(p->b->view, rel->object, action, &found))
        return 0;
    struct plan_identity_error error = {.code = found.code, .is_surely_read = is_surely_read(rel)};
    error.message = plan_put_str(&p->pb, found.message);
    error.detail = plan_put_str(&p->pb, found.detail);
    error.hint = plan_put_str(&p->pb, found.hint);
    return plan_put(&p->pb, &error, sizeof error);
}

plan_off emit_capture(struct planner *p, const struct capture_spec *spec, const plan_off *filters)
{
    struct plan_capture capture = {.record_hash = spec->record_hash,
                                   .database = p->b->view->db_oid,
                                   .actions = spec->actions,
                                   .has_full_identity = spec->table.identity == 'f',
                                   .marks_unchanged = spec->marks_unchanged,
                                   .record.len = spec->record_len};
    capture.record.at = plan_put(&p->pb, spec->record, spec->record_len);
    capture.filters = plan_put_list(&p->pb, filters, spec->filter_count);
    capture.identity = plan_put_list(&p->pb, spec->identity, spec->identity_count);
    capture.unread = plan_put_list(&p->pb, spec->unread, spec->unread_count);
    capture.named_types = plan_put_list(&p->pb, spec->named_types, spec->table.column_count);
    return plan_put(&p->pb, &capture, sizeof capture);
}
