// SPDX-License-Identifier: MPL-2.0
// Assigns a node's devices to the tasks of a group. Pure.

import type {
  Affinity,
  AllocatedDeviceResource,
  Constraint,
  Node,
  NodeDeviceResource,
  RequestedDevice,
  TaskGroup,
} from '@serai/api';
import { deviceKey, matchesDevice } from '#model';
import { comparisonOf } from './operators.ts';

/** A task's request for devices. */
export interface DeviceAsk {
  readonly task: string;
  readonly device: RequestedDevice;
}

/** The devices, such as GPUs, that the scheduler assigned to one allocation, by task name. */
export type AssignedDevices = ReadonlyMap<string, readonly AllocatedDeviceResource[]>;

/** Returns the device requests of all tasks in a group. */
export function deviceAsks(group: TaskGroup): readonly DeviceAsk[] {
  return (group.Tasks ?? []).flatMap((task) =>
    (task.Resources?.Devices ?? []).map((device) => ({ task: task.Name, device })),
  );
}

/**
 * Assigns a node's free devices, such as GPUs, to a task group's requests, or returns undefined if too few are free.
 * `held` identifies the devices already in use.
 */
export function assignDevices(
  node: Node,
  asks: readonly DeviceAsk[],
  held: ReadonlySet<string>,
): AssignedDevices | undefined {
  const taken = new Set(held);
  const given = new Map<string, AllocatedDeviceResource[]>();
  for (const { task, device } of asks) {
    const chosen = choose(node, device, taken);
    if (!chosen) return undefined;
    for (const id of chosen.DeviceIDs ?? []) taken.add(deviceKey(chosen, id));
    given.set(task, [...(given.get(task) ?? []), chosen]);
  }
  return given;
}

/** All of one kind: the one that the affinities prefer, else the first that has enough. */
function choose(
  node: Node,
  asked: RequestedDevice,
  taken: ReadonlySet<string>,
): AllocatedDeviceResource | undefined {
  let best: { readonly score: number; readonly device: AllocatedDeviceResource } | undefined;
  for (const kind of node.NodeResources?.Devices ?? []) {
    if (!matchesDevice(asked.Name, kind)) continue;
    if (!(asked.Constraints ?? []).every((rule) => matches(rule, kind))) continue;
    const free = (kind.Instances ?? []).filter(
      ({ ID, Healthy }) => Healthy && !taken.has(deviceKey(kind, ID)),
    );
    if (free.length < asked.Count) continue;
    const score = (asked.Affinities ?? [])
      .filter((rule) => matches(rule, kind))
      .reduce((sum, rule) => sum + rule.Weight, 0);
    if (best && best.score >= score) continue;
    const { Vendor, Type, Name } = kind;
    const DeviceIDs = free.slice(0, asked.Count).map(({ ID }) => ID);
    best = { score, device: { Vendor, Type, Name, DeviceIDs } };
  }
  return best?.device;
}

function matches(rule: Constraint | Affinity, device: NodeDeviceResource): boolean {
  const left = readTarget(rule.LTarget, device);
  const right = readTarget(rule.RTarget, device);
  const a = amountOf(left);
  const b = amountOf(right);
  const compare = comparisonOf(rule.Operand);
  // 11 GiB are more than 4000 MiB
  return (
    compare?.(...(a && b && a.of === b.of ? ([a.text, b.text] as const) : ([left, right] as const))) ?? false
  );
}

/** `${device.attr.memory}`, `${device.model}` and the like, or the text itself. */
function readTarget(target: string, device: NodeDeviceResource): string | undefined {
  const name = /^\$\{device\.(.+)\}$/.exec(target)?.[1];
  if (name === undefined) return target;
  if (name === 'vendor') return device.Vendor;
  if (name === 'type') return device.Type;
  if (name === 'model') return device.Name;
  if (name === 'ids') return (device.Instances ?? []).map(({ ID }) => ID).join(',');
  const attribute = name.startsWith('attr.') ? device.Attributes?.[name.slice('attr.'.length)] : undefined;
  return textOf(attribute);
}

/** An attribute has one of these, and perhaps a unit. */
function textOf(attribute: unknown): string | undefined {
  if (typeof attribute !== 'object' || attribute === null) return undefined;
  const { Int, Float, String: text, Bool, Unit = '' } = attribute as Readonly<Record<string, unknown>>;
  const value = Int ?? Float ?? text ?? Bool;
  return value === undefined || value === null ? undefined : `${value}${Unit === '' ? '' : ` ${Unit}`}`;
}

const binary = ['KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
const decimal = ['kB', 'MB', 'GB', 'TB', 'PB', 'EB'];
/** Maps each unit to its dimension and multiplier. */
const units: ReadonlyMap<string, readonly [string, number]> = new Map<string, readonly [string, number]>([
  ['B', ['bytes', 1]],
  ...binary.map((unit, i) => [unit, ['bytes', 1024 ** (i + 1)]] as const),
  ...decimal.map((unit, i) => [unit, ['bytes', 1000 ** (i + 1)]] as const),
  ['kiB', ['bytes', 1024]],
  ['KB', ['bytes', 1000]],
  ['MHz', ['hertz', 1e6]],
  ['GHz', ['hertz', 1e9]],
  ['mW', ['watts', 0.001]],
  ['W', ['watts', 1]],
  ['kW', ['watts', 1000]],
  ['MW', ['watts', 1e6]],
  ['GW', ['watts', 1e9]],
]);

function amountOf(text: string | undefined): { readonly of: string; readonly text: string } | undefined {
  const [, number = '', name = '', perSecond = ''] = /^([\d.]+) ?([A-Za-z]+)(\/s)?$/.exec(text ?? '') ?? [];
  const unit = units.get(name);
  return unit && { of: `${unit[0]}${perSecond}`, text: String(Number(number) * unit[1]) };
}
