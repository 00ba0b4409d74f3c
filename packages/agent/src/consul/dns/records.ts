// SPDX-License-Identifier: MPL-2.0
// Converts catalog instances and nodes into DNS records. Pure.

import type { CatalogInstance, CatalogNode } from '@serai/api';
import { parseIp } from '#base';
import type { DnsSettings } from './settings.ts';
import { nameOf } from './wire/encode.ts';
import {
  type AddressRecord,
  type DnsRecord,
  type Name,
  type NameRecord,
  recordType,
  type ServiceRecord,
} from './wire/message.ts';

/** The datacenter and domain that complete DNS names such as `<node>.node.<datacenter>.<domain>`. */
export interface Zone {
  readonly datacenter: string;
  readonly domain: string;
}

/** The service's own, else the node's. */
const addressOf = ({ Service, Node }: CatalogInstance): string => Service.Address || Node.Address;

/** Whether any health check of a service instance is critical. */
export function isCritical({ Checks }: CatalogInstance): boolean {
  return (Checks ?? []).some(({ Status }) => Status === 'critical');
}

/** Creates an A or AAAA record, depending on the address's length. */
export function addressRecord(name: Name, address: Uint8Array, ttl: number): AddressRecord {
  const type = address.length === 4 ? recordType.a : recordType.aaaa;
  return { kind: 'address', name, ttl, type, address };
}

/** Creates a CNAME record, or returns undefined if the target is not a valid DNS name. */
export function aliasRecord(name: Name, text: string, ttl: number): NameRecord | undefined {
  const target = nameOf(text);
  return target && target.length > 0
    ? { kind: 'name', name, ttl, type: recordType.cname, target }
    : undefined;
}

/** Whether a DNS query of type `asked` matches a record of this type. */
export const wants = (asked: number, type: number): boolean => asked === type || asked === recordType.any;

/** The A and AAAA records of service instances, and a CNAME to use if there are none. */
export interface Addresses {
  readonly addresses: readonly AddressRecord[];
  /** The CNAME of the first instance whose address is a host name. */
  readonly alias: NameRecord | undefined;
}

/** Returns the address records of service instances, without duplicates and at most `limit` (0 for all). */
export function addressesOf(
  instances: readonly CatalogInstance[],
  as: { readonly name: Name; readonly ttl: number; readonly type: number; readonly limit: number },
): Addresses {
  const seen = new Set<string>();
  const addresses: AddressRecord[] = [];
  let alias: NameRecord | undefined;
  for (const instance of instances) {
    const text = addressOf(instance);
    if (seen.has(text)) continue;
    seen.add(text);
    const bytes = parseIp(text);
    if (!bytes) {
      alias ??= aliasRecord(as.name, text, as.ttl);
      continue;
    }
    const record = addressRecord(as.name, bytes, as.ttl);
    if (!wants(as.type, record.type)) continue;
    addresses.push(record);
    if (addresses.length === as.limit) break;
  }
  return { addresses, alias };
}

const priority = 1;

/** An SRV record with the records that accompany it. */
export interface SrvWithAdditional {
  readonly record: ServiceRecord;
  /** The target's address record and the node's TXT records. */
  readonly additional: readonly DnsRecord[];
}

/** Returns the SRV records of service instances, one for each distinct node, address and port. */
export function srvRecordsOf(
  instances: readonly CatalogInstance[],
  as: { readonly name: Name; readonly ttl: number; readonly zone: Zone; readonly settings: DnsSettings },
): SrvWithAdditional[] {
  const seen = new Set<string>();
  return instances.flatMap((instance) => {
    const { Node, Service } = instance;
    const key = `${Node.Node}\0${addressOf(instance)}\0${Service.Port}`;
    if (seen.has(key)) return [];
    seen.add(key);
    const target = targetOf(instance, as.zone);
    if (!target) return [];
    const { name, address } = target;
    const record: ServiceRecord = {
      kind: 'service',
      type: recordType.srv,
      name: as.name,
      ttl: as.ttl,
      priority,
      weight: weightOf(instance),
      port: Service.Port & 0xffff,
      target: name,
    };
    return {
      record,
      additional: [
        ...(address ? [addressRecord(name, address, as.ttl)] : []),
        ...(as.settings.nodeMetaText ? textRecords(nodeName(Node.Node, as.zone) ?? name, Node, as.ttl) : []),
      ],
    };
  });
}

function weightOf({ Checks, Service }: CatalogInstance): number {
  const { Passing, Warning } = Service.Weights;
  const weight = (Checks ?? []).some(({ Status }) => Status === 'warning') ? Warning : Passing;
  return Math.min(Math.max(weight, 0), 0xffff);
}

/** A name that leads to the instance: the node's, or one that holds the address of the service. */
function targetOf(
  instance: CatalogInstance,
  zone: Zone,
): { readonly name: Name; readonly address?: Uint8Array } | undefined {
  const { Service, Node } = instance;
  const text = addressOf(instance);
  const address = parseIp(text);
  if (!address) {
    const name = nameOf(text);
    return name && name.length > 0 ? { name } : undefined;
  }
  const name =
    Service.Address === '' || Service.Address === Node.Address
      ? nodeName(Node.Node, zone)
      : nameOf(`${Buffer.from(address).toString('hex')}.addr.${zone.datacenter}.${zone.domain}`);
  return name && { name, address };
}

/** Returns a node's DNS name, or undefined if it is not a valid name. */
export const nodeName = (node: string, { datacenter, domain }: Zone): Name | undefined =>
  nameOf(`${node}.node.${datacenter}.${domain}`);

/** Returns a service's DNS name, or undefined if it is not a valid name. */
export const serviceName = (service: string, { datacenter, domain }: Zone): Name | undefined =>
  nameOf(`${service}.service.${datacenter}.${domain}`);

/**
 * Returns a node's metadata as TXT records: `key=value` (RFC 1464), or only the value for keys that start with
 * `rfc1035-`.
 */
export function textRecords(name: Name, { Meta }: CatalogNode, ttl: number): DnsRecord[] {
  return Object.entries(Meta ?? {}).map(([key, value]) => {
    const text = /^rfc1035-/i.test(key) ? value : `${key.replace(/([`=\s])/g, '`$1')}=${value}`;
    return { kind: 'text', name, ttl, type: recordType.txt, texts: [text] };
  });
}
