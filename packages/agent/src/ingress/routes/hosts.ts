// SPDX-License-Identifier: MPL-2.0
// Host names of the ingress, and which namespace may use one.

import type { IngressSettings, Job } from '@serai/api';

/** The name on the certificate that the ingress presents for unknown hosts. No job can use it. */
export const fallbackIngressHost = 'ingress.invalid';

const label = '[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?';
const hostPattern = new RegExp(`^(?:\\*\\.)?(?:${label}\\.)*${label}$`);
/** Suffixes for which no public CA issues certificates. */
const privateSuffix = /\.(localhost|local|internal|lan|home|corp|home\.arpa|consul|test|example|invalid)$/;

/** Whether a lowercase string is a DNS name, or `*.<name>`, that the ingress can serve. IP addresses are not. */
export function isIngressHost(name: string): boolean {
  return (
    name.length <= 253 && hostPattern.test(name) && !/(^|\.)\d+$/.test(name) && name !== fallbackIngressHost
  );
}

/** Whether only the ingress's local CA can sign for a host name, because it is not public. */
export const isPrivateHost = (name: string): boolean => !name.includes('.') || privateSuffix.test(name);

/** Returns the port of an ingress route's host of the form `tcp:<port>`, or undefined for a host name. */
export function tcpPortOfHost(host: string): number | undefined {
  const port = /^tcp:[1-9]\d{0,4}$/.test(host) ? Number(host.slice(4)) : 0;
  return port > 0 && port <= 65_535 ? port : undefined;
}

/** Returns the wildcard name that covers a host name: `*.example.com` for `shop.example.com`. */
export const wildcardOfHost = (host: string): string =>
  `*.${host.slice(host.indexOf('.') + 1 || host.length)}`;

/** Returns the most specific ingress reservation that covers a host, if any. */
function reservationOfHost(
  host: string,
  { Reservations }: Pick<IngressSettings, 'Reservations'>,
): { readonly domain: string; readonly namespace: string } | undefined {
  const labels = host.split('.');
  for (let i = 0; Reservations && i < labels.length; i++) {
    const domain = labels.slice(i).join('.');
    if (Object.hasOwn(Reservations, domain)) return { domain, namespace: Reservations[domain] ?? '' };
  }
  return undefined;
}

/** Whether a job may take only reserved host names: a tenant submitted it, outside the namespace `default`. */
export const needsHostReservation = ({
  ConfinedAs,
  Namespace,
}: Pick<Job, 'ConfinedAs' | 'Namespace'>): boolean => Boolean(ConfinedAs) && Namespace !== 'default';

/** Who wants to publish a host. */
interface HostRequest {
  readonly namespace: string;
  /** The namespace that has the host now. */
  readonly holder: string | undefined;
  /** Whether the job may take a further host only if it is reserved. It keeps those that its namespace has. */
  readonly needsReservation?: boolean;
  readonly settings: IngressSettings;
}

/**
 * Returns why a namespace may not publish a host through the ingress, or undefined if it may. The message doesn't name
 * other namespaces.
 */
export function ingressHostProblem(host: string, request: HostRequest): string | undefined {
  const { namespace, holder, needsReservation, settings } = request;
  if (host === settings.UIHost) return `${host} is the address of the web UI: use another name`;
  if (host === settings.WebhookHost) return `${host} is the address of Git webhooks: use another name`;
  const reserved = reservationOfHost(host, settings);
  if (reserved?.namespace === namespace) return undefined;
  const fix = `an operator can assign it with "serai ingress reserve -namespace=${namespace} ${host.replace('*.', '')}"`;
  if (reserved) return `${host} is reserved for another namespace: use another name, or ${fix}`;
  // A wildcard would take the names of other namespaces, and a port could be one that the host needs.
  const isEntrypoint =
    settings.TraefikTags && Object.values(settings.TraefikEntrypoints ?? {}).includes(host);
  const isExclusive = host.startsWith('*.') || (host.startsWith('tcp:') && !isEntrypoint);
  if (isExclusive || settings.RequireReservation || (needsReservation && holder === undefined))
    return `${host} is not reserved for namespace "${namespace}": ${fix}`;
  if (holder === undefined || holder === namespace) return undefined;
  return `${host} belongs to another namespace until its job there is purged: use another name, or ${fix}`;
}
