// SPDX-License-Identifier: MPL-2.0
// Formats errors for the terminal: the message, and a hint on how to fix it.

import { ApiError, type ApiReason, hasApiReason } from '@serai/api';
import { AppError, isCanceled } from '#base';

export { isCanceled };

/**
 * The error of a failed CLI command. It names the failed operation and has the reason as its `cause`: "Error submitting
 * job: …".
 */
export class CommandFailure extends Error {
  override readonly name = 'CommandFailure';

  constructor(attempt: string, cause: unknown) {
    super(attempt, { cause });
  }
}

/**
 * Awaits a step of a CLI command and, if it fails, throws a `CommandFailure` with the given message prefix, such as
 * "Error submitting job". Cancellations pass through.
 */
export async function attempting<T>(attempt: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw isCanceled(error) ? error : new CommandFailure(attempt, error);
  }
}

interface Failure {
  readonly message: string;
  /** How to fix it, or ''. */
  readonly hint: string;
}

/** Returns the message that the CLI prints for a failed command's error, and a hint on how to fix it. */
export function describeFailure(error: unknown): Failure {
  if (error instanceof CommandFailure) {
    const { message, hint } = describeFailure(error.cause);
    return { message: `${error.message}: ${message}`, hint };
  }
  if (error instanceof ApiError) return { message: apiErrorText(error), hint: apiHint(error) };
  if (error instanceof Error) return { message: plainText(error.message), hint: unreachableHint(error) };
  return { message: String(error), hint: '' };
}

/** `ENOENT: no such file or directory, stat '/a'` → `/a: no such file or directory` */
const plainText = (message: string): string => message.replace(/^E[A-Z]+: (.*), [a-z]+ '(.*)'$/, '$2: $1');

/**
 * Formats an API error as Nomad does: "Unexpected response code: …". The items of a multi-error are printed on
 * separate lines below it.
 */
export function apiErrorText({ status, text }: ApiError): string {
  const [first = '', ...rest] = text.trim().split('\n');
  const head = `Unexpected response code: ${status} (${first.replace(/:$/, '').trim()})`;
  const lines = rest.map((line) => line.replaceAll('\t', '  ').trimEnd()).filter((line) => line !== '');
  const indented = lines.map((line) => (line.startsWith(' ') ? line : `  ${line}`));
  return [head, ...indented].join('\n');
}

const tokenHint = 'Pass a token with the required permissions in -token or NOMAD_TOKEN.';

/** Hints by reason. The first match applies, and `status` restricts a hint to responses with that status. */
const hints: readonly { readonly reason: ApiReason; readonly status?: number; readonly hint: string }[] = [
  {
    reason: 'token-not-found',
    status: 403,
    hint: 'This cluster does not know the token in -token or NOMAD_TOKEN: it was mistyped, was deleted, or belongs to another cluster.',
  },
  // Other 403 responses explain themselves, and a different token would not help.
  { reason: 'token-insufficient', status: 403, hint: tokenHint },
  {
    reason: 'tls-required',
    status: 400,
    hint: 'This port requires TLS. To use the CLI on a machine that has joined, run "serai context invite -policy=<policy> <name>" where you ran "serai up", and the "serai context join" command that it prints here. On a server, "serai up" shows how to do without that machine. Otherwise use https:// in -address or NOMAD_ADDR, and pass -ca-cert, -client-cert and -client-key (or NOMAD_CACERT, NOMAD_CLIENT_CERT, NOMAD_CLIENT_KEY). If the cluster uses the built-in CA (tls.auto), run "serai context create -config=<its configuration>" on a server to set all of this up.',
  },
  {
    reason: 'already-bootstrapped',
    hint: 'The initial management token already exists. If "serai up" created this cluster, the user who ran it has the token: see "serai acl token self". If it is lost, see "serai acl bootstrap -help" to reset it.',
  },
  {
    reason: 'primary-gossip-key',
    hint: 'Servers encrypt with this key. Switch to another one first: "serai operator gossip keyring list", then "use <key>".',
  },
  {
    reason: 'unknown-gossip-key',
    hint: 'Install the key on all servers first: "serai operator gossip keyring install <key>".',
  },
  {
    reason: 'acl-disabled',
    hint: 'ACLs are disabled, so no command needs a token. To enable them, set acl { enabled = true } on all agents.',
  },
  {
    reason: 'denial-not-found',
    hint: 'Each server keeps its latest 1,000 denials until it stops. "serai audit search -outcome denied" shows older ones.',
  },
  {
    reason: 'no-leader',
    hint: 'The servers have no leader. They elect one within seconds if a majority is running: check "serai server members". If half or more are permanently lost, run "serai server recover-state -alone" on a surviving server.',
  },
  {
    reason: 'no-path-to-region',
    hint: 'Servers discover other regions through gossip: "serai server members" shows the known regions and which servers are alive.',
  },
];

function apiHint(error: ApiError): string {
  const { status, requestId } = error;
  if (status === 403 && requestId !== '')
    return `${tokenHint} With a management token, "serai acl explain ${requestId}" explains the denial.`;
  if (status === 413) return "The request exceeds the agent's size limit.";
  if (status === 429) return 'The agent is busy or a rate limit was reached: try again in a moment.';
  return (
    hints.find((each) => (each.status ?? status) === status && hasApiReason(error, each.reason))?.hint ?? ''
  );
}

function unreachableHint(error: Error): string {
  const code = error instanceof AppError ? error.context['code'] : undefined;
  if (code !== 'ECONNREFUSED' && code !== 'ENOENT') return '';
  const source = error instanceof AppError ? error.context['source'] : undefined;
  if (typeof source === 'string') {
    return `The address is from ${source}. "serai up" starts that agent again; -address or NOMAD_ADDR names another.`;
  }
  return 'Is an agent running there? "serai agent -dev" starts one; -address or NOMAD_ADDR names another.';
}
