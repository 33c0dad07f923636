/* row_size.c: checks the size of a row against the limit. */
#include "storage/txn/entry/row_size.h"

#include "storage/tablet/group.h"

int kv_check_row_size(uint64_t size_bytes, struct err *err)
{
    const uint64_t most = GROUP_COMMAND_BYTES_MAX - (4 << 20);
    if (size_bytes <= most)
        return 0;
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "row is too big: size %llu, maximum size %llu",
                   (unsigned long long)size_bytes, (unsigned long long)most);
}
