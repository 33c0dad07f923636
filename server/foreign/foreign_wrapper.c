/* foreign_wrapper.c: finds a wrapper's code, and keeps its state in sessions. */
#include "server/foreign/foreign_wrapper.h"

#include <assert.h>

#include "executor/foreign_write.h"
#include "planner/catalog/foreign.h"

#define WRAPPER(handler, planner, wrapper) extern const struct foreign_wrapper wrapper;
#include "types/builtin/wrapper.def"
#undef WRAPPER

static const struct {
    const char *handler;
    const struct foreign_wrapper *wrapper;
} wrappers[] = {
#define WRAPPER(handler, planner, wrapper) {handler, &(wrapper)},
#include "types/builtin/wrapper.def"
#undef WRAPPER
    {0}};

int foreign_wrapper_find(const struct catalog_view *view, const struct cat_object *object,
                         const struct foreign_wrapper **out, struct err *err)
{
    const char *handler = foreign_handler_symbol(view, object);
    size_t i = 0;
    while (wrappers[i].handler && strcmp(wrappers[i].handler, handler) != 0)
        i++;
    if (!wrappers[i].handler)
        return foreign_refuse_handler(view, object, err);
    *out = wrappers[i].wrapper;
    return 0;
}

int foreign_wrapper_open_scan(struct task *task, void *session,
                              const struct foreign_request *request, struct foreign_scan **out,
                              struct err *err)
{
    const struct foreign_wrapper *wrapper = NULL;
    if (foreign_wrapper_find(request->view, request->table, &wrapper, err))
        return err->code;
    assert(wrapper);
    return wrapper->open_scan(task, session, request, out, err);
}

int foreign_wrapper_write(struct task *task, void *session, struct foreign_write *write,
                          struct err *err)
{
    const struct foreign_wrapper *wrapper = NULL;
    if (foreign_wrapper_find(write->view, write->table, &wrapper, err))
        return err->code;
    assert(wrapper);
    if (!wrapper->is_updatable(write->view, write->table))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "foreign table \"%s\" does not allow %s", write->table->name,
                       write->command == PLAN_INSERT   ? "inserts"
                       : write->command == PLAN_UPDATE ? "updates"
                                                       : "deletes");
    return write->row_count ? wrapper->write(task, session, write, err) : 0;
}

bool foreign_wrapper_pins_session(const struct session *s)
{
    const struct foreign_state *state = s->foreign_states;
    while (state && !state->is_pinning)
        state = state->next;
    return state;
}

void foreign_wrapper_end_session(struct session *s)
{
    while (s->foreign_states) {
        struct foreign_state *state = s->foreign_states;
        s->foreign_states = state->next;
        state->destroy(state);
    }
}
