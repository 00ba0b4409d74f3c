// SPDX-License-Identifier: MPL-2.0
// Parses and validates the qemu driver's plugin and task configuration.

import { AppError } from '#base';
import { deniedQemuArgument } from '#model';
import {
  boolField,
  type ConfigOf,
  parseDriverConfig,
  required,
  stringField,
  stringListField,
  stringMapField,
} from '../config/config-schema.ts';
import type { PluginConfig } from '../driver-factory.ts';

const name = 'qemu';
const accelerators = ['tcg', 'kvm'];
const interfaces = ['ide', 'scsi', 'sd', 'mtd', 'floppy', 'pflash', 'virtio', 'none'];
/** Highest guest port in a QEMU port mapping. Higher values are rejected. */
const maxPort = 65_535;

const pluginFields = {
  enabled: boolField(true),
  sandbox: boolField(true),
  no_pivot_root: boolField(),
  image_paths: stringListField(),
  args_allowlist: stringListField(),
  emulators_allowlist: stringListField(),
};
/** The schema of a qemu task's `config` block. */
export const fields = {
  image_path: required(stringField()),
  accelerator: stringField('tcg'),
  drive_interface: stringField('ide'),
  emulator: stringField(),
  machine_type: stringField('pc'),
  graceful_shutdown: boolField(),
  guest_agent: boolField(),
  args: stringListField(),
  port_map: stringMapField(),
};

/** The parsed `plugin "qemu"` block. */
export type QemuPlugin = ConfigOf<typeof pluginFields>;
/** A qemu task's parsed `config` block. */
export type QemuConfig = ConfigOf<typeof fields>;

/** Parses the qemu driver's plugin block. @throws AppError `invalid` */
export function readQemuPlugin(config: PluginConfig): QemuPlugin {
  return parseDriverConfig(`config of plugin ${name}`, pluginFields, config);
}

/**
 * Parses a qemu task's `config` block.
 * @throws AppError `invalid`, or `denied` for what the plugin block does not allow
 */
export function readQemuConfig(config: Readonly<Record<string, unknown>>, plugin: QemuPlugin): QemuConfig {
  const what = `config of driver ${name}`;
  const parsed = parseDriverConfig(what, fields, config);
  if (parsed.image_path === '') throw new AppError('invalid', `"image_path" in ${what} must not be empty`);
  checkOneOf(parsed.accelerator, accelerators, `"accelerator" in ${what}`);
  checkOneOf(parsed.drive_interface, interfaces, `"drive_interface" in ${what}`);
  if (!/^[\w.-]+$/.test(parsed.machine_type))
    throw new AppError(
      'invalid',
      `"machine_type" in ${what} must be a name like "q35", not ${JSON.stringify(parsed.machine_type)}`,
    );
  for (const [label, port] of Object.entries(parsed.port_map))
    if (!/^\d+$/.test(port) || Number(port) < 1 || Number(port) > maxPort)
      throw new AppError(
        'invalid',
        `port ${JSON.stringify(port)} of ${label} in ${what} must be from 1 to ${maxPort}`,
      );
  checkArguments(parsed.args, plugin.args_allowlist);
  checkEmulator(parsed.emulator, plugin.emulators_allowlist);
  return parsed;
}

function checkOneOf(value: string, allowed: readonly string[], what: string): void {
  if (!allowed.includes(value))
    throw new AppError(
      'invalid',
      `${what} must be one of ${allowed.join(', ')}, not ${JSON.stringify(value)}`,
    );
}

function checkArguments(args: readonly string[], allowed: readonly string[]): void {
  const refused = deniedQemuArgument(args, allowed);
  if (refused !== undefined)
    throw new AppError(
      'denied',
      `driver ${name} does not allow the argument ${JSON.stringify(refused)}: ` +
        `this client allows it with plugin "${name}" { config { args_allowlist = [...] } }`,
    );
}

function checkEmulator(emulator: string, allowed: readonly string[]): void {
  if (emulator === '') return;
  if (!/^qemu-system-[a-z0-9_]+$/.test(emulator))
    throw new AppError(
      'invalid',
      `emulator ${JSON.stringify(emulator)} must be a name like "qemu-system-x86_64"`,
    );
  if (allowed.length > 0 && !allowed.includes(emulator))
    throw new AppError(
      'denied',
      `driver ${name} does not allow the emulator ${emulator}: ` +
        `this client allows it with plugin "${name}" { config { emulators_allowlist = [...] } }`,
    );
}
