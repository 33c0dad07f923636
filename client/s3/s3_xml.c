/* s3_xml.c: parses responses with libxml2. */
#include "client/s3/s3_xml.h"

#include <ctype.h>
#include <libxml/parser.h>
#include <libxml/uri.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

xmlNode *s3_xml_parse(struct buf_reader answer)
{
    /* A store may send blanks to keep the connection open, even before the XML declaration. */
    while (buf_reader_left(&answer) && isspace(*answer.at))
        answer.at++;
    size_t len = buf_reader_left(&answer);
    if (!len || len > INT_MAX)
        return NULL;

    xmlDoc *doc = xmlReadMemory((const char *)answer.at, (int)len, NULL, NULL,
                                XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
    return xmlDocGetRootElement(doc);
}

void s3_xml_free(xmlNode *root)
{
    if (root)
        xmlFreeDoc(root->doc);
}

/* Searches `node`, its later siblings and their descendants. libxml2 limits the depth. */
static const xmlNode *find_element(const xmlNode *node, const char *name)
{
    for (; node; node = node->next) {
        if (node->type != XML_ELEMENT_NODE)
            continue;
        bool is_named = strcmp((const char *)node->name, name) == 0;
        const xmlNode *found = is_named ? node : find_element(node->children, name);
        if (found)
            return found;
    }
    return NULL;
}

const xmlNode *s3_xml_find(const xmlNode *root, const xmlNode *previous, const char *name)
{
    return find_element(previous ? previous->next : root, name);
}

/* The text may be printed. */
static void replace_controls(char *text)
{
    for (char *c = text; *c; c++)
        if ((unsigned char)*c < ' ')
            *c = ' ';
}

bool s3_xml_text(const xmlNode *parent, const char *name, char *out, size_t size)
{
    const xmlNode *element = parent ? find_element(parent->children, name) : NULL;
    char *text = element ? (char *)xmlNodeGetContent(element) : NULL;
    bool fits = text && strlen(text) < size;
    snprintf(out, size, "%s", fits ? text : "");
    xmlFree(text);
    replace_controls(out);
    return fits;
}

bool s3_xml_is_encoded(const xmlNode *list)
{
    char encoding[sizeof "url"];
    return s3_xml_text(list, "EncodingType", encoding, sizeof encoding) &&
           strcmp(encoding, "url") == 0;
}

bool s3_xml_key(const xmlNode *entry, const char *name, bool is_encoded, char *out, size_t size)
{
    if (!is_encoded)
        return s3_xml_text(entry, name, out, size);

    /* A key has at most 1,024 bytes. A plus sign stands for a space. */
    char text[(3 * 1024) + 1];
    bool fits = s3_xml_text(entry, name, text, sizeof text) && !strstr(text, "%00");
    for (char *plus = text; (plus = strchr(plus, '+'));)
        *plus = ' ';
    xmlURIUnescapeString(text, 0, text);
    replace_controls(text);

    fits &= strlen(text) < size;
    snprintf(out, size, "%s", fits ? text : "");
    return fits;
}

bool s3_xml_answer_text(struct buf_reader answer, const char *name, char *out, size_t size)
{
    xmlNode *root = s3_xml_parse(answer);
    bool is_found = s3_xml_text(root, name, out, size);
    s3_xml_free(root);
    return is_found;
}
