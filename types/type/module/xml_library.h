/* xml_library.h: the differences between the supported versions of libxml2 (2.9 to 2.15). */
#ifndef CAIRN_TYPES_TYPE_MODULE_XML_LIBRARY_H
#define CAIRN_TYPES_TYPE_MODULE_XML_LIBRARY_H

#include <libxml/parser.h>

/* The qualifier of the xmlError that an error handler receives. */
#if LIBXML_VERSION >= 21200
#define XML_ERROR_CONST const
#else
#define XML_ERROR_CONST
#endif

/* Returns true if the parser stopped before the end of its input, for example because it hit a
 * limit. */
static inline bool xml_parser_is_stopped(xmlParserCtxt *parser)
{
#if LIBXML_VERSION >= 21400
    return xmlCtxtIsStopped(parser);
#else
    return parser->disableSAX;
#endif
}

#endif
