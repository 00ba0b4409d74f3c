// SPDX-License-Identifier: MPL-2.0

import type { Allocation } from '@serai/api';
import { defaultIdentityName } from '#secrets';
import type { IdentitySigner } from '../identity/identity-signer.ts';

/** Returns a task's workload identity token. `refresh` is true if the previous one was rejected. */
export type IdentityToken = (signal: AbortSignal, refresh: boolean) => Promise<string>;

/** Provides a task's default workload identity to a template data source. It is signed on first use. */
export function identityToken(
  identities: IdentitySigner,
  task: { readonly alloc: Allocation; readonly taskName: string },
): IdentityToken {
  let token: Promise<string> | undefined;
  return (signal, refresh) => {
    if (refresh) token = undefined;
    token ??= identities
      .sign({ ...task, names: [defaultIdentityName] }, signal)
      .then(([signed]) => signed?.token ?? '');
    // Let the next caller retry.
    token.catch(() => {
      token = undefined;
    });
    return token;
  };
}
