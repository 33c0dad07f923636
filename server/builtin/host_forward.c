/* host_forward.c: lists the built-in functions that a proxy session can answer. */
#include "server/builtin/host_forward.h"

#include "base/mem.h"

/* The cached values of a sequence belong to the session that has drawn them. */
static bool is_cached_sequence(const struct host_answer *a)
{
    const struct cat_object *obj = catalog_view_object(a->view, arg_oid(a, 0));
    return obj && obj->relation && obj->relation->sequence && obj->relation->sequence->cache > 1;
}

/* A statement that returns to its origin after nextval leaves a gap in the sequence. Only the round
 * trips to a distant leader are worth that risk. */
static bool may_draw_value(const struct session *s)
{
    return s->forward->is_plain_insert || session_forward_only_if_distant(s);
}

/* A function that is not listed runs at the origin, which is always correct. */
static bool works_in_proxy(const struct host_answer *a, enum host_func func)
{
    const struct session *s = a->host->session;
    switch (func) {
    case HOST_NEXTVAL:
        return may_draw_value(s) && !session_must_return(s) && !is_cached_sequence(a);
    case HOST_CURRVAL:
    case HOST_LASTVAL:
    case HOST_CURRENT_DATABASE:
    case HOST_CURRENT_SCHEMA:
    case HOST_CURRENT_SCHEMAS:
    case HOST_CURRENT_USER:
    case HOST_GETPGUSERNAME:
    case HOST_SESSION_USER:
    case HOST_CURRENT_SETTING:
    case HOST_CURRENT_SETTING_MISSING_OK:
    case HOST_CURRENT_QUERY:
    case HOST_PG_BACKEND_PID:
    case HOST_PG_TRIGGER_DEPTH:
    case HOST_PG_HAS_ROLE_NAME:
    case HOST_PG_HAS_ROLE_NAME_NAME:
    case HOST_PG_GET_SERIAL_SEQUENCE:
    case HOST_FORMAT_TYPE:
    case HOST_SEARCH_STEPS:
    case HOST_UUIDV7:
    case HOST_UUIDV7_SHIFTED:
        return true;
    default:
        return false;
    }
}

int host_check_forwarding(const struct host_answer *a, enum host_func func, struct err *err)
{
    const struct session *s = a->host->session;
    return s->forward && !works_in_proxy(a, func) ? session_require_origin(s, err) : 0;
}

int64_t *host_uuid_ticks(struct session *s)
{
    if (!s->builtins)
        s->builtins = mem_zalloc(1, sizeof *s->builtins);
    return &s->builtins->last_uuid_ticks;
}
