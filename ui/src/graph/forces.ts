// Place nodes with d3-force. The simulation ends before anything is drawn, so nothing moves unless the user moves it.

import { forceCollide, forceLink, forceManyBody, forceSimulation, forceX, forceY } from 'd3-force';
import type { SimulationNodeDatum } from 'd3-force';
import { pairOf, type GraphEdge, type Point } from './elements';

type Body = SimulationNodeDatum & { id: string; radius: number };

/** Nodes times steps. Small graphs get D3's usual 300 steps, and 1,000 nodes get 60. */
const WORK_MAX = 60_000;
const STEPS_MAX = 300;
/** Pixels around a circle that stay free for its caption. */
const CLEARANCE = 22;
const EDGE_LENGTH = 80;
const REPULSION = 320;
/** Barnes and Hut's threshold. Repulsion takes most of the time, so it is coarser than D3's default of 0.9. */
const THETA = 1.4;
const GRAVITY = 0.06;

/** Return each node's place, in a shape of about `aspect`, width by height. Nodes placed `before` stay there. */
export function place(nodes: Body[], edges: GraphEdge[], before: Map<string, Point>, aspect: number) {
  if (nodes.every(({ id }) => before.has(id))) return new Map(nodes.map(({ id }) => [id, before.get(id)!]));
  // Parallel edges pull as one, and loops not at all.
  const pairs = new Map(edges.filter(({ from, to }) => from !== to).map((edge) => [pairOf(edge), edge]));
  const links = [...pairs.values()].map(({ from, to }) => ({ source: from, target: to }));
  const starts = new Map<string, Point | undefined>();
  for (const { source, target } of links) {
    starts.set(source, starts.get(source) ?? before.get(target));
    starts.set(target, starts.get(target) ?? before.get(source));
  }
  const bodies = nodes.map(({ id, radius }, i): Body => {
    const [fixed, start] = [before.get(id), starts.get(id)];
    const around = start && { x: start.x + EDGE_LENGTH * Math.cos(i), y: start.y + EDGE_LENGTH * Math.sin(i) };
    return { id, radius, ...around, fx: fixed?.x, fy: fixed?.y };
  });
  // A node without edges has nothing else to hold it near the others.
  const gravity = ({ id }: Body) => (starts.has(id) ? GRAVITY : 2 * GRAVITY);
  const springs = forceLink<Body, (typeof links)[number]>(links).id(({ id }) => id);
  const horizontal = forceX<Body>(({ id }) => starts.get(id)?.x ?? 0).strength(
    (body) => gravity(body) / Math.sqrt(aspect),
  );
  const vertical = forceY<Body>(({ id }) => starts.get(id)?.y ?? 0).strength(
    (body) => gravity(body) * Math.sqrt(aspect),
  );
  const collisions = forceCollide<Body>(({ radius }) => radius + CLEARANCE);
  const steps = Math.min(STEPS_MAX, WORK_MAX / nodes.length);
  const simulation = forceSimulation(bodies).stop();
  simulation
    .alphaDecay(1 - simulation.alphaMin() ** (1 / steps))
    .force('springs', springs.distance(EDGE_LENGTH))
    .force('repulsion', forceManyBody().strength(-REPULSION).theta(THETA))
    .force('x', horizontal)
    .force('y', vertical)
    .tick(Math.ceil((3 * steps) / 4))
    .force('collisions', collisions) // only now, since nodes must pass each other to untangle
    .tick(Math.ceil(steps / 4));
  return new Map(bodies.map(({ id, x, y }) => [id, { x: x!, y: y! }]));
}
