/* utility_rows.c: sends rows of text as the result of utility statements such as SHOW and EXPLAIN.
 */
#include <string.h>

#include "server/command/command.h"
#include "server/sequence/sequence.h"

int utility_send_text(struct task *task, struct utility_run *u, const struct result_shape *shape,
                      const char *const *cells, uint32_t n_rows, struct err *err)
{
    struct session *s = u->s;
    if (u->describe)
        s->client->ops->describe(s->client, shape);
    const struct result_shape *formats = u->shape && u->shape->n == shape->n ? u->shape : shape;
    for (uint32_t first = 0; first < n_rows; first += BATCH_ROWS) {
        uint32_t n = n_rows - first < BATCH_ROWS ? n_rows - first : BATCH_ROWS;
        struct batch *b = batch_create(shape->n, &s->account);
        b->n_rows = n;
        for (uint32_t c = 0; c < shape->n; c++) {
            vec_alloc(&b->cols[c], PHYS_BYTES, n, b->arena);
            for (uint32_t r = 0; r < n; r++) {
                const char *text = cells[(size_t)(first + r) * shape->n + c];
                if (!text)
                    vec_set_null(&b->cols[c], r, b->arena);
                else
                    ((struct bytes_view *)b->cols[c].data)[r] =
                        view_of(text, (uint32_t)strlen(text));
            }
        }
        int rc = sequence_before_output(task, s, err);
        if (!rc)
            rc = u->keeps ? portal_keep(u->keeps, b, err)
                          : s->client->ops->rows(task, s->client, &s->type_env, formats, b, err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
    return 0;
}

void utility_text_shape(struct arena *arena, struct result_shape *shape, uint32_t n,
                        const char *const *names)
{
    shape->has_rows = true;
    shape->n = n;
    shape->columns = arena_array(arena, struct result_column, n);
    for (uint32_t i = 0; i < n; i++)
        shape->columns[i] =
            (struct result_column){.name = names[i], .type_oid = TYPE_TEXT, .typmod = -1};
}
