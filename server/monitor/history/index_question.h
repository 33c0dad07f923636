/* index_question.h: what the insights ask the index advisor through session_above.advise_index. */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_INDEX_QUESTION_H
#define CAIRN_SERVER_MONITOR_HISTORY_INDEX_QUESTION_H

#include "planner/opt/index_advisor.h"

struct index_question {
    uint32_t db_oid;
    const char *search_path, *statement;
    /* The best new index. The table is 0 if none helps, or if the statement cannot be planned. */
    uint32_t table_oid, key_count;
    int32_t attnums[ADVICE_KEYS_MAX];
    double speedup;
};

#endif
