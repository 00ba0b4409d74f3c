// SPDX-License-Identifier: MPL-2.0
// How many open requests, WebSockets and TCP connections an ingress node holds, and who gets the last of them.

/** Bytes of the machine's memory per unit of the default capacity, so that a full ingress leaves about half to others. */
const memoryBytesEach = 128 * 1024;
/** Bytes of the JavaScript heap per unit of capacity, including room for the garbage collector. */
const heapBytesEach = 16 * 1024;
/** Bytes of a request's target and headers that cost a further unit, since they stay on the heap while it is open. */
const headBytesEach = 8 * 1024;
/** Units of capacity per file descriptor. Each needs two, and a tenth is left for idle connections. */
const unitsPerFile = 0.45;
/** The lowest default capacity. It leaves room for other sites beside one that has all of `assuredPerNamespace`. */
const leastDefault = 5_120;
/** What each namespace may open in a process in any case unless a capacity is configured. Existing sites may rely on it. */
const assuredPerNamespace = 4_096;
/** The part of the capacity that a namespace must leave to other namespaces, and a site again to other sites. */
const reservedPart = 1 / 16;

/** What the machine gives one ingress process. */
export interface ProcessResources {
  readonly memoryBytes: number;
  readonly heapBytes: number;
  readonly openFiles: number;
}

/** The capacity that is in effect on an ingress node. */
export interface Capacity {
  readonly limit: number;
  /** The value of `ingress.capacity`, or 0. */
  readonly configured: number;
  readonly boundBy: 'setting' | 'files' | 'heap';
}

/** Returns a node's capacity. One process must be able to hold all of it, since idle connections start no other. */
export function capacityOf(configured: number, resources: ProcessResources): Capacity {
  const wanted = configured || Math.max(leastDefault, Math.floor(resources.memoryBytes / memoryBytesEach));
  const byFiles = Math.floor(resources.openFiles * unitsPerFile);
  const limit = Math.min(wanted, byFiles, Math.floor(resources.heapBytes / heapBytesEach));
  return { limit, configured, boundBy: limit === wanted ? 'setting' : limit === byFiles ? 'files' : 'heap' };
}

/**
 * Whether a site may open one more. It and its namespace must each leave as much free as they hold, up to a reserve.
 * So the largest are rejected first, nobody is below 7/8 of the capacity, and no number of sites gets a namespace past 15/16.
 */
export function isWithinShare(
  limit: number,
  open: { readonly node: number; readonly namespace: number; readonly site: number },
): boolean {
  const reserve = limit * reservedPart;
  return limit - open.node > Math.min(open.namespace, reserve) + Math.min(open.site, reserve);
}

/** Returns the units of capacity that a request takes. */
export function requestUnits(
  target: string,
  headers: Readonly<Record<string, string | readonly string[] | undefined>>,
): number {
  let bytes = target.length;
  for (const name of Object.keys(headers)) bytes += name.length + String(headers[name]).length;
  return 1 + Math.floor(bytes / headBytesEach);
}

/**
 * Whether a site may open one more even beyond its share. A namespace's largest site does not count against its others.
 * @param sites the units that each site of the namespace has open in one process
 */
export function isAssured(
  { configured }: Capacity,
  sites: ReadonlyMap<string, number>,
  host: string,
): boolean {
  if (configured !== 0) return false;
  let open = 0;
  let largest = 0;
  for (const count of sites.values()) {
    open += count;
    largest = Math.max(largest, count);
  }
  return (sites.get(host) === largest ? open : open - largest) < assuredPerNamespace;
}

const fixes: Readonly<Record<Capacity['boundBy'], string>> = {
  setting: "raise ingress.capacity in the agent's configuration if memory allows, or add an ingress node",
  files:
    "the limit on open files caps ingress.capacity: raise the agent's hard limit (LimitNOFILE) to three times the capacity, and restart the machine",
  heap: "the proxy's heap caps ingress.capacity on this machine: set it no higher, and add an ingress node",
};

/** Returns what an operator must know about a node's capacity, if anything. */
export function capacityProblem(
  { limit, configured, boundBy }: Capacity,
  isReached: boolean,
): { readonly what: string; readonly fix: string } | undefined {
  if (!isReached && configured <= limit) return undefined;
  const what = isReached
    ? `the ingress is near its capacity of ${limit} open requests and connections (ingress.capacity)`
    : `ingress.capacity is ${configured}, but the ingress can hold only ${limit} open requests and connections`;
  return { what, fix: fixes[boundBy] };
}
