/** Whether the store still takes what it is told. `Health` keeps this current. */
import { inBackground, post } from './api';

// The console gives a list as one text, so each problem gets a row.
const text = `CALL memory.health() YIELD problems, last_captured, late, jobs
  UNWIND [''] + problems AS problem
  RETURN problem, coalesce(toString(last_captured), '') AS captured, late,
    reduce(most = 0, job IN jobs | CASE WHEN job.task = 'embedding' AND job.waiting > most THEN job.waiting ELSE most END)
      AS unembedded`;

export const health = $state({ problems: [] as string[], captured: '', late: 0, unembedded: 0 });

export async function readHealth() {
  try {
    const { results } = JSON.parse(await inBackground(() => post('console/run', JSON.stringify({ text }))));
    const [first, ...problems]: string[][] = results[0]?.rows ?? [];
    health.problems = problems.map(([problem]) => problem);
    health.captured = first?.[1] ?? '';
    health.late = Number(first?.[2] ?? 0);
    health.unembedded = Number(first?.[3] ?? 0);
  } catch {
    // The window reports a lost connection elsewhere.
  }
}
