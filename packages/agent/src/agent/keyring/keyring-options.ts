// SPDX-License-Identifier: MPL-2.0
// Converts the `keyring` and `server` blocks into the root keyring's options.

import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { AppError, Secret } from '#base';
import type { CompiledConfig } from '#config';
import type { SealingKeyOptions, TransitOptions } from '#secrets';
import type { KeyringOptions } from '#server';

type KeyringBlock = CompiledConfig['keyring'][string];

/**
 * Converts the agent configuration into the options of a server's root encryption keyring: where the key that encrypts
 * it is kept, and when keys are rotated and removed.
 */
export function keyringOptions(
  config: CompiledConfig,
  dataDir: string,
  credentialsDir?: string,
): KeyringOptions {
  const { server } = config;
  return {
    wrapping: wrappingOptions(config, join(dataDir, 'server', 'pki', 'sealing.key'), credentialsDir),
    rsa: true,
    rotationThresholdMs: server.rootKeyRotationThresholdMs,
    gcIntervalMs: server.rootKeyGcIntervalMs,
    gcThresholdMs: server.rootKeyGcThresholdMs,
    issuer: server.oidcIssuer,
  };
}

/** Reads the sealing key from its systemd credential. A key file wins, since a credential outlasts a reset and a restore. */
function systemdCredential(directory: string | undefined, keyFile: string): Secret | undefined {
  const path = directory && join(directory, 'SERAI_SEALING_KEY');
  if (!path || !existsSync(path) || existsSync(keyFile)) return undefined;
  return new Secret(readFileSync(path, 'utf8'));
}

function wrappingOptions(config: CompiledConfig, file: string, credentialsDir?: string): SealingKeyOptions {
  const sealingKey = config.server.sealingKey ?? systemdCredential(credentialsDir, file);
  const active = Object.entries(config.keyring).filter(([, block]) => block.active);
  const [[kind, block] = ['aead', undefined], ...more] = active;
  if (more.length > 0) {
    throw new AppError('invalid', `keyring: only one may be active, these are: ${names(active)}`);
  }
  if (kind === 'transit' && block) return { kind: 'transit', transit: transitOptions(config, block), file };
  if (kind !== 'aead') {
    throw new AppError(
      'unsupported',
      `keyring "${kind}": use "aead" (a file or the environment) or "transit"`,
    );
  }
  if (!sealingKey) return { kind: 'file', path: file };
  return { kind: 'given', keys: sealingKey, isCredential: !config.server.sealingKey };
}

const names = (blocks: readonly (readonly [string, KeyringBlock])[]): string =>
  blocks.map(([name]) => name).join(', ');

/** Unset values default to those of the `vault` block. */
function transitOptions({ vault }: CompiledConfig, block: KeyringBlock): TransitOptions {
  const token = block.token ?? vault.token;
  if (block.keyName === '') throw new AppError('invalid', 'keyring "transit": key_name is missing');
  if (!token || token.reveal() === '') throw new AppError('invalid', 'keyring "transit": token is missing');
  const address = block.address || vault.address;
  if (!/^https?:\/\//.test(address)) {
    throw new AppError('invalid', `keyring "transit": ${JSON.stringify(address)} is not a Vault URL`);
  }
  return {
    address,
    token: new Secret(token.reveal()),
    namespace: block.namespace || vault.namespace,
    mountPath: block.mountPath || 'transit',
    keyName: block.keyName,
    disableRenewal: isTrue(block.disableRenewal),
    tls: {
      ca: pem(block.tlsCaCert || vault.caFile),
      certificate: pem(block.tlsClientCert || vault.certFile),
      key: pem(block.tlsClientKey || vault.keyFile),
      serverName: block.tlsServerName || vault.tlsServerName,
      skipVerify: isTrue(block.tlsSkipVerify),
    },
  };
}

const isTrue = (text: string): boolean => ['1', 'true'].includes(text.toLowerCase());

function pem(path: string): string | undefined {
  if (path === '') return undefined;
  try {
    return readFileSync(resolve(path), 'utf8');
  } catch (error) {
    throw new AppError('invalid', `keyring "transit": can't read "${path}": ${AppError.from(error).message}`);
  }
}
