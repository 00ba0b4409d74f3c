// SPDX-License-Identifier: MPL-2.0

import { type IngressSettingsChange, routes } from '@serai/api';
import { type Guarded, sendGuarded } from '../../guard.ts';

/** Changes the ingress settings, with consent if that takes routes offline. */
export async function applyIngressChange(call: Guarded, change: IngressSettingsChange): Promise<void> {
  const send = (isGuarded: boolean) =>
    call.api.client.value(routes.ingress.configure, { body: { ...change, Guarded: isGuarded } });
  await sendGuarded(call, send, call.flags.bool('yes') || change.Force === true);
}
