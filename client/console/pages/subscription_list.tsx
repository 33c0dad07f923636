// The subscriptions, with their lag and the errors that have stopped them.
import { query } from "../base/api";
import { type Child, h } from "../base/dom";
import { capitalize, duration, integer } from "../base/format";
import type { Subscription } from "../model/cluster";
import type { Tone } from "../model/health";
import { Badge, Card } from "../ui/parts";
import { type Column, numberColumn, Table } from "../ui/table";

interface LastError {
  id: number;
  text: string;
}

const TONES: Record<Subscription["state"], Tone> = {
  streaming: "good",
  copying: "info",
  lagging: "warning",
  disabled: "warning",
  failing: "critical",
  failed: "critical",
};

/** Only superusers can read the messages. */
export function loadSubscriptionErrors(signal: AbortSignal): Promise<LastError[]> {
  return query(
    `SELECT subid::int8::float8 AS id,
            concat_ws('. ', coalesce(error, 'SQLSTATE ' || sqlstate), detail) AS text
     FROM cairn_stat_subscriptions WHERE sqlstate IS NOT NULL`,
    { signal },
  );
}

export function subscriptionCard(subscriptions: Subscription[], errors: LastError[]): Child {
  const describe = ({ id, name, database, state }: Subscription): Child => {
    const error = TONES[state] === "critical" && errors.find((last) => last.id === id);
    return [
      <strong>{name}</strong>,
      <small>In {database}</small>,
      error && <small>{capitalize(error.text)}</small>,
    ];
  };
  const columns: Column<Subscription>[] = [
    { title: "Subscription", style: "fill", cell: describe },
    { title: "State", cell: ({ state }) => <Badge label={state} tone={TONES[state]} /> },
    {
      title: "Lag",
      style: "number",
      cell: ({ state, lag_seconds: lag }) =>
        duration(state === "disabled" || state === "failed" ? null : lag * 1000),
    },
    numberColumn("Errors", "errors", integer, "wide"),
  ];
  return (
    subscriptions.length > 0 && (
      <Card title="Subscriptions">
        <Table columns={columns} rows={subscriptions} />
      </Card>
    )
  );
}
