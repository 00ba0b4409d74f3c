// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AppError, nullLogger as log } from '#base';
import { withConsulIdentities } from '#model';
import { mockAlloc, mockJob, mockNode, mockService, mockTask, mockTaskGroup, VirtualClock } from '#testing';
import { planServices } from '../services/service-plan.ts';
import type { ConsulAgent } from './consul-agent.ts';
import { ConsulLogins } from './consul-logins.ts';
import { ConsulServices } from './consul-services.ts';

const failure = (consulStatus: number, text = ''): AppError =>
  new AppError(consulStatus === 403 ? 'denied' : 'unavailable', text, { context: { consulStatus } });

class FakeConsul {
  readonly tokens = new Set<string>();
  /** The token of each registration. */
  services: Record<string, string> = {};
  error: AppError | undefined;
  #logins = 0;

  readonly token = 'agent';
  call: ConsulAgent['call'] = (method, path) => this.send({ method, path, token: undefined });
  send: ConsulAgent['send'] = async ({ path, body, token = 'agent' }) => {
    const { AuthMethod, BearerToken, ID = '' } = (body ?? {}) as Record<string, string>;
    if (path.startsWith('agent/service/register')) this.services[ID] = token;
    if (path.startsWith('agent/')) return { ...this.services };
    if (this.error) throw this.error;
    if (path === 'acl/login') {
      const SecretID = `${AuthMethod} ${BearerToken} ${++this.#logins}`;
      this.tokens.add(SecretID);
      return { SecretID };
    }
    if (!this.tokens.has(token)) throw failure(403);
    return path === 'acl/logout' && this.tokens.delete(token);
  };
}

const identity = { Audience: ['consul.io'], Env: false, File: false };
const defaults = { service: identity, task: identity };
const service = mockService({ Name: 'a-${NOMAD_GROUP_NAME}', Provider: 'consul', PortLabel: '' });
const Tasks = [mockTask({ Name: 't', Consul: { Namespace: '' } }), mockTask({ Name: 'plain' })];
const job = withConsulIdentities(
  mockJob({ TaskGroups: [mockTaskGroup({ Name: 'web', Services: [service], Tasks })] }),
  defaults,
);
const [group = mockTaskGroup()] = job.TaskGroups ?? [];
const [task = mockTask(), plain = mockTask()] = group.Tasks ?? [];

function scene(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'serai-consul-logins-'));
  t.after(() => rmSync(root, { recursive: true }));
  const clock = new VirtualClock();
  const consul = new FakeConsul();
  const path = join(root, 'tokens.json');
  const open = async (isRequired = false): Promise<ConsulLogins> => {
    const logins = new ConsulLogins(
      { path, isRequired, authMethods: { service: 'services', task: 'tasks' }, templatesUseAgentToken: true },
      {
        consul,
        clock,
        log,
        identities: {
          sign: async ({ taskName, names }) => [
            { name: '', token: `${taskName}/${names}`, expiresMs: undefined },
          ],
        },
      },
    );
    await logins.start();
    return logins;
  };
  return { clock, consul, path, open };
}

test('adding Consul identities to a job again changes nothing', () => {
  assert.deepEqual(withConsulIdentities(job, defaults), job);
});

test('a token survives restarts and outages, and is logged out after its services are gone', async (t) => {
  const { consul, path, open } = scene(t);
  const first = await open();
  const token = 'tasks t/consul_default 1';
  assert.deepEqual(await Promise.all([first.templateToken('a1', task), first.loginTask('a1', task)]), [
    token,
    { token },
  ]);
  await first.stop();
  assert.equal(statSync(path).mode & 0o777, 0o600);
  consul.error = failure(503);
  assert.equal(await (await open()).templateToken('a1', task), token);
  const tokensAfterLogout = async (): Promise<number> => {
    const logins = await open();
    logins.keepWhile(() => false);
    await logins.stop();
    return consul.tokens.size;
  };
  assert.equal(await tokensAfterLogout(), 1);
  [consul.error, consul.services] = [undefined, { '_nomad-task-a1-web': token }];
  assert.equal(await tokensAfterLogout(), 1);
  consul.services = {};
  assert.equal(await tokensAfterLogout(), 0);
});

test("the agent's token replaces a rejected login, but not a required one or during an outage", async (t) => {
  const { consul, open } = scene(t);
  const lenient = await open();
  const strict = await open(true);
  consul.error = failure(500, 'error verifying token signature');
  for (const each of [task, plain]) assert.equal(await lenient.templateToken('a1', each), undefined);
  assert.equal(await strict.templateToken('a1', plain), '');
  await assert.rejects(strict.templateToken('a1', task), { code: 'denied' });
  await assert.rejects(
    strict.login({ allocId: 'a1', kind: 'service', name: 'a', identity: undefined }),
    /requires a Consul login/,
  );
  consul.error = failure(500, 'No cluster leader');
  await assert.rejects(lenient.templateToken('a2', task), { code: 'unavailable' });
});

test('a service waits for its login, and is registered again when its token is replaced', async (t) => {
  const { clock, consul, open } = scene(t);
  const logins = await open(true);
  const pending: Promise<unknown>[] = [];
  const login: ConsulLogins['login'] = (workload) => {
    const result = logins.login(workload);
    pending.push(result);
    return result;
  };
  const services = new ConsulServices(consul, { clock, log, logins: { login } });
  const registered = async (): Promise<string[]> => {
    await clock.advance(61_000);
    await Promise.allSettled(pending);
    await clock.advance(1);
    return Object.values(consul.services);
  };
  const paths = () => ({ allocDir: '', taskDir: '', secretsDir: '' });
  const input = { region: 'global', node: mockNode(), alloc: mockAlloc(), job, group, paths, consul: true };
  const events: string[] = [];
  consul.error = failure(403);
  await services.start();
  services.set('a1', planServices({ ...input, driverNetwork: () => undefined }), (_, text) =>
    events.push(text),
  );
  assert.deepEqual([await registered(), events.length], [[], 1]);
  consul.error = undefined;
  for (const count of [1, 2]) {
    assert.deepEqual(await registered(), [`services a-web/consul-service_${service.Name}- ${count}`]);
    consul.tokens.clear();
  }
  await services.stop();
});
