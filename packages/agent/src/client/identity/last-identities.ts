// SPDX-License-Identifier: MPL-2.0
// Lets a task restart while the servers are unreachable, with the workload identities that it last received.

import type { Clock } from '#base';
import { readUnverifiedJwt } from '#secrets';
import { isUnreachable } from '../host/unreachable.ts';
import type { IdentitySigner, SignedIdentity } from './identity-signer.ts';

type Signer = Pick<IdentitySigner, 'sign'>;

/** Keeps each task's latest workload identities in memory, for restarts during which no server can sign new ones. */
export class LastIdentities implements Signer {
  readonly #signer: Signer;
  readonly #clock: Clock;
  readonly #byTask = new Map<string, readonly SignedIdentity[]>();

  constructor(signer: Signer, clock: Clock) {
    this.#signer = signer;
    this.#clock = clock;
  }

  /** Has the servers sign new identities, and remembers them. */
  readonly sign: Signer['sign'] = async (of, signal) => {
    const signed = await this.#signer.sign(of, signal);
    this.#byTask.set(`${of.alloc.ID}/${of.taskName}`, signed);
    return signed;
  };

  /** Like `sign`, but returns the last identities if the servers don't respond and none of them has expired. */
  readonly signOrReuse: Signer['sign'] = (of, signal) =>
    this.sign(of, signal).catch((error: unknown) => {
      const last = this.#byTask.get(`${of.alloc.ID}/${of.taskName}`) ?? [];
      const isValid = (name: string): boolean =>
        last.some(
          (each) => each.name === name && (each.expiresMs ?? Number.POSITIVE_INFINITY) > this.#clock.nowMs(),
        );
      if (isUnreachable(error) && of.names.every(isValid)) return last;
      throw error;
    });

  /** Remembers the tokens, by identity name, that an earlier agent gave a task. They only ever go back to that task. */
  inherit(allocId: string, taskName: string, tokens: ReadonlyMap<string, string>): void {
    const signed = [...tokens].flatMap(([name, token]) => {
      const claims = readUnverifiedJwt(token)?.claims;
      const expiresMs = typeof claims?.['exp'] === 'number' ? claims['exp'] * 1_000 : undefined;
      return claims ? [{ name, token, expiresMs }] : [];
    });
    if (signed.length > 0) this.#byTask.set(`${allocId}/${taskName}`, signed);
  }

  forget(allocId: string, taskName: string): void {
    this.#byTask.delete(`${allocId}/${taskName}`);
  }
}
