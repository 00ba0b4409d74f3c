// SPDX-License-Identifier: MPL-2.0
// Which driver an example uses, so that it runs on the user's cluster.

import { type NodeListStub, routes } from '@serai/api';
import { type ExampleDriver, exampleDrivers } from '#jobspec';
import { driverAdvice, isDriverUsable } from '#model';
import type { CommandContext } from '../../../command.ts';
import { connect } from '../../../connection/api.ts';
import type { Flags } from '../../../flags.ts';

/** An example is not worth more waiting for a cluster that may not be there. Milliseconds. */
const askMs = 2_000;

export interface ExampleChoice {
  readonly driver: ExampleDriver;
  /** why no client runs it yet; undefined: one does, or nobody knows */
  readonly advice?: string;
}

/** As the clients say; without a cluster, the driver that needs least of a machine and isolates. */
export async function chooseDriver(context: CommandContext, flags: Flags): Promise<ExampleChoice> {
  const late = new AbortController();
  const timer = context.clock.after(askMs, () => late.abort(), { unref: true });
  try {
    const signal = AbortSignal.any([context.signal, late.signal]);
    const nodes = await connect(context, flags).client.value(routes.nodes.list, { signal });
    return driverFor(nodes ?? []);
  } catch {
    return { driver: exampleDrivers[0] };
  } finally {
    timer.cancel();
  }
}

type SeenNode = Pick<NodeListStub, 'Name' | 'Drivers' | 'Status'>;

/** The one that most clients have; one without isolation only where there is no other. */
export function driverFor(nodes: readonly SeenNode[]): ExampleChoice {
  const ready = nodes.filter(({ Status }) => Status === 'ready');
  const counts = exampleDrivers.map((driver) => ({
    driver,
    count: ready.filter((node) => isDriverUsable(driver, node)).length,
  }));
  const isolated = counts.filter(({ driver }) => driver !== 'raw_exec').sort((a, b) => b.count - a.count);
  const found = [...isolated, ...counts].find(({ count }) => count > 0);
  if (found) return { driver: found.driver };
  const [driver] = exampleDrivers;
  return nodes.length === 0 ? { driver } : { driver, advice: driverAdvice(driver, nodes) };
}
