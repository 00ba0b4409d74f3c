// SPDX-License-Identifier: MPL-2.0
// The namespaces page.

import {
  egressOf,
  formatEgressGrant,
  make,
  Namespace,
  NamespaceCapabilities,
  type NamespaceEgress,
  NamespaceNodePoolConfiguration,
  parseEgressGrant,
  routes,
} from '@serai/api';
import type { JSX } from 'preact';
import { client, to } from '../../app/index.ts';
import { useLive } from '../../live/index.ts';
import { pageTitles } from '../../strings/pages.ts';
import { recordStrings, tenancyStrings } from '../../strings/records.ts';
import {
  commaList,
  metaField,
  nameFields,
  type RecordField,
  type RecordKind,
  RecordList,
} from '../../widgets/records/index.ts';
import { TenancyHeader } from './tabs.tsx';

const strings = tenancyStrings.namespace;

const driverField = (
  key: 'EnabledTaskDrivers' | 'DisabledTaskDrivers',
  label: string,
  hint: string,
): RecordField<Namespace> => ({
  label,
  hint,
  get: ({ Capabilities }) => Capabilities?.[key]?.join(', ') ?? '',
  set: (record, text) => ({
    ...record,
    Capabilities: make(NamespaceCapabilities, { ...record.Capabilities, [key]: commaList(text) }),
  }),
});

const withEgress = (record: Namespace, change: Partial<NamespaceEgress>): Namespace => ({
  ...record,
  Egress: { ...egressOf(record), ...change },
});

const egressFields: readonly RecordField<Namespace>[] = [
  {
    label: strings.internet,
    options: strings.internetOptions,
    get: (record) => String(egressOf(record).Internet !== false),
    set: (record, text) =>
      withEgress(record, text === 'true' ? { Internet: true } : { Internet: false, ConfinedOnly: false }),
  },
  {
    label: strings.grants,
    hint: strings.grantsHint,
    lines: 3,
    get: (record) => (egressOf(record).Allow ?? []).map(formatEgressGrant).join('\n'),
    set: (record, text) => withEgress(record, { Allow: (text.match(/\S+/g) ?? []).map(parseEgressGrant) }),
  },
  {
    label: strings.egressScope,
    hint: strings.egressScopeHint,
    options: strings.egressScopeOptions,
    get: (record) => String(egressOf(record).ConfinedOnly),
    set: (record, text) => withEgress(record, { ConfinedOnly: text === 'true' }),
  },
];

const kindWith = (quotas: readonly string[]): RecordKind<Namespace> => ({
  impact: 'namespace',
  strings,
  idOf: ({ Name }) => Name,
  permission: () => 'management',
  blank: make(Namespace, {}),
  fields: [
    ...nameFields<Namespace>(),
    {
      label: strings.quota,
      options: { '': recordStrings.none, ...Object.fromEntries(quotas.map((name) => [name, name])) },
      get: ({ Quota }) => Quota,
      set: (record, Quota) => ({ ...record, Quota }),
    },
    {
      label: strings.pool,
      get: ({ NodePoolConfiguration }) => NodePoolConfiguration?.Default ?? '',
      set: (record, text) => ({
        ...record,
        NodePoolConfiguration: make(NamespaceNodePoolConfiguration, {
          ...record.NodePoolConfiguration,
          Default: text.trim(),
        }),
      }),
    },
    driverField('EnabledTaskDrivers', strings.drivers, strings.driversHint),
    driverField('DisabledTaskDrivers', strings.deniedDrivers, recordStrings.commaHint),
    ...egressFields,
    metaField<Namespace>(),
  ],
  read: (name) => client().value(routes.namespaces.get, { params: { name } }),
  save: (body) => client().value(routes.namespaces.put, { params: { name: body.Name }, body }),
  remove: (name) =>
    client().value(routes.namespaces.delete, { params: { name }, query: { references: true } }),
});

function driversOf({ Capabilities }: Namespace): string {
  const denied = Capabilities?.DisabledTaskDrivers?.join(', ');
  return (
    (Capabilities?.EnabledTaskDrivers?.join(', ') || strings.anyDriver) +
    (denied ? strings.except(denied) : '')
  );
}

/** The page that lists, creates, edits and deletes namespaces. */
export function Page(): JSX.Element {
  const quotas = (useLive(routes.quotas.list, {}).value ?? []).map(({ Name }) => Name);
  return (
    <>
      <TenancyHeader current="namespaces" />
      <RecordList
        title={pageTitles.namespaces}
        kind={kindWith(quotas)}
        result={useLive(routes.namespaces.list, {})}
        idOf={({ Name }) => Name}
        columns={[
          {
            key: 'name',
            title: recordStrings.name,
            cell: ({ Name }) => <a href={to('jobs', { namespace: Name })}>{Name}</a>,
          },
          {
            key: 'description',
            title: recordStrings.description,
            cell: ({ Description }) => Description,
            wide: true,
          },
          {
            key: 'quota',
            title: strings.quota,
            cell: ({ Quota }) => Quota && <a href={to('tenancy/quotas')}>{Quota}</a>,
          },
          {
            key: 'pool',
            title: strings.pool,
            cell: ({ NodePoolConfiguration }) => NodePoolConfiguration?.Default || 'default',
            wide: true,
          },
          { key: 'drivers', title: strings.drivers, cell: driversOf, wide: true },
        ]}
      />
    </>
  );
}
