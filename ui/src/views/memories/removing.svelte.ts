// The memories that the dialog for removing asks about. Setting them opens the dialog.

import type { Known } from './memory';

export const removing = $state({ asked: undefined as { memories: Known[]; done: () => void } | undefined });

/** Ask why the memories should go, and remove them. `done` runs once they are gone. */
export function askToRemove(memories: Known[], done = () => {}): void {
  removing.asked = { memories, done };
}
