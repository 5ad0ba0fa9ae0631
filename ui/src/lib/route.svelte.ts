// The address holds the state of a page, as #/view/id?name=value, so that reload and back work.

import { untrack } from 'svelte';
import { holdsPassword } from './passwords';

export type Params = Record<string, string | number | undefined>;

/** The current address. Each field and each parameter is reactive on its own. */
export const route = $state({ view: '', id: '', params: {} as Record<string, string | undefined> });

/** Return the `href` of a page. Empty parameters are left out, and so is a query with a password. */
export function address(view: string, id = '', params: Params = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) if (value) query.set(name, String(value));
  dropPassword(query);
  return `#/${view}${id && `/${encodeURIComponent(id)}`}${query.size ? `?${query}` : ''}`;
}

/** Show a page. With `replace`, it takes the current one's place in the browser's history. */
export function go(view: string, id = '', params: Params = {}, replace = false): void {
  location[replace ? 'replace' : 'assign'](address(view, id, params));
  readAddress();
}

/** Call `leave` when another page is shown than the present one. Call this while a component initialises. */
export function onNavigation(leave: () => void): void {
  let shown = JSON.stringify(route);
  $effect(() => {
    if (shown !== JSON.stringify(route)) untrack(leave);
    shown = JSON.stringify(route);
  });
}

/** Remove the console's query if it holds a password, and return whether it did. */
function dropPassword(params: URLSearchParams): boolean {
  if (!holdsPassword({ text: params.get('query') ?? '', parameters: params.get('parameters') ?? '' })) return false;
  params.delete('query');
  params.delete('parameters');
  return true;
}

function readAddress(): void {
  const [, view, id, query] = /^#?\/?([^/?]*)\/?([^?]*)(.*)/.exec(location.hash)!;
  const params = new URLSearchParams(query);
  if (dropPassword(params)) history.replaceState(null, '', address(view)); // from a link, or an older version
  route.view = view || 'memories';
  route.id = new URLSearchParams(`id=${id}`).get('id')!; // unlike decodeURIComponent, this never throws
  for (const name in route.params) if (!params.has(name)) delete route.params[name];
  Object.assign(route.params, Object.fromEntries(params));
}

readAddress();
addEventListener('hashchange', readAddress);
