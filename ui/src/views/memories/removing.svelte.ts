// The memories that the dialog for removing asks about. Setting them opens the dialog.

import type { Selected } from './erasing.svelte';
import type { Known } from './memory';

interface Removal {
  memories: Known[];
  done: () => void;
  /** What "erase" selects in place of these memories, such as a text, which it also finds in the history. */
  selected?: Selected;
}

export const removing = $state({ asked: undefined as Removal | undefined });

/** Ask why the memories should go, and remove them. `done` runs once they are gone. */
export function askToRemove(memories: Known[], done = () => {}, selected?: Selected): void {
  removing.asked = { memories, done, selected };
}
