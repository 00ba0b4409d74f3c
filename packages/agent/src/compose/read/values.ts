// SPDX-License-Identifier: MPL-2.0
// Reads Compose values in their short and long syntaxes.

import { posix } from 'node:path';
import { AppError, parseDockerSize } from '#base';
import { isSeedMode, mountModeKey, type SeedMode } from '#model';

/** A YAML mapping from a Compose file. */
export type YamlMapping = Readonly<Record<string, unknown>>;

/** Whether a parsed YAML value is a mapping. */
export const isYamlMapping = (value: unknown): value is YamlMapping =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns a parsed YAML value if it is a mapping, or else an empty one. */
export const mappingOf = (value: unknown): YamlMapping => (isYamlMapping(value) ? value : {});

/** Returns a YAML string, number or boolean as a string, or undefined for anything else. */
export function scalarString(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : undefined;
}

/** Whether a Compose boolean is true. An interpolated one is a string. */
export const isYamlTrue = (value: unknown): boolean => /^(true|yes|on|y)$/i.test(scalarString(value) ?? '');

/** Reads a Compose value that is a string or a list of strings. */
export function stringList(value: unknown): string[] {
  const list = Array.isArray(value) ? (value as readonly unknown[]) : [value];
  return list.flatMap((item) => scalarString(item) ?? []);
}

/** Reads key-value pairs written as `{ A: 1 }` or `["A=1"]`. A bare name has no value. */
export function keyValuePairs(value: unknown): Record<string, string | undefined> {
  if (isYamlMapping(value))
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, scalarString(item)]));
  return Object.fromEntries(
    stringList(value).map((line) => {
      const at = line.indexOf('=');
      return at < 0 ? [line, undefined] : [line.slice(0, at), line.slice(at + 1)];
    }),
  );
}

/** Reads Compose key-value pairs, such as labels, in which a bare name has an empty value. */
export function stringMap(value: unknown): Record<string, string> {
  return Object.fromEntries(Object.entries(keyValuePairs(value)).map(([key, item]) => [key, item ?? '']));
}

/** Unlike a shell, Compose knows these escapes, and drops any other backslash in double quotes too. */
const commandEscapes: Readonly<Record<string, string>> = { n: '\n', t: '\t' };

/** Reads a Compose command: a list, or a string that is split into words. As in Compose, it ends at a shell operator. */
export const commandWords = (value: unknown): string[] =>
  typeof value === 'string' ? splitCommand(value).words : stringList(value);

/** Whether a Compose command is a string that goes on after a shell operator, so that the rest is ignored. */
export const isCutCommand = (value: unknown): boolean =>
  typeof value === 'string' && /[^\s;]/.test(splitCommand(value).ignored);

/** Whether a Compose command is a string of several lines, which a shell would run as several commands. */
export const isMultilineCommand = (value: unknown): boolean =>
  typeof value === 'string' && splitCommand(value.trim()).hasLineBreak;

function splitCommand(value: string): { words: string[]; ignored: string; hasLineBreak: boolean } {
  const found: string[] = [];
  let hasLineBreak = false;
  let word: string | undefined;
  let quote = '';
  let at = 0;
  for (; at < value.length; at++) {
    const char = value[at] ?? '';
    if (char === '\\' && quote !== "'") {
      const next = value[++at] ?? '';
      word = (word ?? '') + (commandEscapes[next] ?? next);
    } else if (quote !== '') {
      if (char === quote) quote = '';
      else word = (word ?? '') + char;
    } else if (char === '"' || char === "'") {
      quote = char;
      word ??= '';
    } else if (/[;&|<>]/.test(char)) {
      // The 2 of `2>file` belongs to the operator.
      if (char === '>' && /^\d/.test(word ?? '')) word = undefined;
      break;
    } else if (/\s/.test(char)) {
      if (word !== undefined) found.push(word);
      word = undefined;
      hasLineBreak ||= char === '\n';
    } else word = (word ?? '') + char;
  }
  // Its arguments may hold a password.
  if (quote !== '')
    throw new AppError(
      'invalid',
      `the command that starts with ${JSON.stringify(found[0]?.slice(0, 100) ?? quote)} has no closing ${quote}`,
    );
  if (word !== undefined) found.push(word);
  return { words: found, ignored: value.slice(at), hasLineBreak };
}

/** Reads a Compose size such as `512m` or `1.5gb` as bytes. `what` names it in errors. */
export function sizeInBytes(value: unknown, what: string): number | undefined {
  const text = scalarString(value)?.trim().toLowerCase();
  if (text === undefined || text === '' || text === '-1') return undefined;
  const bytes = parseDockerSize(text);
  if (bytes === undefined) throw new AppError('invalid', `${what} is not a size: ${text}`);
  return bytes;
}

/** One port mapping of a Compose service. */
export interface PortMapping {
  readonly target: number;
  /** Undefined for a dynamic port. */
  readonly published: number | undefined;
  readonly address: string;
  readonly protocol: string;
}

/** Maximum number of ports in the `ports` and `expose` of all services of a Compose project. More are rejected. */
const maxProjectPorts = 1_024;

/** @throws AppError `invalid` if a Compose project has too many ports */
export function checkComposePortCount(count: number): void {
  if (count > maxProjectPorts)
    throw new AppError(
      'invalid',
      `there are more than ${maxProjectPorts} ports: use network_mode host for large ranges`,
    );
}

/** Reads a Compose service's `ports`: `8080:80`, `127.0.0.1:5000-5002:5000-5002/udp`, or the long syntax. */
export function portMappings(value: unknown): PortMapping[] {
  const list = Array.isArray(value)
    ? (value as readonly unknown[])
    : value === undefined || value === null
      ? []
      : [value];
  let count = 0;
  return list.flatMap((item) => {
    if (!isYamlMapping(item)) {
      const range = portRange(scalarString(item) ?? '');
      count += range.length;
      checkComposePortCount(count);
      return range;
    }
    const target = Number(scalarString(item['target']));
    const published = scalarString(item['published']);
    const protocol = scalarString(item['protocol'])?.toLowerCase() ?? 'tcp';
    const address = (scalarString(item['host_ip']) ?? '').replace(/[[\]]/g, '');
    return [
      { target, published: published ? Number(published.split('-')[0]) : undefined, address, protocol },
    ];
  });
}

/** Maximum number of ports in one Compose port range. Larger ranges are rejected. */
const maxPorts = 256;

function portRange(text: string): PortMapping[] {
  const match =
    /^(?:(\[[^\]]+\]|\d+(?:\.\d+){3}|[\da-f]*:[\da-f]*:[\da-f:]*?(?=:\d*(?:-\d+)?:\d[^:]*$))?:)?(?:(\d+(?:-\d+)?)?:)?(\d+(?:-\d+)?)(?:\/(\w+))?$/.exec(
      text.trim(),
    );
  if (!match)
    throw new AppError('invalid', `${JSON.stringify(text)} is not a port mapping: use the form "8080:80"`);
  const [, address = '', outer, inner = '', protocol = 'tcp'] = match;
  const [from = 0, to = from] = inner.split('-').map(Number);
  const [outerFrom] = (outer ?? '').split('-').map(Number);
  if (to - from >= maxPorts)
    throw new AppError(
      'limit',
      `${JSON.stringify(text)} has ${to - from + 1} ports, and the limit is ${maxPorts}`,
    );
  return Array.from({ length: Math.max(0, to - from) + 1 }, (_, at) => ({
    target: from + at,
    published: outer === undefined ? undefined : (outerFrom ?? 0) + at,
    address: address.replace(/[[\]]/g, ''),
    protocol: protocol.toLowerCase(),
  }));
}

/** One volume, bind or tmpfs mount of a Compose service. */
export interface ComposeMount {
  readonly type: 'volume' | 'bind' | 'tmpfs';
  /** Empty for an anonymous volume. */
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
  /** The options of the short syntax other than `ro`, `rw`, `size` and those without effect on Linux. */
  readonly options: readonly string[];
  /** The size of a tmpfs in bytes; undefined for the host's default. */
  readonly size?: number | undefined;
  /** Set by `create_host_path: false`. */
  readonly mustExist?: boolean;
  /** The part of a named volume that is mounted. */
  readonly subpath?: string;
  /** What `x-serai-mount` declares a bind mount's source to hold. */
  readonly holds?: SeedMode | undefined;
}

const otherOptions = (text: string): string[] =>
  text.split(',').filter((each) => !/^(|ro|rw|size=[^%]*|cached|delegated|consistent)$/.test(each));

/** Returns the form in which the targets of mounts are compared: `/data/` and `/srv/../data` are both `/data`. */
export const normalizedTarget = (target: string): string => posix.normalize(target).replace(/(?<=.)\/$/, '');

/** Returns where a config or secret is mounted, given its name and the `target` of its reference. */
export function referenceTarget(section: 'configs' | 'secrets', source: string, target?: string): string {
  if (section === 'configs') return target ?? `/${source}`;
  return target?.startsWith('/') ? target : `/run/secrets/${target ?? source}`;
}

/** Reads a Compose service's `tmpfs` mounts: `/tmp` or `/tmp:size=64m,mode=1777`. */
export function tmpfsMounts(value: unknown): ComposeMount[] {
  return stringList(value).map((text) => {
    const [target = '', options = ''] = text.split(':');
    const size = /(?:^|,)size=([^,%]+)(?=,|$)/.exec(options)?.[1];
    return {
      type: 'tmpfs',
      source: '',
      target,
      readOnly: options.split(',').includes('ro'),
      options: otherOptions(options),
      size: sizeInBytes(size, 'the size of a tmpfs'),
    };
  });
}

/** Reads a Compose file mode: a YAML number, or a string of octal digits. */
export function fileMode(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  const digits = /^(?:0o)?([0-7]{1,5})$/.exec(scalarString(value) ?? '')?.[1];
  if (digits === undefined && value !== undefined && value !== null)
    throw new AppError('invalid', `${JSON.stringify(value)} is not a file mode such as 0440`);
  return digits === undefined ? undefined : Number.parseInt(digits, 8);
}

/** Returns the options of a mount in the long syntax as the short syntax writes them. */
function longOptions(type: ComposeMount['type'], item: YamlMapping): string[] {
  const options = mappingOf(item[type]);
  if (type === 'bind') return stringList([options['propagation'], options['selinux']]);
  if (type === 'tmpfs')
    return options['mode'] === undefined ? [] : [`mode=${fileMode(options['mode'])?.toString(8)}`];
  return isYamlTrue(options['nocopy']) ? ['nocopy'] : [];
}

/** Reads the `x-serai-mount` of a mount in the long syntax. */
function declaredContent(item: YamlMapping): Pick<ComposeMount, 'holds'> {
  const holds = item[mountModeKey] ?? mappingOf(item['bind'])[mountModeKey];
  if (holds === undefined) return {};
  if (isSeedMode(holds) && item['type'] === 'bind') return { holds };

  const problem = isSeedMode(holds) ? 'needs "type: bind"' : 'must be "files" or "data"';
  throw new AppError('invalid', `"${mountModeKey}" of ${scalarString(item['target'])} ${problem}`);
}

/** Reads a Compose service's `volumes`, in the short or long syntax. */
export function volumeMounts(value: unknown): ComposeMount[] {
  const list: readonly unknown[] = [value ?? []].flat();
  return list.map((item) => {
    if (isYamlMapping(item)) {
      const type = scalarString(item['type']) ?? 'volume';
      if (type !== 'volume' && type !== 'bind' && type !== 'tmpfs')
        throw new AppError('invalid', `volume type ${JSON.stringify(type)} is not supported`);
      const source = scalarString(item['source']) ?? '';
      const size =
        type === 'tmpfs' ? sizeInBytes(mappingOf(item['tmpfs'])['size'], 'the size of a tmpfs') : undefined;
      const subpath = scalarString(mappingOf(item['volume'])['subpath']);
      return {
        ...declaredContent(item),
        ...(subpath && { subpath: normalizedTarget(subpath) }),
        type,
        source,
        target: scalarString(item['target']) ?? '',
        readOnly: isYamlTrue(item['read_only']),
        options: longOptions(type, item),
        size,
        ...(scalarString(mappingOf(item['bind'])['create_host_path']) === 'false' && { mustExist: true }),
      };
    }
    // The colon of a Windows drive, as in `C:\data:/data`, separates nothing.
    const [first = '', second, mode = ''] = (scalarString(item) ?? '').split(
      /(?<!^[A-Za-z](?=:[\\/][^:]*:\/)):/,
    );
    if (second === undefined)
      return { type: 'volume', source: '', target: first, readOnly: false, options: [] };
    const type = /^[./~]|:/.test(first) ? 'bind' : 'volume';
    return {
      type,
      source: first,
      target: second,
      readOnly: mode.split(',').includes('ro'),
      options: otherOptions(mode),
    };
  });
}

/** Whether the host address of a published port stands for all addresses. */
export const isAnyAddress = (address: string): boolean => ['', '0.0.0.0', '::', '[::]'].includes(address);

/** Returns the entry `name` of the top-level section `key`. @throws AppError `invalid` if there is none */
export function declarationOf(section: YamlMapping, name: string, key: string): YamlMapping {
  if (Object.hasOwn(section, name)) return mappingOf(section[name]);
  throw new AppError('invalid', `"${name}" is not defined in the top-level "${key}"`);
}

/** Whether a top-level volume, network, config or secret is managed outside the project. */
export const isExternal = ({ external }: YamlMapping): boolean =>
  isYamlTrue(external) || isYamlMapping(external);

/** Returns the entries of `extra_hosts` as `name:address`, without the brackets of an IPv6 address. */
export function extraHostEntries(value: unknown): string[] {
  const entries = isYamlMapping(value)
    ? Object.entries(value).flatMap(([name, to]) => stringList(to).map((each) => `${name}:${each}`))
    : stringList(value).map((each) => each.replace('=', ':'));
  return entries.map((entry) => entry.replace(/^([^[]*):\[(.*)\]$/, '$1:$2'));
}

/** Returns the paths in the `env_file` of services. */
export const envFilePaths = (services: YamlMapping): string[] =>
  Object.values(services)
    .flatMap((service) => [mappingOf(service)['env_file'] ?? []].flat())
    .flatMap((entry) => scalarString(entry) ?? scalarString(mappingOf(entry)['path']) ?? []);
