// SPDX-License-Identifier: MPL-2.0
// Parses certificates and private keys from PEM files.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { pemBlocks, tlsFileError } from './pem.ts';

/** Parses the certificates of a PEM file, in order. Any other block, such as a private key, is an error. */
export function readCertificates(text: string, file: string): X509Certificate[] {
  return pemBlocks(text, file).map((block) => {
    if (block.label.endsWith('PRIVATE KEY')) {
      throw tlsFileError(file, `line ${block.line}: holds a private key where certificates belong`);
    }
    if (block.label !== 'CERTIFICATE' && block.label !== 'TRUSTED CERTIFICATE') {
      throw tlsFileError(file, `line ${block.line}: holds a ${block.label} where certificates belong`);
    }
    try {
      return new X509Certificate(block.text);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw tlsFileError(file, `line ${block.line}: the certificate cannot be read (${reason})`);
    }
  });
}

/**
 * Parses the private key of a PEM file. EC parameters before it, as `openssl ecparam -genkey` writes them, are allowed.
 */
export function readPrivateKey(
  text: string,
  file: string,
): { readonly key: KeyObject; readonly pem: string } {
  const keys = pemBlocks(text, file).filter((block) => block.label !== 'EC PARAMETERS');
  const [block, second] = keys;
  if (!block) throw tlsFileError(file, 'holds no private key');
  if (!block.label.endsWith('PRIVATE KEY')) {
    throw tlsFileError(file, `line ${block.line}: holds a ${block.label} where the private key belongs`);
  }
  if (second) throw tlsFileError(file, `line ${second.line}: holds more than the private key`);
  if (block.label === 'ENCRYPTED PRIVATE KEY' || block.headers.some((each) => each.includes('ENCRYPTED'))) {
    throw tlsFileError(
      file,
      'the private key is encrypted with a passphrase, which an unattended agent cannot prompt for; decrypt it (openssl pkey -in KEY -out KEY.plain) and protect the file with mode 0600',
    );
  }
  try {
    return { key: createPrivateKey(block.text), pem: block.text };
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw tlsFileError(file, `line ${block.line}: the private key cannot be read (${reason})`);
  }
}
