// SPDX-License-Identifier: MPL-2.0
// Converts the `consul` block into the client's options.

import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { AppError } from '#base';
import type { ExternalConsulOptions } from '#client';
import type { CompiledConfig } from '#config';
import type { ConsulIdentities } from '#model';

/**
 * Returns the client's options for an external Consul, or undefined without a `consul` block, in which case `consul`
 * services go to the built-in catalog.
 */
export function clientConsulOptions(config: CompiledConfig): ExternalConsulOptions | undefined {
  if (!usesExternalConsul(config)) return undefined;
  const { consul } = config;
  const address = consul.address.trim();
  return {
    server: {
      what: 'consul',
      address: /^https?:\/\//.test(address) ? address : `${consul.ssl ? 'https' : 'http'}://${address}`,
      namespace: '',
      tls: {
        ca: pem('ca_file', consul.caFile),
        certificate: pem('cert_file', consul.certFile),
        key: pem('key_file', consul.keyFile),
        serverName: '',
        skipVerify: !consul.verifySsl,
      },
    },
    token: consul.token,
    auth: consul.auth,
    timeoutMs: consul.timeoutMs,
    logins: {
      authMethods: { service: consul.serviceAuthMethod, task: consul.taskAuthMethod },
      isRequired: consul.requireLogin,
      templatesUseAgentToken: config.client.template.useClientConsulToken,
    },
  };
}

/** Says why the client certificate for Consul is unusable, as when only one of its files was replaced. */
export function consulCertificateProblem({
  server: { address, tls },
}: ExternalConsulOptions): string | undefined {
  if (!address.startsWith('https:') || tls.certificate === undefined) return undefined;
  try {
    createSecureContext({ cert: tls.certificate, key: tls.key });
    return undefined;
  } catch (error) {
    return `consul.cert_file and key_file must be a certificate and its key: ${AppError.from(error).message}`;
  }
}

/** Returns the identities that servers add to jobs, or undefined without an external Consul. */
export function consulIdentities(config: CompiledConfig): ConsulIdentities | undefined {
  if (!usesExternalConsul(config)) return undefined;
  const { serviceIdentity, taskIdentity } = config.consul;
  const identity = ({ aud, ttlMs }: typeof taskIdentity, exposure: { Env: boolean; File: boolean }) =>
    aud.length > 0 ? { Audience: [...aud], TTL: ttlMs * 1e6, ...exposure } : undefined;
  return {
    service: identity(serviceIdentity, { Env: false, File: false }),
    task: identity(taskIdentity, { Env: taskIdentity.env, File: taskIdentity.file }),
  };
}

function pem(key: string, path: string): string | undefined {
  if (path === '') return undefined;
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new AppError('invalid', `consul.${key}: cannot read ${path}: ${AppError.from(error).message}`);
  }
}

/** Whether an agent uses the Consul of its `consul` block, which `catalog.replace_consul` turns off. */
export function usesExternalConsul({ catalog, usesConsul }: CompiledConfig): boolean {
  return !(catalog.replaceConsul && catalog.enabled) && usesConsul;
}
