// The logical replication slots, with how far their consumers are behind.
import { query } from "../base/api";
import { type Child, h } from "../base/dom";
import { bytes } from "../base/format";
import { Badge, Card } from "../ui/parts";
import { type Column, numberColumn, Table } from "../ui/table";

interface Slot {
  slot_name: string;
  plugin: string;
  database: string;
  active: boolean;
  wal_status: string;
  lag_bytes: number | null;
  room_bytes: number | null;
}

export function loadSlots(signal: AbortSignal): Promise<Slot[]> {
  return query(
    `SELECT slot_name, plugin, database, active, wal_status, safe_wal_size::float8 AS room_bytes,
            CASE WHEN wal_status <> 'lost'
                 THEN (pg_current_wal_lsn() - confirmed_flush_lsn)::float8 END AS lag_bytes
     FROM pg_replication_slots ORDER BY slot_name`,
    { signal },
  );
}

function state(slot: Slot): Child {
  if (slot.wal_status === "lost") return <Badge label="Lost" tone="critical" />;
  if (slot.active) return <Badge label="Active" tone="good" />;
  return <Badge label="Inactive" tone="warning" />;
}

export function slotCard(slots: Slot[]): Child {
  const columns: Column<Slot>[] = [
    {
      title: "Slot",
      style: "fill",
      cell: (slot) => [
        <strong>{slot.slot_name}</strong>,
        <small>
          {slot.plugin} in {slot.database}
        </small>,
      ],
    },
    { title: "State", cell: state },
    numberColumn("Lag", "lag_bytes", bytes),
    numberColumn("Left until lost", "room_bytes", bytes, "wide"),
  ];
  return (
    slots.length > 0 && (
      <Card title="Replication slots">
        <Table columns={columns} rows={slots} />
      </Card>
    )
  );
}
