// SPDX-License-Identifier: MPL-2.0

import { type Allocation, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { checkStreamEnd } from '../../connection/stream-end.ts';
import type { Flags } from '../../flags.ts';
import { cutToLines, lastLines, type TailWindow, widenTailWindow } from '../../tail.ts';
import { jobFlag, targetAlloc, targetTask, taskFlag } from './target.ts';

/** Minimum number of bytes that -tail reads, and the line length assumed for -n. */
const defaultTailBytes = 10_000;
const bytesPerLine = 120;
const defaultTailLines = 10;

/** The `serai alloc logs` command. */
export const command = defineCommand({
  usage: 'alloc logs [options] <allocation> [task]',
  help: `
Prints the standard output of a task, or its standard error with -stderr. -f follows the log until the allocation
stops, and shows both streams unless -stdout or -stderr is set.`,
  flags: {
    ...verboseFlag,
    ...taskFlag,
    ...jobFlag,
    f: { kind: 'bool', help: 'Follow: print new lines as they are written, until interrupted.' },
    tail: { kind: 'bool', help: 'Start near the end.' },
    n: { kind: 'int', default: -1, help: 'With -tail: the number of lines.' },
    c: { kind: 'int', default: -1, help: 'With -tail: the number of bytes.' },
    stderr: { kind: 'bool', help: 'Show standard error.' },
    stdout: { kind: 'bool', help: 'Show standard output.' },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args): Promise<number> => {
    if (args.length < 1 || args.length > 2) {
      throw new UsageError('this command takes one or two arguments: the allocation and its task');
    }
    const api = connect(context, flags);
    const alloc = await targetAlloc(api, flags, args[0] ?? '');
    const task = targetTask(alloc, args[1] ?? flags.text('task'));
    const logTypes = types(flags);
    // A single log goes to stdout, whichever it is. With both, each goes to its own stream.
    const apart = logTypes.length > 1;
    await Promise.all(logTypes.map((type) => print({ api, context, flags, alloc, task, type, apart })));
    if (flags.bool('f') && !context.signal.aborted) context.ui.warn(await whyEnded(api, flags, alloc.ID));
    return 0;
  },
});

/** Explains why a followed log ended, from the status of its allocation. */
async function whyEnded(api: Api, flags: Flags<'group' | 'job' | 'task'>, id: string): Promise<string> {
  const alloc = await targetAlloc(api, flags, id).catch(() => undefined);
  if (!alloc) return '==> The logs end here: the allocation was removed';
  const reason = alloc.DesiredStatus === 'run' ? '' : alloc.DesiredDescription;
  return `==> The logs end here: the allocation is ${alloc.ClientStatus}${reason === '' ? '' : ` (${reason})`}`;
}

type LogType = 'stdout' | 'stderr';

function types(flags: Flags<'stdout' | 'stderr' | 'f'>): LogType[] {
  const both = flags.bool('stdout') === flags.bool('stderr');
  if (both) return flags.bool('f') || flags.bool('stderr') ? ['stdout', 'stderr'] : ['stdout'];
  return [flags.bool('stderr') ? 'stderr' : 'stdout'];
}

interface Target {
  readonly api: Api;
  readonly context: CommandContext;
  readonly flags: FlagsOf<typeof command>;
  readonly alloc: Allocation;
  readonly task: string;
  readonly type: LogType;
  readonly apart: boolean;
}

async function print(target: Target): Promise<void> {
  try {
    await copyLog(target);
  } catch (error) {
    // Ctrl-C is the normal way to stop following logs.
    if (!target.context.signal.aborted) throw error;
  }
}

async function copyLog({ api, context, flags, alloc, task, type, apart }: Target): Promise<void> {
  const requested = tailWindow(flags);
  const follow = flags.bool('f');
  const params = { id: alloc.ID };
  const common = { task, type, plain: true };
  const open = async (follows: boolean, offset?: number): Promise<AsyncIterable<Uint8Array>> => {
    const from = offset === undefined ? {} : { origin: 'end', offset };
    const query = { ...common, follow: follows, ...from };
    return (await api.client.open(routes.fs.logs, { params, query, signal: context.signal })).chunks();
  };
  const write = (piece: Uint8Array): Promise<void> =>
    type === 'stderr' && apart ? context.ui.writeError(piece) : context.ui.write(piece);
  const { lines } = requested ?? {};
  const reached =
    requested && lines !== undefined
      ? await widenTailWindow({ ...requested, lines }, (bytes) => open(false, bytes))
      : undefined;
  if (reached && lines !== undefined && !follow) return await write(cutToLines(reached.text, lines));
  const window = reached?.window ?? requested;
  for await (const piece of lastLines(await open(follow, window?.bytes), window, follow)) await write(piece);
  if (!follow) return;
  const query = { ...common, follow: false, origin: 'end', offset: 0 };
  await checkStreamEnd(context, () => api.client.open(routes.fs.logs, { params, query }));
}

function tailWindow(flags: Flags<'tail' | 'n' | 'c'>): TailWindow | undefined {
  if (!flags.bool('tail') && !flags.has('n') && !flags.has('c')) return undefined;
  // The agent would treat an offset of 0 as the whole newest file.
  if (flags.int('c') === 0) return { bytes: 1, lines: 0 };
  if (flags.int('c') > 0) return { bytes: flags.int('c'), lines: undefined };
  const lines = flags.int('n') >= 0 ? flags.int('n') : defaultTailLines;
  return { bytes: Math.max(defaultTailBytes, lines * bytesPerLine), lines };
}
