// Line icons on a grid of 24 by 24 units.
import { h } from "../base/dom";

const CIRCLE = "M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18z";
const PATHS = {
  overview: "M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z",
  nodes: "M3 4h18v6H3zM3 14h18v6H3zM7 7h.01M7 17h.01",
  tables: "M3 5h18v14H3zM3 10h18M9 10v9",
  statements: "M4 6h16M4 12h11M4 18h6",
  sessions: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  jobs: `${CIRCLE}M12 7v5l3 2`,
  insights: "M9 17v-2a6.5 6.5 0 1 1 6 0v2zM10 21h4",
  sql: "M4 6l6 6-6 6M13 18h7",
  history: "M3.5 9A9 9 0 1 1 3 13M3 4v5h5M12 8v4l3 2",
  good: `${CIRCLE}M8 12l3 3 5-6`,
  info: `${CIRCLE}M12 11v5M12 8h.01`,
  neutral: `${CIRCLE}M8 12h8`,
  warning: "M12 3l10 17H2zM12 10v4M12 17h.01",
  critical: `${CIRCLE}M9 9l6 6M15 9l-6 6`,
  theme: "M20 14A8.5 8.5 0 1 1 10 4a7 7 0 0 0 10 10z",
  keyboard: "M2 6h20v12H2zM6 10h.01M10 10h.01M14 10h.01M18 10h.01M8 14h8",
  logout: "M10 4H4v16h6M10 12h11M17 8l4 4-4 4",
  play: "M7 5l12 7-12 7z",
  pause: "M8 5v14M16 5v14",
  next: "M9 6l6 6-6 6",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden={true}>
      <path d={PATHS[name]} />
    </svg>
  );
}
