// SPDX-License-Identifier: MPL-2.0
// Reads the memory, CPU time and disk writes of a machine's processes from /proc.

import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';
import { basename } from 'node:path';

/** Milliseconds per tick of the times in /proc/<pid>/stat. */
const tickMs = 10;
/** The bits in the last byte of an entry of /proc/<pid>/pagemap that say "resident" and "backed by a file". */
const residentFilePage = 0b1010_0000;
const pagemapEntryBytes = 8;

/** A process and its counters since its start. */
export interface Reading {
  readonly pid: number;
  readonly name: string;
  /** The exact CPU time of the threads that are still alive. */
  readonly threadsMs: number;
  /** The CPU time of all its threads, in whole ticks. */
  readonly ticksMs: number;
  readonly childrenMs: number;
  /** Includes the children that have exited. */
  readonly writtenBytes: number;
}

/** What a process used between two readings, and its memory at the second. */
export interface Usage {
  readonly pid: number;
  readonly name: string;
  readonly anonymousBytes: number;
  readonly fileBytes: number;
  readonly ownMs: number;
  readonly childrenMs: number;
  readonly writtenBytes: number;
}

/** Returns '' if the process has exited. */
function read(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1');
  } catch {
    return '';
  }
}

function threadsOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

const field = (text: string, name: string): number =>
  Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);

export const sum = (values: readonly number[]): number => values.reduce((total, each) => total + each, 0);

function descendantsOf(pid: number): number[] {
  const children = threadsOf(pid).flatMap((id) => read(pid, `task/${id}/children`).match(/\d+/g) ?? []);
  return children.map(Number).flatMap((child) => [child, ...descendantsOf(child)]);
}

/** Returns the program's name, with its script and its subcommand if it has them. */
function nameOf(pid: number): string {
  const [program = '', ...words] = read(pid, 'cmdline').split('\0');
  const telling = words.filter((word) => !word.startsWith('-') && /^[a-z-]+$|\.[cm]?[jt]s$/.test(word));
  return [program, ...telling.slice(0, 2)].map((word) => basename(word)).join(' ');
}

function readCounters(pid: number, name: string): Reading {
  const stat = read(pid, 'stat').split(') ').at(-1)?.split(' ') ?? [];
  const nanoseconds = threadsOf(pid).map((id) => Number(read(pid, `task/${id}/schedstat`).split(' ')[0]));
  const io = read(pid, 'io');
  return {
    pid,
    name,
    threadsMs: sum(nanoseconds) / 1e6,
    ticksMs: sum(stat.slice(11, 13).map(Number)) * tickMs,
    childrenMs: sum(stat.slice(13, 15).map(Number)) * tickMs,
    writtenBytes: field(io, 'write_bytes') - field(io, 'cancelled_write_bytes'),
  };
}

/** The name of a machine's first process, which counts only for the orphans that it reaps. */
const orphans = '(orphans)';

/** Reads all processes of the machine whose first process is `init`, except the task and the machine's own `sleep`. */
export function readMachine(init: number): Reading[] {
  const pids = descendantsOf(init).filter(
    (pid) => !/^(\S*busybox httpd |sleep 3600 $)/.test(read(pid, 'cmdline').replaceAll('\0', ' ')),
  );
  return [...pids.map((pid) => readCounters(pid, nameOf(pid))), readCounters(init, orphans)];
}

/** Returns a process's anonymous memory, and the size of each resident file page by its file and offset. */
function readMemory(pid: number): { anonymousBytes: number; pages: Map<string, number> } {
  const pages = new Map<string, number>();
  let anonymousBytes = 0;
  for (const mapping of read(pid, 'smaps').split(/^(?=[\da-f]+-[\da-f]+ )/m)) {
    const [range = '', , offset = '', device, inode = '0'] = mapping.split(/\s+/, 5);
    anonymousBytes += field(mapping, inode === '0' ? 'Pss' : 'Anonymous') * 1024;
    if (inode === '0' || field(mapping, 'Rss') === field(mapping, 'Anonymous')) continue;
    const pageBytes = field(mapping, 'KernelPageSize') * 1024;
    const [first = 0, end = 0, firstInFile = 0] = [...range.split('-'), offset].map(
      (hex) => Number.parseInt(hex, 16) / pageBytes,
    );
    const entries = readPagemap(pid, first, end);
    for (let page = 0; page < end - first; page++)
      if (((entries[(page + 1) * pagemapEntryBytes - 1] ?? 0) & residentFilePage) === residentFilePage)
        pages.set(`${device} ${inode} ${firstInFile + page}`, pageBytes);
  }
  return { anonymousBytes, pages };
}

function readPagemap(pid: number, firstPage: number, endPage: number): Buffer {
  const entries = Buffer.alloc((endPage - firstPage) * pagemapEntryBytes);
  try {
    const file = openSync(`/proc/${pid}/pagemap`, 'r');
    readSync(file, entries, 0, entries.length, firstPage * pagemapEntryBytes);
    closeSync(file);
  } catch (error) {
    if (read(pid, 'cmdline') !== '') throw error;
  }
  return entries;
}

/**
 * Returns what a machine's processes used between two readings. Memory is the proportional set size (PSS) that the
 * machine would show alone: the kernel's own figure also divides a program's pages among the other machines of the host.
 */
export function usageBetween(before: readonly Reading[], after: readonly Reading[]): Usage[] {
  const memories = new Map(
    after.filter(({ name }) => name !== orphans).map(({ pid }) => [pid, readMemory(pid)] as const),
  );
  const sharers = new Map<string, number>();
  for (const { pages } of memories.values())
    for (const page of pages.keys()) sharers.set(page, (sharers.get(page) ?? 0) + 1);
  // The parent of a process that has exited is charged for its whole life, so its row subtracts the time before.
  const all = new Map([...before, ...after].map(({ pid, name }) => [pid, name] as const));
  return [...all].map(([pid, name]) => {
    const [from, to] = [before, after].map((readings) => readings.find((each) => each.pid === pid));
    const growth = (counter: Exclude<keyof Reading, 'name'>): number =>
      (to?.[counter] ?? 0) - (from?.[counter] ?? 0);
    const hasLostThreads = Math.abs(growth('threadsMs') - growth('ticksMs')) > 2 * tickMs;
    const memory = memories.get(pid);
    return {
      pid,
      name: to ? name : `${name} (exited)`,
      anonymousBytes: memory?.anonymousBytes ?? 0,
      fileBytes: sum([...(memory?.pages ?? [])].map(([page, bytes]) => bytes / (sharers.get(page) ?? 1))),
      ownMs: growth(hasLostThreads ? 'ticksMs' : 'threadsMs'),
      childrenMs: growth('childrenMs'),
      writtenBytes: growth('writtenBytes'),
    };
  });
}
