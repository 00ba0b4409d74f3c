// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import {
  type BackupFrame,
  BackupOrder,
  BackupTargetSpec,
  make,
  OrderedVolume,
  second,
  TaskBackup,
  TaskState,
  VolumeRequest,
} from '@serai/api';
import { backupFaultOf, initializingExitCode, recipeCommands } from '#backup';
import { AppError, must } from '#base';
import type { ExecSession } from '#drivers';
import { allocVolumeUses } from '#model';
import { mockAlloc, mockJob, mockTask, mockTaskGroup, VirtualClock } from '#testing';
import { VolumeGate } from '../volumes/volume-gate.ts';
import { backUpVolumes } from './back-up.ts';
import { loadDump } from './dump.ts';
import { type BackedUpAlloc, tasksUsing } from './volume-tasks.ts';

const volume = { ...make(OrderedVolume, { ID: 'v', Kind: 'host', Name: 'data' }), path: '/v' };
const { signal } = new AbortController();

/** A running task that records what is done to it. */
class Writer {
  readonly name = 'web';
  readonly env = {};
  readonly steps: string[] = [];
  state = make(TaskState, { State: 'running', StartedAt: '2025-01-01T00:00:00Z' });
  isRunning = true;
  isFrozen = false;
  file: string | undefined = '/cgroup.freeze';
  command = { output: 'rows', exitCode: 0 };

  async freezer(): Promise<string | undefined> {
    return this.file;
  }
  start(clock: VirtualClock): void {
    this.isRunning = true;
    this.state = make(TaskState, { State: 'running', StartedAt: clock.nowIso() });
  }
  restart(): void {
    this.steps.push('stop');
    this.isRunning = false;
  }
  readonly events: unknown[] = [];
  addEvent(event: unknown): void {
    this.events.push(event);
  }
  saved = '';
  async saveOutput(name: string, output: string): Promise<string> {
    this.saved = output;
    return `see ${name}.txt`;
  }
  async inspectImage(): Promise<undefined> {}
  startScratch(): never {
    assert.fail('a backup starts no copy');
  }
  redact(message: string): string {
    return message;
  }
  async exec(): Promise<ExecSession> {
    const { output, exitCode } = this.command;
    const stdout = Readable.from(output === '' ? [] : [Buffer.from(output)]);
    const stderr = Readable.from([]);
    const wait = async () => ({ exitCode }) as Awaited<ReturnType<ExecSession['wait']>>;
    return { stdin: new PassThrough().resume(), stdout, stderr, resize() {}, kill() {}, wait };
  }
}

/** `unchanged` has the results of the first looks for changes. */
function scene(Mode: string, unchanged: boolean[] = [], RESTUsername = '', Recipe = '') {
  const clock = new VirtualClock();
  const gate = new VolumeGate();
  const task = new Writer();
  const { steps } = task;
  const Volumes = { data: make(VolumeRequest, { Type: 'host', Source: 'data' }) };
  const Tasks = [mockTask({ Driver: 'raw_exec', Backup: make(TaskBackup, { Mode, Recipe }) })];
  const alloc = mockAlloc({ Job: mockJob({ TaskGroups: [mockTaskGroup({ Volumes, Tasks })] }) });
  const runners = (): BackedUpAlloc[] => [
    { id: alloc.ID, alloc, isOver: false, tasks: new Map([['web', task]]) },
  ];
  const during = { read: async (_signal: AbortSignal): Promise<void> => {}, expose: async () => true };
  const deps: Parameters<typeof backUpVolumes>[2] = {
    clock,
    gate,
    runners,
    trackChanges: async () => ({
      isUnchanged: async () => unchanged.shift() ?? false,
      expose: () => during.expose(),
      parent: undefined,
      keepAsParent: async () => {},
    }),
    freezer: {
      whileFrozen: async (_files, _limit, work) => {
        steps.push('freeze');
        await work().finally(() => steps.push('thaw'));
      },
    },
    restic: {
      backup: async (_repository, input, options) => {
        await options.gate?.untilPaused();
        if ('dump' in input) steps.push(`dump of ${await text(input.dump)}`);
        else steps.push(options.mayBePartial ? 'upload' : 'read');
        if (!options.mayBePartial) await during.read(options.signal);
        return { id: 'snapshot', bytes: 1 };
      },
      discard: async (_repository, id) => void (id && steps.push('discard')),
    },
  };
  const order = make(BackupOrder, {
    Mode,
    MaxPause: 10 * second,
    Target: make(BackupTargetSpec, { RESTUsername }),
  });
  const send = async ({ Signal, Results }: Partial<BackupFrame>) =>
    void steps.push(`${Signal}:${Results?.[0]?.Backup}`);
  const backUp = () => backUpVolumes({ order, signal, send, step: () => () => {} }, [volume], deps);
  const start = () => gate.pass(allocVolumeUses(alloc), signal, () => steps.push('wait'));
  return { clock, task, steps, during, backUp, start, runners };
}

test('writers are frozen only for the second reading, and the pause is reported', async () => {
  const { clock, steps, during, backUp, task } = scene('freeze');
  during.read = async () => {
    assert.ok(task.isFrozen);
    await clock.advance(3_000);
  };
  const [result] = await backUp();
  assert.deepEqual(
    [steps, result?.Pause, task.isFrozen],
    [['upload', 'freeze', 'read', 'thaw'], 3 * second, false],
  );
});

test('a volume is read without a pause only if it stays unchanged, and never in stop mode', async () => {
  const stepsOf = async (...args: Parameters<typeof scene>): Promise<string> => {
    const { steps, backUp } = scene(...args);
    await backUp();
    return steps.join(' ');
  };
  assert.equal(await stepsOf('freeze', [true, true]), 'upload read');
  assert.equal(await stepsOf('freeze', [true, false]), 'upload read discard freeze read thaw');
  assert.equal(
    await stepsOf('freeze', [true, false], 'nodes'),
    'upload read discarded:snapshot freeze read thaw',
  );
  assert.equal(await stepsOf('stop', [true, true]), 'upload stop read');
});

// ownCommandTimeoutMs
test("a job's own dump command may be quiet for a day", async () => {
  const { clock, task, steps, backUp } = scene('dump');
  const session = await task.exec();
  task.exec = async () => ({ ...session, stdout: new PassThrough(), kill: () => steps.push('kill') });
  const dumped = backUp().catch(backupFaultOf);
  await new Promise(setImmediate);
  await clock.advance(23 * 3_600_000);
  await new Promise(setImmediate);
  assert.equal(steps.length, 0);
  await clock.advance(3_600_000);
  await new Promise(setImmediate);
  assert.deepEqual(steps, ['kill']);
  assert.equal(await dumped, 'dump-stalled');
});

// dumpStallTimeoutMs, loadStallTimeoutMs
test('a dump or a load may be quiet for a while, but one that hangs is killed', async () => {
  const { clock, task, steps, backUp, runners } = scene('dump', [], '', 'postgres');
  const stdout = new PassThrough();
  const session = await task.exec();
  const hanging = {
    ...session,
    stdout,
    kill: () => steps.push('kill'),
    wait: () => new Promise<never>(() => {}),
  };
  // The first command asks for the database's facts.
  task.exec = async () => {
    task.exec = async () => hanging;
    return assert.fail('no facts');
  };
  const pass = async (minutes: number): Promise<void> => {
    await new Promise((resolve) => setImmediate(resolve));
    await clock.advance(minutes * 60_000);
    await new Promise(setImmediate);
  };
  const dumped = backUp().catch(backupFaultOf);
  for (let round = 0; round < 3; round++) {
    await pass(14);
    stdout.write('row');
  }
  assert.equal(steps.length, 0);
  await pass(15);
  assert.deepEqual(steps, ['kill']);
  assert.equal(await dumped, 'dump-stalled');
  const tasks = () => tasksUsing(runners(), [volume]);
  const read = () => Readable.from([Buffer.from('rows')]);
  const loaded = loadDump({ tasks, read, clock, signal, step: () => () => {}, sizeBytes: 4 }).catch(
    backupFaultOf,
  );
  await pass(119);
  assert.equal(steps.length, 1);
  await pass(1);
  assert.deepEqual(steps, ['kill', 'kill']);
  assert.equal(await loaded, 'load-stalled');
});

test('a backup that exceeds max_pause fails, and its tasks thaw', async () => {
  const { clock, steps, during, backUp } = scene('freeze');
  during.read = async (paused) => {
    await clock.advance(10_000);
    paused.throwIfAborted();
  };
  await assert.rejects(backUp(), {
    message: /within the 10 s for which its tasks may pause/,
    context: { backupFault: 'pause-too-long' },
  });
  assert.equal(steps.at(-1), 'thaw');
});

test('a snapshot is discarded if a writer started while it was made', async () => {
  const { clock, task, steps, during, backUp } = scene('freeze');
  during.read = async () => task.start(clock);
  await Promise.all([
    assert.rejects(backUp(), /task web started, so the backup could be inconsistent/),
    clock.advance(60_000),
  ]);
  assert.equal(steps.join(), 'upload,freeze,read,thaw,discard');
});

test('a backup of a starting database ends with its dump', async () => {
  const { clock, task, steps, during, backUp } = scene('dump');
  Object.assign(task, { isRunning: false, state: make(TaskState, { State: 'pending' }) });
  task.command.exitCode = 1;
  during.read = async () => void (task.isRunning || task.start(clock));
  clock.after(12_000, () => {
    task.command.exitCode = 0;
  });
  const [[result]] = await Promise.all([backUp(), clock.advance(16_000)]);
  assert.deepEqual([result?.Mode, steps.slice(-2)], ['dump', ['discard', 'dump of rows']]);
});

test('a failed dump is not repeated if its task has restarted meanwhile', async (t) => {
  const { clock, task, backUp } = scene('dump');
  task.start(clock);
  task.command.exitCode = 137;
  const session = await task.exec();
  const exec = t.mock.method(task, 'exec', async () => {
    await clock.sleep(1_000);
    task.start(clock);
    return session;
  });
  await Promise.all([assert.rejects(backUp(), /code 137/), clock.advance(60_000)]);
  assert.equal(exec.mock.callCount(), 1);
});

test('a task that cannot be frozen fails the backup, instead of being copied while it writes', async () => {
  const { task, steps, backUp } = scene('freeze');
  task.file = undefined;
  await assert.rejects(backUp(), /give it backup \{ mode = "stop" \}/);
  assert.deepEqual(steps, ['upload']);
});

test('a stopped task starts again only after its volume has been read', async () => {
  const { clock, steps, during, backUp, start } = scene('stop');
  let started: Promise<unknown> | undefined;
  during.read = async () => {
    started = start().then(() => steps.push('start'));
    await clock.advance(1_000);
    steps.push('done');
  };
  await backUp();
  await started;
  assert.deepEqual(steps, ['upload', 'stop', 'read', 'wait', 'done', 'start']);
});

test('a dump counts only if its command succeeds and prints something', async () => {
  const { task, steps, backUp } = scene('dump');
  task.command = { output: 'half', exitCode: 2 };
  await assert.rejects(backUp(), /dump_command of task web exited with code 2/);
  task.command = { output: '', exitCode: 0 };
  await assert.rejects(backUp(), /printed nothing/);
  task.command = { output: 'rows', exitCode: 0 };
  assert.deepEqual([(await backUp())[0]?.Mode, steps], ['dump', ['dump of rows']]);
});

/** Loads a dump with a command whose exit code depends on its input and on the number of earlier runs. */
async function load(
  exitCodeOf: (input: string, runs: number) => number,
  { isRunning = true, recipe = '', limitSeconds = 700 } = {},
) {
  const { clock, task, runners } = scene('dump', [], '', recipe);
  const inputs: string[] = [];
  const steps: string[] = [];
  const outcomes: string[] = [];
  task.isRunning = isRunning;
  task.exec = async () => {
    const stdin = new PassThrough();
    const stderr = new PassThrough();
    const ended = text(stdin).then((input) => {
      stderr.emit('data', Buffer.from('Duplicate entry ann@example.com'));
      const exitCode = exitCodeOf(input, inputs.push(input) - 1);
      return { exitCode } as Awaited<ReturnType<ExecSession['wait']>>;
    });
    return { stdin, stdout: Readable.from([]), stderr, resize() {}, kill() {}, wait: () => ended };
  };
  async function* read(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('rows');
  }
  const step = (name: string) => {
    steps.push(name);
    return () => {};
  };
  loadDump({ tasks: () => tasksUsing(runners(), [volume]), read, clock, signal, step, sizeBytes: 4 }).then(
    () => outcomes.push('loaded'),
    (error: unknown) => outcomes.push(AppError.from(error).message),
  );
  for (let seconds = 0; seconds < limitSeconds && outcomes.length === 0; seconds++) {
    await new Promise((resolve) => setImmediate(resolve));
    await clock.advance(1_000);
  }
  return { task, outcome: must(outcomes[0], 'outcome'), inputs, steps };
}

test("a restore runs the node's version of a recipe, and not the one that the job has stored", async (t) => {
  const { clock, task, runners } = scene('dump');
  const exec = t.mock.method(task, 'exec');
  const RestoreCommand = ['/bin/sh', '-efc', 'outdated', 'serai-recipe'];
  const block = make(TaskBackup, { Mode: 'dump', Recipe: 'postgres', RestoreCommand });
  const tasks = () => tasksUsing(runners(), [volume]).map((each) => ({ ...each, block }));

  await loadDump({ tasks, read: () => Readable.from([]), clock, signal, step: () => () => {}, sizeBytes: 0 });

  const command = recipeCommands({ Recipe: 'postgres' })?.RestoreCommand;
  assert.deepEqual(exec.mock.calls[0]?.arguments, [{ command, interpolates: true }]);
});

test('a dump is loaded again while its database starts, which is shown as a wait', async () => {
  const { outcome, inputs, steps } = await load((_input, runs) => (runs < 3 ? 2 : 0));
  assert.deepEqual([outcome, inputs], ['loaded', ['rows', '', 'rows', '', 'rows']]);
  assert.match(steps[1] ?? '', /^waiting for the database$/);
});

test('a dump that a running database rejects fails after one more attempt, and its output is only saved', async () => {
  const { outcome, inputs, task } = await load((input) => (input === '' ? 0 : 3));
  assert.deepEqual(
    [outcome, inputs],
    ['the restore_command of task web exited with code 3: see restore_command.txt', ['rows', '', 'rows']],
  );
  assert.match(task.saved, /ann@/);
  assert.doesNotMatch(JSON.stringify(task.events), /ann@/);
});

// dumpTaskTimeoutMs
test('the waits for the task and for its database have a time limit', async () => {
  assert.match((await load(() => 0, { isRunning: false })).outcome, /did not start/);
  assert.match((await load(() => 2)).outcome, /exited with code 2/);
});

// initScriptsTimeoutMs
test("a restore waits for a database's init scripts, for at most two hours", async () => {
  const options = { recipe: 'postgres', limitSeconds: 7_500 };
  const slow = await load((_input, runs) => (runs < 1_000 ? initializingExitCode : 0), options);
  assert.equal(slow.outcome, 'loaded');
  assert.equal(slow.steps[0], 'waiting for the init scripts');
  assert.match((await load(() => initializingExitCode, options)).outcome, /exited with code 75/);
});

test('a backup waits for a task that the agent is recovering, but not forever', async () => {
  const { clock, task, steps, backUp } = scene('dump');
  task.isRunning = false;
  await Promise.all([assert.rejects(backUp(), /no known process/), clock.advance(81_000)]);
  clock.after(20_000, () => {
    task.isRunning = true;
  });
  await Promise.all([backUp(), clock.advance(31_000)]);
  assert.deepEqual(steps, ['dump of rows']);
});

test('preparing the next backup never fails a complete one', async () => {
  for (const readMs of [1_000, 8_000]) {
    const { clock, during, backUp } = scene('freeze');
    during.read = async () => {
      await clock.advance(readMs);
      during.expose = () => clock.advance(3_000).then(() => Promise.reject(new Error('find has stalled')));
    };
    assert.equal((await backUp())[0]?.Backup, 'snapshot');
  }
});
