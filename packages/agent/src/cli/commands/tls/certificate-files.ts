// SPDX-License-Identifier: MPL-2.0
// File handling of the `tls` commands. Files are never overwritten, and keys are readable only by their owner.

import { existsSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { AppError, Secret } from '#base';
import { type Issuer, issuerFromPem, pemText, readCertificates, readPrivateKey, tlsFileError } from '#pki';

const publicMode = 0o644;
const privateMode = 0o600;

interface NewFile {
  readonly name: string;
  readonly text: string;
  readonly secret: boolean;
}

/** Creates files in a directory, with mode 0600 for secret ones. Writes nothing if any of them already exists. */
export async function writeNewFiles(directory: string, files: readonly NewFile[]): Promise<void> {
  for (const { name } of files) {
    const taken = await readFile(resolve(directory, name)).then(
      () => true,
      (error: NodeJS.ErrnoException) => error.code !== 'ENOENT',
    );
    if (taken) throw new AppError('conflict', `'${name}' already exists; nothing was written`);
  }
  for (const { name, text, secret } of files) {
    const file = await open(resolve(directory, name), 'wx', secret ? privateMode : publicMode);
    try {
      await file.writeFile(text);
    } finally {
      await file.close();
    }
  }
}

/**
 * Throws unless the value is a domain name, without paths or wildcards, so that it is safe in file and DNS names.
 */
export function checkDomain(what: string, domain: string): void {
  if (/^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$/.test(domain) && !domain.includes('..')) return;
  throw new AppError('invalid', `${what} ${JSON.stringify(domain)} is not a valid domain name`);
}

/** Guesses a CA's key file from its certificate file: `<stem>-key.pem` (Serai, cfssl) or `<stem>.key` (OpenSSL). */
export function defaultCaKeyFile(directory: string, caFile: string): string {
  const stem = caFile.replace(/\.(pem|crt|cer)$/, '');
  const names = [`${stem}-key.pem`, `${stem}.key`];
  return names.find((name) => existsSync(resolve(directory, name))) ?? `${stem}-key.pem`;
}

/** A CA loaded from its certificate and key files, ready to sign. */
export interface CaFiles {
  readonly issuer: Issuer;
  /** The CA's certificate and the chain in its file, to append to issued certificates. */
  readonly chainPem: string;
  /** Whether the CA is self-signed, so that peers already have its certificate. */
  readonly isRoot: boolean;
}

/** Loads a CA from its certificate and key files. @throws AppError `invalid` that names the file */
export async function readCa(directory: string, caFile: string, keyFile: string): Promise<CaFiles> {
  const text = await readPemFile(
    directory,
    caFile,
    '; pass your CA with -ca, or create one: serai tls ca create',
  );
  const [certificate, ...above] = readCertificates(text, caFile);
  if (!certificate) throw tlsFileError(caFile, 'contains no certificate');
  const { pem } = readPrivateKey(
    await readPemFile(directory, keyFile, '; pass the key of your CA with -key'),
    keyFile,
  );
  if (!certificate.ca) throw tlsFileError(caFile, 'the first certificate is not a CA');
  const certificatePem = certificate.toString();
  try {
    const issuer = issuerFromPem(certificatePem, new Secret(pem));
    const isRoot = certificate.checkIssued(certificate);
    return { issuer, isRoot, chainPem: [certificate, ...above].map((each) => each.toString()).join('') };
  } catch (error) {
    throw tlsFileError(keyFile, `${AppError.from(error).message} in ${caFile}`);
  }
}

/** Reads a certificate or key file as PEM. `hint` is appended to the error if the file does not exist. */
export async function readPemFile(directory: string, name: string, hint = ''): Promise<string> {
  try {
    return pemText(await readFile(resolve(directory, name)));
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw tlsFileError(name, missing ? `does not exist${hint}` : `cannot be read: ${String(error)}`);
  }
}
