// SPDX-License-Identifier: MPL-2.0
// Vault and OpenBao: the HTTP client, token operations, and the setup of auth methods and roles. Must not know about
// servers, clients or the state.

export * from './vault-client.ts';
export { vaultOf } from './vault-environment.ts';
export {
  identitySetup,
  type SetupStep,
  tokenSetup,
  unsafeVaultRoles,
  type VaultSetup,
} from './vault-setup.ts';
export * from './vault-tokens.ts';
export { type HttpAnswer, type VaultServer, VaultTransport } from './vault-transport.ts';
