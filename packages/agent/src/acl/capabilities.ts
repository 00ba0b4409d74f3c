// SPDX-License-Identifier: MPL-2.0
// The vocabulary of ACL policies: the valid capabilities of each block, and what the coarse-grained `policy` values
// expand to.

import type { OperatorCapability } from '@serai/api';
import type {
  Coarse,
  HostVolumeCapability,
  NamespaceCapability,
  NodePoolCapability,
  VariableCapability,
} from './contract.ts';

/** The `deny` capability of an ACL policy, which overrides everything else granted for the same pattern. */
export const deny = 'deny';

/** The kind of resource that an ACL rule applies to. */
export type ResourceType = 'namespace' | 'variable' | 'node-pool' | 'host-volume' | Coarse;

/** The `policy` values and capabilities that one type of ACL policy block, such as `namespace`, accepts. */
export interface Vocabulary {
  /** Values of `policy = "…"` with what they grant. */
  readonly policies: Readonly<Record<string, readonly string[]>>;
  /** Values of `capabilities = […]`, `deny` excepted. */
  readonly capabilities: readonly string[];
}

const namespaceRead = [
  'list-jobs',
  'parse-job',
  'read-job',
  'csi-list-volume',
  'csi-read-volume',
  'host-volume-read',
  'read-job-scaling',
  'list-scaling-policies',
  'read-scaling-policy',
] as const satisfies readonly NamespaceCapability[];

const namespaceWrite = [
  ...namespaceRead,
  'scale-job',
  'submit-job',
  'dispatch-job',
  'read-logs',
  'read-fs',
  'alloc-exec',
  'alloc-lifecycle',
  'csi-mount-volume',
  'csi-write-volume',
  'host-volume-create',
  'submit-recommendation',
] as const satisfies readonly NamespaceCapability[];

const namespaceScale = [
  'list-scaling-policies',
  'read-scaling-policy',
  'read-job-scaling',
  'scale-job',
  'read-job',
  'submit-recommendation',
] as const satisfies readonly NamespaceCapability[];

/** Capabilities that no `policy` value implies. They must be listed explicitly. */
const neverImplied = [
  'alloc-node-exec',
  'csi-register-plugin',
  'host-volume-register',
  'host-volume-write',
  'host-volume-delete',
  'sentinel-override',
] as const satisfies readonly NamespaceCapability[];

/** Capabilities for single operations, each of which a broader one such as `submit-job` also allows. */
const fineGrained = [
  'register-job',
  'revert-job',
  'deregister-job',
  'purge-job',
  'evaluate-job',
  'plan-job',
  'tag-job-version',
  'stable-job',
  'fail-deployment',
  'pause-deployment',
  'promote-deployment',
  'unblock-deployment',
  'cancel-deployment',
  'set-alloc-health-deployment',
  'gc-allocation',
  'pause-allocation',
  'force-periodic-job',
  'delete-service-registration',
] as const satisfies readonly NamespaceCapability[];

const variableWords = ['list', 'read', 'write', 'destroy'] as const satisfies readonly VariableCapability[];
const nodePoolWords = ['delete', 'read', 'write'] as const satisfies readonly NodePoolCapability[];
const hostVolumeWords = [
  'mount-readonly',
  'mount-readwrite',
] as const satisfies readonly HostVolumeCapability[];

const readOrWrite: Vocabulary = {
  policies: { deny: [deny], read: ['read'], write: ['read', 'write'] },
  capabilities: [],
};

/** The valid `policy` values and capabilities of each type of policy block. */
export const vocabularies: Readonly<Record<ResourceType, Vocabulary>> = {
  namespace: {
    policies: { deny: [deny], read: namespaceRead, write: namespaceWrite, scale: namespaceScale },
    capabilities: [...namespaceWrite, ...neverImplied, ...fineGrained],
  },
  variable: { policies: {}, capabilities: variableWords },
  'node-pool': {
    policies: { deny: [deny], read: ['read'], write: nodePoolWords },
    capabilities: nodePoolWords,
  },
  'host-volume': {
    policies: { deny: [deny], read: ['mount-readonly'], write: hostVolumeWords },
    capabilities: hostVolumeWords,
  },
  agent: readOrWrite,
  node: readOrWrite,
  operator: readOrWrite,
  quota: readOrWrite,
  keyring: readOrWrite,
  sentinel: readOrWrite,
  plugin: {
    policies: { deny: [deny], list: ['list'], read: ['list', 'read'], write: ['list', 'read', 'write'] },
    capabilities: [],
  },
};

/** The capabilities of an ACL policy's `operator` block. Each opens a call that otherwise needs a management token. */
export const operatorCapabilities: readonly string[] = [
  'audit-read',
  'snapshot-save',
  'keyring-read',
  'keyring-rotate',
  'keyring-delete',
  'license-read',
] satisfies OperatorCapability[];
