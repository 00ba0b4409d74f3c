// SPDX-License-Identifier: MPL-2.0
// import "nomad": the original has no such thing, but guides write it. `nomad.tasks` are the tasks of all groups of the
// job; options of their drivers that nobody set are there, as drivers take them.

import { type Import, objectOf } from '../imports/define.ts';
import { ListValue, MapValue, type Value } from '../value/value.ts';

/** Options that are off when nobody sets them. */
const offByDefault = [
  'privileged',
  'readonly_rootfs',
  'init',
  'tty',
  'interactive',
  'advertise_ipv6_address',
];

export const tasksHint = `import "nomad" is taken as it is meant, but Nomad has no such import. The same for both:
  main = rule {
    all job.task_groups as group {
      all group.tasks as task { (task.config.privileged else false) is not true }
    }
  }`;

export const nomadImport: Import = ({ globals }) => {
  // Built before the policy runs, so the work depends on the job alone.
  const tasks = new ListValue(tasksOf(globals['job'] ?? null));
  return objectOf('nomad', { tasks, ...(globals['job'] === undefined ? {} : { job: globals['job'] }) });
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
  const given = config instanceof MapValue ? config.entries : [];
  const options = new MapValue(new Map([...offByDefault.map((name) => [name, false] as const), ...given]));
  return new MapValue(new Map([...task.entries, ['config', options]]));
}
