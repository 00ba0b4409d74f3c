// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import type { Job, Task, TaskGroup } from '@serai/api';
import fc from 'fast-check';
import { systemRandom } from '#base';
import { parseJob } from '#jobspec';
import { canonicalizeJob, tasksUpdated, validateJob } from '#model';
import { mockJob } from '#testing';
import { type ComposeProject, convertCompose } from './convert.ts';
import type { ConvertedStack } from './stack.ts';

const modes: Readonly<Record<string, number>> = {
  './site.conf': 0o644,
  './app.log': 0o644,
  './fullchain.pem': 0o644,
  './start.sh': 0o755,
  './owner.sh': 0o744,
  './private.txt': 0o600,
};

interface Result extends ConvertedStack {
  readonly parsed: Job;
  readonly groups: readonly TaskGroup[];
  readonly tasks: readonly Task[];
  readonly notes: string;
}

function convertText(text: string, options: Omit<ComposeProject, 'text'> = {}): Result {
  const stack = convertCompose({
    text,
    directoryName: 'shop',
    files: {
      absolute: (path) => path.replace(/^\./, '/srv'),
      readFile: () => 'services: { app: { image: "a:1" } }',
      envFile: (path) => (path === 'app.env' ? { FROM_FILE: '1' } : undefined),
      localFile: (path) => (modes[path] ? { text: 'text', mode: modes[path], uid: 999, gid: 70 } : undefined),
      variable: (name) => options.variables?.[name],
    },
    ...options,
  });
  const { job } = parseJob(
    { source: stack.hcl, filename: 'x.hcl', variables: [], varFiles: [], env: {}, strict: true, hcl1: false },
    { random: systemRandom, files: { read: () => assert.fail('reads nothing') } as never },
  );
  const parsed = canonicalizeJob(job);
  assert.deepEqual(validateJob(parsed).errors, []);
  const groups = parsed.TaskGroups ?? [];
  const notes = stack.findings.map((each) => each.text).join('\n');
  return { ...stack, parsed, groups, tasks: groups.flatMap(({ Tasks }) => Tasks ?? []), notes };
}

/** Converts services, whose images are named after them. `top` has the file's other sections. */
function convert(
  services: Readonly<Record<string, object>>,
  top: object = {},
  options: Omit<ComposeProject, 'text'> = {},
): Result {
  const entries = Object.entries(services).map(([name, each]) => [name, { image: name, ...each }]);
  return convertText(JSON.stringify({ services: Object.fromEntries(entries), ...top }), options);
}

const itemsOf = ({ secrets = '{}' }: Result): unknown => (JSON.parse(secrets) as { Items?: unknown }).Items;

test('anchors, merge keys, profiles and extends are applied', () => {
  const text = `
x-common: &common { restart: "on-failure:5", user: "1000" }
services:
  a: { <<: *common, image: "a:1" }
  b: { extends: { file: ./base.yaml, service: app }, command: ["x"] }
  c: { image: "c:1", profiles: [debug] }
`;
  const { tasks, notes } = convertText(text);
  const [a, b] = tasks;
  assert.deepEqual([a?.User, a?.RestartPolicy?.Attempts, a?.RestartPolicy?.Mode], ['1000', 5, 'fail']);
  assert.equal(b?.Config?.['image'], 'a:1');
  assert.match(notes, /c: left out, since it belongs to another profile/);
  assert.equal(convertText(text, { profiles: ['debug'] }).tasks.length, 3);
});

test('every key that is not converted is reported, at any depth', () => {
  const a = {
    'x-own': 1,
    future_key: 1,
    deploy: { replicas: 1, rollback_config: { delay: '1s' } },
    ports: [{ target: 80, mode: 'ingress' }],
    networks: { n: { ipv4_address: '10.0.0.9' } },
  };
  const top = { models: { m: { model: 'x' } }, networks: { n: { driver: 'macvlan' } } };
  const keysOf = ({ findings }: Result, wanted: string): unknown[] =>
    findings.flatMap(({ kind, text }) => (kind === wanted && /"(.*?)" is /.exec(text)?.[1]) || []).sort();
  const result = convert({ a }, top);
  assert.deepEqual(keysOf(result, 'difference'), ['deploy.rollback_config', 'models', 'ports.mode']);
  assert.deepEqual(keysOf(result, 'error'), ['future_key', 'networks.n.driver', 'networks.n.ipv4_address']);
  assert.match(
    result.notes,
    /^a: "future_key" is unknown: .* add "x-serai-ignore: \[future_key\]" to the service$/m,
  );

  const acknowledged = convert(
    { a: { ...a, 'x-serai-ignore': ['future_key', 'address'] }, b: { future_key: 1, pid: 'service:a' } },
    { ...top, 'x-serai-ignore': ['networks.n.driver'] },
  );
  assert.deepEqual(
    acknowledged.findings.flatMap(({ kind, text }) => (kind === 'error' ? text.split(' ', 2).join(' ') : [])),
    ['b: "pid"', 'a: "networks.n.ipv4_address"', 'b: "future_key"'],
  );
});

test('a value that would lose its effect is rejected', () => {
  for (const [a, named] of [
    [{ entrypoint: [] }, /an empty "entrypoint"/],
    [{ oom_score_adj: -500 }, /"oom_score_adj" -500/],
    [{ gpus: [{ device_ids: ['1'] }] }, /"device_ids"/],
    [{ healthcheck: { start_period: 'soon' } }, /"healthcheck.start_period" is soon/],
  ] as const)
    assert.match(convert({ a }).findings.find(({ kind }) => kind === 'error')?.text ?? '', named);
});

test('a rejected key is accepted with a value that changes nothing', () => {
  const isRejected = (a: object, driver_opts = {}): boolean =>
    convert({ a }, { networks: { n: { driver_opts } } }).findings.some(({ kind }) => kind === 'error');
  assert.deepEqual(
    ['1024m', '2g', -1].map((memswap_limit) => isRejected({ mem_limit: '1g', memswap_limit })),
    [false, true, true],
  );
  assert.deepEqual(
    ['name', 'enable_icc'].map((name) => isRejected({}, { [`com.docker.network.bridge.${name}`]: 'false' })),
    [false, true],
  );
});

test('the CPU keys set a limit and a weight', () => {
  const cpuOf = (a: object): unknown[] => {
    const { Config, Resources } = convert({ a }).tasks[0] ?? {};
    return [Config?.['cpu_cfs_quota'], Config?.['cpu_cfs_period'], Resources?.CPU];
  };
  assert.deepEqual(cpuOf({ cpu_quota: 20_000, cpu_period: '50000', cpu_shares: 512 }), [20_000, 50_000, 50]);
  assert.deepEqual(cpuOf({ cpu_quota: 20_000, cpus: 0.1, cpu_shares: 2 }), [10_000, undefined, 1]);
  assert.deepEqual(cpuOf({ cpu_quota: -1, cpu_shares: 0 }), [undefined, undefined, 100]);
  assert.throws(() => cpuOf({ cpu_period: '1s' }), /service "a": "cpu_period" must be a whole number from/);
});

test('hooks become commands of the task, without their values', () => {
  const hook = {
    command: 'login ${PW}',
    user: 0,
    privileged: true,
    working_dir: '/w',
    environment: ['A=hunter2'],
  };
  const a = { post_start: [hook], pre_stop: [{ command: ['one'] }, { command: 'two $$HOME' }] };
  const { tasks, hcl, spans, fixedVariables } = convert({ a }, {}, { variables: { PW: 'hunter3' } });
  assert.partialDeepStrictEqual(tasks[0], {
    PostStart: [
      {
        Command: 'login',
        Args: ['${COMPOSE_SECRET}'],
        User: '0',
        Privileged: true,
        WorkDir: '/w',
        Env: { A: '${COMPOSE_SECRET_2}' },
      },
    ],
    PreStop: { Command: 'one' },
    LaterPreStops: [{ Command: 'two', Args: ['$HOME'] }],
  });
  assert.doesNotMatch(hcl, /hunter/);
  assert.deepEqual([spans.get('a__COMPOSE_SECRET')?.[0]?.Name, fixedVariables], ['PW', []]);
  assert.throws(() => convert({ a: { pre_stop: ['stop'] } }), /hook 1 of "pre_stop" has no command/);
});

test('errors name their place and their fix', () => {
  for (const [text, error] of [
    ['services:\n  a: { image: x\n', /compose.yaml:\d+:\d+: /],
    ['a: 1', /there are no services/],
    ['services: { a: { image: "${X:?say which}" } }', /X is needed: say which/],
    ['services: { a: { image: x, ports: [wat] } }', /service "a": "wat" is not a port mapping/],
    ['services: { a: { extends: b }, b: { extends: a } }', /in a circle/],
    ['services: { a: { image: a, volumes: ["typo:/a"] } }', /"typo" is not defined/],
    ['services: { a: { image: a, network_mode: "container:vpn" } }', /cannot be converted/],
    ['services: { a: { image: a, devices: ["nvidia.com/gpu=all"] } }', /the CDI device .* use "gpus"/],
    ['services: { a: { image: a, volumes: ["/srv/Mu\u0308nchen:/d"] } }', /normal form C/],
    ['services: { a: { image: a, volumes: ["/srv/$${NOMAD_TASK_NAME}:/d"] } }', /as a variable/],
  ] as const)
    assert.throws(() => convertText(text), error);
});

test('a port is published only for the protocols and addresses that the file lists', () => {
  const published = (...ports: string[]): string[] => {
    const network = convert({ game: { ports } }).groups[0]?.Networks?.[0];
    return [...(network?.ReservedPorts ?? []), ...(network?.DynamicPorts ?? [])].map(
      ({ HostNetwork, Value, To, Protocol }) => `${HostNetwork}:${Value}:${To}/${Protocol || 'both'}`,
    );
  };
  assert.deepEqual(published('127.0.0.1:27015:27015', '27015:27015/udp'), [
    'loopback:27015:27015/tcp',
    'default:27015:27015/udp',
  ]);
  assert.deepEqual(published('53:53', '53:53/udp'), ['default:53:53/both']);
  assert.deepEqual(published('8091:80', '8092:80'), ['default:8091:80/tcp', 'default:8092:80/tcp']);
  assert.deepEqual(published('80', '80/udp'), ['default:0:80/tcp', 'default:0:80/udp']);
  assert.deepEqual(published('9303:83/sctp'), []);
  assert.match(convert({ a: { ports: ['9303:83/sctp'] } }).notes, /83\/sctp is not supported/);
  const { hostNetworks } = convert({ a: { ports: ['10.0.0.5:80:80'] } });
  assert.deepEqual([...hostNetworks], [['ip-10-0-0-5', '10.0.0.5/32']]);
});

test('closed networks stay closed', () => {
  const services = {
    web: { networks: ['front', 'back'] },
    db: { networks: ['back'], ports: ['5432:5432'] },
    c: { network_mode: 'none' },
    d: { network_mode: 'service:c' },
  };
  const top = { networks: { front: {}, back: { internal: true } } };
  const { groups, hcl } = convert(services, top);
  assert.deepEqual(
    groups.map(({ Tasks, Networks }) => [
      Tasks?.length,
      Networks?.[0]?.Mode,
      Boolean(Networks?.[0]?.Internal),
    ]),
    [
      [1, 'cluster', false],
      [1, 'cluster', true],
      [2, 'none', false],
    ],
  );
  assert.doesNotMatch(hcl, /5432/);
  assert.doesNotMatch(convert(services, top, { allowEgress: true }).hcl, /5432|internal/);
});

test('host names, DNS, links, extra hosts and an empty entrypoint are converted', () => {
  const a = { hostname: 'mq1', dns: '10.0.0.2', links: ['b:database'], extra_hosts: { ext: '10.0.0.3' } };
  const { groups, tasks } = convert({ a: { ...a, entrypoint: [], command: ['sh', '-c', 'a\nb\n'] }, b: {} });
  const [own, other] = groups.map(({ Networks }) => Networks?.[0]);
  assert.deepEqual([own?.Hostname, own?.DNS?.Servers], ['mq1', ['10.0.0.2']]);
  assert.deepEqual(tasks[0]?.Config?.['entrypoint'], ['sh', '-c', 'a\nb\n']);
  assert.deepEqual(tasks[0]?.Config?.['extra_hosts'], ['a:alloc-address', 'ext:10.0.0.3']);
  for (const name of ['b', 'database', 'shop-b-1', 'shop_b', 'tasks.b', 'b.shop_default'])
    assert.ok(other?.Aliases?.includes(name), name);
});

test("an alias never takes another service's requests", () => {
  const top = { networks: { a: {}, b: {} } };
  const db = { aliases: ['db'] };
  convert({ one: { networks: { a: db } }, two: { networks: { b: db } } }, top);
  convert({ one: { networks: { a: db, b: {} } }, two: { networks: { a: db, b: {} } } }, top);
  assert.throws(
    () => convert({ one: { networks: { a: db, b: {} } }, two: { networks: { b: db } } }, top),
    /alias db would lead to both one and two on the network b/,
  );
  const swapped = { db: {}, testdb: {}, app: { links: ['testdb:db', 'db:testdb'] } };
  assert.throws(() => convert(swapped), /would lead to both/);
});

test('an alias in links takes precedence over a service of that name, for its own service alone', () => {
  const { groups } = convert({ db: {}, testdb: {}, app: { links: ['testdb:db'] } });
  const of = (name: string) => groups.find(({ Name }) => Name === name)?.Networks?.[0];
  const link = of('app')?.Networks?.[0] ?? '';
  assert.match(link, /^link-/);
  assert.deepEqual([of('db')?.Networks, of('testdb')?.Networks], [['shop_default'], ['shop_default', link]]);
  assert.deepEqual(
    of('testdb')?.Aliases?.filter((name) => name.startsWith('db')),
    [`db.${link}`],
  );
});

test('a service that shares a network does not get another replica count silently', () => {
  const notesFor = (scale: number): string =>
    convert({ vpn: { restart: 'always' }, app: { restart: 'always', network_mode: 'service:vpn', scale } })
      .notes;
  assert.match(notesFor(3), /app: has the replica count of vpn, .*: 1 instead of 3/);
  assert.doesNotMatch(notesFor(1), /replica count/);
  assert.throws(() => notesFor(0), /it has no replicas/);
});

test('a single instance with ports, and host volumes, stay on the given host', () => {
  const hosts = (web: object, portHost?: string): string[] =>
    convert({ web }, { volumes: { data: {} } }, { volumes: 'host', node: { hostname: 'm1' }, portHost })
      .groups.flatMap(({ Constraints }) => Constraints ?? [])
      .flatMap(({ LTarget, RTarget }) => (LTarget === '${attr.unique.hostname}' ? RTarget : []));
  const ports = ['8088:80'];
  for (const web of [{ ports }, { ports: ['80'] }, { network_mode: 'host' }, { volumes: ['data:/data'] }])
    assert.deepEqual([hosts(web, 'm1'), hosts(web)], [['m1'], []]);
  for (const web of [{ ports, scale: 2 }, { expose: [80] }]) assert.deepEqual(hosts(web, 'm1'), []);
  assert.deepEqual(hosts({ ports, deploy: { placement: { constraints: ['node.hostname == m2'] } } }, 'm1'), [
    'm2',
  ]);
});

test('the environment and interpolated values stay out of the job and the notes', () => {
  const a = {
    command: ['serve', '--auth=${API_TOKEN}', 'echo $${HOME}'],
    environment: ['DB_PASSWORD', 'URL=pg://u:hunter3@db/x', 'PRICE=$$5'],
    env_file: 'app.env',
    secrets: ['a-b', 'a_b'],
  };
  const b = {
    labels: { token: '${API_TOKEN}' },
    logging: { driver: 'splunk', options: { 'splunk-token': '${API_TOKEN}' } },
    healthcheck: { test: 'ping -p${DB_PASSWORD}' },
    configs: ['inline'],
  };
  const top = {
    secrets: { 'a-b': { file: 'one' }, a_b: { file: 'two' } },
    configs: { inline: { content: 'login ${API_TOKEN}' } },
  };
  const result = convert({ a, b }, top, { variables: { DB_PASSWORD: 'hunter1', API_TOKEN: 'hunter2' } });
  assert.doesNotMatch([result.hcl, ...result.before, result.notes].join('\n'), /hunter/);
  assert.match(
    result.before.join('\n'),
    /^serai var put nomad\/jobs\/shop @shop.secrets.json a_b_\w{6}=@one a_b_\w{6}=@two$/,
  );
  assert.deepEqual(itemsOf(result), {
    a__COMPOSE_SECRET: '--auth=hunter2',
    a__DB_PASSWORD: 'hunter1',
    a__FROM_FILE: '1',
    a__PRICE: '$5',
    a__URL: 'pg://u:hunter3@db/x',
    b__COMPOSE_SECRET: 'hunter2',
    b__COMPOSE_SECRET_2: 'ping -phunter1',
    inline: 'login hunter2',
  });
  assert.deepEqual(result.tasks[0]?.Config?.['args'], ['${COMPOSE_SECRET}', 'echo $${HOME}']);
  assert.ok(result.tasks.every(({ Templates }) => Templates?.every(({ ErrMissingKey }) => ErrMissingKey)));
});

test('a literal password that an earlier release kept out of the job stays out, wherever it moves', () => {
  const Config = { command: 'run', args: ['-a', '${COMPOSE_SECRET}', '--as=${COMPOSE_SA_PASSWORD}'] };
  const earlier = new Map([['a', { task: { Config } as never, node: undefined, binds: new Map() }]]);
  const services = { a: { command: 'run --as=hunter2 -a hunter1' } };
  assert.deepEqual(convert(services, {}, { earlier, concealedLiterals: ['a'] }).tasks[0]?.Config?.['args'], [
    '${COMPOSE_SECRET}',
    '-a',
    '${COMPOSE_SECRET_2}',
  ]);
  assert.match(convert(services, {}, { earlier }).hcl, /hunter1/);
});

test('any value of the environment reaches the variable unchanged', () => {
  const unit = fc.constantFrom('$', '{', '}', ':', 'A', '\n', '"', ' ', '%', '#', '=', 'u\u0308');
  fc.assert(
    fc.property(fc.string({ unit }), (value) => {
      const result = convert({ a: { environment: { V: value.replaceAll('$', '$$$$') } } });
      assert.deepEqual(itemsOf(result), { a__V: value });
    }),
    { numRuns: 50 },
  );
});

test('an item keeps its owner when services are added, removed or reordered', () => {
  const all = Object.entries({
    shop: { environment: { TOKEN: 'of-shop' }, command: ['run', '--as=${A:-of-shop}'] },
    billing: { environment: { TOKEN: 'of-billing' }, command: ['run', '--as=${B:-of-billing}'] },
    'my-db': { environment: { TOKEN: 'of-dash' }, secrets: ['TOKEN', 'a-b'] },
    my_db: { environment: { TOKEN: 'of-underscore' }, secrets: ['a_b'], configs: ['TOKEN'] },
  });
  const top = {
    secrets: { TOKEN: { external: true }, 'a-b': { file: 'one' }, a_b: { file: 'two' } },
    configs: { TOKEN: { content: 'text' } },
  };
  const owners = new Map<string, unknown>();
  for (const listed of [all, all.toReversed(), all.slice(1), all.slice(0, 2), all.slice(2)])
    for (const [key, source] of convert(Object.fromEntries(listed), top).secretItems) {
      assert.deepEqual(source, owners.get(key) ?? source, key);
      owners.set(key, source);
    }
  assert.equal(owners.size, 10);
});

test('names in setup commands are shell-quoted, whatever characters they contain', () => {
  const { before } = convert(
    { web: { volumes: ['data:/data'], secrets: ['key', 'token'] } },
    {
      volumes: { data: { external: true, name: `a'; echo broken; '$$(echo broken)"%s` } },
      secrets: { key: { file: 'my key; echo broken.txt' }, token: { environment: 'A; echo broken' } },
    },
  );
  const script = `serai() { printf '[%s]' "$@"; }\ndocker() { serai "$@" >&3; }\nexec 3>&1\n${before.join('\n')}\n`;
  assert.equal(
    execFileSync('sh', ['-c', `token=t\n${script}`], { encoding: 'utf8' }),
    `[volume][inspect][a'; echo broken; '$(echo broken)"%s][var][put][nomad/jobs/shop][key=@my key; echo broken.txt][token=t]`,
  );
  assert.throws(() => execFileSync('sh', ['-c', script], { stdio: 'pipe' }), /set it to the secret/);
});

test('a secret or a copied script keeps the mode and owner of a file that not everybody may use', () => {
  const { tasks } = convert(
    { a: { volumes: ['./owner.sh:/a:ro', './start.sh:/b:ro'], secrets: [{ source: 'key', mode: 0o444 }] } },
    { secrets: { key: { file: './private.txt' } } },
  );
  assert.deepEqual(
    tasks[0]?.Templates?.map(({ Perms, Uid, Gid }) => [Perms, Uid === 999 && Gid === 70]),
    [
      ['0744', true],
      ['0755', false],
      ['0600', true],
    ],
  );
});

test('a file that can change stays mounted: a written one, a log or a certificate', () => {
  const isMounted = (file: string, other = './other:/out'): boolean =>
    convert({ web: { volumes: [`./${file}:/in:ro`] }, writer: { volumes: [other] } }).hcl.includes(
      `"/srv/${file}:/in:ro"`,
    );
  for (const mount of ['./site.conf:/out', './:/out']) assert.ok(isMounted('site.conf', mount), mount);
  for (const mount of ['./:/out:ro', './site:/out']) assert.ok(!isMounted('site.conf', mount), mount);
  for (const file of ['app.log', 'fullchain.pem']) assert.ok(isMounted(file), file);
});

test('the options of a volume, a tmpfs and a bind mount are converted or reported', () => {
  const nas = { type: 'bind', source: './nas', target: '/d', bind: { create_host_path: false } };
  const { tasks, notes } = convert(
    { db: { tmpfs: '/run:mode=1777,size=64m,exec,uid=999,gid=0,nosuid,suid', volumes: ['data:/data', nas] } },
    { volumes: { data: { driver_opts: { type: 'nfs', device: ':/x' } } } },
  );
  const driver = [{ options: [{ type: 'nfs', device: ':/x' }] }];
  assert.deepEqual(tasks[0]?.Config?.['mount'], [
    {
      type: 'volume',
      source: 'shop_data',
      target: '/data',
      volume_options: [{ access_mode: 'single-node-single-writer', driver_config: driver }],
    },
    { type: 'bind', source: '/srv/nas', target: '/d' },
    {
      type: 'tmpfs',
      target: '/run',
      tmpfs_options: [{ size: 64 * 2 ** 20, mode: 0o1777, uid: 999, exec: true }],
    },
  ]);
  assert.match(notes, /db: the option "suid" of \/run is not supported/);
});

test('a disk below /run/media is local data', () => {
  assert.deepEqual(convert({ a: { volumes: ['/run/media/me/disk:/data'] } }).unpinned, ['a']);
  assert.deepEqual(convert({ a: { volumes: ['/run/dbus:/run/dbus'] } }).unpinned, []);
});

test("a host volume follows the volume's name, and one of Serai 0.3.0 is kept", () => {
  const hostVolumes = (
    volumes: Record<string, object>,
    existing: readonly string[] = [],
  ): readonly string[] =>
    convert(
      { db: { volumes: Object.keys(volumes).map((key) => `${key}:/${key}`) } },
      { volumes },
      { volumes: 'host', namespace: 'dev', existingVolumes: new Set(existing) },
    ).hostVolumes;
  assert.deepEqual(hostVolumes({ renamed: { name: 'shop_data' } }), hostVolumes({ data: {} }));
  assert.deepEqual(hostVolumes({ one: { name: 'rows' } }), hostVolumes({ two: { name: 'rows' } }));
  assert.deepEqual(hostVolumes({ data: {}, other: { name: 'data' } }), [
    'dev/shop--data',
    'dev/shop--name.data',
  ]);
  assert.deepEqual(hostVolumes({ data: {} }, ['dev--shop--data']), ['dev--shop--data']);
});

test('external volumes, and the anonymous ones that are taken over, must exist in Docker', () => {
  const { requiredVolumes, tasks } = convert(
    { a: { volumes: ['old:/b'] }, b: {} },
    { volumes: { old: { external: true } } },
    { volumes: 'host', anonymousVolumes: [{ service: 'a', name: 'f00', target: '/data' }] },
  );
  assert.deepEqual(requiredVolumes, ['old', 'f00']);
  assert.equal(JSON.stringify(tasks[0]?.Config?.['mount']).match(/"external":true/g)?.length, 2);
  assert.equal(tasks[1]?.Config?.['mount'], undefined);
});

test('the timing of a health check reaches the node, and replaces no instance that started without it', () => {
  const healthcheck = { test: 'true', interval: '5m', retries: 10, start_period: '1m', start_interval: '2s' };
  const { tasks, groups } = convert({ web: { healthcheck } });
  assert.deepEqual(tasks[0]?.Healthcheck, {
    Interval: 300e9,
    Timeout: 0,
    StartPeriod: 60e9,
    StartInterval: 2e9,
    Retries: 10,
  });
  const Tasks = tasks.map(({ Healthcheck: _, ...task }) => task);
  const earlier = mockJob({ TaskGroups: groups.map((group) => ({ ...group, Tasks })) });
  assert.equal(tasksUpdated(earlier, { ...earlier, TaskGroups: groups }, 'web'), false);
  assert.equal(convert({ web: { healthcheck: { test: 'true' } } }).tasks[0]?.Healthcheck?.Interval, 0);
  assert.equal(convert({ web: { healthcheck: { retries: 7 } } }).tasks[0]?.Healthcheck?.Retries, 7);
});

test("a health check restarts nothing, and its times fit a job and extend the release's deadline", () => {
  const timesOf = (times: object): unknown[] => {
    const { tasks, groups } = convert({ db: { healthcheck: { test: 'true', ...times } } });
    const check = tasks[0]?.Services?.[0]?.Checks?.[0];
    assert.equal(check?.CheckRestart, null);
    return [check?.Interval, check?.Timeout, groups[0]?.Update?.HealthyDeadline];
  };
  assert.deepEqual(timesOf({ interval: '500ms', timeout: '0s' }), [1e9, 30e9, 300e9]);
  assert.deepEqual(timesOf({ interval: '5m', timeout: '3s' }), [60e9, 3e9, 300e9]);
  assert.deepEqual(timesOf({ interval: '45s', start_period: '15m' }), [45e9, 30e9, 1200e9]);
  assert.equal(convert({ a: { stop_grace_period: '1h' } }).tasks[0]?.KillTimeout, 3600e9);
});

test('variable references in a health check and a working directory are left to the container', () => {
  const { hcl } = convert({
    db: { working_dir: '/$${DIR}', healthcheck: { test: 'login "$${PW}" $${USER:-x} $$HOST' } },
  });
  assert.ok(hcl.includes('login \\"$${COMPOSE_DOLLAR}{PW}\\" $${USER:-x} $HOST'), hcl);
  assert.match(hcl, /^COMPOSE_DOLLAR=\{\{ /m);
  assert.ok(hcl.includes('"/$$${DIR}"'), hcl);
  assert.doesNotMatch(convert({ db: { healthcheck: { test: 'login $$PW' } } }).hcl, /COMPOSE_DOLLAR/);
});

test('a reservation is no limit, and cpus is one', () => {
  const { tasks, notes } = convert({
    db: { mem_reservation: '32m', cpus: 0.5 },
    seed: { mem_reservation: '32m', mem_limit: '1g' },
  });
  assert.deepEqual(
    tasks.map(({ Resources, Config }) => [Resources?.MemoryMB, Config?.['cpu_cfs_quota']]),
    [
      [512, 50_000],
      [1024, undefined],
    ],
  );
  assert.match(notes, /^db: is killed above/m);
});

test('deploy.restart_policy overrides restart, and keeps its meaning with a limit of 0 or a long delay', () => {
  const restartOf = (restart_policy: object, restart?: string): unknown[] => {
    const found = convert({ a: { restart, deploy: { restart_policy } } }).tasks[0]?.RestartPolicy;
    return [found?.Attempts, found?.Mode];
  };
  assert.deepEqual(restartOf({ condition: 'none' }, 'always'), [0, 'fail']);
  assert.deepEqual(restartOf({ condition: 'any' }, 'no'), [10, 'delay']);
  for (const policy of [{ condition: 'on-failure', max_attempts: 0 }, { max_attempts: 0 }, { delay: '600s' }])
    assert.deepEqual(restartOf(policy), [10, 'delay']);
  assert.deepEqual(restartOf({ max_attempts: 20 }), [20, 'fail']);
});

test('services start in the order and under the conditions of their dependencies', () => {
  const on = (name: string, how: string): object => ({
    depends_on: { [name]: { condition: `service_${how}` } },
  });
  const { groups, tasks, hcl, notes } = convert({
    db: { healthcheck: { test: 'true' } },
    migrate: on('db', 'healthy'),
    app: on('migrate', 'completed_successfully'),
    web: on('app', 'healthy'),
    proxy: { depends_on: ['web'] },
  });
  assert.deepEqual(
    [...hcl.matchAll(/depends_on "(\w+)" \{\s+condition = "(\w+)"/g)].map(
      ([, name, how]) => `${name} ${how}`,
    ),
    ['db healthy', 'migrate completed', 'app healthy', 'web started'],
  );
  assert.deepEqual([groups[1]?.Run, tasks[1]?.RestartPolicy?.Attempts], ['once', 0]);
  assert.match(notes, /web: waits only until app has run/);
});

test('a Traefik route does not lose its allow list to a route of lower priority', () => {
  const routed = (...more: readonly string[]): Result => {
    const labels = [
      'enable=true',
      'http.middlewares.lan.ipallowlist.sourcerange=10.0.0.0/8',
      'http.routers.all.rule=Host(`a.example.com`)',
      'http.routers.all.middlewares=lan',
      'http.routers.sub.rule=Host(`a.example.com`) && PathPrefix(`/open`)',
      ...more,
    ];
    return convert({ web: { expose: [3000], labels: labels.map((each) => `traefik.${each}`) } });
  };
  assert.match(routed().hcl, /ingress.path=\/open/);
  const outranked = routed('http.routers.all.priority=100');
  assert.match(outranked.notes, /all has priority over sub/);
  assert.doesNotMatch(outranked.hcl, /ingress.path=\/open/);
});

test('the note about a priority names the service that wins, so that a release without it leaves the note out', () => {
  const routed = (name: string, priority: number) => ({
    expose: [80],
    labels: {
      'traefik.enable': 'true',
      [`traefik.http.routers.${name}.rule`]: 'Host(`a.example.com`)',
      [`traefik.http.routers.${name}.priority`]: String(priority),
    },
  });
  assert.match(
    convert({ web: routed('web', 1), page: routed('page', 9) }).notes,
    /page: the router page has priority/,
  );
});
