// SPDX-License-Identifier: MPL-2.0
// Validates the ingress settings for Traefik tags, and the routes that belong to the operator.

import type { IngressSettings, IngressSettingsChange } from '@serai/api';
import { AppError } from '#base';
import {
  ingressDefinitionProblems,
  ingressDefinitions,
  ingressRoutesOfJob,
  parseIngressDefinitions,
  parseTraefikRule,
  ruleOfTemplate,
  tcpPortOfHost,
} from '#ingress';
import { ingressSettingsRow, type StateReader } from '#state';

/** Maximum number of Traefik entry points in the ingress settings. More are rejected. */
const maxTraefikEntrypoints = 64;

function entrypointsOf(list: string): Record<string, string> {
  const entries = list.split(',').flatMap((each) => each.trim().toLowerCase() || []);
  if (entries.length > maxTraefikEntrypoints)
    throw new AppError('invalid', `there can be at most ${maxTraefikEntrypoints} entry points`);
  return Object.fromEntries(
    entries.map((entry) => {
      const [, name, kind = ''] = /^([a-z0-9][\w-]{0,63})=(https?|\d+)$/.exec(entry) ?? [];
      const isHttp = kind.startsWith('http');
      if (name !== undefined && (isHttp || tcpPortOfHost(`tcp:${kind}`)))
        return [name, isHttp ? kind : `tcp:${kind}`];
      throw new AppError(
        'invalid',
        `${JSON.stringify(entry)} is not an entry point: write name=http, name=https, or a TCP port as in ssh=2222`,
      );
    }),
  );
}

/** Returns the settings that a change gives as text. @throws AppError `invalid` */
export function routingSettingsOf({
  TraefikDefaultRule: template,
  TraefikEntrypoints: entrypoints,
  DefinitionsYAML: definitions,
}: IngressSettingsChange): Pick<IngressSettings, 'TraefikEntrypoints' | 'Definitions'> {
  const rule = template ? parseTraefikRule(ruleOfTemplate(template, 'name')) : undefined;
  if (rule && !(rule.isExact && rule.matches.every(({ host }) => host !== undefined)))
    throw new AppError(
      'invalid',
      'the default rule must have a Host, and no template but the name, as in Host(`{{ .Name }}.example.com`)',
    );
  return {
    ...(typeof entrypoints === 'string' && { TraefikEntrypoints: entrypointsOf(entrypoints) }),
    ...(typeof definitions === 'string' && { Definitions: parseIngressDefinitions(definitions) }),
  };
}

/** Returns the hosts of the web UI, of Git webhooks and of the operator's routers, each with what it would be. */
function operatorHosts(settings: IngressSettings): Map<string, string> {
  const hosts = new Map(
    ingressDefinitions(settings).routes.map(({ Host, Service }) => [Host, `the host of ${Service}`]),
  );
  if (hosts.has(settings.UIHost))
    throw new AppError('invalid', `${settings.UIHost} can't be the host of both the web UI and a router`);
  const { WebhookHost } = settings;
  if (WebhookHost && hosts.has(WebhookHost))
    throw new AppError('invalid', `${WebhookHost} can't be the host of both Git webhooks and a router`);
  if (WebhookHost) hosts.set(WebhookHost, 'the host of Git webhooks');
  return settings.UIHost === '' ? hosts : hosts.set(settings.UIHost, "the web UI's host");
}

/**
 * Checks the definitions of new ingress settings. The operator's hosts take precedence over all routes, so a new one must
 * not take a job's site offline. @throws AppError `invalid`
 */
export function checkOperatorRoutes(state: StateReader, settings: IngressSettings): void {
  const problems = [...new Set(ingressDefinitionProblems(settings))].slice(0, 20);
  if (problems.length > 0)
    throw new AppError(
      'invalid',
      `the ingress can't apply all of the definitions; change or remove these parts:\n  ${problems.join('\n  ')}`,
    );
  const before = ingressSettingsRow(state).Settings;
  const known = operatorHosts(before);
  for (const [host, what] of operatorHosts(settings)) {
    const namespace = known.has(host) ? undefined : state.get('ingressHosts', host)?.Namespace;
    const job = state
      .byIndex('jobs', 'ingress', 'yes')
      .find(
        (each) =>
          each.Namespace === namespace &&
          !each.Stop &&
          ingressRoutesOfJob(each, before).some(({ Host }) => Host === host),
      );
    if (job)
      throw new AppError(
        'invalid',
        `${host} can't be ${what}, because job "${job.ID}" in namespace "${namespace}" publishes it: use another name, or stop that job`,
      );
  }
}
