// SPDX-License-Identifier: MPL-2.0
// The quotas page.

import { make, QuotaLimit, QuotaSpec, Resources, routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, ProblemNotice, region } from '../../app/index.ts';
import { Meter } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { pageTitles } from '../../strings/pages.ts';
import { recordStrings, tenancyStrings } from '../../strings/records.ts';
import {
  nameFields,
  type RecordField,
  type RecordKind,
  RecordList,
  wholeNumber,
} from '../../widgets/records/index.ts';
import { TenancyHeader } from './tabs.tsx';

const strings = tenancyStrings.quota;
const everyMs = 5_000;

interface Measure {
  readonly label: string;
  readonly get: (limit: QuotaLimit | null | undefined) => number;
  readonly set: (limit: QuotaLimit, value: number) => QuotaLimit;
}

const resource = (label: string, key: 'CPU' | 'Cores' | 'MemoryMB' | 'MemoryMaxMB'): Measure => ({
  label,
  get: (limit) => limit?.RegionLimit?.[key] ?? 0,
  set: (limit, value) => ({ ...limit, RegionLimit: make(Resources, { ...limit.RegionLimit, [key]: value }) }),
});

const measures: readonly Measure[] = [
  resource(strings.cpu, 'CPU'),
  resource(strings.cores, 'Cores'),
  resource(strings.memory, 'MemoryMB'),
  resource(strings.memoryMax, 'MemoryMaxMB'),
  {
    label: strings.count,
    get: (limit) => limit?.CountLimit ?? 0,
    set: (limit, CountLimit) => ({ ...limit, CountLimit }),
  },
];

function withFirstLimit(quota: QuotaSpec, update: (limit: QuotaLimit) => QuotaLimit): QuotaSpec {
  const [first = make(QuotaLimit, {}), ...others] = quota.Limits ?? [];
  return { ...quota, Limits: [update(first), ...others] };
}

const kindIn = (Region: string): RecordKind<QuotaSpec> => ({
  strings,
  idOf: ({ Name }) => Name,
  permission: () => 'write on quota',
  blank: make(QuotaSpec, { Limits: [make(QuotaLimit, { Region, RegionLimit: make(Resources, {}) })] }),
  fields: [
    ...nameFields<QuotaSpec>(),
    {
      label: strings.region,
      hint: strings.regionHint,
      get: ({ Limits }) => Limits?.[0]?.Region ?? '',
      set: (quota, text) => withFirstLimit(quota, (limit) => ({ ...limit, Region: text.trim() })),
    },
    ...measures.map(
      ({ label, get, set }): RecordField<QuotaSpec> => ({
        label,
        hint: strings.limitHint,
        get: ({ Limits }) => String(get(Limits?.[0])),
        set: (quota, text) => withFirstLimit(quota, (limit) => set(limit, wholeNumber(text))),
      }),
    ),
  ],
  read: (name) => client().value(routes.quotas.get, { params: { name } }),
  save: (body) => client().value(routes.quotas.put, { params: { name: body.Name }, body }),
  remove: (name) => client().value(routes.quotas.delete, { params: { name } }),
});

/** The page that lists quotas with their usage, and creates, edits and deletes them. */
export function Page(): JSX.Element {
  const usages = useLive(routes.quotas.usages, {}, { everyMs });
  const quotas = useLive(routes.quotas.list, {}, { everyMs });
  const namespaces = useLive(routes.namespaces.list, {}).value ?? [];
  const regions = useLive(routes.status.regions, {}).value ?? [];
  const usedOf = (name: string): QuotaLimit | null | undefined =>
    Object.values(usages.value?.find(({ Name }) => Name === name)?.Used ?? {})[0];
  return (
    <>
      <TenancyHeader current="quotas" />
      {usages.error !== undefined && quotas.error === undefined && (
        <ProblemNotice error={usages.error} retry={usages.retry} />
      )}
      <RecordList
        title={pageTitles.quotas}
        kind={kindIn(region() || (regions.length === 1 ? (regions[0] ?? '') : ''))}
        result={quotas}
        idOf={({ Name }) => Name}
        columns={[
          { key: 'name', title: recordStrings.name, cell: ({ Name }) => <strong>{Name}</strong> },
          {
            key: 'description',
            title: recordStrings.description,
            cell: ({ Description }) => Description,
            wide: true,
          },
          {
            key: 'namespaces',
            title: strings.usedBy,
            wide: true,
            cell: (quota) =>
              namespaces
                .filter(({ Quota }) => Quota === quota.Name)
                .map(({ Name }) => Name)
                .join(', '),
          },
          {
            key: 'usage',
            title: strings.usage,
            cell: (quota) => usages.value && <Usage quota={quota} used={usedOf(quota.Name)} />,
          },
        ]}
      />
    </>
  );
}

function Usage({
  quota,
  used,
}: {
  readonly quota: QuotaSpec;
  readonly used: QuotaLimit | null | undefined;
}): JSX.Element {
  const limit = quota.Limits?.find(({ Region }) => Region === used?.Region);
  const limited = measures.filter(({ get }) => get(limit) !== 0);
  if (limited.length === 0) return <span class="muted">{strings.unlimited}</span>;
  return (
    <div class="quota-meters">
      {limited.map(({ label, get }) => {
        const most = Math.max(0, get(limit));
        return (
          <Meter
            key={label}
            label={label}
            share={most === 0 ? 1 : get(used) / most}
            text={strings.usedOf(get(used), most)}
          />
        );
      })}
    </div>
  );
}
