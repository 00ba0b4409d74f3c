// SPDX-License-Identifier: MPL-2.0
// Converts the step and errno that a supervisor reports into an error message.

import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';
import { AppError, type ErrorCode, isResourceExhaustion } from '#base';
import type { LaunchSpec, ProcessSpec } from './spec.ts';

/**
 * The specification of a task or exec session process that is being started, used to explain a failure to start it. An
 * exec session has no logs or state directory.
 */
export type StartingProcess = ProcessSpec & Partial<Pick<LaunchSpec, 'logs' | 'stateDir' | 'container'>>;

/** The step at which the supervisor failed to start a process, and its errno. */
export interface StartFailure {
  /** The step's name in the sources under native/. */
  readonly step: string;
  /** A positive error number. */
  readonly errno: number;
}

const { errno } = constants;

const sandboxHint =
  ". It was searched for in the task's root, which has only the task's directory, its volumes and the host's system directories (client.chroot_env)";

/** Returns the error for a process that a supervisor failed to start. */
export function startFailure(failure: StartFailure, spec: StartingProcess): AppError {
  const [code, message] = explain(failure, spec);
  const short = isResourceExhaustion(
    Object.assign(new Error(), { code: getSystemErrorMap().get(-failure.errno)?.[0] }),
  );
  return new AppError(short ? 'limit' : code, message, {
    context: { step: failure.step, errno: failure.errno },
  });
}

function explain({ step, errno: number }: StartFailure, spec: StartingProcess): [ErrorCode, string] {
  const reason = reasonOf(number);
  switch (step) {
    case 'exec':
      return explainExec(number, spec);
    case 'directory':
      return ['invalid', `can't change to the working directory ${JSON.stringify(spec.workDir)}: ${reason}`];
    case 'groups':
    case 'group':
    case 'user':
      return [
        'denied',
        `can't run as user id ${spec.identity?.uid ?? '?'}: ${reason} (an agent that is not root can run tasks only as its own user)`,
      ];
    case 'log directory':
      return [
        'internal',
        `can't use the log directory ${JSON.stringify(spec.logs?.path)} below ${JSON.stringify(spec.logs?.root)}: ${reason}`,
      ];
    case 'network':
      return ['unavailable', `can't join the network of the task's group (${spec.network}): ${reason}`];
    case 'view':
      return ['internal', `can't mount the files of the task's unprivileged account: ${reason}`];
    case 'runtime':
      return ['unavailable', `the container's runtime failed with exit code ${number}`];
    case 'cgroup':
      return ['internal', `can't put the task into its cgroup: ${reason}`];
    case 'state':
      return ['internal', `can't write to the state directory ${JSON.stringify(spec.stateDir)}: ${reason}`];
    case 'terminal':
      return ['unavailable', `can't allocate a terminal: ${reason}`];
    case 'fork':
    case 'memory':
      return ['limit', `can't create another process: ${reason}`];
    case 'helper':
      return ['internal', `can't run the task's supervisor: ${reason}`];
    default:
      return ['internal', `starting the task failed at step ${JSON.stringify(step)}: ${reason}`];
  }
}

function explainExec(number: number, spec: StartingProcess): [ErrorCode, string] {
  const tried = [spec.command].flat();
  const command = JSON.stringify(tried[0]);
  if (tried.length > 1 && (number === errno.ENOENT || number === errno.EACCES))
    return [
      'invalid',
      `command ${JSON.stringify(spec.args[0])} was not found: there is no executable file ${tried.join(', ')}, or the interpreter that it names does not exist`,
    ];
  switch (number) {
    case errno.ENOENT:
      return [
        'invalid',
        `can't execute ${command}: it does not exist, or the interpreter or loader it names does not exist${spec.container ? sandboxHint : ''}`,
      ];
    case errno.EACCES:
      return [
        'invalid',
        `can't execute ${command}: permission denied (is it an executable file for the task's user?)`,
      ];
    case errno.ENOEXEC:
      return [
        'invalid',
        `can't execute ${command}: it is neither a binary for this host nor a script that starts with "#!"`,
      ];
    case errno.E2BIG:
      return ['invalid', `can't execute ${command}: its arguments and environment are too long`];
    default:
      return ['invalid', `can't execute ${command}: ${reasonOf(number)}`];
  }
}

/** Describes an error number, such as `permission denied (EACCES)`. */
export function reasonOf(number: number): string {
  const known = getSystemErrorMap().get(-number);
  return known ? `${known[1]} (${known[0]})` : `error ${number}`;
}
