/* No layer includes from an extension. */
#include "extensions/one/extension.def"
#include "extensions/one/own.h"
