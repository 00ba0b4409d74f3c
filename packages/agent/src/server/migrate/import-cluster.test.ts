// SPDX-License-Identifier: MPL-2.0
// Tests that a running cluster is migrated to another one without its clients noticing.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import {
  type ImportReport,
  make,
  Node_GetClientAllocs,
  Node_Register,
  Node_UpdateStatus,
  Operator_Import,
  Variables_Read,
} from '@serai/api';
import { AppError, seededRandom } from '#base';
import { parseJob } from '#jobspec';
import { canonicalizeJob } from '#model';
import { frameError } from '#rpc';
import { mockJob, mockNode, TestCluster } from '#testing';
import { verifyWorkload } from '../keyring/workload-identities.ts';

type Line = readonly [kind: string, value: unknown];
const secret = 'b0000000-0000-4000-8000-00000000000b';

async function send(to: TestCluster, lines: readonly Line[], Trial = false): Promise<ImportReport> {
  const stream = await to.rpc.stream(Operator_Import, { Region: 'global', Trial });
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  for (let at = 0; at < text.length; at += 1000)
    await stream.send({ Error: null, Payload: Buffer.from(text.slice(at, at + 1000)) });
  await stream.send({ Error: { Message: 'EOF', Code: null }, Payload: null });
  for await (const frame of stream.frames()) {
    const failure = frameError(frame);
    if (failure) throw failure;
    return frame as ImportReport;
  }
  throw new Error('no answer');
}

/** Returns a cluster with a running job, and its objects as Nomad's API shows them. */
async function oldCluster(t: TestContext): Promise<{ old: TestCluster; lines: Line[] }> {
  const old = await TestCluster.start(t, { seed: 'old' });
  await old.addNodes(2);
  await old.run(mockJob({ ID: 'web' }));
  const state = old.state;
  const lines: Line[] = [['cluster', { Region: 'global', Index: 5_000 }]];
  for (const node of state.nodes()) lines.push(['node', { ...node, SecretID: '' }]);
  for (const job of state.jobs()) lines.push(['job', job]);
  for (const alloc of old.live('web')) {
    const { CreateIndex, Version } = alloc.Job ?? assert.fail();
    lines.push(['alloc', { ...alloc, Job: { CreateIndex, Version } }]);
  }
  lines.push(['variable', { Namespace: 'default', Path: 'db', Items: { password: 'x' }, ModifyIndex: 7 }]);
  return { old, lines };
}

test('imported allocations are unchanged, and resubmitting the same job replaces none', async (t) => {
  const { old, lines } = await oldCluster(t);
  const own = await TestCluster.start(t);
  const trial = await send(own, lines, true);
  assert.deepEqual([trial.Trial, own.state.count('allocs')], [true, 0]);
  const { Index, Counts } = await send(own, lines);
  assert.ok(Index > 5_000);
  assert.equal(Counts?.['alloc'], old.live('web').length);
  const before = own.live('web').map(({ ID, NodeID, AllocModifyIndex }) => [ID, NodeID, AllocModifyIndex]);
  assert.deepEqual(
    before,
    old.live('web').map(({ ID, NodeID, AllocModifyIndex }) => [ID, NodeID, AllocModifyIndex]),
  );
  assert.equal([...own.state.list('evals')].length, 0, 'nothing is evaluated anew');
  await own.run(mockJob({ ID: 'web' }));
  assert.equal(own.job('web').Version, 0);
  assert.deepEqual(
    own
      .live('web')
      .map(({ ID }) => ID)
      .sort(),
    before.map(([id]) => id).sort(),
  );
  const { Data } = await own.call(Variables_Read, { Path: 'db' });
  assert.deepEqual(Data?.Items, { password: 'x' });
});

test('the task names and signal constraint that Nomad adds do not make a resubmitted job differ', async (t) => {
  const web = (TaskName: string, Constraints: object[]) => {
    const job = mockJob({ ID: 'web' });
    const check = { Type: 'tcp', Interval: 10e9, Timeout: 2e9, TaskName };
    const Services = [{ Name: 'web', Provider: 'nomad', PortLabel: '80', TaskName, Checks: [check] }];
    const TaskGroups = job.TaskGroups?.map((group) => ({
      ...group,
      Constraints,
      Tasks: group.Tasks?.map((task) => ({ ...task, Name: 'app', Services })),
    }));
    return canonicalizeJob({ ...job, TaskGroups });
  };
  const signals = { LTarget: '${attr.os.signals}', Operand: 'set_contains', RTarget: 'SIGHUP,SIGUSR1' };
  const own = await TestCluster.start(t);
  await send(own, [
    ['cluster', { Region: 'global', Index: 5_000 }],
    ['job', web('app', [signals])],
  ]);
  await own.run(web('', []));
  assert.equal(own.job('web').Version, 0);
});

test('the tags of job versions are kept', async (t) => {
  const own = await TestCluster.start(t);
  const version = (Version: number, Name: string) => ({
    ...mockJob({ ID: 'web' }),
    Version,
    CreateIndex: 1,
    VersionTag: { Name, Description: '', TaggedTime: 1 },
  });
  await send(own, [
    ['cluster', { Region: 'global', Index: 5_000 }],
    ['job', version(1, 'latest')],
    ['version', version(0, 'golden')],
  ]);
  assert.equal(own.job('web').VersionTag?.Name, 'latest');
  const tags = [...own.state.list('jobVersions')].map(({ Tag }) => Tag?.Name);
  assert.deepEqual(tags.sort(), ['golden', 'latest']);
});

test('an auth method whose client secret Nomad has redacted is reported', async (t) => {
  const own = await TestCluster.start(t);
  const method = (Name: string, OIDCClientSecret: string): Line => [
    'authMethod',
    { Name, Type: 'OIDC', Config: { OIDCClientSecret } },
  ];
  const cluster: Line = ['cluster', { Region: 'global', Index: 5_000 }];
  const { Remarks } = await send(own, [cluster, method('sso', 'redacted'), method('older', 'x')], true);
  assert.equal(Remarks?.length, 1);
  assert.match(Remarks?.[0] ?? '', /client secret of auth method "sso"/);
});

test('JWT auth methods without a bound audience or issuer are reported', async (t) => {
  const own = await TestCluster.start(t);
  const methods = Object.entries({
    open: {},
    anyIssuer: { BoundAudiences: ['a'] },
    anyAudience: { BoundIssuer: ['i'] },
    bound: { BoundAudiences: ['a'], BoundIssuer: ['i'] },
    discovered: { BoundAudiences: ['a'], OIDCDiscoveryURL: 'https://idp.test' },
  }).map(([Name, Config]): Line => ['authMethod', { Name, Type: 'JWT', Config }]);
  const { Remarks } = await send(own, [['cluster', { Region: 'global', Index: 5_000 }], ...methods], true);
  assert.deepEqual(
    Remarks?.map((text) => /"(\w+)" fail .* set (.+) with/.exec(text)?.slice(1).join(': ')),
    ['open: BoundAudiences and BoundIssuer', 'anyIssuer: BoundIssuer', 'anyAudience: BoundAudiences'],
  );
});

test('policies that grant less than in Nomad 1.11 are reported', async (t) => {
  const own = await TestCluster.start(t);
  const policies = Object.entries({
    scaler: 'namespace "a" {\n policy = "scale"\n}',
    admin: '{"operator": {"policy": "write"}}',
    other: 'operator {\n policy = "read"\n}\nnode {\n policy = "write"\n}',
  }).map(([Name, Rules]): Line => ['policy', { Name, Rules }]);
  const { Remarks } = await send(own, [['cluster', { Region: 'global', Index: 5_000 }], ...policies], true);
  assert.deepEqual(
    Remarks?.map((text) => /"(\w+)" grants less/.exec(text)?.[1]),
    ['admin'],
  );
});

test("an imported node's first secret is recorded, and any other secret is then rejected", async (t) => {
  const { lines } = await oldCluster(t);
  const own = await TestCluster.start(t);
  await send(own, lines);
  const NodeID = [...own.state.nodes()][0]?.ID ?? '';
  const heartbeat = (AuthToken: string) =>
    own.call(Node_UpdateStatus, { NodeID, Status: 'ready', AuthToken });
  const list = (SecretID: string, MinQueryIndex = 0) =>
    own.call(Node_GetClientAllocs, { NodeID, SecretID, MinQueryIndex });
  await assert.rejects(heartbeat(''), /secret ID does not match/);
  await heartbeat(secret);
  const { Allocs, Index } = await list(secret, 4_990);
  const [id = ''] = Object.keys(Allocs ?? {});
  assert.equal(Allocs?.[id], own.state.alloc(id)?.AllocModifyIndex, 'the client has this one already');
  assert.ok(Index > 5_000, 'a client that waits with an index of the old cluster gets an answer');
  await assert.rejects(list('c0000000-0000-4000-8000-00000000000c'), /secret ID does not match/);
});

test('an import does not overwrite existing state, and one from another region is rejected', async (t) => {
  const { lines } = await oldCluster(t);
  const own = await TestCluster.start(t);
  await own.run(mockJob({ ID: 'web' }));
  const { index } = own.state;
  await assert.rejects(send(own, lines), /has them already: job "web" in namespace "/);
  const [, ...rest] = lines;
  await assert.rejects(send(own, [['cluster', { Region: 'eu', Index: 1 }], ...rest]), /region "eu"/);
  await assert.rejects(send(own, [['wat', {}]]), /line 1 of the import has an unknown kind of object/);
  await assert.rejects(send(own, [['node', { ID: 5 }]]), /line 1 of the import: .*ID/);
  assert.equal(own.state.index, index);
});

test('workload identities signed by a Nomad root key remain valid', async (t) => {
  const { lines } = await oldCluster(t);
  const own = await TestCluster.start(t);
  // The token is signed with this seed as Nomad 1.6 does it: no audience, and the key ID as `kid`.
  const seed = Buffer.alloc(32, 7);
  const { adoptedRootKey, signToken } = await import('#secrets');
  const [signing] = adoptedRootKey('k1', seed).signing;
  await send(own, [...lines, ['rootKey', { KeyID: 'k1', Key: seed.toString('base64') }]]);
  const [alloc] = own.live('web');
  const claims = {
    nomad_namespace: 'default',
    nomad_job_id: 'web',
    nomad_allocation_id: alloc?.ID,
    nomad_task: 'web',
    nbf: Math.floor(own.clock.nowMs() / 1000),
  };
  const token = signToken(claims, signing ?? assert.fail());
  assert.equal(verifyWorkload(own.server.context, token).kind, 'valid');
});

test('a client that ran tasks for another cluster cannot register in an empty region', async (t) => {
  const own = await TestCluster.start(t);
  const Node = mockNode({ SecretID: secret });
  const register = (AuthToken: string) =>
    own.call(Node_Register, make(Node_Register.request, { Node, AuthToken, Region: 'global' }));
  await assert.rejects(register(secret), (error: unknown) => {
    assert.match(
      AppError.from(error).message,
      /this region is empty: it keeps its tasks.*serai import nomad/,
    );
    return true;
  });
  await register('');
  await assert.rejects(
    own.call(Node_GetClientAllocs, { NodeID: Node.ID, SecretID: secret, MinQueryIndex: 9_000 }),
    /comes from another cluster/,
  );
});

test('a replaced client with allocations is rejected until its cluster is imported', async (t) => {
  const own = await TestCluster.start(t);
  const plain = mockNode({ SecretID: secret });
  const Node = { ...plain, Attributes: { ...plain.Attributes, 'serai.version': '0.6.0' } };
  const register = (node: typeof plain, AuthToken: string) =>
    own.call(Node_Register, make(Node_Register.request, { Node: node, AuthToken, Region: 'global' }));
  for (const token of [secret, ''])
    await assert.rejects(
      register({ ...Node, Imported: true }, token),
      /this region is empty: it keeps its tasks/,
    );
  await register(Node, secret);
});

test('a Nomad client with a node identity from other servers is rejected, but not denied', async (t) => {
  const own = await TestCluster.start(t);
  await own.register(mockJob());
  const Node = mockNode({ SecretID: secret });
  const parts = [{ alg: 'RS256', kid: 'other' }, { nomad_node_id: Node.ID }, 'signature'];
  const AuthToken = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  await assert.rejects(
    own.call(Node_Register, make(Node_Register.request, { Node, AuthToken, Region: 'global' })),
    {
      code: 'conflict',
      message: /has an identity from another cluster: it keeps its tasks/,
    },
  );
});

test('after importing a recorded Nomad 1.6.3 cluster, resubmitting its job files changes nothing', async (t) => {
  const path = new URL('../../../test/fixtures/nomad/cluster.ndjson', import.meta.url);
  const lines = readFileSync(path, 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  const own = await TestCluster.start(t);
  await send(own, lines);
  const live = (): string[] => ['web', 'id'].flatMap((job) => own.live(job).map(({ ID }) => ID));
  const before = live();
  assert.equal(before.length, 5);
  for (const [kind, value] of lines) {
    if (kind !== 'submission') continue;
    const { JobID, Source } = value as { readonly JobID: string; readonly Source: string };
    const { job } = parseJob({ source: Source, filename: `${JobID}.hcl` }, { random: seededRandom(1) });
    await own.run(canonicalizeJob(job, { region: 'global' }));
    assert.equal(own.job(JobID).Version, 0, JobID);
  }
  assert.deepEqual(live(), before);
});

test('a CSI volume is imported with its claims, so that no other allocation can claim it', async (t) => {
  const { old, lines } = await oldCluster(t);
  const own = await TestCluster.start(t);
  const [alloc] = old.live('web');
  const group = alloc?.Job?.TaskGroups?.[0] ?? assert.fail();
  const Volumes = {
    data: {
      Name: 'data',
      Type: 'csi',
      Source: 'data',
      AccessMode: 'single-node-writer',
      AttachmentMode: 'file-system',
    },
  };
  const withVolume = lines.map(
    ([kind, value]): Line =>
      kind === 'job' ? [kind, { ...(value as object), TaskGroups: [{ ...group, Volumes }] }] : [kind, value],
  );
  const data = {
    ID: 'data',
    Namespace: 'default',
    PluginID: 'p',
    ExternalID: 'x',
    MountOptions: { FSType: 'ext4', MountFlags: ['[REDACTED]'] },
    RequestedCapabilities: [{ AccessMode: 'single-node-writer', AttachmentMode: 'file-system' }],
  };
  await send(own, [...withVolume, ['csiVolume', data]]);
  assert.deepEqual(own.state.csiVolume('default', 'data')?.Volume.MountOptions, {
    FSType: 'ext4',
    MountFlags: null,
  });
  const claims = own.state.csiClaims('default', 'data');
  assert.deepEqual(
    claims.map(({ AllocID, State }) => [AllocID, State]).sort(),
    own
      .live('web')
      .map(({ ID }) => [ID, 'published'])
      .sort(),
  );
});

test('the check names the variables that an import would replace', async (t) => {
  const own = await TestCluster.start(t);
  const withVariable = (Path: string): Line[] => [
    ['cluster', { Region: 'global', Index: 5_000 }],
    ['variable', { Namespace: 'default', Path, Items: { password: 'x' } }],
  ];
  await send(own, withVariable('db'));
  assert.match(
    (await send(own, withVariable('db'), true)).Replaced?.join() ?? '',
    /replaces these variables .*: default\/db$/,
  );
  assert.deepEqual((await send(own, withVariable('other'), true)).Replaced ?? [], []);
});
