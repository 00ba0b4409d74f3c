// SPDX-License-Identifier: MPL-2.0

import { type IngressCertificateStatus, type IngressRoute, type IngressStatus, routes } from '@serai/api';
import { AppError, UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatList } from '../../output/ui.ts';

const shortId = (id: string): string => id.slice(0, 8);
const minute = (time: string | null): string => (time === null ? '-' : `${time.slice(0, 16)}Z`);
const addressOf = ({ Host, Path, Service }: IngressRoute): string =>
  Host === '' ? `(service ${Service})` : Path === '/' ? Host : Host + Path;

function routeState(route: IngressRoute): string {
  const { JobID, Problem, Closed, Failing, RedirectTo, Backends } = route;
  if (Problem !== '') return 'not served';
  if (Closed) return 'closed';
  if (Failing) return 'requests fail';
  if (route.AwaitsCanary) return 'only during a canary';
  const down = Backends?.filter((backend) => backend.Problem !== '').length ?? 0;
  if (JobID === '' && !Backends?.length) return 'nodes with ui.address';
  if (JobID === '')
    return `${Backends?.length} outside the cluster${down > 0 ? `, ${down} unreachable` : ''}`;
  if (RedirectTo !== '') return `redirects to ${RedirectTo}`;
  const used = Backends?.filter((backend) => backend.Problem === '') ?? [];
  return `${used.length} of ${Backends?.length ?? 0} ${used[0]?.Fallback ?? 'healthy'}`;
}

function* problemsOf({ Routes, Certificates, Nodes, Serving }: IngressStatus): Generator<string> {
  if (Serving === 0 && !Nodes?.length)
    yield 'No node serves the ingress. Add "ingress { enabled = true }" to a client\'s configuration.';
  for (const { Name, Problem } of Nodes ?? []) if (Problem !== '') yield `Node ${Name}: ${Problem}`;
  for (const route of Routes ?? []) {
    const { Problem, Closed, Failing, RedirectTo, Backends, JobID } = route;
    if (Problem !== '') yield `${addressOf(route)}: ${Problem}`;
    else if (Closed) yield `${addressOf(route)} is closed: ${Closed}`;
    else if (Failing) yield `${addressOf(route)}: requests keep failing: ${Failing}`;
    else if (RedirectTo === '' && JobID !== '' && !Backends?.length && !route.AwaitsCanary)
      yield `${addressOf(route)}: no instance is running; see "serai job status ${JobID}"`;
    for (const { AllocID, Address, Problem: why } of Backends ?? []) {
      const backend = AllocID === '' ? `server ${Address}` : `allocation ${shortId(AllocID)}`;
      if (why !== '') yield `${addressOf(route)}: ${backend}: ${why}`;
    }
  }
  for (const { Name, Problem } of Certificates ?? [])
    if (Problem !== '') yield `Certificate for ${Name}: ${Problem}`;
}

const certificateRow = ({
  Name,
  Namespace,
  Names,
  Source,
  NotAfter,
  NextAttempt,
}: IngressCertificateStatus): string[] => [
  (Namespace === '' && Source === 'supplied') || (Source === 'acme' && !Names?.includes(Name))
    ? `${Name} (${Names?.join(', ')})`
    : Name,
  Source || 'none',
  minute(NotAfter),
  minute(NextAttempt),
];

function formatStatus(status: IngressStatus, withBackends: boolean): string {
  const all = (status.Routes ?? []).toSorted((a, b) => addressOf(a).localeCompare(addressOf(b)));
  const table = (title: string, head: string[], rows: string[][]): string[] =>
    rows.length === 0 ? [] : [`${title}\n${formatList([head, ...rows])}`];
  const backends = (withBackends ? all : []).flatMap((route) =>
    (route.Backends ?? []).map(({ AllocID, NodeID, Address, Port, Protocol, Mesh, Problem, Fallback }) => [
      ...[
        addressOf(route),
        shortId(AllocID),
        shortId(NodeID),
        `${Address.includes(':') ? `[${Address}]` : Address}:${Port}`,
      ],
      ...[
        `${route.Host.startsWith('tcp:') ? 'tcp' : Protocol}${Mesh ? ' over mTLS' : ''}`,
        Problem === '' ? (Fallback ?? 'healthy') : 'no traffic',
      ],
    ]),
  );
  const middlewares = (withBackends ? all : []).flatMap((route) =>
    (route.Policy.Middlewares ?? []).map(({ Name, Kind }) => [addressOf(route), Name, Kind]),
  );
  const problems = [...problemsOf(status)];
  const warnings = all.flatMap(({ Warning }) => Warning || []);
  return [
    ...(all.length === 0
      ? [
          `No routes. Publish a service with the tag "ingress.host=<name>", or pass -namespace='*' for all namespaces.`,
        ]
      : []),
    ...table(
      'Routes',
      ['Address', 'Namespace', 'Job', 'Service', 'Backends'],
      all.map((route) => [addressOf(route), route.Namespace, route.JobID, route.Service, routeState(route)]),
    ),
    ...table('Middlewares', ['Route', 'Name', 'Kind'], middlewares),
    ...table('Backends', ['Route', 'Allocation', 'Node', 'Address', 'Protocol', 'Status'], backends),
    ...table(
      'Certificates',
      ['Name', 'Source', 'Expires', 'Next Order'],
      (status.Certificates ?? []).map(certificateRow),
    ),
    ...table(
      'Nodes',
      ['ID', 'Name', 'Address', 'Status'],
      (status.Nodes ?? []).map(({ ID, Name, Address, Problem }) => [
        shortId(ID),
        Name,
        Address,
        Problem === '' ? 'serving' : 'problem',
      ]),
    ),
    ...(warnings.length === 0 ? [] : [`Warnings\n${warnings.join('\n')}`]),
    ...(problems.length === 0 ? [] : [`Problems\n${problems.join('\n')}`]),
  ].join('\n\n');
}

/** The `serai ingress status` command. */
export const status = defineCommand({
  usage: 'ingress status [options] [<host>]',
  help: `
Shows the ingress's routes, certificates and nodes, and why a route, backend or certificate is missing. With a host
name, it shows only that host and lists its middlewares and backends. Pass -namespace='*' for all namespaces.`,
  flags: {
    ...dataFlags,
    verbose: { kind: 'bool', help: 'List the middlewares and backends of all routes.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (args.length > 1) throw new UsageError('this command takes at most one argument: a host name');
    const host = args[0]?.toLowerCase();
    const all = await connect(context, flags).client.value(routes.ingress.status, {});
    const Routes = (all.Routes ?? []).filter(({ Host }) => host === undefined || Host === host);
    const Certificates = (all.Certificates ?? []).filter(({ Name }) => host === undefined || Name === host);
    if (host !== undefined && Routes.length === 0)
      throw new AppError('not-found', `no job in this namespace publishes ${host}: try -namespace='*'`);
    const value = { ...all, Routes, Certificates };
    if (await printData(context, flags, { value, schema: schemaOf(routes.ingress.status) })) return 0;
    context.ui.output(formatStatus(value, host !== undefined || flags.bool('verbose')));
    return 0;
  },
});

/** The `serai ingress ca` command. */
export const ca = defineCommand({
  usage: 'ingress ca [options]',
  help: `
Prints the root certificate of the ingress's local CA, which signs for private names and whenever no ACME CA is
configured. Pass it to clients, as in "curl --cacert", or add it to a browser. It needs read-job in one namespace,
which -namespace selects; the certificate is the same for all.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    context.ui.output(
      (await connect(context, flags).client.value(routes.ingress.ca, {})).CertificatePEM.trimEnd(),
    );
    return 0;
  },
});
