// SPDX-License-Identifier: MPL-2.0
// Has Vault's PKI engine sign the region's intermediate CA certificate. The private key stays on the servers.

import { AppError } from '#base';
import type { VaultClusters } from './vault-clusters.ts';

/** An external CA that signs the region's intermediate CA certificate. */
export interface CaSigner {
  /** Identifies the signer. A new name means a different CA. */
  readonly name: string;
  /** Signs a CSR and returns the chain up to the root in PEM. @throws AppError */
  readonly sign: (requestPem: string, commonName: string) => Promise<string>;
}

/** The requested lifetime of one year. Vault shortens it to the engine's maximum. */
const askedTtl = '8760h';

/**
 * Returns an external CA that signs the region's intermediate CA certificate with the Vault PKI engine mounted at
 * `path`.
 */
export function vaultSigner(path: string, vaults: () => VaultClusters, ttl = askedTtl): CaSigner {
  const mount = path.replace(/^\/+|(?<!\/)\/+$/g, '');
  const signing = [mount, 'root', 'sign-intermediate'].join('/');
  return {
    name: `vault ${mount}`,
    sign: async (csr, common_name) => {
      const body = { csr, common_name, ttl, format: 'pem' };
      const data = await vaults().request({ path: signing, body });
      const above = Array.isArray(data['ca_chain']) ? data['ca_chain'] : [];
      const chain = [data['certificate'], ...above, data['issuing_ca']].filter(
        (each): each is string => typeof each === 'string' && each !== '',
      );
      if (chain.length < 2)
        throw new AppError('internal', `Vault's response for ${signing} has no certificate`);
      return [...new Set(chain.map((each) => each.trim()))].join('\n');
    },
  };
}
