// SPDX-License-Identifier: MPL-2.0
// The services page.

import { routes, type ServiceRegistration } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, ProblemNotice, pageOf, to, useTitle } from '../../app/index.ts';
import { type Column, Empty, Loading, PageHead, Table } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { listTexts, serviceTexts as texts } from '../../strings/lists.ts';

interface Service {
  readonly name: string;
  readonly namespace: string;
  readonly tags: readonly string[];
}

const columns: readonly Column<Service>[] = [
  { key: 'name', title: texts.name, cell: ({ name }) => name },
  { key: 'tags', title: texts.tags, cell: ({ tags }) => tags.join(', ') },
  { key: 'namespace', title: listTexts.namespace, cell: ({ namespace }) => namespace, wide: true },
];

/** The page that lists registered services, or the instances of the one selected by `?name=`. */
export function Page({ query }: PageProps): JSX.Element {
  const name = query.get('name') ?? '';
  return name === '' ? <All /> : <One name={name} namespace={query.get('namespace') ?? 'default'} />;
}

function All(): JSX.Element {
  const { value, error, again } = useLive(routes.services.list, { options: { namespace: '*' } });
  const rows = (value ?? []).flatMap(({ Namespace, Services }) =>
    (Services ?? []).map(({ ServiceName, Tags }) => ({
      name: ServiceName,
      namespace: Namespace,
      tags: Tags ?? [],
    })),
  );
  return (
    <>
      <PageHead title={texts.title} />
      {error !== undefined && <ProblemNotice error={error} again={again} whole={value === undefined} />}
      {value === undefined && error === undefined && <Loading lines={8} />}
      {value !== undefined && (
        <Table
          label={texts.title}
          columns={columns}
          rows={rows}
          keyOf={({ name, namespace }) => `${namespace}/${name}`}
          href={({ name, namespace }) => to('services', { name, namespace })}
          empty={<Empty title={texts.none}>{texts.noneHint}</Empty>}
        />
      )}
    </>
  );
}

const instanceColumns: readonly Column<ServiceRegistration>[] = [
  {
    key: 'address',
    title: texts.address,
    cell: ({ Address, Port }) =>
      Port === 0 ? Address : `${Address.includes(':') ? `[${Address}]` : Address}:${Port}`,
  },
  { key: 'tags', title: texts.tags, cell: ({ Tags }) => (Tags ?? []).join(', '), wide: true },
  {
    key: 'job',
    title: listTexts.job,
    cell: ({ JobID, Namespace }) => <a href={pageOf.job({ ID: JobID, Namespace })}>{JobID}</a>,
  },
  {
    key: 'node',
    title: texts.node,
    cell: ({ NodeID }) => <a href={pageOf.node(NodeID)}>{NodeID.slice(0, 8)}</a>,
    wide: true,
  },
];

function One({ name, namespace }: { readonly name: string; readonly namespace: string }): JSX.Element {
  useTitle(name, texts.title);
  const { value, error, again } = useLive(routes.services.get, { params: { name }, options: { namespace } });
  return (
    <>
      <PageHead title={name} crumbs={[{ text: texts.title, href: to('services') }]} />
      {error !== undefined && <ProblemNotice error={error} again={again} whole />}
      {value && (
        <Table
          label={texts.instances}
          columns={instanceColumns}
          rows={value}
          keyOf={({ ID }) => ID}
          href={({ AllocID }) => pageOf.allocation(AllocID)}
        />
      )}
    </>
  );
}
