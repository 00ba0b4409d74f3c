// SPDX-License-Identifier: MPL-2.0
// Imports what `npm run conformance import -- --record` read from a live Nomad 1.11.3 and Consul 1.7.3.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import {
  Alloc_SignIdentities,
  type ImportReport,
  Node_Register,
  Node_UpdateStatus,
  Operator_Import,
  Status_Ping,
} from '@serai/api';
import { clientConfigs, preflightFindings } from '#migrate';
import { frameError } from '#rpc';
import { signToken } from '#secrets';
import { catalogTokenByHash, secretHash } from '#state';
import { TestCluster, VirtualClock } from '#testing';
import { readNomadVolumes } from '../../../src/migrate/nomad/client/nomad-state.ts';
import { verifyWorkload } from '../../../src/server/keyring/workload-identities.ts';
import { nodeOfIdentity } from '../../../src/server/migrate/node-identity.ts';
import { type RecordedResponse, readOldSide } from './recording.ts';

interface Recording {
  readonly nowMs: number;
  readonly n2: Readonly<Record<'secret' | 'identity' | 'taskIdentity' | 'otherIdentity', string>>;
  readonly responses: Readonly<Record<string, RecordedResponse>>;
}

const unpacked = (name: string): Buffer =>
  gunzipSync(readFileSync(join(import.meta.dirname, 'recorded', name)));
const { nowMs, n2, responses }: Recording = JSON.parse(unpacked('cluster.json.gz').toString());

/** Reads the recording. `changes` replaces the bodies of some responses. */
const replay = (
  changes: Readonly<Record<string, unknown>> = {},
  target?: Parameters<typeof readOldSide>[1],
): ReturnType<typeof readOldSide> =>
  readOldSide(async (peer, path) => {
    const key = `${peer} ${path}`;
    const response = responses[key] ?? assert.fail(`${key} was not recorded`);
    return key in changes ? { ...response, content: JSON.stringify(changes[key]) } : response;
  }, target);
const old = await replay();

async function send(to: TestCluster, lines: readonly Uint8Array[], Trial = false): Promise<ImportReport> {
  const stream = await to.rpc.stream(Operator_Import, { Region: 'global', Trial });
  await stream.send({ Error: null, Payload: Buffer.concat(lines) });
  await stream.send({ Error: { Message: 'EOF', Code: null }, Payload: null });
  for await (const frame of stream.frames()) {
    const failure = frameError(frame);
    if (failure) throw failure;
    return frame as ImportReport;
  }
  throw new Error('no response');
}

const emptyCluster = (t: TestContext): Promise<TestCluster> =>
  TestCluster.start(t, { clock: new VirtualClock(nowMs) });

async function imported(t: TestContext, lines = old.lines): Promise<TestCluster> {
  const cluster = await emptyCluster(t);
  await send(cluster, lines);
  return cluster;
}

const line = (kind: string, value: object): Uint8Array => Buffer.from(`${JSON.stringify([kind, value])}\n`);
const intentionsOf = ({ state }: TestCluster): string[] =>
  [...state.list('meshIntentions')]
    .map(
      (each) =>
        `${each.SourceNS}/${each.SourceName} ${each.Action} ${each.DestinationNS}/${each.DestinationName}`,
    )
    .sort();

test('the checks pass, and name the jobs that will behave differently', () => {
  const own = {
    region: 'global',
    acls: true,
    catalog: true,
    rpcTls: 'required',
    rpc: ['10.0.0.9:4647'],
  } as const;
  const choices = { byHand: false, hasRootKeys: false, withConsul: true };
  const findings = [...preflightFindings(old.facts, own, [], choices), ...old.consul.findings];
  assert.deepEqual(
    findings.filter(({ level }) => level === 'stop'),
    [],
  );
  const text = findings.map((each) => each.text).join('\n');
  for (const expected of [
    'Consul Connect (default/api, default/web)',
    'identities for other systems (default/app, prod/app)',
    '1 dynamic host volume',
    'at a Consul agent (exporter on n3)',
    'configuration entries (service-defaults/ldap)',
    'set catalog.acl.tokens.default',
  ])
    assert.ok(text.includes(expected), `${expected}\n${text}`);
  assert.doesNotMatch(text, /-keystore|Serai does not know/);
  assert.match(
    JSON.stringify(preflightFindings(old.facts, { ...own, catalog: false }, [], choices)),
    /"stop".+no catalog/,
  );
});

test('the client configuration allows what the jobs use, on the nodes that can run them', () => {
  const { files, findings } = clientConfigs(old.facts, { withConsul: true });
  assert.deepEqual([...files.keys()], ['n3.hcl']);
  assert.match(
    files.get('n3.hcl') ?? '',
    /plugin "docker" \{\s+config \{\s+# default.edge\s+allow_host_network = true\s+\}.+replace_consul = true/s,
  );
  assert.match(findings[0]?.text ?? '', /network_mode = "host" \(default\/edge\)/);
});

test("the client configuration keeps the Consul agent's domain, ports and recursors", async () => {
  const DebugConfig = {
    DNSDomain: 'corp.',
    DNSAltDomain: 'x"\nenabled = false',
    DNSPort: 53,
    HTTPPort: 8500,
    HTTPSPort: -1,
    DNSRecursors: ['10.0.0.2', '[fd00::1]:53'],
    DNSOnlyPassing: true,
  };
  const { facts, consul } = await replay({
    'consul /v1/agent/self': { Config: { Version: '1.7.3', Datacenter: 'dc1' }, DebugConfig },
  });
  assert.deepEqual(consul.settings, [
    'domain = "corp"',
    'recursors = ["10.0.0.2","[fd00::1]:53"]',
    'ports = { dns = 53 }',
    'dns_config { only_passing = true }',
  ]);
  assert.match(JSON.stringify(consul.findings), /settings of the Consul agent.+dns = 53/);
  const { files } = clientConfigs(facts, { withConsul: true, consulSettings: consul.settings });
  assert.match(files.get('n3.hcl') ?? '', /^catalog \{.+^ {2}domain = "corp"$.+^\}/ms);
});

test('Podman tasks get their settings under the name of the plugin that Nomad configures', () => {
  const nodes = old.facts.nodes.map((node) => ({ ...node, attributes: { 'driver.podman': '1' } }));
  const Tasks = [{ Name: 't', Driver: 'podman', Config: { image: 'busybox', network_mode: 'host' } }];
  const jobs = [{ ID: 'pod', Datacenters: ['*'], TaskGroups: [{ Name: 'g', Tasks }] }];
  const { files, findings } = clientConfigs({ ...old.facts, nodes, jobs }, { withConsul: false });
  assert.match(files.get('n1.hcl') ?? '', /plugin "nomad-driver-podman" .+ allow_host_network = true/s);
  assert.equal(findings.length, 1);
});

test('a job cannot put its own settings into the client configuration, or gain privileges where it does not run', () => {
  const task = (Driver: string, Config: object, User = '') => ({ Name: 't', Driver, Config, User });
  const Tasks = [
    task('docker', { network_mode: 'backend', sysctl: [{ 'x"]\nallow_privileged = true\n#': '1' }] }),
    task('docker', { network_mode: 'frontend', privileged: true }),
    task('exec', {}, 'www-data'),
    task('exec', {}, '*'),
  ];
  const jobs = [{ ID: 'x\nallow_privileged = true', Datacenters: ['*'], TaskGroups: [{ Name: 'g', Tasks }] }];
  const { files, findings } = clientConfigs({ ...old.facts, jobs }, { withConsul: false });
  const text = files.get('n3.hcl') ?? '';
  assert.match(text, /allow_networks = \["backend","frontend"\]/);
  assert.match(text, /"user.allowlist" = "www-data"\n/);
  assert.doesNotMatch(text, /^[^#\n]*allow_privileged/m);
  assert.match(JSON.stringify(findings), /need allow_privileged = true; add it yourself/);
});

test("jobs lose Nomad's own constraints and sidecars, and volumes keep their claims", async (t) => {
  const cluster = await imported(t);
  const { state } = cluster;
  assert.equal(state.count('allocs'), 10);
  const constraintsOf = (id: string): unknown =>
    cluster.job(id).TaskGroups?.[0]?.Constraints?.map(({ LTarget }) => LTarget);
  assert.deepEqual(constraintsOf('app'), ['${node.unique.name}']);
  assert.deepEqual(constraintsOf('api'), ['${node.unique.name}', '${attr.mesh.builtin}']);
  assert.deepEqual(
    cluster.job('api').TaskGroups?.[0]?.Tasks?.map(({ Name }) => Name),
    ['t'],
  );
  const [volume] = state.list('hostVolumes');
  assert.deepEqual(
    state.volumeClaims('default', 'db').map(({ VolumeID }) => VolumeID),
    [volume?.ID],
  );
  const [scheduler] = state.list('schedulerConfig');
  assert.deepEqual(
    [
      scheduler?.SchedulerAlgorithm,
      scheduler?.MemoryOversubscriptionEnabled,
      scheduler?.ConfineTenants,
      scheduler?.ConfineNetwork,
    ],
    ['spread', true, true, true],
  );

  const directory = mkdtempSync(join(tmpdir(), 'serai-import-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'state.db'), unpacked('state.db.gz'));
  const onClient = await readNomadVolumes(join(directory, 'state.db'));
  assert.deepEqual(
    onClient.map(({ ID, Name, HostPath }) => [ID, Name, HostPath]),
    [[volume?.ID, 'data', volume?.HostPath]],
  );
});

test('identities that Nomad signed are valid for their own purpose only', async (t) => {
  const cluster = await imported(t);
  const { context } = cluster.server;
  const nodeId = old.facts.nodes.find(({ name }) => name === 'n2')?.id ?? '';
  assert.equal(verifyWorkload(context, n2.taskIdentity).kind, 'valid');
  assert.equal(nodeOfIdentity(context, { AuthToken: n2.identity }), nodeId);
  for (const token of [n2.otherIdentity, n2.identity])
    assert.equal(verifyWorkload(context, token).kind, 'refused');
  const claims = {
    aud: ['nomadproject.io'],
    nbf: 0,
    sub: 'node:global:',
    nomad_node_id: nodeId,
    nomad_allocation_id: 'a',
  };
  const withExtraClaims = signToken(claims, context.keyring.ring.signingKey('EdDSA'));
  const unsigned = n2.identity.replace(/[^.]+$/, n2.taskIdentity.split('.')[2] ?? '');
  for (const AuthToken of [n2.taskIdentity, withExtraClaims, unsigned])
    assert.equal(nodeOfIdentity(context, { AuthToken }), undefined);
  const tomorrow = { ...context, clock: new VirtualClock(nowMs + 25 * 3_600_000) };
  assert.equal(nodeOfIdentity(tomorrow, { AuthToken: n2.identity }), undefined);
});

test('a client with a node identity registers again, and gets its secret as its credential', async (t) => {
  const cluster = await imported(t);
  const node = [...cluster.state.nodes()].find(({ Name }) => Name === 'n2') ?? assert.fail();
  const AuthToken = n2.identity;
  await cluster.call(Status_Ping, { AuthToken });
  const heartbeat = () => cluster.call(Node_UpdateStatus, { NodeID: node.ID, Status: 'ready', AuthToken });
  await assert.rejects(heartbeat(), /node not found/);
  const registration = cluster.call(Node_Register, { Node: { ...node, SecretID: n2.secret }, AuthToken });
  // A failed heartbeat makes the client find the old servers in Consul, so this response must come later.
  await cluster.advance(1_000);
  assert.equal(cluster.state.node(node.ID)?.SecretID, '');
  await cluster.advance(1_000);
  assert.equal((await registration).SignedIdentity, n2.secret);
  // The heartbeat that the response triggers may still have the identity, but later ones may not.
  await heartbeat();
  await cluster.advance(5_000);
  await assert.rejects(heartbeat(), /node not found/);
  const Identities = [
    ['app', 'other'],
    ['plain', 'default'],
  ].map(([job = '', IdentityName = '']) => ({
    AllocID: cluster.live(job)[0]?.ID ?? '',
    WorkloadIdentifier: 't',
    WorkloadType: 0,
    IdentityName,
  }));
  const { SignedIdentities, Rejections } = await cluster.call(Alloc_SignIdentities, {
    Identities,
    AuthToken,
  });
  assert.deepEqual(
    SignedIdentities?.map(({ IdentityName }) => IdentityName),
    ['other'],
  );
  assert.deepEqual(
    Rejections?.map(({ Reason }) => Reason),
    ['allocation not found'],
    'it is on another node',
  );
});

test("a Nomad client gets the identities with which it logs in to Consul for a job's services", async (t) => {
  const key = `nomad /v1/job/api?namespace=default`;
  const job = JSON.parse(responses[key]?.content ?? '');
  // As Nomad 1.11.3 stores `identity { aud = ["consul.io"] }` in a service.
  const IdentityName = 'consul-service_api-9001';
  job.TaskGroups[0].Services[0].Identity = {
    Name: IdentityName,
    ServiceName: 'api',
    Audience: ['consul.io'],
  };
  const cluster = await imported(t, (await replay({ [key]: job })).lines);
  const [alloc] = cluster.live('api');
  const node = cluster.state.node(alloc?.NodeID ?? '') ?? assert.fail();
  await cluster.call(Node_Register, { Node: { ...node, SecretID: n2.secret } });
  const Identities = [
    { AllocID: alloc?.ID ?? '', WorkloadIdentifier: 'other', WorkloadType: 1, IdentityName },
  ];
  const { SignedIdentities } = await cluster.call(Alloc_SignIdentities, { Identities, AuthToken: n2.secret });
  const claims = JSON.parse(
    Buffer.from(SignedIdentities?.[0]?.JWT.split('.')[1] ?? '', 'base64url').toString(),
  );
  assert.deepEqual([claims.nomad_service, claims.nomad_task, claims.aud], ['api', undefined, ['consul.io']]);
});

test("Consul's keys, services, intentions and tokens are imported", async (t) => {
  const cluster = await imported(t);
  const { state } = cluster;
  assert.equal(state.get('kvPairs', 'private/lock')?.LongFlags, '3304740253564472344');
  const outsideJobs = [...state.list('catalogServices')].filter(({ Own }) => !Own);
  assert.deepEqual(outsideJobs.map(({ Service }) => Service.Service).sort(), ['exporter', 'ldap']);
  assert.deepEqual(intentionsOf(cluster), ['*/* deny default/api', 'default/web allow default/api']);
  const reader = catalogTokenByHash(state, secretHash('44444444-4444-4444-8444-444444444444'));
  assert.deepEqual(
    reader?.Roles?.map(({ Name }) => Name),
    ['shopper'],
  );
  assert.doesNotMatch(JSON.stringify(reader), /44444444-4444/);
});

test("intentions keep Consul's default, and those with HTTP permissions deny", async (t) => {
  const { lines, consul } = await replay({
    'consul /v1/agent/self': {
      Config: { Version: '1.16.0', Datacenter: 'dc1' },
      DebugConfig: { ACLResolverSettings: { ACLDefaultPolicy: 'allow' } },
    },
    'consul /v1/connect/intentions': [
      { SourceName: 'web', DestinationName: 'api', Permissions: [{ Action: 'allow' }] },
    ],
  });
  assert.deepEqual(intentionsOf(await imported(t, lines)), ['*/* allow */*', 'default/web deny default/api']);
  assert.match(JSON.stringify(consul.findings), /HTTP permissions \(web => api\)/);
});

test("the checks compare Consul's ACLs with those of the catalog, not with those of the servers", async () => {
  for (const acls of [false, true]) {
    const open = await replay({}, { acls, catalogDenies: false });
    assert.match(JSON.stringify(open.consul.findings), /"stop".+anyone who reaches the catalog/);
    const closed = JSON.stringify((await replay({}, { acls, catalogDenies: true })).consul.findings);
    assert.doesNotMatch(closed, /"warn"/);
    assert.match(closed, /NXDOMAIN/);
  }
});

test('an import that would be incomplete or overwrite something is rejected entirely', async (t) => {
  await assert.rejects(
    replay({ 'consul /v1/acl/token/self': { Policies: [{ ID: 'other' }] } }),
    /global-management/,
  );
  const cluster = await emptyCluster(t);
  for (const [extra, reason] of [
    [line('consulKey', { Key: 'shop/mode', Value: 'eA==' }), /"shop\/mode" has another value/],
    [
      line('consulPolicy', { ID: 'p', Name: 'broken', Rules: 'key_prefix {' }),
      /policy "broken" cannot be imported/,
    ],
    [line('consulToken', { AccessorID: 'a', SecretID: '<hidden>' }), /without its secret/],
    [line('rootKey', { KeyID: 'k', PublicKey: { kty: 'oct', k: 'eA' } }), /signing key "k" is not usable/],
  ] as const)
    await assert.rejects(send(cluster, [...old.lines, extra]), reason);
  assert.deepEqual([cluster.state.count('jobs'), cluster.state.count('kvPairs')], [0, 0]);
});

test('the dry run reports the same results as resubmitting each job', async (t) => {
  const key = 'nomad /v1/job/plain?namespace=default';
  const job = JSON.parse(responses[key]?.content ?? '');
  job.TaskGroups[0].Tasks[0].Config.unknown = 1;
  const { Remarks } = await send(await emptyCluster(t), (await replay({ [key]: job })).lines, true);
  assert.match(Remarks?.join('\n') ?? '', /job default\/plain\b.+unknown/);
  assert.match(
    Remarks?.join('\n') ?? '',
    /job default\/api keeps running, but must be fixed.+need the built-in catalog/,
  );
  assert.deepEqual(
    Remarks?.filter((text) => !/^job default\/(plain|api|web)\b/.test(text)),
    [],
  );
});

test('an imported client may miss heartbeats for five minutes, until its agent is replaced', async (t) => {
  const cluster = await imported(t);
  const node = [...cluster.state.nodes()].find(({ Name }) => Name === 'n2') ?? assert.fail();
  const { Imported: _, ...reported } = { ...node, SecretID: n2.secret };
  const replaced = { ...reported, Attributes: { ...node.Attributes, 'serai.version': '0.6.0' } };
  const statusAfterSilence = async (Node: typeof node, silentMs: number): Promise<string | undefined> => {
    await cluster.call(Node_Register, { Node });
    await cluster.call(Node_UpdateStatus, { NodeID: Node.ID, Status: 'ready', AuthToken: Node.SecretID });
    await cluster.advance(silentMs);
    return cluster.state.node(Node.ID)?.Status;
  };
  assert.equal(await statusAfterSilence(reported, 280_000), 'ready');
  assert.equal(await statusAfterSilence(replaced, 40_000), 'down');
  // A client cannot claim the longer time for itself.
  const ID = '11111111-1111-4111-8111-111111111111';
  assert.equal(await statusAfterSilence({ ...reported, ID, Name: 'other', Imported: true }, 40_000), 'down');
});
