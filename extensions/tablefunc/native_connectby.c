/* native_connectby.c: connectby, which lists a tree in depth-first order with one query for each
 * of its rows. The rows that are still to be visited form a list, so the walk does not recurse. */
#include "server/routine/native.h"

enum { COLUMN_KEY, COLUMN_PARENT, COLUMN_LEVEL, COLUMN_BRANCH, COLUMNS_MAX = 5 };

struct tree_row {
    const char *key, *parent_key;
    int32_t level;
    size_t branch_len; /* The length of the branch that ends with this row. */
    struct tree_row *parent, *next;
};

struct walk {
    struct sink sink; /* It must be the first member. */
    struct native_call *call;
    const char *table, *key, *parent_key;
    const char *order, *delimiter; /* NULL if the argument is absent. */
    int32_t depth_max;
    uint32_t serial;
    struct tree_row *current, **insert_at;
    struct hashmap ancestors; /* The keys of the current row and of the rows above it. */
    struct buf branch;
};

static int check_result(struct walk *w, struct err *err)
{
    uint32_t width = w->call->result->n, needed = COLUMN_BRANCH + !!w->delimiter + !!w->order;
    if (width != needed) {
        err_set(err, ERR_DATATYPE_MISMATCH, "invalid connectby return type");
        return err_detail(err, "Return row must have %u columns, not %u.", needed, width);
    }
    for (uint32_t i = COLUMN_LEVEL; i < width; i++) {
        struct routine_column wanted = {.type = i == COLUMN_BRANCH && w->delimiter ? TYPE_TEXT
                                                                                   : TYPE_INT4};
        if (native_check_column(w->call, "connectby", i, &wanted, err))
            return err->code;
    }
    return 0;
}

static int add_child(struct frame *f, struct sink *sink, const struct row *row, struct err *err)
{
    struct walk *w = (struct walk *)sink;
    struct tree_row *child = arena_new(&w->call->arena, struct tree_row);
    if (row->n <= COLUMN_PARENT) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid connectby source data query");
        return err_detail(err, "The query must return at least two columns.");
    }
    *child = (struct tree_row){
        .level = w->current->level + 1, .parent = w->current, .next = *w->insert_at};
    for (uint32_t i = COLUMN_KEY; i <= COLUMN_PARENT; i++)
        if (native_check_column(w->call, "connectby", i, &row->columns[i], err) ||
            native_read(w->call, row, i, &w->call->arena,
                        i == COLUMN_KEY ? &child->key : &child->parent_key, err))
            return err->code;
    if (child->key && hashmap_get(&w->ancestors, child->key, strlen(child->key)))
        return err_set(err, ERR_INVALID_RECURSION, "infinite recursion detected");
    *w->insert_at = child;
    w->insert_at = &child->next;
    return 0;
}

/* Inserts the children of `row` behind it. As in PostgreSQL, the names are SQL text. */
static int find_children(struct walk *w, struct tree_row *row, struct err *err)
{
    struct buf sql = {0};
    for (; w->current != row->parent; w->current = w->current->parent)
        hashmap_remove(&w->ancestors, w->current->key, strlen(w->current->key));
    hashmap_put(&w->ancestors, row->key, strlen(row->key), row);
    w->current = row;
    w->insert_at = &row->next;
    w->sink = (struct sink){add_child};
    buf_printf(&sql, "SELECT %s, %s FROM %s WHERE %s = E'", w->key, w->parent_key, w->table,
               w->parent_key);
    for (const char *c = row->key; *c; c++) {
        buf_put(&sql, c, *c == '\'' || *c == '\\');
        buf_put(&sql, c, 1);
    }
    buf_printf(&sql, "' AND %s IS NOT NULL AND %s <> %s", w->key, w->key, w->parent_key);
    if (w->order)
        buf_printf(&sql, " ORDER BY %s", w->order);
    int rc = run_text(w->call->frame, buf_text(&sql), &w->sink, err);
    buf_done(&sql);
    return rc;
}

static int return_row(struct walk *w, struct tree_row *row, struct err *err)
{
    struct arena *scratch = &w->call->frame->scratch;
    const char *texts[COLUMNS_MAX] = {row->key, row->parent_key,
                                      arena_printf(scratch, "%d", row->level)};
    if (w->delimiter) {
        w->branch.len = row->parent ? row->parent->branch_len : 0;
        if (row->key)
            buf_printf(&w->branch, "%s%s", row->parent ? w->delimiter : "", row->key);
        row->branch_len = w->branch.len;
        texts[COLUMN_BRANCH] = buf_text(&w->branch);
    }
    texts[COLUMN_BRANCH + !!w->delimiter] = arena_printf(scratch, "%u", ++w->serial);
    return native_return(w->call, texts, err);
}

static int run_connectby(struct native_call *call, bool is_ordered, struct err *err)
{
    uint32_t start_arg = 3 + is_ordered;
    struct tree_row root = {native_text_arg(call, start_arg)};
    struct walk w = {.call = call,
                     .table = native_text_arg(call, 0),
                     .key = native_text_arg(call, 1),
                     .parent_key = native_text_arg(call, 2),
                     .order = is_ordered ? native_text_arg(call, 3) : NULL,
                     .depth_max = call->frame->slots[start_arg + 1].value.datum.u.i32};
    if (call->n_args > start_arg + 2)
        w.delimiter = native_text_arg(call, start_arg + 2);
    hashmap_init(&w.ancestors);
    int rc = check_result(&w, err);
    for (struct tree_row *row = &root; row && !rc; row = row->next) {
        if (row->key && (w.depth_max <= 0 || row->level < w.depth_max))
            rc = find_children(&w, row, err);
        if (!rc)
            rc = return_row(&w, row, err);
    }
    hashmap_done(&w.ancestors);
    buf_done(&w.branch);
    return rc;
}

extern native_fn native_connectby, native_connectby_serial;

int native_connectby(struct native_call *call, struct err *err)
{
    return run_connectby(call, false, err);
}

int native_connectby_serial(struct native_call *call, struct err *err)
{
    return run_connectby(call, true, err);
}
