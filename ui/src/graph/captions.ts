// Choose the captions that have room, and where each stands. Zooming in makes room for more.

import type { Point, Size } from './elements';
import { clamp, pointAt, type Circle, type Line } from './shapes';

/** A rectangle around a point. */
export type Box = Point & Size;

export interface Caption extends Box {
  text: string;
  /** The id of its node. An edge's caption has none. */
  node?: string;
}

/** The length of a caption in a crowd, and with room to spare. */
const [CHARACTERS_CROWDED, CHARACTERS_MAX] = [20, 40];
/** The side of a grid's squares. A node that has one to itself may have room for a caption. */
const SQUARE_PIXELS = 32;
/** More captions than these hide the graph's shape. */
const [NODE_CAPTIONS_MAX, EDGE_CAPTIONS_MAX] = [120, 40];
/** So many of the first nodes may cover later ones with their captions. Hubs stand where it is most crowded. */
const HUBS = 25;
export const [NODE_FONT_PIXELS, EDGE_FONT_PIXELS] = [13, 10];

const graphemes = new Intl.Segmenter();
const ruler = document.createElement('canvas').getContext('2d')!;
ruler.font = `${NODE_FONT_PIXELS}px ${getComputedStyle(document.documentElement).getPropertyValue('--serif')}`;

/** Cut a text between two characters as a reader sees them. */
export function shorten(text: string, length = CHARACTERS_MAX): string {
  if (text.length <= length) return text;
  const characters = Array.from(graphemes.segment(text.slice(0, 8 * length)), ({ segment }) => segment);
  return characters.length > length ? `${characters.slice(0, length - 1).join('')}…` : characters.join('');
}

/** Return the pixels that a text takes as a node's caption. */
export const widthOf = (text: string) => ruler.measureText(text).width;

const overlap = (a: Box, b: Box) =>
  2 * Math.abs(a.x - b.x) < a.width + b.width && 2 * Math.abs(a.y - b.y) < a.height + b.height;

export const contains = (view: Box, { x, y, width = 0, height = 0 }: Point & Partial<Size>) =>
  2 * Math.abs(view.x - x) <= view.width - width && 2 * Math.abs(view.y - y) <= view.height - height;

/** Return the places for a node's caption, best first: below, above, right and left. */
export function captionsAround({ x, y, radius, node }: Circle, view: Box, length = CHARACTERS_MAX): Caption[] {
  const text = shorten(node.label, length);
  const [width, height] = [widthOf(text) + 6, NODE_FONT_PIXELS + 3];
  const [dx, dy] = [radius + 3 + width / 2, radius + 4 + height / 2];
  const slack = (view.width - width) / 2 - 1;
  const inside = clamp(x, view.x - slack, view.x + slack);
  const moves = [{ x: inside, y: y + dy }, { x: inside, y: y - dy }, { x: x + dx }, { x: x - dx }];
  return moves.map((move) => ({ y, width, height, text, node: node.id, ...move }));
}

/** Return the circles that are worth trying: the first, and then those that stand apart. */
function candidates(circles: Circle[]): Circle[] {
  const squares = circles.map(({ x, y }) => `${Math.floor(x / SQUARE_PIXELS)} ${Math.floor(y / SQUARE_PIXELS)}`);
  const crowds = new Map<string, number>();
  for (const square of squares) crowds.set(square, (crowds.get(square) ?? 0) + 1);
  return circles.filter((_, rank) => rank < NODE_CAPTIONS_MAX || crowds.get(squares[rank]) === 1);
}

/** Return captions inside `view` that do not cover each other. `circles` are in order of importance. */
export function arrange(circles: Circle[], lines: Line[], view: Box): Caption[] {
  const visible = circles.filter((circle) => contains(view, circle));
  const discs = visible.map(({ x, y, radius }) => ({ x, y, width: 2 * radius, height: 2 * radius }));
  const captions: Caption[] = [];
  const avoids = (boxes: Box[]) => (box: Box) => contains(view, box) && !boxes.some((other) => overlap(box, other));

  const shortened = new Map<number, Circle>();
  for (const [rank, circle] of candidates(visible).entries()) {
    if (captions.length === NODE_CAPTIONS_MAX) break;
    const places = captionsAround(circle, view, CHARACTERS_CROWDED).filter(avoids(captions));
    let found = places.find(avoids(discs));
    if (rank < HUBS) found ??= places.find(avoids(discs.slice(0, rank)));
    if (!found) continue;
    if (found.text !== circle.node.label) shortened.set(captions.length, circle);
    captions.push(found);
  }
  // Captions grow only now, so that a long one takes no other node's place.
  for (const [place, circle] of shortened) {
    const others = captions.filter((_, other) => other !== place);
    // On a phone, a wider one would seem to belong to any of the nodes along it.
    const longer = captionsAround(circle, view).filter(({ width }) => width < view.width / 2);
    captions[place] = longer.filter(avoids(others)).find(avoids(discs)) ?? captions[place];
  }

  const labelled = lines.filter(({ edge, curve }) => edge.label && contains(view, pointAt(curve, 0.5)));
  if (labelled.length > EDGE_CAPTIONS_MAX && visible.length > HUBS) return captions;
  for (const { edge, curve } of labelled.slice(0, EDGE_CAPTIONS_MAX)) {
    const text = shorten(edge.label!, CHARACTERS_CROWDED);
    const size = { width: (widthOf(text) * EDGE_FONT_PIXELS) / NODE_FONT_PIXELS + 6, height: EDGE_FONT_PIXELS + 3 };
    const places = [0.5, 0.35, 0.65].map((t) => ({ ...pointAt(curve, t), ...size, text }));
    const found = places.filter(avoids(captions)).find(avoids(discs));
    if (found) captions.push(found);
  }
  return captions;
}
