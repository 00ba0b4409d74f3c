// SPDX-License-Identifier: MPL-2.0
// Loads the files named by -ca-cert, -ca-path, -client-cert and -client-key.

import { readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '#base';
import { pemText, readCertificates, readPrivateKey } from '#pki';
import type { TransportTls } from './node-transport.ts';
import type { TlsSettings } from './settings.ts';

/** Maximum number of certificate files in the `-ca-path` directory. More are rejected as a mistake. */
const maxCaFiles = 1_000;

/**
 * Loads the TLS files into options for the HTTP transport.
 * @throws AppError `invalid` naming the file and its problem
 */
export async function transportTls(settings: TlsSettings): Promise<TransportTls> {
  const ca = await authorities(settings);
  const own = ownCertificate(settings);
  return {
    ...own,
    ...(ca === undefined ? {} : { ca, allowPartialTrustChain: true }),
    ...(settings.serverName === '' ? {} : { servername: settings.serverName }),
    ...(settings.skipVerify ? { rejectUnauthorized: false } : {}),
  };
}

/** Returns the CA certificates as PEM, or undefined to use Node's default trust store. */
async function authorities({ caCert, caPath }: TlsSettings): Promise<string | undefined> {
  if (caCert !== '') return certificates(caCert, '-ca-cert');
  if (caPath === '') return undefined;
  const names = await readdir(caPath).catch((error: unknown) => {
    throw unreadable(caPath, '-ca-path', error);
  });
  const files = names.filter((name) => /\.(pem|crt|cer)$/.test(name)).sort();
  if (files.length === 0 || files.length > maxCaFiles) {
    throw new AppError('invalid', `${caPath} (-ca-path) has ${files.length} files *.pem, *.crt or *.cer`);
  }
  return files.map((name) => certificates(join(caPath, name), '-ca-path')).join('');
}

function ownCertificate({ clientCert, clientKey }: TlsSettings): TransportTls {
  if (clientCert === '' && clientKey === '') return {};
  if (clientCert === '' || clientKey === '') {
    const [missing, present] =
      clientCert === '' ? ['-client-cert', '-client-key'] : ['-client-key', '-client-cert'];
    throw new AppError(
      'invalid',
      `${present} is given without ${missing}: a certificate and its key belong together`,
    );
  }
  const cert = certificates(clientCert, '-client-cert');
  const { key, pem } = readPrivateKey(read(clientKey, '-client-key'), clientKey);
  const leaf = readCertificates(cert, clientCert)[0];
  if (leaf && !leaf.checkPrivateKey(key)) {
    throw new AppError(
      'invalid',
      `${clientKey} does not belong to the certificate in ${clientCert}: their public keys differ`,
    );
  }
  return { cert, key: pem };
}

function certificates(file: string, flag: string): string {
  return readCertificates(read(file, flag), file)
    .map((each) => each.toString())
    .join('');
}

/** Reads synchronously, which spares a command the start of Node's thread pool. */
function read(file: string, flag: string): string {
  try {
    return pemText(readFileSync(file));
  } catch (error) {
    throw unreadable(file, flag, error);
  }
}

function unreadable(file: string, flag: string, error: unknown): AppError {
  const missing = (error as NodeJS.ErrnoException).code === 'ENOENT';
  const reason = missing ? 'does not exist' : error instanceof Error ? error.message : String(error);
  return new AppError('invalid', `${file} (${flag}): ${reason}`);
}
