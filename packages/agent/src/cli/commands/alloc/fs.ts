// SPDX-License-Identifier: MPL-2.0

import { type AllocFileInfo, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { checkStreamEnd } from '../../connection/stream-end.ts';
import type { Flags } from '../../flags.ts';
import { formatBytes, formatTime } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';
import { cutToLines } from '../../tail.ts';
import { jobFlag, targetAlloc } from './target.ts';

const defaultTailBytes = 10_000;
const bytesPerLine = 120;
const defaultTailLines = 10;

/** The `serai alloc fs` command. */
export const command = defineCommand({
  usage: 'alloc fs [options] <allocation> [path]',
  help: `
Lists a directory or prints a file of an allocation. The default path is the allocation's root directory.`,
  flags: {
    ...verboseFlag,
    ...jobFlag,
    H: { kind: 'bool', help: 'Show exact sizes in bytes.' },
    stat: { kind: 'bool', help: 'Show file metadata instead of the contents.' },
    f: { kind: 'bool', help: 'Follow the file as it grows, until interrupted.' },
    tail: { kind: 'bool', help: 'Start near the end of the file.' },
    n: { kind: 'int', default: -1, help: 'With -tail: the number of lines.' },
    c: { kind: 'int', default: -1, help: 'With -tail: the number of bytes.' },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args): Promise<number> => {
    if (args.length < 1 || args.length > 2) {
      throw new UsageError('this command takes one or two arguments: the allocation and a path in it');
    }
    const api = connect(context, flags);
    const alloc = await targetAlloc(api, flags, args[0] ?? '');
    const path = args[1] ?? '/';
    const of = { params: { id: alloc.ID }, query: { path } };
    const info = await api.client.value(routes.fs.stat, of);
    if (flags.bool('stat')) {
      context.ui.output(statText(info, flags));
    } else if (info.IsDir) {
      const files = (await api.client.value(routes.fs.list, of)) ?? [];
      context.ui.output(listText(files, flags));
    } else {
      await printFile({ api, context, flags, allocId: alloc.ID, path, size: info.Size });
    }
    return 0;
  },
});

function size(file: AllocFileInfo, flags: Flags<'H'>): string {
  return flags.bool('H') ? String(file.Size) : formatBytes(file.Size);
}

function statText(file: AllocFileInfo, flags: Flags<'H'>): string {
  return formatList([
    ['Mode', 'Size', 'Modified Time', 'Content Type', 'Name'],
    [
      file.FileMode,
      size(file, flags),
      formatTime(Date.parse(file.ModTime)),
      file.ContentType ?? '',
      file.Name,
    ],
  ]);
}

function listText(files: readonly AllocFileInfo[], flags: Flags<'H'>): string {
  const rows = files
    .toSorted((a, b) => (a.Name < b.Name ? -1 : 1))
    .map((file) => [
      file.FileMode,
      size(file, flags),
      formatTime(Date.parse(file.ModTime)),
      file.IsDir ? `${file.Name}/` : file.Name,
    ]);
  return formatList([['Mode', 'Size', 'Modified Time', 'Name'], ...rows]);
}

interface FileTarget {
  readonly api: Api;
  readonly context: CommandContext;
  readonly flags: FlagsOf<typeof command>;
  readonly allocId: string;
  readonly path: string;
  /** bytes */
  readonly size: number;
}

async function printFile(target: FileTarget): Promise<void> {
  const { api, context, flags, path } = target;
  const params = { id: target.allocId };
  const start = await tailStart(target);
  const follow = flags.bool('f');
  if (follow) {
    const frames = api.client.frames(routes.fs.stream, {
      params,
      query: { path, follow: true, origin: 'start', offset: start },
      signal: context.signal,
    });
    try {
      for await (const frame of frames)
        if (frame.Data) await context.ui.write(Buffer.from(frame.Data, 'base64'));
    } catch (error) {
      if (!context.signal.aborted) throw error;
    }
    const again = { params, query: { path, offset: 0, limit: 1 } };
    await checkStreamEnd(context, () => api.client.open(routes.fs.readAt, again));
    return;
  }
  const response =
    start === 0
      ? await api.client.open(routes.fs.cat, { params, query: { path }, signal: context.signal })
      : await api.client.open(routes.fs.readAt, {
          params,
          query: { path, offset: start, limit: target.size - start },
          signal: context.signal,
        });
  for await (const piece of response.chunks()) await context.ui.write(piece);
}

/** Returns the file offset at which the requested tail starts. */
async function tailStart({ api, flags, allocId, path, size: total }: FileTarget): Promise<number> {
  if (!flags.bool('tail') && !flags.has('n') && !flags.has('c')) return 0;
  if (flags.int('c') >= 0) return Math.max(0, total - flags.int('c'));
  const lines = flags.int('n') >= 0 ? flags.int('n') : defaultTailLines;
  const offset = Math.max(0, total - Math.max(defaultTailBytes, lines * bytesPerLine));
  const response = await api.client.open(routes.fs.readAt, {
    params: { id: allocId },
    query: { path, offset, limit: total - offset },
  });
  const pieces: Uint8Array[] = [];
  for await (const piece of response.chunks()) pieces.push(piece);
  const text = Buffer.concat(pieces);
  return offset + text.length - cutToLines(text, lines).length;
}
