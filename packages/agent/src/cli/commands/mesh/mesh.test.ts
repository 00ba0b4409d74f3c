// SPDX-License-Identifier: MPL-2.0
// Tests the mesh commands and the submission of mesh jobs against a server.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decode,
  MeshEdge,
  MeshGraph,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  TaskGroup,
} from '@serai/api';
import { systemClock } from '#base';
import { FakeTerminal, mockJob, TestCluster, testHttp } from '#testing';
import { dispatch } from '../../run.ts';
import { statusSections } from './status.ts';

test('mesh commands and jobs', async (t) => {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'dev' })] });
  const run = async (line: string) => {
    const ui = new FakeTerminal();
    const code = await dispatch(line.split(' '), {
      ui,
      env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
      cwd: '/',
      clock: systemClock,
      signal: new AbortController().signal,
      readInput: async () => '',
      readBytes: async () => Buffer.alloc(0),
      stdinIsPiped: false,
    });
    return { code, out: ui.out, err: ui.err };
  };
  const register = (proxy: object, Constraints: object[] = []) => {
    const job = mockJob({ ID: 'app' });
    const Meta = { mesh_allow: 'dev/web, gone/web' };
    const group = decode(TaskGroup, {
      Constraints,
      Networks: [{ Mode: 'bridge' }],
      Services: [
        {
          Name: 'api',
          Provider: 'consul',
          PortLabel: '9001',
          Meta,
          Connect: { SidecarService: { Proxy: proxy } },
        },
      ],
    });
    const { Networks, Services } = group;
    const TaskGroups = (job.TaskGroups ?? []).map((each) => ({
      ...each,
      Networks,
      Services,
      Constraints: group.Constraints,
      Tasks: (each.Tasks ?? []).map((task) => ({ ...task, Services: null })),
    }));
    return cluster.register({ ...job, TaskGroups });
  };

  await t.test("a job exported from Nomad loses Nomad's constraints and keeps the user's", async () => {
    await register({ TransparentProxy: {} }, [
      { LTarget: '${attr.plugins.cni.version.consul-cni}', Operand: 'semver', RTarget: '>= 1.4.2' },
      { LTarget: '${attr.nomad.version}', Operand: 'semver', RTarget: '>= 1.8.0-dev' },
      { LTarget: '${attr.consul.version}', Operand: 'semver', RTarget: '>= 1.8.0' },
      { LTarget: '${meta.rack}', Operand: '=', RTarget: 'a' },
    ]);
    assert.deepEqual(
      cluster.state.job('default', 'app')?.TaskGroups?.[0]?.Constraints?.map(({ LTarget }) => LTarget),
      ['${meta.rack}', '${attr.mesh.builtin}'],
    );
  });

  await t.test('a bare name is rejected with the wildcard namespace', async () => {
    for (const command of ['allow', 'deny', 'remove', 'explain'])
      assert.match((await run(`mesh ${command} -namespace=* web api`)).err, /"(web|api)" needs a namespace/);
    assert.match((await run('mesh allow -namespace=* * dev/api')).err, /"\*" needs a namespace/);
    assert.equal((await run('mesh allow -namespace=* dev/web dev/api')).code, 0);
  });

  await t.test('remove prints full names', async () => {
    assert.match((await run('mesh remove -namespace=dev web api')).out, /Removed: dev\/web => dev\/api/);
  });

  await t.test('a wildcard intention names those that override it', async () => {
    const { code, err } = await run('mesh deny -namespace=dev web default/*');
    assert.equal(code, 0);
    assert.match(err, /dev\/web => default\/api stays allowed by the mesh_allow of job app/);
    assert.doesNotMatch(err, /gone/);
    assert.equal((await run('mesh deny dev/web api')).err, '');
    assert.equal((await run('mesh deny dev/web *')).err, '');
    assert.match((await run('mesh allow dev/* api')).err, /dev\/web => default\/api stays denied/);
  });

  await t.test('an intention from a namespace that does not exist is stored with a warning', async () => {
    const { code, out, err } = await run('mesh deny dve/web api');
    assert.equal(code, 0);
    assert.match(out, /Denied: dve\/web => default\/api/);
    assert.match(err, /Namespace "dve" does not exist/);
  });

  await t.test('status shows why unknown callers failed', async () => {
    const LastError = 'the allocation has reached its limit of 4096 mesh connections';
    const Edges = [make(MeshEdge, { Destination: 'default/api', Failed: 1, LastError })];
    const text = statusSections(make(MeshGraph, { Edges })).join('\n');
    assert.match(text, /Unknown Callers\n.*\ndefault\/api +the allocation has reached/);
  });

  await t.test('explain names what failed', async () => {
    assert.match((await run('mesh explain dev/* api')).err, /^Error explaining the connection: .*400/);
  });
});
