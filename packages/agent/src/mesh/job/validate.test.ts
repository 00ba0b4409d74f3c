// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, Job } from '@serai/api';
import { must } from '#base';
import { tasksUpdated } from '#model';
import { upstreamEnv } from './alloc-plan.ts';
import { withMeshDefaults } from './defaults.ts';
import { checkMeshJob, meshBypasses } from './validate.ts';

function jobWith(service: object, group: object = {}, job: object = {}): Job {
  const Services = [{ Name: 'api', PortLabel: '9001', Connect: { SidecarService: {} }, ...service }];
  const TaskGroups = [
    { Name: 'g', Networks: [{ Mode: 'bridge' }], Tasks: [{ Name: 't' }], Services, ...group },
  ];
  return withMeshDefaults(decode(Job, { ID: 'shop', Name: 'shop', Namespace: 'a', TaskGroups, ...job }));
}
const proxy = (fields: object) => ({ Connect: { SidecarService: { Proxy: fields } } });
const upstream = (fields: object) =>
  proxy({ Upstreams: [{ DestinationName: 'db', LocalBindPort: 5432, ...fields }] });

test("a submitted job gets Nomad's ports, loses its Envoy task, and is unchanged by a second submission", () => {
  const Checks = [{ Name: 'up', Type: 'http', Path: '/health', Expose: true }];
  const Tasks = [{ Name: 't' }, { Name: 'connect-proxy-shop', Kind: 'connect-proxy:shop' }];
  const job = jobWith({ Name: '${NOMAD_JOB_NAME}', Checks }, { Tasks });
  const [group] = job.TaskGroups ?? [];
  assert.deepEqual(
    group?.Tasks?.map(({ Name }) => Name),
    ['t'],
  );
  const ports = group?.Networks?.[0]?.DynamicPorts?.map(({ Label, To }) => `${Label} ${To}`);
  assert.match(String(ports), /^connect-proxy-shop -1,svc_shop_ck_[0-9a-f]{6} -1$/);
  assert.deepEqual(withMeshDefaults(job), job);
  assert.deepEqual(checkMeshJob(job), { errors: [], warnings: [] });
});

test('a sidecar port that the group does not declare becomes a dynamic port, as in Nomad', () => {
  const job = jobWith({ Connect: { SidecarService: { Port: 'sc' } } });
  assert.deepEqual(
    job.TaskGroups?.[0]?.Networks?.[0]?.DynamicPorts?.map(({ Label, To }) => [Label, To]),
    [['sc', -1]],
  );
  assert.deepEqual(checkMeshJob(job), { errors: [], warnings: [] });
});

test('settings that would have no effect are rejected or cause a warning', () => {
  const cases: readonly (readonly [object, 'errors' | 'warnings', RegExp])[] = [
    [{ Connect: { SidecarService: { Port: '21000' } } }, 'warnings', /is a label, not a number/],
    [{ Connect: { Gateway: {} } }, 'errors', /gateways are not supported/],
    [proxy({ TransparentProxy: { OutboundPort: 9001 } }), 'errors', /both use port 9001/],
    [proxy({ TransparentProxy: { OutboundPort: 70_000 } }), 'errors', /outbound_port .* needs a port/],
    [proxy({ TransparentProxy: { ExcludeInboundPorts: ['http'] } }), 'errors', /"http" is not a port number/],
    [proxy({ TransparentProxy: { ExcludeUIDs: ['nobody'] } }), 'errors', /not a numeric user ID/],
    [proxy({ TransparentProxy: { UID: '101' } }), 'warnings', /uid of transparent_proxy has no effect/],
    [
      proxy({ TransparentProxy: { ExcludeOutboundPorts: [443] } }),
      'warnings',
      /exclude_outbound_ports has no effect/,
    ],
    [
      proxy({ TransparentProxy: { ExcludeOutboundCIDRs: ['10.0.0.0/8'] } }),
      'warnings',
      /exclude_outbound_cidrs has no/,
    ],
    [{ Name: 'api-${node.unique.name}' }, 'errors', /lowercase name/],
    [{ Name: 'db_ns_a' }, 'errors', /aliases of other services/],
    [{ Meta: { mesh_allow: 'web, */db' } }, 'errors', /"\*\/db" is not a mesh service/],
    [{ Meta: { 'mesh-allow': 'web' } }, 'warnings', /"mesh-allow" allows no caller; did you mean mesh_allow/],
    [{ PortLabel: 'http' }, 'errors', /"http" is not a number or a label/],
    [upstream({ LocalBindPort: 9001 }), 'errors', /both use port 9001/],
    [upstream({ DestinationPeer: 'east' }), 'errors', /destination_peer/],
    [upstream({ DestinationName: 'b/db' }), 'errors', /is not a mesh service/],
    [{ Checks: [{ Type: 'tcp', Expose: true }] }, 'errors', /only http and grpc/],
    [{ Checks: [{ Type: 'tcp' }] }, 'warnings', /can't reach a port/],
    [proxy({ Config: { envoy_prometheus_bind_addr: ':9102' } }), 'warnings', /envoy_prometheus_bind_addr/],
    [{ Connect: { SidecarService: {}, SidecarTask: {} } }, 'warnings', /sidecar_task is ignored/],
    [
      { Connect: { SidecarService: { Meta: { mesh_allow: 'web' } } } },
      'errors',
      /move it to the service's own meta/,
    ],
    [{ PortLabel: '', Connect: { SidecarService: { Tags: ['a'] } } }, 'warnings', /is not registered/],
    [{ Connect: null, Meta: { mesh_allow: 'web' } }, 'warnings', /no effect/],
  ];
  for (const [service, kind, expected] of cases)
    assert.match(checkMeshJob(jobWith(service))[kind].join('\n'), expected);
});

test("upstreams with equal names keep separate variables, and the job's namespace has the short one", () => {
  const own = { DestinationName: 'db', LocalBindPort: 1 };
  const foreign = { DestinationName: 'db', DestinationNamespace: 'team-b', LocalBindPort: 2 };
  for (const Upstreams of [
    [own, foreign],
    [foreign, own],
  ]) {
    const job = jobWith(proxy({ Upstreams }));
    const env = upstreamEnv(must(job.TaskGroups?.[0], 'group'), 'a');
    assert.deepEqual([env['NOMAD_UPSTREAM_PORT_db'], env['NOMAD_UPSTREAM_PORT_team_b_db']], ['1', '2']);
    assert.deepEqual(checkMeshJob(job).warnings, [
      'group "g": NOMAD_UPSTREAM_ADDR_db is the address of the upstream a/db; for team-b/db, use NOMAD_UPSTREAM_ADDR_team_b_db',
    ]);
  }
});

test('a transparent proxy closes dynamic ports, and needs one identity and the DNS proxy', () => {
  const Networks = [
    {
      Mode: 'bridge',
      DynamicPorts: [{ Label: 'http', To: 9001 }],
      ReservedPorts: [{ Label: 'ssh', Value: 22 }],
    },
  ];
  const closed = jobWith(proxy({ TransparentProxy: {} }), { Networks });
  assert.match(checkMeshJob(closed).warnings.join(), /closes these ports .*: "http";/);
  assert.deepEqual(meshBypasses(closed), []);
  for (const port of ['http', '9001']) {
    const open = jobWith(proxy({ TransparentProxy: { ExcludeInboundPorts: [port] } }), { Networks });
    assert.deepEqual(checkMeshJob(open), { errors: [], warnings: [] });
    assert.equal(meshBypasses(open).length, 1);
  }
  const checked = (ExcludeInboundPorts: string[]) => {
    const Checks = [{ Name: 'c', Type: 'tcp', AddressMode: 'alloc', PortLabel: '9002' }];
    return checkMeshJob(jobWith({ ...proxy({ TransparentProxy: { ExcludeInboundPorts } }), Checks }))
      .warnings;
  };
  assert.match(checked([]).join(), /closes these ports .*: "9002";/);
  assert.deepEqual(checked(['9002']), []);
  const errorsWith = (TransparentProxy: object, group: object) =>
    checkMeshJob(jobWith(proxy({ TransparentProxy }), group)).errors.join();
  const ownDns = { Networks: [{ Mode: 'bridge', DNS: { Servers: ['10.0.0.53'] } }] };
  assert.match(errorsWith({}, ownDns), /set no_dns = true/);
  assert.equal(errorsWith({ NoDNS: true }, ownDns), '');
  const Tasks = [{ Name: 't', Services: [{ Name: 'other', Connect: { Native: true } }] }];
  assert.match(errorsWith({}, { Tasks }), /only one connect block/);
});

test('changing the path of an exposed check replaces the allocation, whose proxy listeners are fixed', () => {
  const withPath = (Path: string): Job =>
    jobWith({ Checks: [{ Type: 'http', Path, PortLabel: 'health', Expose: true }] });
  assert.ok(tasksUpdated(withPath('/a'), withPath('/b'), 'g'));
  assert.ok(!tasksUpdated(withPath('/a'), withPath('/a'), 'g'));
});

test("a published port of a sidecar's application is a bypass", () => {
  const Networks = [
    {
      Mode: 'bridge',
      DynamicPorts: [
        { Label: 'http', To: 9001 },
        { Label: 'admin', To: 9002 },
      ],
    },
  ];
  assert.deepEqual(meshBypasses(jobWith({}, { Networks })), [{ service: 'api', label: 'http' }]);
  assert.deepEqual(meshBypasses(jobWith({})), []);
  assert.deepEqual(meshBypasses(jobWith({ AddressMode: 'alloc' })), [
    { service: 'api', label: '9001', byAddressMode: true },
  ]);
});

test('a published upstream listener bypasses the mesh, unless it is bound to loopback', () => {
  const Networks = [{ Mode: 'bridge', ReservedPorts: [{ Label: 'p', Value: 9300, To: 5432 }] }];
  const found = (LocalBindAddress: string) =>
    meshBypasses(jobWith(upstream({ LocalBindAddress }), { Networks }));
  assert.deepEqual(found('0.0.0.0'), [{ service: 'api', label: 'p' }]);
  assert.deepEqual(['', '127.0.0.2', '::1'].flatMap(found), []);
});

test("a path that exposes Envoy's metrics is dropped with a warning", () => {
  const Paths = [{ Path: '/metrics', LocalPathPort: 9102, ListenerPort: 'metrics' }];
  const Networks = [{ Mode: 'bridge', DynamicPorts: [{ Label: 'metrics', To: 9102 }] }];
  const { errors, warnings } = checkMeshJob(jobWith(proxy({ Expose: { Paths } }), { Networks }));
  assert.deepEqual(errors, []);
  assert.match(warnings.join(), /"\/metrics" is ignored.*no Envoy/);
});

test("an exposed check on a mapped port warns that the port becomes the proxy's", () => {
  const Checks = [{ Name: 'up', Type: 'http', Path: '/', Expose: true, PortLabel: 'admin' }];
  const warnings = (To: number) =>
    checkMeshJob(
      jobWith({ Checks }, { Networks: [{ Mode: 'bridge', DynamicPorts: [{ Label: 'admin', To }] }] }),
    ).warnings;
  assert.match(warnings(9005).join(), /listens on port 9005 and the application can't/);
  assert.deepEqual(warnings(-1), []);
});

test('meta that a dispatch can set is rejected in names, instead of being replaced with its default', () => {
  const job = (key: string) => ({ Meta: { to: 'db' }, ParameterizedJob: { MetaOptional: [key] } });
  const to = '${NOMAD_META_to}';
  for (const service of [
    { Name: to },
    upstream({ DestinationName: to }),
    upstream({ DestinationNamespace: to }),
  ]) {
    assert.match(String(checkMeshJob(jobWith(service, {}, job('to'))).errors), /a dispatch can set/);
    assert.deepEqual(checkMeshJob(jobWith(service, {}, job('other'))).errors, []);
    assert.deepEqual(checkMeshJob(jobWith(service, { Meta: { to: 'own' } }, job('to'))).errors, []);
  }
});

test('a transparent proxy warns about tasks that get no DNS proxy, unless no_dns is set', () => {
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ Networks: [{ Mode: 'bridge', ReservedPorts: [{ Label: 'dns', Value: 53 }] }] }, /"dns" uses port 53/],
    [
      { Networks: [{ Mode: 'bridge', ReservedPorts: [{ Label: 'dns', Value: 5353, To: 53 }] }] },
      /"dns" uses port 53/,
    ],
    [{ Networks: [{ Mode: 'cni/mine' }] }, /only in bridge mode/],
    [{ Tasks: [{ Name: 't', Driver: 'raw_exec' }] }, /task "t" uses raw_exec/],
  ];
  for (const [group, expected] of cases) {
    const warnings = (NoDNS: boolean) =>
      checkMeshJob(jobWith(proxy({ TransparentProxy: { NoDNS } }), group)).warnings;
    assert.match(warnings(false).join(), expected);
    assert.deepEqual(warnings(true), []);
  }
});

test('a local_bind_address that the allocation is unlikely to have causes a warning', () => {
  const warnings = (LocalBindAddress: string) =>
    checkMeshJob(jobWith(upstream({ LocalBindAddress }))).warnings;
  for (const address of ['192.0.2.1', '2001:db8::1'])
    assert.match(warnings(address).join(), /fails to start unless/);
  assert.deepEqual(['', '127.0.0.2', '::1', '0.0.0.0', '::'].flatMap(warnings), []);
});

test('two upstreams with one destination cause one warning, which names the port in the variables', () => {
  const Upstreams = [1, 2].map((LocalBindPort) => ({ DestinationName: 'my-db', LocalBindPort }));
  const job = jobWith(proxy({ Upstreams }));
  assert.equal(upstreamEnv(must(job.TaskGroups?.[0], 'group'), 'a')['NOMAD_UPSTREAM_PORT_my_db'], '2');
  assert.deepEqual(checkMeshJob(job).warnings, [
    'group "g" has several upstreams for a/my-db; NOMAD_UPSTREAM_ADDR_my_db is the address of the last one, on port 2',
  ]);
});

test('limit: a group has at most 128 listeners, counting its sidecars and their upstreams', () => {
  const errors = (count: number): string => {
    const Upstreams = Array.from({ length: count }, (_, i) => ({
      DestinationName: `db-${i}`,
      LocalBindPort: 10_000 + i,
    }));
    return checkMeshJob(jobWith(proxy({ Upstreams }))).errors.join();
  };
  assert.equal(errors(127), '');
  assert.match(errors(128), /has 129 mesh services, upstreams and exposed paths/);
});

test('limit: a service has at most 100 allowed callers', () => {
  const errors = (count: number): string => {
    const callers = Array.from({ length: count }, (_, i) => `web-${i}`).join();
    return checkMeshJob(jobWith({ Meta: { mesh_allow: callers } })).errors.join();
  };
  assert.equal(errors(100), '');
  assert.match(errors(101), /more than 100 callers/);
});
