// Unsaved edits by memory id. They survive opening another page, and a reload.

export interface Draft {
  /** The stored text and fact value from which the edit started. */
  base: { text: string; object?: string };
  text: string;
  object?: string;
  reason: string;
}

const KEY = `${location.pathname}drafts`;
export const drafts: Record<string, Draft> = $state(JSON.parse(sessionStorage.getItem(KEY) ?? '{}'));

addEventListener('beforeunload', (event) => {
  try {
    sessionStorage.setItem(KEY, JSON.stringify(drafts));
  } catch {
    event.preventDefault(); // too long to keep, so the browser asks
  }
});
