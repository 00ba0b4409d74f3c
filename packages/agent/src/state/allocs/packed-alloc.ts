// SPDX-License-Identifier: MPL-2.0
// Reads single fields of an allocation from its stored bytes. The fields that indexes and scans need come first in that
// form, so reading them costs a fraction of decoding the row.

import type { Allocation, Job } from '@serai/api';
import { allocPosition as at, decodeAllocResources } from '../tables/alloc-codec.ts';
import type { AllocOutline } from '../tables/alloc-outline.ts';
import { decodeAlloc, type FindJobVersion, referencedJob } from '../tables/codec.ts';

/** The stored form of a row as text, and its fields before the resources. */
interface Head {
  readonly json: string;
  readonly fields: readonly unknown[];
  /** The offset of the resources in `json`. */
  readonly end: number;
}

const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const openList = 0x5b;
const closeList = 0x5d;
const openObject = 0x7b;
const closeObject = 0x7d;
/** The offset of the ID, after `[2,`. */
const idOffset = 3;

/** An allocation in its compact stored form, whose fields are parsed on first use. */
export class PackedAlloc implements AllocOutline {
  Job: Job | null;
  readonly #bytes: Buffer;
  readonly #start: number;
  readonly #end: number;
  #head: Head | undefined;
  #resources: Allocation['AllocatedResources'] = null;

  constructor(bytes: Buffer, start: number, end: number, job: Job | null) {
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
    this.Job = job;
  }

  get ID(): string {
    return this.#head ? this.#text(at.ID) : this.#leadingText(at.ID);
  }
  get Namespace(): string {
    return this.#head ? this.#text(at.Namespace) : this.#leadingText(at.Namespace);
  }
  get EvalID(): string {
    return this.#text(at.EvalID);
  }
  get Name(): string {
    return this.#text(at.Name);
  }
  get NodeID(): string {
    return this.#text(at.NodeID);
  }
  get NodeName(): string {
    return this.#text(at.NodeName);
  }
  get JobID(): string {
    return this.#text(at.JobID);
  }
  get TaskGroup(): string {
    return this.#text(at.TaskGroup);
  }
  get DesiredStatus(): string {
    return this.#text(at.DesiredStatus);
  }
  get ClientStatus(): string {
    return this.#text(at.ClientStatus);
  }
  get PreviousAllocation(): string {
    return this.#text(at.PreviousAllocation);
  }
  get NextAllocation(): string {
    return this.#text(at.NextAllocation);
  }
  get DeploymentID(): string {
    return this.#text(at.DeploymentID);
  }
  get CreateIndex(): number {
    return this.#number(at.CreateIndex);
  }
  get ModifyIndex(): number {
    return this.#number(at.ModifyIndex);
  }
  get AllocModifyIndex(): number {
    return this.#number(at.AllocModifyIndex);
  }
  get CreateTime(): number {
    return this.#number(at.CreateTime);
  }
  get ModifyTime(): number {
    return this.#number(at.ModifyTime);
  }
  get AllocatedResources(): Allocation['AllocatedResources'] {
    const { json, end } = this.#parsed();
    this.#resources ??= decodeAllocResources(json.slice(end, endOfValue(json, end)));
    return this.#resources;
  }
  get DesiredTransition(): AllocOutline['DesiredTransition'] {
    const { json, end } = this.#parsed();
    // Without its opening quote, the name starts with a rare character, which is much faster to search for.
    const first = json.indexOf('Restart":', end);
    return first > 0 && json.includes('"Restart":', first - 1) ? this.decode().DesiredTransition : noRestart;
  }

  /** Returns the whole allocation as a new object. */
  decode(): Allocation {
    const alloc = decodeAlloc(this.#bytes.subarray(this.#start, this.#end));
    return Object.assign(alloc, { Job: this.Job });
  }

  /** Sets `Job` to the version that the stored bytes refer to. */
  link(find: FindJobVersion): void {
    const job = this.#parsed().fields[at.Job] as readonly [number, number] | 0;
    this.Job = job ? referencedJob(this, { CreateIndex: job[0], Version: job[1] }, find) : null;
  }

  #text(position: number): string {
    return (this.#parsed().fields[position] || '') as string;
  }

  #number(position: number): number {
    return (this.#parsed().fields[position] || 0) as number;
  }

  /** Reads one of the first strings straight from the bytes, unless one up to it is empty or has an escape. */
  #leadingText(position: number): string {
    const bytes = this.#bytes;
    for (let field = 1, from = this.#start + idOffset; bytes[from] === quote; field++) {
      let to = from + 1;
      while (to < this.#end && bytes[to] !== quote && bytes[to] !== backslash) to++;
      if (bytes[to] !== quote) break;
      if (field === position) return bytes.toString('utf8', from + 1, to);
      from = to + 2;
    }
    return this.#text(position);
  }

  #parsed(): Head {
    if (this.#head) return this.#head;
    const json = this.#bytes.toString('utf8', this.#start, this.#end);
    let end = 1;
    for (let field = 0; field < at.AllocatedResources; field++) end = endOfValue(json, end) + 1;
    // Parsing makes new strings, whereas slices would keep the whole row alive.
    this.#head = { json, fields: JSON.parse(`${json.slice(0, end - 1)}]`) as unknown[], end };
    return this.#head;
  }
}

const noRestart: AllocOutline['DesiredTransition'] = Object.freeze({});

/** Returns the offset of the comma or bracket that ends the list element at `from`. */
function endOfValue(json: string, from: number): number {
  let depth = 0;
  for (let offset = from; offset < json.length; offset++) {
    const code = json.charCodeAt(offset);
    if (code === quote) offset = endOfString(json, offset);
    else if (code === openList || code === openObject) depth += 1;
    else if (depth === 0 && (code === comma || code === closeList)) return offset;
    else if (code === closeList || code === closeObject) depth -= 1;
  }
  return json.length;
}

/** Returns the offset of the quote that closes the string at `from`. */
function endOfString(json: string, from: number): number {
  for (let end = json.indexOf('"', from + 1); end > 0; end = json.indexOf('"', end + 1)) {
    let escapes = 0;
    while (json.charCodeAt(end - 1 - escapes) === backslash) escapes += 1;
    if (escapes % 2 === 0) return end;
  }
  return json.length;
}
