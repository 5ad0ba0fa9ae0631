// Lists scroll inside the page and load late, so the browser cannot restore their place on Back and reload.

import type { Attachment } from 'svelte/attachments';
import { whenLoaded } from './load.svelte';

/** Keep an element's scroll position in the current entry of the browser's history, under `name`. */
export function keepsScroll(name: string): Attachment<HTMLElement> {
  return (element) => {
    let isRestoring = false;

    function save() {
      if (!isRestoring) history.replaceState({ ...history.state, [name]: element.scrollTop }, '');
    }

    async function restore() {
      const [address, top] = [location.hash, history.state?.[name]];
      isRestoring = true;
      await new Promise((later) => setTimeout(later)); // a view that is shown for the first time asks only then
      await whenLoaded();
      isRestoring = false;
      if (address !== location.hash) return;
      if (top === undefined) save();
      else element.scrollTo(0, top);
    }

    restore();
    element.addEventListener('scrollend', save);
    addEventListener('hashchange', restore);
    return () => removeEventListener('hashchange', restore);
  };
}
