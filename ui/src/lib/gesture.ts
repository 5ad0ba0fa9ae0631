// Tells a new gesture from the continuation of one: the second click of a double click, or a key that is held.

let isRepeated = false;
let control: EventTarget | string | null = null;

/** Whether the event being handled only continues a gesture. It may land on a control that the user has not seen. */
export const isRepeatedGesture = () => isRepeated;

/** The element or the name of the key that the user has used last. */
export const usedControl = () => control;

function onclick({ detail: clicks, target }: MouseEvent): void {
  control = (target as Element).closest?.('button, input') ?? target;
  if (!clicks) return; // it comes from a key, whose own event has just been seen
  isRepeated = clicks > 1;
  setTimeout(() => (isRepeated = false));
}

function onkeydown({ key, repeat }: KeyboardEvent): void {
  control = key;
  isRepeated = repeat;
}

addEventListener('click', onclick, { capture: true });
addEventListener('change', ({ target }) => (control = target), { capture: true });
addEventListener('keydown', onkeydown, { capture: true });
addEventListener('keyup', () => (isRepeated = false), { capture: true });
