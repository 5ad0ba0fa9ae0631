// What Neo4j's JavaScript driver makes of a server. test_javascript.py runs this in Node and in a browser.
async function observe(neo4j, url, token, expressions) {
  const driver = neo4j.driver(url, neo4j.auth.basic('neo4j', token));
  const value = async (text, parameters) => (await driver.executeQuery(text, parameters)).records[0].get(0);
  const seen = { unequal: [] };
  try {
    for (const [expression, comparison] of expressions) {
      const [a] = await value(`RETURN [${expression}]`);
      const b = await value(`UNWIND range(1, 20) AS i RETURN ${expression}`);
      if ((await value(comparison, { a, b })) !== true) seen.unequal.push(expression);
    }
    const bytes = Int8Array.from({ length: 70000 }, (_, i) => i);
    const [back, nan, vector] = await value('RETURN [$bytes, $nan, vector([1, 0.5], 2, FLOAT32)]', { bytes, nan: NaN });
    seen.others = [back.length === bytes.length && back.every((byte, i) => byte === bytes[i]), Number.isNaN(nan), vector];

    const session = driver.session({ database: 'neo4j', fetchSize: 7 });
    const made = await session.executeWrite((tx) => tx.run("CREATE p = (:A {k: 'é'})<-[:R]-(:B) RETURN p"));
    const [{ start, relationship }] = made.records[0].get('p').segments;
    seen.path = [start.labels, start.properties, relationship.type, relationship.endNodeElementId === start.elementId];
    seen.created = made.summary.counters.updates().nodesCreated;
    seen.sum = 0;
    for await (const record of session.run('UNWIND range(1, 100) AS i RETURN i')) seen.sum += record.get('i').toNumber();
    seen.error = await session.run('RETURN 1 / 0').catch((error) => [error.code, error.gqlStatus]);
    await session.run("CALL memory.store('Ada lives in Lisbon.')");
    await session.close();
    seen.recalled = await value('CALL memory.recall($question) YIELD content RETURN content', { question: 'Lisbon' });
    return seen;
  } finally {
    await driver.close();
  }
}
