<!-- @component A graph of up to some hundred nodes, filling its parent. To grow it, pass more nodes after `onchoose`. -->
<script lang="ts">
  import { curve, layout, OTHERS, part, type GraphEdge, type GraphNode, type Point } from './layout';

  interface Props {
    /** What the graph shows, for screen readers. */
    label: string;
    nodes: GraphNode[];
    /** Both ends of each must be among the nodes. */
    edges: GraphEdge[];
    chosen?: string;
    directed?: boolean;
    onchoose: (id: string) => void;
  }
  let { label, nodes, edges, chosen, directed = false, onchoose }: Props = $props();

  const COLOURS = [
    '#4e79a7',
    '#d9771a',
    '#59a14f',
    '#e15759',
    '#b07aa1',
    '#4a9b95',
    '#9c755f',
    '#c9a400',
    '#e377c2',
    '#8a8f98',
  ];
  const CHARACTER_PIXELS = 7.4;
  /** More nodes than this find no room for their labels anyway. */
  const PARTED_MAX = 60;
  const FITTED = { x: 0, y: 0, zoom: 1 };
  const arrow = $props.id();

  let width = $state(0);
  let height = $state(0);
  let camera = $state.raw(FITTED);
  let pointer: Point | undefined;
  let previous = new Map<string, Point>();

  const places = $derived((previous = layout(nodes, edges, previous)));
  const labelLength = $derived(width * camera.zoom < 480 ? 14 : 20);
  const groups = $derived([...new Set(nodes.flatMap((node) => node.group ?? []))]);
  const colour = (group = '') => (group === OTHERS ? 'gray' : COLOURS[groups.indexOf(group) % COLOURS.length]);
  const legend = $derived(
    groups.toSorted((a, b) => +(a === OTHERS) - +(b === OTHERS) || a.localeCompare(b, 'en', { numeric: true })),
  );
  const isNear = (edge: GraphEdge) => edge.from === chosen || edge.to === chosen;

  /** Return a function from places to pixels along one axis. Zooming spreads the nodes; text keeps its size. */
  function fit(axis: 'x' | 'y', room: number, scaleMax: number) {
    const values = [...places.values()].map((place) => place[axis]);
    const [low, high] = [Math.min(...values), Math.max(...values)];
    const scale = Math.min(scaleMax, Math.max(room, 1) / (high - low)) * camera.zoom;
    return (id: string) => (places.get(id)![axis] - (low + high) / 2) * scale;
  }

  const circles = $derived.by(() => {
    const [x, y] = [
      fit('x', width - labelLength * CHARACTER_PIXELS, Math.max(190, width / 3)),
      fit('y', height - 110, Math.max(130, height / 3)),
    ];
    const boxes = nodes.map((node) => {
      const radius = node.radius ?? (nodes.length > 50 ? 6 : 9);
      const halfWidth = Math.max(radius, (CHARACTER_PIXELS * short(node.label).length) / 2) + 3;
      return { ...node, radius, halfWidth, halfHeight: radius + 13, x: x(node.id), y: y(node.id) };
    });
    if (width && boxes.length <= PARTED_MAX) part(boxes, { x: width * camera.zoom, y: (height - 60) * camera.zoom });
    return new Map(boxes.map((box) => [box.id, box]));
  });

  const lines = $derived.by(() => {
    const drawn = new Map<string, number>();
    return edges.map((edge) => {
      const pair = [edge.from, edge.to].sort().join();
      drawn.set(pair, (drawn.get(pair) ?? -1) + 1);
      return { ...edge, ...curve(circles.get(edge.from)!, circles.get(edge.to)!, drawn.get(pair)!) };
    });
  });

  /** The nodes and edges whose label would cover something. Zooming in reveals it, as does pointing at a node. */
  const crowded = $derived.by(() => {
    const all = [...circles.values()].sort((a, b) => Number(b.id === chosen) - Number(a.id === chosen));
    const taken = all.map(({ x, y, radius }) => ({ x, y, half: radius }));
    function claim(x: number, y: number, text = '') {
      const half = (CHARACTER_PIXELS * short(text).length) / 2;
      const isFree = taken.every((box) => Math.abs(box.x - x) > box.half + half || Math.abs(box.y - y) > 13);
      if (isFree) taken.push({ x, y, half });
      return isFree;
    }
    const hidden = all.filter((node) => !claim(node.x, node.y + node.radius + 13, node.label) && node.id !== chosen);
    return new Set([...hidden, ...lines.filter((line) => !claim(line.x, line.y, line.label))]);
  });

  function short(text: string) {
    const characters = [...text.slice(0, 4 * labelLength)];
    return characters.length > labelLength ? `${characters.slice(0, labelLength - 1).join('')}…` : text;
  }

  /** Return a node's accessible name. It must contain the visible label, by which voice control finds it. */
  const name = ({ label, description = label }: GraphNode) => description.replace(label, () => short(label));

  function zoom(factor: number) {
    camera = { x: camera.x * factor, y: camera.y * factor, zoom: camera.zoom * factor };
  }

  function pan({ x, y, buttons }: PointerEvent) {
    if (pointer && buttons) camera = { ...camera, x: camera.x + x - pointer.x, y: camera.y + y - pointer.y };
    pointer = pointer && buttons ? { x, y } : undefined;
  }

  function press(event: KeyboardEvent, id: string) {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    onchoose(id);
  }

  function reveal({ x, y }: Point) {
    if (Math.abs(x + camera.x) > width / 2 || Math.abs(y + camera.y) > height / 2) camera = { ...camera, x: -x, y: -y };
  }
</script>

<div class="graph" bind:clientWidth={width} bind:clientHeight={height}>
  <svg
    role="group"
    aria-label={label}
    class={{ zoomed: camera.zoom > 1 }}
    onpointerdown={({ x, y }) => (pointer = { x, y })}
    onpointermove={pan}
  >
    <marker id={arrow} markerWidth="7" markerHeight="6" refX="7" refY="3" orient="auto">
      <path d="M0 0L7 3L0 6z" />
    </marker>
    <g transform="translate({width / 2 + camera.x} {height / 2 + camera.y})">
      <g class="edges" aria-hidden="true" marker-end={directed ? `url(#${arrow})` : undefined}>
        {#each lines as line}
          <path d={line.path} stroke-width={line.width} class={{ near: isNear(line) }} />
          {#if line.label && !crowded.has(line)}
            <text x={line.x} y={line.y + 3}>{short(line.label)}</text>
          {/if}
        {/each}
      </g>
      {#each circles.values() as node (node.id)}
        <g
          class={{ node: true, crowded: crowded.has(node) }}
          transform="translate({node.x} {node.y})"
          role="button"
          tabindex="0"
          aria-label={name(node)}
          aria-pressed={node.id === chosen}
          onclick={() => onchoose(node.id)}
          onkeydown={(event) => press(event, node.id)}
          onfocus={() => reveal(node)}
        >
          <title>{node.description ?? node.label}</title>
          <circle class="ring" r={node.radius + 4} />
          <circle r={node.radius} fill={colour(node.group)} />
          <text y={node.radius + 17}>{short(node.label)}</text>
        </g>
      {/each}
    </g>
  </svg>
  <div class="legend">
    {#each legend as group}<span><i style:background={colour(group)}></i> {group.slice(0, 40)}</span>{/each}
  </div>
  <div class="zoom">
    <button aria-label="Zoom in" onclick={() => zoom(1.5)}>+</button>
    <button aria-label="Zoom out" onclick={() => zoom(1 / 1.5)}>−</button>
    <button onclick={() => (camera = FITTED)}>Fit</button>
  </div>
</div>

<style>
  .graph {
    position: relative;
    flex: 1;
    height: 100%;
    min-height: var(--graph-height, 380px);
    min-width: 0;
  }
  svg {
    position: absolute;
    width: 100%;
    height: 100%;
    fill: var(--edge);
    cursor: grab;
    user-select: none;
  }
  .zoomed {
    touch-action: none;
  }
  text {
    fill: var(--ink);
    font: 13px var(--serif);
    text-anchor: middle;
    stroke: var(--paper);
    stroke-width: 3;
    stroke-linejoin: round;
    paint-order: stroke;
  }
  .edges path {
    fill: none;
    stroke: var(--edge);
    stroke-opacity: 0.45;
  }
  .edges .near {
    stroke: var(--soft);
    stroke-opacity: 1;
  }
  .edges text {
    fill: var(--faint);
    font: 10px var(--sans);
  }
  .node {
    cursor: pointer;
    outline: none;
  }
  .ring {
    fill: transparent;
    stroke-width: 2;
  }
  .node:hover .ring,
  [aria-pressed='true'] .ring {
    stroke: var(--ink);
  }
  .node:focus-visible .ring {
    stroke: var(--link);
    stroke-width: 3;
  }
  .crowded:not(:hover, :focus) text {
    display: none;
  }
  .legend {
    position: absolute;
    inset: 10px 140px auto 12px;
    display: flex;
    flex-wrap: wrap;
    gap: 0 12px;
    font-size: 12px;
    color: var(--soft);
    pointer-events: none;
  }
  i {
    display: inline-block;
    width: 9px;
    height: 9px;
    border-radius: 50%;
  }
  .zoom {
    position: absolute;
    top: 8px;
    right: 8px;
    display: flex;
    gap: 4px;
  }
</style>
