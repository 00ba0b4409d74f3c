// SPDX-License-Identifier: MPL-2.0
// The options of `serai ingress configure` for Traefik tags and the operator's definitions.

import type { IngressSettings, IngressSettingsChange } from '@serai/api';
import type { CommandContext } from '../../command.ts';
import { readDocument } from '../../common-flags.ts';
import type { Flags } from '../../flags.ts';

/** Maximum size in bytes of the file for `serai ingress configure -definitions`. A larger one is rejected. */
const maxDefinitionsBytes = 256 * 1024;

/** The flags of `serai ingress configure` that decide how requests are routed. */
export const routingFlags = {
  'traefik-tags': {
    kind: 'bool',
    help: 'Publish services by their Traefik tags. Jobs that are not confined may then publish static ports.',
  },
  'traefik-default-rule': {
    kind: 'text',
    hint: 'rule',
    help: 'Rule for Traefik routers without one, such as Host(`{{ .Name }}.example.com`).',
  },
  'traefik-entrypoints': {
    kind: 'text',
    hint: 'list',
    help: 'What Traefik’s entry points are, such as "ssh=2222,public=https". Default: the usual names for HTTP and HTTPS.',
  },
  definitions: {
    kind: 'text',
    hint: 'path',
    help: 'YAML file in Traefik’s format with named middlewares and routes to servers outside the cluster, or "-" for standard input. It replaces the previous one.',
  },
  force: {
    kind: 'bool',
    help: 'Apply the change even if it closes served routes by breaking their middlewares.',
  },
} as const;

/** Returns the change that the routing flags ask for. */
export async function routingChangeOf(
  context: CommandContext,
  flags: Flags<'traefik-tags' | 'traefik-default-rule' | 'traefik-entrypoints' | 'definitions' | 'force'>,
): Promise<IngressSettingsChange> {
  const path = flags.text('definitions');
  return {
    ...(flags.bool('force') && { Force: true }),
    ...(flags.has('traefik-tags') && { TraefikTags: flags.bool('traefik-tags') }),
    ...(flags.has('traefik-default-rule') && { TraefikDefaultRule: flags.text('traefik-default-rule') }),
    ...(flags.has('traefik-entrypoints') && { TraefikEntrypoints: flags.text('traefik-entrypoints') }),
    ...(flags.has('definitions') && {
      DefinitionsYAML:
        path === '' ? '' : await readDocument(context, path, 'definitions', maxDefinitionsBytes),
    }),
  };
}

/** Returns the names and values of the routing settings. */
export function routingRows(settings: IngressSettings): string[][] {
  const entrypoints = Object.entries(settings.TraefikEntrypoints ?? {}).map(
    ([name, kind]) => `${name}=${kind.replace('tcp:', '')}`,
  );
  const defined = (kind: string): string => {
    const keys = Object.keys(settings.Definitions ?? {}).filter((key) => key.startsWith(`http.${kind}.`));
    return [...new Set(keys.map((key) => `${key.split('.')[2]}@file`))].join(', ') || 'none';
  };
  return [
    ['Traefik tags', String(settings.TraefikTags === true)],
    ['Default rule', settings.TraefikDefaultRule || 'none'],
    ['Entry points', entrypoints.join(', ') || 'the usual names'],
    ['Middlewares', defined('middlewares')],
    ['Routers', defined('routers')],
  ];
}
