// SPDX-License-Identifier: MPL-2.0
// Dynamic host volume plugins: the built-in `mkdir`, and executables in the operator's plugin directory. A plugin is
// called with `fingerprint`, `create` or `delete`, and gets its parameters in DHV_* environment variables.

import { constants } from 'node:fs';
import { access, chmod, chown, mkdir, readdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { NodeVolumeOrder, Static } from '@serai/api';
import { AppError, type Clock } from '#base';
import { isVolumePluginName } from '#model';
import { runPlugin, type Supervisor } from '#supervisor';
import { deleteSeedRecord } from './seed-record.ts';

/** The servers' request to create or register a dynamic host volume on a node. */
export type HostVolumeRequest = Static<typeof NodeVolumeOrder>;

/** The location and size of a host volume that a plugin has created. */
export interface CreatedHostVolume {
  /** Absolute path on the node. */
  readonly path: string;
  /** Capacity, or 0 for unlimited. */
  readonly bytes: number;
}

/** The directories in which a client finds dynamic host volume plugins and has them create volumes. */
export interface VolumePluginsOptions {
  /** Directory in which volumes are created. */
  readonly volumesDir: string;
  /** Directory with the plugin executables. */
  readonly pluginDir: string;
}

/** The process supervisor and clock with which a client runs dynamic host volume plugins. */
export interface VolumePluginsDependencies {
  /** Runs plugin executables. Without it, only `mkdir` works. */
  readonly supervisor: Pick<Supervisor, 'open'> | undefined;
  readonly exists: (path: string) => Promise<boolean>;
  readonly clock: Clock;
}

/** Timeout in milliseconds for a host volume plugin to create or delete a volume. After it, the operation fails. */
const operationTimeoutMs = 60_000;
/** Timeout in milliseconds for a host volume plugin to report its version. After it, the fingerprint fails. */
const fingerprintTimeoutMs = 5_000;
/**
 * Maximum number of bytes kept of a host volume plugin's standard output, and of its standard error. The rest is
 * dropped.
 */
const maxAnswerBytes = 64 * 1024;
/** The name of the built-in host volume plugin, which creates a directory. */
export const mkdirPlugin = 'mkdir';
const builtInVersion = '0.0.1';

/** Discovers and runs dynamic host volume plugins. */
export class HostVolumePlugins {
  readonly #options: VolumePluginsOptions;
  readonly #deps: VolumePluginsDependencies;
  /** Cached plugin versions by name. */
  readonly #known = new Map<string, string>();

  constructor(options: VolumePluginsOptions, dependencies: VolumePluginsDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  /** Returns plugin versions by name. A plugin whose fingerprint fails is left out. */
  async versions(): Promise<Readonly<Record<string, string>>> {
    const names = await this.#executables();
    for (const name of this.#known.keys()) if (!names.includes(name)) this.#known.delete(name);
    for (const name of names) {
      if (this.#known.has(name)) continue;
      const version = await this.#versionOf(name).catch(() => '');
      if (version !== '') this.#known.set(name, version);
    }
    return { ...Object.fromEntries(this.#known), [mkdirPlugin]: builtInVersion };
  }

  /** Creates a volume, or updates or restores the `existing` one. `mkdir` never replaces an existing volume's directory. */
  async create(order: HostVolumeRequest, existing?: CreatedHostVolume): Promise<CreatedHostVolume> {
    if (order.PluginID === mkdirPlugin)
      return existing ? await this.#findDirectory(order, existing) : await this.#makeDirectory(order);
    const output = await this.#run(order.PluginID, { operation: 'create', env: this.#variables(order) });
    const { path, bytes = 0 } = parseAnswer(order.PluginID, output) as { path?: unknown; bytes?: unknown };
    if (typeof path !== 'string' || !path.startsWith('/') || typeof bytes !== 'number')
      throw new AppError(
        'internal',
        `volume plugin ${order.PluginID} must print {"path": "/…", "bytes": 0}, not ${output.trim().slice(0, 200)}`,
      );
    return { path, bytes };
  }

  /** Applies the `mode`, `uid` and `gid` that an update of a `mkdir` volume changes, to its directory only. */
  async update(
    order: HostVolumeRequest,
    before: HostVolumeRequest,
    { path }: CreatedHostVolume,
  ): Promise<void> {
    if (order.PluginID !== mkdirPlugin) return;
    const changed = Object.entries(order.Parameters ?? {}).filter(
      ([key, value]) => before.Parameters?.[key] !== value,
    );
    await setPermissions(path, permissionsOf(Object.fromEntries(changed)));
  }

  async delete(order: HostVolumeRequest, path: string): Promise<void> {
    await deleteSeedRecord(path);
    if (order.PluginID === mkdirPlugin) {
      await rm(basename(path) === order.ID ? path : this.#directoryOf(order), {
        recursive: true,
        force: true,
      });
      return;
    }
    const env = { ...this.#variables(order), DHV_CREATED_PATH: path };
    await this.#run(order.PluginID, { operation: 'delete', env });
  }

  /** Uses the ID, because a name may contain any characters. */
  #directoryOf({ ID }: HostVolumeRequest): string {
    return join(this.#options.volumesDir, ID);
  }

  /** Keeps the recorded path, unless the directory has been moved to the current volumes directory. */
  async #findDirectory(order: HostVolumeRequest, existing: CreatedHostVolume): Promise<CreatedHostVolume> {
    const { exists } = this.#deps;
    const path = this.#directoryOf(order);
    const isMoved = path !== existing.path && !(await exists(existing.path)) && (await exists(path));
    return isMoved ? { ...existing, path } : existing;
  }

  async #makeDirectory(order: HostVolumeRequest): Promise<CreatedHostVolume> {
    const path = this.#directoryOf(order);
    const permissions = permissionsOf({ mode: '0700', ...order.Parameters });
    // Tasks reach volumes by mounts. Local users must not reach the setuid binaries that a container may leave in them.
    await mkdir(this.#options.volumesDir, { recursive: true, mode: 0o700 });
    const isNew = await mkdir(path).then(
      () => true,
      (error: NodeJS.ErrnoException) => {
        if (error.code === 'EEXIST') return false;
        throw error;
      },
    );
    // An existing directory keeps the owner and mode that tasks gave it.
    if (isNew) await setPermissions(path, permissions);
    return { path, bytes: 0 };
  }

  async #executables(): Promise<readonly string[]> {
    if (!this.#deps.supervisor) return [];
    const names = await readdir(this.#options.pluginDir).catch(() => []);
    const found: string[] = [];
    for (const name of names.filter((each) => isVolumePluginName(each) && each !== mkdirPlugin)) {
      const path = join(this.#options.pluginDir, name);
      if (
        await access(path, constants.X_OK).then(
          () => true,
          () => false,
        )
      )
        found.push(name);
    }
    return found;
  }

  async #versionOf(name: string): Promise<string> {
    const output = await this.#run(name, { operation: 'fingerprint', env: {} });
    const { version } = parseAnswer(name, output) as { version?: unknown };
    return typeof version === 'string' ? version : '';
  }

  #variables(order: HostVolumeRequest): Record<string, string> {
    return {
      DHV_VOLUMES_DIR: this.#options.volumesDir,
      DHV_PLUGIN_DIR: this.#options.pluginDir,
      DHV_NAMESPACE: order.VolumeNamespace,
      DHV_VOLUME_NAME: order.Name,
      DHV_VOLUME_ID: order.ID,
      DHV_NODE_ID: order.NodeID,
      DHV_NODE_POOL: order.NodePool,
      DHV_CAPACITY_MIN_BYTES: String(order.CapacityMinBytes),
      DHV_CAPACITY_MAX_BYTES: String(order.CapacityMaxBytes),
      DHV_PARAMETERS: JSON.stringify(order.Parameters),
    };
  }

  /** Runs a plugin and returns its standard output. @throws AppError that quotes its standard error */
  async #run(
    name: string,
    call: { readonly operation: string; readonly env: Readonly<Record<string, string>> },
  ): Promise<string> {
    const { supervisor, clock } = this.#deps;
    // The servers check this too, but a name must never escape the plugin directory.
    if (!isVolumePluginName(name) || !(await this.#executables()).includes(name) || !supervisor)
      throw new AppError('not-found', `there is no volume plugin ${JSON.stringify(name)} on this node`);
    const path = join(this.#options.pluginDir, name);
    const { operation, env } = call;
    const timeoutMs = operation === 'fingerprint' ? fingerprintTimeoutMs : operationTimeoutMs;
    const { stdout, stderr, exitCode, timedOut } = await runPlugin(
      {
        path,
        args: [operation],
        env: { DHV_OPERATION: operation, ...env },
        timeoutMs,
        maxBytes: maxAnswerBytes,
      },
      { supervisor, clock },
    );
    if (timedOut)
      throw new AppError('timeout', `volume plugin ${name} took longer than ${timeoutMs / 1000} s`);
    if (exitCode === 0) return stdout;
    const lastLines = stderr.trim().split('\n').slice(-3).join('; ');
    throw new AppError(
      'unavailable',
      `volume plugin ${name} exited with code ${exitCode}${lastLines === '' ? '' : `: ${lastLines}`}`,
    );
  }
}

/** The mode and owner of a `mkdir` volume's directory. -1 leaves a value as it is. */
interface Permissions {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

function permissionsOf({ mode, uid = '-1', gid = '-1' }: Readonly<Record<string, string>>): Permissions {
  if (mode !== undefined && !/^0?[0-7]{3}$/.test(mode))
    throw new AppError('invalid', `invalid mode ${JSON.stringify(mode)}: use an octal mode such as "0755"`);
  if ([uid, gid].map(Number).some((id) => !Number.isInteger(id) || id < -1))
    throw new AppError('invalid', "a volume's uid and gid must be numbers");
  return { mode: mode === undefined ? -1 : Number.parseInt(mode, 8), uid: Number(uid), gid: Number(gid) };
}

async function setPermissions(path: string, { mode, uid, gid }: Permissions): Promise<void> {
  if (uid !== -1 || gid !== -1) await chown(path, uid, gid);
  if (mode !== -1) await chmod(path, mode);
}

function parseAnswer(name: string, output: string): object {
  try {
    const value: unknown = JSON.parse(output);
    if (typeof value === 'object' && value !== null) return value;
  } catch {
    // Reported below.
  }
  throw new AppError('internal', `volume plugin ${name} must print JSON, not ${output.trim().slice(0, 200)}`);
}
