/* ast_version.c: turns the SINCE marks of ast.def into one function for each type of node. */
#include "parser/ast_version.h"

struct marks {
    uint32_t version;
    bool is_used; /* The node uses the item that the next SINCE belongs to. */
};

/* Fields and values cannot give a version to a node whose type has none. */
static void see_item(struct marks *marks, bool is_used)
{
    marks->is_used = is_used && marks->version;
}

static void see_mark(struct marks *marks, uint32_t version)
{
    if (marks->is_used && version > marks->version)
        marks->version = version;
}

#define SINCE(version) see_mark(marks, version);
#define ENUM_BEGIN(name)                                                                           \
    __attribute__((unused)) static void see_enum_##name(struct marks *marks,                       \
                                                        enum ast_##name value)                     \
    {
#define VALUE(constant, text) see_item(marks, value == (constant));
#define ENUM_END(name) }
#define NODE_BEGIN(name)                                                                           \
    static void see_node_##name(struct marks *marks, const struct ast_##name *node)                \
    {
#define FIELD(field) see_item(marks, node->field);
#define NODE(field) FIELD(field)
#define PTR(field, type) FIELD(field)
#define LIST(field) FIELD(field)
#define STR(field) FIELD(field)
#define BOOL(field) FIELD(field)
#define INT(field) FIELD(field)
#define ENUM(field, type)                                                                          \
    see_enum_##type(marks, node->field);                                                           \
    FIELD(field)
#define OFFSETS(field)
#define NODE_END(name) }
#include "parser/ast.def"
#undef ENUM_BEGIN
#undef VALUE
#undef ENUM_END
#undef NODE_BEGIN
#undef FIELD
#undef ENUM
#undef NODE_END

#define ENUM_BEGIN(name)
#define VALUE(constant, text)
#define ENUM_END(name)
#define NODE_BEGIN(name)                                                                           \
    case AST_##name:                                                                               \
        see_node_##name(&marks, ast_to(name, node));                                               \
        break;
#define FIELD(field)
#define ENUM(field, type)
#define NODE_END(name)

uint32_t ast_version(const struct ast_node *node)
{
    struct marks marks = {.is_used = true};
    switch (ast_tag_of(node)) {
#include "parser/ast.def"
    default:
        break;
    }
    return marks.version ? marks.version : UINT32_MAX;
}
