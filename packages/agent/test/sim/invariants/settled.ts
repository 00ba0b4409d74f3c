// SPDX-License-Identifier: MPL-2.0
// What must hold for projects once a step's operations and faults have ended.

import type { AttentionItem, VolumeDrain } from '@serai/api';
import type { OperationRow } from '#state';
import type { Machine, Process } from '../machine.ts';
import { actionSpecs } from '../projects/actions.ts';
import { mailNamespace } from '../projects/files.ts';
import type { Step } from '../projects/steps.ts';
import type { World } from '../projects/world.ts';
import { short } from '../trace.ts';
import type { Finding } from './at-rest.ts';

/** Returns the machines that these operations have set out to drain. */
function drainedBy({ deps }: World, operations: readonly OperationRow[]): Machine[] {
  const ids = operations.map(({ Args }) => (Args as { readonly Drain?: VolumeDrain }).Drain?.NodeID);
  return deps.machines.filter(({ node }) => ids.includes(node.ID));
}

/** Compares the machines and the backup target with the expectations. `operations` are those of the step. */
export function* differences(world: World, operations: readonly OperationRow[]): Generator<Finding> {
  for (const { namespace, model, ledger } of world.projects) {
    const running = world.running(namespace);
    if (!model.matches(running))
      yield { rule: 'settled', detail: `${namespace}: ${model.describe(running)}` };
    if (namespace === mailNamespace && world.mailers.length !== Math.min(1, running.length))
      yield { rule: 'settled', detail: `${namespace}: ${world.mailers.length} instances of mail run` };
    const copies = world.copies(namespace);
    if (copies.length > 1)
      yield { rule: 'copies', detail: `${namespace}: ${copies.length} machines offer the volume` };
    else if (copies.length === 0 && world.state.hostVolumesOf(namespace).length > 0)
      yield { rule: 'copies', detail: `${namespace}: the volume is listed, but no machine offers it` };
    else if (!ledger.accepts(copies[0] ?? []))
      yield { rule: 'rows', detail: `${namespace}: the volume does not have the acknowledged rows` };
  }
  for (const { name, running } of drainedBy(
    world,
    operations.filter(({ Status }) => Status === 'succeeded'),
  ))
    if (running.length > 0)
      yield { rule: 'effect', detail: `${name} was drained, but still runs containers` };
  for (const { Name, Repository, Backups } of world.state.list('backupSources'))
    for (const { ID } of Backups)
      if (!world.target.has(Repository, ID))
        yield { rule: 'backup', detail: `backup ${ID} of ${Name} is listed, but the target lacks it` };
}

/** Checks `attention` while the machines run what they should. */
export function* untrueAttention(world: World, items: readonly AttentionItem[]): Generator<Finding> {
  for (const { namespace, ledger } of world.projects) {
    const kinds = items.filter(({ Namespace }) => Namespace === namespace).map(({ Kind }) => Kind);
    const isKept = world.hosts.some(({ volumes }) =>
      volumes.kept.values().some((rows) => ledger.diverged.has(rows)),
    );
    if (isKept && !kinds.includes('volume-diverged'))
      yield { rule: 'attention', detail: `${namespace}: a diverged copy is not listed` };
    if (kinds.includes('job-down'))
      yield { rule: 'attention', detail: `${namespace}: the project runs, but is listed as down` };
  }
}

/** Finds the containers that ran before a step, and that have stopped although nothing in it concerned them. */
export function* needlessStops(
  world: World,
  {
    step,
    before,
    operations,
  }: {
    readonly step: Step;
    readonly before: readonly Process[];
    readonly operations: readonly OperationRow[];
  },
): Generator<Finding> {
  const drained = drainedBy(world, operations);
  for (const process of before) {
    const { allocId, namespace, group, index, machine, exit } = process;
    if (!exit || world.lost.has(machine) || drained.includes(machine)) continue;
    const isChanged = step.actions.some(
      (each) => each.namespace === namespace && actionSpecs[each.action].stops.some((name) => name === group),
    );
    const isSurplus = operations.some(
      ({ Namespace, Args }) =>
        Namespace === namespace &&
        (Args as { readonly Counts?: [string, number][] }).Counts?.some(([, count]) => index >= count),
    );
    if (!isChanged && !isSurplus && (group === 'mail' || world.project(namespace).model.expects(process)))
      yield {
        rule: 'needless-stop',
        detail: `${namespace}: alloc ${short(allocId)} of ${group} has stopped`,
      };
  }
}
