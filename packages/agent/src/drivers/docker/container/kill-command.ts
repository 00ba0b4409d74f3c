// SPDX-License-Identifier: MPL-2.0
// Kills a command in a container from the host, without harm to the container's first process.

import { AppError, type Clock } from '#base';
import { descendantsOf, isRunning, processesOfSession, readName, readStat } from '#supervisor';

/** As PID 1, these take an orphan that was killed for a crashed backend, and drop all connections. */
const orphanSensitive = ['postgres', 'postmaster'];
/** Maximum number of times that a command's remaining processes are listed and killed. */
const maxKillRounds = 20;
/** Maximum number of a command's processes that one round looks at. */
const maxCommandProcesses = 4_096;
/** Milliseconds for which a round waits for processes to stop, and again for them to be reaped. */
const settleMs = 1_000;
const pollMs = 2;

/** Kills the command whose first process is `pid`, in the container whose first process is `initPid`. @throws if it can't */
export async function killCommand(
  { pid, initPid }: { readonly pid: number; readonly initPid: number },
  clock: Clock,
): Promise<void> {
  if (orphanSensitive.includes(readName(initPid))) await killLeavesFirst(pid, clock);
  else killSession(pid);
}

/** A process may fork between being listed and being killed, so the listing repeats until it has nothing new. */
function killSession(session: number): void {
  const killed = new Set<number>();
  for (let round = 0; round < maxKillRounds; round++) {
    const found = processesOfSession(session).filter(({ pid }) => !killed.has(pid));
    if (found.length === 0) return;
    for (const { pid } of found) {
      send(pid, 'SIGKILL');
      killed.add(pid);
    }
  }
}

/** Lets each parent reap its children. It must run for that, so a script may begin its next command. */
async function killLeavesFirst(root: number, clock: Clock): Promise<void> {
  const startTicks = readStat(root)?.startTicks ?? 0;
  for (let round = 0; round <= maxKillRounds && isRunning(root, startTicks); round++) {
    const killed = await killWhileStopped(root, clock, (tree) => {
      if (round < maxKillRounds) return tree.filter((pid) => descendantsOf(pid, 1).length === 0);
      // A loop always has a new child, which is left to end by itself. PID 1 would also inherit a zombie.
      return tree.some((pid) => readStat(pid)?.state === 'Z') ? [] : [root];
    });
    await settle(clock, () => killed.every((pid) => !readStat(pid)));
  }
  if (isRunning(root, startTicks)) throw new AppError('timeout', 'the command does not reap its children');
}

/** Kills and returns the chosen processes of a tree. All are stopped meanwhile, so that none forks unseen. */
async function killWhileStopped(
  root: number,
  clock: Clock,
  choose: (tree: readonly number[]) => number[],
): Promise<number[]> {
  const tree = (): number[] => [root, ...descendantsOf(root, maxCommandProcesses)];
  const stopped = new Set<number>();
  // Parents stop first and continue last, so that a shell with job control notices nothing.
  const resume = (): void => {
    for (const pid of [...stopped].reverse()) send(pid, 'SIGCONT');
  };
  process.once('exit', resume);
  try {
    await settle(clock, () => {
      const running = tree().filter((pid) => !'TtZ'.includes(readStat(pid)?.state ?? 'Z'));
      for (const pid of running) {
        send(pid, 'SIGSTOP');
        stopped.add(pid);
      }
      return running.length === 0;
    });
    const chosen = choose(tree());
    for (const pid of chosen) send(pid, 'SIGKILL');
    // A parent that exits after its first child's death must find the others ready to be reaped.
    await settle(clock, () => chosen.every((pid) => (readStat(pid)?.state ?? 'Z') === 'Z'));
    return chosen;
  } finally {
    process.off('exit', resume);
    resume();
  }
}

async function settle(clock: Clock, isSettled: () => boolean): Promise<void> {
  for (let waitedMs = 0; !isSettled() && waitedMs < settleMs; waitedMs += pollMs) await clock.sleep(pollMs);
}

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
