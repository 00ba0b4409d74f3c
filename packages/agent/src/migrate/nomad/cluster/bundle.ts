// SPDX-License-Identifier: MPL-2.0
// Exports a Nomad cluster as JSON lines for the new servers' import (`importKinds`).

import type { ImportKind } from '@serai/api';
import { hasApiReason } from '@serai/api';
import { isAtLeast, type NomadInventory } from './inventory.ts';
import { inParallel, type Json, listOf, memberOf, type NomadApi, stringOf, urlSegment } from './nomad-api.ts';

/** What an export of a Nomad cluster includes besides its API objects. */
export interface ExportOptions extends Pick<NomadInventory, 'region' | 'servers' | 'scheduler'> {
  /** The objects of the Consul beside it. */
  readonly consul: readonly (readonly [ImportKind, unknown])[];
  readonly rootKeys: readonly { readonly KeyID: string; readonly Key: string }[];
}

type Add = (kind: ImportKind, value: unknown) => void;

/** Exports all objects of a Nomad cluster as JSON lines, buffered in memory so that the export is quick. */
export async function exportCluster(api: NomadApi, options: ExportOptions): Promise<readonly Uint8Array[]> {
  const lines: Uint8Array[] = [];
  const add: Add = (kind, value) => lines.push(Buffer.from(`${JSON.stringify([kind, value])}\n`));
  const versions = await addJobs(api, add);
  await addNodes(api, add, versions);
  await addSettings(api, add);
  await addVolumes(api, add);
  await addVariables(api, add);
  await addAcls(api, add);
  if (isAtLeast(options.servers, 10)) await addHostVolumes(api, add);
  await addKeys(api, add, options);
  add('scheduler', options.scheduler);
  for (const [kind, value] of options.consul) add(kind, value);
  for (const evaluation of await api.list('evaluations?namespace=*')) add('eval', evaluation);
  for (const deployment of await api.list('deployments?namespace=*')) add('deployment', deployment);
  const cluster = Buffer.from(
    `${JSON.stringify(['cluster', { Region: options.region, Index: api.index }])}\n`,
  );
  return [cluster, ...lines];
}

const inNamespace = (of: Json): string => `namespace=${urlSegment(stringOf(of['Namespace']) || 'default')}`;

const versionKey = (job: unknown): string =>
  JSON.stringify(['Namespace', 'ID', 'CreateIndex', 'Version'].map((name) => memberOf(job, name)));

/** Exports all jobs, and returns the keys of the exported versions. */
async function addJobs(api: NomadApi, add: Add): Promise<Set<string>> {
  const sent = new Set<string>();
  await inParallel(await api.list('jobs?namespace=*'), async (stub) => {
    const path = `job/${urlSegment(stringOf(stub['ID']))}`;
    const where = inNamespace(stub);
    const [job, versions] = await Promise.all([
      api.find<Json>(`${path}?${where}`),
      api.find<Json>(`${path}/versions?${where}`),
    ]);
    if (!job) return;
    add('job', job);
    sent.add(versionKey(job));
    if (stub['JobSummary']) add('summary', stub['JobSummary']);
    for (const version of (versions?.['Versions'] ?? []) as readonly Json[]) {
      if (sent.has(versionKey(version))) continue;
      add('version', version);
      sent.add(versionKey(version));
    }
    const submission = await api.find<Json>(`${path}/submission?${where}&version=${String(job['Version'])}`);
    if (submission) add('submission', { ...submission, Namespace: job['Namespace'], JobID: job['ID'] });
  });
  return sent;
}

async function addNodes(api: NomadApi, add: Add, versions: Set<string>): Promise<void> {
  await inParallel(await api.list('nodes'), async ({ ID }) => {
    const node = await api.find<Json>(`node/${stringOf(ID)}`);
    if (!node) return;
    add('node', node);
    for (const alloc of await api.list(`node/${stringOf(ID)}/allocations`)) {
      const job = alloc['Job'] as Json | undefined;
      // A version that only its allocations still refer to, or that of a purged job.
      if (job && !versions.has(versionKey(job))) {
        versions.add(versionKey(job));
        add('version', job);
      }
      add('alloc', { ...alloc, Job: job && { CreateIndex: job['CreateIndex'], Version: job['Version'] } });
    }
  });
  for (const { Namespace, Services } of await api.list('services?namespace=*')) {
    await inParallel((Services ?? []) as readonly Json[], async ({ ServiceName }) => {
      const where = `namespace=${urlSegment(stringOf(Namespace))}`;
      for (const service of await api.list(`service/${urlSegment(stringOf(ServiceName))}?${where}`))
        add('service', service);
    });
  }
}

async function addSettings(api: NomadApi, add: Add): Promise<void> {
  for (const namespace of await api.list('namespaces')) add('namespace', namespace);
  for (const pool of await api.list('node/pools')) add('nodePool', pool);
}

async function addVolumes(api: NomadApi, add: Add): Promise<void> {
  await inParallel(await api.list('volumes?type=csi&namespace=*'), async (stub) => {
    const path = `volume/csi/${urlSegment(stringOf(stub['ID']))}`;
    const volume = await api.find<Json>(`${path}?${inNamespace(stub)}`);
    if (volume) add('csiVolume', volume);
  });
}

async function addHostVolumes(api: NomadApi, add: Add): Promise<void> {
  await inParallel(await api.list('volumes?type=host&namespace=*'), async (stub) => {
    const volume = await api.find<Json>(`volume/host/${stringOf(stub['ID'])}?${inNamespace(stub)}`);
    if (volume) add('hostVolume', volume);
  });
  for (const claim of await api.list('volumes/claims?namespace=*')) add('volumeClaim', claim);
}

/** Verifying identities takes only the public keys, which Nomad publishes since 1.7. */
async function addKeys(api: NomadApi, add: Add, { servers, rootKeys }: ExportOptions): Promise<void> {
  const published = isAtLeast(servers, 7) ? listOf(await api.find('/.well-known/jwks.json'), 'keys') : [];
  for (const PublicKey of published) add('rootKey', { KeyID: PublicKey['kid'], PublicKey });
  for (const key of rootKeys) if (!published.some(({ kid }) => kid === key.KeyID)) add('rootKey', key);
}

async function addVariables(api: NomadApi, add: Add): Promise<void> {
  await inParallel(await api.list('vars?namespace=*'), async (stub) => {
    const path = stringOf(stub['Path']).split('/').map(urlSegment).join('/');
    const variable = await api.find<Json>(`var/${path}?${inNamespace(stub)}`);
    if (variable) add('variable', variable);
  });
}

async function addAcls(api: NomadApi, add: Add): Promise<void> {
  const each = async (kind: ImportKind, list: string, one: (stub: Json) => string): Promise<void> => {
    const stubs = await api.list(list).catch(withoutAcls);
    await inParallel(stubs, async (stub) => {
      const found = await api.find<Json>(one(stub));
      if (found) add(kind, found);
    });
  };
  await each('policy', 'acl/policies', ({ Name }) => `acl/policy/${urlSegment(stringOf(Name))}`);
  await each('role', 'acl/roles', ({ ID }) => `acl/role/${stringOf(ID)}`);
  await each('token', 'acl/tokens', ({ AccessorID }) => `acl/token/${stringOf(AccessorID)}`);
  await each('authMethod', 'acl/auth-methods', ({ Name }) => `acl/auth-method/${urlSegment(stringOf(Name))}`);
  await each('bindingRule', 'acl/binding-rules', ({ ID }) => `acl/binding-rule/${stringOf(ID)}`);
}

function withoutAcls(error: unknown): readonly Json[] {
  if (hasApiReason(error, 'acl-disabled')) return [];
  throw error;
}
