// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { ApiTransport } from '@serai/api';
import { AppError, platformOf, Secret, systemClock } from '#base';
import { FakeTerminal, FakeTransport } from '#testing';
import type { CommandContext } from './command.ts';
import { agentCommands } from './command-list.ts';
import { writeContext } from './context/saved-context.ts';
import { dispatch } from './run.ts';

interface Ran {
  readonly code: number;
  readonly ui: FakeTerminal;
  readonly transport: FakeTransport;
}

async function run(
  line: string,
  answers: Readonly<Record<string, Parameters<FakeTransport['on']>[1]>> = {},
  more: Partial<CommandContext> = {},
): Promise<Ran> {
  const ui = new FakeTerminal();
  const transport = new FakeTransport();
  for (const [request, answer] of Object.entries(answers)) transport.on(request, answer);
  const code = await dispatch(line.split(' ').filter(Boolean), {
    ui,
    env: {},
    cwd: '/',
    clock: systemClock,
    signal: new AbortController().signal,
    readInput: async () => '',
    readBytes: async () => new Uint8Array(0),
    stdinIsPiped: false,
    transport: transport.send,
    ...more,
  });
  return { code, ui, transport };
}

test('help goes to standard output and exits successfully', async () => {
  for (const line of ['-h', '-help', '--help', 'help', 'job -h', 'help job', 'job run -h', 'help job run']) {
    const { code, ui } = await run(line);
    assert.equal(code, 0, line);
    assert.match(ui.out, /^Usage: serai /, line);
    assert.equal(ui.err, '', line);
  }
});

test('on macOS and Windows, the commands that need an agent on the same machine say so', async () => {
  for (const [system, name] of [
    ['darwin', 'macOS'],
    ['win32', 'Windows'],
  ] as const) {
    const platform = platformOf(system);
    for (const line of agentCommands) {
      const { code, ui } = await run(line, {}, { platform });
      assert.equal(code, 1, line);
      assert.ok(
        ui.err.includes(`"serai ${line}" is not available on ${name}: agents run only on Linux`),
        ui.err,
      );
    }
    assert.equal((await run('up -help', {}, { platform })).code, 0);
    const refused = new AppError('unavailable', 'refused', { context: { code: 'ECONNREFUSED' } });
    const { ui } = await run('image list', {}, { platform, transport: () => Promise.reject(refused) });
    assert.match(ui.err, /serai context invite/);
    assert.doesNotMatch(ui.err, /serai up/);
  }
});

test('no arguments show the overview, with the exit code of an unknown command', async () => {
  const { code, ui } = await run('');
  assert.equal(code, 127);
  assert.match(ui.out, /Get started:/);
});

test('asking for help twice shows the overview', async () => {
  for (const line of ['help -help', '-h -h', 'help help']) {
    const { code, ui } = await run(line);
    assert.equal(code, 0, line);
    assert.match(ui.out, /Get started:/);
  }
});

test('a group name alone shows its commands, with an error exit code', async () => {
  const { code, ui } = await run('operator snapshot');
  assert.equal(code, 1);
  assert.match(ui.out, /^ {4}restore /m);
});

test('an unknown command is reported on standard error', async () => {
  const { code, ui } = await run('jobs');
  assert.equal(code, 127);
  assert.equal(ui.out, '');
  assert.match(ui.err, /^unknown command "jobs"; did you mean "job"\?/);
});

test('-help also works after the value of a short flag', async () => {
  const { code, ui } = await run('compose up -f prod.yaml -help');
  assert.equal(code, 0);
  assert.match(ui.out, /^Usage: serai compose up/);
});

test('an unknown flag exits with 1 and points to the help', async () => {
  const { code, ui, transport } = await run('job status -vrebose');
  assert.equal(code, 1);
  assert.match(ui.err, /flag provided but not defined: -vrebose; did you mean -verbose\?/);
  assert.match(ui.err, /try 'serai job status -help'/);
  assert.equal(transport.requests.length, 0);
});

test('a flag after the arguments is reported', async () => {
  const { code, ui } = await run('job inspect web -json');
  assert.equal(code, 1);
  assert.match(ui.err, /Flags come before arguments: -json was found after "web"/);
  const exec = await run('alloc signal web -x -task a');
  assert.match(exec.ui.err, /Flags come before arguments: -task was found after "web"/);
});

test('a command that changes state does nothing if a flag follows its arguments', async () => {
  for (const [line, flag] of [
    ['var put app/db password=new -namespace=prod', '-namespace'],
    ['var put app/db password=new --ns=prod', '--ns'],
    ['var put app/db a=b -check-index 0', '-check-index'],
    ['node meta apply rack=r1 -node-id=abcd', '-node-id'],
    ['job stop web -namespace=prod', '-namespace'],
    ['node config -update-servers 10.0.0.1 -region=west', '-region'],
    ['server join 10.0.0.1 -region=west', '-region'],
    ['eval delete abcd -yes', '-yes'],
    ['volume snapshot create db -namespace=prod', '-namespace'],
  ] as const) {
    const { code, ui, transport } = await run(line);
    assert.equal(code, 1, line);
    assert.ok(ui.err.includes(`Flags come before arguments: ${flag} was found`), ui.err);
    assert.equal(transport.requests.length, 0, line);
  }
});

test('compose run rejects an entrypoint that would end at a shell operator', async () => {
  const { code, ui, transport } = await run('compose run -p shop -entrypoint=a\t&&\tb web');
  assert.equal(code, 125);
  assert.match(ui.err, /-entrypoint runs without a shell.*sh -c/s);
  assert.equal(transport.requests.length, 0);
});

test('arguments after -- may look like flags', async () => {
  const { ui, transport } = await run('var put -- app/db -k=v');
  assert.doesNotMatch(ui.err, /Flags come before arguments/);
  assert.ok(transport.requests.some((request) => request.path.startsWith('/v1/var/app/db')));
});

test('general flags reach the request', async () => {
  const { transport } = await run('job status -region=r -namespace n -token t', {
    'GET /v1/jobs': { body: [] },
  });
  assert.equal(transport.requests[0]?.path, '/v1/jobs?region=r&namespace=n');
  assert.equal(transport.requests[0]?.headers['x-nomad-token'], 't');
});

test('with a token that can submit but not read a job, the job is reported as accepted', async () => {
  const answers = {
    'PUT /v1/jobs': { body: { EvalID: 'e1' } },
    'GET /v1/evaluation/e1': { status: 403, body: 'Permission denied' },
  };
  const source = '{"Job": {"ID": "web"}}';
  const input = { readInput: async () => source, readBytes: async () => Buffer.from(source) };
  const { code, ui } = await run('job run -', answers, input);
  assert.equal(code, 1);
  assert.match(ui.err, /^The change was accepted, .*\n.*403 \(Permission denied\)/);
});

test('an agent error exits with 1 and suggests a fix', async () => {
  const { code, ui } = await run('job status', {
    'GET /v1/jobs': { status: 403, body: 'Permission denied' },
  });
  assert.equal(code, 1);
  assert.equal(
    ui.err,
    'Error querying jobs: Unexpected response code: 403 (Permission denied)\nPass a token with the required permissions in -token or NOMAD_TOKEN.\n',
  );
});

test('an old name warns on standard error and works', async () => {
  const { code, ui } = await run('server-members -json', { 'GET /v1/agent/members': { body: {} } });
  assert.equal(code, 0);
  assert.equal(ui.err, '"serai server-members" is an old name: use "serai server members"\n');
  assert.equal(ui.out, '[]\n');
});

test('operator api sends piped input as the request body', async () => {
  const { code, ui, transport } = await run(
    'operator api /jobs',
    { 'POST /v1/jobs': { body: '{"x":1}' } },
    { stdinIsPiped: true, readInput: async () => '{"Job":{}}' },
  );
  assert.equal(code, 0);
  assert.equal(ui.out, '{"x":1}');
  assert.equal(transport.requests[0]?.body, '{"Job":{}}');
});

test('operator api reads nothing for a method without a body', async () => {
  const { code } = await run(
    'operator api -X GET /v1/jobs',
    { 'GET /v1/jobs': { body: '[]' } },
    {
      stdinIsPiped: true,
      readInput: async () => assert.fail('was read'),
    },
  );
  assert.equal(code, 0);
});

test('operator api exits with 1 on an error response, even one without a body', async () => {
  const { code, ui } = await run('operator api /v1/x', { 'GET /v1/x': { status: 500, body: '' } });
  assert.equal(code, 1);
  assert.equal(ui.err, 'Unexpected response code: 500\n');
});

test('operator api accepts a full URL, which selects the agent', async () => {
  const { ui } = await run('operator api -dryrun https://other:4646/v1/job/a?x=1', {}, { env: {} });
  assert.equal(ui.out, "curl 'https://other:4646/v1/job/a?x=1'\n");
  const twice = await run('operator api -address=http://a http://b/v1/jobs', {});
  assert.match(twice.ui.err, /-address cannot be used with a full URL/);
  assert.match((await run('operator api http://', {})).ui.err, /"http:\/\/" is not a valid URL/);
});

test('operator api prints the request as a quoted curl command, without the token', async () => {
  const { ui, transport } = await run(
    "operator api -dryrun -token=s3cret -H X-Note:it's -X put /v1/job/a?x=1",
    {},
    { env: { NOMAD_ADDR: 'http://h:1' } },
  );
  assert.equal(
    ui.out,
    `curl -X PUT -H "X-Nomad-Token: \${NOMAD_TOKEN}" -H 'x-note: it'\\''s' 'http://h:1/v1/job/a?x=1'\n`,
  );
  assert.equal(transport.requests.length, 0);
});

test("operator api prints a context's TLS options for curl, and refers to the token only by its file", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-context-'));
  t.after(() => rmSync(directory, { recursive: true }));
  await writeContext(
    {
      directory,
      address: 'https://10.0.0.1:4646',
      region: 'global',
      serverName: 'server.global.nomad',
      dataDir: '',
      renewAtMs: 0,
      expiresMs: 0,
      token: new Secret('s3cret'),
    },
    { ca: 'ca', certificate: 'certificate', key: new Secret('key') },
  );
  const { ui } = await run('operator api -dryrun /v1/jobs', {}, { env: { SERAI_CONTEXT: directory } });
  const file = (name: string): string => `'${join(directory, name)}'`;
  assert.equal(
    ui.out,
    `curl --cacert ${file('ca.pem')} --cert ${file('cli.pem')} --key ${file('cli-key.pem')} ` +
      `-H "X-Nomad-Token: $(cat ${file('token')})" 'https://10.0.0.1:4646/v1/jobs'\n`,
  );
});

test('an unknown token is traced to its source, and to the removal of the machine', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-context-'));
  t.after(() => rmSync(directory, { recursive: true }));
  await writeContext(
    {
      directory,
      address: 'https://127.0.0.1:4646',
      region: 'global',
      serverName: 'server.global.nomad',
      dataDir: directory,
      renewAtMs: 0,
      expiresMs: 0,
      token: new Secret('s3cret'),
    },
    { ca: 'ca', certificate: 'certificate', key: new Secret('key') },
  );
  const answers = { 'GET /v1/jobs': { status: 403, body: 'ACL token not found' } };
  const error = async (line: string, env: Record<string, string> = {}): Promise<string> =>
    (await run(line, answers, { env: { SERAI_CONTEXT: directory, ...env } })).ui.err;
  assert.match(await error('job status'), /does not know the token saved in \S+token: it was deleted/);
  mkdirSync(join(directory, 'server/etcd'), { recursive: true });
  writeFileSync(join(directory, 'server/etcd/member.json'), '{"lost":true,"removed":true}');
  assert.match(await error('job status'), /This machine was removed.*serai reset -data-dir=/);
  assert.match(await error('job status -token=a'), /token in -token or NOMAD_TOKEN: it was mistyped/);
  assert.match(await error('job status', { NOMAD_TOKEN: 'a' }), /NOMAD_TOKEN: it was mistyped/);
});

test('a paginated list shows how to get the next page', async () => {
  const { ui } = await run('eval list -per-page 1 -status complete', {
    'GET /v1/evaluations': {
      headers: { 'x-nomad-nexttoken': '12.abc' },
      body: [{ ID: 'ab120000-0000-4000-8000-000000000000', Status: 'complete' }],
    },
  });
  assert.match(ui.out, /To get the next page run:\n\nserai eval list -page-token=12\.abc\n$/);
});

test('metrics are printed as the agent returned them', async () => {
  const { ui, transport } = await run('operator metrics -format prometheus', {
    'GET /v1/metrics': { body: 'a 1\n' },
  });
  assert.equal(ui.out, 'a 1\n');
  assert.equal(transport.requests[0]?.path, '/v1/metrics?format=prometheus');
  assert.equal((await run('operator metrics -format yaml')).code, 1);
});

test("another agent's log is requested by its ID", async () => {
  const { ui, transport } = await run('monitor -node-id ab12 -log-level=debug', {
    'GET /v1/nodes': { body: [{ ID: 'ab120000-0000-4000-8000-000000000000' }] },
    'GET /v1/agent/monitor': { body: 'a line\n' },
  });
  assert.equal(ui.out, 'a line\n');
  assert.match(transport.requests[1]?.path ?? '', /log_level=debug.*node_id=ab120000-/);
});

test('a followed stream that ends because of the token says so', async () => {
  const id = 'ab120000-0000-4000-8000-000000000000';
  const task = { Name: 'web', Tasks: [{ Name: 'web' }] };
  const refused = { status: 403, body: 'ACL token expired' };
  const alloc = { ID: id, TaskGroup: 'web', Job: { TaskGroups: [task] } };
  const lines = {
    monitor: '/v1/agent/monitor',
    'alloc logs -f -stdout ab12': `/v1/client/fs/logs/${id}`,
  };
  for (const [line, path] of Object.entries(lines)) {
    const transport = new FakeTransport()
      .on('GET /v1/allocations', { body: [{ ID: id }] })
      .on(`GET /v1/allocation/${id}`, { body: alloc });
    let asked = 0;
    transport.on(`GET ${path}`, () => (asked++ === 0 ? { body: 'a line\n' } : refused));
    const { code, ui } = await run(line, {}, { transport: transport.send });
    assert.equal(ui.out, 'a line\n');
    assert.match(ui.err, /^The agent ended the stream: Unexpected response code: 403 \(ACL token expired\)/);
    assert.equal(code, 1);
  }
});

test('an API stream that is closed because of the token reports the reason', async () => {
  const cut = async function* (): AsyncGenerator<Uint8Array> {
    yield Buffer.from('{}\n');
    throw new AppError('unavailable', 'the connection closed in the middle of the response');
  };
  let asked = 0;
  const { send } = new FakeTransport().on('GET /v1/event/stream', () =>
    asked++ === 0 ? { body: '' } : { status: 403, body: 'ACL token not found' },
  );
  const transport: ApiTransport = async (request) => {
    const response = await send(request);
    return asked > 1 ? response : { ...response, status: 200, close: () => {}, chunks: cut };
  };
  const { code, ui } = await run('operator api /v1/event/stream', {}, { transport });
  assert.equal(ui.out, '{}\n');
  assert.match(ui.err, /^The agent ended the stream: Unexpected response code: 403 \(ACL token not found\)/);
  assert.equal(code, 1);
});

test('gossip keys can also be listed with the legacy syntax', async () => {
  const answers = { 'PUT /v1/agent/keyring/list': { body: { Keys: { a2V5: 1 }, NumNodes: 1 } } };
  const { code, ui } = await run('operator keyring -list', answers);
  assert.match(ui.out, /a2V5 +1 of 1/);
  assert.equal(code, 0);
});

test('without a leader the members are listed and the exit code is 1', async () => {
  const { code, ui } = await run('server members', {
    'GET /v1/agent/members': {
      body: {
        Members: [
          { Name: 'a.global', Addr: '10.0.0.1', Port: 4648, Status: 'alive', Tags: { region: 'global' } },
        ],
      },
    },
    'GET /v1/status/leader': { body: '""' },
  });
  assert.equal(code, 1);
  assert.match(ui.out, /a\.global +10\.0\.0\.1 +4648 +alive +false/);
  assert.match(ui.err, /No cluster leader/);
});

test("members of other regions are shown with their region's leader", async () => {
  const member = (region: string, address: string): object => ({
    Name: `a.${region}`,
    Addr: address,
    Port: 4648,
    Status: 'alive',
    Tags: { region, rpc_addr: address, port: '4647' },
  });
  const Members = [member('east', '10.0.0.1'), member('west', '10.0.0.2'), member('north', '10.0.0.3')];
  const { code, ui } = await run('server members', {
    'GET /v1/agent/members': { body: { ServerRegion: 'east', Members } },
    'GET /v1/status/leader': ({ path }) => {
      if (path.endsWith('region=north')) return { status: 500, body: 'No path to region' };
      return { body: path.endsWith('region=east') ? '"10.0.0.1:4647"' : '"10.0.0.2:4647"' };
    },
  });
  assert.equal(code, 0);
  assert.deepEqual(
    [...ui.out.matchAll(/^a\.(\S+) .* alive +(\S+)/gm)].map(([, region, leads]) => `${region} ${leads}`),
    ['east true', 'north false', 'west true'],
  );
});

const web = { ID: 'web', Namespace: 'default', Version: 1, Type: 'service', Status: 'running' };
const webAnswers = {
  'GET /v1/jobs': { body: [web] },
  'GET /v1/job/web': { body: web },
  'GET /v1/job/web/versions': { body: { Versions: [web, { ...web, Version: 0 }] } },
};

test('job inspect wraps the job as the API expects it, and -json does not', async () => {
  const wrapped = JSON.parse((await run('job inspect web', webAnswers)).ui.out) as { Job: { ID: string } };
  assert.equal(wrapped.Job.ID, 'web');
  const bare = JSON.parse((await run('inspect -json web', webAnswers)).ui.out) as { ID: string };
  assert.equal(bare.ID, 'web');
});

test('job inspect and job history accept a version, and list the existing ones if it is missing', async () => {
  const { ui } = await run('job inspect -json -version 0 web', webAnswers);
  assert.equal((JSON.parse(ui.out) as { Version: number }).Version, 0);
  const missing = await run('job inspect -version 9 web', webAnswers);
  assert.equal(missing.code, 1);
  assert.match(missing.ui.err, /job "web" has no version 9; available versions: 1, 0/);
  assert.match((await run('job history -version 9 web', webAnswers)).ui.err, /available versions: 1, 0/);
});

test('the URL of a web UI page is printed', async () => {
  const env = { NOMAD_ADDR: 'http://h:1/' };
  const id = 'ab120000-0000-4000-8000-000000000000';
  const lists = {
    'GET /v1/jobs': { body: [] },
    'GET /v1/allocations': { body: [] },
    'GET /v1/deployments': { body: [] },
    'GET /v1/evaluations': { body: [] },
    'GET /v1/nodes': { body: [{ ID: id }] },
  };
  assert.equal((await run('ui -show-url', {}, { env })).ui.out, 'URL for web UI: http://h:1/ui/\n');
  assert.equal(
    (await run('ui -show-url ab12', lists, { env })).ui.out,
    `URL for web UI: http://h:1/ui/clients/${id}\n`,
  );
  assert.equal((await run('ui -show-url ff', lists, { env })).code, 1);
});

test("a client's servers can be listed and updated", async () => {
  const shown = await run('node config -servers', {
    'GET /v1/agent/servers': { body: ['a:4647', 'b:4647'] },
  });
  assert.equal(shown.ui.out, 'a:4647\nb:4647\n');
  const changed = await run('node config -update-servers c:4647 d', { 'PUT /v1/agent/servers': {} });
  assert.equal(changed.code, 0);
  assert.equal(changed.transport.requests[0]?.path, '/v1/agent/servers?address=c%3A4647&address=d');
  assert.equal((await run('node config')).code, 1);
  assert.equal((await run('node config -update-servers')).code, 1);
});

test('status resolves an ID and runs the command for its type, passing the flags along', async () => {
  const { ui } = await run('status -short web', webAnswers);
  assert.match(ui.out, /^ID +=.web\nName/);
  assert.ok(!ui.out.includes('Allocations'));
  const ambiguous = await run('status we', {
    'GET /v1/jobs': { body: [web, { ...web, ID: 'web-2' }] },
  });
  assert.equal(ambiguous.code, 1);
  assert.equal(ambiguous.ui.err, 'Multiple matches found for id "we"\n\nJobs:\n  web\n  web-2\n');
});

test('job stop applies its flags', async () => {
  const { code, transport, ui } = await run(
    'job stop -detach -purge -no-shutdown-delay -eval-priority 70 web',
    {
      ...webAnswers,
      'GET /v1/operator/impact': { body: {} },
      'DELETE /v1/job/web': { body: { EvalID: 'e1' } },
    },
  );
  assert.equal(code, 0);
  assert.equal(ui.out, 'e1\n');
  assert.equal(
    transport.requests.at(-1)?.path,
    '/v1/job/web?namespace=default&purge=true&global=false&no_shutdown_delay=true&eval_priority=70',
  );
});

test('job stop names the ingress routes that it would close, and asks on a terminal', async () => {
  const { code, transport, ui } = await run(
    'job stop web',
    {
      ...webAnswers,
      'GET /v1/operator/impact': { body: { ClosedRoutes: ['a.test/ of job "a" (default)'] } },
    },
    { ask: async () => 'n' },
  );
  assert.equal(code, 1);
  assert.match(ui.err, /closes ingress routes.*a\.test/s);
  assert.match(transport.requests.at(-1)?.path ?? '', /^\/v1\/operator\/impact/);
});

test('stopping several jobs exits with the worst result', async () => {
  const { code } = await run('job stop web', {
    ...webAnswers,
    'DELETE /v1/job/web': { body: { EvalID: 'e1' } },
    'GET /v1/evaluation/e1': {
      body: { ID: 'e1', Status: 'failed', StatusDescription: 'maximum attempts reached (5)' },
    },
    'GET /v1/evaluation/e1/allocations': { body: [] },
  });
  assert.equal(code, 1);
});

test('the web UI link uses the dedicated UI port and signs in with a one-time token', async () => {
  const answers = {
    'GET /v1/agent/tls/status': { body: { Ports: [{ Port: 'ui', Address: '0.0.0.0:4649' }] } },
    'PUT /v1/acl/token/onetime': { body: { OneTimeToken: { OneTimeSecretID: 'once' } } },
  };
  const line = 'ui -authenticate -show-url -address=https://10.0.0.1:4646';
  const { code, ui } = await run(line, answers);
  assert.equal(code, 0, ui.err);
  assert.equal(ui.out, 'URL for web UI: https://10.0.0.1:4649/ui/?ott=once\n');
  const other = await run(`${line} -region=west`, answers);
  assert.match(other.ui.out, /\?region=west&ott=once\n$/);
  assert.doesNotMatch(other.transport.requests.at(-1)?.path ?? 'region', /region/);
  const { ui: without } = await run('ui -show-url -address=http://h:1');
  assert.equal(without.out, 'URL for web UI: http://h:1/ui/\n');
});

test('a link to the web UI carries the namespace and region', async () => {
  const link = async (line: string, ...namespaces: string[]): Promise<string> => {
    const body = namespaces.map((Namespace) => ({ ID: 'web', Namespace }));
    const { ui } = await run(`ui -show-url -address=http://h:1 ${line}`, { 'GET /v1/jobs': { body } });
    return (ui.out + ui.err).replace('URL for web UI: http://h:1/ui/', '').trim();
  };
  assert.equal(await link('web', 'default'), 'jobs/web@default');
  assert.equal(await link('-namespace b -region west we', 'b'), 'jobs/web@b?region=west');
  assert.equal(await link('-namespace * web', 'b'), 'jobs/web@b');
  assert.match(await link('-namespace * web', 'a', 'b'), /exists in the namespaces a, b: choose one/);
  assert.equal(await link('-namespace b'), 'jobs?namespace=b');
});

test('a link to a port that needs a client certificate comes with a warning', async () => {
  const denied = { 'GET /v1/agent/tls/status': { status: 403, body: 'Permission denied' } };
  const { ui } = await run('ui -show-url -address=https://127.0.0.1:1 -client-cert=c -client-key=k', denied);
  assert.match(ui.err, /add -proxy/);
});

test('top lists the namespaces of a job that exists in several', async () => {
  const body = ['a', 'b'].map((Namespace) => ({ ...web, Namespace }));
  const { ui } = await run('top -namespace * web', { 'GET /v1/jobs': { body } });
  assert.match(ui.err, /matched multiple jobs.*web +a .*web +b /s);
});

test('the namespace and region of a job come from its file, then a flag, then the environment', async () => {
  const env = { NOMAD_NAMESPACE: 'env', NOMAD_REGION: 'env' };
  for (const command of ['run', 'plan', 'validate'])
    for (const key of ['namespace', 'region'])
      for (const [flag, line, expected, warns] of [
        ['', '', 'env', false],
        ['', `${key} = "env"`, 'env', false],
        ['', `${key} = "file"`, 'file', true],
        [`-${key}=flag`, '', 'flag', false],
        [`-${key}=file`, `${key} = "file"`, 'file', false],
      ] as const) {
        const readInput = async (): Promise<string> => `job "web" {\n${line}\n}`;
        const { ui, transport } = await run(`job ${command} ${flag} -`, {}, { env, readInput });
        assert.match(transport.requests[0]?.path ?? '', new RegExp(`${key}=${expected}`));
        assert.equal(ui.err.includes('overrides'), warns, ui.err);
      }
});

test('a flag that contradicts the namespace or region of a job file is rejected', async () => {
  const readInput = async (): Promise<string> => 'job "web" {\nnamespace = "file"\nregion = "east"\n}';
  for (const command of ['run', 'run -output', 'plan', 'validate'])
    for (const flag of ['-namespace=flag', '-region=west']) {
      const { ui, transport } = await run(`job ${command} ${flag} -`, {}, { readInput });
      assert.match(ui.err, /contradicts the job file's/);
      assert.deepEqual([ui.out, transport.requests], ['', []]);
    }
});

test('job run -output prints the namespace and region of the file, or else those of the flags', async () => {
  for (const [flags, keys] of [
    ['', 'namespace = "a"\nregion = "east"'],
    ['-namespace=a -region=east', ''],
  ]) {
    const readInput = async (): Promise<string> => `job "web" {\n${keys}\n}`;
    const { ui } = await run(`job run -output ${flags} -`, {}, { readInput });
    const { Job } = JSON.parse(ui.out);
    assert.deepEqual([Job.Namespace, Job.Region], ['a', 'east']);
  }
});

test('job plan prints a job run command with the same variables and scope, and without the token', async () => {
  const readInput = async (): Promise<string> => 'variable "release" {}\njob "web" {}';
  const { ui } = await run(
    'job plan -namespace staging -token=hush -verbose -var release=$6 web.nomad.hcl',
    { 'PUT /v1/job/web/plan': { body: { JobModifyIndex: 7 } } },
    { readInput },
  );
  const expected = `serai job run -check-index 7 -namespace=staging -var='release=$6' web.nomad.hcl\n`;
  assert.ok(ui.out.includes(expected), ui.out + ui.err);
});

test('job plan exits with 1 only if submitting the job would create or stop allocations', async () => {
  for (const [block, Type, updates, expected] of [
    ['', 'Edited', { InPlaceUpdate: 1 }, 0],
    ['', 'Edited', { DestructiveUpdate: 1 }, 1],
    ['', 'None', { Place: 1 }, 1],
    ['periodic { crons = ["@daily"] }', 'None', { Place: 1 }, 0],
    ['periodic { crons = ["@daily"] }', 'Edited', { Place: 1 }, 1],
    ['parameterized {}', 'None', { Place: 1 }, 0],
  ] as const) {
    const body = { Diff: { Type, ID: 'web' }, Annotations: { DesiredTGUpdates: { web: updates } } };
    const readInput = async (): Promise<string> => `job "web" {\n${block}\n}`;
    const { code, ui } = await run('job plan -', { 'PUT /v1/job/web/plan': { body } }, { readInput });
    assert.equal(code, expected, `${block} ${Type} ${ui.err}`);
  }
});

test('job plan exits with 255 for an invalid flag, because 1 means that allocations would change', async () => {
  assert.equal((await run('job plan -preserve-counts web.nomad.hcl')).code, 255);
});

/** Runs the CLI in a process whose standard output has no reader, and returns its exit code. */
async function runWithoutReader(argv: readonly string[]): Promise<unknown> {
  const script = `const { runCli } = await import(${JSON.stringify(import.meta.resolve('./run.ts'))});
process.exitCode = await runCli(${JSON.stringify(argv)});`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  child.stdout.destroy();
  return (await once(child, 'exit'))[0];
}

test('a command finishes and keeps its exit code when its output is closed', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-closed-pipe-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const log = join(directory, 'audit.log');
  writeFileSync(log, 'not an audit record\n');
  assert.equal(await runWithoutReader(['audit', 'verify', log]), 1);

  const files = ['a', 'b', 'c'].map((name) => join(directory, `${name}.nomad.hcl`));
  for (const file of files) writeFileSync(file, 'job   "a" {}\n');
  assert.equal(await runWithoutReader(['fmt', '-check', ...files]), 1);
  assert.equal(await runWithoutReader(['fmt', '-write=false', '-list=false', ...files]), 0);
  assert.equal(await runWithoutReader(['fmt', ...files]), 0);
  for (const file of files) assert.equal(readFileSync(file, 'utf8'), 'job "a" {}\n');
});

test('an endless stream ends when its output is closed', async (t) => {
  const server = createServer((_request, response) => void response.write('a line\n')).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const address = `-address=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.equal(await runWithoutReader(['operator', 'api', address, '/v1/event/stream']), 0);
});

test('a monitor follows the evaluation that has replaced its own', async () => {
  const evaluation = (ID: string, Status: string, CreateIndex: number) => ({
    ID,
    JobID: 'web',
    Status,
    CreateIndex,
  });
  const own = evaluation('aaaaaaaa-0000-0000-0000-000000000000', 'canceled', 2);
  const next = evaluation('bbbbbbbb-0000-0000-0000-000000000000', 'failed', 4);
  const others = [evaluation('earlier', 'complete', 1), evaluation('waiting', 'blocked', 3)];
  const { code, ui } = await run(`eval status -monitor ${own.ID}`, {
    'GET /v1/evaluations': { body: [own] },
    'GET /v1/job/web/evaluations': { body: [...others, own, next] },
    [`GET /v1/evaluation/${own.ID}`]: { body: own },
    [`GET /v1/evaluation/${own.ID}/allocations`]: { body: [] },
    [`GET /v1/evaluation/${next.ID}`]: { body: next },
    [`GET /v1/evaluation/${next.ID}/allocations`]: { body: [] },
  });
  assert.match(ui.out, /"bbbbbbbb" finished with status "failed"/, ui.err);
  assert.equal(code, 1);
});

test('the monitor of a drain fails if the drain is canceled', async () => {
  const ID = 'aaaaaaaa-0000-0000-0000-000000000000';
  for (const [Status, expected] of [
    ['complete', 0],
    ['canceled', 1],
  ] as const) {
    const node = { ID, DrainStrategy: null, LastDrain: { Status } };
    const { code, ui } = await run(`node drain -monitor ${ID}`, {
      'GET /v1/nodes': { body: [node] },
      [`GET /v1/node/${ID}`]: { body: node },
      [`GET /v1/node/${ID}/allocations`]: {
        body: [{ ID: 'a', DesiredStatus: 'run', ClientStatus: 'running' }],
      },
    });
    assert.equal(code, expected, ui.all);
  }
});

test('a flag or an argument that would have no effect is rejected before any request', async () => {
  for (const [line, message] of [
    ['operator snapshot save -key-file=blank state.snap', /"blank" holds no key/],
    ['operator snapshot save -key-file= state.snap', /holds no key/],
    ['consul kv put -modify-index=7 a b', /without -cas/],
    ['consul kv delete -modify-index=7 a', /without -cas/],
    ['consul keyring -install=a -use=a', /single action/],
    ['git create -url=https://example.com/a -policy=a -password-file= a', /needs a file/],
    ['consul intention create -file -deny a.json', /have the action/],
    ['consul leave other-node', /takes no arguments/],
    ['consul maint -enable web', /takes no arguments/],
    ['consul acl token create x -expires-ttl=1h', /takes no arguments/],
    ['consul acl policy create -name=p rules.hcl', /takes no arguments/],
    ['sentinel apply -builtin no-privileged mine.sentinel', /takes no file/],
    ['sentinel apply -registry=ghcr.io mine', /requires -builtin/],
    ['sentinel apply -builtin -level=advisory -enforcement-level=hard-mandatory no-privileged', /contradict/],
  ] as const) {
    const { code, ui, transport } = await run(line);
    assert.deepEqual([code, transport.requests], [1, []], line);
    assert.match(ui.err, message, line);
  }
});

test("var put -namespace copies a file's variable to that namespace, and leaves the source variable alone", async () => {
  const file = { Namespace: 'dev', Path: 'db', ModifyIndex: 7, Items: { a: 'b' } };
  const readInput = async (): Promise<string> => JSON.stringify(file);
  for (const [flag, expected] of [
    ['', ['dev', '7']],
    ['-namespace=prod ', ['prod', '0']],
  ] as const) {
    const { transport } = await run(
      `var put ${flag}-out=none -`,
      { 'PUT /v1/var/db': { body: file } },
      { readInput },
    );
    const query = new URL(transport.requests[0]?.path ?? '', 'http://agent').searchParams;
    assert.deepEqual([query.get('namespace'), query.get('cas')], expected);
  }
});

test("emptying a removed machine's volume names the alternative, and needs a confirmation", async () => {
  const source = { ID: 'ab12', Kind: 'host', Namespace: 'default', Name: 'db', NodeID: 'gone', NodeName: '' };
  const answers = {
    'GET /v1/backups': { body: { Sources: [source] } },
    'PUT /v1/backup/restore': { body: { Kind: 'restore' } },
    'POST /v1/backup/restore': { body: { Kind: 'restore' } },
  };
  for (const [flags, more, isSent] of [
    ['', {}, false],
    ['', { ask: async () => 'n' }, false],
    ['', { ask: async () => 'y' }, true],
    ['-yes', {}, true],
  ] as const) {
    const { code, ui, transport } = await run(
      `volume restore -detach -backup=empty ${flags} db`,
      answers,
      more,
    );
    assert.match(ui.err, /abandons its data.*join the machine again/s);
    assert.equal(code, isSent ? 0 : 1, ui.err);
    assert.equal(transport.requests.length, isSent ? 2 : 1);
  }
});

test('a suggested Compose command has the flags that selected the project, and no token', async () => {
  const { ui } = await run('compose -p shop -f a$&.yaml kill -namespace=prod -token=secret');
  assert.match(ui.all, /"serai compose -project-name=shop -file='a\$&\.yaml' -namespace=prod stop"/);
  assert.match((await run('compose kill')).ui.all, /"serai compose stop"/);
});
