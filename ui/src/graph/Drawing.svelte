<!-- @component A graph of up to about 1,500 nodes, filling its parent. Nodes keep their places when others are added. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from '../lib/Icon.svelte';
  import { arrange, captionsAround, contains, EDGE_FONT_PIXELS, NODE_FONT_PIXELS, shorten } from './captions';
  import { coloursOf, PALETTE } from './colours';
  import { OTHERS, touches, type GraphEdge, type GraphNode } from './elements';
  import Find from './Find.svelte';
  import Legend from './Legend.svelte';
  import { savePicture } from './saving';
  import { nodeAt, Scene } from './scene.svelte';
  import { nearestEdge, nearestNode, path } from './shapes';

  interface Props {
    /** What the graph shows, for screen readers. */
    label: string;
    nodes: GraphNode[];
    /** Both endpoints of each must be among the nodes. */
    edges: GraphEdge[];
    chosen?: string;
    chosenEdge?: string;
    directed?: boolean;
    /** False on a page that has a search of its own. */
    searchable?: boolean;
    onchoose: (id: string) => void;
    /** Without it, edges cannot be chosen. */
    onchooseedge?: (edge: GraphEdge) => void;
    /** A double click or Enter on a node. */
    onexpand?: (id: string) => void;
    /** A click on the background. Only a choice that can be cleared dims the rest of the graph. */
    onclear?: () => void;
    /** Further buttons for the toolbar. */
    tools?: Snippet;
  }
  let {
    label,
    nodes,
    edges,
    chosen,
    chosenEdge,
    directed,
    searchable = true,
    onchoose,
    onchooseedge,
    onexpand,
    onclear,
    tools,
  }: Props = $props();

  /** More edges than these are drawn paler, until the user zooms in. */
  const PLAIN_EDGES_MAX = 300;
  const DESCRIPTION_CHARACTERS = 300;
  const NUDGES: Record<string, [number, number]> = {
    ArrowLeft: [-20, 0],
    ArrowRight: [20, 0],
    ArrowUp: [0, -20],
    ArrowDown: [0, 20],
  };

  const scene = new Scene(() => ({ nodes, edges }));
  let svg: SVGSVGElement;
  let matches = $state.raw<string[]>();
  let chosenType = $state<string>();
  let pointedNode = $state<string>();
  let pointedEdge = $state.raw<GraphEdge>();
  /** The node whose edges follow it in the tab order. It stays while one of them is chosen, which has the focus. */
  let lastChosen: string | undefined;
  const anchor = $derived((lastChosen = chosen ?? lastChosen));

  const groupColours = $derived(
    coloursOf(nodes.flatMap(({ group, colour }) => (group && !colour ? group : [])).sort()),
  );
  const colourOf = ({ colour, group = '' }: GraphNode) => colour ?? groupColours.get(group) ?? PALETTE[0];
  const legend = $derived(
    [...new Map(nodes.filter(({ group }) => group).map((node) => [node.group!, colourOf(node)]))].sort(
      ([a], [b]) => +(a === OTHERS) - +(b === OTHERS) || a.localeCompare(b, 'en', { numeric: true }),
    ),
  );

  const isChosen = (edge: GraphEdge) => chosenEdge !== undefined && edge.id === chosenEdge;
  /** The type that was chosen in the legend, as long as the drawing has it. */
  const litType = $derived(edges.some(({ label }) => label === chosenType) ? chosenType : undefined);
  const isNear = (edge: GraphEdge) =>
    litType === undefined ? touches(edge, chosen) || isChosen(edge) : edge.label === litType;
  /** The nodes that stand out: those found, or else those of the chosen type, or what is chosen with its neighbours. */
  const lit = $derived.by(() => {
    const near = onclear || litType !== undefined ? edges.filter(isNear).flatMap(({ from, to }) => [from, to]) : [];
    return matches || near.length ? new Set(matches ?? near) : undefined;
  });
  const isDim = (id?: string) => id !== undefined && id !== chosen && lit?.has(id) === false;
  const arrowLength = $derived(directed ? 7 * scene.detail : 0);

  const arranged = $derived.by(() => {
    const priority = ({ id }: GraphNode) => (id === chosen ? 0 : isDim(id) ? 2 : 1);
    const circles = [...scene.circles.values()].sort((a, b) => priority(a.node) - priority(b.node));
    return arrange(circles, lit ? scene.lines.filter(({ edge }) => isNear(edge)) : scene.lines, scene.view);
  });
  const captions = $derived.by(() => {
    const pointed = scene.circles.get(pointedNode!);
    if (!pointed || !contains(scene.view, pointed) || arranged.some(({ node }) => node === pointedNode))
      return arranged;
    return [...arranged, captionsAround(pointed, scene.view)[0]];
  });

  /** Return a node's accessible name. It must contain the visible label, by which voice control finds it. */
  const nodeName = ({ label, description = label }: GraphNode) =>
    description.replace(label, () => shorten(label)).trim() || 'No caption';

  function edgeName({ from, to, label = '–', description }: GraphEdge) {
    const [start, end] = [from, to].map((id) => shorten(scene.circles.get(id)?.node.label ?? ''));
    return shorten(description ?? `${start} ${label} ${end}`, DESCRIPTION_CHARACTERS);
  }

  /** Return the node that the pointer means: by its circle, its caption, or nearness to a small circle. */
  function nodeNear(event: MouseEvent): string | undefined {
    const point = scene.pointOf(event);
    const caption = arranged.find((caption) => contains(caption, point));
    return nodeAt(event) ?? caption?.node ?? nearestNode(scene.circles.values(), point);
  }

  const edgeNear = (event: MouseEvent) => onchooseedge && nearestEdge(scene.lines, scene.pointOf(event));

  function onpointermove(event: PointerEvent) {
    if (event.buttons) return;
    pointedNode = nodeNear(event);
    pointedEdge = pointedNode === undefined ? edgeNear(event) : undefined;
  }

  function onclick(event: MouseEvent) {
    if (event.detail > 1 && chosen !== undefined && onexpand) return onexpand(chosen);
    const id = nodeNear(event);
    if (id !== undefined) return onchoose(id);
    const edge = edgeNear(event);
    if (edge) onchooseedge?.(edge);
    else onclear?.();
  }

  function pressNode(event: KeyboardEvent, id: string) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key in NUDGES) scene.nudge(id, ...NUDGES[event.key]);
    else if (event.key === 'Enter' || event.key === ' ') onchoose(id);
    else return;
    event.preventDefault();
    if (event.key === 'Enter') onexpand?.(id);
  }

  function pressEdge(event: KeyboardEvent | MouseEvent, edge: GraphEdge) {
    if ('key' in event && event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    event.stopPropagation();
    onchooseedge?.(edge);
  }

  function show(id: string) {
    pointedNode = id;
    scene.reveal(id);
  }

  function chooseMatch(id: string) {
    show(id);
    onchoose(id);
  }
</script>

<div class="graph" aria-busy={!scene.isReady}>
  <div class="tools">
    {#if searchable}<Find {nodes} onmatch={(ids) => (matches = ids)} onchoose={chooseMatch} />{/if}
    <button class="quiet" aria-label="Zoom in" title="Zoom in" onclick={() => scene.zoomBy(1.5)}>+</button>
    <button class="quiet" aria-label="Zoom out" title="Zoom out" onclick={() => scene.zoomBy(1 / 1.5)}>−</button>
    <button class="quiet" onclick={() => scene.showAll()}>Fit</button>
    <button class="quiet only" aria-label="Save picture" title="Save picture" onclick={() => savePicture(svg, legend)}>
      <Icon name="save" />
    </button>
    {@render tools?.()}
  </div>
  <!-- A hidden drawing has no size. It keeps its last one, so that its nodes keep their places. -->
  <div
    class="drawing"
    bind:clientWidth={null, (width) => (scene.width = width || scene.width)}
    bind:clientHeight={null, (height) => (scene.height = height || scene.height)}
  >
    <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions (its buttons take the keys) -->
    <svg
      bind:this={svg}
      role="group"
      aria-label={label}
      class={{ zoomed: scene.camera.k > 1, pointing: pointedEdge || pointedNode }}
      {onclick}
      {onpointermove}
      onpointerleave={() => (pointedNode = pointedEdge = undefined)}
      {@attach scene.attach}
    >
      <g transform="translate({scene.camera.x} {scene.camera.y})">
        <g
          class="edges"
          aria-hidden="true"
          stroke-opacity={(lit ? 0.25 : 0.6) * Math.min(1, Math.sqrt(PLAIN_EDGES_MAX / edges.length) * scene.camera.k)}
        >
          {#each scene.lines as { edge, curve }}
            <path d={path(curve, arrowLength)} stroke-width={edge.width} class={{ near: isNear(edge) }} />
          {/each}
        </g>
        <g class="marked" aria-hidden="true">
          {#each scene.lines.filter(({ edge }) => edge === pointedEdge || isChosen(edge)) as { edge, curve }}
            <path d={path(curve, arrowLength)} stroke-width={(edge.width ?? 1) + 1.5} />
          {/each}
        </g>
        {#each scene.isReady ? nodes : [] as node (node.id)}
          {const { x, y, radius } = $derived(scene.circles.get(node.id)!)}
          <g
            class={{ node: true, dim: isDim(node.id) }}
            data-node={node.id}
            transform="translate({x} {y})"
            role="button"
            tabindex="0"
            aria-label={nodeName(node)}
            aria-pressed={node.id === chosen}
            onkeydown={(event) => pressNode(event, node.id)}
            onfocus={() => show(node.id)}
          >
            <title>{shorten(node.description ?? node.label, DESCRIPTION_CHARACTERS)}</title>
            <circle class="ring" r={radius + 1 + 2 * scene.detail} />
            <circle r={radius} fill={colourOf(node)} />
          </g>
          {#if onchooseedge && node.id === anchor}
            {#each scene.lines.filter(({ edge }) => touches(edge, anchor)) as { edge, curve }}
              <path
                class="edge"
                d={path(curve, arrowLength)}
                role="button"
                tabindex="0"
                aria-label={edgeName(edge)}
                aria-pressed={isChosen(edge)}
                onclick={(event) => pressEdge(event, edge)}
                onkeydown={(event) => pressEdge(event, edge)}
              />
            {/each}
          {/if}
        {/each}
        <g class="captions" aria-hidden="true">
          {#each captions as { x, y, text, node }}
            {const isType = $derived(node === undefined)}
            <text
              {x}
              y={y + 4}
              font-size={isType ? EDGE_FONT_PIXELS : NODE_FONT_PIXELS}
              class={{ type: isType, faint: isDim(node) }}
            >
              {text}
            </text>
          {/each}
        </g>
      </g>
    </svg>
    {#if pointedEdge}<small class="tip" aria-hidden="true">{edgeName(pointedEdge)}</small>{/if}
  </div>
  <Legend groups={legend} edges={directed ? edges : []} bind:chosenType />
</div>

<style>
  .graph {
    display: flex;
    flex: 1;
    flex-direction: column;
    height: 100%;
    min-height: var(--graph-height, 380px);
    min-width: 0;
  }
  .tools {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: end;
    padding: 6px 6px 0 8px;
  }
  .drawing {
    position: relative;
    flex: 1;
  }
  svg {
    position: absolute;
    width: 100%;
    height: 100%;
    cursor: grab;
    user-select: none;
    touch-action: pan-y;
  }
  .zoomed {
    touch-action: none;
  }
  .pointing {
    cursor: pointer;
  }
  path {
    fill: none;
  }
  .edges {
    stroke: var(--edge);
  }
  .near {
    stroke-opacity: 1;
  }
  .marked {
    stroke: var(--link);
  }
  .marked,
  .captions,
  .edge,
  .tip {
    pointer-events: none;
  }
  .node,
  .edge {
    outline: none;
  }
  .dim {
    fill-opacity: 0.3;
  }
  .ring {
    fill: none;
    stroke-width: 2;
    pointer-events: fill;
  }
  .node:hover .ring,
  [aria-pressed='true'] .ring {
    stroke: var(--ink);
  }
  .node:focus-visible .ring,
  .edge:focus-visible {
    stroke: var(--link);
    stroke-width: 4;
  }
  text {
    fill: var(--ink);
    font-family: var(--serif);
    text-anchor: middle;
    unicode-bidi: plaintext;
    stroke: var(--paper);
    stroke-width: 4;
    stroke-linejoin: round;
    paint-order: stroke;
  }
  .type {
    font-family: var(--sans);
  }
  .type,
  .faint {
    fill: var(--faint);
  }
  .tip {
    position: absolute;
    bottom: 0;
    left: 6px;
    padding: 2px 6px;
    border-radius: 4px;
    background: var(--current);
    color: var(--ink);
  }
</style>
