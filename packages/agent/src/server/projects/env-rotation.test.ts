// SPDX-License-Identifier: MPL-2.0
// Rotations in projects that the real converter has made.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  ApiError,
  ClientAllocations_PullImage,
  Job_Revert,
  JobSubmission,
  make,
  Node_UpdateStatus,
  Project_Down,
  Project_Env,
  Project_Release,
  Project_Rollback,
  Project_Run,
  routes,
  ServiceRun,
  Variables_Read,
} from '@serai/api';
import { must, systemRandom } from '#base';
import {
  type ComposeProject,
  convertCompose,
  expandEnv,
  projectFiles,
  readEnvText,
  releaseOptionsOf,
  withClusterValues,
} from '#compose';
import { localFiles, parseJob } from '#jobspec';
import { bindingsOf, canonicalizeJob } from '#model';
import { FakeRpc, mockNode, mockNodeResources, TestCluster, TestProject } from '#testing';

const JobID = 'shop';

function dockerNode() {
  const { Attributes, Drivers } = mockNode();
  const network = must(mockNodeResources().Networks?.[0], 'network');
  return {
    Attributes: {
      ...Attributes,
      'serai.version': '0.6.0',
      'serai.ingress': 'true',
      'driver.docker': '1',
      'driver.docker.volumes.enabled': 'true',
    },
    Drivers: { docker: must(Drivers?.['raw_exec'], 'driver') },
    NodeResources: mockNodeResources({ Networks: [network, { ...network, Mode: 'cluster' }] }),
  };
}

async function start(t: TestContext, env: string) {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode(dockerNode());
  const pulled = { References: [`sha256:${'1'.repeat(64)}`], Volumes: null, Error: '' };
  const caller = cluster.server.localCaller({
    reverse: new FakeRpc().on(ClientAllocations_PullImage, () => pulled),
  });
  t.after(() => caller.stop());
  await caller.call(
    Node_UpdateStatus,
    make(Node_UpdateStatus.request, { Region: 'global', NodeID: node.id, Status: 'ready' }),
  );

  const project = new TestProject(cluster);
  const directory = mkdtempSync(join(tmpdir(), 'serai-env-'));
  t.after(() => rmSync(directory, { recursive: true, maxRetries: 10 }));
  const write = (name: string, content: string | Buffer): void =>
    writeFileSync(join(directory, name), content);
  write('.env', env);

  const read = (services: Record<string, object>, top = {}, shell = {}): ComposeProject => {
    const sections = Object.entries(services).map(([name, each]) => [
      name,
      { image: 'app:1', restart: 'always', ...each },
    ]);
    const envSources = { shell, texts: [readEnvText(directory, undefined, shell)] };
    const { variables } = expandEnv(envSources);
    return {
      text: JSON.stringify({ name: JobID, services: Object.fromEntries(sections), ...top }),
      variables,
      envSources,
      envPaths: [join(directory, '.env')],
      files: projectFiles(directory, variables),
      pushed: { images: new Map(), files: new Map() },
      node: { hostname: 'foobar' },
    };
  };
  const convert = (services: Record<string, object>, top = {}, stored?: ComposeProject['cluster']) =>
    requestOf({ ...read(services, top), cluster: stored });
  const requestOf = (source: ComposeProject) => {
    const stack = convertCompose(source);
    const { job } = parseJob(
      {
        source: stack.hcl,
        filename: 'x.hcl',
        variables: [],
        varFiles: [],
        env: {},
        strict: true,
        hcl1: false,
      },
      { random: systemRandom, files: localFiles(directory) },
    );
    const { Items } = JSON.parse(stack.secrets ?? '{}');
    return { Job: canonicalizeJob(job), Items, Options: releaseOptionsOf(stack) };
  };
  /** The CLI of Serai 0.5.0 traces no names. */
  const up = (services: Record<string, object>, { top = {}, traces = true, status = 'succeeded' } = {}) =>
    project.ends(
      cluster.call(Project_Release, { ...convert(services, top), ...(!traces && { Options: {} }) }),
      status,
    );
  /** Releases as the CLI does, which completes this checkout's values from the cluster. */
  const upFromCluster = async (
    services: Record<string, object>,
    { mayRead = true, status = 'succeeded', shell = {}, options = {} } = {},
  ) => {
    const value = async (route: unknown) => {
      if (route === routes.project.get) return cluster.state.job('default', JobID) && (await project.get());
      if (!mayRead) throw new ApiError(403, 'Permission denied');
      return (await cluster.call(Variables_Read, { Path: 'nomad/jobs/shop', ByName: true })).Data;
    };
    const request = requestOf(
      await withClusterValues({ client: { value } } as never, read(services, {}, shell)),
    );
    const Options = { ...request.Options, ...options, Files: { Compose: ['compose.yaml'], Env: [] } };
    return await project.ends(cluster.call(Project_Release, { ...request, Options }), status);
  };
  /** The CLI of Serai 0.6.0 traces names, and sends no values. */
  const upWithoutValues = (services: Record<string, object>) => {
    const {
      Options: { Values: _, ...Options },
      ...request
    } = convert(services);
    return project.ends(cluster.call(Project_Release, { ...request, Options }));
  };
  const remove = (name: string): void => rmSync(join(directory, name));
  const set = async (Items: Record<string, string>, Unset: string[] = []): Promise<void> => {
    await cluster.call(Project_Env, { JobID, Items, Unset });
    await project.idle();
  };
  const rollback = (Release = 0, status = 'succeeded') =>
    project.ends(cluster.call(Project_Rollback, { JobID, Release }), status);

  /** Asserts the values that the job reads, in the order of their items' names. */
  const reads = async (...expected: string[]): Promise<void> => {
    await project.idle();
    const stored = await project.items('task');
    assert.deepEqual(
      [...bindingsOf(cluster.job(JobID))].sort().map(([, key]) => stored[key]),
      expected,
    );
  };
  return {
    cluster,
    node,
    project,
    write,
    remove,
    convert,
    up,
    upFromCluster,
    upWithoutValues,
    set,
    rollback,
    reads,
  };
}

const app = { environment: { PW: '$PW' } };
const routed = (labels: object, host = 'shop.test') => ({
  ...app,
  labels: {
    'traefik.enable': 'true',
    'traefik.http.routers.web.rule': `Host(\`${host}\`)`,
    'traefik.http.routers.web.entrypoints': 'web',
    'traefik.http.services.web.loadbalancer.server.port': '80',
    ...labels,
  },
});
const guarded = (option: string) =>
  routed({ 'traefik.http.routers.web.middlewares': 'm', [`traefik.http.middlewares.m.${option}`]: '$PW' });

for (const how of ['rollback', 'revert', 'rollback of a stopped project'])
  test(`a ${how} puts the new value into its own arguments`, async (t) => {
    const { cluster, project, up, set, rollback, reads } = await start(t, 'PW=leaked\nHOST=db');
    const swapped = { web: { command: 'app --host $HOST --pw $PW' } };
    await up({ web: { command: 'app --pw $PW --host $HOST' } });
    await up(swapped);
    if (how.includes('stopped')) await project.ends(cluster.call(Project_Down, { JobID }));
    await set({ PW: 'rotated' });

    await (how === 'revert' ? cluster.call(Job_Revert, { JobID, JobVersion: 0 }) : rollback(1));
    await reads('rotated', 'db');
    assert.equal((await project.get()).Releases?.[0]?.Kind, 'rollback');

    await set({ PW: 'again' });
    await up(swapped);
    await reads('db', 'again');
    await set({}, ['PW']);
    await rollback(1);
    await reads('leaked', 'db');
  });

test('a rollback restores the text around a value, also once .env has that value', async (t) => {
  const { write, up, set, rollback, reads } = await start(t, 'PW=leaked');
  await up({ web: { environment: { A: 'good $PW', OLD: '$PW' } } });
  await set({ PW: 'rotated' });
  const changed = { web: { environment: { A: 'bad $PW', NEW: '$PW' } } };
  await up(changed);
  await rollback();
  await reads('good rotated', 'rotated');

  write('.env', 'PW=rotated');
  await up(changed);
  await rollback(1);
  await reads('good rotated', 'rotated');
});

test('an item that was patched outlasts releases and rollbacks beside a name that was set', async (t) => {
  const { project, up, set, rollback, reads } = await start(t, 'PW=leaked');
  await up({ web: app, worker: app });
  await set({ PW: 'rotated' });
  await project.patch({ worker__PW: 'own' });
  await up({ web: { ...app, image: 'app:2' }, worker: app });
  await rollback(1);
  await reads('rotated', 'own');
});

test('after a failed rotation, a new service gets the value before it', async (t) => {
  const { node, up, set, reads } = await start(t, 'PW=leaked');
  node.outcome = ({ Job }) => ({ status: 'running', healthy: Job?.Version !== 2 });
  await up({ web: app });
  for (const PW of ['rotated', 'wrong']) await set({ PW });
  await up({ web: app, worker: app });
  await reads('rotated', 'rotated');
});

test('variables of one name with different values stay apart', async (t) => {
  const { project, write, up, set, reads } = await start(t, 'PW=shared');
  const own = (name: string) => {
    write(name, `PW=of-${name}`);
    return { env_file: name, environment: { URL: name } };
  };
  await up({ a: own('a'), b: own('b'), web: app });
  await set({ PW: 'rotated' });
  await reads('of-a', 'a', 'of-b', 'b', 'rotated');
  assert.equal(
    (await project.get()).EnvNames?.map(({ Name }) => Name).join(),
    'PW,a__PW,a__URL,b__PW,b__URL',
  );
});

test('an item keeps its value when the files rename its source', async (t) => {
  const { up, set, reads } = await start(t, 'PW=leaked\nRENAMED=leaked');
  await up({ web: app });
  await set({ PW: 'rotated' });
  await up({ web: { environment: { PW: '$RENAMED' } } });
  await reads('rotated');
});

for (const traces of [true, false]) {
  const by = traces ? 'this CLI' : 'the CLI of 0.5.0';

  test(`a service that a rollback brings back from ${by} gets the new value`, async (t) => {
    const { up, set, rollback, reads } = await start(t, 'PW=leaked');
    await up({ web: app, worker: app }, { traces });
    await up({ web: app }, { traces });
    await set({ PW: 'rotated' });
    await rollback(1);
    await reads('rotated', 'rotated');
    await up({ web: app, worker: app });
    await reads('rotated', 'rotated');
  });
}

test('a new service gets the value that was set in a project of 0.5.0, and tracing restarts nothing', async (t) => {
  const { up, set, reads } = await start(t, 'PW=leaked');
  await up({ web: app }, { traces: false });
  await set({ PW: 'rotated' });
  assert.match(await up({ web: app }), /Nothing has changed/);
  await up({ web: app, worker: app });
  await reads('rotated', 'rotated');
});

test('a value reaches the lines of an env_file that use it', async (t) => {
  const { up, set, reads } = await start(t, 'PW=leaked\nURL=redis://:${PW}@redis');
  await up({ redis: { command: 'run $PW' }, web: { env_file: '.env' } });
  await set({ PW: 'rotated' });
  await reads('rotated', 'rotated', 'redis://:rotated@redis');
});

test('a value that .env has copied into another is only set together with that', async (t) => {
  const { up, set, reads } = await start(t, 'PW=leaked\nURL=u:${PW}@db');
  await up({ db: app, web: { environment: ['URL'] } });
  await assert.rejects(set({ PW: 'rotated' }), /is also in URL/);
  await reads('leaked', 'u:leaked@db');
  await set({ PW: 'rotated', URL: 'u:rotated@db' });
  await reads('rotated', 'u:rotated@db');
});

test('a word that is only part of another value is no copy, and a real match can be declared unrelated', async (t) => {
  const { cluster, project, up, set, reads } = await start(
    t,
    'DB=production\nBUCKET=production-uploads\nA=staging\nB=staging',
  );
  await up({ web: { environment: ['A', 'B', 'BUCKET', 'DB'] } });
  await set({ DB: 'shop' });
  await assert.rejects(set({ A: 'other' }), /is also in B/);
  await cluster.call(Project_Env, { JobID, Items: { A: 'other' }, IgnoreCopies: true });
  await project.idle();
  await reads('other', 'staging', 'production-uploads', 'shop');
});

test('the latest edit is undone, to an earlier edit or to the files', async (t) => {
  const { cluster, project, up, set, reads } = await start(t, 'PW=first');
  const current = async () => must((await project.get()).Releases?.[0], 'release');
  const undo = async (Undo: number): Promise<void> => {
    await cluster.call(Project_Env, { JobID, Undo });
    await project.idle();
  };
  await up({ web: { environment: { MODE: 'fast', URL: 'u:${PW}@db' } } });
  await assert.rejects(undo(1), /not a finished edit/);
  await set({ PW: 'second', MODE: 'slow' });
  assert.deepEqual((await current()).UndoNames?.toSorted(), ['MODE', 'PW']);
  await undo(2);
  await reads('fast', 'u:first@db');
  assert.deepEqual(
    (await project.get()).EnvNames?.map(({ IsEdited }) => IsEdited),
    [false, false],
  );

  await set({ PW: 'third' });
  await set({ PW: 'fourth' });
  await assert.rejects(undo(4), /not the current release/);
  await undo((await current()).Number);
  await reads('fast', 'u:third@db');
});

test('a value that services get only through other lines of .env is only set together with those, also after a release without it', async (t) => {
  const { project, write, upFromCluster, set, reads } = await start(
    t,
    'PW=old\nURL=u:${PW}@db\nDSN=${URL}/a',
  );
  const web = { environment: ['DSN'] };
  await upFromCluster({ web });
  const row = (await project.get()).EnvNames?.find(({ Name }) => Name === 'PW');
  assert.deepEqual([row?.State, row?.Services], ['live', ['web']]);

  write('.env', '');
  await upFromCluster({ web });
  await assert.rejects(set({ PW: 'new' }), /the value of PW is also in DSN: set them together/);
  await set({ PW: 'new', DSN: 'u:new@db/a' });
  await assert.rejects(set({ PW: 'newer' }), /also in DSN/);

  write('.env', 'PW=old\nDSN=u:${PW}@db/a');
  await upFromCluster({ web });
  await reads('u:new@db/a');
});

const holders = [
  ['URL', { environment: ['PW', 'URL'] }, 'u:new@db'],
  ['a file that web mounts', { ...app, volumes: ['./.env:/app/.env:ro'] }, 'URL=u:${PW}@db'],
] as const;
for (const [place, web, copy] of holders)
  test(`a retired value does not return in ${place}, by a release or a rollback`, async (t) => {
    const { write, upFromCluster, set, rollback, reads } = await start(t, 'PW=old\nURL=u:${PW}@db');
    await upFromCluster({ web });
    await assert.rejects(set({ PW: 'new' }), RegExp(`also in ${place}`));
    await upFromCluster({ web: app });
    await set({ PW: 'new' });

    const refusal = RegExp(
      `PW was set in the cluster, but ${place === 'URL' ? place : 'a mounted env file'} would have another value`,
    );
    for (const shell of place === 'URL' ? [{}] : [{}, { PW: 'new' }])
      assert.match(await upFromCluster({ web }, { shell, status: 'failed' }), refusal);
    assert.match(await rollback(1, 'failed').catch(String), refusal);
    await reads('new');

    write('.env', 'URL=u:${PW}@db');
    await upFromCluster({ web });
    await reads('new', copy);
  });

test('a value that was set and that a mounted env file holds is changed as advised', async (t) => {
  const { write, up, set, reads } = await start(t, 'PW=first');
  await up({ web: app });
  await set({ PW: 'second' });
  const web = { ...app, volumes: ['./.env:/app/.env:ro'] };
  write('.env', 'PW=second');
  await up({ web });
  await assert.rejects(set({ PW: 'third' }), /run "compose env unset PW", change it in your files/);
  await set({}, ['PW']);
  await reads('second', 'PW=second');
  write('.env', 'PW=third');
  await up({ web });
  await reads('third', 'PW=third');
});

test('the advice for a new value in .env never runs a retired one', async (t) => {
  const { write, up, set, reads } = await start(t, 'PW=leaked');
  await up({ web: app });
  await set({ PW: 'rotated' });
  write('.env', 'PW=newest');
  assert.match(
    await up({ web: app }, { status: 'failed' }),
    /env set PW=VALUE", release it, .* env unset PW/,
  );
  await set({ PW: 'newest' });
  await up({ web: app });
  await set({}, ['PW']);
  await reads('newest');
});

test('a value that has stayed in the tags of a route is refused', async (t) => {
  const { cluster, project, convert, up, set } = await start(t, 'PW=leaked');
  const web = guarded('headers.customrequestheaders.X-Token');
  await up({ web: { ...web, labels: {} } }, { traces: false });
  await cluster.register(convert({ web }).Job);
  await project.idle();
  await assert.rejects(set({ PW: 'rotated' }), /only a release/);
});

test('a value that a mounted env file also holds is changed only in the files', async (t) => {
  const { up, set } = await start(t, 'PW=old-password\nAPP_KEY=kept');
  await up({ web: { environment: { PW: '${PW}' }, volumes: ['./.env:/app/.env:ro'] } });
  await assert.rejects(set({ PW: 'rotated' }), /also in a file that web mounts: change it in your files/);
});

test('a value that would close a route is refused', async (t) => {
  const users = (name: string): string => `${name}:$2b$04$${'a'.repeat(53)}`;
  const { up, set, reads } = await start(t, `PW='${users('ann')}'`);
  await up({ web: guarded('basicauth.users') });
  await assert.rejects(set({ PW: 'admin' }), /basicauth\.users/);
  await set({ PW: users('bob') });
  await reads(users('bob'), users('bob'));
});

test('a name stays fixed until a traced release frees it, and none fixes half of a rotation', async (t) => {
  const { cluster, project, up, reads } = await start(t, 'PW=a.test');
  const web = routed({}, '${PW}');
  await up({ web });
  await up({ web }, { traces: false });
  await cluster.register(JSON.parse(JSON.stringify(cluster.job(JobID)).replaceAll('app:1', 'app:2')));
  await project.idle();
  assert.equal((await cluster.call(Project_Env, { JobID, Items: { PW: 'b.test' } })).NeedsRelease, true);
  await reads('a.test');

  await up({ web: app });
  await reads('b.test');
  assert.match(await up({ web }, { status: 'failed' }), /PW was set in the cluster/);
});

test("a value reaches another variable's default", async (t) => {
  const { up, set, reads } = await start(t, 'PW=leaked');
  await up({ web: { environment: { PW: '$PW', URL: '${URL:-u:${PW}@db}' } } });
  await set({ PW: 'rotated' });
  await reads('rotated', 'u:rotated@db');
});

test('a binary secret is listed as such', async (t) => {
  const { project, write, up } = await start(t, 'PW=text');
  write('key', Buffer.from([0, 255]));
  await up({ web: { ...app, secrets: ['key'] } }, { top: { secrets: { key: { file: 'key' } } } });
  assert.deepEqual(
    (await project.get()).EnvNames?.map(({ IsBinary }) => IsBinary),
    [false, true],
  );
});

test('after an unset, a rollback returns to the value of its release', async (t) => {
  const { up, set, write, rollback, reads } = await start(t, 'PW=first');
  await up({ web: app });
  write('.env', 'PW=second');
  await up({ web: app });
  await set({ PW: 'third' });
  await set({}, ['PW']);
  await rollback(1);
  await reads('first');
});

test('env and label files that depend on other values are released, and an empty name in them is set', async (t) => {
  const { up, set, write, reads } = await start(t, 'PW=\nP=APP');
  write('web.env', 'URL=redis://:$PW@db');
  await up({ db: app, web: { env_file: 'web.env' } });
  await set({ PW: 'secret' });
  await reads('secret', 'redis://:secret@db');

  write('a', 'TEAM=x');
  write('b', `owner=\${TEAM:?}`);
  write('web.env', `URL=\${APP_HOST:?}`);
  await up({ db: app, web: { label_file: ['a', 'b'], env_file: 'web.env', environment: [`\${P}_HOST=db`] } });
});

test('a run from the files gets the rotated value, also in a variable that no release has', async (t) => {
  const { cluster, project, convert, up, set } = await start(t, 'PW=leaked');
  await up({ web: app });
  await set({ PW: 'rotated' });

  const { Options, ...files } = convert({ web: { environment: { PW: '$PW', URL: 'redis://:$PW@db' } } });
  const Run = make(ServiceRun, { Service: 'web' });
  const run = await cluster.call(Project_Run, { JobID, Run, ...files, Spans: Options.Spans ?? null });

  const stored = await project.items('task');
  assert.deepEqual(
    [...bindingsOf(cluster.job(run.JobID))].sort().map(([, key]) => stored[key]),
    ['rotated', 'redis://:rotated@db'],
  );
});

for (const how of ['rollback', 'revert'])
  test(`a ${how} to a release with a secret in its tags conceals it, and keeps a rotated one`, async (t) => {
    const { cluster, project, write, convert, up, set, rollback, reads } = await start(t, 'PW=older');
    const web = { ...guarded('headers.customrequestheaders.X-Token'), environment: {} };
    await cluster.register(convert({ web }).Job, { Submission: make(JobSubmission, { Source: 'older' }) });
    await project.idle();
    assert.equal(cluster.state.jobSubmission('default', JobID, 0)?.Source, 'older');
    write('.env', 'PW=leaked');
    await cluster.register(convert({ web }).Job);
    await project.idle();
    await up({ web });

    const back = async (JobVersion: number): Promise<string> => {
      const notes =
        how === 'revert'
          ? (await cluster.call(Job_Revert, { JobID, JobVersion })).Warnings
          : await rollback(JobVersion + 1);
      const job = cluster.job(JobID);
      const submission = cluster.state.jobSubmission('default', JobID, job.Version);
      assert.doesNotMatch(JSON.stringify([job, submission]), /leaked|older/);
      return notes;
    };
    assert.doesNotMatch(await back(0), /keeps the value/);
    await reads('older');

    await up({ web });
    await set({ PW: 'rotated' });
    for (const version of [1, 0]) {
      await back(version);
      await reads('rotated');
    }
  });

test('a value that was set stays when one copy of .env agrees and another does not', async (t) => {
  const { write, up, set, reads } = await start(t, 'PW=leaked');
  await up({ web: app });
  await set({ PW: 'rotated' });
  for (const PW of ['rotated', 'leaked']) {
    write('.env', `PW=${PW}`);
    assert.equal(/PW keeps the value/.test(await up({ web: app })), PW === 'leaked');
    await reads('rotated');
  }

  write('.env', 'PW=unknown');
  assert.match(await up({ web: app }, { status: 'failed' }), /PW was set in the cluster/);
  await reads('rotated');
  await set({}, ['PW']);
  await up({ web: app });
  await reads('unknown');
});

test('so does a secret file, and a literal', async (t) => {
  const { write, up, set, reads } = await start(t, '');
  const release = (value: string): Promise<string> => {
    write('key', value);
    const top = { secrets: { key: { file: 'key' } } };
    return up({ web: { environment: { LEVEL: value }, secrets: ['key'] } }, { top });
  };
  await release('leaked');
  await set({ key: 'rotated', LEVEL: 'rotated' });
  for (const value of ['rotated', 'leaked']) await release(value);
  await reads('rotated', 'rotated');
  await set({}, ['key', 'LEVEL']);
  await release('newer');
  await reads('newer', 'newer');
});

for (const mayRead of [true, false])
  test(`without .env, a token that ${mayRead ? 'may' : 'may not'} read values releases the same project`, async (t) => {
    const users = `ann:$2b$04$${'a'.repeat(53)}`;
    const env = `PW='${users}'\nKEY='a b'\nLEVEL=debug\nEMPTY=\nPASSED=yes`;
    const { cluster, write, up, upFromCluster, set, reads } = await start(t, env);
    const web = {
      ...guarded('basicauth.users'),
      environment: ['A=u:${KEY:?}@db', 'B=${LEVEL:-info}', 'C=${EMPTY:-default}', 'D=${EMPTY-x}', 'PASSED'],
    };
    await up({ web });
    write('.env', '');
    assert.match(await upFromCluster({ web }, { mayRead }), /Nothing has changed/);

    await set({ KEY: 'rotated', ADDED: 'new' });
    const worker = { environment: ['ADDED', 'KEY'] };
    assert.doesNotMatch(await upFromCluster({ web, worker }, { mayRead }), /keeps the value/);
    await reads(users, 'u:rotated@db', 'debug', 'default', '', 'yes', 'new', 'rotated');

    await set({}, ['KEY', 'LEVEL']);
    await upFromCluster({ web }, { mayRead });
    await reads(users, 'u:rotated@db', 'info', 'default', '', 'yes');
    assert.doesNotMatch(JSON.stringify(cluster.job(JobID)), /unreadable/);
  });

test('a public value and an env_file come from the cluster, only for a token that may read them', async (t) => {
  const { cluster, write, remove, up, upFromCluster, set, rollback, reads } = await start(
    t,
    'TAG=1\nPW=old1',
  );
  write('web.env', 'URL=u:${PW}@db');
  const web = { image: 'app:${TAG:-latest}', env_file: 'web.env' };
  const image = () => cluster.job(JobID).TaskGroups?.[0]?.Tasks?.[0]?.Config?.['image'];
  await up({ web });
  write('.env', 'TAG=2');
  await upFromCluster({ web });
  await rollback();

  write('.env', '');
  await assert.rejects(upFromCluster({ web }, { mayRead: false }), /needs TAG from the cluster/);
  remove('web.env');
  write('.env', 'TAG=1');
  await assert.rejects(upFromCluster({ web }, { mayRead: false }), /needs the env_file web.env/);
  remove('.env');
  assert.match(await upFromCluster({ web }), /Nothing has changed/);

  await set({ TAG: '3', PW: 'rotated' });
  await reads('u:old1@db');
  await upFromCluster({ web });
  await reads('u:rotated@db');
  assert.equal(image(), 'app:3');
});

test('unsetting a name that only had a default returns to it, at the latest with the next release', async (t) => {
  const { up, upFromCluster, set, reads } = await start(t, '');
  const web = { environment: { DEBUG: '${DEBUG:-false}' } };
  await up({ web });
  await set({ DEBUG: 'true' });
  await set({}, ['DEBUG']);
  await reads('false');

  await set({ DEBUG: 'true' });
  await upFromCluster({ web });
  await set({}, ['DEBUG']);
  await upFromCluster({ web });
  await reads('false');
});

test('an unset does not return to a value that the files of the last release no longer had', async (t) => {
  const { write, upFromCluster, set, reads } = await start(t, 'PW=retired');
  await upFromCluster({ web: app });
  await set({ PW: 'rotated' });
  write('.env', '');
  await upFromCluster({ web: app });
  await set({}, ['PW']);
  await reads('rotated');
  assert.match(await upFromCluster({ web: app }), /Nothing has changed/);
});

for (const between of ['a rollback', 'a release of one service', 'a rollback that restores a service'])
  test(`an unset does not return to a retired value after ${between}`, async (t) => {
    const { write, upFromCluster, set, rollback, reads } = await start(t, 'PW=retired');
    const both = { web: app, worker: app };
    const web = { ...app, image: 'app:2' };
    await upFromCluster(both);
    await set({ PW: 'rotated' });
    write('.env', '');
    const options = between.includes('one') ? { KeptGroups: ['worker'], UsedNames: ['PW'] } : {};
    await upFromCluster(between.includes('restores') ? { web } : { ...both, web }, { options });
    if (between.includes('rollback')) await rollback(1);

    await set({}, ['PW']);
    await reads('rotated', 'rotated');
    await upFromCluster(both);
    await reads('rotated', 'rotated');
  });

for (const isUsed of [true, false])
  test(`a line of .env is built from a stored value that ${isUsed ? 'a' : 'no'} service uses`, async (t) => {
    const { write, upFromCluster, reads } = await start(t, 'URL=u:${PW}@db');
    const web = { environment: { URL: '$URL', ...(isUsed && { Z: '$PW' }) } };
    await upFromCluster({ web }, { shell: { PW: 'secret' } });
    assert.match(await upFromCluster({ web }), /Nothing has changed/);
    await assert.rejects(upFromCluster({ web }, { mayRead: false }), /needs PW from the cluster/);

    write('.env', 'PW=${PW}\nURL=u:${PW}@other');
    await upFromCluster({ web });
    await reads('u:secret@other', ...(isUsed ? ['secret'] : []));
  });

test('a line of .env that is also an env_file is stored by its name', async (t) => {
  const { remove, upFromCluster, reads } = await start(t, 'PW=secret');
  const web = { env_file: '.env' };
  await upFromCluster({ web });
  remove('.env');
  await upFromCluster({ redis: { command: 'run ${PW:-changeme}' }, web });
  await reads('secret', 'secret');
});

test('a stored value does not replace its namesake in an env_file', async (t) => {
  const { write, remove, upFromCluster } = await start(t, 'PW=of-project');
  write('web.env', 'PW=of-web');
  await upFromCluster({ web: { env_file: 'web.env' } });
  remove('.env');
  assert.match(await upFromCluster({ web: { env_file: 'web.env' } }), /Nothing has changed/);
});

test('no value of a 0.6.0 release falls to its default, also after a rollback to it', async (t) => {
  const { project, write, upFromCluster, upWithoutValues, rollback, reads } = await start(t, 'KEY=real');
  const web = (level: string) => ({ environment: { KEY: '${KEY:-dev}', LEVEL: `\${LEVEL:-${level}}` } });
  await upWithoutValues({ web: web('info') });
  write('.env', '');
  assert.match(await upFromCluster({ web: web('info') }, { status: 'failed' }), /the value of KEY, which/);

  await upFromCluster({ web: { ...web('info'), image: 'app:2' } }, { shell: { KEY: 'real' } });
  await rollback();
  assert.deepEqual((await project.get()).Files?.Compose, ['compose.yaml']);
  await upFromCluster({ web: web('warn') });
  await reads('real', 'warn');
});

test('no public value of a 0.6.0 release falls to its default', async (t) => {
  const { write, upFromCluster, upWithoutValues } = await start(t, 'TAG=1\nN=2');
  const web = { image: 'app:${TAG:-latest}', deploy: { replicas: '${N:-1}' } };
  await upWithoutValues({ web });
  write('.env', '');
  for (const [shell, lost] of [
    [{ N: '2' }, 'TAG'],
    [{ TAG: '1' }, 'N'],
  ] as const)
    assert.match(
      await upFromCluster({ web }, { shell, status: 'failed' }),
      new RegExp(`value of ${lost}, which`),
    );
  await upFromCluster({ web }, { shell: { TAG: '2', N: '2' } });
});

test('a 0.6.0 project that has always used a public default needs no value for it', async (t) => {
  const { upFromCluster, upWithoutValues } = await start(t, '');
  const web = (A: string) => ({ image: 'app:${TAG:-1}', environment: { A } });
  await upWithoutValues({ web: web('old') });
  await upFromCluster({ web: web('new'), worker: {} });
});

test("a rollback keeps the values that were added since, and restores its release's defaults", async (t) => {
  const { upFromCluster, rollback, reads } = await start(t, '');
  const web = { environment: { LEVEL: '${LEVEL:-info}' } };
  await upFromCluster({ web });
  await upFromCluster({ web, worker: app }, { shell: { LEVEL: 'debug', PW: 'secret' } });
  await rollback();
  await upFromCluster({ web, worker: app });
  await reads('info', 'secret');
});

test('repeating the edit of a fixed name still waits for a release', async (t) => {
  const { cluster, up, reads } = await start(t, 'PW=a.test');
  await up({ web: routed({}, '${PW}') });
  for (const PW of ['b.test', 'b.test', 'a.test']) {
    const { NeedsRelease } = await cluster.call(Project_Env, { JobID, Items: { PW } });
    assert.equal(NeedsRelease, PW === 'b.test');
    await reads('a.test');
  }
});

test('a variable that was passed once, and the copy of an env_file, can be deleted', async (t) => {
  const { write, remove, upFromCluster, set, reads } = await start(t, 'PW=kept');
  const web = { environment: ['DEBUG', 'PW'], env_file: [{ path: 'local.env', required: false }] };
  write('local.env', 'TRACE=on');
  await upFromCluster({ web }, { shell: { DEBUG: '1' } });
  remove('local.env');
  await set({}, ['DEBUG']);
  await upFromCluster({ web });
  await reads('kept', 'on');

  await assert.rejects(set({}, ['TRACE']), /unset the stored copy: file:local.env/);
  await assert.rejects(set({ 'file:local.env': 'TRACE=off' }), /no value has the name/);
  await set({}, ['file:local.env']);
  await upFromCluster({ web });
  await reads('kept');
});

test('no generated name is listed, and a build gets no stand-in and stores no secret', async (t) => {
  const { project, write, convert, up } = await start(t, 'PW=secret\nARGS=-a -b');
  await up({ web: { ...app, command: 'run $ARGS', volumes: ['./.env:/app/.env:ro'] } });
  assert.equal((await project.get()).EnvNames?.map(({ Name }) => Name).join(), 'ARGS,PW');

  const cluster = { values: { X: 'stand-in' }, unreadable: ['X'], fixed: [] };
  assert.throws(
    () => convert({ web: { image: undefined, build: { args: ['X'] } } }, {}, cluster),
    /needs X from the cluster/,
  );
  write('.env', 'NPM=token');
  const top = { secrets: { npm: { environment: 'NPM' } } };
  assert.equal(
    convert({ web: { image: undefined, build: { secrets: ['npm'] } } }, top).Options.Values,
    undefined,
  );
});

test('no rotation changes the literal text of a backup command', async (t) => {
  const { cluster, up, set, reads } = await start(t, 'PW=postgres');
  const data = { 'x-serai-backup': { dump_command: 'pg_dump -U postgres -p$PW', restore_command: 'load' } };
  await up({ web: { ...app, volumes: ['data:/data'] } }, { top: { volumes: { data } } });
  await set({ PW: 'strong' });
  await reads('strong');
  const { Backup } = must(cluster.job(JobID).TaskGroups?.[0]?.Tasks?.[0], 'task');
  assert.deepEqual(Backup?.DumpCommand, ['pg_dump', '-U', 'postgres', '-p${PW}']);
});

test('a project says which services conceal a word that no name has filled', async (t) => {
  const { project, up } = await start(t, 'PW=secret');
  const literals = async () => (await project.get()).Environment?.map(({ IsLiteralWord }) => IsLiteralWord);
  await up({ web: { command: 'run $PW' } }, { traces: false });
  assert.deepEqual(await literals(), [true]);
  await up({ web: { command: 'run $PW' } });
  assert.deepEqual(await literals(), [undefined]);
});
