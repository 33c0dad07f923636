/* transition_table.c: the parameters of transition tables, and the pages of large ones. */
#include "server/routine/transition_table.h"

#include "base/runtime/compute.h"
#include "executor/record_log.h"

enum { ARG_FIRST_ROWS = 1, ARG_NUMBER };

void transition_table_declare(const struct frame *f, struct prepared *pr,
                              struct planner_variables *variables)
{
    for (int i = 0; i < 2; i++) {
        if (!f->tables[i].name)
            continue;
        variables->tables[i].name = arena_strdup(&pr->arena, f->tables[i].name);
        variables->tables[i].param = pr->n_types;
        variables->tables[i].has_pages = f->tables[i].rest != NULL;

        pr->types[pr->n_types++] = f->tables[i].type;
        if (f->tables[i].rest)
            pr->types[pr->n_types++] = TYPE_INT8;
    }
}

bool transition_table_is_declared(const struct frame *f, const struct planner_variables *variables)
{
    for (int i = 0; variables && i < 2; i++)
        if (f->tables[i].name && variables->tables[i].has_pages != (f->tables[i].rest != NULL))
            return false;
    return true;
}

void transition_table_pass(const struct frame *f, const struct planner_variables *variables,
                           struct datum *values)
{
    for (int i = 0; i < 2; i++) {
        if (variables->tables[i].name)
            values[variables->tables[i].param] = f->tables[i].rows;
        if (variables->tables[i].has_pages)
            values[variables->tables[i].param + 1] = datum_i64(f->tables[i].number);
    }
}

static const struct record_log *find_pages(const struct frame *f, int64_t number)
{
    for (; f; f = f->caller)
        for (int i = 0; i < 2; i++)
            if (f->tables[i].number == number)
                return f->tables[i].rest;
    return NULL;
}

static int copy_pages(struct task *task, const struct record_log *log, struct host_pages *to,
                      struct err *err)
{
    struct buf chunk = {0};
    uint64_t end = record_log_size(log);
    int rc = 0;
    for (uint64_t offset = 0; !rc && offset < end; offset += chunk.len) {
        rc = record_log_read(task, log, offset, end, &chunk, err);
        for (size_t at = 0; !rc && at < chunk.len;) {
            uint32_t size = load_le32(chunk.data + at);
            struct datum page = datum_bytes(chunk.data + at + RECORD_LOG_HEADER_BYTES, size);
            at += RECORD_LOG_HEADER_BYTES + (size_t)size;
            rc = to->add(to, &page, err) ? err->code : compute_check(1 + TASK_BYTES(size), err);
        }
    }
    buf_done(&chunk);
    return rc;
}

int transition_table_deliver(const struct frame *f, struct func_call *call, struct err *err)
{
    const struct record_log *rest = find_pages(f, vec_datum(&call->args[ARG_NUMBER], 0).u.i64);
    call->failed = 0;
    if (!rest)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot read a transition table after its trigger has returned");

    struct host_pages *to = call->host->pages;
    struct datum first_rows = vec_datum(&call->args[ARG_FIRST_ROWS], 0);
    if (bug_if(!to || call->n != 1, err) || to->add(to, &first_rows, err) ||
        copy_pages(call->task, rest, to, err))
        return err->code;

    struct array_builder no_rows;
    array_begin(&no_rows, TYPE_RECORD);
    ((struct bytes_view *)call->out->data)[call_row(call, 0)] =
        array_end(&no_rows, call->arena).u.bytes;
    return 0;
}
