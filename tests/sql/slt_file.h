/* slt_file.h: reads the records of a SQL test file. slt.c describes the format. */
#ifndef CAIRN_TESTS_SQL_SLT_FILE_H
#define CAIRN_TESTS_SQL_SLT_FILE_H

#include <stddef.h>

enum slt_kind {
    SLT_TEXT, /* A comment or a blank line, which only recording needs. */
    SLT_STATEMENT,
    SLT_QUERY,
    SLT_STAY,
    SLT_SKIP,
    SLT_RESUME,
    SLT_UNKNOWN,
};

struct slt_record {
    enum slt_kind kind;
    unsigned line;
    char *head;          /* The first line. */
    const char *options; /* The rest of `head` after its keyword. */
    char *sql;           /* It has no final semicolon. */
    char *answer;        /* The lines after "----", each with its newline. */
};

struct slt_file {
    struct slt_record *records;
    size_t count;
};

/* Reads a file, and returns false if it cannot be opened. Unless `tablets` is 0, each plain CREATE
 * TABLE before the record `stay` gets that many tablets. */
bool slt_file_read(const char *path, int tablets, struct slt_file *file);
void slt_file_done(struct slt_file *file);
/* Returns whether the statement must also run in the other sessions, unless it is in a block. */
bool slt_is_setting(const char *sql);

#endif
