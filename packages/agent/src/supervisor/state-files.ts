// SPDX-License-Identifier: MPL-2.0
// Parses the `key=value` files in a supervisor's state directory.

/** Identifies a task's process and its supervisor. Start times guard against PID reuse. */
export interface ProcessRecord {
  readonly pid: number;
  /** Clock ticks since boot: field 22 of /proc/<pid>/stat. */
  readonly startTicks: number;
  readonly supervisorPid: number;
  readonly supervisorStartTicks: number;
  /** The boot in which the PIDs are valid. */
  readonly bootId: string;
  /** Path of the task's cgroup, if it has one. */
  readonly cgroup?: string;
  /** Set if Nomad started the task. `supervisorPid` is then its executor, which does not hold `alive`. */
  readonly adopted?: true;
}

/** The exit status and resource usage that a supervisor records for its task. */
export interface ExitRecord {
  /** The status from wait4(). */
  readonly status: number;
  readonly maxRssBytes: number;
  readonly userMs: number;
  readonly systemMs: number;
  /** Number of processes killed for exceeding the memory limit. */
  readonly oomKills: number;
  /** Output that could not be written to disk. */
  readonly droppedLogBytes: number;
}

/** Parses a supervisor's `pid` file. Returns undefined if it is incomplete. */
export function parseProcessRecord(text: string): ProcessRecord | undefined {
  const fields = parseLines(text);
  const bootId = fields.get('boot');
  const [pid, startTicks, supervisorPid, supervisorStartTicks] = numbersOf(fields, [
    'pid',
    'start',
    'supervisor',
    'supervisor_start',
  ]);
  if (bootId === undefined || !pid || !supervisorPid) return undefined;
  if (startTicks === undefined || supervisorStartTicks === undefined) return undefined;
  const cgroup = fields.get('cgroup');
  const adopted = fields.get('adopted') === '1' ? { adopted: true as const } : {};
  const record = { pid, startTicks, supervisorPid, supervisorStartTicks, bootId, ...adopted };
  return cgroup?.startsWith('/') ? { ...record, cgroup } : record;
}

/** Parses a supervisor's `exit` file. Returns undefined if it is incomplete. */
export function parseExitRecord(text: string): ExitRecord | undefined {
  const [status, maxRssKb, userUs, systemUs, dropped, oomKills] = numbersOf(parseLines(text), [
    'status',
    'maxrss_kb',
    'user_us',
    'system_us',
    'dropped_log_bytes',
    'oom_kills',
  ]);
  if (status === undefined || dropped === undefined) return undefined;
  return {
    status,
    maxRssBytes: (maxRssKb ?? 0) * 1024,
    userMs: (userUs ?? 0) / 1000,
    systemMs: (systemUs ?? 0) / 1000,
    oomKills: oomKills ?? 0,
    droppedLogBytes: dropped,
  };
}

/** Decodes a wait status. As in shells and Nomad, death by a signal gives exit code 128 + signal. */
export function decodeStatus(status: number): { exitCode: number; signal: number } {
  const signal = status & 0x7f;
  return signal === 0 ? { exitCode: (status >> 8) & 0xff, signal: 0 } : { exitCode: 128 + signal, signal };
}

function parseLines(text: string): Map<string, string> {
  const fields = new Map<string, string>();
  if (!text.endsWith('\n')) return fields;
  for (const line of text.split('\n')) {
    const at = line.indexOf('=');
    if (at > 0) fields.set(line.slice(0, at), line.slice(at + 1));
  }
  return fields;
}

function numbersOf(fields: ReadonlyMap<string, string>, keys: readonly string[]): (number | undefined)[] {
  return keys.map((key) => {
    const text = fields.get(key);
    return text !== undefined && /^\d{1,19}$/.test(text) ? Number(text) : undefined;
  });
}
