/* legacy_encoding.h: recognizes the encoding of a text file that is not Unicode. */
#ifndef CAIRN_CLIENT_FILES_LEGACY_ENCODING_H
#define CAIRN_CLIENT_FILES_LEGACY_ENCODING_H

#include "base/err.h"

/* Sets *out to the encoding, or to NULL for Unicode. If the text has several plausible readings,
 * it fails with a hint that shows them. */
MUST_CHECK int legacy_encoding_recognize(int fd, const char **out, struct err *err);

#endif
