// SPDX-License-Identifier: MPL-2.0
// Every key of the Compose specification is either in the project that is compared with Docker Compose, rejected, or warned about.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { AppError } from '#base';
import { type ComposeKeyRule, composeKeys, concealedKeys, convertCompose, publicKeys } from '#compose';
import { projectDirectory } from './compared-project.ts';
import { composeKeysFile } from './schema-keys.ts';

/** Values for keys where a generic sample of their type is not valid, by path suffix. */
const samples: readonly (readonly [RegExp, unknown])[] = [
  [/^include$/, ['other.yaml']],
  [/create_host_path$|enable_ipv4$/, false],
  [/^include.*path$/, 'other.yaml'],
  [/extends$/, 'b'],
  [/extends\.service$/, 'c'],
  [/extends\.file$/, 'other.yaml'],
  [/\.(depends_on|volumes_from)$/, ['b']],
  [/depends_on.*condition$/, 'service_completed_successfully'],
  [/\*\.links$/, ['b:alias']],
  [/\*\.networks$/, ['closed']],
  [/^(secrets|configs).*environment$/, 'M'],
  [/\*\.(secrets|configs)$/, ['n']],
  [/\*\.(secrets|configs)\.\[\]\.source$/, 'm'],
  [/\.(ports|expose)$/, ['80']],
  [/\.host_ip$/, '127.0.0.1'],
  [/\.network_mode$/, 'none'],
  [/\*\.volumes$/, ['/data']],
  [/volumes\.\[\]\.type$/, 'tmpfs'],
  [/volumes\.\[\]\.source$/, 'n'],
  [/\.propagation$/, 'rslave'],
  [/\.selinux$/, 'z'],
  [/\.(healthcheck\.test)$/, ['CMD', 'other']],
  [/\.(delay|monitor|interval|timeout)$/, '7s'],
  [/\.start_period$/, '7m'],
  [/\.order$/, 'stop-first'],
  [/\.failure_action$/, 'pause'],
  [/\.restart_policy\.condition$/, 'any'],
  [/deploy\.mode$/, 'global'],
  [/\.constraints$/, ['node.labels.disk == ssd']],
  [/\.pull_policy$/, 'always'],
  [/\.format$/, 'raw'],
  [/\.required$/, false],
  [/\.ulimits$/, { nofile: 7 }],
  [/\.capabilities$/, ['gpu']],
  [/\.build\.args$/, ['A=b']],
  [/\.gpus$/, 'all'],
  [/\.cpu_(quota|period|shares)$/, 7_000],
  [/\.(post_start|pre_stop)$/, [{ command: 'hook' }]],
  [/\.\[\]\.environment$/, ['A=b']],
  [/(memory|mem_limit|mem_reservation)$/, '777m'],
];

/** Other keys that a mapping requires besides the tested one, by path suffix. */
const siblings: readonly (readonly [RegExp, object])[] = [
  [/^include\.\[\]$/, { path: 'sub/other.yaml' }],
  [/\.extends$/, { service: 'b' }],
  [/\.depends_on\.\*$/, { condition: 'service_healthy' }],
  [/\.(post_start|pre_stop)\.\[\]$/, { command: 'hook' }],
  [/\.healthcheck$/, { test: ['CMD', 'check'] }],
  [/\.ports\.\[\]$/, { target: 81, published: '81' }],
  [/\.volumes\.\[\]$/, { type: 'volume', target: '/data' }],
  [/\*\.devices\.\[\]$/, { source: '/dev/a' }],
  [/reservations\.devices\.\[\]$/, { capabilities: ['gpu'] }],
  [/\.env_file\.\[\]$/, { path: 'missing.env', required: false }],
  [/^services.*\.(secrets|configs)\.\[\]$/, { source: 'n' }],
];

const types = new Map(
  readFileSync(composeKeysFile, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => line.split(' ') as [string, string]),
);

function sampleOf(path: string): unknown {
  const type = types.get(path) ?? '';
  const special = samples.find(([pattern]) => pattern.test(path));
  if (special) return special[1];
  if (type.includes('boolean')) return true;
  if (/number|integer/.test(type)) return 7;
  if (type.includes('string')) return '7';
  return type.includes('array') ? ['seven'] : { seven: '7' };
}

/** Returns a project in which the key at `path` has `value`. The tested service is `a`, and other objects are `n`. */
function projectWith(path: string, value: unknown): object {
  const steps = path.split('.');
  const put = (into: unknown, at: number): unknown => {
    const step = steps[at];
    if (step === undefined) return value;
    if (step === '[]') return [put(undefined, at + 1)];
    const here = steps.slice(0, at).join('.');
    const own = { ...siblings.find(([pattern]) => pattern.test(here))?.[1], ...(into as object) } as Record<
      string,
      unknown
    >;
    if (/\.volumes\.\[\]$/.test(here) && (step === 'bind' || step === 'tmpfs'))
      Object.assign(own, step === 'bind' ? { type: step, source: '/srv' } : { type: step });
    if (/format$/.test(path) && step === 'format') own['path'] = 'app.env';
    const name = step !== '*' ? step : here === 'services' ? 'a' : here.endsWith('depends_on') ? 'b' : 'n';
    // A secret or config has one source.
    if (/^(secrets|configs)\.\*$/.test(here) && /file|content|external/.test(step)) delete own['environment'];
    return { ...own, [name]: put(own[name], at + 1) };
  };
  const b = { image: 'b', expose: [80], volumes: ['n:/volume'], secrets: ['n'], configs: ['n'] };
  const sources = { n: { environment: 'N' }, m: { environment: 'M' } };
  const services = {
    a: { image: 'a', ...(path.endsWith('memswap_limit') && { mem_limit: '1g' }) },
    b,
    c: { image: 'c', user: 'c', networks: ['n'] },
  };
  return put(
    {
      services,
      volumes: { n: {} },
      networks: { n: {}, closed: { internal: true } },
      secrets: sources,
      configs: sources,
    },
    0,
  ) as object;
}

function resultOf(project: object): { readonly hcl: string; readonly messages: readonly string[] } {
  try {
    const {
      hcl,
      findings,
      before,
      secrets = '',
    } = convertCompose({
      text: JSON.stringify(project),
      prefersBuild: true,
      variables: { N: 'one', M: 'two', MARKER: 'hushmarker' },
      files: {
        absolute: (path) => path,
        readFile: (path) =>
          path.endsWith('.yaml')
            ? 'services: { b: { user: other }, d: { image: "d:${TAG}", volumes: [".:/d"] } }'
            : `TAG=${path}`,
        envFile: (path, isRaw) => (path === 'missing.env' ? undefined : { FROM: path, RAW: String(isRaw) }),
        localFile: (path) => (path === '/srv' ? undefined : { mode: 0o644, text: 'text' }),
        variable: (name) => ({ N: 'one', M: 'two' })[name],
      },
    });
    return { hcl, messages: [...findings.map((each) => each.text), ...before, secrets] };
  } catch (error) {
    assert.ok(error instanceof AppError && error.code === 'invalid', String(error));
    return { hcl: '', messages: [error.message] };
  }
}

test('the key list contains the keys of the Compose specification', () => {
  assert.ok(types.size >= 353, `${types.size} keys`);
  assert.equal(types.get('services.*.deploy.placement.constraints'), 'array');
});

const isBelow = (path: string, parent: string): boolean => path.startsWith(`${parent}.`);
const listed = composeKeys.flatMap(({ paths }) => paths);
const rulesFor = (path: string): ComposeKeyRule[] =>
  composeKeys.filter(({ paths, support }) =>
    paths.some((each) => each === path || (['rejected', 'warned'].includes(support) && isBelow(path, each))),
  );
const keysThatAre = (support: ComposeKeyRule['support']): string[] =>
  [...types.keys()].filter((path) => rulesFor(path)[0]?.support === support);

test('the table has one rule for every key of the specification, and no other', () => {
  const leaves = [...types.keys()].filter((path) => !listed.some((each) => isBelow(each, path)));
  assert.deepEqual(
    leaves.filter((path) => rulesFor(path).length !== 1),
    [],
  );
  assert.deepEqual(
    listed.filter((path) => !types.has(path)),
    [],
  );
});

test('every key that is not honored gets its error or warning', () => {
  const silent = [...keysThatAre('rejected'), ...keysThatAre('warned')].filter((path) => {
    const { paths, text, support } = rulesFor(path)[0] ?? assert.fail();
    const name = paths
      .find((each) => each === path || isBelow(path, each))
      ?.split('.')
      .at(-1);
    return !resultOf(projectWith(path, sampleOf(path))).messages.some((each) =>
      each.includes(`${name}" ${support === 'rejected' ? 'is not supported: ' : ''}${text}`),
    );
  });
  assert.deepEqual(silent, []);
});

test('every honored key is in the project that is compared with Docker Compose', () => {
  const has = (value: unknown, [step, ...rest]: readonly string[]): boolean =>
    step === undefined ||
    (typeof value === 'object' &&
      Object.entries(value ?? {}).some(([key, item]) => ['*', '[]', key].includes(step) && has(item, rest)));
  const files = ['compose.yaml', 'unstarted.yaml'].map((name) =>
    parse(readFileSync(join(projectDirectory, name), 'utf8'), { merge: true }),
  );
  assert.deepEqual(
    keysThatAre('honored').filter((path) => !files.some((file) => has(file, path.split('.')))),
    [],
  );
});

test('every other key changes the result, unless it has no effect in Compose either', () => {
  const silent = [...keysThatAre('honored'), ...keysThatAre('swarm')].filter((path) => {
    // Docker's tools get the values of a build, and the platform is checked against the nodes.
    if (rulesFor(path)[0]?.text.startsWith('No effect') || /\.build\.\w+\.|\.platform$/.test(path))
      return false;
    const withKey = resultOf(projectWith(path, sampleOf(path)));
    return (
      withKey.hcl === '' || JSON.stringify(withKey) === JSON.stringify(resultOf(projectWith(path, undefined)))
    );
  });
  assert.deepEqual(silent, []);
});

test('a value of .env reaches the job only through a public key, or with a warning', () => {
  const marker = '${MARKER}';
  const forms = [marker, `/${marker}`, [marker], [`a=${marker}`], ['CMD', marker], { a: marker }];
  const isAmong = (keys: readonly string[], path: string): boolean =>
    keys.some((key) => isBelow(`${path.replaceAll('.[]', '')}.`, key));

  const warned = new Set<string>();
  for (const path of listed.filter((each) => !isAmong(publicKeys, each))) {
    const results = forms.map((form) => resultOf(projectWith(path, form)));
    if (isAmong(concealedKeys, path))
      assert.ok(
        results.some(({ hcl, messages }) => hcl && messages.at(-1)?.includes('hushmarker')),
        `${path} is stored`,
      );

    // The name of a label or variable is public.
    for (const { messages } of results.filter(({ hcl }) => /hushmarker(?!"? =)/.test(hcl))) {
      assert.match(messages.join(), /all who may read jobs can see the value of MARKER/, path);
      warned.add(path);
    }
  }
  assert.deepEqual([...warned], ['volumes.*.driver_opts', 'volumes.*.labels']);
});
