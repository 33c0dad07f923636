#include "server/schema/rows/ddl_verify.h"
