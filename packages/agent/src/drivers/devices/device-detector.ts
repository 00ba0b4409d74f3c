// SPDX-License-Identifier: MPL-2.0
// Detects this node's devices: GPUs and accelerators automatically, and those under /dev that the operator configures.

import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, Glob, type Logger, mustRunProgram } from '#base';
import { boolField, parseDriverConfig, stringListField } from '#model';
import type { PluginConfig } from '../driver-factory.ts';
import { detectKernelDevices, detectNvidiaGpus } from './cards.ts';
import type { Device, DeviceHost, DeviceSource } from './device.ts';

/**
 * Timeout in milliseconds for querying NVIDIA GPUs, so that a hung GPU does not block detection of other devices. After
 * it, the command is killed.
 */
const nvidiaTimeoutMs = 10_000;

const fields = {
  /** Whether to detect GPUs and accelerators. */
  cards: boolField(true),
  /** IDs or PCI addresses of devices that are never assigned to tasks. */
  ignored: stringListField(),
  /** `/dev/ttyUSB0`, `/dev/video*` */
  nodes: stringListField(),
};
/** The settings of Nomad's NVIDIA plugin. */
const nvidiaFields = { enabled: boolField(true), ignored_gpu_ids: stringListField() };

/** Detects the host's GPUs, accelerators and configured device nodes. */
export class DeviceDetector implements DeviceSource {
  readonly #cards: boolean;
  readonly #nvidia: boolean;
  readonly #ignored: ReadonlySet<string>;
  readonly #nodes: readonly string[];
  readonly #machine: DeviceHost;
  readonly #log: Logger;
  #last: readonly Device[] = [];

  /** @throws AppError `invalid` for an invalid plugin block */
  constructor(
    plugins: Readonly<Record<string, PluginConfig>>,
    { machine = deviceHost, log }: { readonly machine?: DeviceHost; readonly log: Logger },
  ) {
    const { cards, ignored, nodes } = parseDriverConfig(
      'config of plugin devices',
      fields,
      plugins['devices'] ?? {},
    );
    const { fingerprint_period: _, ...nvidia } = plugins['nvidia-gpu'] ?? plugins['nvidia'] ?? {};
    const own = parseDriverConfig('config of plugin nvidia-gpu', nvidiaFields, nvidia);
    const wrong = nodes.find((path) => !/^\/dev\/[\w./*-]+$/.test(path) || path.includes('..'));
    if (wrong !== undefined)
      throw new AppError(
        'invalid',
        `"nodes" in config of plugin devices must be files below /dev, not "${wrong}"`,
      );
    this.#cards = cards;
    this.#nvidia = own.enabled;
    this.#ignored = new Set([...ignored, ...own.ignored_gpu_ids]);
    this.#nodes = nodes;
    this.#machine = machine;
    this.#log = log;
  }

  async find(): Promise<readonly Device[]> {
    const machine = this.#machine;
    const nvidia = this.#cards && this.#nvidia ? await detectNvidiaGpus(machine) : [];
    const cards = this.#cards ? await detectKernelDevices(machine) : [];
    // nvidia-smi reports more about these cards than the kernel does.
    const others = cards.filter(({ vendor }) => vendor !== 'nvidia' || (this.#nvidia && nvidia.length === 0));
    const named = await Promise.all(this.#nodes.map((path) => namedNodes(machine, path)));
    const all = [...nvidia, ...others, ...named.flat()].filter(
      ({ id, busId }) => !this.#ignored.has(id) && !this.#ignored.has(busId),
    );
    if (all.length !== this.#last.length)
      this.#log.info('devices found', { ids: all.map(({ id }) => id).join() });
    this.#last = all;
    return all;
  }

  async get(of: Parameters<DeviceSource['get']>[0]): Promise<Device | undefined> {
    const isIt = ({ vendor, type, name, id }: Device): boolean =>
      vendor === of.vendor && type === of.type && name === of.name && id === of.id;
    return this.#last.find(isIt) ?? (await this.find()).find(isIt);
  }
}

/** Returns a device such as `dev/ttyUSB/ttyUSB` for each node that matches a pattern such as `/dev/ttyUSB*`. */
async function namedNodes({ list }: DeviceHost, pattern: string): Promise<Device[]> {
  const directory = pattern.slice(0, pattern.lastIndexOf('/'));
  const glob = new Glob(pattern.slice(directory.length + 1));
  return (await list(directory))
    .filter((name) => glob.matches(name))
    .sort()
    .map((id) => {
      const type = id.replace(/(?<!\d)\d+$/, '');
      const nodes = [`${directory}/${id}`];
      return { vendor: 'dev', type, name: type, id, busId: '', attributes: {}, nodes, env: {} };
    });
}

/** The real host, for device detection. */
const deviceHost: DeviceHost = {
  readText: (path) => readFile(path, 'utf8').catch(() => undefined),
  list: (path) => readdir(path).catch(() => []),
  nvidiaSmi: async (args) => {
    const env = { PATH: process.env['PATH'] ?? '' };
    // Failing to start a program costs as much as starting it.
    if (!env.PATH.split(':').some((directory) => existsSync(join(directory, 'nvidia-smi')))) return undefined;
    const run = mustRunProgram('nvidia-smi', args, {
      env,
      timeoutMs: nvidiaTimeoutMs,
      killSignal: 'SIGKILL',
    });
    return await run.then(
      ({ stdout }) => stdout,
      () => undefined,
    );
  },
};
