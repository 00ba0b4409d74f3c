// SPDX-License-Identifier: MPL-2.0
// State operations of the built-in ingress.

import { type Allocation, IngressSettings, make, type ServiceRegistration } from '@serai/api';
import { isTerminal } from '#model';
import type { StateReader } from '../reader.ts';
import {
  hasIngressTag,
  type IngressCertificateRow,
  type IngressHostRow,
  type IngressSecretRow,
  type IngressSettingsRow,
  ingressPortKey,
  ingressSettingsKey,
  ingressTagsAfterPromotion,
} from '../tables/ingress-rows.ts';
import { schemaKey } from '../tables/schema.ts';
import type { Tx } from '../tx.ts';

type Unindexed<Row> = Omit<Row, 'CreateIndex' | 'ModifyIndex'>;

const defaults: IngressSettingsRow = {
  Settings: make(IngressSettings, {}),
  Orders: [],
  CreateIndex: 0,
  ModifyIndex: 0,
};

const indexes = (tx: Tx, before: { readonly CreateIndex: number } | undefined) => ({
  CreateIndex: before?.CreateIndex || tx.index,
  ModifyIndex: tx.index,
});

/** Returns the region's ingress settings and recent ACME orders. */
export const ingressSettingsRow = (state: StateReader): IngressSettingsRow =>
  state.get('ingressSettings', ingressSettingsKey) ?? defaults;

/** Changes the region's ingress settings or its list of recent ACME orders. */
export function updateIngressSettings(tx: Tx, change: Partial<Unindexed<IngressSettingsRow>>): void {
  const before = ingressSettingsRow(tx);
  tx.put('ingressSettings', { ...before, ...change, ...indexes(tx, before) });
}

/** Lets a client serve the ingress. Before the schema version is raised, an empty list admits every node, and must stay so. */
export function admitIngressNode(tx: Tx, nodeId: string): void {
  const { Settings } = ingressSettingsRow(tx);
  if (admitsEveryIngressNode(tx) || Settings.Nodes?.includes(nodeId)) return;
  updateIngressSettings(tx, { Settings: { ...Settings, Nodes: [...(Settings.Nodes ?? []), nodeId] } });
}

/** Whether any node may serve the ingress, as it may until an upgrade has raised the schema version. */
export const admitsEveryIngressNode = (state: StateReader): boolean =>
  !state.get('schema', schemaKey) && !ingressSettingsRow(state).Settings.Nodes?.length;

/** Replaces the record of which namespace each ingress host name belongs to. */
export function replaceIngressHosts(tx: Tx, hosts: ReadonlyMap<string, Unindexed<IngressHostRow>>): void {
  for (const { Name } of [...tx.list('ingressHosts')]) if (!hosts.has(Name)) tx.delete('ingressHosts', Name);
  for (const host of hosts.values()) {
    const before = tx.get('ingressHosts', host.Name);
    if (
      before?.Namespace !== host.Namespace ||
      before.JobID !== host.JobID ||
      before.Template !== host.Template
    )
      tx.put('ingressHosts', { ...host, ...indexes(tx, before) });
  }
}

/**
 * Holds a published instance's host port for its namespace, in the same write that makes it an ingress backend. Mesh
 * services need no hold, because the ingress verifies their identity.
 */
export function holdIngressPort(
  tx: Tx,
  service: Omit<ServiceRegistration, 'Checks' | 'Status'>,
  alloc: Allocation,
): void {
  const { Tags, Mesh } = service;
  const readsTraefikTags = ingressSettingsRow(tx).Settings.TraefikTags === true;
  // A canary becomes a backend on promotion, before it registers again.
  const tagSets = [Tags, ingressTagsAfterPromotion(service, alloc)];
  if (!Mesh && tagSets.some((tags) => hasIngressTag(tags, readsTraefikTags)))
    holdAllocPort(tx, service, alloc);
}

/** Holds a host port for the namespace of an allocation, if it is one of that allocation's. */
export function holdAllocPort(
  tx: Tx,
  { Address, Port }: Pick<ServiceRegistration, 'Address' | 'Port'>,
  alloc: Allocation,
): void {
  const { Namespace } = alloc;
  const { Shared, Tasks } = alloc.AllocatedResources ?? {};
  const isOwn =
    Shared?.Ports?.some(({ HostIP, Value }) => HostIP === Address && Value === Port) ||
    Object.values(Tasks ?? {})
      .flatMap(({ Networks }) => Networks ?? [])
      .filter(({ IP }) => IP === Address)
      .flatMap(({ DynamicPorts, ReservedPorts }) => [...(DynamicPorts ?? []), ...(ReservedPorts ?? [])])
      .some(({ Value }) => Value === Port);
  const port = { Address, Port, Namespace };
  const before = tx.get('ingressPorts', ingressPortKey(port));
  // The port of a stopping allocation may already have been given to another one.
  if (isOwn && (before || !isTerminal(alloc))) tx.put('ingressPorts', { ...port, ...indexes(tx, before) });
}

/** Stores an encrypted secret of the ingress. */
export function putIngressSecret(tx: Tx, secret: Unindexed<IngressSecretRow>): void {
  tx.put('ingressSecrets', { ...secret, ...indexes(tx, tx.get('ingressSecrets', secret.Name)) });
}

/**
 * The values that reset the ACME failure count, error and retry time in the stored record of a built-in ingress
 * certificate.
 */
export const noIngressFailures = {
  RetryAtMs: 0,
  Failures: 0,
  Refusals: 0,
  Problem: '',
  FailingSinceMs: 0,
  ChallengeProblems: {},
} as const;

/**
 * Stores a TLS certificate of the built-in ingress in the cluster state. The ACME failure history of the certificate
 * that it replaces is kept, unless the new row sets its own.
 */
export function putIngressCertificate(
  tx: Tx,
  row: Omit<Unindexed<IngressCertificateRow>, keyof typeof noIngressFailures | 'Challenge'> &
    Partial<IngressCertificateRow>,
): void {
  const before = tx.get('ingressCertificates', row.ID);
  tx.put('ingressCertificates', {
    ...noIngressFailures,
    ...before,
    Challenge: '',
    ...row,
    ...indexes(tx, before),
  });
}

/** Changes the renewal state of an ingress certificate, if it still exists. */
export function updateIngressCertificate(tx: Tx, id: string, change: Partial<IngressCertificateRow>): void {
  const before = tx.get('ingressCertificates', id);
  if (before) tx.put('ingressCertificates', { ...before, ...change, ...indexes(tx, before) });
}

/** Returns the name of the ingress secret that holds the key of a host's ACME order in progress. */
export const ingressOrderKeyName = (host: string): string => `order key ${host}`;

/** Forgets a host's ACME order in progress, and deletes its key. */
export function dropIngressOrder(tx: Tx, id: string): void {
  if (!tx.get('ingressCertificates', id)?.Order) return;
  updateIngressCertificate(tx, id, { Order: null });
  tx.delete('ingressSecrets', ingressOrderKeyName(id));
}
