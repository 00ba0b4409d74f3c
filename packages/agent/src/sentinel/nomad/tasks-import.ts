// SPDX-License-Identifier: MPL-2.0
// The `nomad` import. Nomad has no such import, but some guides use it.

import { nativeObject, type PolicyImport } from '../imports/define.ts';
import { ListValue, MapValue, type Value } from '../value/value.ts';

/** Driver options that default to false. */
const offByDefault = [
  'privileged',
  'readonly_rootfs',
  'init',
  'tty',
  'interactive',
  'advertise_ipv6_address',
];

/** The warning for a Sentinel policy that imports Serai's own "nomad" module, with a portable alternative. */
export const nomadImportWarning = `import "nomad" works in Serai, but Nomad has no such import. This form works in both:
  main = rule {
    all job.task_groups as group {
      all group.tasks as task { (task.config.privileged else false) is false }
    }
  }`;

/**
 * The `nomad` module that Sentinel policies can import. `nomad.tasks` lists the tasks of all of the job's groups, with
 * boolean driver options as booleans, also if they are unset or strings.
 */
export const nomadImport: PolicyImport = ({ globals }) => {
  // Built before the policy runs, so the work depends on the job alone.
  const tasks = new ListValue(tasksOf(globals['job'] ?? null));
  return nativeObject('nomad', { tasks, ...(globals['job'] === undefined ? {} : { job: globals['job'] }) });
};

function tasksOf(job: Value): Value[] {
  return itemsOf(job, 'task_groups').flatMap((group) => itemsOf(group, 'tasks').map(withOptions));
}

function itemsOf(of: Value, name: string): readonly Value[] {
  const list = of instanceof MapValue ? of.entries.get(name) : undefined;
  return list instanceof ListValue ? list.items : [];
}

function withOptions(task: Value): Value {
  if (!(task instanceof MapValue)) return task;
  const config = task.entries.get('config');
  const given = config instanceof MapValue ? config.entries : undefined;
  // Drivers also accept a string, which may be a variable. Anything but "false" may turn the option on.
  const isOn = (value: Value | undefined): boolean =>
    ![undefined, null, false, 'false'].some((off) => off === value);
  const flags = offByDefault.map((name) => [name, isOn(given?.get(name))] as const);
  const options = new MapValue(new Map([...(given ?? []), ...flags]));
  return new MapValue(new Map([...task.entries, ['config', options]]));
}
