// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import type { TaskView } from '../task/task-view.ts';
import { type AllocStep, allocSteps, isAllocFinished } from './alloc-plan.ts';

function view(name: string, overrides: Partial<TaskView> = {}): TaskView {
  return {
    name,
    phase: 'main',
    sidecar: false,
    leader: false,
    state: 'pending',
    failed: false,
    started: false,
    released: false,
    killed: false,
    ...overrides,
  };
}
const running = { state: 'running', started: true, released: true } as const;
const ended = { state: 'dead', started: true, released: true } as const;

/** Returns the steps as a string, such as "start a, kill b (Leader Task Dead)". */
function steps(tasks: readonly TaskView[], stopping = false): string {
  return allocSteps({ tasks, stopping, passesChecks: (name) => name !== 'sick' })
    .map((step: AllocStep) =>
      step.kind === 'start'
        ? `start ${step.task}`
        : `kill ${step.task}${step.event ? ` (${step.event.type})` : ''}`,
    )
    .join(', ');
}

const init = view('init', { phase: 'prestart' });
const log = view('log', { phase: 'prestart', sidecar: true });
const main = view('main');
const other = view('other');
const ping = view('ping', { phase: 'poststart' });
const clean = view('clean', { phase: 'poststop' });
const all = [init, log, main, other, ping, clean];

const golden: readonly (readonly [string, readonly TaskView[], string])[] = [
  ['first the prestart tasks', all, 'start init, start log'],
  ['main tasks wait for a one-shot prestart', [{ ...init, ...running }, { ...log, ...running }, main], ''],
  ['… and for a prestart sidecar to run', [{ ...init, ...ended }, { ...log, released: true }, main], ''],
  [
    'then all main tasks',
    [{ ...init, ...ended }, { ...log, ...running }, main, other, ping, clean],
    'start main, start other',
  ],
  ['poststart waits for every main task', [{ ...main, ...running }, { ...other, released: true }, ping], ''],
  [
    'poststart starts once they run',
    [{ ...main, ...running }, { ...other, ...running }, ping, clean],
    'start ping',
  ],
  [
    'poststart starts also when a main task is between two starts',
    [{ ...main, state: 'pending', started: true, released: true }, ping],
    'start ping',
  ],
  [
    'nothing to do while all run',
    [{ ...log, ...running }, { ...main, ...running }, { ...ping, ...ended }, clean],
    '',
  ],
  [
    'when the main tasks ended the sidecars go',
    [{ ...log, ...running }, { ...main, ...ended }, clean],
    'kill log (Main Tasks Dead)',
  ],
  [
    'poststop runs when all others are dead',
    [{ ...log, ...ended }, { ...main, ...ended }, clean],
    'start clean',
  ],
  [
    'a failed prestart ends everything, main never starts',
    [{ ...init, ...ended, failed: true }, { ...log, ...running }, main, clean],
    'kill log (Sibling Task Failed), kill main (Sibling Task Failed)',
  ],
  [
    'a failed main task ends its siblings',
    [{ ...main, ...ended, failed: true }, { ...other, ...running }, clean],
    'kill other (Sibling Task Failed)',
  ],
  [
    'what was told to end is not told again',
    [
      { ...main, ...ended, failed: true },
      { ...other, ...running, killed: true },
    ],
    '',
  ],
  [
    'poststop runs after a failure, too',
    [{ ...main, ...ended, failed: true }, { ...other, ...ended }, clean],
    'start clean',
  ],
  [
    'the end of the leader ends the others',
    [
      { ...main, ...ended, leader: true },
      { ...other, ...running },
    ],
    'kill other (Leader Task Dead)',
  ],
  [
    'the end of a main task that is no leader ends nobody',
    [
      { ...main, ...ended },
      { ...other, ...running },
    ],
    '',
  ],
  [
    'a failed poststop ends nobody',
    [
      { ...main, ...ended },
      { ...clean, ...ended, failed: true },
    ],
    '',
  ],
];

for (const [name, tasks, expected] of golden) test(name, () => assert.equal(steps(tasks), expected));

test('a stop kills the leader first, then the others, then runs poststop', () => {
  const leader = { ...main, ...running, leader: true };
  const follower = { ...other, ...running };
  assert.equal(steps([leader, follower, clean], true), 'kill main');
  assert.equal(steps([{ ...leader, killed: true }, follower, clean], true), '');
  assert.equal(steps([{ ...leader, ...ended }, follower, clean], true), 'kill other');
  assert.equal(steps([{ ...leader, ...ended }, { ...follower, ...ended }, clean], true), 'start clean');
});

test('sidecars are stopped after the other tasks have exited', () => {
  const sidecars = [
    { ...log, ...running },
    { ...ping, ...running, sidecar: true },
  ];
  assert.equal(steps([...sidecars, { ...main, ...running }, clean], true), 'kill main');
  assert.equal(steps([...sidecars, { ...main, ...running, killed: true }, clean], true), '');
  assert.equal(steps([...sidecars, { ...main, ...ended }, clean], true), 'kill log, kill ping');
  assert.equal(
    steps([...sidecars, { ...main, ...ended, failed: true }, { ...other, ...running }]),
    'kill other (Sibling Task Failed)',
  );
});

test('a sidecar is stopped after the sidecars that started after it, also through a task that has completed', () => {
  const db = { ...log, ...running, name: 'db' };
  const migrate = { ...init, ...ended, after: ['db'] };
  const api = { ...log, ...running, name: 'api', after: ['init'] };
  const rest = [db, migrate, { ...log, ...running }, { ...main, ...ended }];
  assert.equal(steps([...rest, api], true), 'kill log, kill api');
  assert.equal(steps([...rest, { ...api, killed: true }], true), 'kill log');
  assert.equal(steps([...rest, { ...api, ...ended }], true), 'kill db, kill log');
});

test('a sidecar that has not started is stopped at once', () => {
  const waiting = { ...ping, sidecar: true };
  assert.equal(steps([{ ...main, ...running }, waiting], true), 'kill main, kill ping');
});

test('a stop before any task has run ends all tasks, including poststop', () => {
  assert.equal(steps([main, clean], true), 'kill main');
  assert.equal(steps([{ ...main, state: 'dead' }, clean], true), 'kill clean');
});

test('a stop does not kill a running poststop task', () => {
  assert.equal(
    steps(
      [
        { ...main, ...ended },
        { ...clean, ...running },
      ],
      true,
    ),
    '',
  );
});

test('an allocation is finished when all its tasks are dead', () => {
  assert.equal(isAllocFinished([{ ...main, ...ended }, clean]), false);
  assert.equal(
    isAllocFinished([
      { ...main, ...ended },
      { ...clean, ...ended },
    ]),
    true,
  );
});

/** Applies steps to simulated tasks until nothing changes. */
function play(tasks: TaskView[], outcome: (name: string) => boolean): { order: string[]; end: TaskView[] } {
  const order: string[] = [];
  let now = tasks;
  for (let round = 0; round < 100; round++) {
    const todo = allocSteps({ tasks: now, stopping: false, passesChecks: () => true });
    if (todo.length === 0) {
      // The first task that can exit on its own does so.
      const next = now.find((task) => task.state === 'running' && !task.sidecar);
      if (!next) break;
      now = now.map((task) =>
        task === next ? { ...task, state: 'dead', failed: !outcome(task.name) } : task,
      );
      continue;
    }
    for (const step of todo) {
      if (step.kind === 'start') order.push(step.task);
      now = now.map((task) =>
        task.name !== step.task
          ? task
          : step.kind === 'start'
            ? { ...task, ...running }
            : { ...task, state: 'dead', killed: true },
      );
    }
  }
  return { order, end: now };
}

test('with any failures, all tasks end, none starts twice, and the lifecycle order holds', () => {
  const phase = fc.constantFrom('prestart', 'main', 'poststart', 'poststop') as fc.Arbitrary<
    TaskView['phase']
  >;
  const task = fc.record({ phase, sidecar: fc.boolean(), leader: fc.boolean() });
  fc.assert(
    fc.property(
      fc.array(task, { maxLength: 6 }),
      fc.array(fc.boolean(), { minLength: 8, maxLength: 8 }),
      (raw, luck) => {
        const made = [{ phase: 'main' as const, sidecar: false, leader: false }, ...raw].map((item, i) =>
          view(`t${i}`, {
            ...item,
            sidecar: item.sidecar && (item.phase === 'prestart' || item.phase === 'poststart'),
            leader: item.leader && item.phase === 'main',
          }),
        );
        const { order, end } = play(made, (name) => luck[Number(name.slice(1))] ?? true);
        assert.ok(isAllocFinished(end), 'all are dead');
        assert.equal(new Set(order).size, order.length, 'none started twice');
        const rank = { prestart: 0, main: 1, poststart: 2, poststop: 3 };
        const ranks = order.map((name) => rank[made.find((item) => item.name === name)?.phase ?? 'main']);
        assert.deepEqual(ranks, ranks.toSorted(), 'in the order of phases');
      },
    ),
  );
});

test('a task with "after" waits until those tasks have succeeded or, if they are sidecars, started', () => {
  const seed = view('seed', { phase: 'prestart', after: ['init', 'log'] });
  assert.equal(steps([seed, init, log, main]), 'start init, start log');
  assert.equal(steps([seed, { ...init, ...running }, { ...log, ...running }, main]), '');
  assert.equal(steps([seed, { ...init, ...ended }, { ...log, released: true }, main]), '');
  assert.equal(steps([seed, { ...init, ...ended }, { ...log, ...running }, main]), 'start seed');
  assert.doesNotMatch(
    steps([seed, { ...init, ...ended, failed: true }, { ...log, ...running }, main]),
    /start/,
  );
});

test('a task with wait_for_healthy starts once the checks of the named tasks pass, and delays no other task', () => {
  const app = (...waitForHealthy: string[]): TaskView => view('app', { waitForHealthy });
  assert.equal(steps([view('db'), app('db')]), 'start db');
  assert.equal(steps([view('db', running), app('db')]), 'start app');
  assert.equal(steps([view('db', running), view('sick', running), app('db', 'sick'), other]), 'start other');
  assert.equal(steps([view('sick', ended), app('sick')]), 'start app');
  assert.equal(
    steps([view('sick', { ...ended, failed: true }), app('sick')]),
    'kill app (Sibling Task Failed)',
  );
});

test("a Compose service in another one's network waits for its hooks, and stops before it", () => {
  const guest = view('guest', {
    phase: 'poststart',
    sidecar: true,
    sharesNetwork: true,
    waitForHealthy: ['main'],
  });
  assert.equal(steps([{ ...main, ...running, awaitsPostStart: true }, guest]), '');
  assert.equal(
    steps(
      [
        { ...main, ...running },
        { ...guest, ...running },
      ],
      true,
    ),
    'kill guest',
  );
  assert.equal(
    steps(
      [
        { ...main, ...running },
        { ...guest, ...ended },
      ],
      true,
    ),
    'kill main',
  );
});
