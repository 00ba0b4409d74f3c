// SPDX-License-Identifier: MPL-2.0
// ca_file, cert_file and key_file, checked together before anything uses them.

import type { X509Certificate } from 'node:crypto';
import { AppError, Secret } from '#base';
import {
  altNames,
  formatDistinguishedName,
  type PeerIdentity,
  peerIdentity,
} from '../names/peer-identity.ts';
import { parseAliasName, type Role, type RoleAlias, roleName } from '../names/role-name.ts';
import { readCertificates, readPrivateKey } from './certificates.ts';
import { tlsFileError } from './pem.ts';

/** A file's contents, with the file name to use in errors. */
interface NamedFileContents {
  readonly file: string;
  readonly text: string;
}

/** The contents of an agent's CA, certificate and key files. */
export interface TlsFileContents {
  readonly ca: NamedFileContents;
  readonly certificate: NamedFileContents;
  readonly key: NamedFileContents;
}

/**
 * The current time and the expected role (such as server or client) against which an agent's TLS certificate files are
 * validated.
 */
export interface MaterialChecks {
  readonly nowMs: number;
  /** The role names of which the certificate must have one; undefined for any. */
  readonly expect: { readonly roles: readonly Role[]; readonly region: string } | undefined;
}

/** An agent's trusted CAs, certificate and key, parsed and validated together. */
export interface TlsMaterial {
  /** all CAs that are trusted */
  readonly caPem: string;
  /** leaf and intermediates */
  readonly certificatePem: string;
  readonly keyPem: Secret;
  readonly identity: PeerIdentity;
  readonly leaf: X509Certificate;
  readonly cas: readonly X509Certificate[];
  /** The CA that the certificate chains to. */
  readonly root: X509Certificate;
  /** rsa, ec, ed25519, … */
  readonly keyType: string;
  /** Set if the cluster's certificates are not named `<role>.<region>.nomad`. */
  readonly alias: RoleAlias | undefined;
  /** Problems that do not prevent its use. */
  readonly warnings: readonly string[];
}

/** Node and OpenSSL can serve these; Ed448 and DSA are not for TLS here. */
const usableKeys = ['rsa', 'rsa-pss', 'ec', 'ed25519'];
const usableCurves = ['prime256v1', 'secp384r1', 'secp521r1'];
/** Shorter keys are refused by TLS libraries. */
const minRsaBits = 2048;
/**
 * Maximum number of intermediate certificates in a certificate file. More are rejected as a mistake, such as a bundle
 * of public CAs.
 */
const maxChain = 10;

/**
 * Parses a CA bundle, certificate and key, and validates them together.
 * @throws AppError `invalid` that names the file and the problem
 */
export function tlsMaterial(texts: TlsFileContents, checks: MaterialChecks): TlsMaterial {
  const cas = trustedCas(texts.ca, checks.nowMs);
  const { leaf, chain } = certificateChain(texts.certificate, checks.nowMs);
  const { key, pem } = readPrivateKey(texts.key.text, texts.key.file);
  const keyType = key.asymmetricKeyType ?? '';
  checkKey(texts.key.file, keyType, key.asymmetricKeyDetails ?? {});
  if (!leaf.checkPrivateKey(key)) {
    throw tlsFileError(
      texts.key.file,
      `does not belong to the certificate in ${texts.certificate.file}: their public keys differ`,
    );
  }
  const root = rootOf(texts, { leaf, chain, cas });
  const named = checkNames(texts, leaf, checks.expect);
  return {
    caPem: cas.map((ca) => ca.toString()).join(''),
    certificatePem: [leaf, ...chain].map((each) => each.toString()).join(''),
    keyPem: new Secret(pem),
    identity: peerIdentity(leaf, named.alias),
    leaf,
    cas,
    root,
    keyType,
    ...named,
  };
}

/** Parses the trusted CAs in a file, which may hold several during a rotation. Expired ones are rejected. */
export function trustedCas({ file, text }: NamedFileContents, nowMs: number): X509Certificate[] {
  const cas = readCertificates(text, file);
  for (const ca of cas) {
    if (!ca.ca) {
      throw tlsFileError(
        file,
        `the certificate "${formatDistinguishedName(ca.subject)}" is not a CA; use the certificate that signed the others`,
      );
    }
  }
  const usable = cas.filter((ca) => ca.validToDate.getTime() > nowMs);
  const [first] = cas;
  if (usable.length === 0 && first) checkTime(file, first, nowMs, 'CA');
  const early = usable.find((ca) => ca.validFromDate.getTime() > nowMs);
  if (early) checkTime(file, early, nowMs, 'CA');
  return usable;
}

function certificateChain(
  { file, text }: NamedFileContents,
  nowMs: number,
): { leaf: X509Certificate; chain: X509Certificate[] } {
  const [leaf, ...chain] = readCertificates(text, file);
  if (!leaf) throw tlsFileError(file, 'holds no certificate');
  if (chain.length > maxChain)
    throw tlsFileError(file, `holds more than ${maxChain} intermediate certificates`);
  if (leaf.ca) {
    throw tlsFileError(
      file,
      `the first certificate "${formatDistinguishedName(leaf.subject)}" is a CA; the agent's own certificate comes first, intermediates after it`,
    );
  }
  for (const each of [leaf, ...chain]) checkTime(file, each, nowMs, 'certificate');
  return { leaf, chain };
}

/** Checks the validity period. The message includes the local time, since a wrong clock has the same symptom. */
function checkTime(file: string, certificate: X509Certificate, nowMs: number, what: string): void {
  const { validFromDate, validToDate, subject } = certificate;
  const now = new Date(nowMs).toISOString();
  const name = `the ${what} "${formatDistinguishedName(subject) || certificate.serialNumber}"`;
  if (validToDate.getTime() <= nowMs) {
    throw tlsFileError(
      file,
      `${name} expired at ${validToDate.toISOString()} (this machine's clock says ${now})`,
    );
  }
  if (validFromDate.getTime() > nowMs) {
    throw tlsFileError(
      file,
      `${name} is not valid before ${validFromDate.toISOString()} (this machine's clock says ${now})`,
    );
  }
}

function checkKey(
  file: string,
  type: string,
  details: { modulusLength?: number | undefined; namedCurve?: string | undefined },
): void {
  if (!usableKeys.includes(type)) {
    throw tlsFileError(
      file,
      `Unsupported signature algorithm ${type}; RSA, ECDSA and Ed25519 are supported.`,
    );
  }
  if (type.startsWith('rsa') && (details.modulusLength ?? 0) < minRsaBits) {
    throw tlsFileError(
      file,
      `the RSA key has ${details.modulusLength} bits; at least ${minRsaBits} are needed`,
    );
  }
  if (type === 'ec' && !usableCurves.includes(details.namedCurve ?? '')) {
    throw tlsFileError(file, `the curve ${details.namedCurve} is not supported; use P-256 or P-384`);
  }
}

/** Follows issuers from the leaf through the intermediates to a trusted CA. */
function rootOf(
  texts: TlsFileContents,
  parts: { leaf: X509Certificate; chain: readonly X509Certificate[]; cas: readonly X509Certificate[] },
): X509Certificate {
  let current = parts.leaf;
  for (let step = 0; step <= maxChain; step++) {
    const at = current;
    const signed = (by: X509Certificate): boolean => at.checkIssued(by) && at.verify(by.publicKey);
    const root = parts.cas.find(signed);
    if (root) return root;
    const next = parts.chain.find((each) => each !== at && signed(each));
    if (!next) break;
    current = next;
  }
  const known = parts.cas.map((ca) => `"${formatDistinguishedName(ca.subject)}"`).join(', ');
  throw tlsFileError(
    texts.certificate.file,
    `the certificate "${formatDistinguishedName(parts.leaf.subject) || peerIdentity(parts.leaf).names[0] || parts.leaf.serialNumber}" was not signed by a CA in ${texts.ca.file} (which holds ${known}); its issuer is "${formatDistinguishedName(current.issuer)}". Append intermediate certificates to ${texts.certificate.file}`,
  );
}

type Named = Pick<TlsMaterial, 'alias' | 'warnings'>;

/** Checks that the certificate has the agent's role name, without which peers reject it. */
function checkNames(texts: TlsFileContents, leaf: X509Certificate, expect: MaterialChecks['expect']): Named {
  const { file } = texts.certificate;
  if (!expect) return { alias: undefined, warnings: [] };
  const { names } = peerIdentity(leaf);
  const wanted = expect.roles.map((role) => roleName({ role, region: expect.region }));
  const list = wanted.map((name) => `"${name}"`).join(' or ');
  const [role] = expect.roles;
  const fix = `create one with: serai tls cert create -${role ?? 'server'} -region ${expect.region} -ca ${texts.ca.file}`;
  const bare = (): readonly string[] => bareName(file, { leaf, fix, list }, expect);
  if (names.some((name) => wanted.includes(name))) return { alias: undefined, warnings: bare() };
  const alias = aliasOf(names, expect);
  // What "consul tls cert create" issues, for an agent whose region is that datacenter.
  if (alias?.domain === `${expect.region}.consul`) return { alias, warnings: bare() };
  if (alias) return { alias, warnings: [aliasWarning(file, alias, list), ...bare()] };
  const has = names.map((name) => `"${name}"`).join(', ') || 'no names';
  throw tlsFileError(file, `this agent needs a certificate for ${list}, but this one has ${has}; ${fix}`);
}

function aliasOf(
  names: readonly string[],
  { roles, region }: NonNullable<MaterialChecks['expect']>,
): RoleAlias | undefined {
  const found = names.map(parseAliasName).find((name) => name !== undefined && roles.includes(name.role));
  return found && { domain: found.domain, region };
}

function aliasWarning(file: string, { domain }: RoleAlias, list: string): string {
  return `${file}: the certificate is not for ${list} but for the domain ${domain}; this agent therefore accepts exactly server.${domain} and client.${domain} for its region. Put the role and region in the certificates instead, since other regions and tools expect them`;
}

/**
 * Handles a certificate with only a common name, which TLS clients ignore when they verify a server. That is enough for a
 * client agent, which is called over the connections that it opens itself.
 */
function bareName(
  file: string,
  of: { readonly leaf: X509Certificate; readonly list: string; readonly fix: string },
  { roles }: NonNullable<MaterialChecks['expect']>,
): readonly string[] {
  if (altNames(of.leaf, 'DNS').length > 0) return [];
  const text = 'the certificate has no subject alternative names, only a common name';
  if (!roles.includes('client'))
    throw tlsFileError(file, `${text}; ${of.list} must be among them: ${of.fix}`);
  return [`${file}: ${text}: programs that verify this agent's HTTPS port by name will refuse it; ${of.fix}`];
}

/** Reads the CA, certificate and key files. @throws AppError `invalid` if one is missing or unreadable */
export async function readTlsFileContents(
  files: { readonly ca: string; readonly certificate: string; readonly key: string },
  read: (path: string) => Promise<string>,
): Promise<TlsFileContents> {
  const one = async (what: string, file: string): Promise<NamedFileContents> => {
    if (file === '') throw new AppError('invalid', `tls.${what} is missing`);
    try {
      return { file, text: await read(file) };
    } catch (error) {
      const reason = (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'does not exist' : String(error);
      throw tlsFileError(file, `tls.${what} cannot be read: ${reason}`);
    }
  };
  // One after the other, so that the same file is reported each time when several are missing.
  const ca = await one('ca_file', files.ca);
  const certificate = await one('cert_file', files.certificate);
  const key = await one('key_file', files.key);
  return { ca, certificate, key };
}
