/* newer_keywords.h: quotes the names that PostgreSQL reserved after version 15.
 *
 * Cairn reserves none of these words, so it prints them bare. PostgreSQL 18 would reject or misread
 * such a definition. Printed keywords are in upper case, so a word in lower case is a name.
 */
#ifndef CAIRN_SERVER_BUILTIN_NEWER_KEYWORDS_H
#define CAIRN_SERVER_BUILTIN_NEWER_KEYWORDS_H

#include "server/builtin/host_int.h"

/* Rewrites the answer of `func` if that function prints SQL and the session reports version 18. */
void newer_keywords_quote(struct host_answer *a, enum host_func func);

#endif
