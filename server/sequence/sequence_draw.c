/* sequence_draw.c: takes values from a sequence's counter, or else from its locked row. */
#include "server/sequence/sequence_draw.h"

#include <assert.h>
#include <string.h>

#include "base/config/optimization.h"
#include "server/sequence/sequence.h"

struct kv_counter_state sequence_state_of(const struct datum *columns)
{
    return (struct kv_counter_state){.last = columns[0].u.i64, .is_called = columns[1].u.b};
}

void sequence_state_put(struct kv_counter_state state, struct datum *columns)
{
    columns[0] = datum_i64(state.last);
    columns[1] = (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .u.b = state.is_called};
}

struct kv_counter_options sequence_options_of(const struct cat_sequence *definition)
{
    return (struct kv_counter_options){.increment = definition->increment,
                                       .min = definition->min,
                                       .max = definition->max,
                                       .cycle = definition->cycle};
}

struct row_update sequence_row_update(struct sql_node *node, uint32_t db_oid, uint32_t oid,
                                      struct datum *key)
{
    key[0] = datum_i64(db_oid);
    key[1] = datum_i64(oid);
    return (struct row_update){.node = node,
                               .storage = CATALOG_SEQUENCE,
                               .key = key,
                               .n_key = 2,
                               .column_ids = {3, 4},
                               .n_columns = 2};
}

static struct kv_counter_request request_for(const struct row_update *row)
{
    struct buf key = {0};
    row_update_key(row, &key);
    struct kv_counter_request request = {.storage = row->storage, .key_len = (uint32_t)key.len};
    assert(key.data && key.len <= sizeof request.key);
    memcpy(request.key, key.data, key.len);
    buf_done(&key);
    return request;
}

static int read_counter(struct task *task, const struct row_update *row,
                        struct kv_counter_answer *counter, struct err *err)
{
    if (row->memory)
        return 0;
    struct kv_counter_request request = request_for(row);
    return kv_counter_read(task, row->node->kv, &request, row->options.deadline_ns, counter, err);
}

int sequence_row_begin(struct task *task, struct row_update *row, struct datum *columns,
                       bool *found, struct err *err)
{
    struct kv_counter_answer counter = {.outcome = KV_COUNTER_NONE};
    /* Without a lock the counter is read first, because it may be written back at any time. */
    int rc = row->looks ? read_counter(task, row, &counter, err) : 0;
    if (!rc)
        rc = row_update_begin(task, row, columns, found, err);
    if (rc || !*found)
        return rc;
    if (!row->looks && (rc = read_counter(task, row, &counter, err)))
        row_update_cancel(task, row);
    else if (counter.outcome == KV_COUNTER_SERVED)
        sequence_state_put(counter.state, columns);
    return rc;
}

/* Makes one attempt to take values under the row's lock. Sets *again if the attempt certainly had
 * no effect and must be repeated. */
static int draw_locked(struct task *task, struct row_update *row, int64_t start,
                       struct kv_counter_request *request, struct kv_counter_answer *answer,
                       bool *again, struct err *err)
{
    struct datum columns[2];
    bool found;
    *again = false;
    int rc = row_update_begin(task, row, columns, &found, err);
    if (rc)
        return rc;
    request->row = found ? sequence_state_of(columns) : (struct kv_counter_state){.last = start};
    if (found && !row->within && !row->memory) {
        rc = kv_counter_reserve(task, row->txn, request, answer, err);
    } else {
        answer->state = request->row;
        answer->range = kv_counter_advance(&request->options, &answer->state, request->wanted);
        answer->outcome = answer->range.count ? KV_COUNTER_MUST_WRITE : KV_COUNTER_SERVED;
    }
    if (rc || answer->outcome != KV_COUNTER_MUST_WRITE) {
        row_update_cancel(task, row);
        *again = rc == ERR_SERIALIZATION_FAILURE;
        return *again ? 0 : rc;
    }
    sequence_state_put(answer->state, columns);
    return row_update_end(task, row, columns, again, err);
}

int sequence_draw(struct task *task, struct row_update *row, const struct cat_sequence *definition,
                  uint64_t wanted, struct kv_counter_range *range, struct err *err)
{
    struct kv_counter_request request = request_for(row);
    struct kv_counter_answer answer = {.outcome = KV_COUNTER_NONE};
    request.options = sequence_options_of(definition);
    request.options.allows_gaps = row->allows_gaps;
    request.wanted = wanted;
    bool has_counter = !row->within && !row->memory && OPTIMIZATION(sequence_counter);
    int rc = 0;
    for (bool again = true; again && !rc;) {
        if (has_counter)
            rc = kv_counter_draw(task, row->node->kv, catalog_storage_schema(row->storage),
                                 &request, &row->options, &answer, err);
        again = !has_counter || answer.outcome == KV_COUNTER_NONE;
        if (again && !rc)
            rc = draw_locked(task, row, definition->start, &request, &answer, &again, err);
    }
    if (!rc)
        *range = answer.range;
    return rc;
}
