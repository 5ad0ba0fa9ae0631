// The import that this tab runs. It goes on, and keeps its report, after its dialog has closed.

import { inBackground, post, type Failure } from '../../lib/api';
import { endUndoStack, say } from '../../lib/changes.svelte';
import { isRepeatedGesture } from '../../lib/gesture';
import { live } from '../../lib/live.svelte';
import { go } from '../../lib/route.svelte';
import { store } from '../../lib/store.svelte';
import { figure } from '../../lib/words';
import type { Summary } from '../sources/Preview.svelte';
import type { Advice } from './advice';

const PROGRESS_MS = 300;
const MEGABYTE = 2 ** 20;

type Remarks = Record<string, { count: number; examples: string[]; advice: Advice | null }>;

export interface Report extends Record<'failed' | 'warnings' | 'skipped' | 'hints', Remarks> {
  read: Record<string, number>;
  memories: Record<string, number>;
  formats: string[];
  sources: string[];
  has_changes: boolean;
  /** Why it ended before the end of the file. */
  stopped: { message: string; advice?: Advice } | null;
  preview?: Summary;
}

/** One import or preview. */
export class Job {
  /** Missing while the file is being sent. `share` is the fraction of it that was read. */
  progress = $state.raw<{ share: number; memories: number }>();
  report = $state.raw<Report>();
  error = $state('');
  isCancelling = $state(false);
  /** Whether its dialog was still open when it ended. */
  wasShown = $state(false);
  readonly isRunning = $derived(!this.report && !this.error);
  readonly id = crypto.getRandomValues(new Uint32Array(3)).join('-');

  constructor(
    readonly name: string,
    readonly isPreview: boolean,
  ) {}

  /** Ask for the progress until it ends. A cancellation is repeated, since it may arrive before the file does. */
  async follow(): Promise<void> {
    for (;;) {
      await new Promise((next) => setTimeout(next, PROGRESS_MS));
      if (!this.isRunning) return;
      const path = this.isCancelling ? 'import/cancel' : 'import/progress';
      // If the server is away, the import's own request says so.
      const answer = await inBackground(() => post(path, JSON.stringify({ job: this.id }))).catch(() => 'null');
      this.progress = JSON.parse(answer) ?? this.progress;
    }
  }
}

/** The latest import that was no preview, until its report is dismissed. */
export const imports = $state({ latest: undefined as Job | undefined });

function explain({ status, message, problem }: Failure, job: Job): string {
  if (status === 413 && 'value' in problem) {
    const megabytes = figure(Math.round((10 * Number(problem.value)) / MEGABYTE) / 10);
    return `Nothing was stored: the file is larger than the ${megabytes} MB that an upload may have.`;
  }
  if (status || job.isPreview) return message;
  return `${message} If a part of the file was stored, importing it again adds the rest.`;
}

async function run(job: Job, file: File, options: Record<string, string>): Promise<void> {
  const modified = String(Math.floor(file.lastModified / 1000));
  const query = new URLSearchParams({ ...options, name: file.name, modified, job: job.id });
  try {
    await file.slice(0, 1).arrayBuffer();
  } catch {
    job.error = 'Nothing was stored: the file has changed since you chose it. Choose it again.';
    return;
  }
  let mayHaveChanged: boolean;
  job.follow();
  try {
    const report: Report = JSON.parse(await post(`import?${query}`, file));
    job.report = report;
    mayHaveChanged = report.has_changes;
  } catch (error) {
    job.error = explain(error as Failure, job);
    mayHaveChanged = !(error as Failure).status;
  }
  if (job.isPreview) return;
  if (mayHaveChanged) endUndoStack(`Imported ${job.name}. To take that back, remove it under Sources.`);
  live.edits++;
  job.wasShown = store.dialog === 'import';
  if (!job.wasShown) say(`The import of ${job.name} has ended.`, ['Show the report', () => go('sources')]);
}

/** Start an import, or with `dry_run` a preview. Returns undefined if one is running or the gesture is a repeat. */
export function startImport(file: File, options: Record<string, string>): Job | undefined {
  if (imports.latest?.isRunning || isRepeatedGesture()) return undefined;
  const job = new Job(file.name, 'dry_run' in options);
  if (!job.isPreview) imports.latest = job;
  run(job, file, options);
  return job;
}

// Leaving the page would stop the import.
addEventListener('beforeunload', (event) => imports.latest?.isRunning && event.preventDefault());
