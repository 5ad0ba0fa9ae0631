// Store and recall a memory, with types made from the server's own description:
//   npm ci && curl -o openapi.json http://127.0.0.1:8080/api/v1/openapi.json && npm run types
//   MEMORADB_TOKEN=$(cat DIRECTORY/.owner-token) npm start http://127.0.0.1:8080
import createClient from 'openapi-fetch';
import type { paths } from './memoradb.js';

const token = process.env.MEMORADB_TOKEN;
const db = createClient<paths>({
  baseUrl: process.argv[2],
  headers: token ? { Authorization: `Bearer ${token}` } : {},
});

const stored = await db.POST('/api/v1/memory/store', { body: { content: 'Ada lives in Lisbon.' } });
if (stored.error) throw new Error(stored.error.detail);

const recalled = await db.POST('/api/v1/memory/recall', { body: { question: 'Where does Ada live?' } });
if (recalled.error) throw new Error(recalled.error.detail);
for (const memory of recalled.data.memories ?? []) console.log(memory.content);

const counted = await db.POST('/query', { body: { query: 'MATCH (m:Memory) RETURN count(m) AS memories' } });
if (counted.error) throw new Error(counted.error.detail);
console.log(counted.data.columns[0], counted.data.rows[0][0]);
