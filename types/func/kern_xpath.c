/* XPath 1.0 functions implemented with libxml2: xpath, xpath_exists and XMLTABLE. */
#include <libxml/xpath.h>
#include <libxml/xpathInternals.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/stack.h"
#include "types/func/kern_row.h"
#include "types/type/module/xml.h"
#include "types/type/module/xml_library.h"

/* An evaluation that cannot be canceled takes at most UNCANCELED_STEPS, and STEPS_PER_BYTE for each
 * byte of the document. STACK_BYTES lets the library reach its own recursion limit. */
enum { UNCANCELED_STEPS = 50000000, STEPS_PER_BYTE = 8 };
enum { PATH_BYTES_MAX = 16 << 10, STACK_BYTES = 4 << 20 };

struct search {
    struct kern_row *r;
    int (*answer)(struct search *s, xmlXPathObject *found);
    xmlDoc *doc;
    xmlXPathContext *context;
    struct err *err;
};

static void ignore_error(void *ctx, XML_ERROR_CONST xmlError *error)
{
}

static void ignore_message(void *ctx, const char *format, ...)
{
}

static const xmlChar *text_of(const struct search *s, const struct datum *d)
{
    return (const xmlChar *)arena_strndup(s->r->arena, (const char *)view_data(&d->u.bytes),
                                          d->u.bytes.len);
}

/* Registers the namespace mappings in `list`, an array of the form {{prefix, uri}, ...}. */
static int add_namespaces(struct search *s, const struct datum *list)
{
    struct array pairs = {0};
    array_open(&list->u.bytes, &pairs);
    if (pairs.n && (pairs.n_dims != 2 || pairs.dims[1] != 2))
        return err_set(s->err, ERR_DATA_EXCEPTION, "invalid array for XML namespace mapping");
    for (struct datum name = {0}, uri = {0};
         pairs.n && array_next(&pairs, &name) && array_next(&pairs, &uri);) {
        if (name.null || uri.null)
            return err_set(s->err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "neither namespace name nor URI may be null");
        if (xmlXPathRegisterNs(s->context, text_of(s, &name), text_of(s, &uri)))
            return err_set(s->err, ERR_DATA_EXCEPTION, "could not register an XML namespace");
    }
    return 0;
}

struct attempt {
    struct search *search;
    const xmlChar *path;
    xmlNode *node;
    unsigned long steps_max;
    xmlXPathObject *found;
    int rc;
};

static void begin_attempt(struct attempt *attempt, unsigned long steps_max)
{
    xmlXPathContext *context = attempt->search->context;
    context->node = attempt->node;
    context->depth = 0;
    context->opCount = 0;
    context->opLimit = attempt->steps_max = steps_max;
}

static int run_attempt(void *arg)
{
    struct attempt *attempt = arg;
    xmlSetGenericErrorFunc(NULL, ignore_message); /* The handler is set per thread. */
    attempt->found = xmlXPathEval(attempt->path, attempt->search->context);
    return 0;
}

/* libxml2 has no callback for cancellation, but reads its limit again at every step. */
static void interrupt_attempt(void *arg)
{
    const struct attempt *attempt = arg;
    __atomic_store_n(&attempt->search->context->opLimit, 1, __ATOMIC_RELAXED);
}

static void run_on_worker(struct task *task, void *arg)
{
    struct attempt *attempt = arg;
    attempt->rc = stack_call_sized(STACK_BYTES, run_attempt, attempt, attempt->search->err);
}

static bool is_exhausted(const struct attempt *attempt)
{
    return !attempt->found && attempt->search->context->opCount >= attempt->steps_max;
}

static int offload_attempt(struct attempt *attempt, unsigned long steps_max)
{
    struct compute_job job = {run_on_worker, interrupt_attempt, attempt, steps_max == ULONG_MAX};
    begin_attempt(attempt, steps_max);
    int rc = compute_offload(&job, attempt->search->err);
    return rc ? rc : attempt->rc;
}

/* libxml2 cannot yield. An expression that exhausts its steps therefore starts again, first on a
 * worker thread and then without a limit. */
static int run_attempts(struct attempt *attempt)
{
    struct search *s = attempt->search;
    unsigned long document_steps = (unsigned long)row_len(s->r, 1) * STEPS_PER_BYTE;
    unsigned long direct_steps = UNCANCELED_STEPS + document_steps;
    if (compute_may_offload() && (unsigned long)OPTIMIZATION(xpath_worker_steps) < direct_steps)
        direct_steps = (unsigned long)OPTIMIZATION(xpath_worker_steps);

    begin_attempt(attempt, direct_steps);
    run_attempt(attempt);
    if (!is_exhausted(attempt))
        return compute_check((uint32_t)(s->context->opCount / 8 + 10), s->err);
    if (!compute_may_offload())
        return err_set(s->err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "XPath expression takes more than %lu steps", direct_steps);

    unsigned long worker_steps = (unsigned long)OPTIMIZATION(xpath_concurrent_steps);
    int rc = offload_attempt(attempt, worker_steps + document_steps);
    return !rc && is_exhausted(attempt) ? offload_attempt(attempt, ULONG_MAX) : rc;
}

/* Evaluates the XPath expression `path` with `at` as the context node. On failure, sets s->err and
 * returns NULL. */
static xmlXPathObject *evaluate(struct search *s, const struct datum *path, xmlNode *at)
{
    if (path->null || !path->u.bytes.len || path->u.bytes.len > PATH_BYTES_MAX) {
        err_set(s->err, path->null ? ERR_NULL_VALUE_NOT_ALLOWED : ERR_DATA_EXCEPTION,
                "an XPath expression must have 1 to %d bytes", PATH_BYTES_MAX);
        return NULL;
    }

    struct attempt attempt = {s, text_of(s, path), at};
    if (run_attempts(&attempt)) {
        xmlXPathFreeObject(attempt.found);
        return NULL;
    }
    if (!attempt.found)
        err_set(s->err, ERR_DATA_EXCEPTION, "invalid XPath expression");
    return attempt.found;
}

static int run_search(void *arg)
{
    struct search *s = arg;
    struct kern_row *r = s->r;
    s->context->error = ignore_error;
    if (r->n_args > 2 && add_namespaces(s, &r->arg[2]))
        return s->err->code;
    xmlXPathObject *found = evaluate(s, &r->arg[0], (xmlNode *)s->doc);
    int rc = found ? s->answer(s, found) : s->err->code;
    xmlXPathFreeObject(found);
    return rc;
}

/* Parses the document, evaluates the path and passes the result to `answer`. The row's first
 * arguments are the path, the document and optionally the namespace mappings. */
static int search(struct kern_row *r, int (*answer)(struct search *, xmlXPathObject *),
                  struct err *err)
{
    void *doc = NULL;
    if (!row_len(r, 0))
        return err_set(err, ERR_DATA_EXCEPTION, "empty XPath expression");
    if (xml_read((const char *)row_data(r, 1), row_len(r, 1), r->arena, &doc, err))
        return err->code;
    struct search s = {r, answer, doc, xmlXPathNewContext(doc), err};
    int rc = s.context ? stack_call_sized(STACK_BYTES, run_search, &s, err)
                       : err_set(err, ERR_OUT_OF_MEMORY, "out of memory for an XPath expression");
    xmlXPathFreeContext(s.context);
    xmlFreeDoc(doc);
    return rc;
}

/* ---- writing XPath results to r->text ---- */

static uint32_t count_nodes(const xmlXPathObject *found)
{
    return found->type == XPATH_NODESET && found->nodesetval ? (uint32_t)found->nodesetval->nodeNr
                                                             : 0;
}

static void put_string(struct search *s, xmlChar *take_text, bool escapes)
{
    const char *text = take_text ? (const char *)take_text : "";
    if (escapes)
        xml_put_escaped(text, strlen(text), false, s->r->text);
    else
        buf_put_text(s->r->text, text);
    xmlFree(take_text);
}

/* Serializes a node to r->text. An element is copied first, because the copy declares the
 * namespaces that the node inherits from its ancestors. */
static int put_node(struct search *s, xmlNode *node)
{
    if (node->type == XML_ATTRIBUTE_NODE || node->type == XML_TEXT_NODE ||
        node->type == XML_NAMESPACE_DECL) {
        put_string(s, xmlXPathCastNodeToString(node), true);
        return type_check_room(s->r->arena, s->r->text->len, s->err);
    }
    bool whole = node->type == XML_DOCUMENT_NODE;
    xmlNode *copy = whole ? NULL : xmlCopyNode(node, 1);
    xmlBuffer *made = xmlBufferCreate();
    for (xmlNode *part = whole ? node->children : copy; made && part; part = part->next) {
        xmlNodeDump(made, NULL, part, 0, 0);
        xmlBufferCCat(made, whole ? "\n" : "");
    }
    if (made)
        buf_put(s->r->text, xmlBufferContent(made), (size_t)xmlBufferLength(made));
    xmlBufferFree(made);
    xmlFreeNode(copy);
    return type_check_room(s->r->arena, s->r->text->len, s->err);
}

static int put_value(struct search *s, xmlXPathObject *found, bool escapes)
{
    struct datum number = {.kind = PHYS_FLOAT64, .dec_scale = -1, .u.f64 = found->floatval};
    if (found->type == XPATH_NUMBER)
        return type_out(&type_env_default, TYPE_FLOAT8, &number, s->r->text, s->err);
    put_string(s, xmlXPathCastToString(found), escapes);
    return 0;
}

static int take_text(struct search *s, struct array_builder *into)
{
    struct datum item = datum_bytes(s->r->text->data, (uint32_t)s->r->text->len);
    array_add(into, &item);
    buf_reset(s->r->text);
    return type_check_room(s->r->arena, into->bytes.len, s->err);
}

static int answer_all(struct search *s, xmlXPathObject *found)
{
    struct array_builder items;
    int rc = 0;
    array_begin(&items, TYPE_XML);
    for (uint32_t i = 0; !rc && i < count_nodes(found); i++)
        if (!(rc = put_node(s, found->nodesetval->nodeTab[i])))
            rc = take_text(s, &items);
    if (found->type != XPATH_NODESET && !(rc = put_value(s, found, true)))
        rc = take_text(s, &items);
    return give_array(s->r, &items, rc);
}

static int answer_any(struct search *s, xmlXPathObject *found)
{
    return give_bool(s->r, found->type != XPATH_NODESET || count_nodes(found));
}

ROW_KERNEL(xpath)
{
    return search(r, answer_all, err);
}

ROW_KERNEL(xpath_exists)
{
    return search(r, answer_any, err);
}

/* ---- XMLTABLE ---- */

/* Appends an XPath result to `cells` as the text of one XMLTABLE column. `kind` is 'x' for a column
 * of type xml and 'n' for a numeric column. */
static int add_cell(struct search *s, xmlXPathObject *found, uint8_t kind,
                    struct array_builder *cells)
{
    uint32_t n = count_nodes(found);
    int rc = 0;
    if (found->type == XPATH_NODESET && n == 0) {
        struct datum none = datum_null(PHYS_BYTES);
        array_add(cells, &none);
        return 0;
    }
    if (n > 1 && kind != 'x')
        return err_set(s->err, ERR_CARDINALITY_VIOLATION,
                       "more than one value returned by column XPath expression");
    for (uint32_t i = 0; !rc && kind == 'x' && i < n; i++)
        rc = put_node(s, found->nodesetval->nodeTab[i]);
    if (found->type == XPATH_BOOLEAN && kind == 'n')
        buf_put_text(s->r->text, found->boolval ? "1" : "0");
    else if (kind != 'x' || n == 0)
        rc = put_value(s, found, kind == 'x');
    return rc ? rc : take_text(s, cells);
}

static int add_row(struct search *s, xmlNode *node, struct array_builder *rows)
{
    struct array paths = {0};
    struct array_builder cells;
    struct arena arena;
    int rc = 0;
    array_open(&s->r->arg[3].u.bytes, &paths);
    array_begin(&cells, TYPE_TEXT);
    struct datum path = {0};
    for (uint32_t i = 0; !rc && i < row_len(s->r, 4) && paths.n && array_next(&paths, &path); i++) {
        xmlXPathObject *found = evaluate(s, &path, node);
        rc = found ? add_cell(s, found, row_data(s->r, 4)[i], &cells) : s->err->code;
        xmlXPathFreeObject(found);
    }
    arena_init(&arena, s->r->arena->account);
    struct datum row = array_end(&cells, &arena);
    array_add(rows, &row);
    arena_done(&arena);
    return rc ? rc : type_check_room(s->r->arena, rows->bytes.len, s->err);
}

static int answer_rows(struct search *s, xmlXPathObject *found)
{
    struct array_builder rows;
    int rc = 0;
    array_begin(&rows, TYPE_TEXT_ARRAY);
    for (uint32_t i = 0; !rc && i < count_nodes(found); i++)
        if (found->nodesetval->nodeTab[i]->type != XML_NAMESPACE_DECL)
            rc = add_row(s, found->nodesetval->nodeTab[i], &rows);
    return give_array(s->r, &rows, rc);
}

/* XMLTABLE. The three arguments of xpath are followed by an array of column paths and a string with
 * one type letter per column. Each result row is a text array of its column values. */
ROW_KERNEL(xmltable)
{
    return search(r, answer_rows, err);
}
