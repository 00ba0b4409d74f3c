// SPDX-License-Identifier: MPL-2.0
// Task events, with Nomad's types, details and display messages. Pure.

import type { TaskEvent, TaskState } from '@serai/api';
import { formatDuration, make, TaskEvent as TaskEventSchema } from '@serai/api';
import { runLimitEventType, unseededEventType } from '#model';

/** Maximum number of events kept per task. The oldest are dropped first. */
export const maxTaskEvents = 10;

type Fields = Partial<Omit<TaskEvent, 'Type' | 'Time'>>;

/** A task event before it is timestamped. */
export interface TaskEventDraft {
  readonly type: string;
  readonly fields: Fields;
}

function draft(type: string, display: string, fields: Fields = {}): TaskEventDraft {
  return { type, fields: { ...fields, DisplayMessage: display, Details: fields.Details ?? {} } };
}

/** Constructors for all task events. */
export const taskEvents = {
  received: () => draft('Received', 'Task received by client'),
  buildingTaskDir: () =>
    draft('Task Setup', 'Building Task Directory', {
      Message: 'Building Task Directory',
      Details: { message: 'Building Task Directory' },
    }),
  waitingForServers: () => {
    const Message = 'Waiting for the servers to confirm that the task still belongs on this node';
    return draft('Waiting for Servers', Message, { Message });
  },
  waitingForDependency: (message: string) => draft('Waiting for Dependency', message, { Message: message }),
  waitingForChecks: (tasks: readonly string[]) => {
    const Message = `Waiting for the health checks of ${tasks.map((name) => JSON.stringify(name)).join(', ')} to pass`;
    return draft('Waiting for Dependency', Message, { Message });
  },
  downloading: (text: string) =>
    draft('Downloading Artifacts', text, { Message: text, Details: { message: text } }),
  downloadFailed: (error: string) =>
    draft('Failed Artifact Download', error, {
      DownloadError: error,
      Details: { download_error: error },
    }),
  noResolver: (servers: readonly string[]) => {
    const message =
      `DNS resolution is unavailable: ${servers.join(', ')} only listen${servers.length > 1 ? '' : 's'} on the loopback of the node. ` +
      'Set other servers in network { dns { servers } }';
    return draft('Task Setup', message, { Message: message, Details: { message } });
  },
  dns: (message: string) => draft('DNS', message, { Message: message, Details: { message } }),
  waitingForMesh: (reason: string) => {
    const message = `Waiting for the service mesh: ${reason}`;
    return draft('Task Setup', message, { Message: message, Details: { message } });
  },
  setupFailure: (error: string) =>
    draft('Setup Failure', error, {
      SetupError: error,
      FailsTask: true,
      Details: { setup_error: error, fails_task: 'true' },
    }),
  failedValidation: (error: string) =>
    draft('Failed Validation', error, {
      ValidationError: error,
      FailsTask: true,
      Details: { validation_error: error, fails_task: 'true' },
    }),
  driverFailure: (error: string) =>
    draft('Driver Failure', error, { DriverError: error, Details: { driver_error: error } }),
  driver: (message: string, details: Readonly<Record<string, string>> = {}) =>
    draft('Driver', message, {
      DriverMessage: message,
      Details: { ...details, driver_message: message },
    }),
  started: () => draft('Started', 'Task started by client'),
  reconnected: () => draft('Reconnected', 'Client reconnected'),
  terminated: (exit: { exitCode: number; signal: number; oomKilled: boolean; message: string }) => {
    const parts = [`Exit Code: ${exit.exitCode}`];
    if (exit.signal !== 0) parts.push(`Signal: ${exit.signal}`);
    const message = exit.message !== '' ? exit.message : exit.oomKilled ? 'OOM Killed' : '';
    if (message !== '') parts.push(`Exit Message: ${JSON.stringify(message)}`);
    return draft('Terminated', parts.join(', '), {
      ExitCode: exit.exitCode,
      Signal: exit.signal,
      Message: message,
      Details: {
        exit_code: String(exit.exitCode),
        signal: String(exit.signal),
        oom_killed: String(exit.oomKilled),
        ...(message === '' ? {} : { exit_message: message }),
      },
    });
  },
  restarting: (delayMs: number, reason: string) => {
    const delayNs = Math.round(delayMs * 1_000_000);
    const text = `Task restarting in ${formatDuration(delayNs)}`;
    const shown = reason !== '' && reason !== restartReasons.withinPolicy ? `${reason} - ${text}` : text;
    return draft('Restarting', shown, {
      StartDelay: delayNs,
      RestartReason: reason,
      Details: { start_delay: String(delayNs), restart_reason: reason },
    });
  },
  notRestarting: (reason: string, fails: boolean) =>
    draft('Not Restarting', reason !== '' ? reason : 'Task exceeded restart policy', {
      RestartReason: reason,
      FailsTask: fails,
      Details: { restart_reason: reason, ...(fails ? { fails_task: 'true' } : {}) },
    }),
  restartSignaled: (reason: string) =>
    draft('Restart Signaled', reason !== '' ? reason : 'Task signaled to restart', {
      RestartReason: reason,
      Details: { restart_reason: reason },
    }),
  signaling: (signal: string, reason = '') =>
    draft(
      'Signaling',
      reason === '' ? `Task being sent signal ${signal}` : `Task being sent signal ${signal}: ${reason}`,
      {
        TaskSignal: signal,
        TaskSignalReason: reason,
        Details: { signal, ...(reason === '' ? {} : { task_signal_reason: reason }) },
      },
    ),
  killing: (timeoutMs: number, reason = '') => {
    const timeoutNs = Math.round(timeoutMs * 1_000_000);
    const text = `Sent interrupt. Waiting ${formatDuration(timeoutNs)} before force killing`;
    return draft('Killing', reason !== '' ? reason : text, {
      KillTimeout: timeoutNs,
      KillReason: reason,
      Details: {
        kill_timeout: formatDuration(timeoutNs),
        ...(reason === '' ? {} : { kill_reason: reason }),
      },
    });
  },
  killed: (error = '') =>
    draft('Killed', error !== '' ? error : 'Task successfully killed', {
      KillError: error,
      Details: error === '' ? {} : { kill_error: error },
    }),
  siblingFailed: (sibling: string) =>
    draft('Sibling Task Failed', `Task's sibling "${sibling}" failed`, {
      FailedSibling: sibling,
      Details: { failed_sibling: sibling },
    }),
  runLimitExceeded: (limit: string) =>
    draft(runLimitEventType, `Allocation exceeded its max_run_duration of ${limit}`),
  leaderDead: () => draft('Leader Task Dead', 'Leader Task in Group dead'),
  mainDead: () => draft('Main Tasks Dead', 'Main tasks in the group died'),
  /** A message about templates, such as the data that they are waiting for. */
  restartQueued: (reason: string) => {
    const Message = `${reason}; waiting for its turn in a rolling restart`;
    return draft('Restart Queued', Message, { Message });
  },
  template: (message: string) => draft('Template', message, { Message: message }),
  /** @param reason why a hook failed the task, such as a template or CSI plugin error */
  givenUp: (reason: string) =>
    draft('Killing', reason, {
      KillReason: reason,
      FailsTask: true,
      Details: { kill_reason: reason, fails_task: 'true' },
    }),
  diskExceeded: (reason: string) =>
    draft('Disk Resources Exceeded', reason, {
      KillReason: reason,
      FailsTask: true,
      Details: { kill_reason: reason, fails_task: 'true' },
    }),
  unseeded: (message: string) => draft(unseededEventType, message, { Message: message }),
  hookMessage: (message: string, type = 'Task hook message') =>
    draft(type, message, { Message: message, Details: { message } }),
  runningPreStop: (command: string, once: boolean) => {
    const message = `Running pre_stop command ${JSON.stringify(command)}`;
    const Details = { message, ...(once && { pre_stop_once: 'true' }) };
    return draft('Task hook message', message, { Message: message, Details });
  },
  hookFailed: (hook: string, error: string) =>
    draft('Task hook failed', `${hook}: ${error}`, { Details: { [hook]: error } }),
  failedRestoring: (error: string) =>
    draft('Failed Restoring Task', `failed to restore task; will start it again: ${error}`, {
      Message: error,
    }),
  waitingShutdownDelay: (delayMs: number) =>
    draft(
      'Waiting for shutdown delay',
      `Waiting for shutdown_delay of ${formatDuration(Math.round(delayMs * 1_000_000))} before killing the task.`,
    ),
  skippingShutdownDelay: (delayMs: number) =>
    draft(
      'Skipping shutdown delay',
      `Skipping shutdown_delay of ${formatDuration(Math.round(delayMs * 1_000_000))} before killing the task.`,
    ),
  deploymentUnhealthy: (reason: string) => draft('Alloc Unhealthy', reason, { Message: reason }),
} as const;

/** The reasons shown in "Restarting" and "Not Restarting" task events. */
export const restartReasons = {
  withinPolicy: 'Restart within policy',
  delay: 'Exceeded allowed attempts, applying a delay',
  noneAllowed: 'Policy allows no restarts',
  unrecoverable: 'Error was unrecoverable',
  success: 'Restart unnecessary as task terminated successfully',
  exceeded: (attempts: number, intervalNs: number) =>
    `Exceeded allowed attempts ${attempts} in interval ${formatDuration(intervalNs)} and mode is "fail"`,
} as const;

/** Returns a task state with an event appended, dropping the oldest beyond `maxTaskEvents`. */
export function appendEvent(state: TaskState, event: TaskEventDraft, nowNs: number): TaskState {
  const made = make(TaskEventSchema, { ...event.fields, Type: event.type, Time: nowNs });
  return { ...state, Events: [...(state.Events ?? []), made].slice(-maxTaskEvents) };
}
