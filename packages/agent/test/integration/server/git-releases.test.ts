// SPDX-License-Identifier: MPL-2.0
// The leader's handling of a Compose source's commits. The test plays the process that builds and submits them.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import {
  ACL_Bootstrap,
  GitCompose,
  GitSource_Get,
  GitSource_Put,
  GitSource_Sync,
  GitSourceSpec,
  make,
  Project_Control,
  Project_Down,
  Project_Env,
  Project_Release,
  Project_Rollback,
} from '@serai/api';
import type { GitReleaseRefusal, GitReleaseRequest } from '#model';
import { type ComposeCheckout, noAcls } from '#server';
import { mockProjectJob, TestCluster, TestProject } from '#testing';

async function start(t: TestContext) {
  const head: { commit: string; project: string; outcome: 'submit' | 'hang' | GitReleaseRefusal } = {
    commit: '',
    project: 'shop',
    outcome: 'submit',
  };
  const requests: GitReleaseRequest[] = [];
  const stopped: string[] = [];
  const release: ComposeCheckout['release'] = async (request, { signal, onReport }) => {
    const { outcome } = head;
    const { commit: Commit, losses, accepted } = request;
    requests.push(request);
    await onReport({ kind: 'project', id: head.project, envNames: [] });
    if (outcome === 'hang') return void stopped.push(await once(signal, 'abort').then(() => Commit));
    if (outcome !== 'submit') return await onReport({ kind: 'refused', refusal: outcome });
    if (losses.some((each) => !accepted.includes(each)))
      return await onReport({
        kind: 'refused',
        refusal: { State: 'blocked', Reason: 'losses', Losses: losses },
      });
    const submitted = { Job: mockProjectJob(Commit), Items: { web__KEY: 'a' }, Options: { Commit } };
    await cluster.call(Project_Release, { ...submitted, AuthToken: request.token });
  };
  const cluster = await TestCluster.start(t, {
    options: { acl: { ...noAcls, enabled: true } },
    dependencies: {
      readGitSource: async ({ knownCommit }) => ({
        commit: head.commit,
        ...(knownCommit !== head.commit && { checkout: { subject: '', release, remove: async () => {} } }),
      }),
    },
  });
  await new TestProject(cluster).addNode();
  const BuildNode = [...cluster.state.list('nodes')][0]?.Name ?? '';
  const AuthToken = (await cluster.call(ACL_Bootstrap, {})).Tokens?.[0]?.SecretID ?? '';
  const named = { Name: 'shop', AuthToken };
  const settle = async () => {
    await cluster.advance(15_000, 500);
    const { Source } = await cluster.call(GitSource_Get, named);
    return (Source?.Commits ?? []).map(({ Commit, State }) => `${Commit[0]} ${State}`);
  };
  const put = async (more: Partial<GitSourceSpec> = {}) => {
    const ModifyIndex = cluster.state.get('gitSources', 'shop')?.ModifyIndex ?? 0;
    const spec = { URL: 'https://git.invalid/shop', Management: true, Interval: 5e9, ModifyIndex };
    await cluster.call(GitSource_Put, { ...named, Source: make(GitSourceSpec, { ...spec, ...more }) });
    return await settle();
  };
  const push = (digit: string, outcome: typeof head.outcome = 'submit') => {
    Object.assign(head, { commit: digit.repeat(40), outcome });
    return cluster.state.get('gitSources', 'shop')
      ? settle()
      : put({ Compose: make(GitCompose, { BuildNode }) });
  };
  return { cluster, named, head, requests, stopped, settle, put, push };
}

test('a failed commit waits for values or a person, and an outage does not fail it', async (t) => {
  const { cluster, named, head, requests, settle, put, push } = await start(t);
  assert.deepEqual(await push('a', { State: 'failed', Reason: 'broken' }), ['a failed']);
  // The previous release's CLI sends no Compose settings.
  assert.deepEqual(await put({ Interval: 6e9 }), ['a failed']);
  assert.equal(requests.length, 1);
  assert.notEqual(requests[0]?.compose.BuildNode, '');
  await assert.rejects(put({ Compose: make(GitCompose, { BuildNode: 'typo' }) }), /no node has the name/);
  head.outcome = { State: 'queued', Reason: 'the node is down' };
  await cluster.call(Project_Env, { AuthToken: named.AuthToken, JobID: 'shop', Items: { KEY: 'value' } });
  assert.deepEqual(await settle(), ['a queued', 'a failed']);
  assert.deepEqual(
    [requests[1]?.values, requests[1]?.compose.BuildNode],
    [{ KEY: 'value' }, requests[0]?.compose.BuildNode],
  );
  head.outcome = 'submit';
  await settle();
  assert.deepEqual(await settle(), ['a released', 'a failed']);
});

test('a newer commit or a pause stops a build, and another interval does not', async (t) => {
  const { stopped, put, push } = await start(t);
  await push('a', 'hang');
  assert.deepEqual([await put({ Interval: 6e9 }), stopped], [['a building'], []]);
  assert.deepEqual(await push('b', 'hang'), ['b building', 'a superseded']);
  assert.deepEqual(await put({ Paused: true }), ['b queued', 'a superseded']);
  assert.equal(stopped.length, 2);
});

test('a rollback stays until someone accepts exactly the commit that replaces it', async (t) => {
  const { cluster, named, settle, push } = await start(t);
  await push('a');
  await settle();
  await push('b');
  assert.deepEqual(await settle(), ['b released', 'a released']);
  await cluster.call(Project_Rollback, { AuthToken: named.AuthToken, JobID: 'shop' });
  await settle();
  const { Source } = await cluster.call(GitSource_Sync, { ...named, Retry: true });
  assert.match(Source.Held?.[0] ?? '', /release 3, a rollback/);
  await cluster.call(Project_Env, { AuthToken: named.AuthToken, JobID: 'shop', Items: { UNUSED: 'x' } });
  assert.equal((await settle())[0], 'b released');
  assert.equal((await push('c'))[0], 'c blocked');
  await assert.rejects(cluster.call(GitSource_Sync, { ...named, Accept: 'bbbbbbb' }), /not the newest/);
  await cluster.call(GitSource_Sync, { ...named, Accept: 'ccccccc' });
  await settle();
  assert.equal((await settle())[0], 'c released');
  assert.deepEqual((await cluster.call(GitSource_Get, named)).Source?.Held, []);
});

test('a stopped service holds a source, and so does a shutdown after its branch has changed', async (t) => {
  const { cluster, named, requests, settle, put, push } = await start(t);
  const project = { AuthToken: named.AuthToken, JobID: 'shop' };
  await push('a');
  await cluster.call(Project_Control, { ...project, Action: 'stop', Services: ['web'] });
  await settle();
  assert.equal((await push('b'))[0], 'b blocked');
  assert.deepEqual(requests.at(-1)?.losses, ['a release would start web, which someone has stopped']);
  await cluster.call(Project_Down, project);
  await put({ Branch: 'other' });
  assert.equal((await push('c'))[0], 'c blocked');
  assert.match(requests.at(-1)?.losses.join() ?? '', /was shut down/);
});

test('a commit that a stopped service has blocked continues once that is started', async (t) => {
  const { cluster, named, settle, push } = await start(t);
  const web = { AuthToken: named.AuthToken, JobID: 'shop', Services: ['web'] };
  await push('a');
  await cluster.call(Project_Control, { ...web, Action: 'stop' });
  await settle();
  assert.equal((await push('b'))[0], 'b blocked');
  await cluster.call(Project_Control, { ...web, Action: 'start' });
  await settle();
  assert.equal((await settle())[0], 'b released');
});

test('a manual release of a commit that was fetched since the applied one does not hold a source', async (t) => {
  const { cluster, named, settle, push } = await start(t);
  await push('a');
  await push('b', { State: 'queued', Reason: 'the node is down' });
  const Commit = 'b'.repeat(40);
  const byHand = { Job: mockProjectJob(Commit), Items: { web__KEY: 'a' }, Options: { Commit } };
  await cluster.call(Project_Release, { ...byHand, AuthToken: named.AuthToken });
  await settle();
  await push('c');
  assert.equal((await settle())[0], 'c released');
});

test('a manual release of an earlier commit holds a source, also after its branch has changed', async (t) => {
  const { cluster, named, head, settle, put, push } = await start(t);
  for (const digit of ['a', 'b']) {
    await push(digit);
    await settle();
  }
  const Commit = 'a'.repeat(40);
  const byHand = { Job: mockProjectJob(Commit), Items: { web__KEY: 'a' }, Options: { Commit } };
  await cluster.call(Project_Release, { ...byHand, AuthToken: named.AuthToken });
  await settle();
  head.commit = 'c'.repeat(40);
  assert.equal((await put({ Branch: 'other' }))[0], 'c blocked');
});

test('an outage stays a problem while its commit is tried again', async (t) => {
  const { cluster, named, head, settle, push } = await start(t);
  await push('a', { State: 'queued', Reason: 'the node is down' });
  head.outcome = 'hang';
  await settle();
  assert.deepEqual(await settle(), ['a building']);
  assert.match((await cluster.call(GitSource_Get, named)).Source?.Error ?? '', /the node is down/);
});

test("only a source's first release takes the project over", async (t) => {
  const { requests, push } = await start(t);
  await push('a', { State: 'failed', Reason: 'broken' });
  await push('b');
  await push('c');
  assert.deepEqual(
    requests.map(({ knownEnvNames }) => knownEnvNames === null),
    [true, true, false],
  );
});

test('a value that no running service takes has the commit released again', async (t) => {
  const { cluster, named, settle, push } = await start(t);
  await push('a');
  await cluster.call(Project_Env, {
    AuthToken: named.AuthToken,
    JobID: 'shop',
    Items: { BUILD_ARGUMENT: 'x' },
  });
  await settle();
  assert.deepEqual(await settle(), ['a released', 'a released']);
});

test('a manual release holds a source whose own commits have all failed', async (t) => {
  const { cluster, named, settle, push } = await start(t);
  await push('a', { State: 'failed', Reason: 'broken' });
  const hotfix = { Job: mockProjectJob('hotfix'), Items: { web__KEY: 'a' }, Options: {} };
  await cluster.call(Project_Release, { ...hotfix, AuthToken: named.AuthToken });
  await settle();
  assert.equal((await push('b'))[0], 'b blocked');
});

test('a commit cannot turn a source to another project', async (t) => {
  const { cluster, head, push } = await start(t);
  await push('a');
  head.project = 'renamed';
  await push('b');
  const source = cluster.state.get('gitSources', 'shop');
  assert.deepEqual([source?.Project, source?.Commits?.[0]?.State], ['shop', 'failed']);
});

test('a source that has released nothing starts over with another path', async (t) => {
  const { put, push } = await start(t);
  await push('a', { State: 'failed', Reason: 'broken' });
  assert.deepEqual(await put({ Path: 'cluster' }), ['a failed']);
});

test('pruning is refused for a Compose project, also one that no flag has named', async (t) => {
  const { cluster, head, put } = await start(t);
  head.commit = 'a'.repeat(40);
  assert.deepEqual(await put({ Prune: true }), []);
  assert.match(cluster.state.get('gitSources', 'shop')?.Error ?? '', /pruning applies only to job files/);
  assert.deepEqual(await put(), ['a released']);
  await assert.rejects(put({ Prune: true }), /pruning applies only to job files/);
});
