/* parquet_assemble.c: assembles a value from the levels and values of its leaves.
 *
 * All leaves below a node agree on whether it is present and on whether it repeats, so the first
 * leaf decides. An absent node has one entry without a value in each of its leaves.
 */

#include <ctype.h>

#include "base/json_writer.h"
#include "base/quote.h"
#include "base/utf8.h"
#include "client/parquet/parquet_reader_int.h"

static int put_node(struct parquet_reader *r, struct parquet_field *f, const struct parquet_node *n,
                    struct err *err);

static int require_level(struct parquet_reader *r, struct parquet_chunk *c, struct err *err)
{
    if (c->level_at < c->levels.len)
        return 0;
    if (parquet_reader_fill(r, c, err))
        return err->code;
    return c->level_at < c->levels.len ? 0 : parquet_reader_fail("the number of values", err);
}

static int skip_node(struct parquet_reader *r, const struct parquet_node *n, struct err *err)
{
    for (int i = 0; i < n->leaf_count; i++) {
        struct parquet_chunk *c = &r->chunks[n->first_leaf + i];
        if (require_level(r, c, err))
            return err->code;
        if (c->levels.data[c->level_at++] >= n->definition)
            return parquet_reader_fail("a definition level", err);
    }
    return 0;
}

static bool is_number_or_boolean(const struct parquet_column *c)
{
    return c->logical == LOGICAL_DECIMAL || c->logical == LOGICAL_FLOAT16 ||
           (c->physical < PHYSICAL_BYTES && c->physical != PHYSICAL_INT96 &&
            (c->logical < LOGICAL_DATE || c->logical > LOGICAL_TIMESTAMP));
}

static void put_json_scalar(const struct parquet_column *c, struct buf *value, bool is_key,
                            struct buf *out)
{
    const char *text = buf_text(value);
    /* JSON has no numbers for NaN and infinity. */
    bool is_bare = c->physical == PHYSICAL_BOOLEAN || c->logical == LOGICAL_JSON ||
                   (is_number_or_boolean(c) && isdigit((uint8_t)text[*text == '-']));
    /* Invalid text stays invalid, so that its row is rejected. */
    if ((is_bare && !is_key) || utf8_valid_prefix(text, value->len) < value->len)
        buf_put(out, text, value->len);
    else
        json_string_put(out, text, value->len);
}

static int put_leaf(struct parquet_reader *r, struct parquet_field *f, const struct parquet_node *n,
                    bool is_key, struct err *err)
{
    struct parquet_chunk *c = &r->chunks[n->first_leaf];
    bool is_direct = !f->is_json && (!f->is_list || is_number_or_boolean(&c->column));
    buf_reset(&r->scalar);
    if (c->levels.data[c->level_at++] != n->definition ||
        !parquet_reader_take(c, is_direct ? &f->text : &r->scalar))
        return parquet_reader_fail("a value", err);
    if (f->is_json) {
        put_json_scalar(&c->column, &r->scalar, is_key, &f->text);
    } else if (!is_direct) {
        quote_put(&f->text, r->scalar.data, r->scalar.len, '"', '\\');
    }
    return 0;
}

/* Appends one occurrence of a node that is present. Its first leaf has an unread level. */
static int put_content(struct parquet_reader *r, struct parquet_field *f,
                       const struct parquet_node *n, struct err *err)
{
    if (f->text.len > PARQUET_PAGE_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the Parquet file exceeds the limit of 256 MB in a row");
    if (n->kind == PARQUET_LEAF)
        return put_leaf(r, f, n, false, err);
    if (n->kind == PARQUET_WRAPPER)
        return put_node(r, f, n + 1, err);
    if (n->kind == PARQUET_ENTRY) {
        if (put_leaf(r, f, n + 1, true, err))
            return err->code;
        buf_put_u8(&f->text, ':');
        return put_node(r, f, n + 2, err);
    }
    for (const struct parquet_node *child = n + 1; child < n + n->node_count;
         child += child->node_count) {
        buf_put_u8(&f->text, child == n + 1 ? '{' : ',');
        json_string_put(&f->text, child->column.name, child->column.name_len);
        buf_put_u8(&f->text, ':');
        if (put_node(r, f, child, err))
            return err->code;
    }
    buf_put_u8(&f->text, '}');
    return 0;
}

static int put_node(struct parquet_reader *r, struct parquet_field *f, const struct parquet_node *n,
                    struct err *err)
{
    struct parquet_chunk *c = &r->chunks[n->first_leaf];
    const char *brackets = f->is_json && n->kind != PARQUET_ENTRY ? "[]" : "{}";
    if (require_level(r, c, err))
        return err->code;
    if (c->levels.data[c->level_at] < n->definition) {
        f->is_null = n == f->node && !n->is_repeated;
        if (!f->is_null)
            buf_put_text(&f->text, n->is_repeated ? brackets : "null");
        return skip_node(r, n, err);
    }
    if (!n->is_repeated)
        return put_content(r, f, n, err);
    buf_put_u8(&f->text, brackets[0]);
    for (bool has_more = true; has_more;) {
        if (put_content(r, f, n, err) || parquet_reader_fill(r, c, err))
            return err->code;
        has_more = c->level_at < c->levels.len && c->repetitions.data[c->level_at] == n->repetition;
        buf_put_u8(&f->text, has_more ? ',' : brackets[1]);
    }
    return 0;
}

int parquet_assemble(struct parquet_reader *r, struct parquet_field *f, struct err *err)
{
    buf_reset(&f->text);
    f->is_null = false;
    return put_node(r, f, f->node, err);
}
