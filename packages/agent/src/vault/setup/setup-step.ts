// SPDX-License-Identifier: MPL-2.0
// The steps of `serai vault setup`. Each reads Vault first, and leaves alone what is already correct.

import type { JsonWebKey } from 'node:crypto';
import { AppError, type Secret } from '#base';
import type { VaultCaller } from '../vault-client.ts';

/** The settings with which `serai vault setup` configures workload identity login in Vault. */
export interface VaultSetup {
  /** Mount path of the auth method, such as `jwt-nomad`. */
  readonly mount: string;
  /** The role of tasks that name none, and the name of its policy. */
  readonly role: string;
  readonly audience: string;
  /** Mount path of the KV engine with the tasks' secrets, such as `secret`. */
  readonly keyValue: string;
  /** Paths that every task may read besides its own. */
  readonly reads: readonly string[];
  /** Shared paths to remove from the policy. Nothing else is ever removed from it. */
  readonly removedReads: readonly string[];
  /** Where Vault gets the keys that verify identities. `auto` is `fixed`, unless Vault already fetches them from a URL. */
  readonly keys:
    | { readonly kind: 'url'; readonly url: string; readonly caPem: string }
    | { readonly kind: 'fixed' | 'auto'; readonly jwks: readonly JsonWebKey[] };
}

/** One step of `serai vault setup`: what it checks, what is missing, and the write that fixes it. */
export interface SetupStep {
  readonly what: string;
  /** Empty if nothing is wrong. */
  readonly lacks: string;
  /** Undefined if the operator must fix it manually. */
  readonly write: (() => Promise<unknown>) | undefined;
  /** What the write did, if it is not "written". */
  readonly done?: string;
  /** What the operator must know after the write. */
  readonly note?: string;
  /** What the operator must know whether or not anything is written. */
  readonly warning?: string;
}

/** The untyped fields of an object in Vault. */
export type VaultFields = Readonly<Record<string, unknown>>;

interface Target {
  readonly path: string;
  readonly body: VaultFields;
}

/** Reads and writes Vault's configuration with an operator's token. */
export class VaultAdmin {
  readonly #caller: VaultCaller;
  readonly #token: Secret;

  constructor(caller: VaultCaller, token: Secret) {
    this.#caller = caller;
    this.#token = token;
  }

  async read(path: string, method: 'GET' | 'LIST' = 'GET'): Promise<VaultFields | undefined> {
    try {
      return (await this.#caller.call({ path, method, token: this.#token })).data;
    } catch (error) {
      // A path below an auth method that does not exist is `invalid`.
      if (['not-found', 'invalid'].includes(AppError.from(error).code)) return undefined;
      throw error;
    }
  }

  async write({ path, body }: Target): Promise<void> {
    await this.#caller.call({ path, body, token: this.#token });
  }

  /** Returns a step that writes the target if Vault's current value differs. */
  async step(
    what: string,
    target: Target,
    compared: VaultFields = target.body,
  ): Promise<SetupStep & { readonly write: () => Promise<void> }> {
    const found = await this.read(target.path);
    const differs = found && Object.keys(compared).filter((key) => !isSame(found[key], compared[key]));
    const lacks = !found ? 'missing' : differs?.length ? `other ${differs.join(', ')}` : '';
    return { what, lacks, write: () => this.write(target) };
  }

  /**
   * Like `step`, for a role of a JWT auth method. The write repeats the role's other fields, because Vault resets some
   * that are omitted, such as `bound_claims_type` and `alias_metadata`.
   */
  async roleStep(what: string, { path, body }: Target, compared: VaultFields): Promise<SetupStep> {
    const kept = Object.entries((await this.read(path)) ?? {}).filter(([, value]) => value !== null);
    return await this.step(what, { path, body: { ...Object.fromEntries(kept), ...body } }, compared);
  }
}

/** Compares a value from Vault with the desired one. Vault may reorder a list or return it as one string. */
function isSame(found: unknown, wanted: unknown): boolean {
  if (found === undefined || found === null) return Array.isArray(wanted) && wanted.length === 0;
  if (Array.isArray(wanted)) {
    const list = (Array.isArray(found) ? found : [found]).map((each) => String(each).trim());
    return list.length === wanted.length && wanted.every((each) => list.includes(String(each).trim()));
  }
  if (typeof wanted === 'object' && wanted !== null)
    return JSON.stringify(Object.entries(found).sort()) === JSON.stringify(Object.entries(wanted).sort());
  return String(found).trim() === String(wanted).trim();
}
