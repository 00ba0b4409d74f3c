// SPDX-License-Identifier: MPL-2.0

import { certificateBeingIssued, type IngressCertificateStatus, routes } from '@serai/api';
import { poll } from '#base';
import { maxPemBytes } from '#pki';
import { defineCommand, incompleteExitCode } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { changeCommand } from '../../verbs.ts';

/** Time in milliseconds for which a renewal is followed. After it, the command exits with 2. */
const renewalTimeoutMs = 300_000;

/** The `serai ingress certificate put` command. */
export const put = defineCommand({
  usage: 'ingress certificate put [options] <name> <chain.pem> <key.pem>',
  help: `
Stores your own certificate under a name of your choice, or replaces it. Until it expires, the ingress serves it for
every published host that it covers, and orders no other for them unless you run "serai ingress certificate renew".
The key is stored encrypted.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 3, 'a name, the certificate chain and its key');
    const [name = '', chain = '', key = ''] = args;
    const body = {
      CertificatePEM: await context.readInput(chain, maxPemBytes),
      KeyPEM: await context.readInput(key, maxPemBytes),
    };
    await connect(context, flags).client.value(routes.ingress.putCertificate, { params: { name }, body });
    context.ui.output(`Stored certificate "${name}"`);
    return 0;
  },
});

/** The `serai ingress certificate delete` command. */
export const remove = changeCommand({
  usage: 'ingress certificate delete [options] <name>',
  help: `
Deletes a certificate that you supplied. Its hosts use the local CA until the ACME CA has issued theirs. To avoid that,
run "serai ingress certificate renew" for each host first.`,
  argument: 'the name of the certificate',
  change: async ({ api, argument: name }) => {
    await api.client.value(routes.ingress.deleteCertificate, { params: { name } });
    return `Deleted certificate "${name}"`;
  },
});

/** The `serai ingress certificate renew` command. */
export const renew = defineCommand({
  usage: 'ingress certificate renew [options] <host>',
  help: `
Replaces a host's certificate and key now, and skips the wait after a failed order and the namespace's limit on orders.
The region's and the CA's rate limits still apply. Renewals are otherwise automatic. If you supplied the host's
certificate, the new one is served once you delete yours.

It waits up to five minutes for the certificate, and exits with 2 if the order fails or has to wait. The servers keep trying.`,
  flags: { detach: { kind: 'bool', help: 'Return at once. "serai ingress status" shows the outcome.' } },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the host name');
    const name = args[0]?.toLowerCase() ?? '';
    const { client } = connect(context, flags);
    const read = async (): Promise<IngressCertificateStatus | undefined> => {
      const { Certificates } = await client.value(routes.ingress.status, { options: { namespace: '*' } });
      return Certificates?.find(({ Name }) => Name === name);
    };
    const before = await read();
    await client.value(routes.ingress.renew, { params: { name } });
    context.ui.output(`Requested a new certificate for ${name}`);
    if (flags.bool('detach')) return 0;

    let now = before;
    const problem = (): string => now?.Problem ?? 'this token may not read its status';
    const isRenewed = (): boolean =>
      now?.Serial !== before?.Serial || (now?.Source === 'supplied' && now.Problem === '');
    await poll(context, { everyMs: 1_000, forMs: renewalTimeoutMs }, async () => {
      now = await read();
      return isRenewed() || !['', certificateBeingIssued].includes(problem());
    });
    if (isRenewed()) return 0;
    context.ui.error(`No new certificate is confirmed: ${problem() || certificateBeingIssued}`);
    return incompleteExitCode;
  },
});
