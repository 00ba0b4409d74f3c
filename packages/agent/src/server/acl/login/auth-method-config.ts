// SPDX-License-Identifier: MPL-2.0
// Validates an auth method's configuration, so that a token issued for another service can't log in.

import { createPublicKey } from 'node:crypto';
import type { ACLAuthMethod, ACLAuthMethodConfig } from '@serai/api';
import { isSafeProviderUrl } from './provider-fetch.ts';

/** JWT algorithms that an auth method may accept. All are asymmetric, and `none` is excluded. */
export const signingAlgorithms: readonly string[] = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
];
/** Maximum number of entries in each list of an auth method. */
const maxAuthMethodEntries = 100;

/** Returns the errors in an auth method's `Config`. A missing one is valid, since Terraform and Go clients add it later. */
export function validateAuthMethodConfig({ Type, Config }: ACLAuthMethod): string[] {
  if (!Config) return [];
  const errors = [...commonErrors(Config), ...(Type === 'OIDC' ? oidcErrors(Config) : jwtErrors(Config))];
  return errors;
}

const isNonEmpty = (list: readonly unknown[] | null): boolean => (list ?? []).length > 0;

function commonErrors(config: ACLAuthMethodConfig): string[] {
  const errors: string[] = [];
  for (const alg of config.SigningAlgs ?? []) {
    if (!signingAlgorithms.includes(alg)) {
      errors.push(`SigningAlgs: ${JSON.stringify(alg)} is none of ${signingAlgorithms.join(', ')}`);
    }
  }
  for (const [name, url] of Object.entries({
    JWKSURL: config.JWKSURL,
    OIDCDiscoveryURL: config.OIDCDiscoveryURL,
  })) {
    if (url !== '' && !isSafeProviderUrl(url)) {
      errors.push(
        `${name}: ${JSON.stringify(url)} must begin with https:// (http:// is for this machine only)`,
      );
    }
  }
  for (const [name, value] of Object.entries(config)) {
    const size = typeof value === 'object' && value !== null ? Object.keys(value).length : 0;
    if (size > maxAuthMethodEntries) errors.push(`${name} has more than ${maxAuthMethodEntries} entries`);
  }
  for (const mappings of [config.ClaimMappings, config.ListClaimMappings]) {
    const names = Object.values(mappings ?? {});
    const twice = names.find((name, i) => names.indexOf(name) !== i);
    if (twice !== undefined) errors.push(`two claims are mapped to ${JSON.stringify(twice)}`);
  }
  return errors;
}

function oidcErrors(config: ACLAuthMethodConfig): string[] {
  const errors: string[] = [];
  if (config.OIDCDiscoveryURL === '') errors.push('missing OIDCDiscoveryURL');
  if (config.OIDCClientID === '') errors.push('missing OIDCClientID');
  for (const uri of config.AllowedRedirectURIs ?? []) {
    if (!URL.canParse(uri)) errors.push(`AllowedRedirectURIs: ${JSON.stringify(uri)} is not a valid URL`);
  }
  return errors;
}

function jwtErrors(config: ACLAuthMethodConfig): string[] {
  const errors: string[] = [];
  if (!isNonEmpty(config.JWTValidationPubKeys) && config.JWKSURL === '' && config.OIDCDiscoveryURL === '') {
    errors.push(
      'missing JWTValidationPubKeys, JWKSURL or OIDCDiscoveryURL: one is required to verify signatures',
    );
  }
  for (const [i, pem] of (config.JWTValidationPubKeys ?? []).entries()) {
    if (!isPublicKey(pem))
      errors.push(`JWTValidationPubKeys: entry ${i + 1} is not a PEM-encoded public key`);
  }
  if (!isNonEmpty(config.BoundAudiences)) {
    errors.push('missing BoundAudiences: a token that was made for another service would log in here');
  }
  if (!isNonEmpty(config.BoundIssuer) && config.OIDCDiscoveryURL === '') {
    errors.push('missing BoundIssuer: the "iss" that tokens must have');
  }
  return errors;
}

function isPublicKey(pem: string): boolean {
  try {
    return !pem.includes('PRIVATE KEY') && createPublicKey(pem).type === 'public';
  } catch {
    return false;
  }
}
