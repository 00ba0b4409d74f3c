// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { Agent_Host, Agent_Monitor, Agent_MonitorExport, Agent_Profile, HostData, make } from '@serai/api';
import { type AgentDiagnostics, payloads } from '#rpc';
import { aclCluster, FakeRpc, mockNode, TestCluster } from '#testing';

const diagnostics: AgentDiagnostics = {
  debug: true,
  monitor: async function* ({ level, json }) {
    yield `a line at ${level}, json ${json}\n`;
  },
  exportLog: async function* (source) {
    yield JSON.stringify(source);
  },
  profile: async (kind, seconds) => ({ contentType: 'text/plain', text: `${kind} for ${seconds} s` }),
  host: async () => make(HostData, { OS: 'here' }),
};

async function setUp(t: TestContext, shown = diagnostics) {
  const { server } = await TestCluster.start(t, { dependencies: { diagnostics: shown } });
  const rpc = server.localCaller();
  t.after(() => rpc.stop());
  return { server, rpc };
}

const textOf = (payload: string | null): string => Buffer.from(payload ?? '', 'base64').toString();

test('a server handles requests that address it by name, by ID or as the leader', async (t) => {
  const { server, rpc } = await setUp(t);
  const { name, region, serverId } = server.context.options;
  for (const ServerID of ['', 'leader', name, `${name}.${region}`, serverId]) {
    const profile = await rpc.call(
      Agent_Profile,
      make(Agent_Profile.request, {
        Region: region,
        ServerID,
        ReqType: 'lookup',
        Profile: 'heap',
        Seconds: 3,
      }),
    );
    assert.deepEqual([profile.AgentID, textOf(profile.Payload)], [serverId, 'heap for 3 s']);
    const host = await rpc.call(Agent_Host, make(Agent_Host.request, { Region: region, ServerID }));
    assert.equal(host.HostData?.OS, 'here');
  }
});

test('an unknown server or node is named in the error', async (t) => {
  const { server, rpc } = await setUp(t);
  const Region = server.context.options.region;
  const ask = (args: { NodeID?: string; ServerID?: string }) =>
    rpc.call(Agent_Host, make(Agent_Host.request, { Region, ...args }));
  await assert.rejects(ask({ ServerID: 'nobody' }), { message: 'unknown Nomad server nobody', status: 500 });
  await assert.rejects(ask({ NodeID: 'nobody' }), { message: 'Unknown node "nobody"', status: 404 });
  await assert.rejects(ask({ NodeID: 'a', ServerID: 'b' }), {
    message: 'Cannot target node and server simultaneously',
    status: 400,
  });
});

test('without enable_debug, profiles and host data are denied, but the log is available', async (t) => {
  const { server, rpc } = await setUp(t, { ...diagnostics, debug: false });
  const Region = server.context.options.region;
  const denied = { message: 'Permission denied', status: 403 };
  await assert.rejects(rpc.call(Agent_Host, make(Agent_Host.request, { Region })), denied);
  const args = make(Agent_Profile.request, { Region, ReqType: 'cmdline' });
  await assert.rejects(rpc.call(Agent_Profile, args), denied);
  const stream = await rpc.stream(Agent_Monitor, {
    ...make(Agent_Monitor.request, { Region, PlainText: true, LogLevel: 'warn', LogJSON: true }),
  });
  const seen: string[] = [];
  for await (const piece of payloads(stream)) seen.push(Buffer.from(piece).toString());
  assert.deepEqual(seen, ['a line at warn, json true\n']);
});

test("a request for a node is forwarded over that node's connection", async (t) => {
  const { server, rpc } = await setUp(t);
  const Region = server.context.options.region;
  const node = mockNode();
  await server.context.writes.write('test', (tx) => tx.put('nodes', node));
  const client = new FakeRpc();
  client.on(Agent_Host, ({ NodeID }) => ({ AgentID: NodeID, HostData: make(HostData, { OS: 'there' }) }));
  client.onStream(Agent_Monitor, async function* () {
    yield { Error: null, Payload: Buffer.from('from there') };
  });
  const args = make(Agent_Host.request, { Region, NodeID: node.ID });
  await assert.rejects(rpc.call(Agent_Host, args), { message: 'No path to node', status: 404 });
  t.after(server.context.nodes.bind(node.ID, client));
  const host = await rpc.call(Agent_Host, args);
  assert.deepEqual([host.AgentID, host.HostData?.OS], [node.ID, 'there']);
  const stream = await rpc.stream(Agent_Monitor, {
    ...make(Agent_Monitor.request, { Region, NodeID: node.ID, PlainText: true }),
  });
  const seen: string[] = [];
  for await (const piece of payloads(stream)) seen.push(Buffer.from(piece).toString());
  assert.deepEqual(seen, ['from there']);
});

test('an unknown profile type or log level is rejected', async (t) => {
  const { server, rpc } = await setUp(t);
  const Region = server.context.options.region;
  await assert.rejects(
    rpc.call(Agent_Profile, make(Agent_Profile.request, { Region, ReqType: 'everything' })),
    { status: 404, message: 'Unknown profile request type: everything' },
  );
  const stream = await rpc.stream(Agent_Monitor, {
    ...make(Agent_Monitor.request, { Region, LogLevel: 'loud' }),
  });
  await assert.rejects(
    async () => {
      for await (const _ of payloads(stream)) assert.fail('no log');
    },
    { message: 'Unknown log level: loud', status: 400 },
  );
});

test("an export reads the log file or the agent's own service, and no other unit", async (t) => {
  const { rpc } = await setUp(t);
  const read = async (args: object): Promise<unknown> => {
    const request = make(Agent_MonitorExport.request, { Region: 'global', PlainText: true, ...args });
    return JSON.parse(await text(payloads(await rpc.stream(Agent_MonitorExport, request))));
  };
  assert.deepEqual(await read({ OnDisk: true }), { kind: 'file' });
  assert.deepEqual(await read({ ServiceName: 'serai' }), {
    kind: 'journal',
    unit: 'serai.service',
    sinceSeconds: 259_200,
    follow: false,
  });
  const names = ['', 'ssh', 'serai*', '-serai', '/serai', 'serai ssh', 'serai.slice', 'postgresql@nomad'];
  for (const args of [
    ...names.map((ServiceName) => ({ ServiceName })),
    { OnDisk: true, ServiceName: 'serai' },
    { OnDisk: true, Follow: true },
    { ServiceName: 'serai', LogsSince: 'yesterday' },
  ])
    await assert.rejects(read(args), { status: 400 }, JSON.stringify(args));
});

test("exporting a node's log requires agent:read", async (t) => {
  const { cluster, ask, value, token, root } = await aclCluster(t);
  const node = mockNode();
  await cluster.server.context.writes.write('test', (tx) => tx.put('nodes', node));
  const client = new FakeRpc().onStream(Agent_MonitorExport, async function* () {
    yield { Error: null, Payload: Buffer.from('stored') };
  });
  t.after(cluster.server.context.nodes.bind(node.ID, client));
  for (const [Name, expected] of Object.entries({ node: 'Permission denied', agent: 'stored' })) {
    await value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules: `${Name} { policy = "read" }` });
    const { SecretID } = await token(Name);
    assert.equal(
      (await ask(SecretID, `GET /v1/agent/monitor/export?on_disk=true&node_id=${node.ID}`)).text,
      expected,
    );
  }
});
