// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Apply_Run, ApplyObject, ApplyRequest, GitSource_Put, GitSourceSpec, make } from '@serai/api';
import { TestCluster } from '#testing';

// maxApplyObjects
test('a source with more than 2,000 objects is rejected before any of them is examined', async (t) => {
  const cluster = await TestCluster.start(t);
  const apply = (length: number) => {
    const Objects = Array.from({ length }, () => make(ApplyObject, { Kind: 'other', Path: 'a', Spec: {} }));
    const Apply = make(ApplyRequest, { Source: 'test', Objects });
    return cluster.call(Apply_Run, { Apply, Namespace: 'default' });
  };
  await assert.rejects(apply(2_000), /unknown kind "other"/);
  await assert.rejects(apply(2_001), /at most 2000 objects/);
});

// maxGitSources
test('a region has at most 64 Git sources, which can still be updated', async (t) => {
  const cluster = await TestCluster.start(t, {
    dependencies: { readGitSource: () => assert.fail('a paused source is not fetched') },
  });
  await cluster.server.context.keyring.settled();
  const put = (Name: string) => {
    const ModifyIndex = cluster.state.get('gitSources', Name)?.ModifyIndex ?? 0;
    const Source = make(GitSourceSpec, { URL: 'https://git.invalid/site', Paused: true, ModifyIndex });
    return cluster.call(GitSource_Put, { Name, Source });
  };
  for (let i = 0; i < 64; i++) await put(`s${i}`);
  await assert.rejects(put('more'), /at most 64 Git sources/);
  await put('s0');
});
