/* unfinished.h: lists the files to remove if the process must exit without returning to their
 * owners. */
#ifndef CAIRN_CLIENT_FILES_UNFINISHED_H
#define CAIRN_CLIENT_FILES_UNFINISHED_H

enum unfinished_file { UNFINISHED_SPOOL, UNFINISHED_REJECTS, UNFINISHED_EXPORT, UNFINISHED_COUNT };

/* The path must stay valid until the owner replaces it with NULL. */
void unfinished_set(enum unfinished_file file, const char *path);
void unfinished_remove_all(void);

#endif
