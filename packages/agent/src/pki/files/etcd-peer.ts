// SPDX-License-Identifier: MPL-2.0
// A server's etcd peer certificate. It is stored next to the server's own certificate and uses the same key, but lives
// much longer, because etcd must form a quorum before the CA is reachable.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TlsMaterial, tlsMaterial } from './tls-material.ts';

/** File name of the etcd peer certificate, in the directory of `ca.pem` and `key.pem`. */
export const etcdPeerCertificateFile = 'etcd.pem';

/** Loads the etcd peer certificate from a directory. Returns undefined if there is no usable one. */
export function readEtcdPeerCertificate(directory: string, nowMs: number): TlsMaterial | undefined {
  const read = (name: string) => {
    const file = join(directory, name);
    return { file, text: readFileSync(file, 'utf8') };
  };
  try {
    const texts = { ca: read('ca.pem'), certificate: read(etcdPeerCertificateFile), key: read('key.pem') };
    return tlsMaterial(texts, { nowMs, expect: undefined });
  } catch {
    return undefined;
  }
}
