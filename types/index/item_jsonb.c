/* item_jsonb.c: inverted index keys for jsonb documents.
 *
 * Each scalar yields a hash of its value and of the object keys on the path to it. Arrays on the
 * path are ignored. jsonb_path_ops indexes only these hashes. jsonb_ops also indexes the top-level
 * keys, which the ? operator searches for.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/runtime/compute.h"
#include "types/index/index_class.h"
#include "types/type/array.h"
#include "types/type/jsonb.h"
#include "types/type/module/jsonpath.h"

enum { TAG_KEY = 'k', TAG_PATH = 'p' };

static void add_scalar(struct jsonb scalar, uint64_t path, struct buf *bytes, struct item_list *out)
{
    uint8_t item[8];
    buf_reset(bytes);
    jsonb_key_append(scalar, bytes);
    uint64_t hash = hash_bytes(bytes->data, bytes->len, path);
    for (int i = 0; i < 8; i++)
        item[i] = (uint8_t)(hash >> (8 * i));
    item_add(out, TAG_PATH, item, sizeof item);
}

/* The traversal state of one array or object. */
struct level {
    struct jsonb node;
    uint64_t path;
    uint32_t at;
};

static int add_paths(uint32_t type, const struct datum *value, struct item_list *out,
                     struct err *err)
{
    struct buf levels = {0}, bytes = {0};
    struct level now = {.node = jsonb_of(&value->u.bytes)};
    int rc = 0;
    while (!(rc = compute_check(1, err))) {
        if (now.at < jsonb_count(now.node)) {
            struct level inner = {.node = jsonb_item(now.node, now.at), .path = now.path};
            if (jsonb_kind(now.node) == JSON_OBJECT) {
                struct jsonb key = jsonb_key(now.node, now.at);
                inner.path = hash_bytes(key.at, key.len, now.path);
            }
            now.at++;
            buf_put(&levels, &now, sizeof now);
            now = inner;
            continue;
        }
        if (jsonb_is_scalar(now.node))
            add_scalar(now.node, now.path, &bytes, out);
        if (levels.len == 0)
            break;
        levels.len -= sizeof now;
        memcpy(&now, levels.data + levels.len, sizeof now);
    }
    buf_done(&levels);
    buf_done(&bytes);
    return rc;
}

static void add_string(struct jsonb node, struct item_list *out)
{
    if (jsonb_kind(node) != JSON_STRING)
        return;
    struct datum text = jsonb_scalar(node);
    item_add_value(out, TAG_KEY, &text);
}

/* Adds the strings that the ? operator can match: the keys of a top-level object, the string
 * elements of a top-level array, or a top-level string. */
static void add_keys(struct jsonb top, struct item_list *out)
{
    add_string(top, out);
    for (uint32_t i = 0; i < jsonb_count(top) && !compute_over(1); i++) {
        if (jsonb_kind(top) == JSON_OBJECT)
            item_add(out, TAG_KEY, jsonb_key(top, i).at, jsonb_key(top, i).len);
        else
            add_string(jsonb_item(top, i), out);
    }
}

static int add_keys_and_paths(uint32_t type, const struct datum *value, struct item_list *out,
                              struct err *err)
{
    add_keys(jsonb_of(&value->u.bytes), out);
    return add_paths(type, value, out, err);
}

/* ---- jsonpath ---- */

struct path_scope {
    struct arena *arena;
    uint64_t current; /* The hash of the object keys that lead to @. */
    uint32_t depth;
};

static struct item_search *search_predicate(struct path_scope scope, const struct path_node *node);

static struct item_search *join_two(struct arena *arena, enum item_search_kind kind,
                                    struct item_search *first, struct item_search *second)
{
    struct item_search *parts[] = {first, second};
    return item_search_join(arena, kind, arena_memdup(arena, parts, sizeof parts), 2);
}

/* Returns a search that finds every document in which the path `node` yields an item. If `value`
 * is not NULL, the item must be that scalar or an array with it. */
static struct item_search *search_steps(struct path_scope scope, const struct path_node *node,
                                        const struct jsonb *value)
{
    struct item_search *all = item_search_every(scope.arena);
    if ((node->kind != PATH_ROOT && node->kind != PATH_CURRENT) || !OPTIMIZATION(jsonpath_index))
        return all;
    scope.current = node->kind == PATH_ROOT ? 0 : scope.current;
    for (node = node->next; node; node = node->next) {
        compute_tick(1);
        if (node->kind == PATH_KEY)
            scope.current = hash_bytes(node->text, node->len, scope.current);
        else if (node->kind == PATH_FILTER)
            all = join_two(scope.arena, ITEM_AND, all, search_predicate(scope, node->left));
        else if (node->kind != PATH_ANY_ITEM && node->kind != PATH_SUBSCRIPTS)
            return all;
    }
    if (!value)
        return all;
    struct item_list list = {.arena = scope.arena};
    struct buf bytes = {0};
    add_scalar(*value, scope.current, &bytes, &list);
    buf_done(&bytes);
    return join_two(scope.arena, ITEM_AND, all, item_search_list(ITEM_AND, &list));
}

static bool is_literal(const struct path_node *node)
{
    return node->kind == PATH_LITERAL && !node->next;
}

/* Returns a search that finds every document for which `node` is true. */
static struct item_search *search_predicate(struct path_scope scope, const struct path_node *node)
{
    if (node->next || ++scope.depth == ITEM_DEPTH_MAX)
        return item_search_every(scope.arena);
    if (node->kind == PATH_AND || node->kind == PATH_OR)
        return join_two(scope.arena, node->kind == PATH_AND ? ITEM_AND : ITEM_OR,
                        search_predicate(scope, node->left), search_predicate(scope, node->right));
    if (node->kind == PATH_EXISTS)
        return search_steps(scope, node->left, NULL);
    if (node->kind == PATH_EQUAL && is_literal(node->right))
        return search_steps(scope, node->left, &node->right->value);
    if (node->kind == PATH_EQUAL && is_literal(node->left))
        return search_steps(scope, node->right, &node->left->value);
    return item_search_every(scope.arena);
}

static int search_jsonpath(const struct item_condition *c, struct item_search **out,
                           struct err *err)
{
    const struct bytes_view *text = &c->operand.u.bytes;
    struct path_scope scope = {.arena = c->arena};
    struct jsonpath path;
    if (jsonpath_parse((const char *)view_data(text), text->len, c->arena, &path, err))
        return err->code;
    *out = strcmp(c->oper, "@?") == 0 ? search_steps(scope, path.root, NULL)
                                      : search_predicate(scope, path.root);
    (*out)->exact = false;
    return 0;
}

/* ---- operators ---- */

static int search_paths(const struct item_condition *c, struct item_search **out, struct err *err)
{
    if (strcmp(c->oper, "@>") != 0)
        return search_jsonpath(c, out, err);
    struct item_list list = {.arena = c->arena};
    int rc = add_paths(c->type, &c->operand, &list, err);
    if (rc)
        return rc;
    *out = item_search_list(ITEM_AND, &list);
    (*out)->exact = false;
    return 0;
}

static int search_keys_or_paths(const struct item_condition *c, struct item_search **out,
                                struct err *err)
{
    struct item_list list = {.arena = c->arena};
    const struct bytes_view *operand = &c->operand.u.bytes;
    struct array keys;
    struct datum key;
    if (strcmp(c->oper, "@>") == 0) {
        int rc = search_paths(c, out, err);
        if (rc || (*out)->kind != ITEM_EVERY)
            return rc;
        add_keys(jsonb_of(operand), &list);
    } else if (c->oper[0] == '@') {
        return search_jsonpath(c, out, err);
    } else if (strcmp(c->oper, "?") == 0) {
        item_add(&list, TAG_KEY, view_data(operand), operand->len);
    } else {
        if (bug_if(!array_open(operand, &keys), err))
            return err->code;
        while (array_next(&keys, &key) && !compute_over(1))
            if (!key.null)
                item_add_value(&list, TAG_KEY, &key);
    }
    *out = item_search_list(strcmp(c->oper, "?|") == 0 ? ITEM_OR : ITEM_AND, &list);
    (*out)->exact &= c->oper[0] == '?';
    return compute_check(0, err);
}

const struct item_support item_support_jsonb = {" @> @? @@ ? ?| ?& ", add_keys_and_paths,
                                                search_keys_or_paths};
const struct item_support item_support_jsonb_path = {" @> @? @@ ", add_paths, search_paths};
