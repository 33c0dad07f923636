/* wait_name.c: lists everything that a session can wait for. */
#include "server/session/wait_name.h"

static const struct wait_name names[] = {
    {WAIT_EVENT_SENDER, "Activity", "WalSenderMain", "Streaming the changes of a replication slot"},
    {WAIT_EVENT_NONE, "Admission", "CPU", "Waiting for a turn to run an expensive statement"},
    {WAIT_EVENT_NONE, "Admission", "Memory", "Waiting for other statements to free memory"},
    {WAIT_EVENT_CLIENT_READ, "Client", "ClientRead", "Waiting to read data from the client"},
    {WAIT_EVENT_CLIENT_WRITE, "Client", "ClientWrite", "Waiting to write data to the client"},
    {WAIT_EVENT_FOREIGN_SERVER, "Extension", "ForeignServer", "Waiting for a foreign server"},
    {WAIT_EVENT_DATA_FILE_READ, "IO", "DataFileRead", "Waiting for a read from a table file"},
    {WAIT_EVENT_WRITE_STALL, "IO", "WriteStall", "Waiting for storage to accept more writes"},
    {WAIT_EVENT_JOB_FINISH, "IPC", "JobFinish", "Waiting for a job to end"},
    {WAIT_EVENT_REMOTE_NODE, "IPC", "RemoteNode", "Waiting for an answer from another node"},
    {WAIT_EVENT_COMMIT, "IPC", "SyncRep", "Waiting for a commit to become durable on a majority"},
    {WAIT_EVENT_NONE, "Lock", "advisory", "Waiting to acquire an advisory lock"},
    {WAIT_EVENT_NONE, "Lock", "relation", "Waiting to acquire a lock on a relation"},
    {WAIT_EVENT_NONE, "Lock", "transactionid", "Waiting for a transaction to finish"},
    {WAIT_EVENT_JOB_DELAY, "Timeout", "JobDelay", "Waiting while a job rests"},
    {WAIT_EVENT_SLEEP, "Timeout", "PgSleep", "Waiting in pg_sleep or a related function"},
};
enum { NAME_COUNT = sizeof names / sizeof *names };

const struct wait_name *wait_name_nth(uint32_t position)
{
    return position < NAME_COUNT ? &names[position] : NULL;
}

const struct wait_name *wait_name_of(enum wait_event event)
{
    static const struct wait_name none = {WAIT_EVENT_NONE, "", "", ""};
    if (event == WAIT_EVENT_NEXT_REQUEST)
        event = WAIT_EVENT_CLIENT_READ;
    for (uint32_t i = 0; event != WAIT_EVENT_NONE && i < NAME_COUNT; i++)
        if (names[i].event == event)
            return &names[i];
    return &none;
}
