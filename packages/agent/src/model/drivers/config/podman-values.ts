// SPDX-License-Identifier: MPL-2.0
// The syntax of single values in a Podman task's `config` block. Each `…Error` function returns a message for an invalid
// value, or undefined. Pure.

import { parseDockerSize } from '#base';
import { quoteConfigValue as quoted } from './config-schema.ts';
import { dockerImageError } from './docker-values.ts';

/** Without `bind`, `remount` and the like, with which the runtime would mount something other than a new tmpfs. */
const tmpfsOption =
  /^(r[ow]|U|(no)?(exec|tmpcopyup)|nosuid|nodev|noatime|size=\d+[kmgKMG%]?|mode=[0-7]{3,4})$/;

/** Returns the path in a Podman task's `image` if that names an archive, as in `oci-archive:local/app.tar`. */
export function podmanArchivePath(image: string): string | undefined {
  return /^(?:oci|docker)-archive:(?:\/\/(?=\/))?(.*)$/s.exec(image.trim())?.[1];
}

/** Whether the path of a Podman image archive is in the task's `local` directory rather than elsewhere on the host. */
export function isTaskArchive(path: string): boolean {
  return /^\/?local\//.test(path);
}

/** Returns the error message for a Podman task's `image` that is neither an image reference nor an archive. */
export function podmanImageError(image: string): string | undefined {
  const path = podmanArchivePath(image);
  if (path === undefined) return dockerImageError(image);
  if ((isTaskArchive(path) || path.startsWith('/')) && !path.split('/').includes('..')) return undefined;
  return `the archive in "image" must be in the task's local directory, like "oci-archive:local/app.tar", or have an absolute path, not ${quoted(path)}`;
}

/** Parses a size in Podman's notation, such as `100m`, into bytes. Returns undefined if it is empty or invalid. */
export function parsePodmanSize(text: string): number | undefined {
  const bytes = /^\d{1,15}[kmg]?b?$/i.test(text.trim()) ? parseDockerSize(text) : undefined;
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

/** Returns the error message for a Podman task's option `key` if it is not a size. */
export function podmanSizeError(key: string, text: string): string | undefined {
  if (text === '' || parsePodmanSize(text) !== undefined) return undefined;
  return `"${key}" must be a size like "100m", with the unit b, k, m or g, not ${quoted(text)}`;
}

/** Returns the error message for an entry of a Podman task's `tmpfs` that is not `/path[:options]`. */
export function tmpfsEntryError(entry: string): string | undefined {
  const [path = '', options, ...more] = entry.split(':');
  if (!path.startsWith('/') || more.length > 0)
    return `${quoted(entry)} in "tmpfs" must be like "/tmp" or "/tmp:size=64m,noexec"`;
  const unknown = options?.split(',').find((option) => !tmpfsOption.test(option));
  if (unknown === undefined) return undefined;
  return `"tmpfs" has no option ${quoted(unknown)}; use size, mode, ro, rw, exec, noexec, nosuid, nodev, notmpcopyup, or U to make the container's user its owner`;
}

/** The options of `podman run --volume`. Values with a variable are left to the client. */
const volumeOption =
  /^(|r[wo]|[zZOU]|(no)?(copy|dev|exec|suid)|noatime|no-dereference|r?(bind|shared|slave|private|unbindable)|(idmap|upperdir|workdir)(=.*)?|.*\$\{.*)$/;

/** Returns the error message for an entry of a Podman task's `volumes` with an unknown option, or an overlay. */
export function podmanVolumeOptionError(entry: string): string | undefined {
  const options = entry.split(':')[2]?.split(',') ?? [];
  const unknown = options.find((option) => !volumeOption.test(option));
  if (unknown !== undefined)
    return `${quoted(entry)} in "volumes": Podman has no mount option ${quoted(unknown)}; common ones are ro, z, U and noexec`;
  // Podman accepts the option on a bind mount but ignores it.
  if (!options.includes('O')) return undefined;
  return `${quoted(entry)} in "volumes": the overlay option "O" is not supported, and writes would change the source; use "ro"`;
}

/** Returns the error message for an entry of a Podman task's `devices` that is not `host[:container][:permissions]`. */
export function deviceEntryError(entry: string): string | undefined {
  if (/^[^:]+(:\/[^:]*)?(:[rwm]{1,3})?$/.test(entry)) return undefined;
  return `${quoted(entry)} in "devices" must be like "/dev/net/tun" or "/dev/sdb:/dev/xvdb:rw"`;
}

/** Returns the error message for an unknown entry of a Podman task's `security_opt`. */
export function podmanSecurityOptionError(option: string): string | undefined {
  if (
    /^(no-new-privileges([:=](true|false))?|(apparmor|label|seccomp|mask|unmask|proc-opts)=.+)$/.test(option)
  )
    return undefined;
  return `"security_opt" must be no-new-privileges, or begin with apparmor=, label=, seccomp=, mask=, unmask= or proc-opts=, not ${quoted(option)}`;
}

/** Returns the error message for a Podman task's `userns` that is not a user namespace mode. */
export function userNamespaceError(mode: string): string | undefined {
  const modes =
    /^(|host|nomap|auto(:size=\d{1,10})?|keep-id(:[ug]id=\d{1,10}(,[ug]id=\d{1,10})?)?|container:[\w.-]+|ns:\/.+)$/;
  if (modes.test(mode)) return undefined;
  return `"userns" must be like "auto", "auto:size=65536", "keep-id", "keep-id:uid=200,gid=210", "nomap", "host", "container:<name>" or "ns:<path>", not ${quoted(mode)}`;
}

/** Returns the error message for a Podman log driver that is unknown. */
export function podmanLogDriverError(driver: string): string | undefined {
  if (['', 'nomad', 'journald'].includes(driver)) return undefined;
  return `the log driver must be "nomad" or "journald", not ${quoted(driver)}`;
}
