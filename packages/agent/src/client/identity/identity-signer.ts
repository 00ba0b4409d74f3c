// SPDX-License-Identifier: MPL-2.0
// Requests workload identities for this node's tasks from the servers. They are stored only in the task's secrets
// directory, and in the environment that is recorded with its handle.

import { Alloc_SignIdentities, type Allocation, make, zeroTime } from '@serai/api';
import { AppError } from '#base';
import { hasReason, type RpcCaller } from '#rpc';
import { defaultIdentityName } from '#secrets';

/** A signed workload identity token of a task. */
export interface SignedIdentity {
  readonly name: string;
  readonly token: string;
  /** In Unix milliseconds. Undefined if it does not expire. */
  readonly expiresMs: number | undefined;
}

/** Timeout in milliseconds for the servers to sign workload identities. After it, the attempt fails. */
const signTimeoutMs = 10_000;

/** Has the servers sign the workload identities of this node's tasks. */
export class IdentitySigner {
  readonly #options: { readonly region: string; readonly secretId: () => string };
  readonly #rpc: RpcCaller;

  constructor(
    options: { readonly region: string; readonly secretId: () => string },
    dependencies: { readonly rpc: RpcCaller },
  ) {
    this.#options = options;
    this.#rpc = dependencies.rpc;
  }

  /** Returns all of the named identities. @throws AppError if any is rejected */
  async sign(
    of: {
      readonly alloc: Pick<Allocation, 'ID' | 'SignedIdentities'>;
      readonly taskName: string;
      readonly names: readonly string[];
    },
    signal: AbortSignal,
  ): Promise<readonly SignedIdentity[]> {
    const { region, secretId } = this.#options;
    const fromAlloc = (): SignedIdentity[] => of.names.map((name) => given(of, name));
    // Nomad's servers send the default identity with the allocation, and reject a request to sign it.
    const isGiven = (name: string): boolean => isFromNomad(of.alloc) && name === defaultIdentityName;
    const requested = of.names.filter((name) => !isGiven(name));
    if (requested.length === 0) return fromAlloc();
    const Identities = requested.map((name) => ({
      AllocID: of.alloc.ID,
      WorkloadIdentifier: of.taskName,
      IdentityName: name,
    }));
    const args = make(Alloc_SignIdentities.request, { Region: region, AuthToken: secretId(), Identities });
    const reply = await this.#rpc
      .call(Alloc_SignIdentities, args, { signal, timeoutMs: signTimeoutMs })
      .catch((error: unknown) => {
        if (!isFromNomad(of.alloc) || !hasReason(error, 'unknown-method')) throw error;
      });
    if (!reply) return fromAlloc();
    const [rejected] = reply.Rejections ?? [];
    if (rejected) {
      throw new AppError('denied', `identity "${rejected.IdentityName}" was rejected: ${rejected.Reason}`);
    }
    const signed = (reply.SignedIdentities ?? []).map(({ IdentityName: name, JWT: token, Expiration }) => ({
      name,
      token,
      expiresMs: Expiration === zeroTime ? undefined : Date.parse(Expiration),
    }));
    return [...of.names.filter(isGiven).map((name) => given(of, name)), ...signed];
  }
}

/**
 * Whether an allocation came from a Nomad server, which includes signed identities with it. Serai's servers sign them
 * on request.
 */
export const isFromNomad = ({ SignedIdentities }: Pick<Allocation, 'SignedIdentities'>): boolean =>
  Object.keys(SignedIdentities ?? {}).length > 0;

function given(
  { alloc, taskName }: { readonly alloc: Pick<Allocation, 'SignedIdentities'>; readonly taskName: string },
  name: string,
): SignedIdentity {
  const token = name === defaultIdentityName ? alloc.SignedIdentities?.[taskName] : undefined;
  if (token) return { name, token, expiresMs: undefined };
  throw new AppError(
    'unsupported',
    `identity "${name}" of task "${taskName}": servers of Nomad 1.6 sign only the identity "${defaultIdentityName}"`,
  );
}
