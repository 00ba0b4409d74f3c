// SPDX-License-Identifier: MPL-2.0
// The commands that change the ingress's settings, against a server with a fake node.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkResource, Port, ServiceRegistration_Upsert } from '@serai/api';
import { must, systemClock } from '#base';
import {
  FakeTerminal,
  mockJob,
  mockRegistration,
  mockService,
  mockTaskGroup,
  TestCluster,
  testHttp,
} from '#testing';
import { dispatch } from '../../../src/cli/run.ts';

test('a change of the settings succeeds, and names the routes that it takes offline', async (t) => {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  await cluster.addNode();
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const warningOf = async (line: string): Promise<string> => {
    const ui = new FakeTerminal();
    const code = await dispatch(['ingress', ...line.split(' ')], {
      ui,
      cwd: '/',
      signal: t.signal,
      stdinIsPiped: false,
      env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
      clock: systemClock,
      readInput: () => assert.fail('reads no file'),
      readBytes: () => assert.fail('reads no file'),
    });
    assert.equal(code, 0, ui.all);
    return ui.err;
  };
  assert.equal(await warningOf('reserve -namespace=default shop.test'), '');
  assert.equal(await warningOf('configure -allow-static-ports -traefik-tags'), '');

  const Networks = [make(NetworkResource, { ReservedPorts: [make(Port, { Label: 'http', Value: 8500 })] })];
  const Tags = ['ingress.host=a.test,*.shop.test,kept.shop.test'];
  const Services = [
    mockService({ Tags }),
    mockService({
      Name: 'old',
      Tags: ['traefik.enable=true', 'traefik.http.routers.old.rule=Host(`old.test`)'],
    }),
  ];
  await cluster.run(mockJob({ ID: 'app', TaskGroups: [mockTaskGroup({ Count: 1, Networks, Services })] }));
  const alloc = must(cluster.live('app')[0], 'alloc');
  const port = must(alloc.AllocatedResources?.Shared?.Ports?.[0], 'port');
  await cluster.call(ServiceRegistration_Upsert, {
    Services: [mockRegistration(alloc, { Tags, Address: port.HostIP, Port: port.Value })],
  });
  await cluster.until(() => cluster.state.count('ingressHosts') === 4, 10_000);

  const offline = async (line: string): Promise<string[]> =>
    [...(await warningOf(line.replace(' ', ' -yes '))).matchAll(/^ {2}(\S+) of job "app"/gm)].map(
      ([, route = '']) => route,
    );
  assert.deepEqual(await offline('configure -traefik-tags=false'), ['old.test/']);
  assert.deepEqual(await offline('release shop.test'), ['*.shop.test/']);
  assert.deepEqual(await offline('configure -allow-static-ports=false'), ['a.test/', 'kept.shop.test/']);
  await warningOf('configure -allow-static-ports');
  assert.match(
    await warningOf('configure -yes -require-reservation'),
    /a.test\/ of job "app".*is not reserved/,
  );
});
