#include "server/statement/event_fire.h"

#include <string.h>

#include "parser/statement_kind.h"
#include "server/routine/routine.h"
#include "server/schema/common/ddl.h"
#include "server/statement/statement_int.h"

static bool may_fire(struct session *s)
{
    struct buf value = {0};
    if (s->is_background || !catalog_view_next(&s->view, CLASS_EVENT_TRIGGER, &(uint64_t){0}))
        return false;
    (void)setting_value(s, "event_triggers", &value, NULL);
    bool is_off = strcmp(buf_text(&value), "off") == 0;
    buf_done(&value);
    return !is_off;
}

static int fire(struct task *task, struct session *s, const char *event, const char *tag,
                struct err *err)
{
    const struct statement_params *params = s->params;
    uint32_t *functions;
    int rc = session_view_refresh(task, s, err);
    if (rc)
        return rc;
    uint32_t count = event_trigger_list(s, event, tag, &s->ddl_event->arena, &functions);
    s->params = NULL;
    for (uint32_t i = 0; !rc && i < count; i++) {
        rc = routine_call_event_trigger(task, s, functions[i], event, tag, err);
        if (!rc)
            rc = session_view_refresh(task, s, err);
    }
    s->params = params;
    return rc;
}

static int fire_start(struct task *task, const struct utility_run *u,
                      const struct command_result *result, struct err *err)
{
    struct session *s = u->s;
    char tag[COMMAND_TAG_BYTES];
    uint32_t *functions;
    ddl_event_pop(s, result); /* An earlier attempt may have left a record. */
    if (!may_fire(s) || s->view_state.keeps_seen || !event_trigger_covers(u->node))
        return 0;
    struct ddl_event *event = ddl_event_push(s, result);
    if (fire(task, s, "ddl_command_start", statement_tag(u->node, tag), err))
        return err->code;
    event->wants_commands =
        event_trigger_list(s, "ddl_command_end", tag, &event->arena, &functions) > 0;
    event->wants_drops = event_trigger_may_drop(u->node) &&
                         event_trigger_list(s, "sql_drop", tag, &event->arena, &functions) > 0;
    return 0;
}

static int fire_end(struct task *task, const struct utility_run *u, struct ddl_event *event,
                    struct err *err)
{
    char tag[COMMAND_TAG_BYTES];
    (void)statement_tag(u->node, tag);
    event->is_in_sql_drop = true;
    int rc = event->drops.len ? fire(task, u->s, "sql_drop", tag, err) : 0;
    event->is_in_sql_drop = false;
    if (!rc && event->wants_commands)
        rc = fire(task, u->s, "ddl_command_end", tag, err);
    event->has_fired = !rc;
    return rc;
}

/* Returns whether the view shows the statement's change as complete. */
static bool is_complete(const struct catalog_view *view, const struct index_build *build)
{
    uint32_t at;
    if (build->step == BUILD_DROP_INDEX)
        return !catalog_view_index_by_oid(view, build->index, &at);
    if (build->step == BUILD_DETACH) {
        const struct cat_object *table = catalog_view_object(view, build->table);
        return !table || !table->relation->partition_bound.n;
    }
    return build->step == BUILD_NONE || build->step == BUILD_DONE || build->step == BUILD_FAMILY;
}

int event_fire_run_step(struct task *task, const struct utility_run *u,
                        struct command_result *result, struct err *err)
{
    struct session *s = u->s;
    const struct index_build before = result->build;
    int rc = before.step ? ddl_go_on(task, s, result, err) : fire_start(task, u, result, err);
    if (!rc && !before.step)
        rc = ddl_run(task, s, u->node, u->text, result, err);
    struct ddl_event *event = ddl_event_of(s, result);
    if (rc || !event || event->is_over || !is_complete(&s->view, &result->build))
        return rc;
    rc = fire_end(task, u, event, err);
    if (rc) /* A retry must repeat this step. */
        result->build.step = before.step;
    return rc;
}

void event_fire_note_commit(struct session *s, const struct command_result *result,
                            bool has_committed)
{
    struct ddl_event *event = ddl_event_of(s, result);
    if (!event)
        return;
    event->is_over |= event->has_fired && has_committed;
    event->has_fired = false;
}

static int run_login_triggers(struct task *task, struct session *s, const uint32_t *functions,
                              uint32_t count, struct err *err)
{
    int rc = 0;
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    for (uint32_t i = 0; !rc && i < count; i++) {
        rc = session_view_refresh(task, s, err);
        if (!rc)
            rc = routine_call_event_trigger(task, s, functions[i], "login", "LOGIN", err);
    }
    if (!rc)
        rc = session_sync(task, s, err);
    if (rc)
        session_fail(task, s);
    session_message_end(s, true);
    return rc;
}

int session_fire_login(struct task *task, struct session *s, struct err *err)
{
    struct arena arena;
    uint32_t *functions;
    if (!may_fire(s))
        return 0;
    arena_init(&arena, &s->account);
    uint32_t count = event_trigger_list(s, "login", "LOGIN", &arena, &functions);
    int rc = count ? run_login_triggers(task, s, functions, count, err) : 0;
    arena_done(&arena);
    return rc;
}
