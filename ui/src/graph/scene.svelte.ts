// Where a graph's elements are on the screen, and the gestures that move them, by d3-zoom and d3-drag.

import { drag } from 'd3-drag';
import { pointer, select } from 'd3-selection';
import { zoom, zoomIdentity } from 'd3-zoom';
import { untrack } from 'svelte';
import { contains } from './captions';
import type { GraphEdge, GraphNode, Point } from './elements';
import { place } from './forces';
import { bends, clamp, curve, fit, type Circle, type Line } from './shapes';

/** Pixels that the pointer may slip during a click. */
const CLICK_SLIP = 4;
const [RADIUS_MIN, RADIUS_MAX] = [7, 20];

/** Return the id of the node that an event has hit. */
export const nodeAt = ({ target }: Event) => (target as Element).closest<SVGElement>('[data-node]')?.dataset.node;

export class Scene {
  width = $state(0);
  height = $state(0);
  camera = $state.raw(zoomIdentity);

  #read: () => { nodes: GraphNode[]; edges: GraphEdge[] };
  #svg!: SVGSVGElement;
  #zoom = zoom<SVGSVGElement, unknown>().scaleExtent([0.2, 40]).clickDistance(CLICK_SLIP);
  #placed = new Map<string, Point>();
  /** Unchanged shapes keep their identity, so that a drag renders only one node and its lines again. */
  #lastCircles = new Map<string, Circle>();
  #lastLines: (Line & { from: Circle; to: Circle; bend: number })[] = [];
  /** The places that fill the drawing, from the user's first gesture on. Until then, all places do. */
  #framed = $state.raw<Point[]>();

  constructor(read: () => { nodes: GraphNode[]; edges: GraphEdge[] }) {
    this.#read = read;
    // Added nodes come into sight. A user who has zoomed in stays there, as long as some of them are.
    let known = new Map<string, Point>();
    $effect(() => {
      const added = [...this.#places.keys()].filter((id) => !known.has(id));
      known = this.#places;
      untrack(() => {
        const missed = added.filter((id) => !contains(this.view, this.circles.get(id)!)).length;
        if (missed && (this.camera.k <= 1 || missed === added.length)) this.showAll();
      });
    });
  }

  /** The layout needs the drawing's shape, so nothing is drawn before it is measured. */
  readonly isReady = $derived(this.width > 0 && this.height > 0);
  #nodes = $derived.by(() => (this.isReady ? this.#read().nodes : []));
  #edges = $derived.by(() => (this.isReady ? this.#read().edges : []));

  /** The nodes with their full radii, hubs first. */
  #ranked = $derived.by(() => {
    const degrees = new Map<string, number>();
    for (const { from, to } of this.#edges) for (const id of [from, to]) degrees.set(id, (degrees.get(id) ?? 0) + 1);
    const sized = this.#nodes.map((node) => {
      const degree = degrees.get(node.id) ?? 0;
      const radius = node.radius ?? Math.min(RADIUS_MAX, RADIUS_MIN + 1.5 * Math.sqrt(degree));
      return { id: node.id, node, degree, radius };
    });
    return sized.sort((a, b) => b.radius - a.radius || b.degree - a.degree);
  });

  #places = $derived.by(() => {
    const aspect = untrack(() => clamp(this.width / this.height, 0.5, 2.5));
    return (this.#placed = place(this.#ranked, this.#edges, this.#placed, aspect));
  });
  #bends = $derived(bends(this.#edges));
  /** Pixels above the nodes for their loops. */
  #headroom = $derived(Math.max(0, ...this.#edges.map(({ from, to }, i) => (from === to ? this.#bends[i] / 2 : 0))));
  #fit = $derived(fit(this.#framed ?? [...this.#places.values()], this, this.#headroom));
  /** Apart from the camera, so that panning recomputes no shape. */
  #magnification = $derived(this.camera.k);

  /** The share of their full size that shapes have. They shrink where they would touch; text keeps its size. */
  readonly detail = $derived(
    clamp(1.5 * this.#magnification * Math.min(this.#fit.scale.x, this.#fit.scale.y), 0.25, 1),
  );

  /** By node id, hubs first. */
  readonly circles = $derived.by(() => {
    const [{ middle, scale }, places, k] = [this.#fit, this.#places, this.#magnification];
    const circles = new Map<string, Circle>();
    for (const { id, node, radius } of this.#ranked) {
      const x = k * (this.width / 2 + (places.get(id)!.x - middle.x) * scale.x);
      const y = k * (this.height / 2 + (places.get(id)!.y - middle.y) * scale.y);
      const [circle, last] = [{ node, x, y, radius: radius * this.detail }, this.#lastCircles.get(id)];
      const isSame = last?.node === node && last.x === x && last.y === y && last.radius === circle.radius;
      circles.set(id, isSame ? last : circle);
    }
    return (this.#lastCircles = circles);
  });

  readonly lines = $derived.by(() => {
    const [circles, bends, detail] = [this.circles, this.#bends, this.detail];
    this.#lastLines = this.#edges.map((edge, i) => {
      const [from, to, bend, last] = [circles.get(edge.from)!, circles.get(edge.to)!, bends[i], this.#lastLines[i]];
      const isSame = last?.edge === edge && last.from === from && last.to === to && last.bend === bend;
      return isSame ? last : { edge, from, to, bend, curve: curve(from, to, bend * detail) };
    });
    return this.#lastLines;
  });

  /** The visible part, in the coordinates of the circles. */
  readonly view = $derived.by(() => {
    const { width, height, camera } = this;
    return { x: width / 2 - camera.x, y: height / 2 - camera.y, width, height };
  });

  /** Listen for gestures on the drawing. */
  attach = (svg: SVGSVGElement) => {
    this.#svg = svg;
    const isPinch = (event: Partial<TouchEvent>) => (event.touches?.length ?? 0) > 1;
    const dragging = drag<SVGSVGElement, unknown>()
      .container(svg)
      .clickDistance(CLICK_SLIP)
      .filter((event) => !event.button && !isPinch(event) && nodeAt(event) !== undefined)
      .subject(({ sourceEvent, x, y }) => ({ id: nodeAt(sourceEvent), x, y }))
      .on('drag', ({ subject, dx, dy }) => this.#move(subject.id, dx, dy));
    this.#zoom
      .extent(() => [
        [0, 0],
        [this.width, this.height],
      ])
      // One finger scrolls the page, until the user has zoomed in.
      .filter((event) => (event.touches ? isPinch(event) || this.camera.k > 1 : !event.button))
      .on('zoom', ({ transform }) => {
        this.#hold();
        this.camera = transform;
      });
    select(svg).call(dragging).call(this.#zoom).on('dblclick.zoom', null).style('touch-action', null);
  };

  #hold() {
    this.#framed ??= [...this.#places.values()];
  }

  #move(id: string, dx: number, dy: number) {
    const [from, { scale }, { k }] = [this.#places.get(id), this.#fit, this.camera];
    if (!from) return; // it was removed during the drag
    this.#hold();
    const to = { x: from.x + dx / (k * scale.x), y: from.y + dy / (k * scale.y) };
    this.#places = this.#placed = new Map(this.#places).set(id, to);
  }

  /** Return where an event happened, in the coordinates of the circles. */
  pointOf(event: MouseEvent): Point {
    const [x, y] = pointer(event, this.#svg);
    return { x: x - this.camera.x, y: y - this.camera.y };
  }

  zoomBy(factor: number) {
    this.#zoom.scaleBy(select(this.#svg), factor);
  }

  /** Move a node by some pixels. */
  nudge(id: string, dx: number, dy: number) {
    this.#move(id, dx, dy);
    this.reveal(id);
  }

  /** Bring a node to the middle if it is out of sight. */
  reveal(id: string) {
    const [circle, { k }] = [this.circles.get(id)!, this.camera];
    if (!contains(this.view, circle)) this.#zoom.translateTo(select(this.#svg), circle.x / k, circle.y / k);
  }

  showAll() {
    this.#zoom.transform(select(this.#svg), zoomIdentity);
    this.#framed = undefined;
  }
}
