// Input controls that keep their own state.
import { query } from "../base/api";
import { h, patch, valueOf } from "../base/dom";
import { getParam, setParam } from "../base/route";
import type { Source } from "../base/source";

const TYPING_PAUSE_MS = 150;

interface ChoiceProps<Key extends string> {
  label: string;
  options: Record<Key, string>;
  value: Key | undefined;
  onChange: (value: Key) => void;
}

/** A row of buttons of which one is pressed. */
export function Choice<Key extends string>({
  label,
  options,
  value,
  onChange,
}: ChoiceProps<Key>): JSX.Element {
  const group = <div class="choice" role="group" aria-label={label} />;
  const draw = (chosen?: Key): void =>
    patch(
      group,
      (Object.keys(options) as Key[]).map((key) => (
        <button
          aria-pressed={key === chosen}
          onclick={() => {
            draw(key);
            onChange(key);
          }}
        >
          {options[key]}
        </button>
      )),
    );
  draw(value);
  return group;
}

/** A search field whose text is the parameter "search" of the address. */
export function Search({ label, onChange }: { label: string; onChange: () => void }): JSX.Element {
  let timer: number | undefined;
  const oninput = (event: Event): void => {
    setParam("search", valueOf(event));
    clearTimeout(timer);
    timer = setTimeout(onChange, TYPING_PAUSE_MS);
  };
  return (
    <input
      type="search"
      placeholder={label}
      aria-label={label}
      value={getParam("search")}
      oninput={oninput}
    />
  );
}

export function loadDatabases(signal: AbortSignal): Promise<string[]> {
  return query<{ datname: string }>(
    `SELECT datname FROM pg_database
     WHERE datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT')`,
    { signal },
  ).then((rows) => rows.map(({ datname }) => datname));
}

interface PickerProps {
  signal: AbortSignal;
  databases: Source<string[]>;
  value: string;
  onChange: (database: string) => void;
}

/** The chosen database stays in the list even if it is dropped, so only the user changes it. */
export function DatabasePicker({ signal, databases, value, onChange }: PickerProps): JSX.Element {
  let chosen = value;
  const onchange = (event: Event): void => onChange((chosen = valueOf(event)));
  const select = (<select aria-label="Database" onchange={onchange} />) as HTMLSelectElement;
  databases.watch(() => {
    const names = [...new Set([chosen, ...(databases.value ?? [])])].sort();
    patch(
      select,
      names.map((name) => <option value={name}>{name}</option>),
    );
    select.value = chosen;
  }, signal);
  return <label class="inline">Database {select}</label>;
}
