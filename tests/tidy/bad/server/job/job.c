#include "server/notify/notify.h"
#include "server/notify/relay.h"
#include "server/schema/common/ddl.h"
#include "server/session/audit.h"
