// SPDX-License-Identifier: MPL-2.0
// Takes over the certificates that Nomad rendered with `pkiCert`. New ones would trigger the templates' change mode.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Template } from '@serai/api';
import { SafeDir } from '#base';
import { adoptedCertificateKey, fileLeaseStore, type VaultResponse } from '#vault';

/** The variables that a template's destination may start with, as paths in the task's directory. */
const directories = { SECRETS: 'secrets', TASK: 'local', ALLOC: '../alloc' } as const;

/**
 * Stores the certificates in a task's rendered templates for its `pkiCert` calls, by common name. A certificate is left
 * out, and so issued again, unless the files have every part of it that the templates may use.
 */
export async function adoptVaultCertificates(
  of: {
    readonly allocRoot: string;
    readonly stateDir: string;
    readonly allocId: string;
    readonly task: string;
  },
  all: readonly Pick<Template, 'EmbeddedTmpl' | 'DestPath'>[],
): Promise<void> {
  const templates = all.filter(({ EmbeddedTmpl }) => EmbeddedTmpl.includes('pkiCert'));
  const source = templates.map(({ EmbeddedTmpl }) => EmbeddedTmpl).join('\n');
  // A chain that is only written to another file can't be recovered from the rendered ones.
  if (source.includes('writeToFile') && source.includes('.CAChain')) return;
  // The task can replace these files with links to files of the host.
  const files = new SafeDir(join(of.allocRoot, of.allocId));
  let rendered = '';
  for (const { DestPath } of templates) {
    const path = DestPath.replace(
      /^\$\{NOMAD_(SECRETS|TASK|ALLOC)_DIR\}/,
      (_, name: keyof typeof directories) => directories[name],
    );
    rendered += await files.readFile(join(of.task, path)).then(String, () => '');
  }
  const directory = join(of.stateDir, 'tasks', of.allocId, of.task);
  const found = issuedCertificates(rendered);
  for (const { name, sinceMs, data } of found) {
    const isAmbiguous = found.filter((other) => other.name === name).length > 1;
    if (isAmbiguous || (data['issuing_ca'] === '' && source.includes('.CA'))) continue;
    const noLease = { leaseId: '', leaseSeconds: 0, renewable: false, auth: undefined, wrap: undefined };
    const answer = { ...noLease, requestId: '', warnings: [], data };
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await fileLeaseStore(directory).store(adoptedCertificateKey(name), { answer, sinceMs, owner: '' });
  }
}

interface IssuedCertificate {
  readonly name: string;
  readonly sinceMs: number;
  /** As in the response of Vault's `issue` endpoint. */
  readonly data: VaultResponse['data'];
}

/** Returns the certificates in a text whose private key it has, too. */
function issuedCertificates(text: string): IssuedCertificate[] {
  const keys = pemBlocks(text, 'PRIVATE KEY', (pem) => createPrivateKey(pem));
  const certificates = pemBlocks(text, 'CERTIFICATE', (pem) => new X509Certificate(pem));
  const chain = certificates.filter(({ parsed }) => parsed.ca);
  return certificates.flatMap(({ pem, parsed: leaf }) => {
    const key = keys.find(({ parsed }) => leaf.checkPrivateKey(parsed));
    const name = /^CN=(.+)$/m.exec(leaf.subject ?? '')?.[1];
    if (!key || name === undefined) return [];
    const data = {
      certificate: pem,
      private_key: key.pem,
      issuing_ca: chain.find(({ parsed }) => leaf.checkIssued(parsed))?.pem ?? '',
      ca_chain: chain.map((each) => each.pem),
      serial_number: leaf.serialNumber.toLowerCase().replace(/..(?!$)/g, '$&:'),
    };
    return [{ name, sinceMs: leaf.validFromDate.getTime(), data }];
  });
}

/** Returns the distinct PEM blocks of a type that can be parsed. */
function pemBlocks<T>(text: string, type: string, parse: (pem: string) => T): { pem: string; parsed: T }[] {
  const pattern = new RegExp(`-----BEGIN [A-Z ]*${type}-----[^-]*-----END [A-Z ]*${type}-----`, 'g');
  return [...new Set(text.match(pattern))].flatMap((pem) => {
    try {
      return [{ pem, parsed: parse(pem) }];
    } catch {
      return [];
    }
  });
}
