// SPDX-License-Identifier: MPL-2.0
// State operations for issued leaf certificates and their subjects (`pkiHolders`).

import { type PkiCertificate, zeroTime } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import { certSubjectKey } from '../../tables/keys.ts';
import type { CertSubjectRow, PkiCertificateRow } from '../../tables/pki-rows.ts';
import type { Tx } from '../../tx.ts';
import { resetExposure } from '../exposure.ts';

/** A newly issued certificate, with the details to record about its subject. */
interface IssuedLeaf {
  readonly certificate: Omit<PkiCertificate, 'CreateIndex' | 'ModifyIndex' | 'Revoked' | 'RevokedReason'>;
  /** If undefined, the recorded name and pool are kept. */
  readonly node?:
    | { readonly name: string; readonly pool: string; readonly Issuers?: readonly string[] }
    | undefined;
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
}

/**
 * Finds the stored record of an identity that holds certificates of the built-in CA, by its role (such as server or
 * client) and name.
 */
export const findCertSubject = (
  state: StateReader,
  role: string,
  holder: string,
): CertSubjectRow | undefined => state.get('pkiHolders', certSubjectKey(role, holder));

/** Whether an identity, such as a machine that was removed, has been revoked. */
export const isHolderRevoked = (state: StateReader, role: string, holder: string): boolean =>
  (findCertSubject(state, role, holder)?.Revoked ?? zeroTime) !== zeroTime;

/**
 * Returns the stored record of an identity, such as an agent, that holds certificates of the built-in CA, if there is
 * one.
 * @throws AppError `denied` if the identity was revoked
 */
export function checkCertSubject(
  state: StateReader,
  role: string,
  holder: string,
): CertSubjectRow | undefined {
  const known = findCertSubject(state, role, holder);
  if (known && known.Revoked !== zeroTime) throw revokedError(role, holder);
  return known;
}

/** Creates the error for a request by an identity, such as an agent, that the built-in CA has revoked. */
export function revokedError(role: string, holder: string): AppError {
  if (role === 'cli')
    return new AppError('denied', `cli ${holder} was revoked; use another label`, {
      reason: 'label-revoked',
    });
  const again = 'to rejoin as a new machine, run "serai reset" on it and join with a new token';
  return new AppError('denied', `${role} ${holder} was revoked; ${again}`);
}

/**
 * Records an issued certificate and updates its subject.
 * @throws AppError `denied` if the subject was revoked in the meantime
 */
export function recordCertificate(tx: Tx, issued: IssuedLeaf): void {
  const { certificate } = issued;
  const { Role, Holder } = certificate;
  const known = checkCertSubject(tx, Role, Holder);
  const indexes = { CreateIndex: tx.index, ModifyIndex: tx.index };
  tx.put('pkiCertificates', { ...certificate, Revoked: zeroTime, RevokedReason: '', ...indexes });
  if (!known && Role === 'client' && !tx.node(Holder)) resetExposure(tx, certSubjectKey(Role, Holder));
  const Issuers = issued.node?.Issuers ?? known?.Issuers;
  tx.put('pkiHolders', {
    ...(Issuers && { Issuers }),
    ...(known?.IsResetting && { IsResetting: true }),
    ID: certSubjectKey(Role, Holder),
    Role,
    Holder,
    Region: certificate.Region,
    KeyID: certificate.KeyID,
    Serial: certificate.Serial,
    RootID: certificate.RootID,
    NotAfter: certificate.NotAfter,
    NodeName: issued.node?.name ?? known?.NodeName ?? '',
    NodePool: issued.node?.pool ?? known?.NodePool ?? '',
    DNSNames: issued.dnsNames,
    IPAddresses: issued.ipAddresses,
    Joined: known?.Joined ?? certificate.Issued,
    Revoked: zeroTime,
    RevokedReason: '',
    CreateIndex: known?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
}

/** Returns the stored records of the certificates that the built-in CA issued to one identity, such as an agent. */
export const certificatesOf = (
  state: StateReader,
  role: string,
  holder: string,
): readonly PkiCertificateRow[] => state.byIndex('pkiCertificates', 'holder', certSubjectKey(role, holder));

/**
 * Iterates over the identities, such as agents, that hold certificates of the built-in CA, are not revoked, and whose
 * newest certificate has not expired.
 */
export function* liveCertSubjects(state: StateReader, nowMs: number): Generator<CertSubjectRow> {
  for (const holder of state.list('pkiHolders')) {
    if (holder.Revoked === zeroTime && Date.parse(holder.NotAfter) > nowMs) yield holder;
  }
}
