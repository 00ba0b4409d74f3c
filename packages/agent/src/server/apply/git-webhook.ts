// SPDX-License-Identifier: MPL-2.0
// GitSource.SetWebhook and GitSource.Hook: a forge that has a source's secret may start its syncs, and nothing else.

import { GitSource_Hook, GitSource_SetWebhook, type GitWebhook } from '@serai/api';
import { refusedBy } from '#audit';
import { AppError } from '#base';
import { newSigningSecret } from '#notify';
import { gitWebhookUrl, type Tx } from '#state';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { openGitSecrets, sealGitSecrets } from '../keyring/git-secrets.ts';
import type { ApplyContext } from './context.ts';
import { requireUpgradedServers } from './git-settings.ts';
import { provesSecret } from './git-signature.ts';

/** Returns the RPC endpoints of the Git sources' webhooks. */
export function gitWebhookEndpoints(context: ApplyContext): readonly Endpoint[] {
  const { store, writes, keyring } = context;
  return [
    endpoint(GitSource_SetWebhook, async (args) => {
      const { index, result } = await writes.write('set Git webhook', (tx) => setWebhook(context, tx, args));
      return { Webhook: result, Index: index };
    }),
    endpoint(GitSource_Hook, ({ Name, Delivery }) => {
      const source = store.snapshot().get('gitSources', Name);
      const secret = source?.Webhook ? openGitSecrets(keyring, source).Webhook : undefined;
      // An unknown source costs the same hashing, and gets the same response.
      if (!provesSecret(Delivery, secret ?? ''))
        throw new AppError('denied', 'Permission denied', refusedBy("the webhook's secret"));
      context.requestGitSync(Name);
      return { Index: 0 };
    }),
  ];
}

/** Enables or disables a webhook, and returns its secret only if that is new. ModifyIndex stays, so no build starts over. */
function setWebhook(
  { keyring, random }: ApplyContext,
  tx: Tx,
  { Name, Change: { Enabled, Rotate } }: Args<typeof GitSource_SetWebhook>,
): GitWebhook {
  const source = tx.get('gitSources', Name);
  if (!source) throw new AppError('not-found', `Git source ${JSON.stringify(Name)} not found`);
  if (Enabled) requireUpgradedServers(tx, 'a webhook');
  const URL = Enabled ? gitWebhookUrl(tx, Name) : '';
  if (Enabled && URL === '')
    throw new AppError(
      'invalid',
      `webhooks have no host name: run "serai ingress configure -webhook-host=NAME", then "serai git update -webhook ${Name}"`,
    );
  const { Webhook: stored, ...secrets } = openGitSecrets(keyring, source);
  if (Enabled && stored && !Rotate) return { URL, Secret: '' };

  const Secret = Enabled ? newSigningSecret(random) : '';
  const Sealed = sealGitSecrets(keyring, Name, { ...secrets, ...(Enabled && { Webhook: Secret }) });
  tx.put('gitSources', { ...source, Webhook: Enabled, Sealed });
  return { URL, Secret };
}
