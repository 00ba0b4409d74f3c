// SPDX-License-Identifier: MPL-2.0
// Certificate revocation, and garbage collection of expired PKI rows.

import { zeroTime } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import { certSubjectKey } from '../../tables/keys.ts';
import type { CertSubjectRow, PkiCertificateRow } from '../../tables/pki-rows.ts';
import type { Tx } from '../../tx.ts';
import { deleteMachineToken } from '../acl/machine-token.ts';
import { certificatesOf, findCertSubject } from './certificate.ts';

/**
 * Time in milliseconds (90 days) after its certificate expires during which a machine can still rejoin with its key.
 */
export const rejoinWindowMs = 90 * 86_400_000;
/** Maximum number of expired PKI rows that one garbage collection deletes. The rest waits for the next. */
export const maxExpiredRows = 500;

/** When and why a certificate is revoked. */
interface Revocation {
  /** RFC 3339 */
  readonly at: string;
  readonly reason: string;
}

/**
 * Revokes one certificate of the built-in CA by serial number, so that its machine can't use the key to get a new one
 * either. Returns the revoked serials.
 * @throws AppError `not-found`
 */
export function revokeSerial(tx: Tx, serial: string, why: Revocation): string[] {
  const certificate = tx.get('pkiCertificates', serial);
  if (!certificate) {
    throw new AppError(
      'not-found',
      `no certificate with the serial ${serial} is valid: see "serai cert list"`,
    );
  }
  markCertificate(tx, certificate, why);
  const holder = findCertSubject(tx, certificate.Role, certificate.Holder);
  if (holder && holder.KeyID === certificate.KeyID) {
    tx.put('pkiHolders', { ...holder, KeyID: '', ModifyIndex: tx.index });
    deleteMachineToken(tx, holder.Role, holder.Holder);
  }
  return [serial];
}

/**
 * Revokes all certificates that the built-in CA issued to one identity, such as an agent, and denies it new ones.
 * Returns the revoked serial numbers.
 */
export function revokeCertSubject(tx: Tx, role: string, holder: string, why: Revocation): string[] {
  const open = certificatesOf(tx, role, holder).filter(({ Revoked }) => Revoked === zeroTime);
  for (const certificate of open) markCertificate(tx, certificate, why);
  deleteMachineToken(tx, role, holder);
  const known = findCertSubject(tx, role, holder);
  if (known?.Revoked === zeroTime) {
    tx.put('pkiHolders', {
      ...known,
      Revoked: why.at,
      RevokedReason: why.reason,
      ModifyIndex: tx.index,
    });
  }
  return open.map(({ Serial }) => Serial);
}

/** How long the revocation of a machine whose certificates are unknown is kept, in milliseconds. */
const unknownHolderMs = 2 * 365 * 86_400_000;

/**
 * Records a machine as revoked although the state has no certificate of it. One that joined after a restored snapshot
 * was taken still holds a valid one.
 */
export function revokeUnknownHolder(
  tx: Tx,
  of: Pick<CertSubjectRow, 'Role' | 'Holder' | 'Region'>,
  why: Revocation,
): void {
  tx.put('pkiHolders', {
    ...of,
    KeyID: '',
    Serial: '',
    RootID: '',
    NodeName: '',
    NodePool: '',
    DNSNames: [],
    IPAddresses: [],
    ID: certSubjectKey(of.Role, of.Holder),
    NotAfter: new Date(Date.parse(why.at) + unknownHolderMs).toISOString(),
    Joined: zeroTime,
    Revoked: why.at,
    RevokedReason: why.reason,
    CreateIndex: tx.index,
    ModifyIndex: tx.index,
  });
}

function markCertificate(tx: Tx, certificate: PkiCertificateRow, why: Revocation): void {
  if (certificate.Revoked !== zeroTime) return;
  tx.put('pkiCertificates', {
    ...certificate,
    Revoked: why.at,
    RevokedReason: why.reason,
    ModifyIndex: tx.index,
  });
}

/** The revoked certificate serials and subjects. */
interface RevocationList {
  readonly serials: readonly string[];
  /** `<role>/<holder>` */
  readonly holders: readonly string[];
}

/**
 * Returns the built-in CA's current list of revoked certificates. Expired ones are omitted, since they are invalid
 * anyway.
 */
export function currentRevocations(state: StateReader, nowMs: number): RevocationList {
  const live = ({ NotAfter }: { readonly NotAfter: string }): boolean => Date.parse(NotAfter) > nowMs;
  return {
    serials: state
      .byIndex('pkiCertificates', 'revoked', 'yes')
      .filter(live)
      .map(({ Serial }) => Serial),
    holders: state
      .byIndex('pkiHolders', 'revoked', 'yes')
      .filter(live)
      .map(({ ID }) => ID),
  };
}

/**
 * Garbage-collects the built-in CA's records: expired certificates and join tokens, and certificate holders that have
 * been absent too long, unless `keepsHolders`. Returns the number of deleted rows.
 */
export function expirePki(tx: Tx, nowMs: number, { keepsHolders = false } = {}): number {
  const expired = { certificates: [] as string[], tokens: [] as string[], holders: [] as string[] };
  let left = maxExpiredRows;
  const take = (into: string[], key: string): void => {
    if (left <= 0) return;
    left -= 1;
    into.push(key);
  };
  for (const { Serial, NotAfter } of tx.list('pkiCertificates')) {
    if (Date.parse(NotAfter) <= nowMs) take(expired.certificates, Serial);
  }
  for (const { ID, Expires, UsesLeft } of tx.list('joinTokens')) {
    if (Date.parse(Expires) <= nowMs || UsesLeft <= 0) take(expired.tokens, ID);
  }
  for (const { Role, Holder, NotAfter, Theft } of tx.list('pkiHolders')) {
    if (keepsHolders || Theft?.Steps.length) continue;
    if (Date.parse(NotAfter) + rejoinWindowMs <= nowMs) take(expired.holders, certSubjectKey(Role, Holder));
  }
  for (const key of expired.certificates) tx.delete('pkiCertificates', key);
  for (const key of expired.tokens) tx.delete('joinTokens', key);
  for (const key of expired.holders) {
    tx.delete('pkiHolders', key);
    tx.delete('exposures', key);
  }
  return maxExpiredRows - left;
}
