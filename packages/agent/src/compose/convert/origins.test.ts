// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Task } from '@serai/api';
import { refilled } from '#model';
import { parseEnvFile } from '../read/env-file.ts';
import { projectFiles } from '../read/project.ts';
import { convertCompose } from './convert.ts';

/** Converts a project, and returns its items with `<NAME>` in place of each traced value. */
function trace(text: string, variables: Record<string, string>) {
  const stack = convertCompose({
    text,
    variables,
    files: {
      ...projectFiles('/', variables),
      envFile: (path, _, scope) => parseEnvFile('FILED=${PW}', path, variables, scope),
    },
  });
  const items = [...stack.secretItems].map(([key, item]) => {
    const given = { value: 'value' in item ? item.value : '', spans: stack.spans.get(key) ?? [] };
    return [key, refilled(given, (name) => `<${name}>`).value];
  });
  const exposed = stack.findings.flatMap((each) => /can see the value of (\w+)/.exec(each.text)?.[1] ?? []);
  return {
    items: Object.fromEntries(items),
    fixed: stack.fixedVariables.toSorted(),
    exposed,
    hcl: stack.hcl,
  };
}

test('names are traced by position, although all have the same value', () => {
  const { items, fixed, exposed } = trace(
    `
x-env: &env ["URL=postgres://$USER:\${PW}@db", DB=postgres, PW, "MODE=\${MODE:-fast}"]
services:
  db:
    image: postgres:\${TAG}
    environment: *env
    env_file: db.env
    command: !override run "--password=\${PW}"
    healthcheck: { test: "ping -U $USER" }
    secrets: [login]
    configs: [ini]
    volumes: ["data:/data"]
volumes: { data: { x-serai-backup: { dump_command: "dump -p$PW", restore_command: load } } }
secrets: { login: { environment: PW } }
configs: { ini: { content: "pw=$PW" } }`,
    { USER: 'postgres', PW: 'postgres', TAG: '17' },
  );
  assert.deepEqual(items, {
    db__URL: 'postgres://<USER>:<PW>@db',
    db__DB: 'postgres',
    db__PW: '<PW>',
    db__MODE: '<MODE>',
    db__FILED: '<PW>',
    db__COMPOSE_SECRET: '--password=<PW>',
    db__COMPOSE_SECRET_2: 'ping -U <USER>',
    login: '<PW>',
    ini: 'pw=<PW>',
  });
  assert.deepEqual({ fixed, exposed }, { fixed: ['TAG'], exposed: [] });
});

test('a name is fixed if it is tested, has variables in its default, split into words, or shares an item', () => {
  const text =
    'services: { a: { image: a, command: "run $A $B $ARGS", environment: ["X=${C:+on}${D:-$E}"] } }';
  assert.deepEqual(trace(text, { A: 'same', B: 'same', ARGS: '-x -y', E: 'e' }).fixed, [
    'A',
    'ARGS',
    'B',
    'C',
    'D',
  ]);
});

test('a value stays out of the job when splitting the command changes it', () => {
  for (const PW of ['HUSH\\word', 'HUSH word', 'HUSH&word'])
    assert.doesNotMatch(trace('services: { a: { image: a, command: run --pw=$PW } }', { PW }).hcl, /HUSH/);
});

test('a secret in a public key gets a warning, and one in a label file is concealed', () => {
  const traced = (setting: string) => trace(`services: { a: { image: a, ${setting} } }`, { PW: 'hush' });
  assert.deepEqual(traced('hostname: $PW').exposed, ['PW']);
  const { items, exposed, hcl } = traced('label_file: labels');
  assert.deepEqual([items, exposed], [{ a__COMPOSE_SECRET: '<PW>' }, []]);
  assert.doesNotMatch(hcl, /hush/);
});

test('only what the files write literally stays in the job, however a value is quoted or split', () => {
  const command = 'run postgres $U --a=$SHORT "--b=\'$QUOTED"';
  const variables = { U: 'postgres', SHORT: 'x y', QUOTED: 'q" "r' };
  const { hcl, items } = trace(
    JSON.stringify({ services: { a: { image: 'a', command, labels: ['$PAIR'] } } }),
    {
      ...variables,
      PAIR: 'k=v',
    },
  );
  assert.deepEqual(Object.values(items), ['<U>', '--a=x', 'y', "--b='q", 'r', 'v']);
  assert.match(hcl, /args = \["postgres"(, "\$\$\{COMPOSE_SECRET(_\d)?\}"){5}\]/);
});

test('paths, omitted keys and arguments that match by chance get no warning', () => {
  const text =
    'services: { a: { image: a, working_dir: $PWD, hostname: $HOST, domainname: $HOST, command: $ARGS } }';
  assert.deepEqual(trace(text, { PWD: '/srv/shop', HOST: 'shop', ARGS: 'serve shop' }).exposed, []);
});

test('a backup command fixes the names that it cannot tell apart', () => {
  const text = `
services: { db: { image: a, environment: { X: $A, Y: $B }, volumes: ["data:/data"] } }
volumes: { data: { x-serai-backup: { dump_command: "dump -p$B $C", restore_command: load } } }`;
  assert.deepEqual(trace(text, { A: 'same', B: 'same', C: 'own' }).fixed, ['A', 'B']);
  assert.deepEqual(trace(text, { A: 'first', B: 'second', C: 'own' }).fixed, []);
});

test('an unset variable in an env file is not named, since it may be part of a password', () => {
  assert.deepEqual(trace('services: { a: { image: a, env_file: a.env } }', {}).items, {
    a__FILED: '<FILED>',
  });
});

test('what the running task shows stays in the job only if hiding it would be the only change', () => {
  const task = make(Task, {
    Config: { command: 'app', args: ['--a=x', '${COMPOSE_SECRET}', 'hush'], labels: [{ k: 'v' }] },
  });
  const convert = (variables: Record<string, string>): string =>
    convertCompose({
      text: 'services: { a: { image: a, command: app --a=$SPLIT $WHOLE, labels: { k: $LABEL } } }',
      variables,
      earlier: new Map([['a', { task, node: undefined, binds: new Map() }]]),
    }).hcl;
  assert.match(convert({ SPLIT: 'x y', WHOLE: 'hush', LABEL: 'v' }), /^(?!.*hush).*"--a=x".*k = "v"/s);
  assert.doesNotMatch(convert({ SPLIT: 'new y', LABEL: 'new' }), /new/);
});
