// SPDX-License-Identifier: MPL-2.0
// Validates a CA certificate chain that an operator imports.

import type { X509Certificate } from 'node:crypto';
import { AppError } from '#base';
import { formatDistinguishedName, permittedDnsNames, readCertificates, roleName } from '#pki';

/** A validated CA certificate chain supplied by an operator. */
export interface ImportedCa {
  /** The signing certificate and the intermediates between it and the root. */
  readonly signing: readonly X509Certificate[];
  /** The last certificate of the chain, which is the signing one if there is no other. */
  readonly root: X509Certificate;
  /** Whether the signing certificate is itself a root. */
  readonly isRoot: boolean;
}

const what = 'the CA certificate';

/** Parses and validates an operator-supplied CA chain. @throws AppError `invalid` with the reason */
export function parseImportedCa(
  pem: string,
  options: { readonly region: string; readonly nowMs: number },
): ImportedCa {
  const certificates = readCertificates(pem, what);
  const [first] = certificates;
  if (!first) throw bad('contains no certificate');
  for (const each of certificates) checkOne(each, options);
  for (const [i, each] of certificates.entries()) {
    const issuer = certificates[i + 1];
    if (issuer && !(each.checkIssued(issuer) && each.verify(issuer.publicKey))) {
      throw bad(
        `is not a valid chain: "${formatDistinguishedName(each.subject)}" was not signed by "${formatDistinguishedName(issuer.subject)}", which follows it`,
      );
    }
  }
  const isRoot = selfSigned(first);
  if (isRoot && certificates.length > 1) throw bad('starts with a root but contains further certificates');
  const root = certificates.at(-1) ?? first;
  const signing = certificates.length > 1 && selfSigned(root) ? certificates.slice(0, -1) : certificates;
  return { signing, root, isRoot };
}

/** Concatenates certificates in PEM form. */
export const pemOf = (certificates: readonly X509Certificate[]): string =>
  certificates.map((each) => each.toString()).join('');

const selfSigned = (each: X509Certificate): boolean => each.checkIssued(each) && each.verify(each.publicKey);

function checkOne(each: X509Certificate, options: { readonly region: string; readonly nowMs: number }): void {
  const name = `"${formatDistinguishedName(each.subject)}"`;
  if (!each.ca) throw bad(`${name} is not a CA`);
  if (each.validToDate.getTime() <= options.nowMs) {
    throw bad(`${name} expired at ${each.validToDate.toISOString()}`);
  }
  if (each.validFromDate.getTime() > options.nowMs) {
    throw bad(`${name} is not valid before ${each.validFromDate.toISOString()}`);
  }
  const permitted = permittedDnsNames(each);
  if (permitted.length === 0) return;
  for (const wanted of [roleName({ role: 'server', region: options.region }), 'localhost']) {
    const covered = permitted.some(
      (domain) => wanted === domain || wanted.endsWith(`.${domain.replace(/^\./, '')}`),
    );
    if (!covered) {
      throw bad(`${name} may sign only for ${permitted.join(', ')}, and "${wanted}" is needed`);
    }
  }
}

const bad = (reason: string): AppError => new AppError('invalid', `${what} ${reason}`);
