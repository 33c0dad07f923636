/* reserved_name.c: checks the names in statements and in the bodies of routines. */
#include "server/session/reserved_name.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "parser/control_name.h"
#include "types/stored/stored_name.h"

int reserved_name_check(struct task *task, struct session *s, const char *text, size_t len,
                        struct err *err)
{
    if (s->is_background || !control_name_may_occur(text, len))
        return 0;
    struct parse_options options = {!s->settings->s.standard_conforming_strings};
    struct arena arena;
    arena_init(&arena, &s->account);
    bool computes = compute_open(task);
    int rc = control_name_check(text, len, &options, stored_name_is_reserved, &arena, err);
    compute_close(task, computes);
    arena_done(&arena);
    return rc;
}

int reserved_name_check_body(struct session *s, const char *body, struct err *err)
{
    return reserved_name_check(s->task, s, body, strlen(body), err);
}
