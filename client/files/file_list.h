/* file_list.h: finds the data files in a folder. */
#ifndef CAIRN_CLIENT_FILES_FILE_LIST_H
#define CAIRN_CLIENT_FILES_FILE_LIST_H

#include <stdio.h>

#include "base/buf.h"

/* Appends zero-terminated paths: `path` itself, or the files below it in the order of their names.
 * Unless `takes_all` is set, files with unknown extensions are skipped with a note. */
MUST_CHECK int file_list_add(const char *path, bool takes_all, FILE *notes, struct buf *out,
                             struct err *err);
/* Removes the paths that lead through symbolic links to another listed file. */
void file_list_drop_links(struct buf *paths, FILE *notes);

#endif
