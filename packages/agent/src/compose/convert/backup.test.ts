// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Job, second } from '@serai/api';
import { systemRandom } from '#base';
import { parseJob } from '#jobspec';
import { backupPolicyOf, canonicalizeJob, tasksUpdated, validateJob, volumeUses } from '#model';
import { convertCompose } from './convert.ts';

function parse(hcl: string): Job {
  const { job } = parseJob(
    { source: hcl, filename: 'x.hcl', variables: [], varFiles: [], env: {}, strict: true, hcl1: false },
    { random: systemRandom, files: { read: () => assert.fail('reads nothing') } as never },
  );
  const parsed = canonicalizeJob(job);
  assert.deepEqual(validateJob(parsed).errors, []);
  return parsed;
}

function convert(data: string, { logs = '', more = '', volumes = 'host' as 'host' | 'docker' } = {}): Job {
  const text = `services:
  db: { image: "postgres:17", volumes: ["data:/data", "logs:/logs"] }
  ${more}
volumes: { data: { ${data} }, logs: { ${logs} } }`;
  const { hcl, findings } = convertCompose({
    text,
    directoryName: 'shop',
    volumes,
    variables: { PASSWORD: 'hunter2' },
  });
  assert.doesNotMatch(JSON.stringify(findings), /x-serai/);
  return parse(hcl);
}

test('each volume of a service has its own backup policy, and changing it restarts nothing', () => {
  for (const volumes of ['host', 'docker'] as const) {
    const logs = 'x-serai-backup: { mode: stop, max_pause: 5s, interval: 10m }';
    const job = convert('x-serai-backup: postgres', { logs, volumes });
    assert.deepEqual(
      volumeUses(job, job.TaskGroups?.[0] ?? assert.fail(), 'shop.db[0]').map((use) => backupPolicyOf([use])),
      [
        { Mode: 'dump', MaxPause: 60 * second },
        { Mode: 'stop', MaxPause: 5 * second, Interval: 600 * second },
      ],
    );
    for (const other of ['', 'x-serai-backup: off'])
      assert.ok(!tasksUpdated(convert(other, { volumes }), job, 'db'));
  }
});

test('a dump runs in one of the services that write to its volume', () => {
  const more = 'tool: { image: "tool:1", volumes: ["data:/data"] }';
  assert.throws(() => convert('x-serai-backup: mysql', { more }), /needs "service" .*db or tool/);
  const job = convert('x-serai-backup: { service: tool, dump_command: dump -a, restore_command: [load] }', {
    more,
  });
  assert.deepEqual(
    job.TaskGroups?.map(({ Tasks }) => Tasks?.[0]?.Backup?.DumpCommand),
    [undefined, ['dump', '-a']],
  );
});

test('a backup policy that would have no effect is rejected', () => {
  assert.throws(() => convert('x-serai-backup: { max-pause: 5s }'), /unknown key "max-pause"/);
  assert.throws(() => convert('x-serai-backup: { recipe: "" }'), /needs a value/);
  assert.throws(() => convert('x-serai-backup: oracle'), /one of postgres/);
  assert.throws(() => convert('x-serai-backups: off'), /misspelled/);
  assert.throws(() => convert('x-serai-backup: live, driver: nfs'), /not backed up/);
  assert.throws(() => convert('', { more: 'a: { image: a, x-serai-backup: off }' }), /belongs on a volume/);
});

test("a dump command's password stays out of the job", () => {
  const job = convert('x-serai-backup: off', {
    logs: `x-serai-backup: { dump_command: "dump -p \${PASSWORD}", restore_command: load }`,
  });
  assert.doesNotMatch(JSON.stringify(job), /hunter2/);
  assert.equal(job.TaskGroups?.[0]?.Tasks?.[0]?.Backup?.ForVolumes?.[0]?.DumpCommand?.length, 3);
});

test("a dump command reads a password from the service's environment, and restarts nothing", () => {
  const more = `tool: { image: "tool:1", volumes: ["data:/data"], environment: { PW: "\${PASSWORD}" } }`;
  const job = convert(
    `x-serai-backup: { service: tool, dump_command: "dump -p\${PASSWORD}", restore_command: load }`,
    { more },
  );
  assert.deepEqual(job.TaskGroups?.[1]?.Tasks?.[0]?.Backup?.DumpCommand, ['dump', `-p\${PW}`]);
  assert.ok(!tasksUpdated(convert('', { more }), job, 'tool'));
});

test("an escaped variable in a dump command is left to the command's shell", () => {
  const job = convert(`x-serai-backup: { dump_command: [sh, -c, "dump $\${PW}"], restore_command: load }`);
  assert.equal(job.TaskGroups?.[0]?.Tasks?.[0]?.Backup?.DumpCommand?.[2], `dump \${COMPOSE_DOLLAR}{PW}`);
});

test('a dump or restore string that needs a shell is rejected, without quoting it', () => {
  const cut = [
    'save hunter2 && cat f',
    'cat >hunter2',
    'dump | hunter2',
    'a; hunter2',
    'a <hunter2',
    'a\nhunter2',
  ];
  const whole = [
    'sh -c "a && b"',
    "sh -c 'a\nb'",
    "load 'a>b'",
    'load a\\|b',
    '\ndump;\n',
    ['sh', '-c', 'a | b'],
  ];
  for (const key of ['dump_command', 'restore_command']) {
    const message = RegExp(`^(?!.*hunter2).* volume data .*${key}.*\\[sh, -c, .*backups .*may be incomplete`);
    for (const command of cut)
      assert.throws(() => convertDump({ dump_command: 'dump', [key]: command }, {}), { message }, command);
    for (const command of whole) convertDump({ dump_command: 'dump', [key]: command }, {});
  }
});

test('a password with characters that split a command stays out of the job and of errors', () => {
  const convertWith = (PW: string) => {
    const text = `services: { db: { image: "db:1", volumes: ["data:/data"] } }
volumes: { data: { x-serai-backup: { dump_command: "dump -p\${PW} db", restore_command: load } } }`;
    return convertCompose({ text, directoryName: 'shop', volumes: 'host', variables: { PW } });
  };
  assert.doesNotMatch(convertWith('longprefix123\\x').hcl, /longprefix/);
  assert.throws(() => convertWith('longprefix123&x'), /^(?!.*longprefix).*list of its arguments/);
  assert.throws(() => convertWith("longprefix123'x"), /^(?!.*longprefix).*"dump" has no closing '/);
});

/** Converts a project whose volume has these commands. `earlier` is the `backup` block that its task has so far. */
function convertDump(policy: object, variables: Record<string, string>, earlier?: object) {
  const text = JSON.stringify({
    services: {
      db: { image: 'db:1', volumes: ['data:/data'], environment: { USER: 'backup', PW: '${PW:-}' } },
    },
    volumes: { data: { 'x-serai-backup': { restore_command: 'load', ...policy } } },
  });
  const service = { task: { Backup: earlier } as never, node: undefined, binds: new Map() };
  const { hcl } = convertCompose({
    text,
    directoryName: 'shop',
    volumes: 'host',
    variables,
    ...(earlier && { earlier: new Map([['db', service]]) }),
  });
  return { hcl, backup: parse(hcl).TaskGroups?.[0]?.Tasks?.[0]?.Backup ?? assert.fail() };
}

test("a URL's password stays out of the job if its user name is in the service's environment", () => {
  const URL = 'db://backup:S3cretPass@localhost/app';
  for (const word of ['${URL}', '--url=${URL}?ssl=on']) {
    const policy = { dump_command: ['dump', word] };
    const first = convertDump(policy, { URL });
    assert.doesNotMatch(first.hcl, /S3cret/);
    assert.deepEqual(convertDump(policy, { URL }, first.backup), first);
  }
});

test('a concealed text stays so if it is also in plain text elsewhere', () => {
  for (const [policy, variables] of [
    [{ dump_command: 'dump ${ARGS}', restore_command: 'load -d store' }, { ARGS: '-d "store"' }],
    [{ dump_command: 'dump ${DIR}/store/' }, { DIR: '/store/backup' }],
  ] as const) {
    const first = convertDump(policy, variables);
    assert.deepEqual(convertDump(policy, variables, first.backup), first);
  }
});

test('a password stays out of the job if splitting the command removes its escapes or quotes', () => {
  for (const PW of ['Xy3\\nK9pLm2q', 'K9\\pLm\\2q', 'K9"pLm"2q'])
    assert.doesNotMatch(convertDump({ dump_command: 'dump -p${PW} db' }, { PW }).hcl, /K9pLm/, PW);
});

test('a command keeps the variables that Serai 0.6.0 gave it while they yield the same words', () => {
  const policy = { dump_command: ['dump', '${URL}', 'backup', '${PW}:${OTHER}'] };
  const DumpCommand = ['dump', 'db://app:${PW}@localhost/app', '${USER}', '${PW}${COMPOSE_SECRET}'];
  const earlier = { Volume: 'data', DumpCommand };
  const convertUrl = (URL: string) => convertDump(policy, { URL, PW: 'first', OTHER: 'other' }, earlier);
  assert.deepEqual(convertUrl('db://app:first@localhost/app').backup.DumpCommand, DumpCommand);

  for (const rest of [
    'S3cret@localhost',
    '@S3cret@localhost',
    '@localhost?sslpassword=S3cret',
    '@localhost?a=b&sig=S3cret',
    '@localhost;token=S3cret',
    '@localhost/?authMechanismProperties=AWS_SESSION_TOKEN:S3cret',
  ])
    assert.doesNotMatch(convertUrl(`db://app:first${rest}`).hcl, /S3cret/, rest);
  // Splitting changes this password, so the variable does not stand for it.
  const PW = 'S3cret\\x';
  const split = convertDump({ dump_command: 'dump ${URL}' }, { PW, URL: `db://app:${PW}@localhost` });
  assert.doesNotMatch(split.hcl, /S3cret/);
});
