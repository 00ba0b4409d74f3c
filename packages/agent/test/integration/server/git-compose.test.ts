// SPDX-License-Identifier: MPL-2.0
// A Compose source's real release code against a real server and its HTTP API, without the sandbox.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  ACL_Bootstrap,
  ACL_UpsertPolicies,
  ACLPolicy,
  ApiClient,
  ClientAllocations_PullImage,
  GitCompose,
  GitSource_Put,
  GitSource_Sync,
  GitSourceSpec,
  isGitCommitOpen,
  make,
  Node_UpdateStatus,
  Project_Env,
} from '@serai/api';
import { must, systemClock } from '#base';
import type { GitReleaseReport } from '#model';
import { type ComposeCheckout, noAcls } from '#server';
import { FakeRpc, healthyOutcome, mockNode, seraiAttributes, TestCluster, testHttp } from '#testing';
import { NodeTransport } from '../../../src/cli/connection/node-transport.ts';
import { releaseCommit } from '../../../src/cli/git-release/release-commit.ts';

const guide = readFileSync(new URL('../../../../../docs/guides/apply.md', import.meta.url), 'utf8');
const web = `web: { image: "app:1", network_mode: none, environment: { KEY: "\${KEY:?}" } }`;

test("the guide's policy releases a project, once it has its values and consent to its losses", async (t) => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'serai-checkout-')));
  t.after(() => rmSync(root, { recursive: true }));
  process.env['PATH'] = '/nonexistent';
  let commit = '';
  const release: ComposeCheckout['release'] = async (request, { signal, onReport }) => {
    let reported = Promise.resolve();
    const report = (each: GitReleaseReport): void => {
      reported = reported.then(() => onReport(each));
    };
    const client = new ApiClient({ token: request.token }, { transport: transport.send });
    await releaseCommit(request, {
      root,
      client,
      address: 'unix:///api.sock',
      clock: systemClock,
      signal,
      report,
    });
    await reported;
  };
  const checkout = { subject: '', release, remove: async () => {} };
  const cluster = await TestCluster.start(t, {
    options: { acl: { ...noAcls, enabled: true } },
    dependencies: {
      readGitSource: async (known) => ({ commit, ...(known.knownCommit !== commit && { checkout }) }),
    },
  });
  const { port } = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const transport = new NodeTransport({ address: `http://127.0.0.1:${port}` });
  t.after(() => transport.close());
  const node = await cluster.addNode({
    Attributes: { ...mockNode().Attributes, ...seraiAttributes, 'driver.docker': '1' },
  });
  node.outcome = () => healthyOutcome;
  const pulled = { References: [`sha256:${'1'.repeat(64)}`], Volumes: null, Error: '' };
  const caller = cluster.server.localCaller({
    reverse: new FakeRpc().on(ClientAllocations_PullImage, () => pulled),
  });
  t.after(() => caller.stop());
  const ready = {
    Region: 'global',
    NodeID: node.id,
    Status: 'ready',
    AuthToken: cluster.state.node(node.id)?.SecretID ?? '',
  };
  await caller.call(Node_UpdateStatus, make(Node_UpdateStatus.request, ready));

  const AuthToken = (await cluster.call(ACL_Bootstrap, {})).Tokens?.[0]?.SecretID ?? '';
  const Rules = must(/^namespace "dev" \{[^`]+/m.exec(guide), 'policy')[0].replace('"dev"', '"default"');
  await cluster.call(ACL_UpsertPolicies, { AuthToken, Policies: [make(ACLPolicy, { Name: 'shop', Rules })] });
  const result = async () => {
    for (;;) {
      await cluster.advance(200, 100);
      await systemClock.sleep(5);
      const [newest] = cluster.state.get('gitSources', 'shop')?.Commits ?? [];
      const isWaiting = newest?.State === 'queued' && newest.Reason !== '';
      if (newest?.Commit === commit && (isWaiting || !isGitCommitOpen(newest))) return newest;
    }
  };
  const push = (digit: string, services: string) => {
    writeFileSync(join(root, 'compose.yaml'), `services: { ${services} }`);
    commit = digit.repeat(40);
    return result();
  };

  const first = push('a', `${web}, worker: { image: "app:1", network_mode: none }`);
  const Source = make(GitSourceSpec, {
    URL: 'https://git.invalid/shop.git',
    Policies: ['shop'],
    Interval: 5e9,
  });
  await cluster.call(GitSource_Put, { AuthToken, Name: 'shop', Source });
  assert.deepEqual((await first).MissingValues, ['KEY'], (await first).Reason);
  await cluster.call(Project_Env, { AuthToken, JobID: 'shop', Items: { KEY: 'correct-horse' } });
  const released = await result();
  assert.deepEqual([released.State, released.Release], ['released', 1], released.Reason);

  assert.match((await push('b', web)).Reason, /^worker: is not in these files/);
  await cluster.call(GitSource_Sync, { AuthToken, Name: 'shop', Accept: 'bbbbbbb' });
  const accepted = await result();
  assert.deepEqual([accepted.State, accepted.Release], ['released', 2], accepted.Reason);
  assert.equal(cluster.state.job('default', 'shop')?.TaskGroups?.length, 1);

  assert.match(
    (await push('c', `${web}, built: { build: ., network_mode: none }`)).Reason,
    /-build-node=NODE shop/,
  );

  // A name that an accepted env file gains later needs consent of its own.
  writeFileSync(join(root, '.env'), 'OTHER=1');
  const { ModifyIndex } = must(cluster.state.get('gitSources', 'shop'), 'source');
  const named = { ...Source, ModifyIndex, Compose: make(GitCompose, { EnvFiles: ['.env'] }) };
  await cluster.call(GitSource_Put, { AuthToken, Name: 'shop', Source: named });
  assert.match((await push('d', web)).Reason, /^the values in \.env would replace [^\n]*$/);
  await cluster.call(GitSource_Sync, { AuthToken, Name: 'shop', Accept: 'ddddddd' });
  assert.equal((await result()).State, 'released');
  writeFileSync(join(root, '.env'), 'OTHER=2\nKEY=development');
  assert.equal((await push('e', web)).Reason, 'KEY would come from an env file instead of the cluster');
});
