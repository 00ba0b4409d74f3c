// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger, systemClock } from '#base';
import { DriverRegistry } from '#drivers';
import { Supervisor } from '#supervisor';
import { preflightFindings, requireDistinctClusters, type TargetSettings } from './checks.ts';
import type { NomadInventory, NomadNode } from './inventory.ts';
import { builtInDrivers } from './job-checks.ts';

const own: TargetSettings = {
  region: 'global',
  acls: true,
  catalog: false,
  rpcTls: 'off',
  rpc: ['10.0.0.9:4647'],
};
const old: NomadInventory = {
  region: 'global',
  servers: [{ name: 's1', version: '1.6.5', status: 'alive' }],
  rpc: ['10.0.0.1:4647'],
  acls: true,
  tokenType: 'management',
  tls: false,
  nodes: [],
  jobs: [],
  running: new Map(),
  placements: new Map(),
  csiVolumes: 0,
  hostVolumes: 0,
  scheduler: {},
};

function found(
  level: 'note' | 'stop',
  change: Partial<NomadInventory>,
  to: Partial<TargetSettings> = {},
): string {
  const findings = preflightFindings({ ...old, ...change }, { ...own, ...to }, [], {
    byHand: false,
    hasRootKeys: true,
    withConsul: false,
  });
  return findings.flatMap((each) => (each.level === level ? [each.text] : [])).join('\n');
}

test('a cluster that is ready to migrate has nothing to fix', () => {
  assert.equal(found('stop', {}), '');
  assert.equal(found('note', {}), '');
});

test('the workload identity issuer is reported', () => {
  assert.match(found('note', { oidcIssuer: 'https://a.test' }), /oidc_issuer = "https:\/\/a.test"/);
  assert.equal(found('note', { oidcIssuer: 'https://a.test' }, { oidcIssuer: 'https://a.test' }), '');
});

test('jobs that use Vault need it on the new servers', () => {
  const jobs = [
    { ID: 'web', Namespace: 'default', TaskGroups: [{ Tasks: [{ Driver: 'exec', Vault: {} }] }] },
  ];
  assert.match(found('stop', { jobs }, { vault: false }), /give them the vault block/);
  assert.equal(found('stop', { jobs, heartbeatGraceMs: 86_400_000 }, { vault: true }), '');
  assert.equal(found('stop', {}, { vault: false }), '');
});

test('old servers that would revoke the tokens of running tasks block the import', () => {
  const stops = (group: object, change: Partial<NomadInventory> = {}): string =>
    found('stop', { jobs: [{ ID: 'web', Namespace: 'default', TaskGroups: [group] }], ...change });
  const vault = { Tasks: [{ Vault: {} }] };
  const connect = { Services: [{ Connect: {} }] };
  for (const group of [vault, connect]) {
    assert.match(stops(group), /would revoke .*\(default\/web\).*heartbeat_grace/);
    assert.equal(stops(group, { heartbeatGraceMs: 3_600_000 }), '');
    assert.equal(stops(group, { servers: [{ name: 's1', version: '1.10.0', status: 'alive' }] }), '');
  }
  assert.equal(stops({ Tasks: [{ Vault: {}, Identities: [{ Name: 'vault_default' }] }] }), '');
  assert.equal(stops({ Services: [{ Connect: {}, Identity: {} }] }), '');
});

test('unsupported artifact sources and template functions are reported', () => {
  const notesOn = (task: object): string =>
    found('note', {
      jobs: [{ ID: 'web', Namespace: 'default', TaskGroups: [{ Tasks: [{ Driver: 'exec', ...task }] }] }],
    });
  assert.match(notesOn({ Artifacts: [{ GetterSource: 'gcs::https://a.test/b' }] }), /cannot start again/);
  assert.match(notesOn({ Templates: [{ EmbeddedTmpl: '{{ sprig_genCA "a" 1 }}' }] }), /cannot start again/);
  assert.doesNotMatch(notesOn({ Artifacts: [{ GetterSource: 'git::https://a.test/b' }] }), /cannot start/);
});

test('clients that are moved by hand need a CA that they trust', () => {
  const reach = [{ node: { name: 'c1' } as NomadNode, problem: 'its agent is a server, too' }];
  const options = { byHand: true, hasRootKeys: true, withConsul: false };
  const findings = preflightFindings({ ...old, tls: true }, { ...own, rpcTls: 'required' }, reach, options);
  assert.ok(findings.some(({ text }) => text.includes('the CA of the old cluster')));
});

test('new servers with their own CA are reported if the old clients use TLS', () => {
  assert.match(found('note', { tls: true }, { rpcTls: 'required', ownCa: true }), /their own CA/);
  assert.equal(found('note', { tls: true }, { rpcTls: 'required', ownCa: false }), '');
  assert.equal(found('note', {}, { rpcTls: 'both', ownCa: true }), '');
});

test('clients that drain on shutdown are reported', () => {
  const reach = [true, false].map((drainsOnShutdown, index) => ({
    node: { name: `c${index}` } as NomadNode,
    problem: undefined,
    drainsOnShutdown,
  }));
  const findings = preflightFindings(old, own, reach, {
    byHand: false,
    hasRootKeys: true,
    withConsul: false,
  });
  assert.match(JSON.stringify(findings), /clients with drain_on_shutdown \(c0\)/);
});

test('incompatibilities block the migration and report a fix', () => {
  const server = (version: string): Partial<NomadInventory> => ({
    servers: [{ name: 's1', version, status: 'alive' }],
  });
  for (const version of ['1.4.0', '1.7.0', '1.10.2', '1.11.3'])
    assert.equal(found('stop', server(version)), '');
  for (const version of ['1.12.0', '2.0.0', '1.3.9', ''])
    assert.match(
      found('stop', server(version)),
      /s1 runs Nomad .*: only 1\.4 to 1\.11 can be migrated/,
      version,
    );
  assert.match(found('stop', { tokenType: 'client' }), /-token/);
  assert.match(found('stop', { region: 'eu' }), /set region = "eu"/);
  assert.match(found('stop', { tls: true }), /tls block/);
  assert.match(found('stop', {}, { acls: false }), /acl \{ enabled = true \}/);
  assert.match(found('stop', {}, { rpcTls: 'required' }), /rpc_upgrade_mode/);
});

test('jobs with enable_tag_override are reported if their services move to the catalog', () => {
  const jobs = [true, false].map((EnableTagOverride) => ({
    ID: EnableTagOverride ? 'redis' : 'web',
    TaskGroups: [{ Services: [{ Name: 'a', EnableTagOverride }] }],
  }));
  const notes = (withConsul: boolean): string =>
    preflightFindings({ ...old, jobs }, own, [], { byHand: false, hasRootKeys: true, withConsul })
      .map(({ text }) => text)
      .join('\n');
  assert.match(notes(true), /jobs with enable_tag_override \(default\/redis\)/);
  assert.doesNotMatch(notes(false), /enable_tag_override/);
});

test('jobs that use node attributes that change or disappear are reported', () => {
  const uses = (name: string): object => ({ Constraints: [{ LTarget: `\${attr.${name}}` }] });
  const withTask = (task: object): object => ({ TaskGroups: [{ Tasks: [task] }] });
  const jobs = [
    { ID: 'server', ...uses('consul.server') },
    { ID: 'dns', ...withTask({ Templates: [{ EmbeddedTmpl: '{{ env "attr.consul.dns.port" }}' }] }) },
    { ID: 'pinned', TaskGroups: [uses('unique.consul.name')] },
    { ID: 'version', ...uses('consul.version') },
    { ID: 'mesh', ...withTask({ Kind: 'connect-proxy:a', ...uses('consul.grpc') }) },
  ];
  const notes = (withConsul: boolean): string =>
    preflightFindings({ ...old, jobs }, own, [], { byHand: false, hasRootKeys: true, withConsul })
      .map(({ text }) => text)
      .join('\n');
  assert.match(notes(true), /Serai clients lack \(default\/dns, default\/server\)/);
  assert.match(notes(true), /attr\.unique\.consul\.name \(default\/pinned\)/);
  assert.match(notes(false), /Serai clients lack \(default\/dns\)/);
});

test("jobs that use Consul's DNS address or cloud attributes are reported", () => {
  const names = ['unique.consul.dns.addr', 'platform.aws.instance-type', 'unique.platform.gce.id'];
  for (const name of names)
    for (const withConsul of [true, false]) {
      const jobs = [{ ID: 'a', TaskGroups: [{ Tasks: [{ Env: { A: `\${attr.${name}}` } }] }] }];
      const options = { byHand: false, hasRootKeys: true, withConsul };
      const notes = preflightFindings({ ...old, jobs }, own, [], options).map(({ text }) => text);
      assert.match(notes.join('\n'), /Serai clients lack \(default\/a\)/, name);
    }
});

test('jobs that use unsupported features are reported', () => {
  const job = (ID: string, task: object, more: object = {}): Record<string, unknown> => ({
    ID,
    TaskGroups: [{ Tasks: [{ Driver: 'exec', ...task }], ...more }],
  });
  const jobs = [
    job('plain', {}),
    job('box', { Driver: 'lxc' }),
    job('safe', { Vault: { Policies: ['a'] } }),
    job('mesh', {}, { Services: [{ Connect: { SidecarService: {} } }] }),
    { ...job('over', { Driver: 'lxc' }), Stop: true },
  ];
  const text = found('note', { jobs, csiVolumes: 2 });
  assert.match(text, /plugin drivers \(default\/box\)/);
  assert.match(text, /Vault \(default\/safe\)/);
  assert.match(text, /Consul Connect \(default\/mesh\)/);
  assert.match(
    found('note', { jobs: [job('new', { Novelty: { On: true }, Unset: 0 })] }),
    /does not know \(TaskGroups\.Tasks\.Novelty\)/,
  );
  const linked = { ...job('linked', {}), UI: { Links: [{ Label: 'a', Url: 'https://example.com' }] } };
  assert.doesNotMatch(found('note', { jobs: [linked] }), /does not know/);
  assert.match(
    found('note', { jobs: [job('pod', { Driver: 'podman' }), job('plain', {})] }),
    /may have to restart \(default\/pod\)/,
  );
  assert.match(text, /2 CSI volumes: .*volume register/);
});

test("Serai's built-in drivers are recognized", () => {
  const parts = { clock: systemClock, log: nullLogger };
  const supervisor = new Supervisor({ cacheDir: '/nonexistent' }, parts);
  const registry = new DriverRegistry({ plugins: {} }, { ...parts, supervisor, coreMhz: 0 });
  assert.deepEqual(
    [...builtInDrivers].sort(),
    registry.names.filter((name) => !name.startsWith('mock')).sort(),
  );
});

test('the checks name Consul services and templates whose lookups change in the catalog', () => {
  const job = (Namespace: string, group: object) => ({ ID: 'j', Namespace, TaskGroups: [group] });
  const service = (namespace: string, Name: string, Provider: string) =>
    job(namespace, { Services: [{ Name, Provider }] });
  const template = (namespace: string, EmbeddedTmpl: string) =>
    job(namespace, { Tasks: [{ Driver: 'exec', Templates: [{ EmbeddedTmpl }] }] });
  const jobs = [
    ...[service('a', 'web', 'consul'), service('b', 'web', 'nomad')],
    ...[service('a', 'api', 'consul'), service('b', 'api', 'consul')],
    ...[service('a', 'own', 'nomad'), service('b', 'own', 'nomad'), service('a', 'db', 'consul')],
    ...[template('c', '{{ range nodes }}{{ end }}'), template('d', '{{ $node }}{{ .Data.nodes }}')],
  ];
  const text = preflightFindings({ ...old, jobs }, own, [], {
    byHand: false,
    hasRootKeys: true,
    withConsul: true,
  })
    .map((finding) => finding.text)
    .join('\n');
  assert.match(text, /provider "nomad" \(web\)/);
  assert.match(text, /several namespaces \(api\)/);
  assert.match(text, /keys or nodes \(c\/j\)/);
});

test('tasks that behave differently after their first restart are named', () => {
  const notes = (task: object): string =>
    found('note', { jobs: [{ ID: 'j', Namespace: 'a', TaskGroups: [{ Tasks: [task] }] }] });
  const mounting = { Driver: 'exec', VolumeMounts: [{ Volume: 'data' }] };
  assert.match(notes(mounting), /mount a volume \(a\/j\).*file permissions/);
  for (const change of [{ User: 'root' }, { Driver: 'docker' }, { VolumeMounts: [] }])
    assert.doesNotMatch(notes({ ...mounting, ...change }), /mount a volume/);
  assert.match(notes({ Driver: 'java' }), /exec or java \(a\/j\).*environment/);
  assert.match(notes({ Driver: 'docker' }), /no-new-privileges/);
  const withArg = (inner: string): string => notes({ Driver: 'exec', Config: { args: [`$\{${inner}}`] } });
  assert.match(withArg('upper(NOMAD_JOB_NAME)'), /call functions/);
  assert.doesNotMatch(withArg('NOMAD_JOB_NAME'), /call functions/);
});

test('exec tasks whose host name changes are reported', () => {
  const notes = (Mode: string, Driver: string): string =>
    found('note', {
      jobs: [{ ID: 'j', Namespace: 'a', TaskGroups: [{ Networks: [{ Mode }], Tasks: [{ Driver }] }] }],
    });
  assert.match(notes('bridge', 'exec'), /in a group network \(a\/j\).*host name/);
  assert.doesNotMatch(notes('host', 'exec') + notes('bridge', 'docker'), /host name/);
});

test('the old address must not lead to the new servers', () => {
  assert.throws(
    () => requireDistinctClusters({ rpc: ['b:1', 'a:1'] }, { rpc: ['a:1', 'b:1'] }),
    /both lead to/,
  );
  requireDistinctClusters({ rpc: ['a:1', 'b:1'] }, { rpc: ['a:1'] });
});
