/* header_evidence.h: weighs whether a row names the columns, by comparing it with the rows below.
 *
 * A header takes a row away from the data, so it needs evidence: numbers or dates below a word, or
 * two columns whose first word is unlike their values.
 */
#ifndef CAIRN_CLIENT_FILES_HEADER_EVIDENCE_H
#define CAIRN_CLIENT_FILES_HEADER_EVIDENCE_H

#include "client/files/source.h"

struct header_evidence {
    bool has_names;       /* The row is unlike the rows below it. */
    bool has_usual_names; /* The row has several headings, and all end in a word such as "name". */
    bool has_values; /* It has numbers or dates that no heading would have, as the rows below do. */
    bool is_text;    /* Neither it nor most rows below have numbers or dates. */
    bool is_words;   /* The row itself has no numbers or dates. */
    bool has_numbered_names; /* Its numbers are words or years, or count the columns. */
    bool has_code;      /* It has a code such as A001 in a column of codes with that pattern. */
    uint64_t next_line; /* That of the next row. */
    uint64_t gap_line;  /* The first empty line among the rows, or 0. */
};

/* Examines a line of a CSV file or a sheet whose delimiter is known. The source must be rewound
 * afterward. */
MUST_CHECK int header_evidence_weigh(const struct source *s, uint64_t line,
                                     struct header_evidence *out, struct err *err);

#endif
