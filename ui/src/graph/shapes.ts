// The geometry of a drawing, in pixels: circles, the curves between them, and the scale at which they fit.

import { pairOf, type GraphEdge, type GraphNode, type Point, type Size } from './elements';

export interface Circle extends Point {
  node: GraphNode;
  radius: number;
}

/** A cubic Bézier curve. */
type Curve = [start: Point, first: Point, second: Point, end: Point];

export interface Line {
  edge: GraphEdge;
  curve: Curve;
}

/** Pixels between parallel edges, and for all of them together. */
const [LANE_WIDTH, LANES_WIDTH_MAX] = [30, 300];
const LOOP_HEIGHT = 50;
/** How far a small graph is spread, and how much further one axis than the other. */
const [SCALE_MAX, STRETCH_MAX] = [2.2, 1.7];
const MARGIN = 44;
/** Pixels by which the pointer may miss a line, and the centre of a circle. */
const [LINE_REACH, CIRCLE_REACH] = [9, 12];
const CURVE_SEGMENTS = 8;

export const clamp = (value: number, low: number, high: number) => Math.max(low, Math.min(high, value));
const angle = (a: Point, b: Point) => Math.atan2(b.y - a.y, b.x - a.x);
const between = (a: Point, b: Point, t: number) => ({ x: a.x + (b.x - a.x) * t, y: a.y + (b.y - a.y) * t });
const step = ({ x, y }: Point, angle: number, by: number) => ({
  x: x + Math.cos(angle) * by,
  y: y + Math.sin(angle) * by,
});

/** Return the middle of some places, and the scale of each axis at which they fill a drawing below `headroom`. */
export function fit(places: Point[], { width, height }: Size, headroom: number): { middle: Point; scale: Point } {
  function along(values: number[], pixels: number) {
    const [low, high] = values.length ? [Math.min(...values), Math.max(...values)] : [0, 0];
    return { middle: (low + high) / 2, scale: Math.min(SCALE_MAX, Math.max(pixels - 2 * MARGIN, 1) / (high - low)) };
  }
  const [xs, ys] = [places.map(({ x }) => x), places.map(({ y }) => y)];
  const [x, y] = [along(xs, width), along(ys, height - headroom)];
  const scale = { x: Math.min(x.scale, STRETCH_MAX * y.scale), y: Math.min(y.scale, STRETCH_MAX * x.scale) };
  return { middle: { x: x.middle, y: y.middle - headroom / 2 / scale.y }, scale };
}

/** Return how far each edge bends, so that parallel edges fan out and loops nest. */
export function bends(edges: GraphEdge[]): number[] {
  const totals = new Map<string, number>();
  const ranked = edges.map((edge) => {
    const pair = pairOf(edge);
    const rank = totals.get(pair) ?? 0;
    totals.set(pair, rank + 1);
    return { edge, pair, rank };
  });
  return ranked.map(({ edge, pair, rank }) => {
    const total = totals.get(pair)!;
    const lane = Math.min(LANE_WIDTH, LANES_WIDTH_MAX / total);
    if (edge.from === edge.to) return LOOP_HEIGHT + lane * rank;
    return lane * (rank - (total - 1) / 2) * (edge.from < edge.to ? 1 : -1);
  });
}

/** Return the curve from the rim of one circle to that of another, or of the same. */
export function curve(a: Circle, b: Circle, bend: number): Curve {
  if (!bend) {
    const [start, end] = [step(a, angle(a, b), a.radius), step(b, angle(b, a), b.radius + 2)];
    return [start, between(start, end, 1 / 3), between(start, end, 2 / 3), end];
  }
  const control = (t: number) =>
    a === b ? step(a, -Math.PI * t, a.radius + bend) : step(between(a, b, t), angle(a, b) + Math.PI / 2, bend);
  const [first, second] = [control(1 / 3), control(2 / 3)];
  return [step(a, angle(a, first), a.radius), first, second, step(b, angle(b, second), b.radius + 2)];
}

/** Return a curve's SVG path. The arrowhead is part of it, so that it shares the line's colour. */
export function path([start, first, second, end]: Curve, arrowLength: number): string {
  const text = ({ x, y }: Point) => `${Math.round(10 * x) / 10},${Math.round(10 * y) / 10}`;
  const isStraight = distanceToSegment(first, start, end) < 0.1;
  const shaft = `M${text(start)}${isStraight ? 'L' : `C${text(first)} ${text(second)} `}${text(end)}`;
  if (!arrowLength) return shaft;
  const barb = (turn: number) => text(step(end, angle(end, second) + turn, arrowLength));
  return `${shaft}M${barb(-0.4)}L${text(end)} ${barb(0.4)}`;
}

/** Return the point of a curve at `t`, from 0 to 1. */
export function pointAt([start, first, second, end]: Curve, t: number): Point {
  const middle = between(first, second, t);
  return between(between(between(start, first, t), middle, t), between(middle, between(second, end, t), t), t);
}

function distanceToSegment(point: Point, a: Point, b: Point): number {
  const [dx, dy] = [b.x - a.x, b.y - a.y];
  const foot = between(a, b, clamp(((point.x - a.x) * dx + (point.y - a.y) * dy) / (dx * dx + dy * dy), 0, 1));
  return Math.hypot(point.x - foot.x, point.y - foot.y);
}

/** Return the id of the node that is nearest to a point, if one is within reach. */
export function nearestNode(circles: Iterable<Circle>, point: Point): string | undefined {
  let nearest: string | undefined;
  let reach = CIRCLE_REACH;
  for (const { node, x, y } of circles) {
    const distance = Math.hypot(point.x - x, point.y - y);
    if (distance < reach) [nearest, reach] = [node.id, distance];
  }
  return nearest;
}

/** Return the edge that is nearest to a point, if one is within reach. A line is too thin to be hit exactly. */
export function nearestEdge(lines: Line[], point: Point): GraphEdge | undefined {
  let nearest: GraphEdge | undefined;
  let reach = LINE_REACH;
  for (const { edge, curve } of lines) {
    let from = curve[0];
    for (let i = 1; i <= CURVE_SEGMENTS; i++) {
      const to = pointAt(curve, i / CURVE_SEGMENTS);
      const distance = distanceToSegment(point, from, to);
      if (distance < reach) [nearest, reach] = [edge, distance];
      from = to;
    }
  }
  return nearest;
}
