// SPDX-License-Identifier: MPL-2.0
// Parses CNI network configurations (a `.conflist` with a plugin chain, or a `.conf` or `.json` with one plugin), and
// builds plugin requests from them (section 3 of the CNI specification). Pure.

import { AppError, isObject, must } from '#base';

/** The configuration of one plugin in a CNI network. */
export type CniPluginConfig = Readonly<Record<string, unknown>> & { readonly type: string };

/** A parsed CNI network configuration. */
export interface CniNetwork {
  readonly name: string;
  /** The highest version that both the network and this agent support. */
  readonly cniVersion: string;
  /** Whether the CHECK command must not be used. */
  readonly disableCheck: boolean;
  /** In the order in which ADD runs them. */
  readonly plugins: readonly CniPluginConfig[];
}

/** Versions of the protocol whose results are understood, oldest first. */
const knownVersions = ['0.1.0', '0.2.0', '0.3.0', '0.3.1', '0.4.0', '1.0.0', '1.1.0'];
/** The version of a configuration that specifies none. */
const impliedVersion = '0.1.0';
const networkName = /^[A-Za-z0-9][A-Za-z0-9_.-]*$/;
/** The type is used as a file name in the plugin directories. */
const pluginType = /^[A-Za-z0-9][A-Za-z0-9_.-]*$/;

/** Whether a CNI plugin's configuration makes it publish an allocation's ports on the node. */
export function mapsPorts({ capabilities }: CniPluginConfig): boolean {
  return isObject(capabilities) && capabilities['portMappings'] === true;
}

/** Parses a CNI network configuration. @throws AppError `invalid` that names the file and the problem */
export function parseCniNetwork(text: string, file: string): CniNetwork {
  const fail = (what: string): never => {
    throw new AppError('invalid', `${file}: ${what}`);
  };
  const raw = parseObject(text, fail);
  const { name } = raw;
  if (typeof name !== 'string' || !networkName.test(name))
    return fail('"name" must be a string of letters, digits, "_", "." and "-"');
  const plugins = Array.isArray(raw['plugins']) ? raw['plugins'] : [raw];
  if (plugins.length === 0) return fail('"plugins" is empty; list at least one plugin');
  for (const [index, plugin] of plugins.entries())
    if (!isObject(plugin) || typeof plugin['type'] !== 'string' || !pluginType.test(plugin['type']))
      return fail(`plugin ${index + 1} has no "type", the name of its binary`);
  return {
    name,
    cniVersion: chooseVersion(raw) ?? fail(`"cniVersion" must be one of ${knownVersions.join(', ')}`),
    disableCheck: raw['disableCheck'] === true,
    plugins: plugins as CniPluginConfig[],
  };
}

function parseObject(text: string, fail: (what: string) => never): Record<string, unknown> {
  let raw: unknown;
  try {
    raw = JSON.parse(text);
  } catch (error) {
    return fail(`it is not JSON: ${AppError.from(error).message}`);
  }
  return isObject(raw) ? raw : fail('it must hold one JSON object');
}

function chooseVersion(raw: Readonly<Record<string, unknown>>): string | undefined {
  const { cniVersion, cniVersions } = raw;
  const offered = [cniVersion, ...(Array.isArray(cniVersions) ? cniVersions : [])].filter(Boolean);
  if (offered.length === 0) return impliedVersion;
  return knownVersions.findLast((version) => offered.includes(version));
}

/** Whether one CNI specification version is older than another. */
export function isVersionBefore(version: string, other: string): boolean {
  return knownVersions.indexOf(version) < knownVersions.indexOf(other);
}

/** An allocation's CNI capability arguments, such as `portMappings`. */
export type CniCapabilityArgs = Readonly<Record<string, unknown>>;

/** Returns the JSON for a CNI plugin's standard input. `previous` is the result of the chain so far. */
export function pluginRequest(
  network: Pick<CniNetwork, 'name' | 'cniVersion'>,
  plugin: CniPluginConfig,
  of: { readonly capabilities: CniCapabilityArgs; readonly previous: unknown },
): string {
  const { capabilities: wanted, ...config } = plugin;
  const runtimeConfig = Object.fromEntries(
    Object.entries(isObject(wanted) ? wanted : {})
      .filter(([name, on]) => on === true && Object.hasOwn(of.capabilities, name))
      .map(([name]) => [name, must(of.capabilities[name], 'capability')]),
  );
  return JSON.stringify({
    ...config,
    name: network.name,
    cniVersion: network.cniVersion,
    ...(Object.keys(runtimeConfig).length > 0 && { runtimeConfig }),
    ...(of.previous !== null && { prevResult: of.previous }),
  });
}
