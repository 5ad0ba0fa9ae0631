/** Whether the store still takes what it is told. `Health` keeps this current. */
import { inBackground, post } from './api';

const text = `CALL memory.health() YIELD problems, last_captured, late
  RETURN problems, coalesce(toString(last_captured), '') AS captured, late`;

export const health = $state({ problems: [] as string[], captured: '', late: 0 });

export async function readHealth() {
  try {
    const { results } = JSON.parse(await inBackground(() => post('console/run', JSON.stringify({ text }))));
    [health.problems, health.captured, health.late] = results[0]?.rows[0] ?? [[], '', 0];
  } catch {
    // The window reports a lost connection elsewhere.
  }
}
