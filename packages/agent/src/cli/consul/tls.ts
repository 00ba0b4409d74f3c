// SPDX-License-Identifier: MPL-2.0
// `consul tls ca create` and `consul tls cert create`, with the same files, names and output as Consul.

import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { resolve } from 'node:path';
import { dayMs, systemRandom, UsageError } from '#base';
import { keyPem, newKey, type Subject, signCertificate } from '#pki';
import { type CommandContext, defineCommand } from '../command.ts';
import { checkDomain, readCa, writeNewFiles } from '../commands/tls/certificate-files.ts';
import type { FlagSpec, Flags } from '../flags.ts';

/** Days: 5 years. */
const caDays = 1825;
const leafDays = 365;
/**
 * Maximum validity in days of a certificate from the Consul-compatible `tls` commands. Higher `-days` values are
 * rejected.
 */
const maxDays = 36_500;
/** Milliseconds by which certificates are backdated to tolerate clock skew. */
const backdateMs = 60_000;

/** `-d` appears in many guides, although Consul never had that flag. */
const shortDays: FlagSpec = { kind: 'int', hidden: true, help: 'Alias for -days.' };

function daysOf(context: CommandContext, flags: Flags<'d' | 'days'>): number {
  const short = flags.has('d') && !flags.has('days');
  if (short) context.ui.warn('==> WARNING: -d is treated as -days. Consul itself rejects -d: use -days.');
  const days = flags.int(short ? 'd' : 'days');
  if (days < 1 || days > maxDays) throw new UsageError(`-days must be between 1 and ${maxDays}`);
  return days;
}

/** The `serai consul tls ca create` command. */
export const createCa = defineCommand({
  usage: 'consul tls ca create [options]',
  help: `
Creates a certificate authority for the catalog's agents. Distribute <domain>-agent-ca.pem to every machine, and keep
<domain>-agent-ca-key.pem private. Existing files are not overwritten.`,
  usesApi: false,
  flags: {
    days: { kind: 'int', default: caDays, help: 'Days the CA is valid.' },
    d: shortDays,
    domain: { kind: 'text', default: 'consul', hint: 'name', help: 'Domain of the catalog.' },
    'common-name': {
      kind: 'text',
      hint: 'name',
      help: 'Common name. Default: "Consul Agent CA" with a serial number.',
    },
    'name-constraint': { kind: 'bool', help: 'The CA may sign names below -domain and localhost only.' },
    'additional-name-constraint': {
      kind: 'list',
      hint: 'name',
      help: 'One more domain for -name-constraint.',
    },
  },
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const domain = flags.text('domain');
    const additional = flags.list('additional-name-constraint');
    for (const each of [domain, ...additional]) checkDomain('domain', each);
    if (additional.length > 0 && !flags.bool('name-constraint'))
      throw new UsageError('-additional-name-constraint needs -name-constraint');
    const days = daysOf(context, flags);
    const key = newKey();
    const nowMs = context.clock.nowMs();
    const certificate = await signCertificate(
      {
        subject: subjectOf(flags.text('common-name')),
        publicKey: key,
        notBeforeMs: nowMs - backdateMs,
        notAfterMs: nowMs + days * dayMs,
        ca: flags.bool('name-constraint')
          ? { permittedDns: [...new Set([domain, 'localhost', ...additional])] }
          : {},
      },
      { selfKey: key },
      { random: systemRandom },
    );
    await saveBoth(context, `${domain}-agent-ca`, { certificate, key: keyPem(key, 'sec1').reveal() });
    return 0;
  },
});

function subjectOf(name: string): Subject {
  const serial = BigInt(`0x${Buffer.from(systemRandom.bytes(16)).toString('hex')}`).toString();
  return {
    commonName: name || `Consul Agent CA ${serial}`,
    organization: 'HashiCorp Inc.',
    country: 'US',
    province: 'CA',
    locality: 'San Francisco',
    streetAddress: '101 Second Street',
    postalCode: '94105',
  };
}

async function saveBoth(
  context: CommandContext,
  stem: string,
  made: { readonly certificate: string; readonly key: string },
): Promise<void> {
  await writeNewFiles(context.cwd, [
    { name: `${stem}.pem`, text: made.certificate, secret: false },
    { name: `${stem}-key.pem`, text: made.key, secret: true },
  ]);
  context.ui.output(`==> Saved ${stem}.pem\n==> Saved ${stem}-key.pem`);
}

const serverWarning = `==> WARNING: Server Certificates grants authority to become a
    server and access all state in the cluster including root keys
    and all ACL tokens. Do not distribute them to production hosts
    that are not server nodes. Store them as securely as CA keys.`;

const roles = ['server', 'client', 'cli'] as const;

/** The `serai consul tls cert create` command. */
export const createCertificate = defineCommand({
  usage: 'consul tls cert create -server|-client|-cli [options]',
  help: `
Creates a key and a certificate for an agent or a user, signed by the CA from "tls ca create". The files are
<datacenter>-<role>-<domain>-<number>.pem and …-key.pem, with the next unused number.`,
  usesApi: false,
  flags: {
    server: { kind: 'bool', help: 'For a server. Keep it on servers.' },
    client: { kind: 'bool', help: 'For a client.' },
    cli: { kind: 'bool', help: 'For users of the command line.' },
    days: {
      kind: 'int',
      default: leafDays,
      help: 'Days the certificate is valid, at most as long as its CA.',
    },
    d: shortDays,
    dc: { kind: 'text', default: 'dc1', hint: 'name', help: 'Datacenter of the agent.' },
    domain: { kind: 'text', default: 'consul', hint: 'name', help: 'Domain of the catalog.' },
    node: {
      kind: 'text',
      hint: 'name',
      help: 'With -server: also name this node, for connections through gateways.',
    },
    ca: { kind: 'text', default: '#DOMAIN#-agent-ca.pem', hint: 'path', help: 'Certificate of the CA.' },
    key: { kind: 'text', default: '#DOMAIN#-agent-ca-key.pem', hint: 'path', help: 'Key of the CA.' },
    'additional-dnsname': { kind: 'list', hint: 'name', help: 'One more DNS name.' },
    'additional-ipaddress': { kind: 'list', hint: 'address', help: 'One more IP address.' },
  },
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    const given = roles.filter((role) => flags.bool(role));
    const [role] = given;
    if (role === undefined || given.length !== 1)
      throw new UsageError('Please provide either -server, -client, or -cli');
    const domain = flags.text('domain');
    const dc = flags.text('dc');
    const node = flags.text('node');
    for (const [what, name] of Object.entries({ domain, dc, ...(node === '' ? {} : { node }) }))
      checkDomain(what, name);
    if (node !== '' && role !== 'server') throw new UsageError('-node requires -server');
    const days = daysOf(context, flags);
    const caFile = flags.text('ca').replaceAll('#DOMAIN#', domain);
    const keyFile = flags.text('key').replaceAll('#DOMAIN#', domain);
    const ca = await readCa(context.cwd, caFile, keyFile);
    if (role === 'server') context.ui.output(serverWarning);
    context.ui.output(`==> Using ${caFile} and ${keyFile}`);
    const name = `${role}.${dc}.${domain}`;
    const addresses = flags.list('additional-ipaddress');
    const wrong = addresses.find((each) => isIP(each) === 0);
    if (wrong !== undefined) throw new UsageError(`-additional-ipaddress ${wrong}: not an IP address`);
    const nowMs = context.clock.nowMs();
    const { validFromDate, validToDate } = new X509Certificate(ca.issuer.certificatePem);
    if (nowMs + days * dayMs > validToDate.getTime())
      context.ui.warn(
        `==> The certificate expires with its CA on ${validToDate.toISOString().slice(0, 10)}, not in ${days} days. For longer, create a CA with a larger -days.`,
      );
    const key = newKey();
    const leaf = await signCertificate(
      {
        subject: { commonName: name },
        publicKey: key,
        notBeforeMs: Math.max(nowMs - backdateMs, validFromDate.getTime()),
        notAfterMs: Math.min(nowMs + days * dayMs, validToDate.getTime()),
        dnsNames: [
          ...flags.list('additional-dnsname'),
          ...(node === '' ? [] : [`${node}.server.${dc}.${domain}`]),
          name,
          'localhost',
        ],
        ipAddresses: [...addresses, ...(role === 'cli' ? [] : ['127.0.0.1'])],
      },
      ca.issuer,
      { random: systemRandom },
    );
    const stem = nextStem(context.cwd, `${dc}-${role}-${domain}`);
    const certificate = ca.isRoot ? leaf : leaf + ca.chainPem;
    await saveBoth(context, stem, { certificate, key: keyPem(key, 'sec1').reveal() });
    return 0;
  },
});

function nextStem(directory: string, stem: string): string {
  for (let number = 0; ; number++) {
    const next = `${stem}-${number}`;
    if (!existsSync(resolve(directory, `${next}.pem`)) && !existsSync(resolve(directory, `${next}-key.pem`)))
      return next;
  }
}
