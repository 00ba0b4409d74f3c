// SPDX-License-Identifier: MPL-2.0
// Builds the client's integration with the local Consul agent.

import { join } from 'node:path';
import type { Clock, Logger, Startable } from '#base';
import type { RpcCaller } from '#rpc';
import { consulFingerprinter } from '../fingerprint/detectors/consul.ts';
import type { Fingerprinter } from '../fingerprint/fingerprinter.ts';
import { IdentitySigner } from '../identity/identity-signer.ts';
import type { ConsulRegistry } from '../services/alloc-services.ts';
import { type ClientConsulOptions, ConsulAgent } from './consul-agent.ts';
import { type ConsulLoginOptions, ConsulLogins } from './consul-logins.ts';
import { ConsulReader } from './consul-reader.ts';
import { ConsulServices } from './consul-services.ts';

/** A client's connection to an external Consul, and how its workloads log in. */
export interface ExternalConsulOptions extends ClientConsulOptions {
  readonly logins: ConsulLoginOptions;
}

/** A client's integration with a local Consul agent: service registration and fingerprinting. */
export interface ClientConsul extends Startable {
  readonly services: ConsulRegistry;
  readonly logins: Pick<ConsulLogins, 'loginTask' | 'templateToken' | 'keepWhile'>;
  readonly fingerprinter: Fingerprinter;
  /** Reads services and keys for templates. */
  readonly reader: Pick<ConsulReader, 'read'>;
}

/** The dependency of the client's components that work with an external Consul. */
export interface ConsulDependency {
  /** An external Consul for services with the provider `consul`. Without it, they go to the built-in catalog. */
  readonly consul?: ClientConsul;
}

/** Builds a client's integration with a local Consul agent. */
export function buildConsul(
  options: () => ExternalConsulOptions,
  { region, stateDir }: { readonly region: string; readonly stateDir: string },
  dependencies: {
    readonly clock: Clock;
    readonly log: Logger;
    readonly rpc: RpcCaller;
    readonly secretId: () => string;
  },
): ClientConsul {
  const agent = new ConsulAgent(options, dependencies);
  const identities = new IdentitySigner({ region, secretId: dependencies.secretId }, dependencies);
  const logins = new ConsulLogins(
    { ...options().logins, path: join(stateDir, 'consul-tokens.json') },
    { ...dependencies, consul: agent, identities },
  );
  const services = new ConsulServices(agent, { ...dependencies, logins });
  const reader = new ConsulReader(options, dependencies);
  return {
    services,
    reader,
    logins,
    fingerprinter: consulFingerprinter(agent),
    start: async () => {
      await logins.start();
      await services.start();
    },
    stop: async () => {
      await Promise.all([services.stop(), logins.stop()]);
      agent.close();
      reader.close();
    },
  };
}
