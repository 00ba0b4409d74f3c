// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findTaskGroup, mustStopBetween, scalingProblem, withCreatedVolumes } from '#model';
import { planRelease, type ReleasePlan } from './plan.ts';

const local: Readonly<Record<string, object>> = { './public': { mode: 0o755, directory: 'filled' } };
const files = {
  absolute: (path: string) => path.replace(/^\./, '/shop'),
  localFile: (path: string) => local[path],
  variable: () => undefined,
};

function plan(services: object, inspection: object = {}): ReleasePlan {
  const text = JSON.stringify({ name: 'shop', services, volumes: { data: null } });
  return planRelease({
    source: { text, files, variables: { PW: 'hunter2' } },
    request: { profiles: [], hostname: '' },
    namespace: 'a',
    allocs: [],
    hostVolumes: [],
    node: {},
    volumes: 'host',
    oversubscription: 'on',
    ...inspection,
  } as never);
}

const after = ({ job, items }: ReleasePlan): object => ({
  job,
  variable: { Items: Object.fromEntries(items) },
});
const db = { image: 'db', restart: 'always', volumes: ['data:/data'] };
const shop = (MODE: string): object => ({
  db,
  migrate: { build: '.', depends_on: ['db'] },
  web: {
    image: 'web',
    restart: 'always',
    command: 'serve ${PW}',
    environment: { MODE },
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
  },
});

test('each service is a group with its own order, updates and limits', () => {
  const { job, hcl, findings } = plan(shop('first'));
  assert.deepEqual(
    job.TaskGroups?.map(({ Name, Run, Update, Networks }) => [
      Name,
      Run ?? '',
      Update?.Surge ?? 0,
      Networks?.[0]?.Mode,
    ]),
    [
      ['db', '', 0, 'cluster'],
      ['migrate', 'once', 0, 'cluster'],
      ['web', '', 1, 'cluster'],
    ],
  );
  assert.equal(findTaskGroup(job, 'db')?.Tasks?.[0]?.Resources?.MemoryMaxMB, -1);
  assert.doesNotMatch(hcl, /hunter2|first/);
  assert.deepEqual(findings, []);
  assert.match(scalingProblem(job, 'db', 2) ?? '', /writes to a volume/);
  assert.equal(scalingProblem(job, 'web', 3), undefined);
});

test('a changed value keeps its name, and a latest image is pulled again unless it has data', () => {
  const second = plan(shop('second'), after(plan(shop('first'))));
  assert.equal(second.items.get('web__MODE'), 'second');
  assert.deepEqual(second.pulled, ['web'], 'a database is not upgraded');
});

test('only a pull that somebody asked for must succeed', () => {
  const services = {
    a: { image: 'a' },
    b: { image: 'b', pull_policy: 'always' },
    c: { image: 'c', pull_policy: 'never' },
  };
  const { pulled, optionallyPulled } = plan(services, after(plan(services)));
  assert.deepEqual([pulled, optionallyPulled], [['b', 'a'], ['a']]);
});

test('after a failed first release, the tags of the services that were never healthy are resolved again', () => {
  const services = { web: { image: 'web:1' }, db: { image: 'db:1' } };
  const allocs = [{ TaskGroup: 'db', DeploymentStatus: { Healthy: true } }];
  const pulledAfter = (...statuses: string[]): readonly string[] => {
    const record = { Releases: statuses.map((Status) => ({ Status })) };
    return plan(services, { ...after(plan(services)), allocs, record }).optionallyPulled;
  };
  assert.deepEqual(pulledAfter('failed'), ['web']);
  assert.deepEqual(pulledAfter('failed', 'successful'), []);
  assert.deepEqual(pulledAfter('running'), []);
});

test('a release is refused if it would empty a variable of the project by accident', () => {
  for (const environment of [
    { A: '${PW}', B: '${OPTIONAL}', C: '${OPTIONAL:-x}', D: '${MODE:-live}' },
    ['PW'],
  ]) {
    const text = JSON.stringify({ services: { db: { image: 'db:1', environment } } });
    const withValues = (variables: object, record?: object): ReleasePlan =>
      plan({}, { record, source: { text, variables, envPaths: ['/shop/.env'] } });
    const record = { Variables: withValues({ PW: 'hunter2', MODE: 'test' }).stack.variableNames.filled };
    assert.throws(
      () => withValues({}, record),
      /the variable PW is unset, .* in \/shop\/\.env or .* set PW=$/,
    );
    withValues({ PW: '' }, record);
    withValues({});
  }
});

test('a shared value counts once, and too large an environment names the Compose file', () => {
  const sharing = (size: number): object =>
    Object.fromEntries(
      [...'abcdefghij'].map((name) => [name, { image: 'a:1', environment: { BIG: 'x'.repeat(size) } }]),
    );
  assert.equal(plan(sharing(7_000)).items.size, 10);
  assert.throws(() => plan(sharing(30_000)), /compose\.yaml: .* The largest is a__BIG/);
});

test('an empty volume that the CLI of 0.3.0 has left does not replace the one in use', () => {
  const job = withCreatedVolumes({ ...plan({ db }).job, Namespace: 'a' });
  const hostVolumes = [{ Name: 'a/shop--data' }, { Name: 'a--shop--data' }];
  assert.deepEqual(plan({ db }, { job, hostVolumes }).stack.hostVolumes, ['a/shop--data']);
});

test("the project's files travel, an empty directory becomes a volume, and one that has gone missing is an error", () => {
  const first = plan({ web: { image: 'web:1', volumes: ['./public:/srv:ro', './rows:/rows'] } });
  assert.deepEqual(first.stack.uploads.get('web')?.[0]?.paths, [
    { source: '/shop/public', target: 'srv', emptied: [], omitted: [] },
  ]);
  assert.match(first.stack.hostVolumes.join(), /^a\/shop--path\.rows-\w{8}$/);
  const typo = { web: { image: 'web:1', volumes: ['./typo:/srv:ro'] } };
  assert.throws(() => plan(typo, after(first)), /\.\/typo does not exist/);
  assert.match(plan(typo).findings[0]?.text ?? '', /\.\/typo does not exist, so \/srv is an empty directory/);
  assert.throws(() => plan({ web: { image: 'web:1', volumes: ['/srv:/srv'] } }), /-hostname/);
});

test('a project of 0.3.0 keeps its data and its node, from any directory', () => {
  const Tasks = [{ Name: 'db', Config: { volumes: ['/old/rows:/data'] } }, { Name: 'web' }];
  const Constraints = [{ LTarget: '${attr.unique.hostname}', Operand: '=', RTarget: 'm1' }];
  const job = {
    Meta: { compose_project: 'shop' },
    TaskGroups: [{ Name: 'stack', Count: 1, Constraints, Tasks }],
  };
  const next = plan(
    { db: { ...db, volumes: ['./rows:/data'] } },
    { job, allocs: [{ TaskGroup: 'stack', NodeID: 'n1' }] },
  );
  const group = findTaskGroup(next.job, 'db');
  assert.deepEqual(
    [
      mustStopBetween(job as never, next.job),
      group?.Constraints?.[0]?.RTarget,
      group?.Tasks?.[0]?.Config?.['volumes'],
    ],
    [true, 'n1', ['/old/rows:/data']],
  );
});

test('a token that may not read the variable puts no value into the job', () => {
  const denied = { isVariableDenied: true };
  const { hcl, items } = plan(
    { web: { image: 'web:1', environment: { MODE: 'HUSH', 'Db:Login[0]': 'HUSH2' } } },
    denied,
  );
  assert.deepEqual([...items.values()], ['HUSH2', 'HUSH']);
  assert.doesNotMatch(hcl, /HUSH/);
  const spaced = plan({ web: { image: 'web:1', environment: { 'A B': 'HUSH' } } });
  assert.doesNotMatch(spaced.hcl, /HUSH/);
  assert.equal(spaced.findings[0]?.kind, 'error');
});

test('the command for a missing secret keeps the other items and names the namespace', () => {
  const text =
    'name: shop\nservices: { a: { image: a, secrets: [two] } }\nsecrets: { two: { external: true } }';
  const withVariable = (variable?: object): ReleasePlan => plan({}, { source: { text, files }, variable });
  assert.throws(() => withVariable(), /"serai var put -out=none -namespace a nomad\/jobs\/shop two=…"/);
  assert.throws(() => withVariable({ Items: { one: '1' } }), /"serai var patch -out=none -namespace a /);
  assert.deepEqual([...withVariable({ Items: { one: '1', two: '2' } }).items.keys()], []);
});

test('an update keeps -ingress=false', () => {
  const settingOf = (ingress: boolean | undefined, before: object = {}): string | undefined =>
    plan({ web: { image: 'web:1' } }, { ...before, request: { profiles: [], hostname: '', ingress } }).job
      .Meta?.['compose_ingress'];
  const kept = after(
    plan({ web: { image: 'web:1' } }, { request: { profiles: [], hostname: '', ingress: false } }),
  );
  assert.deepEqual(
    [settingOf(undefined, kept), settingOf(true, kept), settingOf(undefined)],
    ['false', undefined, undefined],
  );
});

test('a service that 0.3.0 restarted by default is released only with a restart policy', () => {
  const services = (restart?: string) => ({
    migrate: { image: 'a:1' },
    web: { image: 'a:1', restart, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
  });
  const refused = (now: object, inspection: object): string[] =>
    plan(now, inspection).findings.flatMap(({ kind, text }) => (kind === 'error' ? text : []));
  const { job } = plan(services('on-failure'));
  const record = { RestartsByDefault: true };

  for (const older of [{ job: { ...job, Meta: { compose_project: 'shop' } } }, { job, record }]) {
    assert.match(refused(services(), older).join('\n'), /^web: .*"restart: on-failure".*restart: "no"$/);
    for (const restart of ['no', 'on-failure'])
      assert.deepEqual(refused({ ...services(restart), added: { image: 'a:1' } }, older), []);
  }
  assert.deepEqual(refused(services(), { job }), []);
  assert.deepEqual(refused(services(), { job: plan(services('no')).job, record }), []);
});

test('a note says where a new directory goes, and the record then decides on every machine', () => {
  const services = { db: { ...db, volumes: ['./rows:/data'] } };
  const node = { isThisMachine: true, allowsPaths: true, pin: { hostname: 'm1', id: 'n1' } };
  assert.match(plan(services).findings[0]?.text ?? '', /is a new, empty volume/);
  const first = plan(services, { node });
  assert.match(first.findings[0]?.text ?? '', /is .shop.rows on this node/);
  const Places = [{ Service: 'db', Host: 'm1', NodeID: 'n1', Paths: { '/data': '/shop/rows' } }];
  const back = plan(services, { ...after(plan({ web: { image: 'web:1' } })), record: { Places } });
  assert.deepEqual(back.job.TaskGroups, first.job.TaskGroups);
  assert.ok(!back.findings.some(({ kind }) => kind === 'risk'));
});

test('a service that was left out returns to its anonymous Docker volume', () => {
  const name = 'a'.repeat(64);
  const Places = [{ Service: 'db', Host: 'm1', NodeID: 'n1', AnonymousVolumes: { '/data': name } }];
  assert.ok(plan({ db: { image: 'db' } }, { volumes: 'docker', record: { Places } }).hcl.includes(name));
});
