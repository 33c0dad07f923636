/* header_choice.h: decides on the header where the layout of the lines alone leaves a doubt. */
#ifndef CAIRN_CLIENT_FILES_HEADER_CHOICE_H
#define CAIRN_CLIENT_FILES_HEADER_CHOICE_H

#include "client/files/source.h"

/* May set the `header` of a source that source_csv_open has yet to open. `sheet` is NULL for a CSV
 * file, whose first line of words is its header by convention. */
MUST_CHECK int header_choice_make(struct source *s, const struct workbook_sheet *sheet,
                                  struct err *err);

#endif
