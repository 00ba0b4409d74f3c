// SPDX-License-Identifier: MPL-2.0
// Parses a DNS name into a catalog lookup. Pure.

import { formatIp } from '#base';
import { type Name, recordType } from './wire/message.ts';

/** The catalog lookup that a DNS name stands for. A `datacenter` of '' means the local one. */
export type Lookup =
  | { readonly kind: 'node'; readonly node: string; readonly datacenter: string }
  | {
      readonly kind: 'service';
      readonly service: string;
      /** '' : any */
      readonly tag: string;
      readonly datacenter: string;
      readonly connect: boolean;
      /** Absent if the name has none. */
      readonly namespace?: string;
    }
  /** A mesh service's virtual address. The namespace is absent if the name has none. */
  | { readonly kind: 'virtual'; readonly service: string; readonly namespace?: string }
  | { readonly kind: 'query'; readonly query: string; readonly datacenter: string }
  | { readonly kind: 'address'; readonly address: Uint8Array }
  /** The domain itself. */
  | { readonly kind: 'domain' }
  /** `dc1.consul`: an empty non-terminal if that datacenter exists. */
  | { readonly kind: 'datacenter'; readonly datacenter: string }
  /** An empty non-terminal: it has no records, but must not get NXDOMAIN (RFC 8020). */
  | { readonly kind: 'empty' }
  /** A name in the catalog's domain that has no valid form. */
  | { readonly kind: 'none' }
  /** A reverse (PTR) lookup. */
  | { readonly kind: 'reverse'; readonly address: string }
  /** A name outside the catalog's domains. */
  | { readonly kind: 'foreign' };

const kinds = new Set(['node', 'service', 'connect', 'query', 'addr', 'ingress', 'virtual']);
const none: Lookup = { kind: 'none' };

/**
 * A queried Consul DNS name, such as `web.service.consul`, parsed into what to look up in the catalog and the domain
 * that it is in.
 */
export interface LookupResult {
  readonly lookup: Lookup;
  /** The catalog domain that the name is in, which the response uses too. */
  readonly domain: string;
}

/** Parses a queried DNS name, such as `web.service.consul`, into a catalog lookup. */
export function lookupOf(name: Name, type: number, domains: readonly [string, ...string[]]): LookupResult {
  const labels = name.map(textOf);
  const reverse = reverseAddress(labels);
  if (reverse !== undefined) return { lookup: { kind: 'reverse', address: reverse }, domain: domains[0] };
  // Where one domain ends like another, the longer one is meant.
  const [domain] = domains
    .filter((each) => endsWith(labels, each.split('.')))
    .sort((a, b) => b.length - a.length);
  if (domain === undefined) return { lookup: { kind: 'foreign' }, domain: domains[0] };
  return { lookup: inDomain(labels.slice(0, labels.length - domain.split('.').length), type), domain };
}

/** Names are compared without case; users write theirs in UTF-8. */
function textOf(label: string): string {
  return (/^[\x20-\x7e]*$/.test(label) ? label : Buffer.from(label, 'latin1').toString('utf8')).toLowerCase();
}

const endsWith = (labels: readonly string[], end: readonly string[]): boolean =>
  labels.length >= end.length && end.every((label, i) => labels[labels.length - end.length + i] === label);

/** As in Consul Enterprise, `<namespace>.ns` follows `service`, before or after the datacenter. */
function inDomain(labels: readonly string[], type: number): Lookup {
  const at = labels.at(-1) === 'dc' && labels.at(-3) === 'ns' ? labels.length - 3 : labels.length - 1;
  if (labels[at] !== 'ns') return inNamespace(labels, type);
  const rest = labels.toSpliced(Math.max(0, at - 1), 2);
  const lookup = at < 2 ? ({ kind: 'empty' } as const) : inNamespace(rest, type);
  if (lookup.kind === 'service' || lookup.kind === 'virtual')
    return { ...lookup, namespace: labels[at - 1] ?? '' };
  return lookup.kind === 'empty' ? lookup : none;
}

function inNamespace(labels: readonly string[], type: number): Lookup {
  if (labels.length === 0) return { kind: 'domain' };
  for (let at = labels.length - 1; at >= 0; at--) {
    const label = labels[at] ?? '';
    if (kinds.has(label)) {
      const datacenter = datacenterOf(labels.slice(at + 1));
      return datacenter === undefined ? none : ofKind(label, { parts: labels.slice(0, at), datacenter });
    }
    // `_web._tcp.consul`: such a name needs no "service", but only for SRV.
    if (type === recordType.srv && label.startsWith('_')) {
      const datacenter = datacenterOf(labels.slice(at + 1));
      return datacenter === undefined ? none : service(labels.slice(0, at + 1), datacenter, false);
    }
  }
  return withoutKind(labels);
}

/** Parses a name without a label such as `service`. It has no records of this type, but names at or below it may. */
function withoutKind(labels: readonly string[]): Lookup {
  // `_web._tcp.consul` has SRV records, and a resolver that minimizes names asks for its A records first.
  const marked = labels.slice(0, 2).findLastIndex((label) => label.startsWith('_')) + 1;
  const datacenter = datacenterOf(labels.slice(marked));
  if (datacenter === undefined) return none;
  return datacenter === '' || datacenter === 'dc' ? { kind: 'empty' } : { kind: 'datacenter', datacenter };
}

/** `dc1` or, newer, `dc1.dc`; undefined: a place that we know nothing of, such as a partition. */
function datacenterOf(labels: readonly string[]): string | undefined {
  const [first, second] = labels;
  if (labels.length <= 1) return first ?? '';
  return labels.length === 2 && second === 'dc' ? first : undefined;
}

function ofKind(
  kind: string,
  at: { readonly parts: readonly string[]; readonly datacenter: string },
): Lookup {
  const { parts, datacenter } = at;
  if (parts.length === 0) return { kind: 'empty' };
  switch (kind) {
    case 'node':
      return { kind: 'node', node: parts.join('.'), datacenter };
    case 'service':
      return service(parts, datacenter, false);
    case 'connect':
      return service(parts, datacenter, true);
    case 'query':
      return { kind: 'query', query: queryName(parts), datacenter };
    case 'virtual':
      return parts.length === 1 && datacenter === '' ? { kind: 'virtual', service: parts[0] ?? '' } : none;
    case 'addr':
      return address(parts);
    default:
      return none;
  }
}

function service(parts: readonly string[], datacenter: string, connect: boolean): Lookup {
  const [first = '', second = ''] = parts;
  if (parts.length === 2 && first.startsWith('_') && second.startsWith('_')) {
    const tag = second.slice(1);
    return { kind: 'service', service: first.slice(1), tag: tag === 'tcp' ? '' : tag, datacenter, connect };
  }
  // A tag may hold dots, the name of a service not.
  return {
    kind: 'service',
    service: parts.at(-1) ?? '',
    tag: parts.slice(0, -1).join('.'),
    datacenter,
    connect,
  };
}

/** `_name._tcp` as RFC 2782 wants it, else the name; both may hold dots. */
function queryName(parts: readonly string[]): string {
  const isMarked = parts.length > 1 && parts[0]?.startsWith('_') && parts.at(-1)?.startsWith('_');
  return isMarked ? parts.slice(0, -1).join('.').slice(1) : parts.join('.');
}

function address(parts: readonly string[]): Lookup {
  const [hex = ''] = parts;
  if (parts.length !== 1 || !/^([0-9a-f]{8}|[0-9a-f]{32})$/.test(hex)) return none;
  return { kind: 'address', address: Buffer.from(hex, 'hex') };
}

/** `2.0.0.10.in-addr.arpa` → `10.0.0.2`; undefined for another name. */
function reverseAddress(labels: readonly string[]): string | undefined {
  const [family, top] = labels.slice(-2);
  if (top !== 'arpa') return undefined;
  const digits = labels.slice(0, -2).reverse();
  if (family === 'in-addr')
    return digits.length === 4 && digits.every((each) => /^\d{1,3}$/.test(each) && Number(each) < 256)
      ? digits.map(Number).join('.')
      : undefined;
  if (family !== 'ip6' || digits.length !== 32 || !digits.every((each) => /^[0-9a-f]$/.test(each)))
    return undefined;
  return formatIp(Buffer.from(digits.join(''), 'hex'), { expanded: true });
}
