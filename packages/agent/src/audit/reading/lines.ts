// SPDX-License-Identifier: MPL-2.0
// Reads the lines of an audit log across its rotated files.

import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { rotatedFiles } from '../sinks/file-sink.ts';
import type { AuditLinePosition } from './verify.ts';

/** An audit log line with its file and line number. */
export interface AuditLine extends AuditLinePosition {
  readonly text: string;
}

/** Returns the paths of an audit log's rotated files, oldest first, followed by the current file. */
export async function filesOf(path: string): Promise<string[]> {
  return [...(await rotatedFiles(path)), path];
}

/** What syslog puts before a message. Collectors write it in various forms, which all end with the sender's tag. */
const syslogHeader = /^[^{]{1,512}: ?(?=\{)/;

/** Streams the lines of audit log files in order. A copy that begins with a syslog header is read without them. */
export async function* linesOf(files: readonly string[], { areOwn = false } = {}): AsyncGenerator<AuditLine> {
  for (const file of files) {
    let line = 0;
    let hasHeaders = false;
    const input = createReadStream(file, 'utf8');
    for await (const text of createInterface({ input, crlfDelay: Number.POSITIVE_INFINITY })) {
      line += 1;
      if (line === 1) hasHeaders = !areOwn && syslogHeader.test(text);
      yield { file, line, text: hasHeaders ? text.replace(syslogHeader, '') : text };
    }
  }
}
