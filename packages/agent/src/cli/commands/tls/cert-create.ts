// SPDX-License-Identifier: MPL-2.0

import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { AppError, dayMs, systemRandom, UsageError } from '#base';
import { keyPem, newKey, type Role, signCertificate, tlsMaterial } from '#pki';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { type CaFiles, checkDomain, defaultCaKeyFile, readCa, writeNewFiles } from './certificate-files.ts';

const defaultDays = 365;
/** How far the certificate is backdated to tolerate clock skew, in milliseconds. */
const backdateMs = 60_000;

/** The `serai tls cert create` command. */
export const command = defineCommand({
  usage: 'tls cert create -server|-client|-cli [options]',
  help: `
Creates a key and a certificate for an agent or a user, signed by the CA from "tls ca create". It writes
<region>-<role>-<domain>.pem and <region>-<role>-<domain>-key.pem (mode 0600) to the current directory.

A server certificate has the name server.<region>.nomad, and a client certificate client.<region>.nomad. Agents verify
these names, not host names. localhost and 127.0.0.1 are included for local access. Use -additional-dnsname and
-additional-ipaddress for the names under which other machines reach the HTTP API.`,
  usesApi: false,
  flags: {
    server: {
      kind: 'bool',
      help: 'Create a server certificate. It grants server privileges in its region, so keep it on servers.',
    },
    client: { kind: 'bool', help: 'Create a client certificate.' },
    cli: { kind: 'bool', help: 'Create a certificate for users of the CLI and the HTTP API.' },
    region: {
      kind: 'text',
      default: 'global',
      alias: 'cluster-region',
      hint: 'region',
      help: 'Region of the agent.',
    },
    'exact-region': {
      kind: 'bool',
      default: true,
      help: 'With false, add the name <role>.global.nomad as Nomad does, which makes the certificate valid in the region global too.',
    },
    domain: {
      kind: 'text',
      default: 'nomad',
      hint: 'name',
      help: "Domain used in the certificate's names and in the file names.",
    },
    ca: {
      kind: 'text',
      default: '#DOMAIN#-agent-ca.pem',
      hint: 'path',
      help: 'Certificate of the CA. #DOMAIN# is replaced by -domain.',
    },
    key: {
      kind: 'text',
      hint: 'path',
      help: "Key of the CA. Default: the certificate's path with -key.pem or .key instead of .pem.",
    },
    days: {
      kind: 'int',
      default: defaultDays,
      help: "Lifetime of the certificate in days, capped at the CA's expiry.",
    },
    'additional-dnsname': { kind: 'list', hint: 'name', help: 'Additional DNS name.' },
    'additional-ipaddress': { kind: 'list', hint: 'address', help: 'Additional IP address.' },
  },
  run: async (context, flags, args): Promise<number> => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const role = roleOf(flags);
    const domain = flags.text('domain');
    const region = flags.text('region');
    checkDomain('domain', domain);
    checkDomain('region', region);
    const caFile = flags.text('ca').replaceAll('#DOMAIN#', domain);
    const keyFile = flags.text('key').replaceAll('#DOMAIN#', domain) || defaultCaKeyFile(context.cwd, caFile);
    const ca = await readCa(context.cwd, caFile, keyFile);
    const issued = await makeCertificate({ role, region, domain, ca }, flags, context);
    const stem = `${region}-${role}-${domain}`;
    await writeNewFiles(context.cwd, [
      { name: `${stem}.pem`, text: issued.certificatePem, secret: false },
      { name: `${stem}-key.pem`, text: issued.keyPem, secret: true },
    ]);
    if (role === 'server') context.ui.warn(serverWarning);
    const title = { server: 'Server', client: 'Client', cli: 'Cli' }[role];
    context.ui.output(`==> Using CA file ${caFile} and CA key ${keyFile}`);
    context.ui.output(`==> ${title} Certificate saved to ${stem}.pem`);
    context.ui.output(`==> ${title} Certificate key saved to ${stem}-key.pem`);
    return 0;
  },
});

const serverWarning = `==> WARNING: whoever has this certificate and its key can act as a server and read the state
    of the cluster, its keys and tokens. Keep them on servers only, as safe as the key of the CA.`;

function roleOf(flags: FlagsOf<typeof command>): Role {
  const roles = (['server', 'client', 'cli'] as const).filter((role) => flags.bool(role));
  const [role] = roles;
  if (role !== undefined && roles.length === 1) return role;
  throw new UsageError('Please provide either -server, -client, or -cli');
}

interface CertificateOrder {
  readonly role: Role;
  readonly region: string;
  readonly domain: string;
  readonly ca: CaFiles;
}

/**
 * Returns the DNS names of an agent or CLI certificate. They always include `<role>.<region>.nomad`, which agents
 * verify regardless of the domain. As in Nomad, they also include `<role>.global.nomad` unless `exactRegion` is
 * set.
 */
export function certificateDnsNames(
  { role, region, domain }: Omit<CertificateOrder, 'ca'>,
  exactRegion = false,
): string[] {
  const own = `${role}.${region}.nomad`;
  const named = `${role}.${region}.${domain}`;
  const global = exactRegion ? own : `${role}.global.nomad`;
  // In the region global, Nomad lists the `.nomad` name first.
  const names = region === 'global' ? [own, named] : [named, own, global];
  return [...new Set([...names, 'localhost'])];
}

async function makeCertificate(
  order: CertificateOrder,
  flags: FlagsOf<typeof command>,
  context: CommandContext,
): Promise<{ certificatePem: string; keyPem: string }> {
  const { role, region, domain, ca } = order;
  const days = flags.int('days');
  if (days < 1 || days > 36_500) throw new UsageError('-days must be between 1 and 36500');
  const addresses = flags.list('additional-ipaddress');
  const wrong = addresses.find((each) => isIP(each) === 0);
  if (wrong !== undefined) throw new UsageError(`-additional-ipaddress ${wrong}: not an IP address`);
  for (const name of flags.list('additional-dnsname'))
    checkDomain('-additional-dnsname', name.replace(/^\*\./, ''));
  const nowMs = context.clock.nowMs();
  const { validFromDate, validToDate } = new X509Certificate(ca.issuer.certificatePem);
  const key = newKey();
  const leaf = await signCertificate(
    {
      subject: { commonName: `${role}.${region}.${domain}` },
      publicKey: key,
      notBeforeMs: Math.max(nowMs - backdateMs, validFromDate.getTime()),
      notAfterMs: Math.min(nowMs + days * dayMs, validToDate.getTime()),
      dnsNames: [
        ...certificateDnsNames({ role, region, domain }, flags.bool('exact-region')),
        ...flags.list('additional-dnsname'),
      ],
      ipAddresses: [...(role === 'cli' ? [] : ['127.0.0.1']), ...addresses],
    },
    ca.issuer,
    { random: systemRandom },
  );
  const certificatePem = ca.isRoot ? leaf : leaf + ca.chainPem;
  const issued = { certificatePem, keyPem: keyPem(key, 'sec1').reveal() };
  verify(issued, order, nowMs);
  return issued;
}

/** Throws if the new certificate does not verify against its CA, so that it is never written. */
function verify(
  issued: { certificatePem: string; keyPem: string },
  order: CertificateOrder,
  nowMs: number,
): void {
  const { ca, role, region } = order;
  const texts = {
    ca: { file: 'the CA', text: ca.issuer.certificatePem },
    certificate: { file: 'the new certificate', text: issued.certificatePem },
    key: { file: 'the new key', text: issued.keyPem },
  };
  try {
    tlsMaterial(texts, { nowMs, expect: { roles: [role], region } });
  } catch (error) {
    throw new AppError('invalid', `the certificate would not be valid: ${AppError.from(error).message}`);
  }
}
