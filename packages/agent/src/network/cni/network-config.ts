// SPDX-License-Identifier: MPL-2.0
// A CNI network as an operator writes it: a `.conflist` with a chain of plugins, or a `.conf` or `.json` with one. Pure.
// What a plugin is asked with is made of it (section 3 of the CNI specification).

import { AppError, must } from '#base';

export type PluginConfig = Readonly<Record<string, unknown>> & { readonly type: string };

export interface CniNetwork {
  readonly name: string;
  /** the highest version that the network allows and this agent knows */
  readonly cniVersion: string;
  /** its plugins must not be asked whether all is well */
  readonly disableCheck: boolean;
  /** in the order in which they add something */
  readonly plugins: readonly PluginConfig[];
}

/** Versions of the protocol whose results are understood, oldest first. */
const knownVersions = ['0.1.0', '0.2.0', '0.3.0', '0.3.1', '0.4.0', '1.0.0', '1.1.0'];
/** What a configuration without a version means. */
const impliedVersion = '0.1.0';
const networkName = /^[A-Za-z0-9][A-Za-z0-9_.-]*$/;
/** It becomes the name of a file in one of the plugin folders. */
const pluginType = /^[A-Za-z0-9][A-Za-z0-9_.-]*$/;

/** True for a plugin that publishes ports on the node. */
export function mapsPorts({ capabilities }: PluginConfig): boolean {
  return isObject(capabilities) && capabilities['portMappings'] === true;
}

/** @throws AppError `invalid` that says what is wrong in which file. */
export function parseNetwork(text: string, file: string): CniNetwork {
  const fail = (what: string): never => {
    throw new AppError('invalid', `${file}: ${what}`);
  };
  const raw = parseObject(text, fail);
  const { name } = raw;
  if (typeof name !== 'string' || !networkName.test(name))
    return fail('"name" must be a text of letters, digits, "_", "." and "-"');
  const plugins = Array.isArray(raw['plugins']) ? raw['plugins'] : [raw];
  if (plugins.length === 0) return fail('"plugins" is empty; list at least one plugin');
  for (const [index, plugin] of plugins.entries())
    if (!isObject(plugin) || typeof plugin['type'] !== 'string' || !pluginType.test(plugin['type']))
      return fail(`plugin ${index + 1} has no "type", the name of its program`);
  return {
    name,
    cniVersion: chooseVersion(raw) ?? fail(`"cniVersion" must be one of ${knownVersions.join(', ')}`),
    disableCheck: raw['disableCheck'] === true,
    plugins: plugins as PluginConfig[],
  };
}

function parseObject(text: string, fail: (what: string) => never): Record<string, unknown> {
  let raw: unknown;
  try {
    raw = JSON.parse(text.replace(/^\uFEFF/, ''));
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

export function isVersionBefore(version: string, other: string): boolean {
  return knownVersions.indexOf(version) < knownVersions.indexOf(other);
}

/** What a plugin may want to know of one allocation, by the names of the CNI conventions. */
export type Capabilities = Readonly<Record<string, unknown>>;

/** What a plugin gets on its standard input. `previous` is what the chain has come to. */
export function pluginRequest(
  network: Pick<CniNetwork, 'name' | 'cniVersion'>,
  plugin: PluginConfig,
  of: { readonly capabilities: Capabilities; readonly previous: unknown },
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

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
