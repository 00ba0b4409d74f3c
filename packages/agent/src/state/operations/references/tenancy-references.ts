// SPDX-License-Identifier: MPL-2.0
// What refers to namespaces and node pools.

import type { ACLPolicy, Allocation, Job } from '@serai/api';
import { isOperationOpen } from '@serai/api';
import { parsePolicy } from '#acl';
import { isClientTerminal, shortDigest } from '#model';
import type { StateReader } from '../../reader.ts';
import { imageKey } from '../../tables/image-rows.ts';
import { csiVolumeKey, variableKey } from '../../tables/keys.ts';
import { rolesOf } from '../acl/token.ts';
import { deleteAllocs } from '../alloc/alloc.ts';
import { deleteGitSource } from '../apply.ts';
import { disownBackupSource } from '../backup.ts';
import { deleteKey } from '../consul/kv.ts';
import { deleteDeployments } from '../deployment.ts';
import { deleteEvals } from '../evaluation.ts';
import { imageBlobsOf, imagesOf } from '../image.ts';
import { ingressSettingsRow, updateIngressSettings } from '../ingress.ts';
import { deleteJob } from '../job/job.ts';
import { deleteIntention } from '../mesh/intention.ts';
import { disownAddress, disownName } from '../network.ts';
import { deleteNotifyTarget, limitQueuedNotifications } from '../notify.ts';
import { operationsOf } from '../operation-queue.ts';
import { catalogPolicyNamed, tokensWhere } from './access-references.ts';
import type { Dependent, Reference } from './reference.ts';

const jobsOf = (state: StateReader, namespace: string, { areDead }: { readonly areDead: boolean }): Job[] =>
  [...state.jobs({ namespace })].filter(({ Status }) => (Status === 'dead') === areDead);

const allocsOf = (state: StateReader, name: string): Allocation[] => [
  ...state.list('allocs').filter(({ Namespace }) => Namespace === name),
];

/** The policies with a rule for exactly this namespace: those that name no other one, and the rest. */
function policiesFor(state: StateReader, namespace: string): Record<'own' | 'shared', ACLPolicy[]> {
  const found = { own: [] as ACLPolicy[], shared: [] as ACLPolicy[] };
  for (const policy of state.list('aclPolicies')) {
    const names = policy.Rules.includes(namespace) ? namespacesIn(policy) : [];
    if (names.includes(namespace))
      found[names.every((name) => name === namespace) ? 'own' : 'shared'].push(policy);
  }
  return found;
}

function namespacesIn({ Name: name, Rules }: ACLPolicy): string[] {
  try {
    const { rules } = parsePolicy(Rules, { name });
    return rules.filter(({ on }) => on === 'namespace' || on === 'variable').map((rule) => rule.name);
  } catch {
    return [];
  }
}

/** The tokens that have no other policies than those for this namespace alone. */
function tokensOf(state: StateReader, namespace: string): Dependent[] {
  const own = new Set(policiesFor(state, namespace).own.map(({ Name }) => Name));
  return tokensWhere(state, (token) => {
    const ofRoles = rolesOf(state, token).flatMap(({ Policies }) => (Policies ?? []).map(({ Name }) => Name));
    const names = [...(token.Policies ?? []), ...ofRoles].filter((name) => state.get('aclPolicies', name));
    return names.length > 0 && names.every((name) => own.has(name));
  });
}

const contents: readonly Reference[] = [
  {
    what: 'running job',
    fate: 'in use',
    error: 'non-terminal jobs',
    find: (state, name) => jobsOf(state, name, { areDead: false }).map(({ ID }) => ({ label: ID })),
  },
  {
    what: 'running allocation',
    fate: 'in use',
    error: 'non-terminal allocations',
    find: (state, name) =>
      [...state.jobs({ namespace: name })]
        .flatMap(({ ID }) => state.activeAllocsIncludingPurged(name, ID))
        .map(({ ID }) => ({ label: ID.slice(0, 8) })),
  },
  {
    what: 'unfinished operation',
    fate: 'in use',
    error: 'non-terminal operations',
    find: (state, name) =>
      operationsOf(state, name)
        .filter(isOperationOpen)
        .map(({ ID }) => ({ label: ID.slice(0, 8) })),
  },
  {
    what: 'CSI volume',
    fate: 'in use',
    error: 'CSI volumes',
    find: (state, name) =>
      [...state.list('csiVolumes', { prefix: csiVolumeKey(name, '') })].map(({ ID }) => ({ label: ID })),
  },
  {
    what: 'host volume',
    fate: 'in use',
    error: 'host volumes',
    find: (state, name) =>
      [...state.list('hostVolumes')]
        .filter(({ Namespace }) => Namespace === name)
        .map(({ ID }) => ({ label: ID })),
  },
  {
    what: 'variable',
    fate: 'in use',
    error: 'variables',
    find: (state, name) =>
      [...state.list('variables', { prefix: variableKey(name, '') })].map(({ Path }) => ({
        label: Path,
        remove: (tx) => tx.delete('variables', variableKey(name, Path)),
      })),
  },
  {
    what: 'stopped job',
    fate: 'removed',
    find: (state, namespace) =>
      jobsOf(state, namespace, { areDead: true })
        .filter(({ ID }) => state.activeAllocsIncludingPurged(namespace, ID).length === 0)
        .map(({ ID: jobId }) => ({
          label: jobId,
          remove: (tx) => deleteJob(tx, { namespace, jobId }),
        })),
  },
  {
    what: 'stopped allocation with its files and logs',
    fate: 'removed',
    find: (state, name) =>
      allocsOf(state, name)
        .filter(isClientTerminal)
        .map(({ ID }) => ({ label: ID.slice(0, 8), remove: (tx) => deleteAllocs(tx, [ID]) })),
  },
  {
    what: 'deployment',
    fate: 'removed',
    find: (state, name) =>
      [...state.list('deployments').filter(({ Namespace }) => Namespace === name)].map(({ ID }) => ({
        label: ID.slice(0, 8),
        remove: (tx) => deleteDeployments(tx, [ID]),
      })),
  },
  {
    what: 'evaluation',
    fate: 'removed',
    // An open one may still have to stop a purged job's allocations.
    find: (state, name) =>
      [
        ...state.list('evals').filter(({ Namespace, Status }) => Namespace === name && Status !== 'pending'),
      ].map(({ ID }) => ({
        label: ID.slice(0, 8),
        remove: (tx) => deleteEvals(tx, [ID]),
      })),
  },
  {
    what: 'pushed image',
    fate: 'removed',
    find: (state, name) =>
      imagesOf(state, name).map(({ ID, LastName }) => ({
        label: `${LastName} (${shortDigest(ID)})`,
        remove: (tx) => tx.delete('images', imageKey(name, ID)),
      })),
  },
  {
    what: 'layer of a pushed image',
    fate: 'removed',
    find: (state, name) =>
      imageBlobsOf(state, name).map(({ Digest }) => ({
        label: Digest,
        remove: (tx) => tx.delete('imageBlobs', imageKey(name, Digest)),
      })),
  },
  {
    what: 'address in the cluster network',
    fate: 'removed',
    find: (state, name) =>
      state
        .byIndex('networkAddresses', 'namespace', name)
        .map((row) => ({ label: row.Address, remove: (tx) => disownAddress(tx, row) })),
  },
  {
    what: 'name in the cluster network',
    fate: 'removed',
    find: (state, name) =>
      state
        .byIndex('networkNames', 'namespace', name)
        .map((row) => ({ label: `${row.Name} (${row.Network})`, remove: (tx) => disownName(tx, row) })),
  },
  {
    what: 'volume whose backups can no longer be restored',
    fate: 'removed',
    find: (state, name) =>
      [...state.list('backupSources').filter(({ Namespace }) => Namespace === name)].map((row) => ({
        label: `${row.Name} (${row.ID.slice(0, 8)})`,
        remove: (tx) => disownBackupSource(tx, row),
      })),
  },
  {
    what: 'operation',
    fate: 'removed',
    find: (state, name) =>
      operationsOf(state, name)
        .filter((row) => !isOperationOpen(row))
        .map(({ ID }) => ({
          label: ID.slice(0, 8),
          remove: (tx) => tx.delete('operations', ID),
        })),
  },
  {
    what: 'intention',
    fate: 'removed',
    find: (state, name) =>
      [...state.list('meshIntentions')]
        .filter(({ SourceNS, DestinationNS }) => SourceNS === name || DestinationNS === name)
        .map((row) => ({
          label: `${row.SourceNS}/${row.SourceName} => ${row.DestinationNS}/${row.DestinationName}`,
          remove: (tx) =>
            row.DestinationNS === name ? tx.delete('meshIntentions', row.ID) : deleteIntention(tx, row),
        })),
  },
];

const grants: readonly Reference[] = [
  { what: 'token', fate: 'kept', find: tokensOf },
  {
    what: 'policy',
    fate: 'kept',
    find: (state, namespace) =>
      [
        ...new Set([
          ...policiesFor(state, namespace).own,
          ...state.list('aclPolicies').filter(({ JobACL }) => JobACL?.Namespace === namespace),
        ]),
      ].map(({ Name: name }) => ({ label: name, is: { kind: 'policy', name } })),
  },
  {
    what: 'policy that also names other namespaces',
    fate: 'kept',
    find: (state, name) =>
      policiesFor(state, name)
        .shared.filter(({ JobACL }) => JobACL?.Namespace !== name)
        .map(({ Name }) => ({ label: Name })),
  },
  {
    what: 'catalog policy',
    fate: 'kept',
    isLink: true,
    find: (state, name) => catalogPolicyNamed(state, `serai-tasks-${name}`),
  },
  {
    what: 'KV key',
    fate: 'kept',
    find: (state, name) =>
      [...state.list('kvPairs', { prefix: `serai/jobs/${name}/` })].map(({ Key }) => ({
        label: Key,
        remove: (tx, nowMs) => deleteKey(tx, Key, nowMs),
      })),
  },
  {
    what: 'exemption from confinement',
    fate: 'removed',
    isLink: true,
    find: (state, name) =>
      Object.entries(state.schedulerConfig().ExemptNamespaces ?? {})
        .filter(([namespace]) => namespace === name)
        .map(([, setting]) => ({
          label: setting,
          remove: (tx) => {
            const config = tx.schedulerConfig();
            const { [name]: _, ...ExemptNamespaces } = config.ExemptNamespaces ?? {};
            tx.put('schedulerConfig', { ...config, ExemptNamespaces, ModifyIndex: tx.index });
          },
        })),
  },
  {
    what: 'ingress reservation',
    fate: 'kept',
    isLink: true,
    find: (state, name) =>
      Object.entries(ingressSettingsRow(state).Settings.Reservations ?? {})
        .filter(([, namespace]) => namespace === name)
        .map(([domain]) => ({
          label: domain,
          remove: (tx) => {
            const { Settings } = ingressSettingsRow(tx);
            const { [domain]: _, ...Reservations } = Settings.Reservations ?? {};
            updateIngressSettings(tx, { Settings: { ...Settings, Reservations } });
          },
        })),
  },
  {
    what: 'notification target',
    fate: 'kept',
    find: (state, name) =>
      [...state.list('notifyTargets')]
        .filter(({ Namespaces }) => Namespaces?.includes(name))
        .map((target) => ({
          label: target.Name,
          remove: (tx) => {
            const Namespaces = (target.Namespaces ?? []).filter((each) => each !== name);
            // A target without namespaces would receive everything.
            if (Namespaces.length === 0) return deleteNotifyTarget(tx, target.Name);
            tx.put('notifyTargets', { ...target, Namespaces, ModifyIndex: tx.index });
            limitQueuedNotifications(tx, target.Name, Namespaces);
          },
        })),
  },
  {
    what: 'Git source',
    fate: 'kept',
    find: (state, name) =>
      [...state.list('gitSources')]
        .filter(({ Namespace }) => Namespace === name)
        .map((source) => ({
          label: source.Name,
          is: { kind: 'token', name: source.AccessorID },
          remove: (tx) => deleteGitSource(tx, source),
        })),
  },
  {
    what: 'Sentinel policy',
    fate: 'kept',
    find: (state, name) =>
      [...state.list('sentinelPolicies')]
        .filter(({ Namespace }) => Namespace === name)
        .map(({ Name }) => ({ label: Name, remove: (tx) => tx.delete('sentinelPolicies', Name) })),
  },
];

/** What refers to a namespace. */
export const namespaceReferences: readonly Reference[] = [...contents, ...grants];

/** What refers to a node pool. */
export const nodePoolReferences: readonly Reference[] = [
  {
    what: 'running job',
    fate: 'in use',
    error: 'non-terminal jobs',
    find: (state, name) =>
      state
        .jobsInPool(name)
        .filter(({ Status }) => Status !== 'dead')
        .map(({ Namespace, ID }) => ({ label: `${Namespace}/${ID}` })),
  },
  {
    what: 'node',
    fate: 'in use',
    error: 'nodes',
    find: (state, name) => state.nodesInPool(name).map(({ Name }) => ({ label: Name })),
  },
  {
    what: 'reference in namespace',
    fate: 'kept',
    find: (state, name) =>
      [...state.list('namespaces')]
        .filter(
          ({ NodePoolConfiguration: pools }) => pools?.Default === name || pools?.Allowed?.includes(name),
        )
        .map(({ Name }) => ({ label: Name })),
  },
];
