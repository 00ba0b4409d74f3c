// SPDX-License-Identifier: MPL-2.0
// Exchanges the workload identities of services and tasks for tokens of an external Consul. A token is stored on disk
// from its login until its logout, so that it survives a restart of the agent and is not leaked by one.

import { readFile } from 'node:fs/promises';
import { decode, list, str, struct, type Task } from '@serai/api';
import { AppError, type Clock, KeyedSemaphore, type Logger, TaskSet, writeFileAtomic } from '#base';
import { consulTaskIdentity, hasConsulIdentity } from '#model';
import type { IdentitySigner } from '../identity/identity-signer.ts';
import type { ConsulAgent } from './consul-agent.ts';

/** Maximum number of concurrent logins to an external Consul on a node. Further ones wait. */
const maxConsulLogins = 8;
/** Time in milliseconds for which the result of a login, or of verifying its token, is reused. */
const reuseMs = 10_000;
/** Interval in milliseconds between logouts for allocations that have stopped. */
const logoutMs = 5_000;
/** Consul returns a 500 both for an invalid JWT and for these outages. */
const outage =
  /No cluster leader|No known Consul servers|error getting client|No path to datacenter|leadership|EOF|i\/o/;

/** How a client's workloads log in to an external Consul. */
export interface ConsulLoginOptions {
  readonly authMethods: { readonly service: string; readonly task: string };
  /** Whether a workload without a login is denied the agent's token. */
  readonly isRequired: boolean;
  readonly templatesUseAgentToken: boolean;
}

/** A service or task that needs access to an external Consul. */
export interface ConsulWorkload {
  readonly allocId: string;
  readonly kind: 'service' | 'task';
  /** The task's name, or the service's after interpolation. */
  readonly name: string;
  /** The name of its workload identity for Consul, if it has one. */
  readonly identity: string | undefined;
}

/** A workload's token, or why its login was rejected. It has neither without an identity. */
interface Login {
  readonly token?: string;
  readonly rejection?: string;
}

interface Dependencies {
  readonly consul: Pick<ConsulAgent, 'send'>;
  readonly identities: Pick<IdentitySigner, 'sign'>;
  readonly clock: Clock;
  readonly log: Logger;
}

const StoredTokens = list(struct('ConsulLogin', { key: str, allocId: str, token: str }));
const LoginResponse = struct('ConsulLoginResponse', { SecretID: str });

/** The Consul tokens of a node's services and tasks. */
export class ConsulLogins {
  readonly #options: ConsulLoginOptions & { readonly path: string };
  readonly #deps: Dependencies;
  readonly #work: TaskSet;
  readonly #slots = new KeyedSemaphore({ total: maxConsulLogins, perKey: maxConsulLogins / 2 });
  readonly #tokens = new Map<
    string,
    { readonly key: string; readonly allocId: string; readonly token: string }
  >();
  readonly #recent = new Map<string, { readonly result: Promise<Login>; untilMs: number }>();
  #isRunning = (_allocId: string): boolean => true;

  constructor(options: ConsulLoginOptions & { readonly path: string }, dependencies: Dependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    const { clock, log } = this.#deps;
    const { path } = this.#options;
    try {
      for (const each of decode(StoredTokens, JSON.parse(await readFile(path, 'utf8'))) ?? [])
        this.#tokens.set(each.key, each);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        log.warn('failed to read Consul tokens; workloads log in again', { path });
    }
    this.#work.run('consul logouts', async (signal) => {
      while (!signal.aborted) {
        await clock.sleep(logoutMs, signal);
        for (const [key, { untilMs }] of this.#recent)
          if (untilMs <= clock.monotonicMs()) this.#recent.delete(key);
        await this.#logOutStopped();
      }
    });
  }

  async stop(): Promise<void> {
    await this.#work.stop();
    await this.#logOutStopped();
  }

  /** Enables logouts. Call it once the client has restored its allocations. */
  keepWhile(isRunning: (allocId: string) => boolean): void {
    this.#isRunning = isRunning;
  }

  /**
   * Returns a workload's token, and logs in if it has none or Consul has deleted it.
   * @throws AppError `unavailable` during an outage, or `denied` if a required login is not possible
   */
  async login(workload: ConsulWorkload): Promise<Login> {
    const { isRequired } = this.#options;
    if (workload.identity === undefined) {
      if (!isRequired || workload.kind === 'task') return {};
      throw new AppError(
        'denied',
        'this node requires a Consul login: set consul.service_identity on the servers, and run the job again',
      );
    }
    const login = await this.#shared(workload);
    if (isRequired && login.rejection) throw new AppError('denied', login.rejection);
    return login;
  }

  /** Like `login`, for a task. */
  loginTask(allocId: string, task: Task): Promise<Login> {
    const identity = hasConsulIdentity(task) ? consulTaskIdentity : undefined;
    return this.login({ allocId, kind: 'task', name: task.Name, identity });
  }

  /** Returns the token of a task's templates: its own, undefined for the agent's, or '' for none. */
  async templateToken(allocId: string, task: Task): Promise<string | undefined> {
    const { isRequired, templatesUseAgentToken } = this.#options;
    const { token } = await this.loginTask(allocId, task);
    return token ?? (templatesUseAgentToken && !isRequired ? undefined : '');
  }

  #shared(workload: ConsulWorkload): Promise<Login> {
    const { clock } = this.#deps;
    const key = JSON.stringify([workload.allocId, workload.name, workload.identity]);
    const known = this.#recent.get(key);
    if (known && known.untilMs > clock.monotonicMs()) return known.result;
    const result = this.#slots
      .for(workload.allocId)
      .run(this.#work.signal, () => this.#obtain(key, workload))
      .finally(() => this.#recent.set(key, { result, untilMs: clock.monotonicMs() + reuseMs }));
    this.#recent.set(key, { result, untilMs: Number.POSITIVE_INFINITY });
    return result;
  }

  async #obtain(key: string, { allocId, kind, name, identity = '' }: ConsulWorkload): Promise<Login> {
    const { consul, identities } = this.#deps;
    const stored = this.#tokens.get(key)?.token;
    if (stored && (await this.#exists(stored))) return { token: stored };
    const AuthMethod = this.#options.authMethods[kind];
    try {
      const alloc = { ID: allocId, SignedIdentities: null };
      const [signed] = await identities.sign({ alloc, taskName: name, names: [identity] }, this.#work.signal);
      const body = { AuthMethod, BearerToken: signed?.token, Meta: { alloc_id: allocId } };
      const { SecretID: token } = decode(
        LoginResponse,
        await consul.send({ method: 'POST', path: 'acl/login', body, token: '' }),
      );
      if (token === '') throw new AppError('unavailable', 'the response has no token');
      this.#tokens.set(key, { key, allocId, token });
      await this.#save();
      return { token };
    } catch (error) {
      const cause = AppError.from(error);
      const message = `the login to Consul's auth method "${AuthMethod}" failed: ${cause.message}`;
      if (!isRejection(cause)) throw new AppError('unavailable', message);
      return { rejection: `${message}; check it with "serai setup consul -check"` };
    }
  }

  /** Whether Consul still has a token. During an outage, it is assumed to. */
  #exists(token: string): Promise<boolean> {
    return this.#deps.consul.send({ method: 'GET', path: 'acl/token/self', token }).then(
      () => true,
      (error: unknown) => !isUnknownToken(error),
    );
  }

  async #logOutStopped(): Promise<void> {
    const { consul, log } = this.#deps;
    const stopped = [...this.#tokens.values()].filter(({ allocId }) => !this.#isRunning(allocId));
    if (stopped.length === 0) return;
    try {
      // Consul's agent uses a service's token to remove it from the catalog, so the token must outlive the service.
      const services = Object.keys(
        (await consul.send({ method: 'GET', path: 'agent/services', token: undefined })) ?? {},
      );
      for (const { key, allocId, token } of stopped) {
        if (services.some((id) => id.includes(allocId))) continue;
        await consul.send({ method: 'POST', path: 'acl/logout', token }).catch((error: unknown) => {
          if (!isUnknownToken(error)) throw error;
        });
        this.#tokens.delete(key);
        this.#recent.delete(key);
      }
      if (stopped.some(({ key }) => !this.#tokens.has(key))) await this.#save();
    } catch (error) {
      log.warn('failed to log out of Consul; retrying', { error: AppError.from(error).message });
    }
  }

  #save(): Promise<void> {
    return writeFileAtomic(this.#options.path, JSON.stringify([...this.#tokens.values()]));
  }
}

function isRejection({ code, context, message }: AppError): boolean {
  if (context['consulStatus'] === 500) return !outage.test(message);
  return context['consulStatus'] !== 429 && (code === 'denied' || code === 'invalid');
}

const isUnknownToken = (error: unknown): boolean =>
  [401, 403].includes(Number(AppError.from(error).context['consulStatus']));
