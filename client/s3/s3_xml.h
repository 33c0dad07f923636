/* s3_xml.h: the XML responses of S3 and STS. They are untrusted, so nothing that they refer to is
 * loaded. Namespaces are ignored. */
#ifndef CAIRN_CLIENT_S3_S3_XML_H
#define CAIRN_CLIENT_S3_S3_XML_H

#include <libxml/tree.h>

#include "base/buf.h"

/* Returns the root element, or NULL unless the response is well-formed. The functions below treat
 * NULL as an empty response. */
xmlNode *s3_xml_parse(struct buf_reader answer);
void s3_xml_free(xmlNode *root);
/* Returns the first element called `name`, or the next one among the siblings after `previous`. */
const xmlNode *s3_xml_find(const xmlNode *root, const xmlNode *previous, const char *name);
/* Copies the text of the first element called `name` within `parent`. Returns false and leaves
 * `out` empty if the element is absent or too long. */
bool s3_xml_text(const xmlNode *parent, const char *name, char *out, size_t size);
/* Returns whether a list has its keys in the encoding of URLs. Requests ask for that, because XML
 * cannot hold all keys, but not every store complies. */
bool s3_xml_is_encoded(const xmlNode *list);
/* Acts as s3_xml_text for a key or a prefix in an entry of a list. */
bool s3_xml_key(const xmlNode *entry, const char *name, bool is_encoded, char *out, size_t size);
/* Acts as s3_xml_text for one element of a response that has not been parsed. */
bool s3_xml_answer_text(struct buf_reader answer, const char *name, char *out, size_t size);

#endif
