// Where new memories go.

import { chosen } from '../../lib/store.svelte';

/** As `SAMPLE_SPACE` of the server. */
const SAMPLE_SPACE = 'sample';

export interface Place {
  space: string;
  project: string;
}

/** The space and project of the page. Never the sample's: no assistant reads it, and it is removed as a whole. */
export function placeOfPage(): Place {
  const space = chosen('space') ?? '';
  return space === SAMPLE_SPACE ? { space: '', project: '' } : { space, project: chosen('project') ?? '' };
}
