<script lang="ts" module>
  const paths = {
    memories: 'M3 4h10M3 8h10M3 12h6',
    sources: 'M2 3.5h4L7.5 5H14v7.5H2z',
    review: 'M2.5 8.5l3.5 3.5 7.5-8',
    stale: 'M8 2.5l6 11H2zM8 7v2.5M8 11.5v.1',
    facts: 'M2 4h5M6 8h5M10 12h4',
    timeline: 'M8 4.5V8l2.5 1.5M8 14A6 6 0 108 2a6 6 0 000 12z',
    concepts:
      'M5 5.5l5.5-1.5M4.8 6.8l2.4 4M11.2 5.6L9 10.8M3.5 7a1.6 1.6 0 100-3.2 1.6 1.6 0 000 3.2zM12 5.2A1.6 1.6 0 1012 2a1.6 1.6 0 000 3.2zM8 14a1.6 1.6 0 100-3.2A1.6 1.6 0 008 14z',
    activity: 'M1.5 8.5h3l2-5 3 9 2-4h3',
    insight: 'M3.5 13V9M8 13V3M12.5 13V6.5',
    console: 'M3 4.5L6.5 8 3 11.5M8.5 12H13',
    search: 'M7 12A5 5 0 107 2a5 5 0 000 10zM10.6 10.6L14 14',
    edit: 'M3 13l.6-2.8L10.8 3l2.2 2.2-7.2 7.2L3 13z',
    wrong: 'M4 4l8 8M12 4l-8 8',
    away: 'M2.5 3h11v3h-11zM3.5 6v7h9V6M6.5 8.8h3',
    pin: 'M6 2h4l-.5 4.5L12 9H4l2.5-2.5L6 2zM8 9v5',
    lock: 'M4 7.5h8V13H4zM5.5 7.5V5a2.5 2.5 0 015 0v2.5',
    close: 'M4 4l8 8M12 4l-8 8',
    up: 'M4 10l4-4 4 4',
    down: 'M4 6l4 4 4-4',
    back: 'M10 3L5 8l5 5',
    next: 'M6 3l5 5-5 5',
    undo: 'M6 3L3 6l3 3M3 6h6.5a3.5 3.5 0 010 7H7',
    add: 'M8 3v10M3 8h10',
    upload: 'M8 10V2M5 5l3-3 3 3M3 13h10',
    briefing: 'M4 2h8v12H4zM6.5 5.5h3M6.5 8h3M6.5 10.5h1.5',
    save: 'M8 2v8M5 7l3 3 3-3M3 13h10',
  } as const;
  export type Name = keyof typeof paths;
</script>

<script lang="ts">
  let { name }: { name: Name } = $props();
</script>

<svg class="icon" viewBox="0 0 16 16" width="16" height="16" aria-hidden="true"><path d={paths[name]} /></svg>
