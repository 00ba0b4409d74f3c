// SPDX-License-Identifier: MPL-2.0
// Host templates: the hosts of Traefik rules that contain a node's variables. A node chooses its own attributes, so they
// are filled in only after the rule is parsed, and can't leave the job's domain. Pure.

import { isIngressHost, isPrivateHost } from './hosts.ts';

const nodeVariable = /\$\{(?:attr|meta|node)\.[\w.-]+\}/g;

/** Whether a host has variables of a node, below a literal domain that is more than a public top-level one. */
export function isHostTemplate(host: string): boolean {
  const domain = /\}[^.}]*(\.[^}]+)$/.exec(host)?.[1]?.toLowerCase();
  if (domain === undefined || host.startsWith('*')) return false;
  const isOwnDomain = domain.lastIndexOf('.') > 0 || isPrivateHost(domain);
  return isOwnDomain && isIngressHost(host.replace(nodeVariable, 'a').toLowerCase());
}

/** Fills a node's variables into a host template. Returns undefined unless each is one DNS label. */
export function fillHostTemplate(
  template: string,
  read: (variable: string) => string | undefined,
): string | undefined {
  const host = template
    .replace(nodeVariable, (variable) => /^[a-z\d-]{1,63}$/i.exec(read(variable) ?? '')?.[0] ?? variable)
    .toLowerCase();
  return isIngressHost(host) ? host : undefined;
}
