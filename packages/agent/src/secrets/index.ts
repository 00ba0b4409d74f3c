// SPDX-License-Identifier: MPL-2.0
// Secrets: root keys and how they are wrapped, encryption with them, and signing of workload identities. Must not know
// about the state, RPC or HTTP: it receives rows and keys and returns strings.

export { dataKeyBytes } from './encryption.ts';
export * from './identity/claims.ts';
export * from './identity/introduction.ts';
export * from './identity/migrate-token.ts';
export * from './identity/token.ts';
export { readUnverifiedJwt } from './identity/token.ts';
export * from './key-ring.ts';
export * from './root-key.ts';
export type * from './wrapping/key-wrapper.ts';
export { type SealingKeyOptions, sealingKeySource } from './wrapping/options.ts';
export * from './wrapping/private-file.ts';
export {
  installSealingKeys,
  maxSealingKeys,
  sealingKeyFile,
  staticSealingKeys,
} from './wrapping/sealing-key.ts';
export type { TransitOptions } from './wrapping/transit-key.ts';
