// SPDX-License-Identifier: MPL-2.0
// Converts Docker API and connection failures into errors whose code says whether a retry may help.

import { decode, str, struct } from '@serai/api';
import { AppError, type ErrorCode } from '#base';
import type { DockerEndpoint } from './endpoint.ts';

/** Maximum length of a Docker error message that is shown, in characters. The rest is cut off. */
const maxShownBytes = 2_000;

/** Messages that indicate a permanent error in the task, whatever the HTTP status. */
const startMistakes: readonly RegExp[] = [
  /executable file .{0,1000}not found/i,
  /no such file or directory/i,
  /exec format error/i,
  /permission denied: unknown$/i,
  /unable to find user|no matching entries in passwd/i,
];

/** Conflict messages. Podman returns status 500 for them where Docker returns 409. */
const conflicts = /name .{0,1000} is already in use|container state improper/;

function codeOf(status: number, message: string): ErrorCode {
  if (status === 400) return 'invalid';
  if (status === 401 || status === 403) return 'denied';
  if (status === 404) return 'not-found';
  if (status === 409 || conflicts.test(message)) return 'conflict';
  if (status === 501 || /does not support reading/.test(message)) return 'unsupported';
  // Other failures, such as a full disk, a port in use or an unreachable registry, may be temporary.
  return startMistakes.some((pattern) => pattern.test(message)) ? 'invalid' : 'unavailable';
}

/**
 * Creates the error for a Docker response with status 400 or higher. `what` names the operation: "creating the
 * container".
 */
export function responseError(
  what: string,
  answer: { readonly status: number; readonly body: string },
): AppError {
  const message = messageOf(answer.body).slice(0, maxShownBytes);
  return new AppError(
    codeOf(answer.status, message),
    `${what} failed: ${message || `status ${answer.status}`}`,
    {
      context: { status: answer.status },
    },
  );
}

/** Podman also sends `cause`, but `message` has the full text. */
const ErrorBody = struct('ErrorBody', { message: str });

function messageOf(body: string): string {
  try {
    return (decode(ErrorBody, JSON.parse(body)).message || body).trim();
  } catch {
    // plain text
    return body.trim();
  }
}

/** Creates the error for a Docker daemon that was unreachable or dropped the connection. */
export function connectionError(error: unknown, { text, isPodman }: DockerEndpoint): AppError {
  if (error instanceof AppError) return error;
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  const options = { cause: error, context: { daemonUnreachable: true } };
  const say = (why: string): AppError =>
    new AppError(
      'unavailable',
      `no connection to ${isPodman ? 'Podman' : 'Docker'} at ${text}: ${why}`,
      options,
    );
  if (isPodman && code === 'EACCES')
    return say("the agent's user may not open it; run the agent as root or as its owner");
  if (isPodman && (code === 'ENOENT' || code === 'ECONNREFUSED'))
    return say('nothing listens there; start podman.socket, or set "socket_path" of plugin "podman"');
  switch (code) {
    case 'ENOENT':
      return say('there is no such socket; start the Docker daemon, or set "endpoint" of plugin "docker"');
    case 'ECONNREFUSED':
      return say('connection refused; start the Docker daemon');
    case 'EACCES':
      return say(
        "the agent's user may not open it; run the agent as root or add its user to the group docker",
      );
    default:
      return say(error instanceof Error ? error.message : String(error));
  }
}

/** Whether an error is an AppError with one of the codes. */
export function hasErrorCode(error: unknown, ...codes: readonly ErrorCode[]): error is AppError {
  return error instanceof AppError && codes.includes(error.code);
}

/** Converts an error in the progress stream of an image pull, which has no status. */
export function pullError(name: string, error: string): AppError {
  const isDenied = /denied|unauthorized|authentication required/i.test(error);
  const isMissing = /not found|manifest unknown/i.test(error);
  const code = isDenied ? 'denied' : isMissing ? 'not-found' : 'unavailable';
  return new AppError(code, `pulling ${name} failed: ${error}`);
}
