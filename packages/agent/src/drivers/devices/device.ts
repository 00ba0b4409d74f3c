// SPDX-License-Identifier: MPL-2.0
// A device of this machine that tasks can be given, and by whom it is found.

/** A device attribute as nodes report it: an integer with a unit, or a string. */
export type DeviceAttribute = { readonly Int: number; readonly Unit: string } | { readonly String: string };

export interface Device {
  readonly vendor: string;
  /** `gpu` */
  readonly type: string;
  /** the model */
  readonly name: string;
  /** no other device of the machine has it */
  readonly id: string;
  /** `0000:3b:00.0`; empty: it is on no PCI bus */
  readonly busId: string;
  readonly attributes: Readonly<Record<string, DeviceAttribute>>;
  /** files below /dev by which programs use it */
  readonly nodes: readonly string[];
  /** what its programs look for; of several devices the values are joined */
  readonly env: Readonly<Record<string, string>>;
}

export interface DeviceSource {
  /** Looks anew. */
  find(): Promise<readonly Device[]>;
  /** As it was found last; looks again for one that was not there. undefined: there is none. */
  get(of: Pick<Device, 'vendor' | 'type' | 'name' | 'id'>): Promise<Device | undefined>;
}

/** The host access that device detection needs. */
export interface DeviceMachine {
  /** undefined: it can't be read */
  readText(path: string): Promise<string | undefined>;
  list(path: string): Promise<readonly string[]>;
  /** what `nvidia-smi` prints; undefined: it is not there, or has no cards */
  nvidiaSmi(args: readonly string[]): Promise<string | undefined>;
}
