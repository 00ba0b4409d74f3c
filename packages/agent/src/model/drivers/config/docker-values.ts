// SPDX-License-Identifier: MPL-2.0
// The syntax of single values in a Docker task's `config` block. Each `…Error` function returns a message for an invalid
// value, or undefined. Pure.

import { allocAddressKeyword } from '@serai/api';
import { parseIp } from '#base';
import { hasRuntimeVariable, quoteConfigValue as quoted } from './config-schema.ts';

/** `[host[:port]/]path`. Excludes `..`, which would change the API path, and Podman's transports such as `dir:/path`. */
const repositoryPattern = /^((\w[\w.-]*|\[[\da-fA-F:]+\])(:\d+)?\/)?\w[\w.-]*(\/\w[\w.-]*)*$/;
/** Podman reads `<transport>:<path>` as an image in the node's file system or storage. */
const transportPattern =
  /^(containers-storage|dir|docker-archive|docker-daemon|oci|oci-archive|ostree|sif|tarball):/;

/** Maximum length in characters of a Docker image reference. Longer ones are rejected. */
const maxImageLength = 1024;

/** The mount propagation modes that Docker accepts. */
export const dockerPropagationModes: readonly string[] = [
  'private',
  'rprivate',
  'shared',
  'rshared',
  'slave',
  'rslave',
];

/** Splits a Docker image reference. A missing tag or digest is ''. Returns undefined if the reference is invalid. */
export function splitDockerImage(
  text: string,
): Readonly<Record<'name' | 'repository' | 'tag' | 'digest', string>> | undefined {
  if (text.length > maxImageLength) return undefined;
  const name = text.trim().replace(/^(https?|docker):\/\//i, '');
  const [withTag = '', digest = '', ...more] = name.split('@');
  const colon = withTag.indexOf(':', withTag.lastIndexOf('/') + 1);
  const repository = colon < 0 ? withTag : withTag.slice(0, colon);
  const tag = colon < 0 ? '' : withTag.slice(colon + 1);
  const isDigest = digest === '' || /^[a-z0-9]+:[0-9a-f]{32,}$/.test(digest);
  const isTag = colon < 0 || /^\w[\w.-]{0,127}$/.test(tag);
  const isName = repositoryPattern.test(repository) && !transportPattern.test(name);
  return isName && more.length === 0 && isDigest && isTag ? { name, repository, tag, digest } : undefined;
}

/** Returns the error message for an invalid Docker image reference. */
export function dockerImageError(text: string): string | undefined {
  if (splitDockerImage(text)) return undefined;
  return `"image" must be like "redis:7" or "registry.example.com/team/app:1.2", not ${quoted(text)}`;
}

/** Returns the error message for a relative target of a Docker mount. The driver reports unset variables by name. */
export function mountTargetError(target: string): string | undefined {
  if (target.startsWith('/') || hasRuntimeVariable(target)) return undefined;
  return `the mount target ${quoted(target)} must be an absolute path`;
}

/** Returns the error message for an unknown propagation mode of a Docker mount. */
export function mountPropagationError(mode: string): string | undefined {
  if (mode === '' || dockerPropagationModes.includes(mode)) return undefined;
  return `"propagation" of a mount must be one of ${dockerPropagationModes.join(', ')}, not ${quoted(mode)}`;
}

/** Returns the error message for an entry of a Docker task's `volumes` that is not `source:target[:options]`. */
export function volumeEntryError(text: string): string | undefined {
  const [source = '', target = '', , ...ignored] = text.split(':');
  if (source !== '' && target.startsWith('/') && ignored.every((word) => /^[a-z]+$/i.test(word)))
    return undefined;
  return `${quoted(text)} in "volumes" must be like "local/site.conf:/etc/site.conf", optionally followed by comma-separated options such as ":ro" or ":ro,rslave"`;
}

/** Returns the error message for an entry of a Docker task's `port_map` that is not a port number. */
export function portMapError(to: string, label: string): string | undefined {
  const port = Number(to);
  if (Number.isInteger(port) && port >= 1 && port <= 65_535) return undefined;
  return `"port_map" needs a port number for ${quoted(label)}, not ${quoted(to)}`;
}

/** The resource limits of getrlimit(2), as Docker names them. */
const ulimitNames: ReadonlySet<string> = new Set(
  'as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack'.split(
    ' ',
  ),
);

/** Returns the error message for an entry of a Docker task's `ulimit` that is not like `nofile = "2048:4096"`. */
export function ulimitError(value: string, name: string): string | undefined {
  if (!ulimitNames.has(name)) return `"ulimit" has no limit ${quoted(name)}; use a name like "nofile"`;
  if (!/^(-1|\d{1,15})(:(-1|\d{1,15}))?$/.test(value))
    return `"ulimit" ${name} must be a number, or two like "2048:4096", not ${quoted(value)}`;
  const [soft = 0, hard = soft] = value
    .split(':')
    .map((limit) => (limit === '-1' ? Infinity : Number(limit)));
  return soft > hard ? `"ulimit" ${name} has a soft limit above its hard limit: ${quoted(value)}` : undefined;
}

/** Splits Docker's `name:address` of `extra_hosts`. An IPv6 address contains colons too. Both are '' if it is invalid. */
export function splitExtraHost(entry: string): { readonly name: string; readonly address: string } {
  const [, name = '', address = ''] = /^([^\s:=]+)[:=](\S+)$/.exec(entry.trim()) ?? [];
  return { name, address: address.replace(/^\[|\]$/g, '') };
}

/** Returns the error message for an entry of a Docker task's `extra_hosts` that is not a name and an address. */
export function extraHostError(entry: string): string | undefined {
  const { address } = splitExtraHost(entry);
  if (address === 'host-gateway' || address === allocAddressKeyword || parseIp(address)) return undefined;
  return `"extra_hosts" must be like "db.example.com:10.0.0.7", not ${quoted(entry)}`;
}

/** Returns the error message for an entry of a Docker task's `dns_servers` that is not an IP address. */
export function dnsServerError(entry: string): string | undefined {
  return parseIp(entry) ? undefined : `"dns_servers" must be IP addresses, not ${quoted(entry)}`;
}

/** Returns the error message for a Docker task's `cpuset_cpus` that is not a list of CPUs. */
export function cpusetError(list: string): string | undefined {
  const isList = list === '' || list.split(',').every((part) => /^\d+(-\d+)?$/.test(part.trim()));
  return isList ? undefined : `"cpuset_cpus" must be like "0-3,8", not ${quoted(list)}`;
}

/** Returns the error message for a Docker task's `work_dir` that is not an absolute path. */
export function workDirError(path: string): string | undefined {
  return path === '' || path.startsWith('/')
    ? undefined
    : `"work_dir" must be an absolute path, not ${quoted(path)}`;
}
