#include "server/session/ddl_event.h"

#include <stdlib.h>

#include "base/mem.h"

struct ddl_event *ddl_event_push(struct session *s, const struct command_result *statement)
{
    struct ddl_event *event = mem_alloc(sizeof *event);
    *event = (struct ddl_event){.outer = s->ddl_event, .statement = statement};
    arena_init(&event->arena, &s->account);
    s->ddl_event = event;
    return event;
}

void ddl_event_pop(struct session *s, const struct command_result *statement)
{
    struct ddl_event *event = ddl_event_of(s, statement);
    if (!event)
        return;
    uint32_t count;
    const struct catalog_change *undo = ddl_event_list_undo(event, &count);
    for (uint32_t i = 0; i < count; i++)
        cat_object_unref(undo[i].object);
    s->ddl_event = event->outer;
    buf_done(&event->undo);
    buf_done(&event->commands);
    buf_done(&event->drops);
    intmap_done(&event->changed);
    intmap_done(&event->named);
    arena_done(&event->arena);
    free(event);
}

bool ddl_event_prevents_job(struct session *s)
{
    if (!ddl_event_is_awaited(s))
        return false;
    bool is_detached = s->settings->s.detach_jobs;
    session_notice(s, is_detached ? "WARNING" : "NOTICE", is_detached ? ERR_WARNING : ERR_OK,
                   "%s, because an event trigger must be able to roll the statement back",
                   is_detached ? "detach_jobs is ignored" : "no job is created");
    return true;
}

bool ddl_event_has_effects(const struct session *s)
{
    const struct session_txn *t = &s->txn;
    if (!s->ddl_event || s->settings->s.detach_jobs) /* A detached statement succeeds at once. */
        return false;
    for (uint32_t i = 0; t->locks && i < t->locks->n; i++)
        if (t->locks->held[i].mode == KV_ROW_EXCLUSIVE)
            return true;
    return !catalog_overlay_empty(t->overlay) || t->notify || s->settings != t->settings;
}

void ddl_event_note_change(struct ddl_event *event, uint32_t oid, const struct cat_object *old)
{
    if (!event || intmap_get(&event->changed, oid))
        return;
    struct catalog_change change = {oid, old ? cat_object_ref(old) : NULL};
    intmap_put(&event->changed, oid, event);
    buf_put(&event->undo, &change, sizeof change);
}

void ddl_event_note_named(struct ddl_event *event, const uint32_t *oids, uint32_t count)
{
    if (!event || event->has_named)
        return;
    event->has_named = true;
    for (uint32_t i = 0; i < count; i++)
        intmap_put(&event->named, oids[i], event);
}

const struct catalog_change *ddl_event_list_undo(const struct ddl_event *event, uint32_t *count)
{
    *count = (uint32_t)(event->undo.len / sizeof(struct catalog_change));
    return (const struct catalog_change *)event->undo.data;
}

struct catalog_view ddl_event_view_before(const struct ddl_event *event,
                                          const struct catalog_view *view, struct arena *arena)
{
    struct catalog_change *own = NULL;
    uint32_t count = view->overlay ? catalog_overlay_changes(view->overlay, arena, &own) : 0;
    struct catalog *now = catalog_apply(view->catalog, own, count, catalog_version(view->catalog));
    const struct catalog_change *undo = ddl_event_list_undo(event, &count);
    struct catalog_view before = *view;
    before.overlay = NULL;
    before.catalog = catalog_apply(now, undo, count, catalog_version(now));
    catalog_unref(now);
    return before;
}
