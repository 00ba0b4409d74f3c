// SPDX-License-Identifier: MPL-2.0
// The rows of the built-in ingress.

import type { IngressSettings, Job } from '@serai/api';

interface Indexed {
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** The key of the single row of ingress settings. */
export const ingressSettingsKey = 'settings';
/** The node attribute with which a client says that it serves the ingress. */
export const ingressNodeAttribute = 'serai.ingress';

/** The region's ingress settings, and its recent ACME orders. */
export interface IngressSettingsRow extends Indexed {
  readonly Settings: IngressSettings;
  /** Oldest first. */
  readonly Orders: readonly {
    readonly Namespace: string;
    readonly AtMs: number;
    readonly IsRenewal: boolean;
  }[];
}

/** Records which namespace an ingress host name, or `tcp:<port>`, belongs to. */
export interface IngressHostRow extends Indexed {
  readonly Name: string;
  readonly Namespace: string;
  /** A job that declares it. */
  readonly JobID: string;
}

/** A host port that ingress nodes route to, or may still route to. The scheduler gives it to no other namespace. */
export interface IngressPortRow extends Indexed {
  readonly Address: string;
  readonly Port: number;
  readonly Namespace: string;
}

/** Returns the key of a host port that is held for the ingress. Nodes can share an address, such as loopback. */
export const ingressPortKey = ({ Address, Port, Namespace }: Omit<IngressPortRow, keyof Indexed>): string =>
  `${Address} ${Port} ${Namespace}`;

/** An encrypted secret of the ingress: its CA's key, an ACME account key, or a credential from its settings. */
export interface IngressSecretRow extends Indexed {
  readonly Name: string;
  /** The part that is no secret, such as the CA's certificate. */
  readonly Public: string;
  readonly Sealed: string;
}

/** An ingress certificate with its encrypted key and the state of its renewal. Times are Unix milliseconds. */
export interface IngressCertificateRow extends Indexed {
  /** The host name, or `supplied:<name>`. */
  readonly ID: string;
  readonly Source: 'local' | 'acme' | 'supplied';
  /** The ACME directory that issued it, or ''. */
  readonly Directory: string;
  readonly Names: readonly string[];
  readonly CertificatePEM: string;
  readonly SealedKey: string;
  readonly Serial: string;
  readonly NotBeforeMs: number;
  readonly NotAfterMs: number;
  readonly RenewAtMs: number;
  readonly CheckAtMs: number;
  readonly RetryAtMs: number;
  /** Consecutive ACME orders that the CA accepted and that failed, and consecutive attempts that it did not accept. */
  readonly Failures: number;
  readonly Refusals: number;
  readonly Problem: string;
  readonly FailingSinceMs: number;
  /** The key authorization of the HTTP-01 challenge in progress, which starts with its token, or ''. */
  readonly Challenge: string;
}

/** Whether a service's tags include an `ingress.*` tag, which configures Serai's built-in ingress proxy for it. */
export const hasIngressTag = (tags: readonly string[] | null): boolean =>
  tags?.some((tag) => tag.startsWith('ingress.')) === true;

/** Whether any service of a job has an `ingress.*` tag, which configures Serai's built-in ingress proxy for it. */
export const hasIngressService = ({ TaskGroups }: Job): boolean =>
  (TaskGroups ?? []).some((group) =>
    [group, ...(group.Tasks ?? [])].some(({ Services }) =>
      Services?.some(({ Tags, CanaryTags }) => hasIngressTag(Tags) || hasIngressTag(CanaryTags)),
    ),
  );
