// SPDX-License-Identifier: MPL-2.0
// UI strings of the ingress page.

/** UI strings of the page that shows the ingress's routes, certificates and nodes. */
export const ingressStrings = {
  none: 'No ingress routes',
  noneHint: 'To publish a service over HTTPS, add the tag ingress.host=app.example.com to it.',
  notServing: 'No node serves these routes',
  notServingHint:
    'Enable the ingress in the configuration of at least one client: ingress { enabled = true }',
  routes: 'Routes',
  route: 'Route',
  state: 'State',
  service: 'Service',
  tls: 'TLS',
  middlewares: 'Middlewares',
  noHost: '(no host)',
  notServed: 'not served',
  closed: 'closed',
  failing: 'requests fail',
  fallback: { stale: 'Backends not checked', degraded: 'Checks warn' } as Readonly<Record<string, string>>,
  awaitsCanary: 'only during a canary',
  redirects: (host: string): string => `redirects to ${host}`,
  backends: (ready: number, all: number): string => `${ready} of ${all} ready`,
  certificates: 'Certificates',
  name: 'Name',
  source: 'Issued by',
  sources: { local: 'local CA', acme: 'ACME', supplied: 'an operator' } as Readonly<Record<string, string>>,
  valid: 'valid',
  missing: 'missing',
  expired: 'expired',
  problem: 'needs attention',
  expires: 'Expires',
  nextAttempt: 'Next renewal',
  renew: 'Renew',
  renewTitle: (name: string): string => `Renew the certificate of ${name} now?`,
  renewHint:
    'The current certificate is served until the new one is issued. An ACME CA limits how often a name can be renewed.',
  renewing: (name: string): string => `Renewing the certificate of ${name}`,
  nodes: 'Ingress nodes',
  address: 'Address',
  serving: 'serving',
} as const;
