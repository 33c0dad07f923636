/* library_memory.h: charges the memory of OpenSSL and libxml2 to the node's memory budget. */
#ifndef CAIRN_SERVER_NODE_LIBRARY_MEMORY_H
#define CAIRN_SERVER_NODE_LIBRARY_MEMORY_H

/* It must be called before the process first uses either library. */
void library_memory_open(void);

#endif
