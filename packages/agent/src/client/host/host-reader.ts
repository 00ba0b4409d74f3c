// SPDX-License-Identifier: MPL-2.0
// The client's read-only view of its host. Fingerprinting and statistics go through it, so that tests can use
// fixtures.

import type { FileSystemUsage } from '#base';

/** An IP address of one of the host's network interfaces. */
export interface HostAddress {
  readonly interface: string;
  readonly address: string;
  /** The network prefix length in bits. */
  readonly prefix: number;
  readonly family: 'ipv4' | 'ipv6';
  readonly mac: string;
  /** Whether it is a loopback address. */
  readonly internal: boolean;
}

/** Read-only access to the host's files, file systems, addresses and kernel information. */
export interface HostReader {
  /** Reads a small file in /proc, /sys or /etc. Returns undefined if that fails. */
  readText(path: string): Promise<string | undefined>;
  /** Lists a directory. Returns an empty list if that fails. */
  list(path: string): Promise<readonly string[]>;
  usage(path: string): Promise<FileSystemUsage | undefined>;
  /** Whether a path exists, following symbolic links. */
  exists(path: string): Promise<boolean>;
  addresses(): readonly HostAddress[];
  hostname(): string;
  /** `uname -s`, in lowercase. */
  kernelName(): string;
  /** `uname -r`. */
  kernelVersion(): string;
  /** `uname -m`. */
  machine(): string;
}
