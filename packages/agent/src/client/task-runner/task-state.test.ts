// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatLogText, LogHub } from '#base';
import { VirtualClock } from '#testing';
import { Redactor } from '../task/redactor.ts';
import { taskEvents } from '../task/task-events.ts';
import { TaskStateMachine } from './task-state.ts';

test("task events are recorded in the task's state and in the log", () => {
  const clock = new VirtualClock();
  const hub = new LogHub(clock);
  const lines: string[] = [];
  hub.addSink((entry) => lines.push(formatLogText(entry)));
  const machine = new TaskStateMachine(undefined, {
    redactor: new Redactor(() => ''),
    clock,
    log: hub.logger('client.task', { task: 'web' }),
    onChange: async () => {},
  });
  machine.add(taskEvents.received());
  machine.run({ event: taskEvents.started() });
  machine.restart(taskEvents.setupFailure('no such file'));
  assert.deepEqual(
    machine.state.Events?.map((event) => event.Type),
    ['Received', 'Started', 'Setup Failure'],
  );
  assert.equal(lines.length, 3);
  assert.match(
    lines[0] ?? '',
    /\[INFO\] {2}client\.task: Task event: task=web type=Received msg="Task received by client" failed=false\n$/,
  );
  assert.match(lines[2] ?? '', /type="Setup Failure" msg="no such file" failed=true/);

  const { CrashingSince } = machine.state;
  clock.set(5_000);
  machine.restart(taskEvents.restarting(1_000, 'Restart within policy'));
  assert.deepEqual(
    [CrashingSince, machine.state.CrashingSince],
    Array(2).fill(machine.state.Events?.[2]?.Time),
  );
});
