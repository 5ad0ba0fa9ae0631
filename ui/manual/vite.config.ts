import { defineConfig } from 'vite';

// A classic script, since a page that is opened as a file may load no module.
export default defineConfig({
  publicDir: false,
  build: {
    emptyOutDir: false,
    lib: { entry: 'manual/search.ts', name: 'search', formats: ['iife'], fileName: () => 'search.js' },
  },
});
