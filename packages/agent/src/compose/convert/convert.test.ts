// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job, Task } from '@serai/api';
import { AppError, systemRandom } from '#base';
import { parseJob } from '#jobspec';
import { canonicalizeJob, validateJob } from '#model';
import { type ComposeProject, convertCompose } from './convert.ts';
import type { NodePin } from './service-context.ts';
import type { ConvertedStack } from './stack.ts';

type Result = ConvertedStack & {
  readonly parsed: Job;
  readonly tasks: readonly Task[];
  readonly notes: string;
};

function convert(text: string, options: Omit<ComposeProject, 'text'> = {}): Result {
  const stack = convertCompose({ text, directoryName: 'shop', ...options });
  const { job } = parseJob(
    { source: stack.hcl, filename: 'x.hcl', variables: [], varFiles: [], env: {}, strict: true, hcl1: false },
    { random: systemRandom, files: { read: () => assert.fail('reads nothing') } as never },
  );
  const parsed = canonicalizeJob(job);
  assert.deepEqual(validateJob(parsed).errors, []);
  const tasks = (parsed.TaskGroups ?? []).flatMap(({ Tasks }) => Tasks ?? []);
  return { ...stack, parsed, tasks, notes: stack.findings.map((each) => each.text).join('\n') };
}

const filesOf = (texts: Readonly<Record<string, string>>): NonNullable<ComposeProject['files']> => ({
  absolute: (path) => path.replace(/^\./, '/srv'),
  readFile: (path) => {
    if (texts[path] === undefined) throw new AppError('not-found', 'no such file');
    return texts[path];
  },
  envFile: () => undefined,
  localFile: () => undefined,
  variable: () => undefined,
});

const routesOf = ({ parsed }: Result): string[] =>
  (parsed.TaskGroups ?? [])
    .flatMap(({ Services }) => Services ?? [])
    .flatMap(({ PortLabel, Tags }) =>
      PortLabel && Tags?.length ? [`${PortLabel} ${Tags.join(' ').replaceAll('ingress.', '')}`] : [],
    );

const labeled = (...labels: readonly string[]): string =>
  JSON.stringify({
    services: {
      web: {
        image: 'web',
        expose: [3000],
        labels: ['enable=true', ...labels].map((each) => `traefik.${each}`),
      },
    },
  });

test('a pasted file needs no other file, and a relative path is an error', () => {
  const { job, secretItems } = convertCompose({
    text: 'name: My.Shop\nservices: { a: { image: a, environment: { PASSWORD: x } } }',
  });
  assert.deepEqual([job, [...secretItems]], ['my-shop', [['a__PASSWORD', { value: 'x' }]]]);
  assert.throws(
    () => convert('services: { a: { image: a, volumes: ["./x:/x"] } }'),
    /\.\/x is a relative path/,
  );
});

test('override files merge by name and target, and !reset closes a port', () => {
  const { tasks, parsed, environments } = convert(
    'services: { a: { image: a, ports: ["1:1"], dns: 10.0.0.1, environment: [A=1, B=2], volumes: ["/a:/x", "/a:/y"], cap_drop: [kill] } }',
    {
      overrides: [
        {
          filename: 'override.yaml',
          text: 'services:\n  a:\n    ports: !reset []\n    cap_drop: !override [chown]\n    dns: 10.0.0.2\n    environment: { B: 3 }\n    volumes: ["/b:/x"]',
        },
      ],
    },
  );
  const [network] = parsed.TaskGroups?.[0]?.Networks ?? [];
  assert.deepEqual([network?.ReservedPorts ?? [], network?.DNS?.Servers], [[], ['10.0.0.1', '10.0.0.2']]);
  const Env = Object.fromEntries(environments.get('a') ?? []);
  const Config = tasks[0]?.Config;
  assert.deepEqual(
    [Env, Config?.['volumes'], Config?.['cap_drop']],
    [{ A: '1', B: '3' }, ['/b:/x', '/a:/y'], ['chown']],
  );
});

test('included and extended files have their own directory and variables', () => {
  const files = filesOf({
    'db/compose.yaml': 'services: { db: { image: "db:${TAG}", volumes: ["./data:/data"] } }',
    './db/.env': 'TAG=16',
    'lib/base.yaml':
      'services: { base: { image: "${COMPOSE_PROJECT_NAME}", volumes: ["../up:/up", ".:/lib"] } }',
    'loop.yaml': 'include: [loop.yaml]',
  });
  const { tasks } = convert(
    'include: [db/compose.yaml]\nservices: { a: { extends: { file: lib/base.yaml, service: base } } }',
    { files },
  );
  assert.deepEqual(
    tasks.map(({ Config }) => [Config?.['image'], Config?.['volumes']]),
    [
      ['db:16', ['/srv/db/data:/data']],
      ['shop', ['/srv/up:/up', '/srv/lib:/lib']],
    ],
  );
  assert.throws(() => convert('include: [loop.yaml]', { files }), /in a circle/);
});

test("a variable without a value comes from the included project's .env", () => {
  const files = filesOf({
    'db/compose.yaml': 'services: { db: { image: db, environment: [MODE, OTHER=1, UNSET] } }',
    './db/.env': 'MODE=fast',
  });
  assert.deepEqual(
    Object.fromEntries(convert('include: [db/compose.yaml]', { files }).environments.get('db') ?? []),
    {
      MODE: 'fast',
      OTHER: '1',
    },
  );
});

test('number literals are interpreted as in Compose', () => {
  const { environments } = convert(
    'services: { a: { image: a, environment: { A: 0123, B: 123456789012345678, C: 1_000 } } }',
  );
  assert.deepEqual(Object.fromEntries(environments.get('a') ?? []), {
    A: '83',
    B: '123456789012345678',
    C: '1000',
  });
});

test('a service can extend an empty one', () => {
  const files = filesOf({ 'base.yaml': 'services:\n  base:\n' });
  const { tasks } = convert(
    'services: { a: { image: "a:1", extends: { file: base.yaml, service: base } } }',
    { files },
  );
  assert.equal(tasks[0]?.Config?.['image'], 'a:1');
});

test('a file with several YAML documents is rejected with the fix', () => {
  assert.throws(() => convert('services: {}\n---\nservices: {}'), /:2:1: a second YAML document/);
});

test('an empty first argument is kept', () => {
  const { tasks } = convert('services:\n  app: { image: "app:1", command: ["", "z"] }');
  assert.deepEqual(tasks[0]?.Config?.['args'], ['', 'z']);
});

test('Traefik labels become ingress tags, publish no port, and replace the proxy', () => {
  const result = convert(`
services:
  proxy: { image: "traefik:v3", ports: ["80:80"] }
  web:
    image: web
    labels:
      traefik.enable: true
      traefik.http.routers.plain.entrypoints: web
      traefik.http.routers.plain.rule: (Host(\`a.test\`) || Host(\`b.test\`)) && PathPrefix(\`/api\`)
      traefik.http.routers.plain.middlewares: redirect@file
      traefik.http.routers.api.rule: (Host(\`a.test\`) || Host(\`b.test\`)) && PathPrefix(\`/api\`)
      traefik.http.routers.api.middlewares: all@docker
      traefik.http.middlewares.all.chain.middlewares: lan, strip, limit
      traefik.http.middlewares.lan.ipAllowList.sourceRange: 10.0.0.0/8, 127.0.0.1
      traefik.http.middlewares.strip.stripprefix.prefixes: /api
      traefik.http.middlewares.limit.ratelimit.average: 120
      traefik.http.middlewares.limit.ratelimit.period: 1m
      traefik.http.services.web.loadbalancer.server.port: 8080
`);
  assert.deepEqual(routesOf(result), [
    [
      '8080 host=a.test host=b.test path=/api* middlewares=lan,strip,limit',
      'middleware.lan.ipallowlist.sourcerange=10.0.0.0/8, 127.0.0.1',
      'middleware.strip.stripprefix.prefixes=/api',
      'middleware.limit.ratelimit.average=120 middleware.limit.ratelimit.period=1m',
      'compose.rule_length.a.test=56 compose.rule_length.b.test=56',
    ].join(' '),
  ]);
  assert.doesNotMatch(result.hcl, /traefik|port "/);
  const plain = labeled('http.routers.r.rule=Host(`a.test`)', 'http.routers.r.entrypoints=web');
  assert.deepEqual(routesOf(convert(plain)), ['3000 host=a.test tls=off']);
  assert.match(convert(plain, { ingress: false }).hcl, /traefik\.http\.routers\.r\.rule/);
});

test('a host is not published if Traefik protects any part of it in a way that the ingress cannot', () => {
  const open = ['http.routers.open.rule=Host(`a.test`)', 'http.routers.other.rule=Host(`b.test`)'];
  const admin = 'http.routers.admin.rule=Host(`a.test`) && PathPrefix(`/admin`)';
  for (const labels of [
    [admin, 'http.routers.admin.middlewares=sso@file'],
    [admin, 'http.routers.admin.middlewares=m', 'http.middlewares.m.basicauth.users=ann:x'],
    [admin, 'http.routers.admin.middlewares=m', 'http.middlewares.m.forwardauth.address=http://sso'],
    [admin, 'http.routers.admin.middlewares=m', 'http.middlewares.m.chain.middlewares=m'],
    [admin, 'http.routers.admin.entrypoints=vpn'],
    [admin, 'http.routers.admin.tls.options=mtls@file'],
    [`${admin} && ClientIP(\`10.0.0.0/8\`)`],
  ]) {
    const result = convert(labeled(...open, ...labels));
    assert.deepEqual(routesOf(result), ['3000 host=b.test'], labels.join());
    assert.match(result.notes, /router admin is not published/);
  }
  assert.deepEqual(routesOf(convert(labeled(...open).replace('enable=true', 'enable=false'))), []);
});

test('the ingress does not replace a Traefik that is not reachable on all addresses', () => {
  const web = `web: { image: web, expose: [3000], labels: [traefik.enable=true, "traefik.http.routers.r.rule=Host(\`a.test\`)"] }`;
  const behind = (settings: string): Result =>
    convert(`services: { ${web}, proxy: { image: "traefik:v3", ${settings} } }`);
  for (const [settings, reason] of [
    ['ports: ["127.0.0.1:8088:80"]', /published only on 127\.0\.0\.1/],
    ['ports: ["80:80", "100.64.0.5:443:443"]', /published only on 100\.64\.0\.5/],
    ['ports: ["8080:8080"]', /publishes no HTTP port/],
    ['restart: always', /publishes no HTTP port/],
    ['network_mode: host, command: ["--entryPoints.web.address=[::1]:80"]', /listens only on \[::1\]/],
    [
      'network_mode: host, environment: { TRAEFIK_ENTRYPOINTS_WEB_ADDRESS: "10.0.0.1:80" }',
      /listens only on 10/,
    ],
    ['ports: ["80:80"], command: ["--providers.docker.constraints=x"]', /provider constraints/],
  ] as const) {
    const result = behind(settings);
    assert.deepEqual(routesOf(result), [], settings);
    assert.match(result.notes, reason);
    assert.ok(result.tasks.some(({ Name }) => Name === 'proxy'));
  }
  for (const settings of [
    'ports: ["80:80", "0.0.0.0:443:443", "127.0.0.1:8080:8080"]',
    'ports: ["80:8080", "127.0.0.1:9100:9100"], command: ["--entrypoints.web.address=:8080"]',
    'network_mode: host',
  ])
    assert.deepEqual(routesOf(behind(settings)), ['3000 host=a.test'], settings);
});

test("Swarm's deploy section sets the count, placement, updates and devices", () => {
  const { parsed, tasks, notes } = convert(`
services:
  web:
    image: web
    deploy:
      replicas: 3
      update_config: { parallelism: 2, order: start-first, delay: 5s, monitor: 10s, failure_action: rollback }
      restart_policy: { condition: on-failure, max_attempts: 4, delay: 2s }
      placement:
        constraints: [node.labels.disk == ssd, node.platform.arch != x86_64, node.role == manager]
        preferences: [{ spread: node.labels.zone }]
        max_replicas_per_node: 2
      resources: { limits: { pids: 50 }, reservations: { devices: [{ capabilities: [gpu], count: 2 }] } }
`);
  const { Count, Update, Constraints, Spreads } = parsed.TaskGroups?.[0] ?? {};
  assert.deepEqual([Count, Update?.MinHealthyTime, Update?.AutoRevert], [3, 15e9, true]);
  assert.deepEqual([Update?.Surge, Update?.MaxParallel], [undefined, 2], 'the old instance holds the GPUs');
  assert.match(notes, /"order: start-first" is left out: .*devices/);
  const startFirst = 'deploy: { replicas: 3, update_config: { parallelism: 2, order: start-first } }';
  const stateless = convert(`services: { a: { image: a, ${startFirst} } }`);
  assert.equal(stateless.parsed.TaskGroups?.[0]?.Update?.Surge, 2);
  assert.deepEqual(
    Constraints?.map(({ LTarget, Operand, RTarget }) => `${LTarget} ${Operand} ${RTarget}`),
    ['${meta.disk} = ssd', '${attr.cpu.arch} != amd64', '${node.unique.id} distinct_property 2'],
  );
  assert.equal(Spreads?.[0]?.Attribute, '${meta.zone}');
  const { RestartPolicy, Resources, Config } = tasks[0] ?? {};
  assert.deepEqual(
    [RestartPolicy?.Attempts, Resources?.Devices?.[0]?.Count, Config?.['pids_limit']],
    [4, 2, 50],
  );
  assert.match(notes, /"node.role == manager" is not supported: .*"x-serai-ignore: \[node.role\]"/);
  assert.equal(convert('services: { a: { image: a, deploy: { mode: global } } }').parsed.Type, 'system');
  assert.equal(
    convert('services: { a: { image: a, deploy: { mode: replicated-job } } }').parsed.TaskGroups?.[0]?.Run,
    'until_success',
  );
  const withData =
    'services: { a: { image: a, volumes: ["/a:/a"], deploy: { update_config: { order: start-first } } } }';
  assert.doesNotMatch(convert(withData).hcl, /surge/);
});

test('text copied from a web page is rejected with its cause', () => {
  const text = 'name: shop\nservices:\n  a:\n    image: a\n';
  assert.throws(() => convert(`\`\`\`yaml\n${text}\`\`\`\n`), /Markdown fence in line 1/);
  assert.throws(() => convert(text.replace(': ', ':\u00a0')), /line 1 has a no-break space/);
  assert.throws(() => convert(text.replace('shop', 'магазин')), /has no letter from a to z/);
});

test('Swarm templates are reported, and pre-shared keys and Erlang cookies stay out of the job', () => {
  const environment = {
    NAME: 'n{{ .Task.Slot }}',
    VPN_IPSEC_PSK: 'hunter2',
    RABBITMQ_ERLANG_COOKIE: 'hunter2',
  };
  const { notes, hcl } = convert(
    JSON.stringify({
      services: {
        a: { image: 'a', environment, volumes: ['data:/data'] },
        b: { image: 'b', command: 'x {{.Name}}' },
      },
      volumes: { data: { name: 'data_{{.Node.ID}}' } },
    }),
  );
  assert.deepEqual(notes.match(/^\w+(?=: Swarm templates)/gm), ['a', 'data']);
  assert.doesNotMatch(hcl, /hunter2/);
});

test('a placement rule without a value is rejected', () => {
  const text = 'services: { a: { image: a, deploy: { placement: { constraints: ["node.hostname == "] } } } }';
  assert.throws(() => convert(text), /"node.hostname == " has no value/);
});

test('the path of a seccomp profile becomes absolute', () => {
  const text = 'services: { a: { image: a, security_opt: ["seccomp=./p.json", "seccomp:unconfined"] } }';
  assert.deepEqual(convert(text, { files: filesOf({}) }).tasks[0]?.Config?.['security_opt'], [
    'seccomp=/srv/p.json',
    'seccomp:unconfined',
  ]);
});

test("the external network named host is the host's network, as in Swarm", () => {
  for (const network of [
    'host: { external: true }',
    'out: { external: true, name: host }',
    'out: { external: { name: host } }',
  ]) {
    const { tasks, notes } = convert(
      `services: { a: { image: a, networks: [${network.split(':')[0]}] } }\nnetworks: { ${network} }`,
    );
    assert.equal(tasks[0]?.Config?.['network_mode'], 'host');
    assert.doesNotMatch(notes, /network/);
  }
});

test('the other networks of a service on the network named host are reported', () => {
  const { notes } = convert(
    'services: { a: { image: a, networks: [host, back] } }\nnetworks: { host: { external: true }, back: }',
  );
  assert.match(notes, /a: uses the host's network, and does not join back/);
});

test("a service with local data is pinned by its node's ID, and by host name only if the ID is unknown", () => {
  const text =
    'services: {db: {image: "redis:7", volumes: ["data:/data"]}}\nvolumes: {data: {external: true}}';
  const pinOf = (node: NodePin): string[] =>
    (convert(text, { node }).parsed.TaskGroups?.[0]?.Constraints ?? [])
      .filter(({ LTarget }) => LTarget.includes('unique'))
      .map(({ LTarget, RTarget }) => `${LTarget} ${RTarget}`);
  assert.deepEqual(pinOf({ id: 'ab12', hostname: 'm1' }), ['${node.unique.id} ab12']);
  assert.deepEqual(pinOf({ hostname: 'm1' }), ['${attr.unique.hostname} m1']);
});
