/* isolated_batch.c: sends the arguments of rows to a helper process, and takes their results.
 *
 *     request  := u64 offset of the row function, u32 OID, u8 kind of the results, u32 node, row...
 *     row      := u32 position, u32 index, u8 count, value x count
 *     response := item...
 *     item     := ITEM_RESULT, u32 index, value
 *               | ITEM_ERROR, u32 position, the error (rpc_err_store)
 *               | ITEM_VERSION, u64 offset of a struct isolated_version, sized text
 *     value    := VALUE_SAME | u8 kind + VALUE_NULL | PHYS_BYTES, u32 length, bytes
 *               | u8 kind, bytes
 *
 * VALUE_SAME stands for the last long value of that argument. Both sides are the same build, but
 * the node checks a response, because a library may have corrupted the memory of its helper.
 */
#include "types/func/isolated_batch.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/os/helper_process.h"
#include "base/rpc/rpc.h"
#include "base/runtime/env.h"
#include "base/runtime/log.h"
#include "types/type/type_module.h"

enum { VALUE_SAME = 0, VALUE_NULL = 128 };
enum { ITEM_RESULT = 1, ITEM_ERROR, ITEM_VERSION };

static void put_value(struct buf *out, const struct datum *value)
{
    buf_put_u8(out, value->kind | (value->null ? VALUE_NULL : 0));
    if (value->null)
        return;
    if (value->kind == PHYS_BYTES) {
        buf_put_le32(out, value->u.bytes.len);
        buf_put(out, view_data(&value->u.bytes), value->u.bytes.len);
    } else {
        buf_put(out, &value->u, phys_width[value->kind]);
    }
}

/* The value points into the message. */
static struct datum take_value(struct buf_reader *in, uint8_t tag)
{
    struct datum value = datum_null(tag & ~VALUE_NULL);
    if (tag >= PHYS_KIND_COUNT)
        return value;
    uint32_t len = tag == PHYS_BYTES ? buf_take_le32(in) : phys_width[tag];
    const uint8_t *data = buf_take(in, len);
    if (!data)
        return value;

    if (tag == PHYS_BYTES)
        return datum_bytes(data, len);
    value.null = false;
    memcpy(&value.u, data, len);
    return value;
}

static struct {
    /* A helper lists the libraries that it has loaded, and a node those that it has asked about. */
    struct isolated_version *_Atomic libraries;
    uint32_t node_id; /* Only a helper has it. */
} process;

static void list_version(struct isolated_version *version)
{
    version->next = process.libraries;
    while (!atomic_compare_exchange_weak(&process.libraries, &version->next, version))
        continue;
}

/* ---- in the helper ---- */

uint32_t isolated_batch_node_id(void)
{
    return process.node_id;
}

int isolated_batch_require(struct err *err)
{
    if (helper_process_is_self())
        return 0;
    err->code = ISOLATED_BATCH_REQUIRED;
    return err->code;
}

void isolated_batch_note_version(struct isolated_version *version, const char *text)
{
    version->text = text;
    list_version(version);
}

static void take_arguments(struct buf_reader *request, struct datum *last, struct kern_row *r)
{
    r->n_args = buf_take_u8(request);
    for (uint32_t k = 0; k < r->n_args; k++) {
        uint8_t tag = buf_take_u8(request);
        r->arg[k] = tag == VALUE_SAME ? last[k] : take_value(request, tag);
        if (tag == PHYS_BYTES && r->arg[k].u.bytes.len > VIEW_INLINE)
            last[k] = r->arg[k];
    }
}

static void serve_rows(struct buf_reader *request, struct buf *response)
{
    isolated_row_fn *fn = (isolated_row_fn *)helper_process_address(buf_take_le64(request));
    struct func_call call = {.info = func_info(buf_take_le32(request))};
    uint8_t kind = buf_take_u8(request);
    process.node_id = buf_take_le32(request);

    struct arena arena;
    struct buf text = {0};
    struct datum last[KERN_ROW_ARGS_MAX] = {0};
    struct kern_row r = {.call = &call, .arena = &arena, .text = &text};
    struct err err = {0};
    uint32_t position = 0;
    int rc = 0;

    arena_init(&arena, NULL);
    while (!rc && buf_reader_left(request)) {
        position = buf_take_le32(request);
        uint32_t row = buf_take_le32(request);
        take_arguments(request, last, &r);
        r.out = (struct datum){.kind = kind, .dec_scale = -1};
        rc = fn(&r, &err);
        if (!rc) {
            buf_put_u8(response, ITEM_RESULT);
            buf_put_le32(response, row);
            put_value(response, &r.out);
        }
        buf_reset(&text);
        arena_reset(&arena);
    }
    buf_done(&text);
    arena_done(&arena);

    for (const struct isolated_version *v = process.libraries; v; v = v->next) {
        buf_put_u8(response, ITEM_VERSION);
        buf_put_le64(response, helper_process_offset(v));
        buf_put_sized(response, v->text, strlen(v->text));
    }
    if (rc) {
        buf_put_u8(response, ITEM_ERROR);
        buf_put_le32(response, position);
        rpc_err_store(response, &err);
    }
}

/* ---- in the node: responses ---- */

static int refuse_response(struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "malformed response from a helper process");
}

static int check_version(struct buf_reader *in, struct isolated_version *wanted, struct err *err)
{
    uint64_t offset = buf_take_le64(in);
    size_t len = 0;
    const char *found = (const char *)buf_take_sized(in, &len);
    if (!found)
        return refuse_response(err);
    if (wanted && offset == helper_process_offset(wanted)) {
        char *copy = memcpy(mem_zalloc(1, len + 1), found, len);
        if (atomic_compare_exchange_strong(&wanted->text, &(const char *){NULL}, copy))
            list_version(wanted);
        else
            free(copy);
    }

    const struct isolated_version *version = process.libraries;
    while (version && helper_process_offset(version) != offset)
        version = version->next;
    const char *known = version ? version->text : NULL;
    if (!known || (strlen(known) == len && memcmp(known, found, len) == 0))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the library %s was replaced while the node was running", version->library_name);
    err_detail(err, "The node has checked its indexes against version %s, and now finds %.*s.",
               known, err_shown(len), found);
    return err_hint(err, "Restart the node.");
}

static int take_result(struct isolated_batch *batch, struct buf_reader *in, struct err *err)
{
    uint32_t row = buf_take_le32(in);
    struct datum value = take_value(in, buf_take_u8(in));
    if (bug_if(in->bad || row >= batch->row_end || value.kind != batch->out->kind, err))
        return err->code;

    batch->pending_count--;
    if (value.null)
        vec_set_null(batch->out, row, batch->arena);
    else if (value.kind == PHYS_BYTES)
        ((struct bytes_view *)batch->out->data)[row] = value.u.bytes;
    else
        vec_put(batch->out, row, &value, batch->arena);
    return 0;
}

static int take_error(struct isolated_batch *batch, struct buf_reader *in, struct err *err)
{
    uint32_t position = buf_take_le32(in);
    if (in->bad || position < batch->next_position || position > batch->last_position)
        return refuse_response(err);
    batch->next_position = position;
    return rpc_err_load(in->at, buf_reader_left(in), err);
}

/* Computes the pending rows. `wanted` may name a version that the node wants to learn. */
static int flush(struct isolated_batch *batch, struct isolated_version *wanted, struct err *err)
{
    struct helper_request request = {batch->info->name, serve_rows, batch->request.data,
                                     batch->request.len};
    struct buf_reader in = {0};
    int rc = helper_process_call(&request, batch->arena, &in, err);
    while (!rc && buf_reader_left(&in)) {
        uint8_t item = buf_take_u8(&in);
        if (item == ITEM_RESULT)
            rc = take_result(batch, &in, err);
        else if (item == ITEM_VERSION)
            rc = check_version(&in, wanted, err);
        else
            rc = item == ITEM_ERROR ? take_error(batch, &in, err) : refuse_response(err);
    }
    if (!rc && bug_if(batch->pending_count, err))
        rc = err->code;

    batch->pending_count = 0;
    batch->has_failed = rc != 0;
    return rc;
}

/* ---- in the node: requests ---- */

static void begin_request(struct isolated_batch *batch, uint32_t position)
{
    const struct task *task = task_running();
    batch->next_position = position;
    memset(batch->last_args, 0, sizeof batch->last_args);
    batch->request.task = compute_buf().task;

    buf_reset(&batch->request);
    buf_put_le64(&batch->request, helper_process_offset((const void *)batch->fn));
    buf_put_le32(&batch->request, batch->info->oid);
    buf_put_u8(&batch->request, batch->out->kind);
    buf_put_le32(&batch->request, task ? task->env->log->node_id : 0);
}

static int put_argument(struct isolated_batch *batch, uint32_t index, const struct datum *value,
                        struct err *err)
{
    struct buf *request = &batch->request;
    if (value->null || value->kind != PHYS_BYTES || value->u.bytes.len <= VIEW_INLINE) {
        put_value(request, value);
        return 0;
    }

    const struct bytes_view *bytes = &value->u.bytes;
    if (batch->last_args[index].len == bytes->len &&
        memcmp(request->data + batch->last_args[index].offset, bytes->ptr, bytes->len) == 0) {
        buf_put_u8(request, VALUE_SAME);
        return compute_check(COMPUTE_BYTES(bytes->len), err);
    }

    if (bytes->len > BUF_LONG && type_check_room(batch->arena, bytes->len, err))
        return err->code;
    put_value(request, value);
    batch->last_args[index].offset = request->len - bytes->len;
    batch->last_args[index].len = bytes->len;
    return 0;
}

int isolated_batch_add(struct isolated_batch *batch, uint32_t position, uint32_t row,
                       const struct datum *args, uint32_t arg_count, struct err *err)
{
    struct buf *request = &batch->request;
    if (!batch->pending_count)
        begin_request(batch, position);

    size_t row_start = request->len;
    buf_put_le32(request, position);
    buf_put_le32(request, row);
    buf_put_u8(request, (uint8_t)arg_count);
    for (uint32_t k = 0; k < arg_count; k++)
        if (put_argument(batch, k, &args[k], err)) {
            request->len = row_start;
            return err->code;
        }
    batch->last_position = position;
    batch->row_end = row < batch->row_end ? batch->row_end : row + 1;
    if (request->len > batch->charged_bytes + BUF_LONG) {
        mem_charge_always(batch->arena->account, request->len - batch->charged_bytes);
        batch->charged_bytes = request->len;
    }

    /* The first row does not count, so that a large constant is sent once for many rows. */
    if (!batch->pending_count++)
        batch->first_row_end = request->len;
    bool is_full = request->len - batch->first_row_end >= OPTIMIZATION(helper_request_bytes);
    return is_full ? flush(batch, NULL, err) : 0;
}

int isolated_batch_finish(struct isolated_batch *batch, int rc, uint32_t *failed, struct err *err)
{
    if (batch->pending_count && flush(batch, NULL, err))
        rc = err->code;
    if (batch->has_failed)
        *failed = batch->next_position;

    if (batch->charged_bytes)
        mem_release(batch->arena->account, batch->charged_bytes);
    buf_done(&batch->request);
    return rc;
}

int isolated_batch_run_rest(struct func_call *call, uint32_t first, struct err *err)
{
    struct isolated_batch batch = {call->info, call->info->row, call->out, call->arena};
    int rc = 0;
    for (uint32_t i = first; !rc && i < call->n; i++) {
        struct datum args[KERN_ROW_ARGS_MAX];
        uint32_t row = call_row(call, i);
        for (uint32_t k = 0; k < call->n_args; k++)
            args[k] = vec_datum(&call->args[k], row);
        rc = isolated_batch_add(&batch, i, row, args, call->n_args, err);
        if (rc)
            call->failed = i;
    }
    return isolated_batch_finish(&batch, rc, &call->failed, err);
}

static int ask_for_version(struct isolated_version *version, struct err *err)
{
    const struct func_info *info = func_info(version->func);
    struct arena arena;
    struct vec out;
    arena_init(&arena, NULL);
    vec_alloc(&out, PHYS_BYTES, 1, &arena);

    struct isolated_batch batch = {info, info->row, &out, &arena};
    int rc = isolated_batch_add(&batch, 0, 0, NULL, 0, err);
    if (!rc)
        rc = flush(&batch, version, err);
    buf_done(&batch.request);
    arena_done(&arena);
    return rc;
}

int isolated_batch_get_version(struct isolated_version *version, const char **out, struct err *err)
{
    if (!version->text && (ask_for_version(version, err) || bug_if(!version->text, err)))
        return err->code;
    *out = version->text;
    return 0;
}
