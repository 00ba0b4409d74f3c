// SPDX-License-Identifier: MPL-2.0
// The security settings that stored data keeps requiring once it has been served with them.

import { AppError } from '#base';
import { type Protection, protectionKeys } from '#config';
import type { AgentOptions } from '../options.ts';

/** The agent options that determine which security protections are on. */
type ProtectedOptions = Pick<AgentOptions, 'acl' | 'tls' | 'server' | 'catalog' | 'allowedDowngrades'>;

/** The configuration keys of the TLS security settings that `tls.auto` enables, such as `tls.rpc`. */
export const tlsProtections: readonly Protection[] = protectionKeys.filter((key) => key.startsWith('tls.'));

const isOn: Readonly<Record<Protection, (options: ProtectedOptions) => boolean>> = {
  'acl.enabled': ({ acl, server }) => (server ?? { acl }).acl.enabled,
  'tls.http': ({ tls }) => tls.http,
  'tls.rpc': ({ tls }) => tls.rpc,
  'tls.verify_server_hostname': ({ tls }) => tls.rpc && tls.verifyServerHostname,
  'tls.verify_https_client': ({ tls }) => tls.http && tls.verifyHttpsClient,
  // Only servers enforce the catalog's ACLs.
  'catalog.acl.enabled': ({ server }) => server?.catalogAcl?.enabled === true,
  'catalog.acl.default_policy': ({ server }) =>
    server?.catalogAcl?.enabled === true && !server.catalogAcl.allowByDefault,
};

/**
 * Returns the keys of the security settings, such as `acl.enabled` and `tls.rpc`, that these agent options turn on. The
 * catalog's settings count only if the catalog is enabled.
 */
export function activeProtections(options: ProtectedOptions): Protection[] {
  return protectionKeys.filter((key) => isOn[key](options) && (options.catalog || !isOfCatalog(key)));
}

/**
 * Returns the required security settings, such as `acl.enabled`, that these agent options turn off without listing them
 * in `allow_security_downgrade`.
 */
export function lostProtections(required: readonly Protection[], options: ProtectedOptions): Protection[] {
  const { allowedDowngrades = [], server } = options;
  return protectionKeys
    .filter((key) => required.includes(key) && (server || !isOfCatalog(key)))
    .filter((key) => !isOn[key](options) && !allowedDowngrades.includes(key));
}

/**
 * Checks that agent options keep the security settings (ACLs, TLS) that stored data requires. `subject` names the data,
 * such as `the data directory "/var/lib/serai"`.
 * @throws AppError `invalid` that names the lost settings and the key that allows the downgrade
 */
export function requireProtections(
  subject: string,
  required: readonly Protection[],
  options: ProtectedOptions,
): void {
  const lost = lostProtections(required, options);
  if (lost.length === 0) return;
  const all = [...(options.allowedDowngrades ?? []), ...lost];
  throw new AppError(
    'invalid',
    `${subject} was secured with ${lost.join(', ')}, and this agent's configuration turns that off. ` +
      'Restore the settings (is a configuration file missing?), or confirm the downgrade with ' +
      `allow_security_downgrade = [${all.map((key) => `"${key}"`).join(', ')}] ` +
      `or the agent flag -allow-security-downgrade=${all.join(',')}`,
  );
}

/**
 * Returns a warning for each security setting that `allow_security_downgrade` lists although it is on, since the entry
 * would let a later mistake through.
 */
export function unusedDowngrades(options: ProtectedOptions): string[] {
  return activeProtections(options)
    .filter((key) => options.allowedDowngrades?.includes(key))
    .map((key) => {
      const cause = options.tls.auto && tlsProtections.includes(key) ? 'tls.auto keeps on' : 'is on';
      return `allow_security_downgrade names ${key}, which ${cause}: remove it from the list`;
    });
}

function isOfCatalog(key: Protection): boolean {
  return key.startsWith('catalog.');
}
