// Input controls that keep their own state.
import { loginDatabase, query } from "../base/api";
import { h, patch, valueOf } from "../base/dom";
import { getParam, setParam } from "../base/route";
import { Source } from "../base/source";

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

export function chosenDatabase(): string {
  return getParam("database") || (sessionStorage.getItem("chosen database") ?? loginDatabase());
}

export function DatabasePicker(props: { signal: AbortSignal; onChange: () => void }): JSX.Element {
  const onchange = (event: Event): void => {
    setParam("database", valueOf(event));
    sessionStorage.setItem("chosen database", valueOf(event));
    props.onChange();
  };
  const select = <select aria-label="Database" onchange={onchange} />;
  const databases = new Source(props.signal, 0, (signal) =>
    query<{ datname: string }>(
      `SELECT datname FROM pg_database
       WHERE datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT')`,
      { signal },
    ),
  );
  databases.watch(() => {
    const chosen = chosenDatabase();
    const names = new Set([chosen, ...(databases.value ?? []).map(({ datname }) => datname)]);
    select.replaceChildren(
      ...[...names].sort().map((name) => (
        <option value={name} selected={name === chosen}>
          {name}
        </option>
      )),
    );
  });
  return <label class="inline">Database {select}</label>;
}
