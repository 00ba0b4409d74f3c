// SPDX-License-Identifier: MPL-2.0
// Secrets for the templates of one task, read with the task's own token.

import { X509Certificate } from 'node:crypto';
import { AppError, type Clock, type Logger, type Random, type Secret, shellQuote } from '#base';
import type { Dependency, SourceReading, TemplateSource, VaultCertificate, VaultSecret } from '#template';
import type { VaultCaller } from '../vault-client.ts';
import { stringOrEmpty, stringsOrEmpty, type VaultRequest, type VaultResponse } from '../vault-client.ts';
import { isVaultRejection } from '../vault-tokens.ts';
import type { VaultLeaseStore } from './lease-store.ts';
import { certificateRefreshMs, type SecretRefreshInputs, secretRefreshMs } from './secret-lifetime.ts';
import { doubledDataPath, lookUpVaultMount, secretApiPath, type VaultMount } from './secret-path.ts';
import { nextLeaseStep } from './token-lifetime.ts';

/** A task's authenticated access to Vault. */
export interface VaultSession {
  readonly caller: VaultCaller;
  readonly token: Secret;
  readonly namespace: string;
  /** Schedules an early check of the token, after Vault has denied a request. */
  recheck(): void;
}

/** Dependencies of `VaultSource`, which reads Vault secrets for a task's templates and renews their leases. */
export interface VaultSourceDependencies {
  /** Returns the task's session. @throws AppError for a task without a `vault` block */
  readonly vault: () => VaultSession;
  readonly leases: VaultLeaseStore;
  readonly defaultLeaseMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

type VaultDependency = Extract<Dependency, { readonly kind: `vault.${string}` }>;

/** Serves a task's `secret`, `secrets` and `pkiCert` template functions, and renews their leases. */
export class VaultSource implements TemplateSource {
  readonly #deps: VaultSourceDependencies;
  readonly #mounts = new Map<string, VaultMount>();
  /** Paths for which the doubled `data/` warning was logged. */
  readonly #warned = new Set<string>();
  #index = 0;

  constructor(deps: VaultSourceDependencies) {
    this.#deps = deps;
  }

  async *watch(dependency: Dependency, signal: AbortSignal): AsyncIterable<SourceReading> {
    const of = dependency as VaultDependency;
    try {
      switch (of.kind) {
        case 'vault.list':
          yield* this.#lists(of.path, signal);
          return;
        case 'vault.pki':
          yield* this.#certificates(of, signal);
          return;
        default:
          yield* this.#secrets(of, signal);
      }
    } catch (error) {
      const cause = AppError.from(error);
      if (cause.code !== 'denied') throw error;
      // The token may have been revoked early.
      this.#deps.vault().recheck();
      throw new AppError('denied', `${cause.message}: ${this.#permit(of)}`, { cause });
    }
  }

  #permit({ kind, path }: VaultDependency): string {
    const mount = this.#mounts.get(mountKey(path));
    const policy = 'a policy of the task must allow it';
    if (kind !== 'vault.read' || !mount) return policy;
    return `${policy}; for all tasks: serai vault setup -read ${shellQuote(secretApiPath(mountKey(path), mount, 'data'))}`;
  }

  async *#lists(path: string, signal: AbortSignal): AsyncIterable<SourceReading> {
    const { clock } = this.#deps;
    const mount = await this.#mount(path, signal);
    for (;;) {
      const at = secretApiPath(path, mount, 'metadata');
      const answer = await this.#call({ path: at, method: 'LIST', signal }).catch(orNothing);
      yield this.#reading(stringsOrEmpty(answer?.data['keys']).toSorted());
      await clock.sleep(this.#readAgainMs(answer, true), signal);
    }
  }

  async *#secrets(
    of: Extract<VaultDependency, { readonly kind: 'vault.read' | 'vault.write' }>,
    signal: AbortSignal,
  ): AsyncIterable<SourceReading> {
    const { clock, leases } = this.#deps;
    const key = JSON.stringify(of);
    let last = '';
    for (;;) {
      const known = await leases.load(key);
      const { answer, isKeyValue } = known
        ? { answer: known.answer, isKeyValue: false }
        : await this.#ask(of, signal);
      if (known) await this.#renew(known.answer, signal);
      else if (answer.leaseId !== '') await leases.store(key, { answer, sinceMs: clock.nowMs() });
      // Every response has a new request ID, so only the data and the lease are compared.
      const text = JSON.stringify([answer.data, answer.leaseId]);
      if (text !== last) yield this.#reading(secretOf(answer));
      last = text;
      if (answer.leaseId !== '' && answer.renewable) await this.#keepLease(answer, signal);
      else await clock.sleep(this.#readAgainMs(answer, isKeyValue), signal);
      await leases.forget(key);
    }
  }

  async #ask(
    of: Extract<VaultDependency, { readonly kind: 'vault.read' | 'vault.write' }>,
    signal: AbortSignal,
  ): Promise<{ readonly answer: VaultResponse; readonly isKeyValue: boolean }> {
    const mount = await this.#mount(of.path, signal);
    const { isKeyValue } = mount;
    const path = secretApiPath(of.path, mount, 'data');
    if (of.kind === 'vault.write') {
      const body = isKeyValue && mount.version === 2 ? { data: of.data } : of.data;
      return { answer: await this.#call({ path, body, signal }), isKeyValue };
    }
    const answer =
      (await this.#call({ path, signal }).catch(orNothing)) ?? (await this.#misplaced(path, mount, signal));
    return { answer, isKeyValue };
  }

  /** Falls back to secret/data/data/x, which is where the common mistake `vault kv put secret/data/x` stores a secret. */
  async #misplaced(path: string, mount: VaultMount, signal: AbortSignal): Promise<VaultResponse> {
    const doubled = doubledDataPath(path, mount);
    const found = doubled && (await this.#call({ path: doubled, signal }).catch(() => undefined));
    const short = path.replace(`${mount.path}data/`, mount.path);
    if (found) {
      if (!this.#warned.has(path))
        this.#deps.log.warn(
          'found the secret at a different path than the template names: it was stored with an extra "data/"',
          {
            asked: path,
            found: doubled,
            write: `vault kv put ${short} …`,
          },
        );
      this.#warned.add(path);
      return found;
    }
    throw new AppError(
      'not-found',
      `no secret exists at ${path}: write one with "vault kv put ${short} key=value"`,
    );
  }

  async *#certificates(
    of: Extract<VaultDependency, { readonly kind: 'vault.pki' }>,
    signal: AbortSignal,
  ): AsyncIterable<SourceReading> {
    const { clock, leases } = this.#deps;
    const key = JSON.stringify(of);
    for (;;) {
      const known = await leases.load(key);
      const answer = known?.answer ?? (await this.#call({ path: of.path, body: of.data, signal }));
      const certificate = certificateOf(answer, of.path);
      const { validFromDate, validToDate } = new X509Certificate(certificate.Cert);
      const validity = { fromMs: validFromDate.getTime(), toMs: validToDate.getTime() };
      const waitMs = certificateRefreshMs(validity, this.#wait(false));
      if (known && waitMs === 0) {
        await leases.forget(key);
        continue;
      }
      if (!known) await leases.store(key, { answer, sinceMs: clock.nowMs() });
      yield this.#reading(certificate);
      await clock.sleep(Math.max(waitMs, 1_000), signal);
      await leases.forget(key);
    }
  }

  /** Renews a lease, and returns when it can no longer be renewed. */
  async #keepLease(answer: VaultResponse, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps;
    const firstLeaseMs = answer.leaseSeconds * 1_000;
    let validity = { leaseMs: firstLeaseMs, firstLeaseMs, renewable: true, sinceMs: clock.nowMs() };
    for (;;) {
      const step = nextLeaseStep(validity, clock.nowMs(), random.float());
      if (step.kind === 'none') return;
      await clock.sleep(step.afterMs, signal);
      if (step.kind === 'replace') return;
      try {
        const { leaseSeconds, renewable } = await this.#renew(answer, signal);
        validity = { ...validity, leaseMs: leaseSeconds * 1_000, renewable, sinceMs: clock.nowMs() };
      } catch (error) {
        signal.throwIfAborted();
        if (isVaultRejection(error)) return;
        // Retry while the lease lasts. After that, the secret is read again.
        if (clock.nowMs() > validity.sinceMs + validity.leaseMs) return;
      }
    }
  }

  async #renew(
    { leaseId, leaseSeconds, renewable }: VaultResponse,
    signal: AbortSignal,
  ): Promise<VaultResponse> {
    const body = { lease_id: leaseId, increment: leaseSeconds };
    if (!renewable)
      return await this.#call({ path: 'sys/leases/lookup', body: { lease_id: leaseId }, signal });
    return await this.#call({ path: 'sys/leases/renew', body, signal });
  }

  async #mount(path: string, signal: AbortSignal): Promise<VaultMount> {
    const key = mountKey(path);
    const vault = this.#deps.vault();
    const { caller, token, namespace } = vault;
    const known =
      this.#mounts.get(key) ?? (await lookUpVaultMount(caller, { path: key, token, namespace, signal }));
    this.#mounts.set(key, known);
    return known;
  }

  #call(call: VaultRequest): Promise<VaultResponse> {
    const { caller, token, namespace } = this.#deps.vault();
    return caller.call({ ...call, token, namespace });
  }

  #readAgainMs(answer: VaultResponse | undefined, isKeyValue: boolean): number {
    return answer ? secretRefreshMs(answer, this.#wait(isKeyValue)) : this.#deps.defaultLeaseMs;
  }

  #wait(isKeyValue: boolean): SecretRefreshInputs {
    const { clock, random, defaultLeaseMs } = this.#deps;
    return { nowMs: clock.nowMs(), random: random.float(), defaultLeaseMs, isKeyValue };
  }

  #reading(value: unknown): SourceReading {
    return { index: ++this.#index, value };
  }
}

/** Strips a query such as `?version=2`. */
const mountKey = (path: string): string => path.split('?')[0] ?? '';

function orNothing(error: unknown): undefined {
  if (AppError.from(error).code !== 'not-found') throw error;
  return undefined;
}

function secretOf(answer: VaultResponse): VaultSecret {
  const { auth } = answer;
  return {
    RequestID: answer.requestId,
    LeaseID: answer.leaseId,
    LeaseDuration: answer.leaseSeconds,
    Renewable: answer.renewable,
    Data: answer.data,
    Warnings: answer.warnings,
    Auth: auth
      ? {
          ClientToken: auth.token.reveal(),
          Accessor: auth.accessor,
          Policies: auth.policies,
          Metadata: auth.metadata,
          LeaseDuration: auth.leaseSeconds,
          Renewable: auth.renewable,
        }
      : null,
    WrapInfo: null,
  };
}

function certificateOf({ data }: VaultResponse, path: string): VaultCertificate {
  const Cert = stringOrEmpty(data['certificate']);
  if (Cert === '')
    throw new AppError(
      'invalid',
      `${path} returned no certificate: pkiCert takes the path of a role, such as "pki/issue/web"`,
    );
  return { Cert, Key: stringOrEmpty(data['private_key']), CA: stringOrEmpty(data['issuing_ca']) };
}
