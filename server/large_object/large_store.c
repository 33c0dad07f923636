/* large_store.c: the SQL statements that read and write the tables of large objects. */
#include "server/large_object/large_store.h"

#include <stdio.h>
#include <string.h>

#include "server/catalog/node_catalog.h"
#include "server/large_object/large_object.h"
#include "server/query/portal/nested.h"
#include "storage/kv_cluster_version.h"
#include "types/type/array.h"

/* These statements run without privilege checks, so their operators are schema-qualified. An
 * operator from the user's search path must never be used. */
#define IS " OPERATOR(pg_catalog.=) "
#define FROM_ON " OPERATOR(pg_catalog.>=) "
#define OBJECTS " pg_catalog.pg_largeobject_metadata "
#define PAGES " pg_catalog.pg_largeobject "

enum { PAGES_AT_ONCE = 512, VALUES_MAX = 3 };

static struct datum make_int4(int64_t value)
{
    return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)value};
}

/* An internal statement whose parameter $1 is the object's OID. */
struct object_query {
    const char *sql;
    uint32_t n_values; /* The number of parameters, including $1. */
    uint32_t types[VALUES_MAX];
    struct datum values[VALUES_MAX];
    /* Called with the first two columns of each row, or with the only column twice. May be NULL. */
    int (*take)(void *ctx, const struct datum *first, const struct datum *last, struct err *err);
    void *ctx;
};

static int take_rows(void *ctx, struct batch *batch, struct err *err)
{
    const struct object_query *a = ctx;
    int rc = 0;
    for (uint32_t c = 0; c < batch->n_cols; c++)
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; !rc && i < batch_count(batch); i++) {
        struct datum first = vec_datum(&batch->cols[0], batch_row(batch, i)),
                     last = vec_datum(&batch->cols[batch->n_cols > 1], batch_row(batch, i));
        rc = a->take(a->ctx, &first, &last, err);
    }
    return rc;
}

static int run_query(const struct large_object *o, struct object_query a, struct err *err)
{
    a.types[0] = TYPE_OID;
    a.values[0] = datum_i64(o->oid);
    return nested_run_text(o->task, o->s, a.sql, a.types, a.values, a.n_values, o->snapshot,
                           (struct nested_rows){a.take ? take_rows : NULL, &a}, err);
}

/* ---- objects ---- */

static bool has_tables_in(const struct session *s, uint32_t db_oid)
{
    struct catalog_view inside = s->view;
    inside.db_oid = db_oid;
    return !catalog_view_relation(&inside, "pg_catalog", "pg_largeobject")->relation->system;
}

static bool has_tables(const struct session *s)
{
    return has_tables_in(s, s->db_oid);
}

/* Creates the two large object tables if the database does not have them yet. This runs in a
 * separate transaction, so that a second session need not wait for the first session's transaction
 * to end. */
static int need_tables(struct task *task, struct session *s, struct err *err)
{
    static const char sql[] =
        "CREATE TABLE" OBJECTS "(oid oid CONSTRAINT pg_largeobject_metadata_oid_index PRIMARY KEY,"
        " lomowner oid NOT NULL, lomacl aclitem[]);"
        "CREATE TABLE" PAGES "(loid oid, pageno int, data bytea NOT NULL,"
        " CONSTRAINT pg_largeobject_loid_pn_index PRIMARY KEY (loid, pageno))";
    struct err failure;
    if (has_tables(s))
        return 0;
    if (s->above->run_internal(task, s->node, s->db_oid, sql, "10s", &failure, err) ||
        (failure.code == ERR_DUPLICATE_TABLE && node_catalog_load(task, s->node, err)) ||
        session_view_refresh(task, s, err))
        return err->code;
    if (has_tables(s))
        return 0;
    *err = failure;
    return err->code;
}

static int take_number(void *ctx, const struct datum *first, const struct datum *last,
                       struct err *err)
{
    *(int64_t *)ctx = first->u.i64;
    return 0;
}

/* Returns a random OID, so that there is no shared counter that could be contended or run out. The
 * OID fits in a positive int32, for clients that read it as one. */
static uint32_t draw_oid(struct session *s)
{
    uint32_t bits;
    env_random(s->node->env, &bits, sizeof bits);
    return CATALOG_OID_FIRST + bits % (INT32_MAX - CATALOG_OID_FIRST);
}

int large_store_create(struct large_object *o, struct err *err)
{
    bool draws = !o->oid;
    int64_t made = 0;
    struct object_query a = {"INSERT INTO" OBJECTS
                             "VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING oid",
                             2,
                             {0, TYPE_OID},
                             {[1] = datum_i64(o->s->role_oid)},
                             take_number,
                             &made};
    int rc = need_tables(o->task, o->s, err);
    while (!rc && !made) {
        o->oid = draws ? draw_oid(o->s) : o->oid;
        rc = run_query(o, a, err);
        if (!rc && !made && !draws)
            rc = err_set(err, ERR_UNIQUE_VIOLATION, "large object %u already exists", o->oid);
    }
    return rc;
}

int large_store_find(const struct large_object *o, bool locks, uint32_t *owner, struct err *err)
{
    int64_t found = 0;
    struct object_query a = {.sql = locks ? "SELECT lomowner FROM" OBJECTS "WHERE oid" IS
                                            "$1 FOR UPDATE"
                                          : "SELECT lomowner FROM" OBJECTS "WHERE oid" IS "$1",
                             .n_values = 1,
                             .take = take_number,
                             .ctx = &found};
    if (session_view_refresh(o->task, o->s, err) || (has_tables(o->s) && run_query(o, a, err)))
        return err->code;
    *owner = (uint32_t)found;
    return found ? 0 : err_set(err, ERR_UNDEFINED_OBJECT, "large object %u does not exist", o->oid);
}

int large_store_set_owner(const struct large_object *o, uint32_t owner, struct err *err)
{
    struct object_query a = {.sql = "UPDATE" OBJECTS "SET lomowner = $2 WHERE oid" IS "$1",
                             .n_values = 2,
                             .types = {0, TYPE_OID},
                             .values = {[1] = datum_i64(owner)}};
    return run_query(o, a, err);
}

static int remove_pages(const struct large_object *o, int64_t first, struct err *err)
{
    struct object_query a = {.sql =
                                 "DELETE FROM" PAGES "WHERE loid" IS "$1 AND pageno" FROM_ON "$2",
                             .n_values = 2,
                             .types = {0, TYPE_INT4},
                             .values = {[1] = make_int4(first)}};
    return run_query(o, a, err);
}

int large_store_remove(const struct large_object *o, struct err *err)
{
    struct object_query a = {.sql = "DELETE FROM" OBJECTS "WHERE oid" IS "$1", .n_values = 1};
    return remove_pages(o, 0, err) ? err->code : run_query(o, a, err);
}

/* ---- statements by owner, in which $1 is the owner's OID ---- */

int large_store_owned(struct task *task, struct session *s, uint32_t db_oid, uint32_t role,
                      bool *owns, struct err *err)
{
    int64_t found = 0;
    struct object_query a = {.sql = "SELECT oid FROM" OBJECTS "WHERE lomowner" IS "$1 LIMIT 1",
                             .n_values = 1,
                             .take = take_number,
                             .ctx = &found};
    *owns = false;
    if (!has_tables_in(s, db_oid))
        return 0;
    if (db_oid == s->db_oid) {
        int rc = run_query(&(struct large_object){task, s, role}, a, err);
        *owns = found != 0;
        return rc;
    }
    char sql[300];
    struct err failure;
    (void)snprintf(
        sql, sizeof sql,
        "DO $$ BEGIN IF EXISTS (SELECT FROM" OBJECTS
        "WHERE lomowner = '%u') THEN RAISE dependent_objects_still_exist; END IF; END $$",
        role);
    if (s->above->run_internal(task, s->node, db_oid, sql, "0", &failure, err))
        return err->code;
    *owns = failure.code == ERR_DEPENDENT_OBJECTS_STILL_EXIST;
    if (*owns || !failure.code)
        return 0;
    *err = failure;
    return err->code;
}

int large_store_reassign_owned(struct task *task, struct session *s, uint32_t role, uint32_t heir,
                               struct err *err)
{
    struct object_query gives = {.sql = "UPDATE" OBJECTS "SET lomowner = $2 WHERE lomowner" IS "$1",
                                 .n_values = 2,
                                 .types = {0, TYPE_OID},
                                 .values = {[1] = datum_i64(heir)}};
    /* Lock the objects before deleting them, so that the DELETE sees all pages that their last
     * writers added. */
    struct object_query locks = {.sql = "SELECT FROM" OBJECTS "WHERE lomowner" IS "$1 FOR UPDATE",
                                 .n_values = 1};
    struct object_query removes = {.sql = "WITH gone AS (DELETE FROM" OBJECTS "WHERE lomowner" IS
                                          "$1 RETURNING oid) DELETE FROM" PAGES
                                          "USING gone WHERE loid" IS "gone.oid",
                                   .n_values = 1};
    struct large_object owner = {task, s, role};
    if (!has_tables(s))
        return 0;
    return heir                            ? run_query(&owner, gives, err)
           : run_query(&owner, locks, err) ? err->code
                                           : run_query(&owner, removes, err);
}

/* ---- reading ---- */

static int take_size(void *ctx, const struct datum *number, const struct datum *data,
                     struct err *err)
{
    *(int64_t *)ctx = (int64_t)number->u.i32 * LARGE_PAGE_BYTES + data->u.bytes.len;
    return 0;
}

int large_store_size(const struct large_object *o, int64_t *size, struct err *err)
{
    struct object_query a = {.sql = "SELECT pageno, data FROM" PAGES "WHERE loid" IS
                                    "$1 ORDER BY pageno DESC LIMIT 1",
                             .n_values = 1,
                             .take = take_size,
                             .ctx = size};
    *size = 0;
    return run_query(o, a, err);
}

struct reading {
    const struct large_object *object;
    int64_t at, end; /* The range of offsets that remains to be read. */
    struct buf *out;
    struct mem_account account;
    uint64_t charged;
};

/* Charges memory for `more` bytes of output. The amount is doubled, because the buffer grows by
 * doubling and the caller copies it. */
static int take_room(struct reading *r, size_t more, struct err *err)
{
    if (r->out->len + more >= TYPE_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "large object read request is too large");
    if (!mem_charge(&r->account, 2 * more)) {
        err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
        return err_hint(err, "Read the large object in parts.");
    }
    r->charged += 2 * more;
    return 0;
}

static int put_zeros(struct reading *r, int64_t until, struct err *err)
{
    until = until < r->end ? until : r->end;
    int rc = r->at < until ? take_room(r, (size_t)(until - r->at), err) : 0;
    while (!rc && r->at < until) {
        size_t n = until - r->at < LARGE_PAGE_BYTES ? (size_t)(until - r->at) : LARGE_PAGE_BYTES;
        memset(buf_extend(r->out, n), 0, n);
        r->at += (int64_t)n;
        task_tick(r->object->task, 10);
        rc = task_check(r->object->task, err);
    }
    return rc;
}

static int take_page(void *ctx, const struct datum *number, const struct datum *data,
                     struct err *err)
{
    struct reading *r = ctx;
    int64_t start = (int64_t)number->u.i32 * LARGE_PAGE_BYTES, end = start + data->u.bytes.len;
    end = end < r->end ? end : r->end;
    if (put_zeros(r, start, err) || (r->at < end && take_room(r, (size_t)(end - r->at), err)))
        return err->code;
    if (r->at < end) {
        buf_put(r->out, view_data(&data->u.bytes) + (r->at - start), (size_t)(end - r->at));
        r->at = end;
    }
    return 0;
}

/* The query fetches one page more than the range needs, to distinguish a hole from the end of the
 * object. */
int large_store_read(const struct large_object *o, int64_t at, int64_t len, struct buf *out,
                     struct err *err)
{
    struct reading r = {o, at, at + len, out, statement_account(o->s)};
    int64_t first = at / LARGE_PAGE_BYTES;
    struct object_query a = {
        "SELECT pageno, data FROM" PAGES "WHERE loid" IS "$1 AND pageno" FROM_ON
        "$2 ORDER BY pageno LIMIT $3",
        3,
        {0, TYPE_INT4, TYPE_INT8},
        {[1] = make_int4(first), datum_i64((r.end - 1) / LARGE_PAGE_BYTES - first + 2)},
        take_page,
        &r};
    int rc = len > 0 ? run_query(o, a, err) : 0;
    mem_release(&r.account, r.charged);
    return rc;
}

/* ---- writing ---- */

/* Writes `bytes` as consecutive pages, starting at page `first`. If `bytes` is empty, one empty
 * page is written. */
static int put_pages(const struct large_object *o, int64_t first, const struct buf *bytes,
                     struct err *err)
{
    struct array_builder numbers, pages;
    struct arena arena;
    size_t at = 0;
    array_begin(&numbers, TYPE_INT4);
    array_begin(&pages, TYPE_BYTEA);
    do {
        size_t n = bytes->len - at < LARGE_PAGE_BYTES ? bytes->len - at : LARGE_PAGE_BYTES;
        struct datum number = make_int4(first++),
                     page = datum_bytes(n ? (const void *)(bytes->data + at) : "", (uint32_t)n);
        array_add(&numbers, &number);
        array_add(&pages, &page);
        at += n;
    } while (at < bytes->len);
    arena_init(&arena, &o->s->account);
    struct object_query a = {
        .sql = "INSERT INTO" PAGES "SELECT $1, pg_catalog.unnest($2), pg_catalog.unnest($3) "
               "ON CONFLICT (loid, pageno) DO UPDATE SET data = excluded.data",
        .n_values = 3,
        .types = {0, TYPE_INT4_ARRAY, TYPE_BYTEA_ARRAY},
        .values = {[1] = array_end(&numbers, &arena), array_end(&pages, &arena)}};
    int rc = run_query(o, a, err);
    arena_done(&arena);
    return rc;
}

/* Reads the part of the page that precedes offset `at`, padded with zeros where the object has no
 * data. */
static int read_head(const struct large_object *o, int64_t at, struct buf *out, struct err *err)
{
    int64_t n = at % LARGE_PAGE_BYTES;
    if (large_store_read(o, at - n, n, out, err))
        return err->code;
    size_t missing = (size_t)n - out->len;
    if (missing)
        memset(buf_extend(out, missing), 0, missing);
    return 0;
}

int large_store_write(const struct large_object *o, int64_t at, const struct bytes_view *bytes,
                      struct err *err)
{
    struct buf part = {0};
    int rc = 0;
    for (size_t done = 0, n; !rc && done < bytes->len; done += n, at += (int64_t)n) {
        n = (size_t)PAGES_AT_ONCE * LARGE_PAGE_BYTES - (size_t)(at % LARGE_PAGE_BYTES);
        n = bytes->len - done < n ? bytes->len - done : n;
        int64_t end = at + (int64_t)n,
                rest = (LARGE_PAGE_BYTES - end % LARGE_PAGE_BYTES) % LARGE_PAGE_BYTES;
        buf_reset(&part);
        rc = read_head(o, at, &part, err);
        buf_put(&part, view_data(bytes) + done, n);
        if (!rc)
            rc = large_store_read(o, end, rest, &part, err);
        if (!rc)
            rc = put_pages(o, at / LARGE_PAGE_BYTES, &part, err);
    }
    buf_done(&part);
    return rc;
}

int large_store_truncate(const struct large_object *o, int64_t size, struct err *err)
{
    struct buf last = {0};
    int rc = read_head(o, size, &last, err);
    if (!rc)
        rc = remove_pages(o, size / LARGE_PAGE_BYTES, err);
    if (!rc)
        rc = put_pages(o, size / LARGE_PAGE_BYTES, &last, err);
    buf_done(&last);
    return rc;
}
