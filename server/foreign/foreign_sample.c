/* foreign_sample.c: reads a sample through a wrapper, and builds statistics from it. */
#include "server/foreign/foreign_sample.h"

enum { VALUES_MAX = 300000, MEMORY_DIVISOR = 16 };

struct sampler {
    struct task *task;
    struct session *session;
    struct type_env env;
    const struct cat_object *table;
    struct arena arena;
    struct stat_sample *columns;
    uint32_t column_count, row_count, rows_max;
};

static int read_rows(struct sampler *s, struct foreign_scan *scan, struct err *err)
{
    uint64_t bytes_max = s->session->node->memory.limit_bytes / MEMORY_DIVISOR;
    for (; s->row_count < s->rows_max && s->arena.total_bytes < bytes_max; s->row_count++) {
        const struct foreign_value *row;
        if (scan->next(s->task, scan, &row, err))
            return err->code;
        if (!row)
            break;
        for (uint32_t i = 0; i < s->column_count; i++) {
            struct stat_sample *column = &s->columns[i];
            struct datum value;
            if (foreign_value_parse(&s->env, s->table,
                                    cat_column_at(s->table->relation, column->attnum), row[i],
                                    &s->arena, &value, err))
                return err->code;
            column->values[column->n++] = datum_copy(&value, &s->arena);
        }
        task_tick(s->task, s->column_count);
    }
    return 0;
}

static int read_sample(struct sampler *s, uint64_t *row_count, struct err *err)
{
    const struct foreign_wrapper *wrapper = NULL;
    struct foreign_scan *scan = NULL;
    struct buf query = {0};
    int rc = foreign_wrapper_find(&s->session->view, s->table, &wrapper, err);
    if (!rc)
        rc = wrapper->plan_sample(s->task, s->session, s->table, s->rows_max, row_count, &query,
                                  err);
    struct foreign_request request = {.view = &s->session->view,
                                      .table = s->table,
                                      .role = s->table->owner,
                                      .query = buf_text(&query),
                                      .column_count = s->column_count,
                                      .account = &s->session->account};
    rc = rc ? rc : wrapper->open_scan(s->task, s->session, &request, &scan, err);
    buf_done(&query);
    if (rc)
        return rc;
    rc = read_rows(s, scan, err);
    scan->close(scan);
    return rc;
}

int foreign_sample(struct task *task, struct session *s, const struct type_env *env,
                   const struct cat_object *table, uint32_t rows_max, struct arena *arena,
                   struct stat_table *out, struct err *err)
{
    const struct cat_relation *r = table->relation;
    uint32_t affordable = VALUES_MAX / (r->n_columns + 1);
    struct sampler sampler = {task, s, foreign_value_env(env), table,
                              .rows_max = rows_max < affordable ? rows_max : affordable};
    arena_init(&sampler.arena, &s->account);
    sampler.columns = arena_array(&sampler.arena, struct stat_sample, r->n_columns + 1);
    for (const struct cat_column *c = r->columns; c < r->columns + r->n_columns; c++)
        if (!c->dropped && !c->is_virtual)
            sampler.columns[sampler.column_count++] = (struct stat_sample){
                .attnum = c->attnum,
                .type = c->type_oid,
                .values = arena_array(&sampler.arena, struct datum, sampler.rows_max)};
    *out = (struct stat_table){.analyzed = true};
    int rc = read_sample(&sampler, &out->rows, err);
    out->sampled = sampler.row_count;
    out->columns = arena_array(arena, struct stat_column, sampler.column_count + 1);
    for (uint32_t i = 0; !rc && sampler.row_count && i < sampler.column_count; i++) {
        const struct type_info *type = type_info(sampler.columns[i].type);
        if ((type->flags & TYPE_ORDERED) && type->category != 'P')
            stat_build(&sampler.columns[i], (double)out->rows, arena,
                       &out->columns[out->n_columns++]);
        task_tick(task, sampler.row_count);
    }
    arena_done(&sampler.arena);
    return rc;
}
