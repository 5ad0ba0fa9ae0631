import { mount } from 'svelte';
import './app.css';
import Entrance from './Entrance.svelte';
import { account, readAccount } from './lib/account';
import type { Failure } from './lib/api';
import { adoptOldItems } from './lib/storage';

async function start(target: HTMLElement) {
  let failure: Failure | undefined;
  await readAccount().catch((error) => (failure = error));
  if (!account.key) return mount(Entrance, { target, props: { failure } });
  adoptOldItems();
  // Not imported above, because its modules read the browser's storage as they load.
  const { default: App } = await import('./App.svelte');
  mount(App, { target });
}

start(document.getElementById('app')!);
