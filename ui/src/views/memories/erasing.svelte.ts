// The selection that the dialog for erasing shows. Setting it opens the dialog.

export interface Selected {
  ids?: string[];
  text?: string;
  about?: string;
  session?: string;
  space?: string;
}

export const erasing = $state({ selected: undefined as Selected | undefined, done: () => {} });

/** Show what would go, and ask. `done` runs once it is erased. */
export const askToErase = (selected: Selected, done = () => {}) => Object.assign(erasing, { selected, done });
