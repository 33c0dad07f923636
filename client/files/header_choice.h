/* header_choice.h: decides on the header where the layout of the lines alone leaves a doubt. */
#ifndef CAIRN_CLIENT_FILES_HEADER_CHOICE_H
#define CAIRN_CLIENT_FILES_HEADER_CHOICE_H

#include "client/files/source.h"

/* Chooses the header, and calls source_csv_open. `sheet` is NULL for a CSV file, whose first line
 * of words is its header by convention. */
MUST_CHECK int header_choice_open(struct source *s, const struct workbook_sheet *sheet,
                                  struct err *err);

#endif
