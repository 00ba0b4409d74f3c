// SPDX-License-Identifier: MPL-2.0
// The kinds of issues: their codes in the API and in stored alerts, their severities, and which issues suppress them.

/** The severities of issues, highest first. */
export const severities = ['high', 'medium', 'low'] as const;
/** How urgently an issue needs an operator's attention. */
export type Severity = (typeof severities)[number];

/** The other issues of the same job that make an issue redundant, because they name its cause. */
export interface Suppression {
  readonly kinds: readonly string[];
  /** Whether only those of high severity count. */
  readonly onlyHigh?: true;
  /**
   * What they must be about, if that matters: the same `service`, any service in the `group` of that name, or the `job`
   * instead of a single service.
   */
  readonly about?: readonly ('service' | 'group' | 'job')[];
}

interface KindDeclaration {
  /** With `varies`, each issue has its own, such as by its age or by whether other instances serve. */
  readonly severity: Severity | 'varies';
  readonly suppressedBy?: Suppression;
}

/** The kinds that report the outage of a service if their severity is high. */
const outages = [
  'alloc-starting',
  'check-failing',
  'check-flapping',
  'job-down',
  'job-incomplete',
  'job-unplaced',
  'task-crashing',
] as const;

const issueKinds = {
  // Jobs and their services
  'alloc-starting': { severity: 'varies' },
  'check-failing': { severity: 'varies' },
  'check-flapping': { severity: 'varies' },
  'connection-denied': { severity: 'varies' },
  'evaluation-failed': { severity: 'medium' },
  'job-concentrated': { severity: 'varies' },
  'job-down': {
    severity: 'varies',
    suppressedBy: { kinds: [...outages, 'deployment-failed'], onlyHigh: true, about: ['service', 'job'] },
  },
  'job-failed': { severity: 'medium' },
  'job-incomplete': { severity: 'varies' },
  'job-unplaced': { severity: 'varies' },
  'jobs-queued': { severity: 'low' },
  'name-down': {
    severity: 'high',
    suppressedBy: { kinds: outages, onlyHigh: true, about: ['service', 'group', 'job'] },
  },
  'requests-failing': {
    severity: 'medium',
    suppressedBy: { kinds: outages, onlyHigh: true, about: ['service', 'group'] },
  },
  'restart-failed': { severity: 'medium' },
  'scheduled-run-failed': { severity: 'medium' },
  'scheduled-run-hanging': { severity: 'medium' },
  'scheduled-run-late': { severity: 'medium' },
  'task-crashing': { severity: 'varies' },

  // Deployments
  'deployment-failed': { severity: 'varies' },
  'deployment-paused': { severity: 'low' },
  'deployment-promote': { severity: 'medium' },
  'deployment-rolled-back': { severity: 'medium' },
  'deployment-unhealthy': {
    severity: 'medium',
    suppressedBy: { kinds: ['job-unplaced', 'task-crashing', 'job-incomplete'] },
  },

  // Git sources and images
  'git-commit-blocked': { severity: 'medium' },
  'git-commit-failed': { severity: 'medium' },
  'git-commit-waiting': { severity: 'medium' },
  'git-source-failing': { severity: 'medium' },
  'git-source-held': { severity: 'low' },
  'image-incomplete': { severity: 'high' },

  // Ingress
  'ingress-certificate': { severity: 'varies' },
  'ingress-certificate-expires': { severity: 'varies' },
  'ingress-dns-provider': { severity: 'medium' },
  'ingress-failing': { severity: 'high' },
  'ingress-route-closed': { severity: 'high' },
  'ingress-route-unreachable': { severity: 'high' },
  'route-degraded': { severity: 'varies' },
  'route-down': { severity: 'varies' },
  'service-address-unreachable': { severity: 'varies' },

  // Volumes and backups
  'backup-late': { severity: 'varies' },
  'backup-missing': { severity: 'varies' },
  'backup-not-loaded': { severity: 'varies' },
  'backup-pause-too-long': { severity: 'high' },
  'backup-shrank': { severity: 'medium' },
  'backup-trial': { severity: 'low' },
  'backup-undecided': { severity: 'medium' },
  'backup-unrehearsed': { severity: 'varies' },
  'backup-unrestorable': { severity: 'high' },
  'backup-unverified': { severity: 'high' },
  'backup-wrong-recipe': { severity: 'medium' },
  'cluster-superseded': { severity: 'high' },
  'replica-behind': { severity: 'medium' },
  'volume-diverged': { severity: 'high' },
  'volume-incomplete': { severity: 'varies' },
  'volume-left-behind': { severity: 'high' },
  'volume-lost': { severity: 'varies' },
  'volume-shared': { severity: 'low' },

  // Operations
  'ca-rotation-unfinished': { severity: 'high' },
  'lockout-unfinished': { severity: 'high' },
  'operation-failed': { severity: 'medium' },
  'operation-not-undone': { severity: 'high' },
  'operation-waiting': { severity: 'medium' },

  // Nodes
  'node-condition': { severity: 'varies' },
  'node-disconnected': { severity: 'high' },
  'node-down': { severity: 'high' },
  'node-draining': { severity: 'low' },
  'node-driver': { severity: 'medium' },
  'node-ineligible': { severity: 'low' },
  'node-revoked': { severity: 'varies' },
  'node-silent': { severity: 'medium' },

  // Servers
  'acl-replication-failing': { severity: 'high' },
  'acl-replication-unconfigured': { severity: 'high' },
  'leader-flapping': { severity: 'high' },
  'no-quorum': { severity: 'high' },
  'server-failed': { severity: 'high' },
  'server-redundancy': { severity: 'low' },
  'server-trouble': { severity: 'varies' },

  // Credentials
  'authority-expires': { severity: 'varies' },
  'certificate-not-renewed': { severity: 'varies' },
  'token-expires': { severity: 'low' },
} as const satisfies Record<string, KindDeclaration>;

/** The code of a kind of issue. */
export type IssueKind = keyof typeof issueKinds;

/** The kinds whose issues all have the same severity. */
type FixedKind = {
  [K in IssueKind]: (typeof issueKinds)[K]['severity'] extends Severity ? K : never;
}[IssueKind];

/** Returns the `kind` and `severity` of an issue whose kind decides its severity. */
export const ofKind = (kind: FixedKind): { readonly kind: IssueKind; readonly severity: Severity } => ({
  kind,
  severity: issueKinds[kind].severity,
});

/** Returns which issues suppress those of a kind. */
export const suppressionOf = (kind: IssueKind): Suppression | undefined =>
  (issueKinds[kind] as KindDeclaration).suppressedBy;
