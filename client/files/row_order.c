/* row_order.c: orders rows with Tarjan's algorithm for strongly connected components. */
#include "client/files/row_order.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/hashmap.h"
#include "base/mem.h"

/* One column of a foreign key. The fields are positions in a row, or -1 if the file lacks them. */
struct link {
    int constraint, referencing_field, referenced_field;
};

struct stored_row {
    uint64_t line, offset;
    uint32_t data_len, raw_len;
    bool continues_group;
};

struct node {
    struct stored_row row;
    size_t visit, low; /* `visit` is 0 before the search reaches the row, and SIZE_MAX after it. */
    struct node *caller, *below;
    int next_constraint;
    struct {
        uint64_t own, parent; /* The hashes of the referenced and the referencing key, or 0. */
    } keys[];
};

struct row_order {
    struct link *links;
    int link_count, constraint_count;
    FILE *file;
    uint64_t size_bytes;
    struct buf nodes, sorted, text;
};

static const char links_sql[] =
    "SELECT c.oid, k.referencing, k.referenced FROM pg_catalog.pg_constraint c,"
    " ROWS FROM (pg_catalog.unnest(conkey), pg_catalog.unnest(confkey)) k (referencing, referenced)"
    " WHERE conrelid OPERATOR(pg_catalog.=) pg_catalog.to_regclass($1)"
    " AND confrelid OPERATOR(pg_catalog.=) conrelid ORDER BY 1";

static int find_field(const struct mapping *m, const char *attribute)
{
    for (int i = 0, field = 0; i < m->source->column_count; field += m->columns[i++].is_loaded)
        if (m->columns[i].is_loaded && m->columns[i].attribute == strtol(attribute, NULL, 10))
            return field;
    return -1;
}

int row_order_create(PGconn *conn, const char *table, const struct mapping *m,
                     struct row_order **out, struct err *err)
{
    PGresult *r;
    if (statement_run(conn, links_sql, table, &r, err))
        return err->code;
    struct row_order *o = PQntuples(r) ? mem_zalloc(1, sizeof *o) : NULL;
    if (o) {
        o->link_count = PQntuples(r);
        o->links = mem_zalloc(o->link_count, sizeof *o->links);
        for (int i = 0; i < o->link_count; i++) {
            o->constraint_count += !i || strcmp(PQgetvalue(r, i, 0), PQgetvalue(r, i - 1, 0)) != 0;
            o->links[i] = (struct link){o->constraint_count - 1, find_field(m, PQgetvalue(r, i, 1)),
                                        find_field(m, PQgetvalue(r, i, 2))};
        }
    }
    PQclear(r);
    *out = o;
    return 0;
}

/* Adds a field to a hash. Returns 0 if the field is null or missing, or if `hash` is 0. */
static uint64_t hash_field(uint64_t hash, struct field row, int field)
{
    const char *at = row.text, *end = at + row.len - 1;
    for (int i = 0; i < field && at < end; at++)
        i += *at == '\t';
    if (!hash || field < 0 || (at[0] == '\\' && at[1] == 'N'))
        return 0;
    for (; at < end && *at != '\t'; at++)
        hash = hash_combine(hash, (uint8_t)*at);
    return hash_combine(hash, '\t') | 1;
}

static size_t node_bytes(const struct row_order *o)
{
    return offsetof(struct node, keys[o->constraint_count]);
}

static int fail(struct err *err)
{
    err_set(err, ERR_IO_ERROR, "could not keep rows in a temporary file: %s", strerror(errno));
    return err_hint(err, "Set TMPDIR to a directory with room for twice the uncompressed file.");
}

static FILE *open_temporary(void)
{
    const char *directory = getenv("TMPDIR");
    struct buf path = {0};
    buf_printf(&path, "%s/cairn-rows-XXXXXX", directory ? directory : "/tmp");
    int fd = mkstemp((char *)buf_text(&path));
    if (fd >= 0)
        unlink(buf_text(&path));
    buf_done(&path);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w+");
    if (!file && fd >= 0)
        close(fd);
    return file;
}

int row_order_add(struct row_order *o, const struct ordered_row *row, struct err *err)
{
    if (!o->file)
        o->file = open_temporary();
    if (!o->file || fwrite(row->data.text, 1, row->data.len, o->file) != row->data.len ||
        fwrite(row->raw.text, 1, row->raw.len, o->file) != row->raw.len)
        return fail(err);
    struct node *n = memset(buf_extend(&o->nodes, node_bytes(o)), 0, node_bytes(o));
    n->row = (struct stored_row){row->line, o->size_bytes, row->data.len, row->raw.len};
    o->size_bytes += row->data.len + row->raw.len;
    for (int i = 0; i < o->constraint_count; i++)
        n->keys[i].own = n->keys[i].parent = i + 1;
    for (const struct link *l = o->links; l < o->links + o->link_count; l++) {
        int i = l->constraint;
        n->keys[i].own = hash_field(n->keys[i].own, row->data, l->referenced_field);
        n->keys[i].parent = hash_field(n->keys[i].parent, row->data, l->referencing_field);
    }
    return 0;
}

/* Appends the rows from the top of the stack down to `root`, and returns the rest of the stack. */
static struct node *emit_group(struct row_order *o, struct node *top, const struct node *root)
{
    for (struct node *n = top; n && n != root->below; n = n->below) {
        n->visit = SIZE_MAX;
        n->row.continues_group = n != top;
        buf_put(&o->sorted, &n->row, sizeof n->row);
    }
    return root->below;
}

/* Appends a row after its ancestors. A chain can be as long as the file, so it does not recurse. */
static void search(struct row_order *o, const struct intmap *owners, struct node *n)
{
    struct node *top = NULL;
    for (size_t visits = 0; n;) {
        if (!n->visit) {
            n->visit = n->low = ++visits;
            n->below = top;
            top = n;
        }
        if (n->next_constraint < o->constraint_count) {
            struct node *parent = intmap_get(owners, n->keys[n->next_constraint++].parent);
            if (parent && !parent->visit) {
                parent->caller = n;
                n = parent;
            } else if (parent && parent->visit < n->low) {
                n->low = parent->visit;
            }
            continue;
        }
        if (n->low == n->visit)
            top = emit_group(o, top, n);
        else if (n->caller && n->low < n->caller->low)
            n->caller->low = n->low;
        n = n->caller;
    }
}

size_t row_order_sort(struct row_order *o)
{
    struct intmap owners; /* The first row that has each key. */
    intmap_init(&owners);
    buf_reset(&o->sorted);
    for (size_t at = 0; at < o->nodes.len; at += node_bytes(o)) {
        struct node *n = (struct node *)(o->nodes.data + at);
        for (int i = 0; i < o->constraint_count; i++)
            if (n->keys[i].own && !intmap_get(&owners, n->keys[i].own))
                intmap_put(&owners, n->keys[i].own, n);
    }
    for (size_t at = 0; at < o->nodes.len; at += node_bytes(o)) {
        struct node *n = (struct node *)(o->nodes.data + at);
        if (!n->visit)
            search(o, &owners, n);
    }
    intmap_done(&owners);
    buf_done(&o->nodes);
    return o->sorted.len / sizeof(struct stored_row);
}

int row_order_read(struct row_order *o, size_t position, struct ordered_row *row, struct err *err)
{
    const struct stored_row *r = (const struct stored_row *)o->sorted.data + position;
    size_t len = (size_t)r->data_len + r->raw_len;
    buf_reset(&o->text);
    char *text = (char *)buf_extend(&o->text, len);
    if (fflush(o->file) || pread(fileno(o->file), text, len, r->offset) != len)
        return fail(err);
    *row = (struct ordered_row){
        r->line, {text, r->data_len}, {text + r->data_len, r->raw_len}, r->continues_group};
    return 0;
}

void row_order_destroy(struct row_order *o)
{
    if (o->file)
        fclose(o->file);
    buf_done(&o->nodes);
    buf_done(&o->sorted);
    buf_done(&o->text);
    free(o->links);
    free(o);
}
