/* footer.h: finds the totals and notes below the data of a sheet. */
#ifndef CAIRN_CLIENT_FILES_FOOTER_H
#define CAIRN_CLIENT_FILES_FOOTER_H

#include "client/files/source.h"

/* Reads all rows. If the last ones are evidently no data, it sets `footer_line` and says so. */
MUST_CHECK int footer_find(struct source *s, struct err *err);
/* Does the same for a CSV file of up to 4 MB, but only for notes such as "Source: a survey" that
 * follow an empty row. */
MUST_CHECK int footer_find_notes(struct source *s, struct err *err);

#endif
