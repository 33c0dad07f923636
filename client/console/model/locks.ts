// Arranges lock waits as trees, each under a session that blocks others and does not wait itself.
import { query } from "../base/api";
import { groupBy } from "../base/lists";
import { IS_SHOWN } from "./sessions";

export interface Wait {
  pid: number;
  /** It is 0 for a prepared transaction, and null if the holder's node does not answer. */
  blocking_pid: number | null;
  locktype: string;
  relname: string | null;
  mode: string;
  wait_ms: number | null;
}

export interface ChainLink {
  pid: number | null;
  depth: number;
  /** It is missing at the head of a chain. */
  wait?: Wait;
}

/** Returns the waits in which a session takes part that the console shows to the role. */
export function loadWaits(signal: AbortSignal): Promise<Wait[]> {
  return query(
    `WITH shown AS (SELECT pid FROM pg_stat_activity WHERE ${IS_SHOWN})
     SELECT pid, blocking_pid, locktype, relname, mode,
            date_part('epoch', clock_timestamp() - waitstart) * 1000 AS wait_ms
     FROM cairn_lock_waits
     WHERE pid IN (TABLE shown) OR blocking_pid IN (TABLE shown)
     ORDER BY waitstart, pid`,
    { signal },
  );
}

/**
 * Returns each tree as a list in depth-first order, the largest first. A session appears once in a
 * tree, as near to the head as possible. A deadlock has no head, so any of its sessions starts it.
 */
export function buildChains(waits: Wait[]): ChainLink[][] {
  const waitersOf = groupBy(waits, (wait) => wait.blocking_pid);
  const waiting = new Set<number | null>(waits.map(({ pid }) => pid));
  const shown = new Set<number | null>();

  const chainOf = (head: number | null): ChainLink[] => {
    const chain: ChainLink[] = [];
    const seen = new Set([head]);
    const pending: ChainLink[] = [{ pid: head, depth: 0 }];
    for (let link = pending.pop(); link; link = pending.pop()) {
      chain.push(link);
      shown.add(link.pid);
      for (const wait of [...(waitersOf.get(link.pid) ?? [])].reverse()) {
        if (!seen.has(wait.pid)) pending.push({ pid: wait.pid, depth: link.depth + 1, wait });
        seen.add(wait.pid);
      }
    }
    return chain;
  };

  const chains = [...waitersOf.keys()].filter((pid) => !waiting.has(pid)).map(chainOf);
  for (const pid of waitersOf.keys()) {
    if (!shown.has(pid)) chains.push(chainOf(pid));
  }
  return chains.sort((a, b) => b.length - a.length);
}
