import { mount } from 'svelte';
import './app.css';
import App from './App.svelte';
import { follow } from './lib/live.svelte';

mount(App, { target: document.getElementById('app')! });
follow();
