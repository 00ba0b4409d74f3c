// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NodeListStub, TaskEvent, TaskState } from '@serai/api';
import { mockTask, mockTaskGroup } from '#testing';
import { missingDriverAdvice } from './missing-drivers.ts';
import { taskProblems } from './task-problems.ts';

test('each failure reason in task events is reported once', () => {
  const events = [
    { Type: 'Received' },
    { Type: 'Driver Failure', DisplayMessage: 'no such program "x"' },
    { Type: 'Restarting' },
    { Type: 'Driver Failure', DisplayMessage: 'no such program "x"' },
    { Type: 'Terminated', DisplayMessage: 'Exit Code: 0' },
    { Type: 'Terminated', ExitCode: 1, DisplayMessage: 'Exit Code: 1' },
  ].map((event) => make(TaskEvent, event));
  const TaskStates = { web: make(TaskState, { Events: events }) };
  const allocs = ['1', '2'].map((digit) => ({ ID: digit.repeat(36), TaskStates }));
  assert.deepEqual(taskProblems(allocs), [
    'Task "web" of allocation "11111111": Driver Failure: no such program "x"',
    'Task "web" of allocation "11111111": Terminated: Exit Code: 1',
  ]);
});

test('a task that keeps exiting with code 0 is reported', () => {
  const Events = [make(TaskEvent, { Type: 'Terminated', DisplayMessage: 'Exit Code: 0' })];
  const TaskStates = { cron: make(TaskState, { Events, Restarts: 2 }) };
  assert.deepEqual(taskProblems([{ ID: '1'.repeat(36), TaskStates }]), [
    'Task "cron" of allocation "11111111": Terminated: Exit Code: 0',
  ]);
});

test('a disabled or unavailable driver is reported with the fix', () => {
  const group = (Driver: string) => mockTaskGroup({ Name: Driver, Tasks: [mockTask({ Name: 't', Driver })] });
  const job = { TaskGroups: [group('raw_exec'), group('docker')] };
  const driver = (Healthy: boolean) => ({
    Healthy,
    Detected: Healthy,
    HealthDescription: Healthy ? 'Healthy' : 'disabled',
    Attributes: null,
    UpdateTime: '',
  });
  const node = (Healthy: boolean) => make(NodeListStub, { Drivers: { raw_exec: driver(Healthy) } });
  assert.match(
    missingDriverAdvice(job, ['raw_exec'], [node(false)]).join(),
    /plugin "raw_exec" \{ config \{ enabled = true/,
  );
  assert.deepEqual(missingDriverAdvice(job, ['raw_exec'], [node(false), node(true)]), []);
  assert.match(
    missingDriverAdvice(job, ['docker'], [node(true)]).join(),
    /^No client has the driver docker: on a client, install Docker/,
  );
});

test('a wait for a template is no longer reported once the task has started', () => {
  const after = (...types: string[]) => {
    const Events = types.map((Type) => make(TaskEvent, { Type, DisplayMessage: 'Missing: a' }));
    return taskProblems([{ ID: 'a1', TaskStates: { web: make(TaskState, { Events }) } }]).length;
  };
  assert.deepEqual(
    [after('Template'), after('Template', 'Started'), after('Started', 'Template')],
    [1, 0, 1],
  );
});

test('a wait for a variable names the command that creates it', () => {
  const line = (namespace: string): string => {
    const DisplayMessage = `Missing: nomad.var.block(nomad/jobs/shop@${namespace}.global)`;
    const Events = [make(TaskEvent, { Type: 'Template', DisplayMessage })];
    return taskProblems([{ ID: 'a1', TaskStates: { web: make(TaskState, { Events }) } }]).join();
  };
  assert.match(
    line('default'),
    /serai var put -namespace=default -check-index=0 nomad\/jobs\/shop KEY=VALUE$/,
  );
  assert.match(line('prod'), /serai var put -namespace=prod -check-index=0 nomad\/jobs\/shop /);
});
