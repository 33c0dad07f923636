// What the shell gives to a page.
import type { Source } from "../base/source";
import type { Cluster } from "../model/cluster";
import type { Insight } from "../model/insights";
import type { Workbench } from "./editor";

export interface Context {
  /** Aborts when the user leaves the page. */
  signal: AbortSignal;
  /** These sources outlive the page, because the navigation also shows them. */
  cluster: Source<Cluster>;
  insights: Source<Insight[]>;
  workbench: Workbench;
}
