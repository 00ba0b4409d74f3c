// SPDX-License-Identifier: MPL-2.0
// The ingress page.

import { type IngressCertificateStatus, type IngressNodeStatus, type IngressRoute, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, linkTo, type PageProps, useClusterActions } from '../../app/index.ts';
import {
  Badge,
  type Column,
  ConfirmDialog,
  EmptyState,
  Notice,
  nowMs,
  parseTimestamp,
  Section,
  Table,
  Time,
  type Tone,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded, NamespaceFilter } from '../../objects/index.ts';
import { ingressStrings as strings } from '../../strings/ingress.ts';
import { ServicesHeader } from './tabs.tsx';

function State({
  tone,
  label,
  problems,
}: {
  readonly tone: Tone;
  readonly label: string;
  readonly problems: readonly string[];
}): JSX.Element {
  return (
    <>
      <Badge plain tone={tone} label={label} />
      {[...new Set(problems)].map(
        (problem) =>
          problem !== '' && (
            <p key={problem} class="muted long">
              {problem}
            </p>
          ),
      )}
    </>
  );
}

function routeState(route: IngressRoute): JSX.Element {
  const { Problem, Closed, Failing, RedirectTo, Backends } = route;
  if (Problem !== '') return <State tone="bad" label={strings.notServed} problems={[Problem]} />;
  if (Closed) return <State tone="bad" label={strings.closed} problems={[Closed]} />;
  if (Failing) return <State tone="bad" label={strings.failing} problems={[Failing]} />;
  if (RedirectTo !== '') return <State tone="off" label={strings.redirects(RedirectTo)} problems={[]} />;
  if (route.AwaitsCanary) return <State tone="off" label={strings.awaitsCanary} problems={[]} />;
  const problems = (Backends ?? []).map((backend) => backend.Problem);
  const fallback = Backends?.find((backend) => backend.Problem === '')?.Fallback;
  if (fallback)
    return <State tone="warn" label={strings.fallback[fallback] ?? fallback} problems={problems} />;
  const ready = problems.filter((problem) => problem === '').length;
  return (
    <State
      tone={ready === 0 ? 'bad' : ready < problems.length ? 'warn' : 'good'}
      label={strings.backends(ready, problems.length)}
      problems={[...problems, route.Warning ?? '']}
    />
  );
}

function certificateState({ Source, NotAfter, Problem }: IngressCertificateStatus): JSX.Element {
  const problems = [Problem];
  if (Source === '') return <State tone="bad" label={strings.missing} problems={problems} />;
  if (Date.parse(NotAfter ?? '') < nowMs())
    return <State tone="bad" label={strings.expired} problems={problems} />;
  return (
    <State
      tone={Problem === '' ? 'good' : 'warn'}
      label={Problem === '' ? strings.valid : strings.problem}
      problems={problems}
    />
  );
}

const routeColumns: readonly Column<IngressRoute>[] = [
  {
    key: 'route',
    title: strings.route,
    cell: ({ Host, Path }) => (
      <strong class="long">{Host === '' ? strings.noHost : Host + (Path === '/' ? '' : Path)}</strong>
    ),
  },
  { key: 'state', title: strings.state, cell: routeState },
  {
    key: 'service',
    title: strings.service,
    cell: ({ Service, Namespace }) =>
      Namespace === '' ? Service : <a href={linkTo.service(Service, Namespace)}>{Service}</a>,
  },
  {
    key: 'middlewares',
    title: strings.middlewares,
    cell: ({ Policy }) => (Policy.Middlewares ?? []).map(({ Name }) => Name).join(', '),
    wide: true,
  },
  { key: 'tls', title: strings.tls, cell: ({ Policy }) => Policy.TLS, wide: true },
];

const nodeColumns: readonly Column<IngressNodeStatus>[] = [
  { key: 'name', title: strings.name, cell: ({ Name }) => Name },
  {
    key: 'state',
    title: strings.state,
    cell: ({ Problem }) => (
      <State
        tone={Problem === '' ? 'good' : 'warn'}
        label={Problem === '' ? strings.serving : strings.problem}
        problems={[Problem]}
      />
    ),
  },
  { key: 'address', title: strings.address, cell: ({ Address }) => Address },
];

/** The page that shows the ingress's routes with their backends, its certificates and its nodes. */
export function Page({ query }: PageProps): JSX.Element {
  const namespace = query.get('namespace') ?? '';
  const result = useLive(
    routes.ingress.status,
    { options: { namespace: namespace || '*' } },
    { everyMs: 10_000 },
  );
  return (
    <>
      <ServicesHeader current="ingress" />
      <div class="filters">
        <NamespaceFilter value={namespace} />
      </div>
      <Loaded result={result}>
        {({ Routes, Certificates: certificates, Nodes, Serving }) => (
          <>
            {Serving === 0 && (Routes ?? []).length > 0 && (
              <Notice tone="warn" title={strings.notServing}>
                {Nodes?.length ? undefined : strings.notServingHint}
              </Notice>
            )}
            <Table
              label={strings.routes}
              columns={routeColumns}
              rows={Routes ?? []}
              keyOf={({ Namespace, JobID, Service, Host, Path, Problem }) =>
                `${Namespace} ${JobID} ${Service} ${Host} ${Path} ${Problem}`
              }
              namespaceOf={({ Namespace }) => Namespace}
              empty={<EmptyState title={strings.none}>{strings.noneHint}</EmptyState>}
            />
            {certificates && certificates.length > 0 && <Certificates rows={certificates} />}
            {Nodes && Nodes.length > 0 && (
              <Section title={strings.nodes}>
                <Table
                  label={strings.nodes}
                  columns={nodeColumns}
                  rows={Nodes}
                  keyOf={({ ID }) => ID}
                  href={({ ID }) => linkTo.node(ID)}
                />
              </Section>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function Certificates({ rows }: { readonly rows: readonly IngressCertificateStatus[] }): JSX.Element {
  const [name, setName] = useState<string>();
  const { change } = useClusterActions();
  return (
    <Section title={strings.certificates}>
      <Table
        label={strings.certificates}
        rows={rows}
        keyOf={({ Source, Name }) => `${Source} ${Name}`}
        namespaceOf={({ Namespace }) => Namespace}
        columns={[
          {
            key: 'name',
            title: strings.name,
            cell: ({ Name, Names }) => (
              <span class="long" title={Names?.join(', ')}>
                {Name}
              </span>
            ),
          },
          { key: 'state', title: strings.state, cell: certificateState },
          {
            key: 'source',
            title: strings.source,
            cell: ({ Source }) => strings.sources[Source] ?? Source,
            wide: true,
          },
          {
            key: 'expires',
            title: strings.expires,
            cell: ({ NotAfter }) => NotAfter && <Time at={parseTimestamp(NotAfter)} />,
          },
          {
            key: 'next',
            title: strings.nextAttempt,
            cell: ({ NextAttempt }) => NextAttempt && <Time at={parseTimestamp(NextAttempt)} />,
            wide: true,
          },
          {
            key: 'renew',
            title: '',
            end: true,
            cell: ({ Name, Source }) =>
              Source !== 'supplied' && (
                <GuardedButton permission="write on operator" small onClick={() => setName(Name)}>
                  {strings.renew}
                </GuardedButton>
              ),
          },
        ]}
      />
      {name !== undefined && (
        <ConfirmDialog
          title={strings.renewTitle(name)}
          action={strings.renew}
          run={() =>
            change(() => client().value(routes.ingress.renew, { params: { name } }), strings.renewing(name))
          }
          onClose={() => setName(undefined)}
        >
          <p>{strings.renewHint}</p>
        </ConfirmDialog>
      )}
    </Section>
  );
}
