/* xml.h: the type xml: a text that is well-formed content, as libxml2 reads it.
 *
 * Nothing outside the text is ever read: an external entity stands for nothing, an external DTD is
 * not loaded. Texts are UTF-8 whatever their declaration says.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_XML_H
#define CAIRN_TYPES_TYPE_MODULE_XML_H

#include "types/type/type_module.h"

enum xml_standalone { XML_STANDALONE_UNSAID, XML_STANDALONE_YES, XML_STANDALONE_NO };

/* <?xml version="1.0" standalone="yes"?> */
struct xml_head {
    size_t len; /* 0: there is none */
    const char *version;
    size_t version_len;
    enum xml_standalone standalone;
};

/* False: it begins like a declaration and is none. */
bool xml_head_read(const char *text, size_t len, struct xml_head *out);
/* Nothing if it says only what goes without saying. */
void xml_head_put(const struct xml_head *head, struct buf *out);

enum xml_kind { XML_CONTENT, XML_DOCUMENT };

/* 2200N or 2200M unless it is well-formed. Gives way. The arena is asked for room only. */
int xml_check(const char *text, size_t len, enum xml_kind kind, struct arena *arena,
              struct err *err) MUST_CHECK;
/* A document's tree, an xmlDoc, for xmlFreeDoc. Its namespaces must be sound too. */
int xml_read(const char *text, size_t len, struct arena *arena, void **out,
             struct err *err) MUST_CHECK;

/* As character data; in_attribute: between double quotes. */
void xml_put_escaped(const char *text, size_t len, bool in_attribute, struct buf *out);
/* An identifier of SQL as a name: what may not stand in one becomes _x0020_. */
void xml_put_name(const char *name, size_t len, struct buf *out);

#endif
