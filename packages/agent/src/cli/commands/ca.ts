// SPDX-License-Identifier: MPL-2.0
// The `ca` commands.

import {
  type ApiClient,
  ApiError,
  formatDuration,
  type Pki_Status,
  type PkiAuthority,
  type ReplyOf,
  routes,
} from '@serai/api';
import { AppError, UsageError } from '#base';
import type { ApiFlag } from '../api-flags.ts';
import { type CommandContext, defineCommand } from '../command.ts';
import { exactArgs, readDocument } from '../common-flags.ts';
import { connect } from '../connection/api.ts';
import { distrustsNewRoot, lockoutByFinishing } from '../connection/ca-lockout.ts';
import { apiSettings } from '../connection/settings.ts';
import { transportTls } from '../connection/tls-files.ts';
import { attempting } from '../failure.ts';
import type { Flags } from '../flags.ts';
import { confirmUnnamedLoss, guardFlags, previewLoss } from '../guard.ts';
import { dataFlags, printData, schemaOf } from '../output/data.ts';
import { formatUntil } from '../output/format.ts';
import { formatKeyValue, formatList } from '../output/ui.ts';

type Status = ReplyOf<typeof Pki_Status>;

/** The `serai ca status` command. */
export const status = defineCommand({
  usage: 'ca status [options]',
  help: `
Shows the cluster's CA: its roots and signing CA, their expiry, the number of certificate holders per root and, during
a rotation, those that have not renewed yet.`,
  flags: { ...dataFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const status = await connect(context, flags).client.value(routes.pki.status, {});
    if (await printData(context, flags, { value: status, schema: schemaOf(routes.pki.status) })) return 0;
    if (!status.Enabled) {
      context.ui.output(
        'This cluster has no built-in CA. To enable it, set tls { auto = true } on the servers.',
      );
      return 0;
    }
    context.ui.output(
      formatKeyValue([
        ['Cluster ID', status.ClusterID],
        ['Certificate TTL', formatDuration(status.LeafTTL)],
        ['State', rotationState(status)],
      ]),
    );
    context.ui.output(`\n${authorityList(status, context.clock.nowMs())}`);
    const waiting = status.Waiting ?? [];
    if (waiting.length > 0) context.ui.output(`\nNot on the active root yet\n${waiting.join('\n')}`);
    if (status.Absent?.length) context.ui.output(`\n${absentText(status.Absent)}`);
    if (isRotating(status)) context.ui.output(`\n${copiesText}`);
    return 0;
  },
});

const absentText = (names: readonly string[]): string =>
  `These have been away since their certificates expired. Unless they return before the rotation finishes, they must join again:\n${names.join('\n')}`;

const copiesText = `Serai can't see clients that have a copy of ca.pem or of a CLI context, such as pipelines and Terraform. Before you
finish, replace those copies, or they stop working. A renewed context (by default ~/.config/serai) has the new ca.pem.`;

const isRotating = ({ Authorities }: Status): boolean =>
  (Authorities ?? []).some(({ Kind, State }) => Kind === 'root' && State === 'trusted');

function rotationState(status: Status): string {
  const { Authorities, Waiting } = status;
  const pending = (Authorities ?? []).some(({ State }) => State === 'pending');
  const waits = pending ? ', a CA signing request is pending' : '';
  if (!isRotating(status)) return `steady${waits}`;
  const count = (Waiting ?? []).length;
  return count > 0
    ? `rotating: ${count} not renewed yet${waits}`
    : `rotating: all renewed, finish with "serai ca rotate -finish"${waits}`;
}

function authorityList({ Authorities, HoldersByRoot }: Status, nowMs: number): string {
  const rows = (Authorities ?? [])
    .toSorted((a, b) => order(a) - order(b) || b.CreateIndex - a.CreateIndex)
    .map((each) => [
      each.ID,
      each.Kind,
      each.State,
      each.State === 'pending' ? '-' : formatUntil(Date.parse(each.NotAfter), nowMs),
      each.Kind === 'root' ? String(HoldersByRoot?.[each.ID] ?? 0) : '-',
    ]);
  return formatList([['ID', 'Kind', 'State', 'Expires', 'Holders'], ...rows]);
}

const states = ['active', 'trusted', 'pending', 'retired'];
const order = ({ State, Kind }: PkiAuthority): number =>
  states.indexOf(State) * 2 + (Kind === 'root' ? 0 : 1);

/** The `serai ca rotate` command. */
export const rotate = defineCommand({
  usage: 'ca rotate [options]',
  help: `
Rotates the cluster's root CA. Without flags, the servers create a new root, cross-sign it with the old one and trust
both. All agents renew their certificates within minutes, without interruption. "serai ca status" shows which have not
renewed yet. When all have, -finish removes the old root.

-cert and -key install your own CA: a root, or an intermediate followed by its chain. If your CA's key cannot be
exported, -csr prints a signing request for an intermediate. Sign it with your CA, then pass the certificate and its
chain with -cert.`,
  flags: {
    finish: {
      kind: 'bool',
      help: 'Remove the old root. Fails while a certificate issued under it is still in use, or a federated region has another root.',
    },
    force: {
      kind: 'bool',
      help: 'With -finish: remove the old root anyway. Agents that still have an old certificate must join again.',
    },
    cert: { kind: 'text', hint: 'file', help: 'CA certificate (PEM), followed by its chain.' },
    key: { kind: 'text', hint: 'file', help: 'Private key of the CA (PEM).' },
    csr: { kind: 'bool', help: 'Print a certificate signing request for an intermediate CA.' },
    ...guardFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const modeCount = [flags.bool('finish'), flags.bool('csr'), flags.has('cert')].filter(Boolean).length;
    if (modeCount > 1) throw new UsageError('only one of -finish, -csr and -cert can be given');
    if (flags.has('key') && !flags.has('cert')) throw new UsageError('-key needs -cert');
    if (flags.bool('force') && !flags.bool('finish')) throw new UsageError('-force needs -finish');
    const document = (flag: 'cert' | 'key', what: string): Promise<string> | string =>
      flags.has(flag) ? readDocument(context, flags.text(flag), what) : '';
    const body = {
      Finish: flags.bool('finish'),
      Force: flags.bool('force'),
      Request: flags.bool('csr'),
      CertificatePEM: await document('cert', 'CA certificate'),
      KeyPEM: await document('key', 'CA key'),
    };
    if (body.Finish) await renewCliCertificate(context, flags);
    const { client } = connect(context, flags);
    if (!body.Request) await rejectOwnLockout(context, flags, body);
    if (body.Finish && !body.Force) {
      await checkFederatedRoots(context, client, flags.bool('yes'));
      const status = await previewLoss(context, client.value(routes.pki.status, {}), flags.bool('yes'));
      if (status?.Absent?.length)
        await confirmUnnamedLoss(context, [absentText(status.Absent)], flags.bool('yes'));
    }
    const reply = await attempting('Error rotating the CA', client.value(routes.pki.rotate, { body }));
    if (body.Request) context.ui.output(reply.RequestPEM.trimEnd());
    else if (body.Finish) {
      // This also takes the old root out of the context's ca.pem.
      await renewCliCertificate(context, flags);
      context.ui.output(`The old root CA was removed; ${reply.ActiveRootID} is the only one.`);
    } else {
      await renewCliCertificate(context, flags);
      context.ui.output(
        `The root CA is ${reply.ActiveRootID} now. Agents renew their certificates automatically: check "serai ca status", then finish with "serai ca rotate -finish".\n${copiesText}`,
      );
    }
    return 0;
  },
});

/** Throws if starting a root CA rotation, or with `Finish` finishing it, would lock out this CLI, even with -force. */
async function rejectOwnLockout(
  context: CommandContext,
  flags: Flags<ApiFlag>,
  { Finish, CertificatePEM }: { readonly Finish: boolean; readonly CertificatePEM: string },
): Promise<void> {
  const { address, tls, saved } = apiSettings(flags, context.env);
  // Starting is safe if the CLI uses its saved context's CA file, which gets the new root right afterward.
  if (!address.startsWith('https://') || (!Finish && tls.caCert === saved?.caCert)) return;
  const { client } = connect(context, flags);
  const status = await attempting('Error reading the CA', client.value(routes.pki.status, {}));
  const own = await transportTls(tls);
  const authorities = status.Authorities ?? [];
  const reason = Finish ? lockoutByFinishing(own, authorities) : undefined;
  if (reason)
    throw new AppError(
      'conflict',
      `finishing would lock out this CLI, because ${reason}. Use a renewed CLI context (by default ~/.config/serai), or its files`,
    );
  if (!Finish && status.CannotCrossSign && distrustsNewRoot(own, authorities, CertificatePEM))
    throw new AppError(
      'conflict',
      "the rotation would lock out this CLI, because the current root CA can't sign the new one. Add the new root to your CA file first, or use a CLI context without -ca-cert and NOMAD_CACERT",
    );
}

/** Throws if federated regions have different active roots: without the old root, they would not trust each other. */
async function checkFederatedRoots(
  context: CommandContext,
  client: ApiClient,
  isAccepted: boolean,
): Promise<void> {
  const regions = (await client.value(routes.status.regions, {})) ?? [];
  if (regions.length < 2) return;
  const roots = new Map<string, string>();
  for (const region of regions) {
    const status = await client
      .value(routes.pki.status, { options: { region } })
      .catch(async (error: unknown) => {
        if (!(error instanceof ApiError)) throw error;
        const loss = `Region ${region} loses contact unless it has the new root CA, which could not be checked: ${error.text}`;
        await confirmUnnamedLoss(context, [loss], isAccepted);
        return undefined;
      });
    // A region may have no built-in CA.
    const root = status?.Authorities?.find(({ Kind, State }) => Kind === 'root' && State === 'active');
    if (root) roots.set(region, root.ID);
  }
  if (new Set(roots.values()).size > 1)
    throw new AppError(
      'conflict',
      `the regions would lose contact, since their root CAs differ (${[...roots].map(([region, id]) => `${region}: ${id.slice(0, 8)}`).join(', ')}). Run "serai ca import" with the same new CA in each region first`,
    );
}

/** Renews the CLI's own certificate under the new root. Otherwise it would not be renewed for a day or more. */
async function renewCliCertificate(context: CommandContext, flags: Flags<ApiFlag>): Promise<void> {
  const { saved } = apiSettings(flags, context.env);
  if (saved) await (await import('../connection/renewal.ts')).renewContext(saved, context);
}

/** The `serai ca import` command. */
export const importCa = defineCommand({
  usage: 'ca import [options]',
  help: `
Imports a CA created by "tls ca create" (Nomad's or Serai's) as the root of the built-in CA, so that agents that
already trust it also trust newly issued certificates. It works like "ca rotate -cert -key", but defaults to
nomad-agent-ca.pem and nomad-agent-ca-key.pem in the current directory.

The key is sent to the servers over your API connection and stored encrypted. Delete the key file afterward.`,
  flags: {
    cert: { kind: 'text', default: 'nomad-agent-ca.pem', hint: 'file', help: 'CA certificate (PEM).' },
    key: {
      kind: 'text',
      default: 'nomad-agent-ca-key.pem',
      hint: 'file',
      help: 'Private key of the CA (PEM).',
    },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const CertificatePEM = await readDocument(context, flags.text('cert'), 'CA certificate');
    const KeyPEM = await readDocument(context, flags.text('key'), 'CA key');
    const { client } = connect(context, flags);
    await rejectOwnLockout(context, flags, { Finish: false, CertificatePEM });
    const reply = await attempting(
      'Error importing the CA',
      client.value(routes.pki.rotate, {
        body: { Finish: false, Force: false, Request: false, CertificatePEM, KeyPEM },
      }),
    );
    await renewCliCertificate(context, flags);
    context.ui.output(
      `The imported CA ${reply.ActiveRootID} is the root now. Agents renew their certificates automatically: check "serai ca status", then finish with "serai ca rotate -finish".\n${copiesText}`,
    );
    return 0;
  },
});
