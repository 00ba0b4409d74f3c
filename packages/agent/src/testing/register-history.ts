// SPDX-License-Identifier: MPL-2.0
// A linearizability checker for a single register. It uses the Wing and Gong search with Lowe's memoization:
// https://www.cs.ox.ac.uk/people/gavin.lowe/LinearizabiltyTesting/

/** One read or write in the history that the linearizability checker examines. */
export interface RegisterOperation {
  readonly kind: 'read' | 'write';
  /** The value written, which must be unique, or the value read ('' before the first write). */
  readonly value: string;
  readonly startMs: number;
  /** Infinity if there was no response: the operation may have taken effect at any later time, or never. */
  readonly endMs: number;
  /** Identifies the client and server in failure messages. */
  readonly by: string;
}

/** Maximum number of search states. Exceeding it means that too many operations were concurrent. */
const maxStates = 200_000;

interface Event {
  readonly operation: number;
  readonly isCall: boolean;
  before: Event | undefined;
  after: Event | undefined;
  /** The matching response, if this is a call. */
  answer: Event | undefined;
}

/**
 * Checks that a register's history is linearizable. Returns undefined if it is, or else the operations around the furthest point
 * that the search reached.
 */
export function findLinearizabilityViolation(
  history: readonly RegisterOperation[],
): readonly RegisterOperation[] | undefined {
  const operations = history.flatMap((operation) => bounded(operation, history));
  const head = eventsOf(operations);
  const done = new Set<number>();
  const tried = new Set<string>();
  const path: { readonly call: Event; readonly value: string }[] = [];
  let furthest = 0;
  let value = '';
  let event = head.after;
  while (head.after) {
    if (event?.isCall) {
      const next = apply(operations[event.operation], value);
      const key = next === undefined ? '' : keyOf(done, event.operation, next);
      if (next !== undefined && !tried.has(key)) {
        if (tried.size >= maxStates) throw new Error('too many operations at the same time to check them');
        tried.add(key);
        path.push({ call: event, value });
        done.add(event.operation);
        value = next;
        lift(event);
        event = head.after;
        continue;
      }
      event = event.after;
      continue;
    }
    // A response whose call isn't linearized yet: backtrack.
    furthest = Math.max(furthest, path.length);
    const last = path.pop();
    if (!last) return operations.slice(Math.max(0, furthest - 5), furthest + 5);
    done.delete(last.call.operation);
    value = last.value;
    unlift(last.call);
    event = last.call.after;
  }
  return undefined;
}

/**
 * Bounds an operation that got no response. Such a read is dropped, and so is a write that nobody read. A write that was read
 * took effect by the end of the first such read.
 */
function bounded(operation: RegisterOperation, history: readonly RegisterOperation[]): RegisterOperation[] {
  const { kind, value, endMs } = operation;
  if (endMs !== Infinity) return [operation];
  if (kind === 'read') return [];
  const seen = history.filter((other) => other.kind === 'read' && other.value === value);
  const seenMs = Math.min(...seen.map((other) => other.endMs));
  return seenMs === Infinity ? [] : [{ ...operation, endMs: seenMs }];
}

/** Returns the register's value after the operation, or undefined if the operation is impossible now. */
function apply(operation: RegisterOperation | undefined, value: string): string | undefined {
  if (!operation) return undefined;
  if (operation.kind === 'write') return operation.value;
  return operation.value === value ? value : undefined;
}

const keyOf = (done: ReadonlySet<number>, next: number, value: string): string =>
  `${[...done, next].sort((a, b) => a - b).join()}/${value}`;

/** Links calls and responses in time order, after a sentinel head. */
function eventsOf(operations: readonly RegisterOperation[]): Event {
  const events = operations.flatMap(({ startMs, endMs }, operation) => [
    { atMs: startMs, isCall: true, operation },
    { atMs: endMs, isCall: false, operation },
  ]);
  // At the same time: calls first, which allows more orders, never fewer.
  events.sort((a, b) => (a.atMs === b.atMs ? Number(b.isCall) - Number(a.isCall) : a.atMs - b.atMs));
  const head: Event = { operation: -1, isCall: true, before: undefined, after: undefined, answer: undefined };
  const calls = new Map<number, Event>();
  let last = head;
  for (const { operation, isCall } of events) {
    const event: Event = { operation, isCall, before: last, after: undefined, answer: undefined };
    last.after = event;
    last = event;
    if (isCall) calls.set(operation, event);
    else {
      const call = calls.get(operation);
      if (call) call.answer = event;
    }
  }
  return head;
}

function lift(call: Event): void {
  for (const event of [call, call.answer]) {
    if (event?.before) event.before.after = event.after;
    if (event?.after) event.after.before = event.before;
  }
}

function unlift(call: Event): void {
  for (const event of [call.answer, call]) {
    if (event?.before) event.before.after = event;
    if (event?.after) event.after.before = event;
  }
}
