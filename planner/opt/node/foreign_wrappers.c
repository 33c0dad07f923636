/* foreign_wrappers.c: the planner's table of the built-in foreign data wrappers. */
#include "planner/opt/node/foreign_wrappers.h"

#include <string.h>

#include "planner/catalog/foreign.h"
#include "planner/opt/node/access_term.h"

#define WRAPPER(handler, planner, wrapper) extern const struct foreign_planner planner;
#include "types/builtin/wrapper.def"
#undef WRAPPER

static const struct {
    const char *handler;
    const struct foreign_planner *planner;
} wrappers[] = {
#define WRAPPER(handler, planner, wrapper) {handler, &(planner)},
#include "types/builtin/wrapper.def"
#undef WRAPPER
    {0}};

const struct foreign_planner *foreign_wrappers_find(const struct planner *p, const struct rel *rel)
{
    const char *handler = foreign_handler_symbol(p->opt->view, rel->object);
    size_t i = 0;
    while (wrappers[i].handler && strcmp(wrappers[i].handler, handler) != 0)
        i++;
    return wrappers[i].planner;
}

static bool is_value(const void *planner, const struct expr *e)
{
    return is_known_before(planner, e);
}

struct foreign_query foreign_wrappers_begin(struct planner *p, const struct rel *rel)
{
    return (struct foreign_query){p->opt->view, p->arena, rel, is_value, p};
}
