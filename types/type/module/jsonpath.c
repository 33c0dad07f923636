/* Input and canonical printing of jsonpath values. */
#include "types/type/module/jsonpath.h"

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"

const struct path_kind_info path_kinds[PATH_KIND_COUNT] = {
#define PATH(NAME, text, class) {text, PATH_IS_##class},
#include "types/type/module/jsonpath.def"
#undef PATH
};

struct printer {
    struct buf text;
    struct arena *arena;
    struct err *err;
    int rc;
};

/* Prints a path. If `enclosed` is set and the node is an operator, it is put in parentheses. */
static void put_path(struct printer *p, const struct path_node *node, bool enclosed);

static void put_operand(struct printer *p, const struct path_node *node,
                        const struct path_node *operand)
{
    put_path(p, operand, path_kinds[operand->kind].class <= path_kinds[node->kind].class);
}

static void put_level(struct buf *out, const char *before, uint32_t level)
{
    if (level == PATH_LAST_LEVEL)
        buf_printf(out, "%slast", before);
    else
        buf_printf(out, "%s%u", before, level);
}

static void put_like_regex(struct printer *p, const struct path_node *node)
{
    put_operand(p, node, node->left);
    buf_put_text(&p->text, path_kinds[node->kind].text);
    json_put_string(node->text, node->len, &p->text);
    if (!node->flags)
        return;
    buf_put_text(&p->text, " flag \"");
    for (size_t i = 0; PATH_REGEX_FLAGS[i]; i++)
        buf_put(&p->text, &PATH_REGEX_FLAGS[i], node->flags >> i & 1);
    buf_put_u8(&p->text, '"');
}

/* Prints the part of a node that follows the fixed text of its kind, such as subscripts or
 * operands. */
static void put_details(struct printer *p, const struct path_node *node)
{
    struct buf *out = &p->text;
    if (node->kind == PATH_SUBSCRIPTS) {
        for (const struct path_node *range = node->left; range; range = range->next) {
            put_path(p, range->left, false);
            buf_put_text(out, range->right ? " to " : "");
            put_path(p, range->right, false);
            buf_put_u8(out, range->next ? ',' : ']');
        }
    } else if (node->kind == PATH_DESCEND && (node->first || node->last != PATH_LAST_LEVEL)) {
        put_level(out, "{", node->first);
        if (node->last != node->first)
            put_level(out, " to ", node->last);
        buf_put_u8(out, '}');
    } else if (path_kinds[node->kind].class == PATH_IS_SIGN) {
        put_operand(p, node, node->left);
    } else if (path_kinds[node->kind].class == PATH_IS_METHOD && node->left) {
        put_path(p, node->left, false);
        buf_put_text(out, node->right ? "," : "");
        put_path(p, node->right, false);
    } else if (node->left) {
        buf_put_u8(out, '(');
        put_path(p, node->left, false);
        buf_put_text(out, node->kind == PATH_IS_UNKNOWN ? ") is unknown" : ")");
    } else if (node->text) {
        json_put_string(node->text, node->len, out);
    } else if (node->kind == PATH_LITERAL && !p->rc) {
        p->rc = jsonb_out(node->value, false, out, p->err);
    }
}

static void put_node(struct printer *p, const struct path_node *node)
{
    const struct path_kind_info *kind = &path_kinds[node->kind];
    if (node->kind == PATH_LIKE_REGEX) {
        put_like_regex(p, node);
    } else if (kind->class < PATH_IS_SIGN) {
        put_operand(p, node, node->left);
        buf_printf(&p->text, " %s ", kind->text);
        put_operand(p, node, node->right);
    } else {
        buf_printf(&p->text, kind->class == PATH_IS_METHOD ? ".%s(" : "%s", kind->text);
        put_details(p, node);
        buf_put(&p->text, ")", kind->class == PATH_IS_METHOD);
    }
}

struct printing {
    struct printer *p;
    const struct path_node *node;
    bool enclosed;
};

static int put_steps(void *arg)
{
    const struct printing *a = arg;
    struct printer *p = a->p;
    const struct path_node *first = a->node;
    enum path_class class = path_kinds[first->kind].class;
    bool is_number = first->kind == PATH_LITERAL && jsonb_kind(first->value) == JSON_NUMBER;
    bool enclosed = first->next
                        ? class <= PATH_IS_PREDICATE || is_number
                        : a->enclosed && (class <= PATH_IS_SIGN || first->kind == PATH_LIKE_REGEX);
    buf_put(&p->text, "(", enclosed);
    for (const struct path_node *node = first; node && !p->rc; node = node->next) {
        put_node(p, node);
        buf_put(&p->text, ")", enclosed && node == first);
        if (!p->rc)
            p->rc = type_check_room(p->arena, p->text.len, p->err);
    }
    return p->rc;
}

static void put_path(struct printer *p, const struct path_node *node, bool enclosed)
{
    if (node && !p->rc)
        p->rc = stack_call(put_steps, &(struct printing){p, node, enclosed}, p->err);
}

static int jsonpath_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct arena scratch;
    struct jsonpath path = {0};
    arena_init(&scratch, in->arena->account);
    struct printer p = {compute_buf(), &scratch, err};
    p.rc = jsonpath_parse(in->text, in->len, &scratch, &path, err);
    buf_put_text(&p.text, path.strict ? "strict " : "");
    put_path(&p, path.root, true);
    arena_done(&scratch);
    return form_finish(p.rc, &p.text, in->arena, out, err);
}

const struct type_module jsonpath_form = {
    .in = jsonpath_in, .out = form_out_text, .wire_version = 1};
