// SPDX-License-Identifier: MPL-2.0
// Client for Vault and OpenBao, shared by servers, clients, the CLI and root key wrapping.

export * from './vault-client.ts';
export * from './vault-tokens.ts';
export { type HttpAnswer, type VaultServer, VaultTransport } from './vault-transport.ts';
