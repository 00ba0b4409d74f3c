// SPDX-License-Identifier: MPL-2.0
// `serai mesh allow`, `deny`, `remove` and `intentions`.

import { ApiError, MeshIntention, make, routes } from '@serai/api';
import { type Command, defineCommand, incompleteExitCode } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatList } from '../../output/ui.ts';

const naming = `A service is written name, in the namespace of -namespace, or namespace/name. namespace/* and */* match several.
The most specific intention decides, first by destination and then by source. Requires submit-job in the destination's
namespace.`;

const ends = (of: MeshIntention): [string, string] => [
  `${of.SourceNS}/${of.SourceName}`,
  `${of.DestinationNS}/${of.DestinationName}`,
];

/** Whether a `namespace/name`, which may have wildcards, includes all services of another. */
const covers = (pattern: string, other: string): boolean =>
  pattern.split('/').every((part, i) => part === '*' || part === other.split('/')[i]);

/**
 * Describes the connections that an intention covers and that one with the opposite action decides.
 * @param all Sorted by precedence.
 */
function overrides(stored: MeshIntention, all: readonly MeshIntention[]): string[] {
  const [source, destination] = ends(stored);
  const narrower = (a: string, b: string): string => (covers(a, b) ? b : a);
  const applies = (intention: MeshIntention, from: string, to: string): boolean =>
    covers(ends(intention)[0], from) && covers(ends(intention)[1], to);
  return all.flatMap((each) => {
    const from = narrower(source, ends(each)[0]);
    const to = narrower(destination, ends(each)[1]);
    if (each.Action === stored.Action || !applies(each, from, to)) return [];
    if (all.find((other) => applies(other, from, to)) !== each) return [];
    const by = each.JobID
      ? `the mesh_allow of job ${each.JobID}`
      : `the intention ${ends(each).join(' => ')}`;
    return [
      `${from} => ${to} stays ${each.Action === 'allow' ? 'allowed' : 'denied'} by ${by}, which takes precedence.`,
    ];
  });
}

const setter = (Action: 'allow' | 'deny', effect: string): Command =>
  defineCommand({
    usage: `mesh ${Action} [options] <source> <destination>`,
    help: `${effect}\n\n${naming}`,
    flags: { description: { kind: 'text', hint: 'text', help: 'Why the intention exists.' } },
    usesApi: true,
    run: async (context, flags, args) => {
      exactArgs(args, 2, '<source> <destination>');
      const [SourceName = '', DestinationName = ''] = args;
      const body = make(MeshIntention, {
        SourceName,
        DestinationName,
        Action,
        Description: flags.text('description'),
      });
      const { client } = connect(context, flags);
      const stored = await attempting(
        'Error writing the intention',
        client.value(routes.mesh.putIntention, { body }),
      );
      context.ui.output(`${Action === 'allow' ? 'Allowed' : 'Denied'}: ${ends(stored).join(' => ')}`);
      for (const line of stored.Warnings ?? []) context.ui.warn(line);
      const code = stored.Warnings?.length ? incompleteExitCode : 0;
      if (stored.SourceNS !== '*' && stored.SourceNS !== stored.DestinationNS)
        // A token without access to that namespace gets a 403, whether or not it exists.
        await client
          .value(routes.namespaces.get, { params: { name: stored.SourceNS } })
          .catch((error: unknown) => {
            if (error instanceof ApiError && error.status === 404)
              context.ui.warn(
                `Namespace "${stored.SourceNS}" does not exist. The intention has no effect until it is created.`,
              );
          });
      if (!ends(stored).join().includes('*')) return code;
      // The intention is stored, even if the token may not list the others.
      const all = await client
        .with({ namespace: stored.DestinationNS })
        .value(routes.mesh.intentions, {})
        .catch((error: unknown) => {
          if (error instanceof ApiError && error.status === 403) return [];
          throw error;
        });
      for (const line of overrides(stored, all ?? [])) context.ui.warn(line);
      return code;
    },
  });

/** The `serai mesh allow` command. */
export const allow = setter('allow', 'Allows one mesh service to connect to another.');
/** The `serai mesh deny` command. */
export const deny = setter(
  'deny',
  `Denies connections from one mesh service to another, and closes the open ones. A denial that can't be enforced is
rejected. If its destination is a wildcard, it is stored, and the command exits with 2.`,
);

/** The `serai mesh remove` command. */
export const remove = defineCommand({
  usage: 'mesh remove [options] <source> <destination>',
  help: `Removes an intention. Open connections that are no longer allowed are closed.\n\n${naming}`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 2, '<source> <destination>');
    const [source = '', destination = ''] = args;
    const { client, namespace } = connect(context, flags);
    await attempting(
      'Error removing the intention',
      client.value(routes.mesh.deleteIntention, { query: { source, destination } }),
    );
    const names = [source, destination].map((name) => (name.includes('/') ? name : `${namespace}/${name}`));
    context.ui.output(`Removed: ${names.join(' => ')}`);
    return 0;
  },
});

/** The `serai mesh intentions` command. */
export const list = defineCommand({
  usage: 'mesh intentions [options]',
  help: "Lists the intentions from and to a namespace's services, including those that jobs declare. The first match decides.",
  flags: dataFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const value = (await connect(context, flags).client.value(routes.mesh.intentions, {})) ?? [];
    if (await printData(context, flags, { value, schema: schemaOf(routes.mesh.intentions) })) return 0;
    const rows = value.map((each) => [
      ...ends(each),
      each.Action,
      each.JobID ? `mesh_allow of job ${each.JobID}` : each.Description,
    ]);
    context.ui.output(
      rows.length === 0
        ? 'No intentions found'
        : formatList([['Source', 'Destination', 'Action', 'Description'], ...rows]),
    );
    return 0;
  },
});
