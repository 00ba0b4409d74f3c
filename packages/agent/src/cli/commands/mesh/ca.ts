// SPDX-License-Identifier: MPL-2.0
// `serai mesh ca …`

import { formatDuration, type MeshTrust, parseDuration, routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatTime } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';
import { changeCommand } from '../../verbs.ts';

function describe({ TrustDomain, LeafTTL, Roots }: MeshTrust): string {
  if (TrustDomain === '')
    return 'The mesh CA does not exist yet. It is created when the first mesh service starts.';
  const rows = (Roots ?? []).map(({ ID, RetiresAt }) => [
    ID,
    RetiresAt ? `trusted until ${formatTime(new Date(RetiresAt))} at the latest` : 'active',
  ]);
  return `Trust domain: ${TrustDomain}\nCertificate lifetime: ${formatDuration(LeafTTL)}\n\n${formatList([['Root', 'Status'], ...rows])}`;
}

/** The `serai mesh ca status` command. */
export const status = defineCommand({
  usage: 'mesh ca status [options]',
  help: 'Shows the trust domain and the roots of the CA that signs the certificates of mesh services.',
  flags: { ...dataFlags, pem: { kind: 'bool', help: 'Print the root certificates instead.' } },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const value = await connect(context, flags).client.value(routes.mesh.ca, {});
    if (await printData(context, flags, { value, schema: schemaOf(routes.mesh.ca) })) return 0;
    const pem = (value.Roots ?? [])
      .map(({ CertificatePEM }) => CertificatePEM)
      .join('')
      .trimEnd();
    if (flags.bool('pem') && pem === '') throw new UsageError(describe(value));
    context.ui.output(flags.bool('pem') ? pem : describe(value));
    return 0;
  },
});

/** The `serai mesh ca rotate` command. */
export const rotate = changeCommand({
  usage: 'mesh ca rotate [options]',
  help: `
Replaces the root of the mesh CA without dropping a connection. Nodes renew their certificates within seconds, and the old
root is retired once all have. If a service that does its own TLS may hold a certificate of the old root, that root stays
trusted until its last certificate has expired. Requires a management token.`,
  flags: {
    force: {
      kind: 'bool',
      help: 'Stop trusting all earlier roots now, and close every mesh connection. Use it after a key was stolen.',
    },
  },
  attempt: 'Error rotating the mesh CA',
  change: async ({ api, flags }) => {
    const body = { Rotate: true, Force: flags.bool('force'), LeafTTL: 0 };
    return describe(await api.client.value(routes.mesh.updateCa, { body }));
  },
});

/** The `serai mesh ca lifetime` command. */
export const lifetime = defineCommand({
  usage: 'mesh ca lifetime [options] <duration>',
  help: `
Sets the lifetime of mesh certificates, 72h by default. They are renewed after a third of it, so the mesh keeps working for
at least two thirds of it without servers. Requires a management token.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, '<duration>');
    const LeafTTL = parseDuration(args[0] ?? '');
    if (!LeafTTL) throw new UsageError(`${JSON.stringify(args[0])} is not a duration such as 72h`);
    const { client } = connect(context, flags);
    const body = { Rotate: false, Force: false, LeafTTL };
    context.ui.output(
      describe(await attempting('Error updating the mesh CA', client.value(routes.mesh.updateCa, { body }))),
    );
    return 0;
  },
});
