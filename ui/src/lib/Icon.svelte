<script lang="ts" module>
  const paths = {
    memories: 'M3 4h10M3 8h10M3 12h6',
    sources: 'M2 3.5h4L7.5 5H14v7.5H2z',
    review: 'M2.5 8.5l3.5 3.5 7.5-8',
    activity: 'M1.5 8.5h3l2-5 3 9 2-4h3',
    console: 'M3 4.5L6.5 8 3 11.5M8.5 12H13',
    search: 'M7 12A5 5 0 107 2a5 5 0 000 10zM10.6 10.6L14 14',
    edit: 'M3 13l.6-2.8L10.8 3l2.2 2.2-7.2 7.2L3 13z',
    remove: 'M2.5 4.5h11M6 4.5V2.5h4v2M4 4.5l.6 9h6.8l.6-9',
    more: 'M3 7.5a.5.5 0 100 1 .5.5 0 000-1zM8 7.5a.5.5 0 100 1 .5.5 0 000-1zM13 7.5a.5.5 0 100 1 .5.5 0 000-1z',
    filter: 'M2.5 4.5h11M4.5 8h7M6.5 11.5h3',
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
    user: 'M8 8a2.5 2.5 0 100-5 2.5 2.5 0 000 5zM3 13.5c.6-2 2.5-3 5-3s4.4 1 5 3',
    save: 'M8 2v8M5 7l3 3 3-3M3 13h10',
  } as const;
  export type Name = keyof typeof paths;
</script>

<script lang="ts">
  let { name }: { name: Name } = $props();
</script>

<svg class="icon" viewBox="0 0 16 16" width="16" height="16" aria-hidden="true"><path d={paths[name]} /></svg>
