// SPDX-License-Identifier: MPL-2.0
// Encrypts and decrypts the CA's private keys.

import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { zeroTime } from '@serai/api';
import { AppError } from '#base';
import { type Issuer, keyIdOf, readCertificates, spkiId } from '#pki';
import type { Sealer } from '#secrets';
import type { CaRow, NewCaRow } from '#state';
import { caKeyPurpose } from '../keyring/sealed-fields.ts';

/** Length of a CA's ID in hex digits. */
const idDigits = 32;

/** Returns a CA's ID: the first digits of its public key's SHA-256. */
function caId(certificatePem: string): string {
  const [certificate] = readCertificates(certificatePem, 'the CA certificate');
  if (!certificate) throw new AppError('invalid', 'there is no certificate');
  return keyIdOf(certificate).slice(0, idDigits);
}

/** The metadata needed to build a stored CA row. */
interface CaRowMetadata {
  readonly kind: 'root' | 'signing';
  /** The ID of its root. Undefined for a root. */
  readonly rootId?: string;
  readonly nowIso: string;
  readonly crossSignedPem?: string;
}

/** Encrypts CA private keys into state rows, and decrypts and caches them for signing. */
export class CaKeyStore {
  readonly #sealer: Sealer;
  readonly #opened = new Map<string, { readonly sealed: string; readonly key: KeyObject }>();

  constructor(sealer: Sealer) {
    this.#sealer = sealer;
  }

  seal(id: string, key: KeyObject): string {
    const der = key.export({ type: 'pkcs8', format: 'der' });
    return this.#sealer.seal(der.toString('base64'), caKeyPurpose(id));
  }

  /** Builds the row of an active CA. `key` is undefined if the cluster doesn't have it. */
  row(
    caEntry: { readonly certificatePem: string; readonly key: KeyObject | undefined },
    parts: CaRowMetadata,
  ): NewCaRow {
    const { certificatePem, key } = caEntry;
    const [certificate] = readCertificates(certificatePem, 'the CA certificate');
    const own = caId(certificatePem);
    // A root that signs leaf certificates directly is stored twice, as root and as signing CA.
    const ID = parts.kind === 'signing' && own === parts.rootId ? `${own}-signing` : own;
    return {
      ID,
      Kind: parts.kind,
      State: 'active',
      CertificatePEM: certificatePem,
      CrossSignedPEM: parts.crossSignedPem ?? '',
      NotAfter: certificate?.validToDate.toISOString() ?? '',
      RootID: parts.rootId ?? ID,
      SealedKey: key ? this.seal(ID, key) : '',
      Created: parts.nowIso,
    };
  }

  /** Builds the row of a key that waits for an externally signed certificate. */
  pending(key: KeyObject, nowIso: string): NewCaRow {
    const ID = spkiId(createPublicKey(key)).slice(0, idDigits);
    return {
      ID,
      Kind: 'signing',
      State: 'pending',
      CertificatePEM: '',
      CrossSignedPEM: '',
      NotAfter: zeroTime,
      RootID: '',
      SealedKey: this.seal(ID, key),
      Created: nowIso,
    };
  }

  /** Decrypts a CA's key. @throws AppError `invalid` if it is not stored or can't be decrypted */
  open(row: CaRow): Issuer {
    const known = this.#opened.get(row.ID);
    if (known && known.sealed === row.SealedKey) {
      return { certificatePem: row.CertificatePEM, key: known.key };
    }
    if (row.SealedKey === '') {
      throw new AppError('invalid', `the key of the ${row.Kind} CA ${row.ID} is not stored in this cluster`);
    }
    const der = Buffer.from(this.#sealer.open(row.SealedKey, caKeyPurpose(row.ID)), 'base64');
    const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
    if (this.#opened.size >= maxOpenKeys) this.#opened.clear();
    this.#opened.set(row.ID, { sealed: row.SealedKey, key });
    return { certificatePem: row.CertificatePEM, key };
  }
}

/** Maximum number of cached decrypted CA keys. A rotation needs four. */
const maxOpenKeys = 16;
