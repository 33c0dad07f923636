/* footer.h: finds the totals and notes around the data of a sheet or a CSV file. */
#ifndef CAIRN_CLIENT_FILES_FOOTER_H
#define CAIRN_CLIENT_FILES_FOOTER_H

#include "client/files/source.h"

/* Reads all rows of a sheet, or of a CSV file of up to 4 MB. If the last ones are evidently no
 * data, it sets `footer_line`, and if the first has the totals, `total_line`. It says so. */
MUST_CHECK int footer_find(struct source *s, struct err *err);

#endif
