// SPDX-License-Identifier: MPL-2.0
// `serai mesh status` and `serai mesh explain`.

import { ApiError, formatDuration, type MeshEdge, type MeshGraph, routes, second } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { CommandFailure, isCanceled } from '../../failure.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatBytes, formatTime } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';

const counts = ({ Open, Connections, Denied, Failed }: MeshEdge): string[] =>
  [Open, Connections, Denied, Failed].map(String);

/** Returns the paragraphs and tables that `serai mesh status` prints. */
export function statusSections({ DefaultAllow, Services, Edges, Proxies }: MeshGraph): string[] {
  const table = (title: string, head: string[], rows: string[][] = []): string[] =>
    rows.length === 0 ? [] : [`${title}\n${formatList([head, ...rows])}`];
  const services = Services?.map(({ Namespace, Name, JobID, Native, Healthy, Instances }) => [
    ...[`${Namespace}/${Name}`, JobID],
    ...[Native ? 'native' : 'sidecar', Instances === 0 ? '-' : `${Healthy}/${Instances}`],
  ]);
  const edges = Edges?.map((edge) => [
    ...[edge.Source || '(unknown)', edge.Destination, edge.Allowed ? 'allow' : 'deny', ...counts(edge)],
    formatBytes(edge.BytesSent + edge.BytesReceived),
  ]);
  // `mesh explain` takes a source, so only this command can show these.
  const unidentified = Edges?.filter(({ Source, LastError }) => Source === '' && LastError !== '');
  const proxies = Proxies?.map(({ NodeName, Allocations, StateAge, OldCertificates, Problem }) => [
    ...[NodeName, String(Allocations), formatDuration(Math.round(StateAge / second) * second)],
    Problem || (OldCertificates > 0 ? `renewing certificates of an old root: ${OldCertificates}` : 'ok'),
  ]);
  return [
    `Connections that no intention matches are ${DefaultAllow ? 'allowed' : 'denied'}.`,
    ...(services?.length
      ? table('Services', ['Service', 'Job', 'Mode', 'Healthy'], services)
      : ['No mesh services found']),
    ...table(
      'Connections',
      ['Source', 'Destination', 'Intention', 'Open', 'Total', 'Denied', 'Failed', 'Traffic'],
      edges,
    ),
    ...table(
      'Unknown Callers',
      ['Destination', 'Last Error'],
      unidentified?.map(({ Destination, LastError }) => [Destination, LastError]),
    ),
    ...table('Proxies', ['Node', 'Allocations', 'State Age', 'Status'], proxies),
  ];
}

/** The `serai mesh status` command. */
export const status = defineCommand({
  usage: 'mesh status [options]',
  help: `
Shows a namespace's mesh services, who calls whom, and the nodes' proxies. Use -namespace '*' for all namespaces.
Counts are up to 5 seconds old, and restart when a node's agent does.`,
  flags: dataFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const value = await connect(context, flags).client.value(routes.mesh.graph, {});
    if (!(await printData(context, flags, { value, schema: schemaOf(routes.mesh.graph) })))
      context.ui.output(statusSections(value).join('\n\n'));
    return 0;
  },
});

/** The `serai mesh explain` command. */
export const explain = defineCommand({
  usage: 'mesh explain [options] <source> <destination>',
  help: `
Explains whether one mesh service can reach another: the intention that decides, what else is in the way, and the last
error that a proxy saw. A service is written name or namespace/name. Exits with 2 if something is in the way.
Requires read-job in the namespace of either service.`,
  flags: dataFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 2, '<source> <destination>');
    const [source = '', destination = ''] = args;
    const value = await connect(context, flags)
      .client.value(routes.mesh.explain, {
        query: { source, destination },
      })
      .catch((error: unknown) => {
        if (isCanceled(error)) throw error;
        if (!(error instanceof ApiError && error.status === 403))
          throw new CommandFailure('Error explaining the connection', error);
        throw new CommandFailure(
          `Explaining ${source} => ${destination} requires read-job in the namespace of either service (write namespace/name, or set -namespace)`,
          error,
        );
      });
    const { Edge: edge, Reason, Problems } = value;
    const [open, total, denied, failed] = counts(edge);
    const lines = [
      `${edge.Source} => ${edge.Destination} is ${edge.Allowed ? 'allowed' : 'denied'}: ${Reason}.`,
      `Connections: ${open} open, ${total} in total, ${denied} denied, ${failed} failed.`,
      ...(edge.LastErrorTime
        ? [`Last error, at ${formatTime(new Date(edge.LastErrorTime))}: ${edge.LastError}`]
        : []),
      ...(Problems ?? []).map(({ Problem, Fix }) => `\n${Problem}\n  ${Fix}`),
    ];
    if (!(await printData(context, flags, { value, schema: schemaOf(routes.mesh.explain) })))
      context.ui.output(lines.join('\n'));
    return Problems?.length ? 2 : 0;
  },
});
