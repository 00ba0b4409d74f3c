// SPDX-License-Identifier: MPL-2.0
// A DNS message as values (RFC 1035, 2782, 6891).

/** A DNS name as its labels from left to right, with one character per byte. The root has no labels. */
export type Name = readonly string[];

/** The codes of DNS record types. */
export const recordType = {
  a: 1,
  ns: 2,
  cname: 5,
  soa: 6,
  ptr: 12,
  txt: 16,
  aaaa: 28,
  srv: 33,
  opt: 41,
  axfr: 252,
  any: 255,
} as const;

/** DNS response codes (RCODE). */
export const responseCode = {
  noError: 0,
  formatError: 1,
  serverFailure: 2,
  noSuchName: 3,
  notImplemented: 4,
  refused: 5,
  /** An extended code, which needs an OPT record. */
  badVersion: 16,
} as const;

/** The DNS class IN. */
export const internetClass = 1;

interface RecordHead {
  readonly name: Name;
  /** In seconds. */
  readonly ttl: number;
  readonly type: number;
}
/** A DNS A or AAAA record. */
export interface AddressRecord extends RecordHead {
  readonly kind: 'address';
  /** 4 or 16 bytes */
  readonly address: Uint8Array;
}
/** A DNS record whose data is a name: NS, CNAME or PTR. */
export interface NameRecord extends RecordHead {
  readonly kind: 'name';
  readonly target: Name;
}
/** A DNS SRV record. */
export interface ServiceRecord extends RecordHead {
  readonly kind: 'service';
  readonly priority: number;
  readonly weight: number;
  readonly port: number;
  readonly target: Name;
}
/** A DNS TXT record. */
export interface TextRecord extends RecordHead {
  readonly kind: 'text';
  readonly texts: readonly string[];
}
/** A DNS SOA record. */
export interface AuthorityRecord extends RecordHead {
  readonly kind: 'authority';
  readonly server: Name;
  readonly mailbox: Name;
  /** Serial, refresh, retry, expire and minimum. */
  readonly numbers: readonly [number, number, number, number, number];
}
/** A DNS record of a type that is not parsed, as received from a recursor. */
export interface OtherRecord extends RecordHead {
  readonly kind: 'other';
  readonly data: Uint8Array;
}
/** A DNS resource record of any type. */
export type DnsRecord =
  | AddressRecord
  | NameRecord
  | ServiceRecord
  | TextRecord
  | AuthorityRecord
  | OtherRecord;

/** An entry in the question section of a DNS message. */
export interface Question {
  readonly name: Name;
  readonly type: number;
  readonly class: number;
}

/** The EDNS client subnet option (RFC 7871), which identifies the client for which a resolver is querying. */
export interface ClientSubnet {
  readonly family: number;
  readonly sourceBits: number;
  readonly address: Uint8Array;
}

/** The EDNS settings in a DNS message's OPT record. */
export interface EdnsOptions {
  readonly version: number;
  /** The maximum UDP response size in bytes. */
  readonly udpSize: number;
  readonly subnet?: ClientSubnet;
}

/** A decoded DNS query or response. */
export interface DnsMessage {
  readonly id: number;
  readonly isResponse: boolean;
  readonly opcode: number;
  readonly truncated: boolean;
  readonly recursionDesired: boolean;
  readonly code: number;
  readonly questions: readonly Question[];
  readonly answers: readonly DnsRecord[];
  readonly extension: EdnsOptions | undefined;
}

/** The code and records of a DNS response, before encoding. */
export interface DnsReply {
  readonly code: number;
  readonly answers: readonly DnsRecord[];
  readonly authority: readonly DnsRecord[];
  readonly additional: readonly DnsRecord[];
  /** Whether this server is authoritative for the name (the AA flag). */
  readonly authoritative: boolean;
}
