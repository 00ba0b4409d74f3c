// SPDX-License-Identifier: MPL-2.0
// All rows at one index, read from the newest checkpoint and the logs after it. The files are opened at once, so that
// a later checkpoint may delete them while they are read.

import { decodeBatch } from '../change-codec.ts';
import type { Change, Row, RowsAt } from '../contract.ts';
import { FrameReader, frameKind } from '../frame.ts';
import { decodeRowStream } from '../row-stream.ts';
import { corruptFileError } from './data-directory.ts';
import { chunksOf, type Disk, type DiskFile } from './disk.ts';
import { LogSurvey } from './log-survey.ts';

/** The embedded storage engine's checkpoint and write-ahead log files that together hold all rows at one index. */
export interface ViewFiles {
  readonly index: number;
  readonly checkpoint: string | undefined;
  readonly logs: readonly { readonly path: string; readonly end: number }[];
}

interface OpenLog {
  readonly path: string;
  readonly file: DiskFile;
  readonly end: number;
}

/**
 * Opens the embedded storage engine's checkpoint and logs to read all rows at one index. The files close when iteration
 * ends. Call `discard` if the rows are never read.
 * @param survey of exactly these logs, if they were just read. It saves one pass, and can't be used again.
 */
export async function openView(
  disk: Disk,
  files: ViewFiles,
  survey?: LogSurvey,
): Promise<RowsAt & { discard: () => Promise<void> }> {
  const opened: DiskFile[] = [];
  const openFile = async (path: string): Promise<DiskFile> => {
    const file = await disk.open(path, 'read');
    opened.push(file);
    return file;
  };
  const discard = async (): Promise<void> => {
    for (const file of opened.splice(0)) await file.close();
  };
  try {
    const checkpoint = files.checkpoint === undefined ? undefined : await openFile(files.checkpoint);
    const logs: OpenLog[] = [];
    for (const { path, end } of files.logs) logs.push({ path, end, file: await openFile(path) });
    return {
      index: files.index,
      rows: rowsOf({ ...files, file: checkpoint, opened: logs, survey }, discard),
      discard,
    };
  } catch (error) {
    await discard();
    throw error;
  }
}

interface Opened extends ViewFiles {
  readonly file: DiskFile | undefined;
  readonly opened: readonly OpenLog[];
  readonly survey: LogSurvey | undefined;
}

async function* rowsOf(view: Opened, discard: () => Promise<void>): AsyncGenerator<Row> {
  try {
    const { newest, obsolete } = view.survey ?? (await surveyLogs(view.opened));
    if (view.file && view.checkpoint !== undefined) {
      for await (const row of await checkpointRows(view.file, view.checkpoint)) {
        if (!newest.has(row.key)) yield row;
      }
    }
    newest.clear();
    let number = 0;
    for (const log of view.opened) {
      for await (const changes of batchesOf(log)) {
        for (const change of changes) if (!obsolete[number++] && change.value !== null) yield change as Row;
      }
    }
  } finally {
    await discard();
  }
}

async function surveyLogs(logs: readonly OpenLog[]): Promise<LogSurvey> {
  const survey = new LogSurvey();
  for (const log of logs) for await (const changes of batchesOf(log)) survey.add(changes);
  return survey;
}

async function checkpointRows(file: DiskFile, path: string): Promise<AsyncIterable<Row>> {
  const to = await file.size();
  const { rows } = await decodeRowStream(chunksOf(file, { from: 0, to }), (why) =>
    corruptFileError(path, why),
  );
  return rows;
}

async function* batchesOf(log: OpenLog): AsyncGenerator<Change[]> {
  const reader = new FrameReader(chunksOf(log.file, { from: 0, to: log.end }));
  for (;;) {
    const frame = await reader.next();
    if (frame === 'end') return;
    if (typeof frame === 'string' || frame.kind !== frameKind.batch) {
      throw corruptFileError(log.path, `a checksum does not match at byte ${reader.offset}`);
    }
    yield decodeBatch(frame.payload).changes;
  }
}

/**
 * Writes a stream of chunks to a new file of the embedded storage engine and syncs it to disk. Deletes the file on
 * failure.
 */
export async function writeStream(disk: Disk, path: string, chunks: AsyncIterable<Buffer>): Promise<void> {
  await disk.remove(path);
  const file = await disk.open(path, 'create');
  try {
    let at = 0;
    for await (const chunk of chunks) {
      await file.write(chunk, at);
      at += chunk.length;
    }
    await file.sync();
  } catch (error) {
    await file.close();
    await disk.remove(path);
    throw error;
  }
  await file.close();
}
