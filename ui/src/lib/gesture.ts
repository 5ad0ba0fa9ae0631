// Tells a new gesture from the continuation of one: the second click of a double click, or a key that is held.

let isRepeated = false;
let control: unknown;
let lastKey = '';

/** Whether the event being handled only continues a gesture. It may land on a control that the user has not seen. */
export const isRepeatedGesture = () => isRepeated;

/** What the user has used last: an element, or an object that stands for one key until another is pressed. */
export const usedControl = () => control;

/** Let the current key count as a control of its own, so that it is obeyed each time it is pressed. */
export const renewControl = () => (control = {});

function onclick(event: MouseEvent): void {
  const { detail: clicks, target } = event;
  const clicked = (target as Element).closest?.('a, button, input') ?? target;
  if (clicks > 1 && (clicked as Element).matches?.('a, button') && clicked !== control) {
    // The first click has put another button or link under the pointer.
    event.preventDefault();
    return event.stopPropagation();
  }
  lastKey = '';
  control = clicked;
  if (!clicks) return; // it comes from a key, whose own event has just been seen
  isRepeated = clicks > 1;
  setTimeout(() => (isRepeated = false));
}

function onkeydown({ key, repeat }: KeyboardEvent): void {
  if (key !== lastKey) control = {};
  lastKey = key;
  isRepeated = repeat;
}

addEventListener('click', onclick, { capture: true });
addEventListener('change', ({ target }) => (control = target), { capture: true });
addEventListener('keydown', onkeydown, { capture: true });
addEventListener('keyup', () => (isRepeated = false), { capture: true });
