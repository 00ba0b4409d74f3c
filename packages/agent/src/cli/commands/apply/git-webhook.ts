// SPDX-License-Identifier: MPL-2.0
// The flags and output for a Git source's webhook.

import { type GitSource, routes } from '@serai/api';
import { UsageError } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { formatKeyValue } from '../../output/ui.ts';

export const webhookFlag = {
  webhook: {
    kind: 'bool',
    help: 'Let a webhook of GitHub, GitLab or Gitea start a sync, and print its URL and secret. -webhook=false deletes the secret.',
  },
} satisfies FlagSpecs;

export const rotateWebhookFlag = {
  'rotate-webhook': { kind: 'bool', help: "Replace the webhook's secret, and print the new one." },
} satisfies FlagSpecs;

export interface WebhookChange {
  readonly Enabled: boolean;
  readonly Rotate: boolean;
}

/** Returns what the flags change about a source's webhook, if anything. */
export function webhookChange(
  flags: Flags<'webhook'>,
  Rotate = false,
  before?: GitSource,
): WebhookChange | undefined {
  if (!flags.has('webhook') && !Rotate) return undefined;
  const Enabled = flags.has('webhook') ? flags.bool('webhook') : Boolean(before?.Webhook);
  if (Rotate && !Enabled) throw new UsageError('-rotate-webhook needs a webhook: turn it on with -webhook');
  return { Enabled, Rotate };
}

/** Changes a source's webhook, and prints the URL and secret to enter at the Git host. Only a new secret is returned. */
export async function setWebhook(
  { ui }: CommandContext,
  { client }: Api,
  input: { params: { name: string }; body: WebhookChange },
): Promise<void> {
  const { URL, Secret } = await client.value(routes.gitSources.setWebhook, input);
  if (URL === '') return ui.output('The webhook is off');
  ui.output(
    formatKeyValue([
      ['Webhook URL', URL],
      ['Webhook Secret', Secret || '(unchanged; -rotate-webhook replaces it)'],
    ]),
  );
  if (Secret !== '')
    ui.output("Enter both in the repository's webhook settings. The secret is not shown again.");
}

/** Describes a source's webhook for its status. */
export const webhookText = ({ Webhook, WebhookURL }: GitSource): string =>
  Webhook ? WebhookURL || 'unreachable: run "serai ingress configure -webhook-host=NAME"' : 'off';
