/** What `Graph.svelte` draws, and where. */

export interface GraphNode {
  id: string;
  label: string;
  /** For screen readers and the tooltip; the label by default. */
  description?: string;
  /** In pixels. */
  radius?: number;
  /** Nodes of a group share a colour, which the legend names. */
  group?: string;
}

/** The group of the nodes whose values are too rare for a colour of their own. */
export const OTHERS = 'Others';

export interface GraphEdge {
  from: string;
  to: string;
  label?: string;
  /** In pixels. */
  width?: number;
}

export interface Point {
  x: number;
  y: number;
}

const PARTING_ROUNDS = 40;
const ROUNDS = 120;
const GOLDEN_ANGLE = 2.4;

/** Place nodes by Fruchterman and Reingold's forces, about 1 apart. Those placed `before` move only a little. */
export function layout(nodes: GraphNode[], edges: GraphEdge[], before: Map<string, Point>): Map<string, Point> {
  if (nodes.every(({ id }) => before.has(id))) return new Map(nodes.map(({ id }) => [id, before.get(id)!]));
  const anchors = new Map<string, Point | undefined>();
  for (const { from, to } of edges) {
    anchors.set(from, anchors.get(from) ?? before.get(to)).set(to, anchors.get(to) ?? before.get(from));
  }
  const bodies = nodes.map(({ id }, i) => {
    const anchor = anchors.get(id);
    const { x, y } = before.get(id) ?? step(anchor ?? { x: 0, y: 0 }, i * GOLDEN_ANGLE, anchor ? 1 : Math.sqrt(i + 1));
    return { x, y, forceX: 0, forceY: 0, mobility: before.has(id) ? 0.05 : 1, gravity: anchors.has(id) ? 0.5 : 2 };
  });
  const places = new Map(nodes.map(({ id }, i) => [id, bodies[i]]));
  // Parallel edges pull as one.
  const pairs = new Map(edges.map(({ from, to }) => [[from, to].sort().join(), [places.get(from)!, places.get(to)!]]));

  function repel(a: (typeof bodies)[0], b: typeof a, strength: number) {
    a.forceX += (a.x - b.x) * strength;
    a.forceY += (a.y - b.y) * strength;
    b.forceX -= (a.x - b.x) * strength;
    b.forceY -= (a.y - b.y) * strength;
  }
  for (let round = 0; round < ROUNDS; round++) {
    const heat = 2 * 0.005 ** (round / ROUNDS);
    for (let i = 0; i < bodies.length; i++) {
      for (let j = 0; j < i; j++) repel(bodies[i], bodies[j], 0.5 / (squared(bodies[i], bodies[j]) + 1e-6));
    }
    for (const [a, b] of pairs.values()) repel(a, b, -Math.sqrt(squared(a, b)));
    for (const body of bodies) {
      const damping = Math.max(3, Math.hypot(body.forceX, body.forceY) / (heat * body.mobility));
      body.x += body.forceX / damping;
      body.y += body.forceY / damping;
      // Gravity keeps components together. A node without edges has nothing else to hold it.
      body.forceX = -body.gravity * body.x;
      body.forceY = -body.gravity * body.y;
    }
  }
  return places;
}

/** A node with its label, in pixels around its centre. */
export interface Box extends Point {
  halfWidth: number;
  halfHeight: number;
}

/** Push boxes apart until they no longer overlap, or the `room` around the origin is used up. */
export function part(boxes: Box[], room: Point): void {
  const within = (value: number, limit: number) => Math.max(-limit, Math.min(limit, value));
  for (let round = 0; round < PARTING_ROUNDS; round++) {
    for (const [i, a] of boxes.entries()) {
      for (const b of boxes.slice(0, i)) {
        const x = a.halfWidth + b.halfWidth - Math.abs(a.x - b.x);
        const y = a.halfHeight + b.halfHeight - Math.abs(a.y - b.y);
        if (x <= 0 || y <= 0) continue;
        const axis = x < y ? 'x' : 'y';
        const shift = (Math.min(x, y) / 2 + 1) * (Math.sign(a[axis] - b[axis]) || 1);
        a[axis] += shift;
        b[axis] -= shift;
      }
      a.x = within(a.x, room.x / 2 - a.halfWidth);
      a.y = within(a.y, room.y / 2 - a.halfHeight);
    }
  }
}

/** Return an edge's SVG path between two circles, and its middle. Each `rank` above 0 bends it further. */
export function curve(a: Point & { radius: number }, b: typeof a, rank: number) {
  const bend = (part: number) =>
    a === b
      ? step(a, -Math.PI * part, a.radius + 45 + 18 * rank)
      : step({ x: a.x + (b.x - a.x) * part, y: a.y + (b.y - a.y) * part }, angle(a, b) + Math.PI / 2, 20 * rank);
  const [p, q] = [bend(1 / 3), bend(2 / 3)];
  const [start, end] = [step(a, angle(a, p), a.radius), step(b, angle(b, q), b.radius + 2)];
  return {
    path: `M${start.x},${start.y} C${p.x},${p.y} ${q.x},${q.y} ${end.x},${end.y}`,
    x: (start.x + end.x + 3 * (p.x + q.x)) / 8,
    y: (start.y + end.y + 3 * (p.y + q.y)) / 8,
  };
}

const squared = (a: Point, b: Point) => (a.x - b.x) ** 2 + (a.y - b.y) ** 2;
const angle = (a: Point, b: Point) => Math.atan2(b.y - a.y, b.x - a.x);
const step = ({ x, y }: Point, angle: number, by: number) => ({
  x: x + Math.cos(angle) * by,
  y: y + Math.sin(angle) * by,
});
