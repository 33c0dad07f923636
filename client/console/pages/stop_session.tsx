// The buttons that cancel a session's statement or end the session, after a confirmation.
import { ApiError, query } from "../base/api";
import { h } from "../base/dom";
import type { StopTarget } from "../model/sessions";
import { showDialog } from "../ui/dialog";
import { Sql } from "../ui/sql_text";

// While the dialog is open, the session can go on to a statement that the user has not seen.
const IF_UNCHANGED = `FROM pg_stat_activity
  WHERE pid = $1::int AND backend_start::text IS NOT DISTINCT FROM $2::text`;

const ACTIONS = {
  cancel: {
    button: "Cancel",
    label: "Cancel the statement",
    effect: "The statement that the session is running fails. The client stays connected.",
    sql: `SELECT pg_cancel_backend(pid) AS found ${IF_UNCHANGED}
          AND query_start::text IS NOT DISTINCT FROM $3::text`,
    failure: "The statement has already ended, or its node does not answer. Nothing was canceled.",
  },
  terminate: {
    button: "Terminate",
    label: "Terminate the session",
    effect:
      "The client is disconnected, its transaction is rolled back, and its locks are released.",
    sql: `SELECT pg_terminate_backend(pid) AS found ${IF_UNCHANGED}`,
    failure: "The session has already ended, or its node does not answer.",
  },
};

interface StopProps {
  action: keyof typeof ACTIONS;
  target: StopTarget;
  text: string;
  onDone: () => void;
}

export function StopButton({ action, target, text, onDone }: StopProps): JSX.Element {
  const { button, label, effect, sql, failure } = ACTIONS[action];
  const { pid, session_start: session, statement_start: statement } = target;
  const params = action === "cancel" ? [pid, session, statement] : [pid, session];
  const run = async (): Promise<void> => {
    const [row] = await query<{ found: boolean }>(sql, { params });
    onDone();
    if (!row?.found) throw new ApiError(404, { message: failure });
  };
  const ask = (): void =>
    showDialog(
      `Session ${pid}`,
      [
        text && (
          <div class="code">
            <Sql text={text} />
          </div>
        ),
        <p>{effect}</p>,
      ],
      { label, run },
    );
  return (
    <button class="small" aria-label={`${button} ${pid}`} onclick={ask}>
      {button}
    </button>
  );
}
