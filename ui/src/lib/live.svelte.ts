// Follows the database's changes. A browser opens only six connections to a server, so the visible tabs take
// turns to ask, and tell the others.

const RETRY_MS = 500;

interface News {
  connection: 'open' | 'lost' | 'refused' | 'forbidden' | 'dropped';
  mark: string;
}

const REFUSALS: Record<number, News['connection']> = { 401: 'refused', 403: 'forbidden', 404: 'dropped' };

export type Counter = 'version' | 'activity';

export const live = $state({
  connection: 'open' as News['connection'],
  /** Grows when any client may have changed the database. It stands still while the tab is hidden. */
  version: 0,
  /** Grows like `version`, and also when a client has asked a question. */
  activity: 0,
  /** Grows with each change made in this tab. */
  edits: 0,
  /** The number of unanswered requests that the user waits for. */
  requests: 0,
});

let newest = '';
let shown = '';

/** Keep `live` up to date for as long as the page is open. */
export async function follow(): Promise<never> {
  const tabs = new BroadcastChannel(location.pathname);
  tabs.onmessage = ({ data }) => receive(data);
  document.addEventListener('visibilitychange', catchUp);

  async function takeTurn() {
    const news = await ask();
    receive(news);
    tabs.postMessage(news);
  }
  for (;;) {
    if (document.hidden)
      await new Promise((shows) => document.addEventListener('visibilitychange', shows, { once: true }));
    await (navigator.locks?.request(location.pathname, takeTurn) ?? takeTurn()); // plain remote HTTP has no locks
    if (live.connection !== 'open') await new Promise((retry) => setTimeout(retry, RETRY_MS));
    // A refusal lasts until somebody signs in, grants access or restores the database, which may be never.
    if (live.connection !== 'open' && live.connection !== 'lost') await untilUsed();
  }
}

/** Wait until the user comes back to this page or works with it. */
async function untilUsed(): Promise<void> {
  const listening = new AbortController();
  await new Promise((resolve) => {
    for (const type of ['focus', 'visibilitychange', 'pointerdown', 'keydown']) {
      addEventListener(type, resolve, { capture: true, signal: listening.signal });
    }
  });
  listening.abort();
}

async function ask(): Promise<News> {
  try {
    const response = await fetch(`api/feed?after=${newest}`);
    if (response.ok) return { connection: 'open', mark: await response.json() };
    return { connection: REFUSALS[response.status] ?? 'lost', mark: '' };
  } catch {
    return { connection: 'lost', mark: '' };
  }
}

function receive(news: News): void {
  live.connection = news.connection;
  newest = news.mark;
  if (!newest) shown = '';
  catchUp();
}

function catchUp(): void {
  if (document.hidden || shown === newest) return;
  if (parseInt(shown) !== parseInt(newest)) live.version++; // a mark begins with the log position
  live.activity++;
  shown = newest;
}
