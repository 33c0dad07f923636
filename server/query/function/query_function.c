#include "server/query/function/query_function.h"

int query_function_call(struct host_answer *a, enum host_func func, struct err *err)
{
    if (func == HOST_PG_GET_OBJECT_ADDRESS)
        return query_function_find_address(a, err);
    if (func == HOST_TABLE_TO_XML || func == HOST_QUERY_TO_XML)
        return query_function_to_xml(a, func == HOST_TABLE_TO_XML, err);
    return func == HOST_TS_REWRITE_QUERY ? query_function_ts_rewrite(a, err)
                                         : query_function_ts_stat(a, err);
}
