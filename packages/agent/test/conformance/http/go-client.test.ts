// SPDX-License-Identifier: MPL-2.0
// Replays requests as Nomad's Go client sends them, with empty strings, nulls and zero times for unset fields. They
// were recorded from version 1.6, one per line with the expected status (and part of the response body).

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { aclCluster } from '#testing';

interface Recorded {
  readonly what: string;
  readonly line: string;
  readonly status: number;
  readonly text?: string;
  readonly body?: object;
}

const recorded = readFileSync(new URL('../../fixtures/http/go-client.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as Recorded);

test('requests from the Go client are accepted', async (t) => {
  const { ask, root } = await aclCluster(t);
  assert.ok(recorded.length >= 25);
  for (const { what, line, status, text = '', body } of recorded) {
    const answer = await ask(root, line, body);
    assert.equal(answer.status, status, `${what}: ${answer.text}`);
    assert.ok(answer.text.includes(text), `${what}: ${answer.text}`);
  }
});

test('lists report index 0 until their first write', async (t) => {
  const { cluster, port, root, value } = await aclCluster(t);
  const index = async (path: string): Promise<string | null> => {
    const answer = await fetch(`http://127.0.0.1:${port}${path}`, { headers: { 'X-Nomad-Token': root } });
    await answer.text();
    return answer.headers.get('x-nomad-index');
  };
  const lists = [
    '/v1/jobs',
    '/v1/evaluations',
    '/v1/allocations',
    '/v1/deployments',
    '/v1/job/none/allocations',
  ];
  for (const path of lists) assert.equal(await index(path), '0', path);
  assert.equal(await index('/v1/services'), '1', 'newer lists can be waited on at once');
  await value(root, 'PUT /v1/jobs', recorded.find(({ what }) => what === 'job')?.body);
  assert.equal(await index('/v1/jobs'), String(cluster.state.tableIndex('jobs', 'jobSummaries')));
});
