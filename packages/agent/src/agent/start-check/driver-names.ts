// SPDX-License-Identifier: MPL-2.0
// Finds misspelled driver names and option keys, which would silently leave a driver on or unrestricted.

import { AppError, closestMatch } from '#base';
import { driverNames } from '#drivers';
import type { AgentOptions } from '../options.ts';

const devicePlugins: readonly string[] = ['devices', 'nvidia-gpu', 'nvidia'];
/** Plugins of Nomad whose names resemble a built-in driver's. */
const lookalikes: readonly string[] = ['exec2'];
/** Keys of `client.options` that restrict tasks. */
const restrictions: readonly string[] = [
  'driver.allowlist',
  'driver.denylist',
  'user.allowlist',
  'user.denylist',
  'env.denylist',
];
/** The other keys of `client.options` that have an effect. */
const otherOptions: readonly string[] = [
  'user.checked_drivers',
  'fingerprint.allowlist',
  'fingerprint.denylist',
  'fingerprint.network.disallow_link_local',
  'disk_pressure.evict',
];
const knownOptions = [...restrictions, ...otherOptions];
/** The plugin settings that replace the most common deprecated options, with `%` for the value. */
const replacements: ReadonlyMap<string, string> = new Map([
  ['driver.raw_exec.enable', 'enabled = %'],
  ['docker.privileged.enabled', 'allow_privileged = %'],
  ['docker.volumes.enabled', 'volumes { enabled = % }'],
  ['docker.cleanup.image', 'gc { image = % }'],
  ['docker.cleanup.container', 'gc { container = % }'],
]);

/**
 * Returns warnings about unknown plugins and options; configurations written for Nomad may contain them.
 * @throws AppError `invalid` for a driver name that is close to a known one, or a list with the wrong separator
 */
export function checkDriverNames({ drivers, client }: Pick<AgentOptions, 'drivers' | 'client'>): string[] {
  if (!client) return [];
  // A warning, because the map also carries options of other plugins.
  const misspelledKeys = Object.entries(client.options).flatMap(([key, value]) => {
    // Nomad still maps these deprecated options to plugin settings.
    const plugin = /^(docker)\.|^driver\.(raw_exec)\./.exec(key)?.slice(1).find(Boolean);
    if (plugin) {
      const setting = replacements.get(key)?.replace('%', String(/^(1|t|true)$/i.test(value))) ?? '…';
      return [`client.options "${key}" has no effect; use plugin "${plugin}" { config { ${setting} } }`];
    }
    const meant = knownOptions.includes(key) ? undefined : closestMatch(key, knownOptions);
    return meant === undefined ? [] : [`client.options "${key}" has no effect; did you mean "${meant}"?`];
  });
  for (const key of ['driver.denylist', 'user.checked_drivers'])
    for (const name of (client.options[key] ?? '').split(',')) {
      rejectEmbedded(name.trim(), driverNames, `client.options "${key}"`);
      rejectMisspelled(name.trim(), `client.options "${key}"`);
    }
  for (const name of (client.options['user.denylist'] ?? '').split(','))
    rejectEmbedded(name.trim(), ['root'], 'client.options "user.denylist"');
  const unknown = Object.keys(drivers.plugins).filter(
    (name) => !driverNames.includes(name) && !devicePlugins.includes(name),
  );
  for (const name of unknown) rejectMisspelled(name, `plugin "${name}"`);
  return [
    ...misspelledKeys,
    ...(String(drivers.plugins['podman']?.['recover_stopped']) === 'true'
      ? ['"recover_stopped" of plugin "podman" has no effect: a stopped container is replaced by a new one']
      : []),
    ...unknown.map((name) => `plugin "${name}" has no effect: the drivers are ${driverNames.join(', ')}`),
  ];
}

function rejectMisspelled(name: string, where: string): void {
  if (driverNames.includes(name) || lookalikes.includes(name)) return;
  const meant = closestMatch(name, driverNames);
  if (meant !== undefined)
    throw new AppError('invalid', `${where}: there is no driver "${name}"; did you mean "${meant}"?`);
}

/** Rejects an entry such as "docker exec" or "nomad-driver-podman", which contains a known name but does not match it. */
function rejectEmbedded(entry: string, known: readonly string[], where: string): void {
  const words = entry.replace(/^nomad-driver-/, '').split(/[\s;]+/);
  if (known.includes(entry) || !words.some((word) => known.includes(word))) return;
  throw new AppError('invalid', `${where}: "${entry}" matches nothing; write "${words.join(',')}"`);
}
