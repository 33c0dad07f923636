// Addresses of the form #/PAGE?NAME=VALUE, so that every view can be bookmarked and shared.
import { loginDatabase } from "./api";

export function link(page: string, params: Record<string, string | number> = {}): string {
  const search = String(
    new URLSearchParams(Object.entries(params).map(([name, value]) => [name, String(value)])),
  );
  return `#/${page}${search && "?"}${search}`;
}

export function currentRoute(): { page: string; params: URLSearchParams } {
  const [, page, search] = /^#\/([^?]*)(.*)$/.exec(location.hash) ?? [];
  return { page: page || "overview", params: new URLSearchParams(search) };
}

/** Sets or, if `value` is empty, removes a parameter without loading the page again. */
export function setParam(name: string, value: string): void {
  const { page, params } = currentRoute();
  if (value) params.set(name, value);
  else params.delete(name);
  history.replaceState(null, "", link(page, Object.fromEntries(params)));
}

/** Returns the database of the address, or else the one that the user has chosen last. */
export function chosenDatabase(): string {
  return getParam("database") || (sessionStorage.getItem("chosen database") ?? loginDatabase());
}

export function getParam(name: string): string {
  return currentRoute().params.get(name) ?? "";
}
