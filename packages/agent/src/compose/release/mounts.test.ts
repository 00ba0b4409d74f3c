// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import { must } from '#base';
import { groupRelease, scalingProblem, tasksOf, withCounts, withRelease, withRevertedRelease } from '#model';
import { shownFindings } from '../convert/findings.ts';
import { planRelease, type ReleasePlan } from './plan.ts';
import { isDownWhileReplaced } from './preview.ts';
import { withOwner } from './uploads.ts';

const local: Readonly<Record<string, object>> = {
  './data': { mode: 0o755, directory: 'filled' },
  './pg': { mode: 0o700, uid: 999, directory: 'empty' },
  './db.json': { mode: 0o644, text: '{}' },
  './app.conf': { mode: 0o644, text: 'a' },
  './small': { mode: 0o600, uid: 1000, gid: 0, bytes: Buffer.from([255, 0]) },
  './large': { mode: 0o600, bytes: undefined },
};
const files = {
  absolute: (path: string) => path.replace(/^\./, '/shop'),
  localFile: (path: string) => local[path],
  variable: () => undefined,
};

function plan(web: object, inspection: object = {}, others: object = {}): ReleasePlan {
  const text = JSON.stringify({
    name: 'shop',
    services: { web: { image: 'a:1', restart: 'always', ...web }, ...others },
    volumes: {
      ram: { driver_opts: { type: 'tmpfs', device: 'tmpfs', o: 'size=1m' } },
      data: {},
      media: { name: 'media' },
      theirs: { name: 'media', external: true },
    },
    secrets: { small: { file: './small' }, large: { file: './large' }, gone: { file: './gone' } },
  });
  return planRelease({
    source: { text, files },
    request: { profiles: [], hostname: '' },
    namespace: 'a',
    allocs: [],
    hostVolumes: [],
    namespaceVolumes: [],
    node: {},
    volumes: 'host',
    oversubscription: 'on',
    ...inspection,
  } as never);
}

const notes = ({ findings }: ReleasePlan): string =>
  shownFindings(findings)
    .map(({ text }) => text)
    .join('\n');

/** Returns a project whose service has these binds. */
const mounting = (...volumes: string[]): object => ({
  job: { ...plan({}).job, TaskGroups: [{ Name: 'web', Tasks: [{ Name: 'web', Config: { volumes } }] }] },
});

test('a binary secret goes into the variable, and one that does not fit is rejected', () => {
  const { items, stack, job } = plan({ user: '1000', secrets: ['small'] });
  const [template] = tasksOf(job)[0]?.Templates ?? [];
  assert.deepEqual(
    [items.get('small'), stack.uploads.size, template?.Uid, template?.Perms],
    ['/wA=', 0, 1000, '0600'],
  );
  const [finding] = plan({ secrets: ['small', 'large'] }).findings;
  assert.equal(finding?.kind, 'error');
  assert.match(finding.text, /^web: the secret large can't be encrypted/);
  const older = mounting('local/files/run_secrets_small:/run/secrets/small:ro');
  assert.equal(plan({ secrets: ['small'] }, older).items.size, 1);
});

test('a binary secret that no longer comes from a file never turns into its base64 text', () => {
  const web = { user: '1000', secrets: ['small'] };
  const { job, items } = plan(web);
  const released = { job, variable: { Items: Object.fromEntries(items) } };
  const declaring = (small: object): ReleasePlan => {
    const services = { web: { image: 'a:1', restart: 'always', ...web } };
    const text = JSON.stringify({ name: 'shop', services, secrets: { small } });
    return plan(web, { ...released, source: { text, files } });
  };

  assert.throws(() => declaring({ file: './gone' }), /does not exist: .*"external: true"/);
  assert.throws(() => declaring({ environment: 'UNSET' }), /is binary, which the variable UNSET can't hold/);
  const external = declaring({ external: true });
  assert.match(JSON.stringify(tasksOf(external.job)), /small\.Value \| base64Decode/);
  assert.match(notes(external), /must stay in base64/);
});

test('the readers of a writable directory share its volume, and a writable configuration does not stop its service first', () => {
  const { job } = plan(
    { volumes: ['./data:/data'] },
    {},
    { proxy: { image: 'b:1', volumes: ['./data:/srv:ro', './app.conf:/conf'] } },
  );
  const [web, proxy] = tasksOf(job).map(({ VolumeMounts }) => VolumeMounts?.[0]);
  assert.match(web?.Seed ?? '', /^seeds\//, 'no container has this directory');
  assert.deepEqual(proxy, { ...web, Destination: '/srv', ReadOnly: true });
  assert.deepEqual(
    job.TaskGroups?.map(({ Update }) => Update?.Surge ?? 0),
    [0, 1],
  );
});

test('a new service shares the directory that another has on its node', () => {
  const mounts = { image: 'a:1', volumes: ['./data:/data'] };
  const { job } = plan(
    mounts,
    { ...mounting('/old/data:/data'), node: { pin: { hostname: 'm1' } } },
    { mounts },
  );
  assert.deepEqual(tasksOf(job)[1]?.Config?.['volumes'], ['/old/data:/data']);
});

test("a volume with a name is the namespace's, unless the project has its own already", () => {
  const web = { volumes: ['media:/media'] };
  assert.deepEqual(plan(web).stack.hostVolumes, ['a/shared.media']);
  const namespaceVolumes = ['a/shared.media'];
  assert.deepEqual(
    plan({ volumes: ['theirs:/media'] }, { namespaceVolumes }).stack.hostVolumes,
    namespaceVolumes,
  );
  const own = plan(web, { namespaceVolumes, hostVolumes: [{ Name: 'a/shop--name.media' }] });
  assert.deepEqual(own.stack.hostVolumes, ['a/shop--name.media']);
  assert.match(notes(own), /is not shared/);
  assert.match(notes(plan(web, { namespaceVolumes: ['a/blog--name.media'] })), /media starts empty/);
});

test('each subpath is a volume, unless the whole is mounted too', () => {
  const volumes = ['a', 'b'].map((subpath) => ({
    source: 'data',
    target: `/${subpath}`,
    volume: { subpath },
  }));
  assert.equal(plan({ volumes }).stack.hostVolumes.length, 2);
  assert.throws(() => plan({ volumes: [...volumes, 'data:/all'] }), /also used as a whole/);
});

test('the time zone and large logs need no setting, and a capability only its own', () => {
  const volumes = ['/etc/localtime:/etc/localtime:ro', '/usr/share/zoneinfo/Etc/UTC:/zone:ro'];
  assert.equal(plan({ volumes, logging: { options: { 'max-size': '1g' } } }).requirements, '');
  assert.match(
    plan({ cap_add: ['NET_ADMIN', 'NET_RAW'] }).requirements,
    /^.*\n {2}allow_caps = \["audit_write", .*"net_admin", "net_raw"\] .*, for web$/,
  );
  assert.match(
    plan({ volumes: ['/var/run/docker.sock:/sock', '/sys:/host:ro'] }).requirements,
    /allow_paths = \["a:\/var\/run\/docker.sock", "a:\/sys:ro"\].* this namespace root access/,
  );
});

test('repeated notes are grouped, and none is hidden', () => {
  const web = {
    image: 'a:1',
    environment: ['A', 'B'],
    cpu_count: 2,
    domainname: 'a',
    mac_address: 'b',
    develop: {},
  };
  const lines = notes(plan(web, {}, { worker: web })).split('\n');
  assert.deepEqual(
    lines.map((line) => line.split(':')[0]),
    Array(5).fill('web, worker'),
  );
});

test('control characters reach a command', () => {
  const args = ['\b\f', '\\b'];
  assert.deepEqual(tasksOf(plan({ command: ['echo', ...args] }).job)[0]?.Config?.['args'], args);
});

test("outside Linux, files go to the service's user", () => {
  const entry = { kind: 'file', uid: 0, local: { uid: 501 } } as never;
  assert.deepEqual(
    [true, false].map((isLinux) => withOwner(entry, { user: '33', isSeed: true }, isLinux).uid),
    [501, 33],
  );
});

test('unusual values that Docker Compose accepts need no change', () => {
  const web = {
    ports: ['80:80/TCP'],
    expose: ['7000-9000'],
    mem_limit: -1,
    network_mode: '',
    tmpfs: ['/t:size=50%'],
  };
  assert.match(notes(plan(web)), /"size=50%" of \/t is left out/);
});

test('a copy that 0.4.0 made read-only becomes a volume only if the file asks for one', () => {
  const older = mounting('local/files/data:/data:ro');
  const outcome = (mount: unknown, others: object = {}) => {
    const { findings, stack } = plan({ volumes: [mount] }, older, others);
    return [findings.some(({ kind }) => kind === 'error'), stack.hostVolumes.length];
  };
  const long = { type: 'bind', source: './data', target: '/data' };
  assert.deepEqual(outcome('./data:/data'), [true, 1]);
  assert.deepEqual(outcome('./gone:/data'), [true, 1]);
  assert.deepEqual(outcome('./data:/data:ro', { writer: { image: 'b:1', volumes: [long] } }), [true, 1]);
  assert.deepEqual(outcome('./data:/data:ro'), [false, 0]);
  for (const holds of ['files', 'data'])
    assert.deepEqual(outcome({ ...long, 'x-serai-mount': holds }), [false, 1]);

  assert.match(
    notes(plan({ volumes: ['./data:/data'] }, older)),
    /^web: .*add ":ro".*"x-serai-mount: files"/,
  );
  const kept = plan({ volumes: ['./data:/data:ro'] }, older);
  assert.deepEqual(tasksOf(kept.job)[0]?.Config?.['volumes'], ['local/files/data:/data:ro']);
});

const requesting = (more: object) => ({ request: { profiles: [], hostname: '', ...more } });

test('a copy of a project gets its own named volume, unless it asks to share the data', () => {
  const web = { volumes: ['media:/media'] };
  const source = 'a/shared.media';
  const inspection = {
    namespaceVolumes: [source],
    otherWriters: [{ project: 'live', service: 'web', source }],
  };
  const copy = plan(web, inspection, { proxy: { image: 'b:1', volumes: ['media:/media:ro'] } });
  assert.deepEqual(copy.stack.hostVolumes, ['a/shop--name.media']);
  assert.match(notes(copy), /starts empty .* the project live /);
  const { job, stack, hcl } = plan(web, { ...inspection, ...requesting({ sharesData: true }) });
  assert.deepEqual(stack.hostVolumes, [source]);
  assert.equal(plan(web, { ...inspection, job }).hcl, hcl);
});

test("an empty directory of the service's user passes on only its owner", () => {
  const web = { user: '999', volumes: ['./pg:/pg'] };
  const { stack, job, hcl } = plan(web);
  assert.match(stack.hostVolumes.join(), /--path\.pg-/);
  assert.equal(stack.uploads.get('web')?.[0]?.isOwnerOnly, true);
  assert.equal(plan(web, { job, hostVolumes: [{ Name: stack.hostVolumes[0] }] }).hcl, hcl);
});

test('writable files have one writer until their service is scaled', () => {
  for (const volume of ['./data:/data', './db.json:/db.json']) {
    const { job } = plan({ volumes: [volume] });
    const modeWith = (count: number) =>
      Object.values(withCounts(job, () => count).TaskGroups?.[0]?.Volumes ?? {})[0]?.AccessMode;
    assert.equal(scalingProblem(job, 'web', 3), undefined);
    assert.deepEqual([1, 3].map(modeWith), ['single-node-single-writer', 'single-node-multi-writer']);
  }
});

test('writable files that can have no volume are rejected, unless they are declared as files', () => {
  const errors = ({ findings }: ReleasePlan): string =>
    findings.flatMap(({ kind, text }) => (kind === 'error' ? text : [])).join();
  const web = { image: 'a:1', volumes: ['./data:/data'] };
  const source = { files, text: JSON.stringify({ name: 'pr--12', services: { web } }) };
  assert.match(errors(plan(web, { source })), /can't be a volume, since the project has "--"/);

  const replicas = { ports: ['80:80'], deploy: { replicas: 2 } };
  const reader = { ...replicas, volumes: ['./data:/data:ro'] };
  assert.match(errors(plan({ ...web, ...replicas })), /^web: \.\/data .* replicas with fixed ports/);
  assert.match(errors(plan(reader, {}, { writer: web })), /^web: /);
  for (const accepted of [reader, { ...declaring('files'), ...replicas }])
    assert.equal(errors(plan(accepted)), '');
});

test('a warning says that a volume starts empty without its subpath', () => {
  const [Name] = plan({ volumes: [{ source: 'data', target: '/a', volume: { subpath: 'a' } }] }).stack
    .hostVolumes;
  assert.match(notes(plan({ volumes: ['data:/a'] }, { hostVolumes: [{ Name }] })), /data starts empty/);
});

test('a build goes on without a missing secret', () => {
  const web = { image: undefined, build: { context: './data', secrets: ['gone', 'small'] } };
  const first = plan(web, mounting());
  assert.match(notes(first), /the build secret gone is left out/);
  assert.doesNotMatch(JSON.stringify(first.stack.builds.get('web')), /gone/);
});

test('a tmpfs volume needs no Docker volume, unless it is shared or the project has one', () => {
  const web = { volumes: ['ram:/run/a'] };
  const configOf = ({ job }: ReleasePlan): string => JSON.stringify(tasksOf(job)[0]?.Config);
  for (const part of [/"type":"tmpfs"/, /"size":1048576/, /"mode":1023/, /"exec":true/])
    assert.match(configOf(plan(web)), part);
  const shared = plan(web, { node: { pin: { hostname: 'm1' } } }, { other: { image: 'b:1', ...web } });
  assert.match(configOf(shared), /"source":"shop_ram".*"type":"tmpfs"/);
  assert.deepEqual(shared.stack.hostVolumes, []);
  const old = plan(web, { volumes: 'docker', node: { pin: { hostname: 'm1' } } });
  assert.match(configOf(old), /shop_ram/);
  assert.equal(configOf(plan(web, { job: old.job })), configOf(old));
});

test('the request for -hostname names the host paths and their setting', () => {
  assert.throws(() => plan({ volumes: ['/srv/a:/a'] }), /-hostname.*allow_paths = \["a:\/srv\/a"\]/s);
});

const declaring = (holds: string | undefined, source = './data') => ({
  image: 'a:1',
  volumes: [{ type: 'bind', source, target: '/data', 'x-serai-mount': holds }],
});
const after = ({ job, stack }: ReleasePlan) => ({
  job,
  hostVolumes: stack.hostVolumes.map((Name) => ({ Name })),
});

test('a declaration keeps the volume, applies to its readers, and decides whether instances overlap', () => {
  for (const source of ['./data', './app.conf'])
    for (const holds of ['files', 'data']) {
      const first = plan(declaring(undefined, source));
      const reader = { image: 'b:1', volumes: [`${source}:/srv:ro`] };
      const { job, stack } = plan(declaring(holds, source), after(first), { reader });
      assert.deepEqual(stack.hostVolumes, first.stack.hostVolumes);
      assert.deepEqual(
        tasksOf(job).map(({ VolumeMounts }) => VolumeMounts?.[0]?.SeedMode),
        [holds, holds],
      );
      assert.equal(stack.uploads.get('reader')?.[0]?.holds, holds);
      assert.equal(Boolean(job.TaskGroups?.[0]?.Update?.Surge), holds === 'files');
      assert.equal(scalingProblem(job, 'web', 2) === undefined, holds === 'files');
    }
});

test('a wrong, contradictory or misplaced declaration is reported', () => {
  assert.throws(() => plan(declaring('file')), /of \/data must be "files" or "data"/);
  assert.throws(() => plan(declaring('files'), {}, { other: declaring('data') }), /both files and data/);
  assert.throws(
    () => plan({ volumes: [{ source: 'data', target: '/a', 'x-serai-mount': 'files' }] }),
    /type: bind/,
  );
  assert.match(notes(plan({ 'x-serai-mount': 'files' })), /"x-serai-mount" has no effect/);
  assert.equal(notes(plan(declaring('files'))), '');
});

test('a volume that started empty gets late files, unless they are data', () => {
  const withoutDirectory = (web: object, inspection: object = {}): ReleasePlan => {
    const text = JSON.stringify({ name: 'shop', services: { web: { restart: 'always', ...web } } });
    return plan({}, { ...inspection, source: { text, files: { ...files, localFile: () => undefined } } });
  };
  const first = withoutDirectory(declaring(undefined));
  const localData = plan(declaring(undefined), after(first))
    .stack.uploads.get('web')
    ?.map((each) => each.destination);
  const held = plan(declaring(undefined), { ...after(first), localData });
  assert.equal(held.hcl, first.hcl);
  assert.match(notes(held), /\.\/data has this machine's data, so it is not uploaded/);
  assert.equal(plan(declaring('data'), after(first)).hcl, first.hcl);

  for (const holds of ['files', undefined]) {
    const late = plan(declaring(holds), after(first));
    assert.deepEqual(late.stack.hostVolumes, first.stack.hostVolumes);
    assert.equal(late.stack.uploads.get('web')?.[0]?.isOwnerOnly, false);
    assert.equal(withoutDirectory(declaring(holds), after(late)).hcl, late.hcl);
  }
});

test("a node's path stays until its recorded source changes", () => {
  const path = '/old/test/data';
  const node = { pin: { hostname: 'm1' }, isThisMachine: true, allowsPaths: true };
  const planned = (source: string, PathSources: object | null): ReleasePlan =>
    plan({ volumes: [`${source}:/data`] }, { ...mounting(`${path}:/data`), node, record: { PathSources } });
  const recorded = { [path]: ['test/data'] };

  assert.deepEqual(Object.fromEntries(planned('./test//data/', recorded).stack.pathSources), recorded);
  assert.deepEqual(tasksOf(planned('./data', recorded).job)[0]?.Config?.['volumes'], ['/shop/data:/data']);
  assert.match(notes(planned('./data', recorded)), /stays behind in \/old\/test\/data/);
  assert.match(notes(planned('./data', null)), /\.\/data stays \/old\/test\/data/);
});

test('an unknown restart policy still means always, with a warning', () => {
  assert.equal(plan({ restart: 'No' }).hcl, plan({}).hcl);
  assert.match(notes(plan({ restart: 'No' })), /"No" is unknown, so the service always restarts/);
  for (const restart of ['no', 'on-failure:3', 'unless-stopped']) assert.equal(notes(plan({ restart })), '');
});

test('a service is down during its replacement if it has data', () => {
  const groupOf = (web: object) => must(plan(web).job.TaskGroups?.[0], 'group');
  const isDown = (before: object, next = before): boolean =>
    isDownWhileReplaced(groupOf(before), groupOf(next));
  const data = declaring('data');
  const startsFirst = { ...data, deploy: { update_config: { order: 'start-first' } } };

  assert.deepEqual([isDown(data), isDown(data, declaring('files'))], [true, false]);
  for (const web of [{}, { ports: ['81:80'] }, declaring('files'), startsFirst])
    assert.equal(isDown(web), false);
});

test('away from its node, a path stays with a warning if the Compose file may only have moved', () => {
  const planned = (source: string, recorded: string, more: object = {}): ReleasePlan =>
    plan(
      { volumes: [`${source}:/data`] },
      {
        ...mounting('/old/data:/data'),
        node: { pin: { hostname: 'm1' }, ...more },
        record: { PathSources: { '/old/data': [recorded] } },
      },
    );

  const moved = planned('../data', 'data');
  assert.deepEqual(tasksOf(moved.job)[0]?.Config?.['volumes'], ['/old/data:/data']);
  assert.match(notes(moved), /\.\.\/data stays \/old\/data/);
  assert.doesNotMatch(notes(planned('../data', '../data')), /stays/);
  assert.match(notes(planned('./data', 'old/data')), /stays behind/);
  assert.match(
    notes(planned('./data', '../data', { isThisMachine: true, allowsPaths: true })),
    /stays behind/,
  );
});

test('an emptied directory is uploaded only if it is declared as files', () => {
  const uploadsOf = (holds?: string): number => {
    const text = JSON.stringify({ name: 'shop', services: { web: declaring(holds) } });
    const source = { text, files: { ...files, localFile: () => local['./pg'] } };
    return plan({}, { ...after(plan(declaring(holds))), source }).stack.uploads.size;
  };
  assert.deepEqual(['files', 'data', undefined].map(uploadsOf), [1, 0, 0]);
});

test('only the release that first declares files warns about its undo', () => {
  const first = plan(declaring('files'), after(plan(declaring(undefined))));
  assert.match(notes(first), /undoing this release may not restore/);
  assert.equal(notes(plan(declaring('files'), after(first))), '');
});

test('only a release with new files can fail on a conflict, until it has succeeded', () => {
  const isChecked = (job: Job): boolean => groupRelease(job, 'web')?.HasNewSeeds === true;
  const { job } = plan(declaring(undefined));
  const first = withRelease(job, withRelease(plan({}).job, undefined));
  const stable = { ...first, Stable: true };
  assert.deepEqual(
    [first, withRelease(job, first), withRelease(job, stable), withRevertedRelease(stable, first)].map(
      isChecked,
    ),
    [true, true, false, false],
  );
});

test('a rollback names the version that it brings back, even if that was not stable', () => {
  const first = { ...withRelease(plan({}).job, undefined), Version: 3 };
  assert.equal(withRevertedRelease(first, { ...first, Version: 4 }).Release?.RestoredVersion, 3);
});

test('a mount setting that would lose its effect is rejected, unless the file accepts that', () => {
  const bind = { create_host_path: false, selinux: 'z' };
  const inspection = { node: { pin: { hostname: 'm1' } } };
  const isRejected = (web: object): boolean =>
    plan(web, inspection, { other: { image: 'b:1', volumes: ['/a'] } }).findings.some(
      ({ kind }) => kind === 'error',
    );
  for (const [key, web] of Object.entries({
    volumes_from: { volumes_from: ['other'] },
    size: { tmpfs: ['/t:size=10%'] },
    suid: { tmpfs: ['/t:noatime,suid'] },
    create_host_path: { volumes: [{ type: 'bind', source: '/srv', target: '/srv', bind }] },
  }))
    assert.deepEqual([isRejected(web), isRejected({ ...web, 'x-serai-ignore': [key] })], [true, false], key);
});
