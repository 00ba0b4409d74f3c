// SPDX-License-Identifier: MPL-2.0
// Agent configuration: the schema of every key, loading of HCL and JSON files and directories, merging, flags, defaults
// and validation. Must not know how the agent uses the configuration.
//
//   const raw = loadConfig({ paths, flags, environment: process.env });      // throws when a path can't be read
//   const { config, warnings } = compileConfig(raw, { network: systemNetwork() });  // throws an AppError with all mistakes
//
// The type of the result follows from the tables in schema/: `heartbeat_grace` is config.server.heartbeatGraceMs.

export { freeBridgeSubnet } from './address/bridge-subnet.ts';
export { inNetwork, isLoopback, isPrivate, isPublic, isUnspecified } from './address/ip.ts';
export { type InterfaceAddress, type NetworkInfo, systemNetwork } from './address/network.ts';
export { chooseOwnAddress, vpnRange } from './address/own-address.ts';
export {
  addressFileName,
  canSwitchAddress,
  readAddressHistory,
  storeReachedAddress,
  storeUsedAddress,
} from './address/stored-addresses.ts';
export {
  type AddressData,
  addressFunctionNames,
  callAddressFunction,
  expandAddressTemplate,
  privateAddresses,
  publicAddresses,
  TemplateError,
} from './address/template.ts';
export { changedKeys, customizedKeys } from './changes.ts';
export { type AdvertiseAddresses, type BindAddresses, chosenAddress } from './compile/addresses.ts';
export { bootstrapWarning } from './compile/checks.ts';
export * from './compile/compile.ts';
export type { JoinConfig } from './compile/join.ts';
export { parsePorts } from './compile/port-ranges.ts';
export { readSnapshotAgentConfig, type SnapshotAgentConfig } from './compile/snapshot-agent.ts';
export { environmentKeys } from './load/environment.ts';
export type { ConfigFiles } from './load/files.ts';
export { configFilesOf, diskFiles, readConfigFile } from './load/files.ts';
export { type AgentFlags, configFlags } from './load/flags.ts';
export { type LoadOptions, loadConfig, parseConfig, pluginConfigRange, type RawConfig } from './load/load.ts';
export { containsSecrets, hideSecrets } from './load/secret-text.ts';
export { type AgentSettings, agentShape } from './schema/agent.ts';
export { allowListOf } from './schema/client.ts';
export type { AnyField, Compiled, Shape } from './schema/field.ts';
export { type Protection, protectionKeys, type WorkloadKey } from './schema/security.ts';
