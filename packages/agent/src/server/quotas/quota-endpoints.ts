// SPDX-License-Identifier: MPL-2.0
// Quota.*: resource limits for namespaces. Any capability in a namespace allows reading its quota.

import {
  make,
  Quota_DeleteQuotaSpecs,
  Quota_GetQuotaSpec,
  Quota_GetQuotaUsage,
  Quota_ListQuotaSpecs,
  Quota_ListQuotaUsages,
  Quota_UpsertQuotaSpecs,
  type QuotaLimit,
  type QuotaSpec,
  type QuotaUsage,
  Resources,
} from '@serai/api';
import { AppError } from '#base';
import { formatErrors, noQuotaUsage, quotaLimitOf, quotaWarnings, validateQuota } from '#model';
import { deleteQuotas, type StateReader, upsertQuotas } from '#state';
import { storageTables, storageUsage } from '../admission/storage-quota.ts';
import type { AccessGuard } from '../authz/guard.ts';
import { contentHash } from '../core/content-hash.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { requireBatch } from '../namespaces/namespace-endpoints.ts';
import type { QuotaContext } from './context.ts';

/** Returns the RPC endpoints that read and write quotas and report their usage. */
export function quotaEndpoints(context: QuotaContext): readonly Endpoint[] {
  const { region } = context.options;
  return [
    endpoint(Quota_ListQuotaSpecs, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('quotaSpecs');
        const value = { Quotas: visible(snapshot, rpc.guard, args.Prefix) };
        return { index: snapshot.tableIndex('quotaSpecs'), value };
      }),
    ),
    endpoint(Quota_GetQuotaSpec, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('quotaSpecs', args.Name);
        const found = one(snapshot, rpc.guard, args.Name);
        return { index: found?.ModifyIndex ?? snapshot.tableIndex('quotaSpecs'), value: { Quota: found } };
      }),
    ),
    endpoint(Quota_ListQuotaUsages, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const specs = visible(snapshot, rpc.guard, args.Prefix);
        const tables = specs.some((spec) => limitsStorage(spec, region)) ? storageTables : [];
        watch.table('quotaUsages', 'quotaSpecs', ...tables);
        const Usages = specs.map((spec) => usageOf(snapshot, spec, region));
        return { index: snapshot.tableIndex('quotaUsages', 'quotaSpecs', ...tables), value: { Usages } };
      }),
    ),
    endpoint(Quota_GetQuotaUsage, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('quotaUsages', args.Name).row('quotaSpecs', args.Name);
        const spec = one(snapshot, rpc.guard, args.Name);
        if (spec && limitsStorage(spec, region)) watch.table(...storageTables);
        const Usage = spec && usageOf(snapshot, spec, region);
        return { index: Usage?.ModifyIndex ?? snapshot.tableIndex('quotaUsages'), value: { Usage } };
      }),
    ),
    endpoint(Quota_UpsertQuotaSpecs, (args) => upsert(context, args)),
    endpoint(Quota_DeleteQuotaSpecs, async (args) => {
      const names = requireBatch(args.Names ?? [], 'quota', 'delete');
      const { index } = await context.writes.write('delete quotas', (tx) => deleteQuotas(tx, names));
      return { Index: index };
    }),
  ];
}

function visible(state: StateReader, guard: AccessGuard, prefix: string): QuotaSpec[] {
  const all = [...state.list('quotaSpecs', { prefix })];
  if (guard.allows({ on: 'quota', access: 'read' })) return all;
  const own = new Set<string>();
  for (const { Name: namespace, Quota } of state.namespaces())
    if (Quota !== '' && guard.allows({ on: 'any-of-namespace', namespace })) own.add(Quota);
  return all.filter(({ Name }) => own.has(Name));
}

function one(state: StateReader, guard: AccessGuard, name: string): QuotaSpec | null {
  const found = visible(state, guard, name).find(({ Name }) => Name === name);
  // Don't reveal whether the quota exists.
  if (!found) guard.demand({ on: 'quota', access: 'read' });
  return found ?? null;
}

const limitsStorage = (spec: QuotaSpec, region: string): boolean =>
  Boolean(quotaLimitOf(spec, region)?.RegionLimit?.Storage);

function usageOf(state: StateReader, spec: QuotaSpec, region: string): QuotaUsage {
  const row = state.get('quotaUsages', spec.Name);
  const { cpu, cores, memoryMb, memoryMaxMb, count } = row?.Use ?? noQuotaUsage;
  const limit = quotaLimitOf(spec, region);
  const hasStorage = limitsStorage(spec, region);
  const used: QuotaLimit | undefined = limit && {
    ...limit,
    RegionLimit: limit.RegionLimit && {
      ...limit.RegionLimit,
      CPU: cpu,
      Cores: cores,
      MemoryMB: memoryMb,
      MemoryMaxMB: memoryMaxMb,
      ...(hasStorage ? { Storage: storageUsage(state, spec.Name) } : {}),
    },
    CountLimit: count,
  };
  return {
    Name: spec.Name,
    Used: used ? { [used.Hash ?? '']: used } : {},
    CreateIndex: spec.CreateIndex,
    ModifyIndex: Math.max(
      spec.ModifyIndex,
      row?.ModifyIndex ?? 0,
      hasStorage ? state.lastChange(...storageTables) : 0,
    ),
  };
}

async function upsert(
  context: QuotaContext,
  args: Args<typeof Quota_UpsertQuotaSpecs>,
): Promise<Reply<typeof Quota_UpsertQuotaSpecs>> {
  const quotas = requireBatch(args.Quotas ?? [], 'quota', 'upsert').map(admitted);
  for (const quota of quotas) checkRegions(quota, context);
  const { index } = await context.writes.write('upsert quotas', (tx) => upsertQuotas(tx, quotas));
  // Nomad's response has no body that could carry a warning.
  for (const quota of quotas)
    for (const warning of quotaWarnings(quota)) context.log.warn(warning, { quota: quota.Name });
  return { Index: index };
}

/** Rejects new limits for unknown regions. Existing ones may stay, since a region may be temporarily down. */
function checkRegions({ Name, Limits }: QuotaSpec, context: QuotaContext): void {
  const { regions } = context.servers;
  const before = context.store.snapshot().get('quotaSpecs', Name)?.Limits ?? [];
  for (const { Region } of Limits ?? []) {
    if (regions.includes(Region) || before.some((limit) => limit.Region === Region)) continue;
    const known = regions.map((each) => JSON.stringify(each)).join(', ');
    throw new AppError(
      'invalid',
      `invalid quota ${JSON.stringify(Name)}: there is no region ${JSON.stringify(Region)}, so this would limit nothing; known: ${known}`,
    );
  }
}

function admitted(quota: QuotaSpec): QuotaSpec {
  const errors = validateQuota(quota);
  if (errors.length > 0)
    throw new AppError('invalid', `invalid quota ${JSON.stringify(quota.Name)}: ${formatErrors(errors)}`);
  const Limits = (quota.Limits ?? []).map((limit) => {
    const RegionLimit = limit.RegionLimit ?? make(Resources, {});
    const full = { ...limit, RegionLimit };
    return { ...full, Hash: contentHash(full) };
  });
  return { ...quota, Limits };
}
