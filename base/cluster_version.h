/* cluster_version.h: the constants of cluster_version.def. */
#ifndef CAIRN_BASE_CLUSTER_VERSION_H
#define CAIRN_BASE_CLUSTER_VERSION_H

enum {
    CLUSTER_VERSION_UNKNOWN,
#define VERSION(number, store_format, added) CLUSTER_VERSION_##number = (number),
#define GATE(name, number) name = CLUSTER_VERSION_##number,
#include "base/cluster_version.def"
#undef VERSION
#undef GATE
    CLUSTER_VERSION_END,
    RPC_LEVEL = CLUSTER_VERSION_END - 1,    /* The newest version, which this program supports. */
    CLUSTER_VERSION_OLDEST = RPC_LEVEL - 1, /* The oldest version at which it runs. */
};

#endif
