// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { protectionKeys } from '#config';
import { tlsProtections } from './protections.ts';

/** Infers the protections of a directory without a record from the files that releases up to 0.2.0 left. */
export function inferProtections(directory: string): readonly string[] {
  const has = (...path: string[]): boolean => existsSync(join(directory, ...path));
  const hasOwnCa = has('server', 'pki', 'certificate.pem') || has('client', 'pki', 'certificate.pem');
  // "serai up" and "serai join" always wrote a serai.hcl with tls.auto and ACLs.
  const hasAcls = has('operator-token') || (hasOwnCa && has('serai.hcl'));
  return protectionKeys.filter((key) =>
    key === 'acl.enabled' ? hasAcls : hasOwnCa && tlsProtections.includes(key),
  );
}
