// The editor's texts, which survive a reload. A text is never stored without its database.

export interface Draft {
  database: string;
  text: string;
}

export interface Drafts {
  all: Draft[];
  current: number;
}

export function loadDrafts(): Drafts {
  return JSON.parse(sessionStorage.getItem("drafts") ?? "null") ?? { all: [], current: 0 };
}

/** Returns false if the browser has no room. It then keeps the previous drafts. */
export function saveDrafts(drafts: Drafts): boolean {
  try {
    sessionStorage.setItem("drafts", JSON.stringify(drafts));
    return true;
  } catch {
    return false;
  }
}
