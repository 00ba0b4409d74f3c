// SPDX-License-Identifier: MPL-2.0
// The services page.

import { ApiError, type CatalogInstance, routes, type ServiceRegistrationStub } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, ProblemNotice, setQuery, to, useTitle } from '../../app/index.ts';
import { Badge, type Column, EmptyState, PageHeader, SearchField, Table } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded, NamespaceFilter, ServiceInstances, type ShownInstance } from '../../objects/index.ts';
import { listStrings, serviceStrings as strings } from '../../strings/lists.ts';
import { ServicesHeader } from './tabs.tsx';

/** Polling interval in milliseconds. Health checks cause no events. */
const everyMs = 5_000;

/** `Namespace` is '' for a service that is registered outside jobs. */
type Service = ServiceRegistrationStub & { readonly Namespace: string };

const passingShare = ({ Passing = 0, Instances = 0 }: Service): number => Passing / Math.max(1, Instances);

const columns: readonly Column<Service>[] = [
  { key: 'name', title: strings.name, cell: ({ ServiceName }) => ServiceName },
  {
    key: 'health',
    title: strings.health,
    cell: ({ Passing = 0, Instances = 0 }) => (
      <Badge
        plain
        tone={Passing === 0 ? 'bad' : Passing < Instances ? 'warn' : 'good'}
        label={Instances === 0 ? strings.noInstances : strings.passing(Passing, Instances)}
      />
    ),
  },
  {
    key: 'tags',
    title: strings.tags,
    cell: ({ Tags }) => <span class="long">{(Tags ?? []).join(', ')}</span>,
    wide: true,
  },
];

/** The page that lists services with their health, or the instances of the one selected by `?name=`. */
export function Page({ query }: PageProps): JSX.Element {
  const name = query.get('name') ?? '';
  const namespace = query.get('namespace') ?? '';
  useTitle(name, strings.title);
  if (name === '') return <All namespace={namespace} find={query.get('find') ?? ''} />;
  const isOutside = query.get('source') === 'catalog';
  return (
    <>
      <PageHeader
        title={name}
        crumbs={[{ text: strings.title, href: to('services') }]}
        marks={<span class="tag">{isOutside ? strings.outsideJobs : namespace || 'default'}</span>}
      />
      {isOutside ? (
        <OutsideJobs name={name} />
      ) : (
        <OfJobs key={namespace} name={name} namespace={namespace || 'default'} />
      )}
    </>
  );
}

function All({ namespace, find }: { readonly namespace: string; readonly find: string }): JSX.Element {
  const ofJobs = useLive(routes.services.list, {
    query: { provider: 'all', health: true, declared: true },
    options: { namespace: namespace || '*' },
  });
  const outside = useLive(routes.catalog.services, namespace === '' ? {} : undefined, { everyMs });
  // Most tokens can't read the catalog.
  const isUnavailable = outside.error instanceof ApiError && outside.error.status === 403;
  const rows = [
    ...(ofJobs.value ?? []).flatMap(({ Namespace, Services }) =>
      (Services ?? []).map((service) => ({ ...service, Namespace })),
    ),
    ...(namespace === '' ? (outside.value ?? []) : []).map((service) => ({ ...service, Namespace: '' })),
  ]
    .filter(({ ServiceName, Tags }) =>
      [ServiceName, ...(Tags ?? [])].some((text) => text.toLowerCase().includes(find.toLowerCase())),
    )
    .sort((a, b) => passingShare(a) - passingShare(b) || a.ServiceName.localeCompare(b.ServiceName));
  return (
    <>
      <ServicesHeader current="services" />
      <div class="filters">
        <SearchField label={strings.find} value={find} onChange={(text) => setQuery({ find: text })} />
        <NamespaceFilter value={namespace} />
      </div>
      {outside.error !== undefined && !isUnavailable && ofJobs.error === undefined && (
        <ProblemNotice error={outside.error} retry={outside.retry} />
      )}
      <Loaded result={ofJobs}>
        {() => (
          <Table
            label={strings.title}
            columns={columns}
            rows={rows}
            keyOf={({ ServiceName, Namespace }) => `${Namespace}/${ServiceName}`}
            href={({ ServiceName, Namespace }) => linkTo.service(ServiceName, Namespace)}
            namespaceOf={({ Namespace }) => Namespace || strings.outsideJobs}
            list={`${namespace} ${find}`}
            empty={
              find === '' ? (
                <EmptyState title={strings.none}>{strings.noneHint}</EmptyState>
              ) : (
                <EmptyState title={listStrings.noMatch} />
              )
            }
          />
        )}
      </Loaded>
    </>
  );
}

function OfJobs({ name, namespace }: { readonly name: string; readonly namespace: string }): JSX.Element {
  const result = useLive(routes.services.get, {
    params: { name },
    query: { provider: 'all', health: true },
    options: { namespace },
  });
  return <Loaded result={result}>{(instances) => <ServiceInstances instances={instances ?? []} />}</Loaded>;
}

function OutsideJobs({ name }: { readonly name: string }): JSX.Element {
  const result = useLive(routes.catalog.service, { params: { name } }, { everyMs });
  return (
    <Loaded result={result}>
      {(instances) => <ServiceInstances instances={(instances ?? []).map(shownInstance)} />}
    </Loaded>
  );
}

function shownInstance({ Node, Service, Checks }: CatalogInstance): ShownInstance {
  const checks = (Checks ?? []).map((check) => ({ ...check, ID: check.CheckID }));
  return {
    ID: Service.ID,
    ServiceName: Service.Service,
    Tags: Service.Tags,
    Port: Service.Port,
    Namespace: '',
    JobID: '',
    AllocID: '',
    NodeID: '',
    NodeName: Node.Node,
    Address: Service.Address || Node.Address,
    Status:
      ['critical', 'warning'].find((status) => checks.some(({ Status }) => Status === status)) ?? 'passing',
    Checks: checks,
  };
}
