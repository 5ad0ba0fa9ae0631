// Follows the database's changes. A browser opens only six connections to a server, so one tab asks and tells the rest.

const RETRY_MS = 500;

interface News {
  connection: 'open' | 'lost' | 'refused';
  mark: string;
}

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

export const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Keep `live` up to date for as long as the page is open. */
export function follow(): void {
  const tabs = new BroadcastChannel(location.pathname);
  tabs.onmessage = ({ data }) => receive(data);
  document.addEventListener('visibilitychange', catchUp);

  async function lead() {
    for (;;) {
      const news = await ask();
      receive(news);
      tabs.postMessage(news);
      if (news.connection !== 'open') await pause(RETRY_MS);
    }
  }
  if (navigator.locks) navigator.locks.request(location.pathname, lead);
  else lead(); // plain HTTP to another machine has no locks
}

async function ask(): Promise<News> {
  try {
    const response = await fetch(`api/feed?after=${newest}`);
    if (response.ok) return { connection: 'open', mark: await response.json() };
    return { connection: response.status === 401 ? 'refused' : 'lost', mark: '' };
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
