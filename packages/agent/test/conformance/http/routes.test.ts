// SPDX-License-Identifier: MPL-2.0
// Tests the invariants of every declared route, over a socket and with fake backends.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Agent_Monitor,
  Agent_MonitorExport,
  ApiClient,
  allRoutes,
  Backup_Download,
  Event_Stream,
  FileSystem_Logs,
  FileSystem_Stream,
  GitSource,
  GitSource_Get,
  GitSource_Sync,
  type HttpMethod,
  Image_Upload,
  Ingress_GetAuthority,
  Keyring_GetConfig,
  KVS_Apply,
  make,
  NodePool,
  NodePool_GetNodePool,
  Notify_Get,
  NotifyTarget,
  Operator_Import,
  Operator_ServerHealth,
  Operator_SnapshotRestore,
  Operator_SnapshotSave,
  type Route,
  zero,
} from '@serai/api';
import { AppError, nullMetrics } from '#base';
import { type TestHttp, testHttp } from '#testing';
import { NodeTransport } from '../../../src/cli/connection/node-transport.ts';

const allMethods: readonly HttpMethod[] = ['GET', 'PUT', 'POST', 'DELETE'];

/** A request that the route accepts. */
const valid: Readonly<Record<string, { readonly query?: string; readonly body?: object }>> = {
  'jobs.register': { body: { Job: { ID: 'x1' } } },
  'project.release': { body: { Job: { ID: 'x1' } } },
  'project.rollback': { body: {} },
  'project.remove-containers': { body: {} },
  'project.env': { body: {} },
  'project.scale': { body: {} },
  'project.control': { body: {} },
  'project.mark-images': { body: {} },
  'project.run': { body: {} },
  'project.down': { body: {} },
  'jobs.update': { body: { Job: { ID: 'x1' } } },
  'jobs.plan': { body: { Job: { ID: 'x1' } } },
  'jobs.validate': { body: { Job: { ID: 'x1' } } },
  'jobs.parse': { body: { JobHCL: 'job "x1" {}' } },
  'jobs.convert-compose': { body: { Compose: 'services: {}' } },
  'jobs.revert': { body: { JobID: 'x1', JobVersion: 1 } },
  'jobs.dispatch': { body: {} },
  'jobs.stable': { body: { JobID: 'x1', JobVersion: 1 } },
  'node-pools.create': { body: { Name: 'x1' } },
  'node-pools.put': { body: { Name: 'x1' } },
  'namespaces.create': { body: { Name: 'x1' } },
  'namespaces.put': { body: { Name: 'x1' } },
  'quotas.create': { body: { Name: 'x1' } },
  'volumes.create-host': { body: { Volume: { Name: 'x1' } } },
  'volumes.register-host': { body: { Volume: { Name: 'x1' } } },
  'csi.register-all': { body: { Volumes: [{ ID: 'x1' }] } },
  'csi.register': { body: { Volumes: [{ ID: 'x1' }] } },
  'csi.create': { body: { Volumes: [{ ID: 'x1' }] } },
  'csi.detach': { query: 'node=n1' },
  'csi.external': { query: 'plugin_id=x1' },
  'csi.snapshots': { query: 'plugin_id=x1' },
  'csi.create-snapshot': { body: { Snapshots: [{ Name: 'x1' }] } },
  'csi.delete-snapshot': { query: 'plugin_id=x1&snapshot_id=x1' },
  'sentinel.test': { body: { Name: 'x1', Policy: 'main = true', JobID: 'x1' } },
  'kv.put': { body: { Value: 'eA==' } },
  'sentinel.put': { body: { Name: 'x1', EnforcementLevel: 'advisory', Policy: 'main = true' } },
  'ingress.configure': { body: { ACMEEmail: 'ops@example.com' } },
  'ingress.put-certificate': { body: { CertificatePEM: 'x', KeyPEM: 'x' } },
  'apply.run': { body: { Source: 'x1' } },
  'git-source.put': { body: { URL: 'https://example.com/x.git' } },
  'git-source.set-webhook': { body: { Enabled: true } },
  'backup.setup': { body: { KeepLast: 3 } },
  'backup.run': { body: { VolumeIDs: [] } },
  'backup.verify': { body: { VolumeIDs: [] } },
  'backup.rehearse': { body: { VolumeIDs: [] } },
  'backup.restore': { body: { VolumeID: 'x1' } },
  'backup.seed': { body: { JobID: 'x1', FromJobID: 'x2' } },
  'backup.clone': { body: { VolumeID: 'x1' } },
  'backup.dismiss': { body: { VolumeID: 'x1' } },
  'backup.download': { body: { Path: 'x1' } },
  'backup.drain': { body: { NodeID: 'x1' } },
  'backup.resume': { body: { URL: '/x1' } },
  'backup.move': { body: { VolumeID: 'x1' } },
  'images.check': { body: { Digests: [] } },
  'images.commit': { body: { ID: 'x1' } },
  'notify.put': { body: { URL: 'https://example.com/x' } },
  'mesh.explain': { query: 'source=web&destination=api' },
  'mesh.put-intention': { body: { SourceName: 'web', DestinationName: 'api', Action: 'allow' } },
  'mesh.delete-intention': { query: 'source=web&destination=api' },
  'network.configure': { body: { RotateKeys: true } },
  'network.open-ports': { body: { Labels: ['http'], Open: true } },
  'network.limit-api': { body: { AllowFrom: [] } },
  'machine.set-contacts': { body: { Contacts: [] } },
  'network.explain': { query: 'target=db' },
  'client.alloc-container': { query: 'task=web&attach=true' },
  'client.alloc-port-forward': { query: 'task=web&port=80' },
  'mesh.update-ca': { body: { Rotate: true } },
  'quotas.put': { body: { Name: 'x1' } },
  'jobs.action': { query: 'action=a' },
  'jobs.submission': { query: 'version=1' },
  'evaluations.delete': { body: { EvalIDs: ['e1'] } },
  'deployments.pause': { body: { DeploymentID: 'x1' } },
  'deployments.unblock': { body: { DeploymentID: 'x1' } },
  'deployments.promote': { body: { DeploymentID: 'x1' } },
  'deployments.set-health': { body: { DeploymentID: 'x1' } },
  'nodes.drain': { body: { DrainSpec: null } },
  'nodes.eligibility': { body: { Eligibility: 'eligible' } },
  'nodes.remove-machine': { body: { Machine: 'x1' } },
  'machine.reboot': { body: { All: true } },
  'nodes.introduce': { body: {} },
  'client.apply-meta': { body: { Meta: { a: 'b' } } },
  'client.alloc-signal': { body: { Signal: 'SIGHUP' } },
  'agent.monitor-export': { query: 'on_disk=true&node_id=there' },
  'fs.stat': { query: 'path=x' },
  'fs.cat': { query: 'path=x' },
  'fs.readat': { query: 'path=x' },
  'fs.stream': { query: 'path=x' },
  'fs.logs': { query: 'task=t&type=stdout' },
  'agent.set-servers': { query: 'address=a' },
  'operator.set-scheduler-configuration': { body: {} },
  'operator.set-autopilot-configuration': { body: {} },
  'operator.raft-remove-peer': { query: 'id=x1' },
  'operator.transfer-leadership': { query: 'address=x1' },
  'agent.set-schedulers-config': { body: { num_schedulers: 2, enabled_schedulers: ['service'] } },
  'agent.join': { query: 'address=a' },
  'agent.force-leave': { query: 'node=x1' },
  'agent.keyring-install': { body: { Key: 'x1' } },
  'agent.keyring-use': { body: { Key: 'x1' } },
  'agent.keyring-remove': { body: { Key: 'x1' } },
  'search.prefix': { body: { Prefix: 'x', Context: 'all' } },
  'search.fuzzy': { body: { Text: 'x1', Context: 'all' } },
  'pki.rotate': { body: {} },
  'pki.revoke-stolen': { body: { Machine: 'x1' } },
  'overview.change-impact': { body: { Kind: 'policy', Name: 'x1' } },
  'pki.revoke': { body: { NodeID: 'x1' } },
  'pki.cli': { body: { Label: 'x1' } },
  'pki.create-join-token': { body: { Role: 'client' } },
  'acl-policies.put': { body: { Name: 'x1' } },
  'acl-tokens.create': { body: { Type: 'management' } },
  'acl-tokens.put': { body: { AccessorID: 'x1' } },
  'acl-tokens.finish-rotation': { body: { SecretID: 'secret' } },
  'acl.check': { body: { Rules: 'node { policy = "read" }' } },
  'acl.may': { body: { Actions: ['read-job'] } },
  'acl-sessions.create': { body: { SecretID: 'secret' } },
  'acl-tokens.exchange': { body: { OneTimeSecretID: 'x1' } },
  'acl-roles.create': { body: { Name: 'x1' } },
  'acl-roles.put': { body: { ID: 'x1' } },
  'acl-auth-methods.create': { body: { Name: 'x1' } },
  'acl-auth-methods.put': { body: { Name: 'x1' } },
  'acl-binding-rules.create': { body: { AuthMethod: 'x1' } },
  'acl-binding-rules.put': { body: { ID: 'x1' } },
  'login.jwt': { body: { LoginToken: 'x' } },
  'login.oidc-auth-url': { body: { RedirectURI: 'x' } },
  'login.oidc-complete-auth': { body: { Code: 'x' } },
  'variables.put': { body: { Items: { a: 'b' } } },
  'scaling.scale-job': { body: { Count: 1, Target: { Group: 'g' } } },
};

/** Routes that the agent handles itself. */
const local = new Set([
  'agent.self',
  'agent.health',
  'agent.metrics',
  'agent.servers',
  'agent.set-servers',
  'agent.profile',
  'agent.host',
  'agent.schedulers',
  'agent.schedulers-config',
  'agent.set-schedulers-config',
  'agent.reload',
  'agent.tls',
  'agent.tls-status',
  'agent.join',
  'agent.force-leave',
  'agent.keyring-list',
  'agent.keyring-install',
  'agent.keyring-use',
  'agent.keyring-remove',
]);

/** Routes that default to this agent's node when no node is specified. */
const ofNode = new Set([
  'client.stats',
  'client.gc',
  'client.read-meta',
  'client.apply-meta',
  'client.identity',
  'client.renew-identity',
]);

function lineOf(route: Route, method: string): string {
  const query = valid[route.name]?.query;
  return `${method} ${route.path.replace(/:\w+/g, 'x1')}${query ? `?${query}` : ''}`;
}

function bodyOf(route: Route): { readonly body?: string } {
  const body = valid[route.name]?.body;
  return body ? { body: JSON.stringify(body) } : route.request.kind === 'stream' ? { body: 'archive' } : {};
}

function prepare({ rpc, agent }: TestHttp): void {
  agent.node = 'n1';
  agent.debug = true;
  agent.knownServers = ['a:4647'];
  const one = async function* (): AsyncGenerator<unknown> {
    yield { Error: null, Payload: Buffer.from('{}') };
  };
  rpc.on(NodePool_GetNodePool, () => ({
    ...zero(NodePool_GetNodePool.reply),
    NodePool: make(NodePool, { Name: 'x1' }),
  }));
  rpc.on(Ingress_GetAuthority, () => ({ ...zero(Ingress_GetAuthority.reply), CertificatePEM: 'x' }));
  rpc.on(GitSource_Get, () => ({ ...zero(GitSource_Get.reply), Source: make(GitSource, { Name: 'x1' }) }));
  rpc.on(GitSource_Sync, () => ({ Index: 1, Source: make(GitSource, { Name: 'x1' }) }));
  rpc.on(Notify_Get, () => ({ ...zero(Notify_Get.reply), Target: make(NotifyTarget, { Name: 'x1' }) }));
  rpc.on(KVS_Apply, () => ({ ...zero(KVS_Apply.reply), Done: true }));
  rpc.on(Keyring_GetConfig, () => ({ ...zero(Keyring_GetConfig.reply), Issuer: 'https://x1' }));
  rpc.on(Operator_ServerHealth, () => ({ ...zero(Operator_ServerHealth.reply), Healthy: true }));
  rpc.onStream(FileSystem_Logs, one).onStream(FileSystem_Stream, one).onStream(Agent_Monitor, one);
  rpc.onStream(Agent_MonitorExport, one).onStream(Backup_Download, one);
  rpc.onStream(Event_Stream, async function* () {
    yield { Error: null, Event: { Data: Buffer.from('{}') } };
  });
  rpc.onStream(Operator_SnapshotSave, async function* () {
    yield { SnapshotChecksum: 'sha-256=x', ...(zero(Operator_SnapshotSave.receive) as object) };
    yield Buffer.from('archive');
  });
  rpc.onStream(Image_Upload, async function* () {
    yield zero(Image_Upload.receive);
  });
  rpc.onStream(Operator_Import, async function* () {
    yield zero(Operator_Import.receive);
  });
  rpc.onStream(Operator_SnapshotRestore, async function* () {
    yield zero(Operator_SnapshotRestore.receive);
  });
}

const missingObject =
  /^(job|project|alloc|eval|deployment|node|Namespace|job source|job versions|node pool|policy|Sentinel policy|posture report|(attention|impact|audit) report|node map|job overview|quota|key|variable|volume|(backup )?operation|plugin|ACL (policy|token|role|refusal|auth-method|binding rule)).* not found$/;

test('every route serves each of its methods and reaches its handler', async (t) => {
  const http = await testHttp(t);
  prepare(http);
  for (const route of allRoutes) {
    for (const method of route.methods) {
      http.rpc.calls.length = 0;
      const line = lineOf(route, method);
      const answer = await http.ask(line, bodyOf(route));
      if (route.response.kind === 'websocket') {
        assert.equal(answer.status, 400, line);
        continue;
      }
      if (answer.status === 404) assert.match(answer.text, missingObject, line);
      else
        assert.equal(
          answer.status,
          method === 'DELETE' && route.name === 'variables.delete' ? 204 : 200,
          `${line}: ${answer.text}`,
        );
      if (local.has(route.name) || route.security.here === 'parse-job' || route.name === 'agent.monitor')
        continue;
      const [call] = http.rpc.calls;
      assert.ok(call, `${line} called nobody`);
      assert.equal(call.args['Region'], 'global', line);
      assert.ok(call.signal, `${line} cannot be given up`);
    }
  }
});

test('a key write or deletion that fails its check-and-set is a conflict, not a success', async (t) => {
  const { ask, rpc } = await testHttp(t);
  rpc.on(KVS_Apply, () => ({ ...zero(KVS_Apply.reply), Done: false }));
  assert.equal((await ask('PUT /v1/operator/catalog/key/a', { body: '{"Value":"eA=="}' })).status, 409);
  assert.equal((await ask('DELETE /v1/operator/catalog/key/a?cas=7')).status, 409);
});

test('every other method is rejected', async (t) => {
  const { ask } = await testHttp(t);
  const methodsOf = new Map<string, Set<string>>();
  for (const { path, methods } of allRoutes)
    methodsOf.set(path, new Set([...(methodsOf.get(path) ?? []), ...methods]));
  for (const route of allRoutes) {
    for (const method of allMethods) {
      if (methodsOf.get(route.path)?.has(method)) continue;
      const answer = await ask(lineOf(route, method));
      assert.deepEqual([answer.status, answer.text], [405, 'Invalid method'], lineOf(route, method));
    }
  }
});

test('region, namespace and token are passed to every RPC call', async (t) => {
  const http = await testHttp(t);
  prepare(http);
  for (const route of allRoutes) {
    if (local.has(route.name) || route.security.here === 'parse-job' || route.name === 'agent.monitor')
      continue;
    http.rpc.calls.length = 0;
    const line = lineOf(route, route.methods[0] ?? 'GET');
    const joined = `${line}${line.includes('?') ? '&' : '?'}region=eu&namespace=prod`;
    await http.ask(joined, { ...bodyOf(route), headers: { 'X-Nomad-Token': 'secret' } });
    for (const { args } of http.rpc.calls)
      assert.deepEqual(
        [args['Region'], args['Namespace'], args['AuthToken']],
        // Services that are registered outside jobs have no namespace.
        ['eu', route.name.startsWith('catalog.') ? '' : 'prod', 'secret'],
        line,
      );
  }
});

test('every route returns the error of its RPC call', async (t) => {
  const http = await testHttp(t);
  const failing = {
    call: () => Promise.reject(new AppError('unavailable', 'No cluster leader')),
    stream: () => Promise.reject(new AppError('unavailable', 'No cluster leader')),
  };
  const { ask } = await testHttp(t, { dependencies: { rpc: failing, metrics: nullMetrics } });
  http.agent.node = 'n1';
  for (const route of allRoutes) {
    // WebSocket errors arrive as close codes; see test/integration/http/exec.test.ts.
    if (route.response.kind === 'websocket') continue;
    if (local.has(route.name) || route.security.here === 'parse-job' || route.name === 'agent.monitor')
      continue;
    const line = lineOf(route, route.methods[0] ?? 'GET');
    const named = ofNode.has(route.name) ? `${line}?node_id=n1` : line;
    const answer = await ask(named, bodyOf(route));
    assert.deepEqual([answer.status, answer.text], [500, 'No cluster leader'], line);
    assert.equal(answer.headers['content-type'], 'text/plain; charset=utf-8');
  }
});

test('every route returns only 403 to a caller that fails authentication', async (t) => {
  const { ask, rpc } = await testHttp(t, {
    dependencies: {
      authenticator: {
        authenticate: () => {
          throw new AppError('denied', 'Permission denied');
        },
      },
    },
  });
  for (const route of allRoutes)
    for (const method of route.methods) {
      const answer = await ask(lineOf(route, method), bodyOf(route));
      assert.deepEqual([answer.status, answer.text], [403, 'Permission denied'], lineOf(route, method));
    }
  assert.deepEqual(rpc.calls, []);
});

test('blocking routes accept index and wait, and other routes ignore them', async (t) => {
  const http = await testHttp(t);
  prepare(http);
  for (const route of allRoutes.filter((known) => known.blocking)) {
    const line = lineOf(route, 'GET');
    await http.ask(`${line}${line.includes('?') ? '&' : '?'}index=42&wait=100ms`);
    const args = http.rpc.calls.at(-1)?.args;
    assert.deepEqual([args?.['MinQueryIndex'], args?.['MaxQueryTime']], [42, 100e6], line);
  }
});

test('a route with a body rejects an empty, non-JSON or oversized body', async (t) => {
  const { ask, rpc } = await testHttp(t);
  for (const route of allRoutes) {
    if (route.request.kind !== 'json') continue;
    for (const method of route.methods) {
      const line = lineOf(route, method);
      const empty = await ask(line);
      if (route.request.optional) assert.notEqual(empty.text, 'Request body is empty', line);
      else assert.deepEqual([empty.status, empty.text], [400, 'Request body is empty'], line);
      for (const body of ['{', '[]', '7', '"x"', '\u0000'])
        assert.match((await ask(line, { body })).text, /^failed to decode request body: /, `${line} ${body}`);
      const large = await ask(line, { body: ' '.repeat(route.security.bodyLimitBytes + 1) });
      assert.equal(large.status, 413, line);
    }
  }
  // Only requests that omitted an optional body caused an RPC.
  assert.ok(
    rpc.calls.length <= allRoutes.filter((r) => r.request.kind === 'json' && r.request.optional).length * 3,
  );
});

test('the API client decodes the response of every JSON route', async (t) => {
  const http = await testHttp(t);
  prepare(http);
  const transport = new NodeTransport({ address: `http://127.0.0.1:${http.port}` });
  t.after(() => transport.close());
  const client = new ApiClient({}, { transport: transport.send });
  for (const route of allRoutes) {
    if (route.response.kind !== 'json') continue;
    const { query, body } = valid[route.name] ?? {};
    const names = [...route.path.matchAll(/:(\w+)/g)].map(([, name]) => name ?? '');
    const params = Object.fromEntries(names.map((name) => [name, 'x1']));
    const input = { params, query: Object.fromEntries(new URLSearchParams(query)), body };
    try {
      await client.request(route, input as never);
    } catch (error) {
      assert.match(String(error), /Unexpected response code: 404 \(.* not found\)/, route.name);
    }
  }
});
