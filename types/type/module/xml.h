/* xml.h: the xml type, which is text that libxml2 accepts as well-formed XML content.
 *
 * The parser never reads anything outside the text. External entities expand to nothing, and
 * external DTDs are not loaded. Values are always UTF-8, regardless of their encoding declaration.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_XML_H
#define CAIRN_TYPES_TYPE_MODULE_XML_H

#include "types/type/type_module.h"

enum xml_standalone { XML_STANDALONE_OMITTED, XML_STANDALONE_YES, XML_STANDALONE_NO };

/* A parsed XML declaration, such as <?xml version="1.0" standalone="yes"?>. */
struct xml_head {
    size_t len; /* The length of the declaration in bytes, or 0 if there is none. */
    const char *version;
    size_t version_len;
    enum xml_standalone standalone;
};

/* Parses the XML declaration at the start of `text`, if there is one. Returns false if it is
 * malformed. */
bool xml_head_read(const char *text, size_t len, struct xml_head *out);
/* Appends an XML declaration, or nothing if it would contain only the default version 1.0. */
void xml_head_put(const struct xml_head *head, struct buf *out);

enum xml_kind { XML_CONTENT, XML_DOCUMENT };

/* Checks that the text is well-formed, and may yield. Fails with invalid_xml_content (2200N) or
 * invalid_xml_document (2200M). The arena is used only to check the memory limit. */
int xml_check(const char *text, size_t len, enum xml_kind kind, struct arena *arena,
              struct err *err) MUST_CHECK;
/* Parses a document and sets *out to its xmlDoc, which the caller must free with xmlFreeDoc. The
 * document must also be namespace-well-formed. */
int xml_read(const char *text, size_t len, struct arena *arena, void **out,
             struct err *err) MUST_CHECK;
/* Appends the text with one element on each line, indented by its depth. Fails like xml_check. */
int xml_put_indented(const char *text, size_t len, enum xml_kind kind, struct arena *arena,
                     struct buf *out, struct err *err) MUST_CHECK;

/* Appends text escaped as XML character data, or as a double-quoted attribute value if
 * `in_attribute` is set. */
void xml_put_escaped(const char *text, size_t len, bool in_attribute, struct buf *out);
/* Appends an SQL identifier as an XML name. Characters that are not allowed are escaped in the form
 * _x0020_. */
void xml_put_name(const char *name, size_t len, struct buf *out);

#endif
