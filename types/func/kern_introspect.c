/* kern_introspect.c: functions about the representation of values and the versions of rows. */
#include "base/hash.h"
#include "types/func/kern_row.h"
#include "types/func/row_version.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

/* PostgreSQL reserves the transaction IDs below this one. */
enum { XID_FIRST_NORMAL = 3 };

/* Computes the system column xmin, which is a digest of the row (decisions/catalog.md). Nulls
 * contribute nothing and the order of the fields does not matter, so the result survives ADD COLUMN
 * and is the same through a partition and its parent. A value can have several representations in
 * memory, so its text under fixed settings is hashed. Clients keep these digests, which must
 * therefore not change between releases. */
int row_version_digest(const struct bytes_view *record, struct buf *text, int64_t *digest,
                       struct err *err)
{
    struct record row;
    struct record_field field;
    uint64_t sum = 0;
    if (bug_if(!record_open(record, &row), err))
        return err->code;
    while (record_next(&row, &field)) {
        if (field.value.null)
            continue;
        buf_reset(text);
        if (type_out(&type_env_stored, field.type, &field.value, text, err))
            return err->code;
        uint64_t seed = hash_bytes(field.name, field.name_len, 0);
        sum += hash_bytes(buf_text(text), text->len, seed);
    }
    *digest = (int64_t)(XID_FIRST_NORMAL + sum % (UINT32_MAX - XID_FIRST_NORMAL));
    return 0;
}

ROW_KERNEL(cairn_row_version)
{
    int64_t digest = 0;
    int rc = row_version_digest(&r->arg[0].u.bytes, r->text, &digest, err);
    return rc ? rc : give_i64(r, digest);
}

/* No row has a multixact, so none nears a wraparound. 0 is infinitely old, as in PostgreSQL. */
ROW_KERNEL(mxid_age)
{
    return give_i32(r, r->arg[0].u.i64 ? 0 : INT32_MAX);
}

/* Returns the size of a value before compression, including a length word if its size varies. */
ROW_KERNEL(pg_column_size)
{
    enum { LENGTH_BYTES = 4, NUMERIC_WIRE_HEADER_BYTES = 8, NUMERIC_HEADER_BYTES = 6 };
    uint32_t type = r->call->arg_types[0];
    if (type_info(type)->len > 0)
        return give_i32(r, type_info(type)->len);
    if (type != TYPE_NUMERIC)
        return give_i32(r, (int32_t)r->arg[0].u.bytes.len + LENGTH_BYTES);
    buf_reset(r->text);
    if (type_send(r->call->env, type, &r->arg[0], r->text, err))
        return err->code;
    return give_i32(r, (int32_t)r->text->len - NUMERIC_WIRE_HEADER_BYTES + NUMERIC_HEADER_BYTES);
}

/* Cairn loads no shared libraries, so there are no rows. */
ROW_KERNEL(pg_get_loaded_modules)
{
    struct array_builder rows;
    array_begin(&rows, TYPE_RECORD);
    return give_array(r, &rows, 0);
}
