// SPDX-License-Identifier: MPL-2.0
// The blocks of a PEM file (RFC 7468), with errors that say what is wrong with the file.

import { AppError, stripBom } from '#base';

/** One BEGIN/END block of a PEM file. */
interface PemBlock {
  /** e.g. `CERTIFICATE`, `EC PRIVATE KEY` */
  readonly label: string;
  /** with BEGIN and END lines and a final newline */
  readonly text: string;
  /** first line in the file, from 1 */
  readonly line: number;
  /** headers such as `Proc-Type: 4,ENCRYPTED` */
  readonly headers: readonly string[];
}

/** Maximum size in bytes of a PEM file, enough for more than 500 certificates. Larger files are rejected. */
export const maxPemBytes = 1_048_576;

/** Decodes a PEM file. Invalid UTF-8 is no error here: blocks are ASCII, and the text around them is ignored. */
export const pemText = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/**
 * Splits a PEM file into its blocks.
 * @throws AppError `invalid`, naming the file, if it is empty, not PEM, truncated or not base64
 */
export function pemBlocks(text: string, file: string): PemBlock[] {
  if (text.length > maxPemBytes) throw tlsFileError(file, `is larger than ${maxPemBytes} bytes`);
  if (text.trim() === '') throw tlsFileError(file, 'is empty');
  const blocks: PemBlock[] = [];
  let open: { label: string; line: number; lines: string[] } | undefined;
  for (const [index, raw] of stripBom(text).split(/\r?\n/).entries()) {
    const line = raw.trimEnd();
    const begin = /^-----BEGIN ([A-Z0-9 ]+)-----$/.exec(line)?.[1];
    const end = /^-----END ([A-Z0-9 ]+)-----$/.exec(line)?.[1];
    if (begin !== undefined) {
      if (open) throw cutOff(file, open);
      open = { label: begin, line: index + 1, lines: [line] };
    } else if (open) {
      open.lines.push(line);
      if (end === open.label) {
        blocks.push(finished(open, file));
        open = undefined;
      } else if (end !== undefined)
        throw tlsFileError(file, `line ${index + 1}: END ${end} closes BEGIN ${open.label}`);
    }
  }
  if (open) throw cutOff(file, open);
  if (blocks.length === 0) {
    throw tlsFileError(
      file,
      'holds no PEM block (text that starts with -----BEGIN …-----): convert DER to PEM, or save a UTF-16 file as UTF-8',
    );
  }
  return blocks;
}

function finished(open: { label: string; line: number; lines: string[] }, file: string): PemBlock {
  const inner = open.lines.slice(1, -1);
  const headers = inner.filter((line) => /^[A-Za-z0-9-]+:/.test(line));
  const body = inner.filter((line) => !headers.includes(line)).join('');
  if (body === '' || !/^[A-Za-z0-9+/\s]+={0,2}$/.test(body)) {
    throw tlsFileError(file, `line ${open.line}: the ${open.label} block is not base64; the file is damaged`);
  }
  return { label: open.label, line: open.line, headers, text: `${open.lines.join('\n')}\n` };
}

function cutOff(file: string, open: { label: string; line: number }): AppError {
  return tlsFileError(
    file,
    `line ${open.line}: the ${open.label} block has no end; the file is only half written`,
  );
}

/** Creates the error for an invalid certificate or key file. */
export function tlsFileError(file: string, reason: string): AppError {
  return new AppError('invalid', `${file}: ${reason}`, { context: { file } });
}
