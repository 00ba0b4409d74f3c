// SPDX-License-Identifier: MPL-2.0
// Looks at hosts, and works on several at once.

import { AppError, poll, Semaphore } from '#base';
import type { Machine, Session } from './dependencies.ts';
import { changeTimeoutMs, isChangingCommand } from './detached.ts';
import { factsScript, parseFacts } from './facts.ts';
import type { RemoteHost } from './ssh.ts';

/** Maximum number of hosts that are worked on at once. The others wait. */
const maxParallelHosts = 8;

/** cloud-init may still rename the host and install packages. */
const busyScript = `if ${isChangingCommand}; then echo 'an earlier "serai machine" command'
elif systemctl list-jobs --no-legend 2>/dev/null | grep -q cloud-final; then echo cloud-init; fi`;

/** Describes a host, once nothing else is setting it up. */
export async function inspect(session: Session, host: RemoteHost): Promise<Machine> {
  let busy = '';
  const onWait = (waits: number): void => {
    if (waits === 0) session.report(`waiting for ${busy} to finish`, host);
  };
  const isIdle = await poll(session, { everyMs: 2_000, forMs: changeTimeoutMs, onWait }, async () => {
    busy = (await host.run(busyScript)).trim();
    return busy === '';
  });
  if (!isIdle) throw new AppError('timeout', `${busy} has not finished`);

  return { host, facts: parseFacts(await host.run(factsScript)) };
}

/** Prefixes a message with the host that it is about. */
export const about = (host: RemoteHost, text: string): string =>
  `${host.name}: ${text.replaceAll('\n', '\n    ')}`;

/** Works on machines in parallel, and lets all finish. @throws AppError with the failures of all */
export async function forEachMachine<Item extends Pick<Machine, 'host'>, Result>(
  { signal }: Pick<Session, 'signal'>,
  machines: readonly Item[],
  work: (machine: Item) => Promise<Result>,
  parallel = maxParallelHosts,
): Promise<Result[]> {
  const slots = new Semaphore(parallel);
  const failures: string[] = [];
  const results = await Promise.all(
    machines.map(async (machine): Promise<Result[]> => {
      try {
        return [await slots.run(AbortSignal.any([signal]), () => work(machine))];
      } catch (error) {
        failures.push(about(machine.host, AppError.from(error).message));
        return [];
      }
    }),
  );

  signal.throwIfAborted();
  if (failures.length > 0) throw new AppError('unavailable', failures.join('\n'));
  return results.flat();
}

/** @throws AppError with the problems of all machines, if there are any */
export function refuseProblems<Item extends Machine>(
  machines: readonly Item[],
  problemsOf: (machine: Item) => readonly string[],
): void {
  const problems = machines.flatMap((each) => problemsOf(each).map((problem) => about(each.host, problem)));
  if (problems.length > 0)
    throw new AppError('invalid', `nothing was changed, because\n${problems.join('\n')}`);
}
