// SPDX-License-Identifier: MPL-2.0

import { X509Certificate } from 'node:crypto';
import { AppError, dayMs, systemRandom, UsageError } from '#base';
import { keyPem, newKey, type Subject, signCertificate } from '#pki';
import { defineCommand, type FlagsOf } from '../../command.ts';
import { checkDomain, readCa, writeNewFiles } from './certificate-files.ts';

/** Default lifetime of a CA in days: five years, as in Nomad. */
const defaultDays = 1825;
/** How far the certificate is backdated to tolerate clock skew, in milliseconds. */
const backdateMs = 60_000;

/** The `serai tls ca create` command. */
export const command = defineCommand({
  usage: 'tls ca create [options]',
  help: `
Creates a certificate authority: a P-256 key and a certificate for signing server, client and CLI certificates. It
writes two files to the current directory: <domain>-agent-ca.pem, which every machine needs, and
<domain>-agent-ca-key.pem (mode 0600), which you must keep private. It never overwrites a file.

With -intermediate, the certificate is signed by the CA in -ca and -key, and the files are
<domain>-agent-intermediate-ca.pem and <domain>-agent-intermediate-ca-key.pem. Pass them to "tls cert create" with -ca
and -key. It appends the intermediate to each certificate, so agents need only the root in ca_file.`,
  usesApi: false,
  flags: {
    domain: {
      kind: 'text',
      default: 'nomad',
      hint: 'name',
      help: 'Prefix of the file names, and the domain of the name constraints.',
    },
    days: { kind: 'int', default: defaultDays, help: 'Lifetime of the CA in days.' },
    'name-constraint': {
      kind: 'bool',
      help: 'Restrict the CA to names under -domain, -additional-domain, nomad and localhost.',
    },
    'additional-domain': {
      kind: 'list',
      hint: 'name',
      help: 'Additional domain for -name-constraint.',
    },
    'common-name': {
      kind: 'text',
      hint: 'name',
      help: 'Common name. Default: "Nomad Agent CA" with a serial number.',
    },
    country: { kind: 'text', default: 'US', hint: 'code', help: 'Country in the subject.' },
    'postal-code': { kind: 'text', default: '94105', hint: 'text', help: 'Postal code in the subject.' },
    province: { kind: 'text', default: 'CA', hint: 'text', help: 'Province in the subject.' },
    locality: { kind: 'text', default: 'San Francisco', hint: 'text', help: 'City in the subject.' },
    'street-address': {
      kind: 'text',
      default: '101 Second Street',
      hint: 'text',
      help: 'Street in the subject.',
    },
    organization: {
      kind: 'text',
      default: 'HashiCorp Inc.',
      hint: 'text',
      help: 'Organization in the subject.',
    },
    'organizational-unit': { kind: 'text', default: 'Nomad', hint: 'text', help: 'Unit in the subject.' },
    intermediate: { kind: 'bool', help: 'Create an intermediate CA, signed by -ca and -key.' },
    ca: {
      kind: 'text',
      hint: 'path',
      help: 'With -intermediate: certificate of the parent CA. Default: <domain>-agent-ca.pem.',
    },
    key: {
      kind: 'text',
      hint: 'path',
      help: 'With -intermediate: key of the parent CA. Default: <domain>-agent-ca-key.pem.',
    },
  },
  run: async (context, flags, args): Promise<number> => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const plan = await planCa(flags, { directory: context.cwd, nowMs: context.clock.nowMs() });
    await writeNewFiles(context.cwd, [
      { name: plan.certificateName, text: plan.certificatePem, secret: false },
      { name: plan.keyName, text: plan.keyPem, secret: true },
    ]);
    context.ui.output(`==> CA certificate saved to: ${plan.certificateName}`);
    context.ui.output(`==> CA certificate key saved to: ${plan.keyName}`);
    return 0;
  },
});

interface CaPlan {
  readonly certificateName: string;
  readonly keyName: string;
  readonly certificatePem: string;
  readonly keyPem: string;
}

async function planCa(
  flags: FlagsOf<typeof command>,
  at: { directory: string; nowMs: number },
): Promise<CaPlan> {
  const domain = flags.text('domain');
  const additional = flags.list('additional-domain');
  for (const each of [domain, ...additional]) checkDomain('domain', each);
  if (additional.length > 0 && !flags.bool('name-constraint')) {
    throw new UsageError('-additional-domain needs -name-constraint');
  }
  const days = flags.int('days');
  if (days < 1 || days > 36_500) throw new UsageError('-days must be between 1 and 36500');
  checkSubject(flags);
  const intermediate = flags.bool('intermediate');
  if (!intermediate && (flags.has('ca') || flags.has('key')))
    throw new UsageError('-ca and -key need -intermediate');
  const above = intermediate
    ? await readCa(
        at.directory,
        flags.text('ca') || `${domain}-agent-ca.pem`,
        flags.text('key') || `${domain}-agent-ca-key.pem`,
      )
    : undefined;
  const key = newKey();
  const notAfterMs = at.nowMs + days * dayMs;
  const certificatePem = await signCertificate(
    {
      subject: subjectOf(flags, intermediate ? 'Nomad Agent Intermediate CA' : 'Nomad Agent CA'),
      publicKey: key,
      notBeforeMs: at.nowMs - backdateMs,
      notAfterMs: above ? Math.min(notAfterMs, endOf(above.issuer.certificatePem)) : notAfterMs,
      ca: {
        ...(intermediate ? { pathLength: 0 } : {}),
        ...(flags.bool('name-constraint')
          ? { permittedDns: [...new Set([domain, 'localhost', 'nomad', ...additional])] }
          : {}),
      },
    },
    above ? above.issuer : { selfKey: key },
    { random: systemRandom },
  );
  const stem = intermediate ? `${domain}-agent-intermediate-ca` : `${domain}-agent-ca`;
  return {
    certificateName: `${stem}.pem`,
    keyName: `${stem}-key.pem`,
    // Append the parent's chain, unless the parent is the root, which peers already have.
    certificatePem: above && !above.isRoot ? certificatePem + above.chainPem : certificatePem,
    keyPem: keyPem(key, 'sec1').reveal(),
  };
}

const endOf = (pem: string): number => new X509Certificate(pem).validToDate.getTime();

/** Throws if a custom subject is incomplete, as Nomad does. */
function checkSubject(flags: FlagsOf<typeof command>): void {
  const own = ['common-name', 'country', 'organization', 'organizational-unit'] as const;
  const others = ['postal-code', 'province', 'locality', 'street-address'] as const;
  if (![...own, ...others].some((name) => flags.has(name))) return;
  const missing = own.filter((name) => !flags.has(name) || flags.text(name) === '');
  if (missing.length === 0) return;
  throw new AppError(
    'invalid',
    `a custom subject requires -common-name, -country, -organization and -organizational-unit; missing: ${missing.map((name) => `-${name}`).join(', ')}`,
  );
}

function subjectOf(flags: FlagsOf<typeof command>, name: string): Subject {
  const serial = BigInt(`0x${Buffer.from(systemRandom.bytes(16)).toString('hex')}`).toString();
  return {
    commonName: flags.text('common-name') || `${name} ${serial}`,
    organization: flags.text('organization'),
    organizationalUnit: flags.text('organizational-unit'),
    country: flags.text('country'),
    province: flags.text('province'),
    locality: flags.text('locality'),
    streetAddress: flags.text('street-address'),
    postalCode: flags.text('postal-code'),
  };
}
