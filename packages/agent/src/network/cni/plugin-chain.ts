// SPDX-License-Identifier: MPL-2.0
// Runs the plugins of a network for one allocation: in order to add it, in reverse order to remove it (sections 2 and 3
// of the CNI specification).

import { AppError, isObject, type ProgramResult } from '#base';
import { type HostCommand, type RunHostCommand, summarizeOutput } from '../host-command.ts';
import {
  type CniCapabilityArgs,
  type CniNetwork,
  type CniPluginConfig,
  isVersionBefore,
  pluginRequest,
} from './network-config.ts';
import { findPlugin } from './plugin-directories.ts';

/** An allocation's attachment to a CNI network. It is stored, because ADD, CHECK and DEL need the same arguments. */
export interface CniAttachment {
  readonly allocId: string;
  readonly network: CniNetwork;
  readonly capabilities: CniCapabilityArgs;
  /** The group's `network { cni { args } }`. */
  readonly args: Readonly<Record<string, string>>;
  /** The result of ADD, or null before it has succeeded. */
  readonly result: unknown;
}

/** Name of the network interface inside an allocation's namespace. */
export const interfaceName = 'eth0';
/** Plugins' code for "try again later". */
const tryAgainCode = 11;

/** Runs the ADD, CHECK and DEL commands of a CNI network's plugins. */
export class CniPluginChain {
  readonly #directories: readonly string[];
  readonly #run: RunHostCommand;

  constructor(
    options: { readonly directories: readonly string[] },
    dependencies: { readonly run: RunHostCommand },
  ) {
    this.#directories = options.directories;
    this.#run = dependencies.run;
  }

  /** Runs ADD and returns the last plugin's result. @throws AppError with the failing plugin's message */
  async add(attachment: CniAttachment, namespace: string): Promise<unknown> {
    let previous: unknown = null;
    for (const plugin of attachment.network.plugins) {
      const output = await this.#call('ADD', plugin, { attachment, namespace, previous });
      previous = parseAnswer(plugin, output);
    }
    return previous;
  }

  /** Runs DEL on all plugins, even after a failure, and then throws the first error. `namespace` is empty if it is gone. */
  async remove(attachment: CniAttachment, namespace: string): Promise<void> {
    const knowsResult = !isVersionBefore(attachment.network.cniVersion, '0.4.0');
    const previous = knowsResult ? attachment.result : null;
    let failure: unknown;
    for (const plugin of attachment.network.plugins.toReversed()) {
      await this.#call('DEL', plugin, { attachment, namespace, previous }).catch((error: unknown) => {
        failure ??= error;
      });
    }
    if (failure !== undefined) throw failure;
  }

  /** Runs CHECK where the network supports it. @throws AppError with the failing plugin's message */
  async check(attachment: CniAttachment, namespace: string): Promise<void> {
    const { network, result: previous } = attachment;
    if (network.disableCheck || isVersionBefore(network.cniVersion, '0.4.0')) return;
    for (const plugin of network.plugins) {
      // Up to version 1.1, portmap always reports missing IPv6 rules, even without IPv6 addresses.
      if (plugin.type !== 'portmap') await this.#call('CHECK', plugin, { attachment, namespace, previous });
    }
  }

  async #call(
    command: string,
    plugin: CniPluginConfig,
    of: { readonly attachment: CniAttachment; readonly namespace: string; readonly previous: unknown },
  ): Promise<string> {
    const { allocId, network, capabilities, args } = of.attachment;
    const hostCommand: HostCommand = {
      file: await findPlugin(this.#directories, plugin.type),
      input: pluginRequest(network, plugin, { capabilities, previous: of.previous }),
      env: {
        CNI_COMMAND: command,
        CNI_CONTAINERID: allocId,
        CNI_NETNS: of.namespace,
        CNI_IFNAME: interfaceName,
        CNI_PATH: this.#directories.join(':'),
        ...(Object.keys(args).length > 0 && { CNI_ARGS: argumentText(args) }),
      },
    };
    const end = await this.#run(hostCommand);
    if (end.exitCode !== 0) throw pluginFailure(network.name, plugin, end);
    return end.stdout;
  }
}

/** Builds CNI_ARGS. `IgnoreUnknown` keeps a plugin from rejecting another one's keys. */
function argumentText(args: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(args).map(([key, value]) => {
    if (/[;=]/.test(key) || value.includes(';'))
      throw new AppError('invalid', `cni args: "${key}" can't be passed on; leave out ";" and "="`);
    return `${key}=${value}`;
  });
  return ['IgnoreUnknown=1', ...pairs].join(';');
}

function parseAnswer({ type }: CniPluginConfig, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new AppError(
      'internal',
      `CNI plugin "${type}" returned a result that is not JSON: ${summarizeOutput(text)}`,
      {
        cause,
      },
    );
  }
}

function pluginFailure(network: string, { type }: CniPluginConfig, end: ProgramResult): AppError {
  const { code, words } = failureWords(end);
  return new AppError(
    code === tryAgainCode ? 'unavailable' : 'internal',
    `CNI plugin "${type}" of network "${network}" failed: ${words}`,
  );
}

function failureWords({ exitCode, stdout, stderr }: ProgramResult): {
  code: number | undefined;
  words: string;
} {
  try {
    const raw: unknown = JSON.parse(stdout);
    if (isObject(raw) && typeof raw['msg'] === 'string') {
      const details = typeof raw['details'] === 'string' ? raw['details'] : '';
      const words = summarizeOutput([raw['msg'], details].filter((text) => text !== '').join(': '));
      return { code: Number(raw['code']), words };
    }
  } catch {
    // A plugin that crashed prints no JSON.
  }
  const output = summarizeOutput(stderr) || summarizeOutput(stdout);
  const words = exitCode < 0 ? 'it timed out and was killed' : output || `exit code ${exitCode}`;
  return { code: undefined, words };
}
