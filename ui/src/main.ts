import { mount } from 'svelte';
import './app.css';
import App from './App.svelte';
import { follow, live } from './lib/live.svelte';
import { views } from './views';

const PRELOAD_MS = 1000;

mount(App, { target: document.getElementById('app')! });
follow();
// The other views then open at once, even while the server is away.
setTimeout(() => live.connection === 'open' && Promise.allSettled(views.map((view) => view.load())), PRELOAD_MS);
