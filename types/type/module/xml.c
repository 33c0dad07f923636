/* Parsing, escaping, input and output of XML values. */
#include "types/type/module/xml.h"

#include <libxml/SAX2.h>
#include <libxml/parser.h>
#include <libxml/parserInternals.h>
#include <libxml/xmlsave.h>
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "types/type/module/xml_library.h"
#include "types/type/scalar/text.h"

enum {
    CHUNK_BYTES = 32 << 10,
    TREE_BYTES_PER_BYTE = 40, /* The 4 bytes of <a/> become a node of 120 bytes plus overhead. */
    PARSER_STACK_BYTES = 512 << 10,
    /* libxml2 compares each attribute of a tag with all earlier ones, and cannot be interrupted
     * meanwhile. */
    ATTRIBUTES_MAX = 100000,
    ATTRIBUTE_TREE_BYTES = 256
};

/* ---- the declaration ---- */

/* Parses whitespace followed by name="value" at *p and advances *p. Returns false if that is not
 * there. */
static bool take_pair(const char **p, const char *end, const char *name, const char **value,
                      size_t *len)
{
    const char *at = form_skip_spaces(*p, end);
    size_t n = strlen(name);
    if (at == *p || (size_t)(end - at) < n || memcmp(at, name, n) != 0)
        return false;
    at = form_skip_spaces(at + n, end);
    at = at < end && *at == '=' ? form_skip_spaces(at + 1, end) : end;
    bool quoted = at < end && (*at == '"' || *at == '\'');
    const char *close = quoted ? memchr(at + 1, *at, (size_t)(end - at - 1)) : NULL;
    if (!close)
        return false;
    *value = at + 1;
    *len = (size_t)(close - at - 1);
    *p = close + 1;
    return true;
}

bool xml_head_read(const char *text, size_t len, struct xml_head *out)
{
    const char *end = text + len, *value;
    struct xml_head head = {0};
    size_t n;
    *out = head;
    if (len < 6 || memcmp(text, "<?xml", 5) != 0 || !(form_is_space(text[5]) || text[5] == '?'))
        return true;
    const char *p = text + 5;
    if (!take_pair(&p, end, "version", &head.version, &head.version_len))
        return false;
    (void)take_pair(&p, end, "encoding", &value, &n);
    if (take_pair(&p, end, "standalone", &value, &n)) {
        bool yes = n == 3 && memcmp(value, "yes", 3) == 0;
        if (!yes && !(n == 2 && memcmp(value, "no", 2) == 0))
            return false;
        head.standalone = yes ? XML_STANDALONE_YES : XML_STANDALONE_NO;
    }
    p = form_skip_spaces(p, end);
    if (end - p < 2 || memcmp(p, "?>", 2) != 0)
        return false;
    head.len = (size_t)(p + 2 - text);
    *out = head;
    return true;
}

void xml_head_put(const struct xml_head *head, struct buf *out)
{
    bool usual = !head->version || (head->version_len == 3 && memcmp(head->version, "1.0", 3) == 0);
    if (usual && !head->standalone)
        return;
    buf_put_text(out, "<?xml version=\"");
    buf_put(out, usual ? "1.0" : head->version, usual ? 3 : head->version_len);
    buf_put_text(out, head->standalone == XML_STANDALONE_YES  ? "\" standalone=\"yes\"?>"
                      : head->standalone == XML_STANDALONE_NO ? "\" standalone=\"no\"?>"
                                                              : "\"?>");
}

/* ---- the parser ---- */

struct parsing {
    const char *text, *end;
    bool wraps; /* True if the text is content, which is parsed inside a dummy root element. */
    struct buf *indented; /* If it is set, it receives the indented text. */
    struct arena *arena;
    bool has_declaration;
    xmlDoc *doc;
    bool is_sound, has_sound_names;
    struct buf problem;
    uint32_t default_count; /* The default values of attributes that the DTD declares. */
    uint32_t attributes_max;
    uint64_t tree_bytes; /* An estimate of the memory that the document takes. */
    uint64_t room_bytes; /* The memory that it may take, or 0 until that is needed. */
    int rc;              /* The error with which a callback has stopped the parser. */
    struct err *err;
};

/* A worker thread must not read the account, so this is called before one starts. */
static void measure_room(struct parsing *p)
{
    if (p->room_bytes)
        return;
    for (uint64_t step = UINT64_C(1) << 40; step; step /= 2)
        if (mem_has_room(p->arena->account, p->room_bytes + step))
            p->room_bytes += step;
    p->room_bytes += !p->room_bytes;
}

/* Fails if anything in the text that looks like a start tag has too many attributes. A tag cannot
 * contain "<", even within quotes. */
static int check_attribute_counts(const struct parsing *p, const char *text, size_t len)
{
    bool in_tag = false;
    char quote = 0;
    uint32_t count = 0;
    for (size_t i = 0; i < len && count <= p->attributes_max && !compute_byte(i); i++) {
        char c = text[i];
        if (c == '<') {
            in_tag = i + 1 < len && text[i + 1] != '!' && text[i + 1] != '?';
            quote = 0;
            count = 0;
        } else if (quote) {
            quote = c == quote ? 0 : quote;
        } else if (c == '>') {
            in_tag = false;
        } else if (in_tag && (c == '"' || c == '\'')) {
            quote = c;
            count++;
        }
    }
    if (count > p->attributes_max)
        return err_set(p->err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "an XML element can have at most %d attributes", ATTRIBUTES_MAX);
    return compute_check(0, p->err);
}

/* Returns the state of a callback's parser. The content of an entity has a parser of its own. */
static struct parsing *parsing_of(void *ctx)
{
    return ((xmlParserCtxt *)ctx)->_private;
}

static void declare_entity(void *ctx, const xmlChar *name, int type, const xmlChar *public_id,
                           const xmlChar *system_id, xmlChar *content)
{
    bool is_parameter =
        type == XML_INTERNAL_PARAMETER_ENTITY || type == XML_EXTERNAL_PARAMETER_ENTITY;
    xmlSAX2EntityDecl(ctx, name,
                      is_parameter ? XML_INTERNAL_PARAMETER_ENTITY : XML_INTERNAL_GENERAL_ENTITY,
                      NULL, NULL, content && !system_id ? content : (xmlChar *)"");

    struct parsing *p = parsing_of(ctx);
    if (content && !p->rc)
        p->rc = check_attribute_counts(p, (char *)content, strlen((char *)content));
    if (p->rc)
        xmlStopParser(ctx);
}

static void declare_attribute(void *ctx, const xmlChar *element, const xmlChar *name, int type,
                              int presence, const xmlChar *default_value, xmlEnumeration *values)
{
    xmlSAX2AttributeDecl(ctx, element, name, type, presence, default_value, values);

    struct parsing *p = parsing_of(ctx);
    measure_room(p);
    if (default_value && ++p->default_count > p->attributes_max) {
        p->rc = err_set(p->err, ERR_PROGRAM_LIMIT_EXCEEDED,
                        "a DTD can declare at most %d attribute defaults", ATTRIBUTES_MAX);
        xmlStopParser(ctx);
    }
}

/* Default attributes take time and memory that the length of the text does not show. They come last
 * in `attributes`, which has five pointers for each. The last two of those enclose the value. */
static void start_element(void *ctx, const xmlChar *name, const xmlChar *prefix, const xmlChar *uri,
                          int namespace_count, const xmlChar **namespaces, int attribute_count,
                          int default_count, const xmlChar **attributes)
{
    struct parsing *p = parsing_of(ctx);
    for (ptrdiff_t i = attribute_count - default_count; i < attribute_count; i++)
        p->tree_bytes +=
            ATTRIBUTE_TREE_BYTES + (uint64_t)(attributes[5 * i + 4] - attributes[5 * i + 3]);

    if (!p->rc && default_count && p->tree_bytes > p->room_bytes)
        p->rc = err_set(p->err, ERR_OUT_OF_MEMORY, "out of memory for default XML attributes");
    if (!p->rc)
        p->rc = compute_check(2 + 4 * (uint32_t)(attribute_count + namespace_count), p->err);
    if (p->rc)
        xmlStopParser(ctx);
    else
        xmlSAX2StartElementNs(ctx, name, prefix, uri, namespace_count, namespaces, attribute_count,
                              default_count, attributes);
}

static void note_problem(void *ctx, XML_ERROR_CONST xmlError *error)
{
    struct parsing *p = parsing_of(ctx);
    if (p && !p->problem.len && error->level >= XML_ERR_ERROR && error->code != XML_WAR_NS_URI)
        buf_printf(&p->problem, "line %d: %.*s", error->line,
                   error->message ? (int)strcspn(error->message, "\n") : 0,
                   error->message ? error->message : "");
}

static int feed(xmlParserCtxt *parser, struct parsing *p)
{
    int rc = 0;
    xmlParseChunk(parser, "<_>", p->wraps ? 3 : 0, 0);
    for (const char *at = p->text; !rc && at < p->end && parser->wellFormed; at += CHUNK_BYTES) {
        xmlParseChunk(parser, at, p->end - at < CHUNK_BYTES ? (int)(p->end - at) : CHUNK_BYTES, 0);
        rc =
            p->rc ? p->rc : compute_check(p->end - at < CHUNK_BYTES ? 10 : CHUNK_BYTES / 8, p->err);
    }
    if (!rc)
        xmlParseChunk(parser, "</_>", p->wraps ? 4 : 0, 1);
    return rc ? rc : p->rc;
}

static int run_parser(void *arg)
{
    struct parsing *p = arg;
    if (check_attribute_counts(p, p->text, (size_t)(p->end - p->text)))
        return p->err->code;

    xmlSAXHandler sax;
    xmlInitParser();
    xmlSAXVersion(&sax, 2);
    sax.entityDecl = declare_entity;
    sax.attributeDecl = declare_attribute;
    sax.startElementNs = start_element;
    sax.externalSubset = NULL;
    sax.resolveEntity = NULL;
    sax.serror = note_problem;
    xmlParserCtxt *parser = xmlCreatePushParserCtxt(&sax, NULL, NULL, 0, NULL);
    if (!parser)
        return err_set(p->err, ERR_OUT_OF_MEMORY, "out of memory for an XML parser");
    parser->_private = p;
    xmlCtxtUseOptions(parser, XML_PARSE_NOENT | XML_PARSE_DTDATTR | XML_PARSE_NONET |
                                  XML_PARSE_IGNORE_ENC | (p->indented ? XML_PARSE_NOBLANKS : 0));
    int rc = feed(parser, p);
    p->doc = parser->myDoc;
    p->is_sound =
        parser->wellFormed && !xml_parser_is_stopped(parser) && xmlDocGetRootElement(p->doc);
    p->has_sound_names = parser->nsWellFormed || !p->problem.len;
    xmlFreeParserCtxt(parser);
    return rc;
}

static void run_on_worker(struct task *task, void *arg)
{
    struct parsing *p = arg;
    p->rc = stack_call_sized(PARSER_STACK_BYTES, run_parser, p, p->err);
}

/* The callbacks notice a cancellation by themselves. */
static void await_callback(void *arg)
{
}

/* A document with many attributes in one element is parsed again on a worker thread. */
static int build_tree(struct parsing *p)
{
    struct parsing again = *p;
    bool has_threshold =
        compute_may_offload() && OPTIMIZATION(xml_worker_attributes) <= ATTRIBUTES_MAX;
    if (has_threshold)
        p->attributes_max = (uint32_t)OPTIMIZATION(xml_worker_attributes) - 1;
    int rc = stack_call_roomy(PARSER_STACK_BYTES, run_parser, p, p->err);
    if (rc != ERR_PROGRAM_LIMIT_EXCEEDED || !has_threshold)
        return rc;

    err_clear(p->err);
    xmlFreeDoc(p->doc);
    buf_done(&p->problem);
    *p = again;
    measure_room(p);
    rc = compute_offload(&(struct compute_job){run_on_worker, await_callback, p, true}, p->err);
    return rc ? rc : p->rc;
}

/* Returns true if the text has a DOCTYPE after any leading comments and processing instructions.
 * Such content is parsed as a whole document. */
static bool has_doctype(const char *p, const char *end)
{
    while ((p = form_skip_spaces(p, end)) + 4 < end && *p == '<') {
        const char *close = p[1] == '?' ? "?>" : memcmp(p, "<!--", 4) == 0 ? "-->" : NULL;
        if (!close)
            return end - p > 9 && memcmp(p, "<!DOCTYPE", 9) == 0;
        p = memmem(p + 2, (size_t)(end - p - 2), close, strlen(close));
        if (!p)
            return false;
        p += strlen(close);
    }
    return false;
}

static int append_indented(void *arg, const char *text, int len)
{
    struct parsing *p = arg;
    if (!compute_over(COMPUTE_BYTES(len)))
        buf_put(p->indented, text, (size_t)len);
    return len;
}

static int write_indented(void *arg)
{
    struct parsing *p = arg;
    xmlSaveCtxt *writer =
        xmlSaveToIO(append_indented, NULL, p, "UTF-8",
                    XML_SAVE_FORMAT | (p->has_declaration ? 0 : XML_SAVE_NO_DECL));
    if (!writer)
        return err_set(p->err, ERR_OUT_OF_MEMORY, "out of memory for an XML writer");
    if (!p->wraps)
        xmlSaveDoc(writer, p->doc);
    for (xmlNode *node = p->wraps ? xmlDocGetRootElement(p->doc)->children : NULL; node;
         node = node->next) {
        buf_put(p->indented, "\n", node->prev && node->type != XML_TEXT_NODE);
        xmlSaveTree(writer, node);
        xmlSaveFlush(writer);
    }
    xmlSaveClose(writer);
    return type_check_room(p->arena, p->indented->len, p->err);
}

static int parse(const char *text, size_t len, enum xml_kind kind, struct arena *arena, void **out,
                 struct buf *indented, struct err *err)
{
    struct xml_head head;
    bool has_valid_declaration = xml_head_read(text, len, &head);
    struct parsing p = {.text = text + head.len,
                        .end = text + len,
                        .indented = indented,
                        .arena = arena,
                        .has_declaration = head.len > 0,
                        .attributes_max = ATTRIBUTES_MAX,
                        .tree_bytes = (uint64_t)len * TREE_BYTES_PER_BYTE,
                        .err = err};
    p.wraps = kind == XML_CONTENT && !has_doctype(p.text, p.end);
    if (!mem_has_room(arena->account, p.tree_bytes))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for XML of %zu bytes", len);
    int rc = has_valid_declaration ? build_tree(&p) : 0;
    if (!rc && (!p.is_sound || (out && !p.has_sound_names))) {
        err_set(err, kind == XML_CONTENT ? ERR_INVALID_XML_CONTENT : ERR_INVALID_XML_DOCUMENT,
                "invalid XML %s", kind == XML_CONTENT ? "content" : "document");
        rc = err_detail(err, "%s",
                        has_valid_declaration ? buf_text(&p.problem) : "Malformed declaration.");
    }
    if (!rc && indented) {
        p.doc->standalone = head.standalone ? head.standalone == XML_STANDALONE_YES : -1;
        rc = stack_call_roomy(PARSER_STACK_BYTES, write_indented, &p, err);
    }
    buf_done(&p.problem);
    if (rc || !out)
        xmlFreeDoc(p.doc);
    else
        *out = p.doc;
    return rc;
}

int xml_check(const char *text, size_t len, enum xml_kind kind, struct arena *arena,
              struct err *err)
{
    return parse(text, len, kind, arena, NULL, NULL, err);
}

int xml_read(const char *text, size_t len, struct arena *arena, void **out, struct err *err)
{
    return parse(text, len, XML_DOCUMENT, arena, out, NULL, err);
}

/* ---- writing ---- */

int xml_put_indented(const char *text, size_t len, enum xml_kind kind, struct arena *arena,
                     struct buf *out, struct err *err)
{
    int rc = parse(text, len, kind, arena, NULL, out, err);
    while (kind == XML_DOCUMENT && out->len && out->data[out->len - 1] == '\n')
        out->len--;
    return rc;
}

void xml_put_escaped(const char *text, size_t len, bool in_attribute, struct buf *out)
{
    for (size_t i = 0; i < len && !compute_byte(i); i++) {
        char c = text[i];
        if (c == '<' || c == '>' || c == '&')
            buf_put_text(out, c == '<' ? "&lt;" : c == '>' ? "&gt;" : "&amp;");
        else if (in_attribute && c == '"')
            buf_put_text(out, "&quot;");
        else if (in_attribute && (c == '\r' || c == '\n' || c == '\t'))
            buf_printf(out, "&#%d;", c);
        else if (c == '\r')
            buf_put_text(out, "&#x0d;");
        else
            buf_put_u8(out, (uint8_t)c);
    }
}

static bool is_name_char(uint32_t c, bool is_first)
{
    if (IS_LETTER(c) || c == '_')
        return true;
    return !is_first &&
           (IS_DIGIT(c) || c == '.' || c == '-' || c == ':' || IS_COMBINING(c) || IS_EXTENDER(c));
}

void xml_put_name(const char *name, size_t len, struct buf *out)
{
    const uint8_t *start = (const uint8_t *)name, *end = start + len;
    uint32_t n;
    for (const uint8_t *p = start; p < end && !compute_byte((size_t)(p - start)); p += n) {
        uint32_t c = text_decode(p, end, &n);
        if (is_name_char(c, p == start) && !(c == '_' && p + 1 < end && p[1] == 'x'))
            buf_put(out, p, n);
        else
            buf_printf(out, "_x%04X_", c);
    }
}

/* ---- the type ---- */

static int xml_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    bool is_document = in->env && in->env->needs_xml_document;
    int rc = xml_check(in->text, in->len, is_document ? XML_DOCUMENT : XML_CONTENT, in->arena, err);
    if (!rc)
        *out = form_bytes(in->text, in->len, in->arena);
    return rc;
}

/* Prints an xml value without the encoding in its declaration, which need not match the client
 * encoding. */
static int xml_out(const struct type_env *env, uint32_t type, const struct datum *value,
                   struct buf *out, struct err *err)
{
    const char *text = (const char *)view_data(&value->u.bytes);
    size_t len = value->u.bytes.len, before = out->len;
    struct xml_head head;
    (void)xml_head_read(text, len, &head);
    xml_head_put(&head, out);
    size_t skip = head.len + (out->len == before && head.len < len && text[head.len] == '\n');
    buf_put(out, text + skip, len - skip);
    return 0;
}

const struct type_module xml_form = {.in = xml_in, .out = xml_out};
