// SPDX-License-Identifier: MPL-2.0
// The built-in ingress: its routes, certificates and settings. Not in Nomad.

import { bool, int, list, map, opt, ptr, type Static, str, struct, time } from '../schema.ts';

/** A service instance behind an ingress route. */
export const IngressBackend = struct('IngressBackend', {
  /** This and NodeID are '' for a server outside the cluster, whose address may be a DNS name. */
  AllocID: str,
  NodeID: str,
  Address: str,
  Port: int,
  Weight: int,
  /** `http`, `h2c` or `https`. */
  Protocol: str,
  /** How an `https` backend is verified. Absent for an agent's web UI. Without roots, the system's apply. */
  TLS: opt(struct('IngressBackendTLS', { ServerName: str, Verify: bool, RootsPEM: str })),
  /** Set if it is reached over the service mesh: the service's `namespace/name`, and whether a sidecar responds. */
  Mesh: opt(struct('IngressBackendMesh', { Service: str, Sidecar: bool })),
  /** The path prefix that is removed from its requests, if that differs from the route's policy. `/` removes nothing. */
  StripPrefix: opt(str),
  /** Set if it gets traffic only while no backend is healthy: `stale` if nobody checks it, `degraded` if a check warns. */
  Fallback: opt(str),
  /** Why it gets no traffic, or ''. */
  Problem: str,
});
export interface IngressBackend extends Static<typeof IngressBackend> {}

/** A step that the ingress applies to the requests of a route, such as a login or a header rule. */
export const IngressMiddleware = struct('IngressMiddleware', {
  /** In lowercase, and as in Traefik where it has one: `forwardauth`, `headers`, `compress`. */
  Kind: str,
  /** Ends in `@file` if an operator defined it. */
  Name: str,
  /** By lowercase name. Null in status responses. */
  Options: map(str),
  /** The instances of the authentication server, for `forwardauth`. Absent in status responses. */
  Backends: opt(list(IngressBackend)),
});
export interface IngressMiddleware extends Static<typeof IngressMiddleware> {}

/** How the ingress treats the requests of one route, as a service's `ingress.*` tags set it. */
export const IngressPolicy = struct('IngressPolicy', {
  /** `auto`, `local` or `off`. */
  TLS: str,
  StripPath: bool,
  /** The client networks that may connect. Empty for all. */
  Allow: list(str),
  /** `user:<SHA-256 of the password>`. Status responses have only the user. */
  BasicAuth: list(str),
  /** 0 for no limit. */
  MaxBodyBytes: int,
  /** Requests per second and client address. 0 for no limit. */
  RateLimit: int,
  TimeoutMs: int,
  /** Applied in order, after the rules above. */
  Middlewares: opt(list(IngressMiddleware)),
});
/** How the built-in ingress treats the requests of one route, such as its TLS mode, access control and limits. */
export interface IngressPolicy extends Static<typeof IngressPolicy> {}

/** A host name and path prefix that the ingress serves. */
export const IngressRoute = struct('IngressRoute', {
  /** A host name, `*.<domain>`, or `tcp:<port>`. In a status, '' for a Traefik router that has none. */
  Host: str,
  Path: str,
  /** This and JobID are '' for the web UI, and for the routes that an operator defined. */
  Namespace: str,
  JobID: str,
  Service: str,
  /** The host name that requests are redirected to, or ''. */
  RedirectTo: str,
  Policy: IngressPolicy,
  Backends: list(IngressBackend),
  /** Why the route is not served, or ''. */
  Problem: str,
  /** Why the route denies all its requests: one of its guards can't be applied. */
  Closed: opt(str),
  /** In a status: why its requests keep failing on an ingress node, although it has healthy backends. */
  Failing: opt(str),
  /** In a status: set if it has no guard, but is below a guarded route of another job. */
  Warning: opt(str),
  /** In a status: whether only `canary_tags` declare it, and no canary is running. */
  AwaitsCanary: opt(bool),
});
export interface IngressRoute extends Static<typeof IngressRoute> {}

/** A certificate chain with its private key, as ingress nodes receive it. */
export const IngressKeyPair = struct('IngressKeyPair', {
  Names: list(str),
  CertificatePEM: str,
  KeyPEM: str,
});
export interface IngressKeyPair extends Static<typeof IngressKeyPair> {}

/** The routes and pending ACME challenges that one ingress node serves. */
export const IngressView = struct('IngressView', {
  Routes: list(IngressRoute),
  /** From servers of the previous release: further routes. `Routes` then has a stand-in with a `Problem` for each. */
  ExtendedRoutes: opt(list(IngressRoute)),
  /** The key authorizations of HTTP-01 and TLS-ALPN-01 challenges, by `<host>/<token>`. */
  Challenges: map(str),
  /** Set if the node is draining or drained, so that load balancers should send it no traffic. */
  IsDrained: opt(bool),
});
/** The routes and pending ACME challenges that one node of the built-in ingress serves. */
export interface IngressView extends Static<typeof IngressView> {}

/** The region's ingress settings. */
export const IngressSettings = struct('IngressSettings', {
  /** The directory URL of an ACME CA. With '', the local CA signs all certificates. */
  ACMEDirectory: str,
  ACMEEmail: str,
  /** The roots that the ACME server's own certificate is verified with. With '', the system's. */
  ACMERootsPEM: str,
  /** The key ID of an external account binding. */
  ACMEKeyID: str,
  /** The URL of the DNS-01 webhook, without its credentials. */
  DNSHook: str,
  /** The code of the lego provider that publishes DNS-01 records, and the names of its variables. */
  DNSProvider: opt(str),
  DNSVariables: opt(list(str)),
  /** The `address:port` of the resolvers with which DNS-01 records are checked. Empty for the system's. */
  DNSResolvers: opt(list(str)),
  /** The challenge types for names other than wildcards, in order of preference. Empty for all that can work. */
  ACMEChallenges: opt(list(str)),
  /** The host name under which the web UI is published, or '', and the client networks that may reach it. */
  UIHost: str,
  UIAllow: list(str),
  /** The host name under which the webhooks of Git sources are published. */
  WebhookHost: opt(str),
  /** The namespace that each domain, or `tcp:<port>`, is reserved for. */
  Reservations: map(str),
  /** Whether jobs may use only reserved domains. */
  RequireReservation: bool,
  /** Whether a static port may be a backend. Any process of the host could be listening there. */
  AllowStaticPorts: bool,
  /** Whether services are published by their Traefik tags. */
  TraefikTags: opt(bool),
  /** The rule of Traefik routers that have none, in which `{{ .Name }}` is the service's name. */
  TraefikDefaultRule: opt(str),
  /** What each Traefik entry point is: `http`, `https` or `tcp:<port>`. */
  TraefikEntrypoints: opt(map(str)),
  /** The operator's middlewares, routers, services and transports, by the keys that Traefik's tags have for them. */
  Definitions: opt(map(str)),
  /** The IDs of the nodes that may serve the ingress and receive its private keys, besides those in a server's agent. */
  Nodes: list(str),
});
export interface IngressSettings extends Static<typeof IngressSettings> {}

/**
 * A change to the region's ingress settings. Absent and null fields keep their values. They are pointers because RPC
 * drops a plain optional field that is '' or false.
 */
export const IngressSettingsChange = struct('IngressSettingsChange', {
  ACMEDirectory: opt(ptr(str)),
  ACMEEmail: opt(ptr(str)),
  ACMERootsPEM: opt(ptr(str)),
  ACMEKeyID: opt(ptr(str)),
  /** The base64url key of the external account binding. It is stored encrypted. */
  ACMEMacKey: opt(ptr(str)),
  /** May contain `user:password@`, which is stored encrypted. */
  DNSHook: opt(ptr(str)),
  /** Changing it discards the stored credentials. */
  DNSProvider: opt(ptr(str)),
  /** The provider's variables as `NAME=value` lines. They are stored encrypted. */
  DNSCredentials: opt(ptr(str)),
  /** IP addresses with optional ports, separated by commas. */
  DNSResolvers: opt(ptr(str)),
  /** `dns-01`, `http-01` and `tls-alpn-01`, separated by commas. */
  ACMEChallenges: opt(ptr(str)),
  UIHost: opt(ptr(str)),
  /** Networks, separated by commas. */
  UIAllow: opt(ptr(str)),
  WebhookHost: opt(ptr(str)),
  /** Merged into the reservations. The namespace '' removes one. */
  Reservations: opt(map(str)),
  RequireReservation: opt(ptr(bool)),
  AllowStaticPorts: opt(ptr(bool)),
  TraefikTags: opt(ptr(bool)),
  TraefikDefaultRule: opt(ptr(str)),
  /** `name=http`, `name=https` or `name=<port>`, separated by commas. */
  TraefikEntrypoints: opt(ptr(str)),
  /** Replaces all definitions. YAML or JSON in the format of Traefik's dynamic configuration. */
  DefinitionsYAML: opt(ptr(str)),
  /** Node IDs, separated by commas. */
  Nodes: opt(ptr(str)),
  /** The ID of one more node that may serve the ingress. */
  AdmitNode: opt(str),
  /** Applies the change even if it closes routes that are being served. */
  Force: opt(bool),
  /** Whether to refuse a change that takes routes offline in any other way, with the reason `unnamed-loss`. */
  Guarded: opt(bool),
});
export interface IngressSettingsChange extends Static<typeof IngressSettingsChange> {}

/** The state of the certificate for a host name, or of one that an operator supplied. */
export const IngressCertificateStatus = struct('IngressCertificateStatus', {
  /** The host name, or the name under which the certificate was supplied. */
  Name: str,
  Namespace: str,
  Names: list(str),
  /** `local`, `acme`, `supplied`, or '' if there is no certificate. */
  Source: str,
  Serial: str,
  NotAfter: ptr(time),
  /** The time of the next renewal or retry. */
  NextAttempt: ptr(time),
  /** Why the wanted certificate is missing or was not renewed, or ''. */
  Problem: str,
});
export interface IngressCertificateStatus extends Static<typeof IngressCertificateStatus> {}

/** The `Problem` of a certificate whose order has met no obstacle yet. */
export const certificateBeingIssued = 'it is being issued';

/** A node on which the ingress is enabled. */
export const IngressNodeStatus = struct('IngressNodeStatus', {
  ID: str,
  Name: str,
  Address: str,
  /** Why it may not be serving the current routes, or ''. */
  Problem: str,
});
export interface IngressNodeStatus extends Static<typeof IngressNodeStatus> {}

/** The ingress routes and certificates that a caller may read. */
export const IngressStatus = struct('IngressStatus', {
  Routes: list(IngressRoute),
  Certificates: list(IngressCertificateStatus),
  /** Empty without `node:read`. */
  Nodes: list(IngressNodeStatus),
  /** The number of nodes that serve the current routes. */
  Serving: int,
});
export interface IngressStatus extends Static<typeof IngressStatus> {}

/** A certificate chain and key that an operator supplies to the ingress. */
export const IngressSuppliedCertificate = struct('IngressSuppliedCertificate', {
  CertificatePEM: str,
  KeyPEM: str,
});

/** The root certificate of the ingress's local CA. */
export const IngressAuthority = struct('IngressAuthority', { CertificatePEM: str });
