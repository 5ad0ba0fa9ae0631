// Save a drawing as an SVG file. It is built from DOM nodes and never from markup, so stored text stays text.

import { create } from 'd3-selection';
import { saveFile } from '../lib/files';
import { NODE_FONT_PIXELS, shorten, widthOf } from './captions';

const PAINT = ['fill', 'fill-opacity', 'stroke', 'stroke-width', 'stroke-opacity'];
const TEXT = ['font-family', 'font-size', 'text-anchor', 'paint-order', 'stroke-linejoin', 'unicode-bidi'];
const NOT_IN_XML = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;
const LEGEND_LINE_PIXELS = 22;

/** Copy a drawing's content. The file has no style sheet, so each shape gets the styles that it has on the page. */
function styledCopy(content: Element): Element {
  const copy = content.cloneNode(true) as Element;
  const [shapes, copies] = [content, copy].map((root) => root.querySelectorAll<SVGElement>('path, circle, text'));
  for (const [i, shape] of shapes.entries()) {
    const style = getComputedStyle(shape);
    for (const name of shape.tagName === 'text' ? [...PAINT, ...TEXT] : PAINT) {
      copies[i].setAttribute(name, style.getPropertyValue(name));
    }
  }
  return copy;
}

/** Download what a drawing shows, with its legend below. */
export function savePicture(drawing: SVGSVGElement, legend: [group: string, colour: string][]): void {
  const { clientWidth: width, clientHeight: height } = drawing;
  const page = getComputedStyle(drawing);
  const file = create('svg').attr('font-family', page.getPropertyValue('--serif')).attr('font-size', NODE_FONT_PIXELS);
  file.append('title').text(drawing.ariaLabel);
  file.append('rect').attr('width', '100%').attr('height', '100%').attr('fill', page.getPropertyValue('--paper'));
  const view = file.append('svg').attr('width', width).attr('height', height);
  view.append(() => styledCopy(drawing.querySelector('g')!));

  let [x, y] = [0, height + LEGEND_LINE_PIXELS];
  for (const [group, colour] of legend) {
    const text = shorten(group);
    const room = widthOf(text) + 32;
    if (x + room > width) [x, y] = [0, y + LEGEND_LINE_PIXELS];
    const entry = file.append('g').attr('transform', `translate(${x} ${y})`);
    entry.append('circle').attr('cx', 18).attr('cy', -4).attr('r', 5).attr('fill', colour);
    entry.append('text').attr('x', 28).attr('fill', page.color).text(text);
    x += room;
  }
  const bottom = y + LEGEND_LINE_PIXELS / 2;
  file.attr('width', width).attr('height', bottom).attr('viewBox', `0 0 ${width} ${bottom}`);
  saveFile('graph.svg', new XMLSerializer().serializeToString(file.node()!).replace(NOT_IN_XML, '\ufffd'));
}
