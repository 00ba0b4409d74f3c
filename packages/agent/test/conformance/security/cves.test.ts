// SPDX-License-Identifier: MPL-2.0
// Regression tests for Nomad's past vulnerabilities, run against a full agent with ACLs. docs/security/cve-table.md
// maps the tests to the CVEs.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Alloc_GetAlloc } from '@serai/api';
import { Agent } from '#agent';
import { must } from '#base';
import { noAcls } from '#server';
import { mockAlloc, mockJob, TestCluster } from '#testing';
import { testAgentOptions, testServerOptions } from '../../../src/testing/agent-options.ts';

interface Answer {
  readonly status: number;
  readonly text: string;
}

async function ask(agent: Agent, token: string, line: string, body?: object): Promise<Answer> {
  const [address] = agent.httpAddresses;
  const [method = '', path] = line.split(' ');
  const answer = await fetch(`http://127.0.0.1:${address?.port}${path}`, {
    method,
    headers: token === '' ? {} : { 'X-Nomad-Token': token },
    ...(body && { body: JSON.stringify(body) }),
  });
  return { status: answer.status, text: await answer.text() };
}

describe('a region with ACLs and two teams', () => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-cve-'));
  let server: Agent;
  let client: Agent;
  let root = '';
  /** A token that may read namespace a and has no access to b. */
  let reader = '';

  const value = async (line: string, body?: object): Promise<Readonly<Record<string, string>>> => {
    const { status, text } = await ask(server, root, line, body);
    assert.equal(status, 200, `${line}: ${text}`);
    return (text === '' ? {} : JSON.parse(text)) as Record<string, string>;
  };

  before(async () => {
    const options = testAgentOptions(join(directory, 'server'), {
      client: null,
      server: testServerOptions({ acl: { ...noAcls, enabled: true } }),
    });
    server = new Agent(options, () => {});
    await server.start();
    root = (await value('PUT /v1/acl/bootstrap'))['SecretID'] ?? '';
    for (const name of ['a', 'b']) {
      await value(`PUT /v1/namespace/${name}`, { Name: name });
      const job = { ...mockJob(), ID: `job-of-${name}`, Name: `job-of-${name}`, Namespace: name };
      await value(`PUT /v1/jobs?namespace=${name}`, { Job: job });
    }
    const Rules = 'namespace "a" { policy = "read" }';
    await value('PUT /v1/acl/policy/reader', { Name: 'reader', Rules });
    reader = (await value('PUT /v1/acl/token', { Type: 'client', Policies: ['reader'] }))['SecretID'] ?? '';
    const base = testAgentOptions(join(directory, 'client'), { server: null, name: 'client' });
    const rpc = (await value('GET /v1/agent/self'))['stats'] as unknown;
    assert.ok(rpc);
    const peers = JSON.parse((await ask(server, root, 'GET /v1/status/peers')).text) as string[];
    client = new Agent({ ...base, acl: { enabled: true, ttlMs: 1_000 }, servers: peers }, () => {});
    await client.start();
  });
  after(async () => {
    await client?.stop();
    await server?.stop();
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  test('CVE-2023-1782: a client agent grants no more access than a server', async () => {
    const lines = [
      'GET /v1/jobs',
      'GET /v1/nodes',
      'GET /v1/agent/self',
      'PUT /v1/system/gc',
      'GET /v1/acl/tokens',
    ];
    for (const line of lines)
      for (const token of ['', reader]) {
        const [there, here] = await Promise.all([ask(server, token, line), ask(client, token, line)]);
        assert.deepEqual([line, here.status], [line, there.status]);
        if (token === '') assert.equal(there.status, 403, line);
      }
  });

  test('CVE-2022-24685: parsing a job file requires permission', async () => {
    const body = { JobHCL: 'job "x" {}' };
    for (const agent of [server, client])
      assert.equal((await ask(agent, '', 'PUT /v1/jobs/parse', body)).status, 403);
    assert.notEqual((await ask(server, root, 'PUT /v1/jobs/parse', body)).status, 403);
  });

  test('CVE-2023-3300: search returns nothing that list endpoints would hide', async () => {
    for (const kind of ['prefix', 'fuzzy'])
      for (const namespace of ['*', 'a', 'b', 'default']) {
        const line = `PUT /v1/search${kind === 'fuzzy' ? '/fuzzy' : ''}?namespace=${namespace}`;
        const body =
          kind === 'fuzzy' ? { Text: 'job-of', Context: 'all' } : { Prefix: 'job-of', Context: 'all' };
        const found = await ask(server, reader, line, body);
        assert.doesNotMatch(found.text, /job-of-b/, line);
        if (namespace === '*') assert.match(found.text, /job-of-a/, line);
      }
    assert.match(
      (await ask(server, root, 'PUT /v1/search?namespace=*', { Prefix: 'job-of' })).text,
      /job-of-b/,
    );
  });

  test('CVE-2025-0937: an event stream for all namespaces includes only those that the token can read', async () => {
    const [address] = server.httpAddresses;
    const stop = new AbortController();
    const url = `http://127.0.0.1:${address?.port}/v1/event/stream?namespace=*&index=1&topic=Job:*`;
    const stream = await fetch(url, { headers: { 'X-Nomad-Token': reader }, signal: stop.signal });
    assert.equal(stream.status, 200);
    const job = { ...mockJob(), ID: 'last-of-a', Name: 'last-of-a', Namespace: 'a' };
    await value('PUT /v1/jobs?namespace=a', { Job: job });
    const decoder = new TextDecoder();
    let text = '';
    for await (const piece of must(stream.body, 'body')) {
      text += decoder.decode(piece as Uint8Array, { stream: true });
      if (text.includes('last-of-a')) break;
    }
    assert.match(text, /job-of-a/);
    assert.doesNotMatch(text, /job-of-b/);
    stop.abort();
  });

  test('CVE-2024-10975, CVE-2019-16742: ACLs check the namespace of the object, not that of the query', async () => {
    const job = { ...mockJob(), ID: 'sneaked', Namespace: 'b' };
    const Rules = 'namespace "a" { policy = "write" }';
    await value('PUT /v1/acl/policy/writer', { Name: 'writer', Rules });
    const writer =
      (await value('PUT /v1/acl/token', { Type: 'client', Policies: ['writer'] }))['SecretID'] ?? '';
    // As in Nomad, the query parameter takes precedence, and the job is also written to that namespace.
    await ask(server, writer, 'PUT /v1/jobs?namespace=a', { Job: job });
    assert.equal((await ask(server, writer, 'PUT /v1/jobs', { Job: job })).status, 403);
    assert.equal((await ask(server, root, 'GET /v1/job/sneaked?namespace=b')).status, 404);
    const evals = JSON.parse((await ask(server, root, 'GET /v1/evaluations?namespace=b')).text) as {
      ID: string;
    }[];
    assert.ok(evals.length > 0);
    for (const { ID } of evals)
      assert.notEqual((await ask(server, writer, `GET /v1/evaluation/${ID}?namespace=a`)).status, 200);
  });
});

test('CVE-2024-12678: an allocation is returned without the workload identities of its tasks', async (t) => {
  const cluster = await TestCluster.start(t);
  const alloc = { ...mockAlloc(), SignedIdentities: { web: 'secret.token' } };
  await cluster.server.context.writes.write('test', (tx) => tx.put('allocs', alloc));
  const { Alloc } = await cluster.call(Alloc_GetAlloc, { AllocID: alloc.ID });
  assert.equal(Alloc?.ID, alloc.ID);
  assert.doesNotMatch(JSON.stringify(Alloc), /secret\.token/);
});
