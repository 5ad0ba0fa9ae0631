// Tells a new gesture from the continuation of one: the second click of a double click, or a key that is held.

let isRepeated = false;

/** Whether the event being handled only continues a gesture. It may land on a control that the user has not seen. */
export const isRepeatedGesture = () => isRepeated;

function onclick({ detail: clicks }: MouseEvent): void {
  if (!clicks) return; // it comes from a key, whose own event has just been seen
  isRepeated = clicks > 1;
  setTimeout(() => (isRepeated = false));
}

addEventListener('click', onclick, { capture: true });
addEventListener('keydown', ({ repeat }) => (isRepeated = repeat), { capture: true });
addEventListener('keyup', () => (isRepeated = false), { capture: true });
