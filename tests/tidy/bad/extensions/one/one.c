/* An extension sees its own folder and the types, but no other extension and no higher layer. */
#include "extensions/one/own.h"
#include "extensions/one_more/other.h"
#include "planner/catalog/catalog.h"
#include "types/type/type.h"
