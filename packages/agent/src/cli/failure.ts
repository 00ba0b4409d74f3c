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
export function describeFailure(
  error: unknown,
  target: ConnectionTarget = 'given',
  options = { showsStatus: true },
): Failure {
  if (error instanceof CommandFailure) {
    const { message, hint } = describeFailure(error.cause, target, options);
    return { message: `${error.message}: ${message}`, hint };
  }
  const problem = connectionProblem(error);
  const hint = problem && (savedAddressHint(error) ?? connectionHints[target][problem]);
  if (error instanceof ApiError)
    return { message: apiErrorText(error, options), hint: hint ?? apiHint(error) };
  if (error instanceof Error) return { message: plainText(error.message), hint: hint ?? '' };
  return { message: String(error), hint: '' };
}

/** `ENOENT: no such file or directory, stat '/a'` → `/a: no such file or directory` */
const plainText = (message: string): string => message.replace(/^E[A-Z]+: (.*), [a-z]+ '(.*)'$/, '$2: $1');

/**
 * Formats an API error as Nomad does: "Unexpected response code: …". The items of a multi-error are printed on
 * separate lines below it. Without `showsStatus`, only a denial has its status, by which scripts recognize it.
 */
export function apiErrorText({ status, text }: ApiError, { showsStatus = true } = {}): string {
  const [first = '', ...rest] = text.trim().split('\n');
  const reason = first.replace(/:$/, '').trim();
  const plain =
    status === 403 || reason === '' ? `${reason || 'the request failed'} (HTTP ${status})` : reason;
  const head = showsStatus ? `Unexpected response code: ${status} (${reason})` : plain;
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
    reason: 'already-bootstrapped',
    hint: 'The initial management token already exists. If it is lost, run "serai acl token create -type=management" on a server from "serai up". Otherwise see "serai acl bootstrap -help" to reset it.',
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
    reason: 'nothing-to-promote',
    hint: 'There is nothing to promote: this deployment has ended. A canary starts when you run a changed job whose update block sets canary.',
  },
  {
    reason: 'canaries-unhealthy',
    hint: 'The canaries are not healthy yet. Wait until "serai job status <job>" shows them as healthy, and repeat the command.',
  },
  {
    reason: 'no-leader',
    hint: 'This server knows no leader. The servers elect one within seconds if a majority is running and connected. "serai attention" shows what is missing, and what to do if half or more are permanently lost.',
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

/**
 * What a command tried to reach: an address that the user gave, or else the default address on a machine with this
 * user's server or client from "serai up" or "serai join", with one that belongs to root, or with none.
 */
type ConnectionTarget = 'given' | 'server' | 'client' | 'root' | 'none';

type ConnectionProblem = 'tls' | 'refused';

const httpsHint =
  'This port requires TLS. Use https:// in -address or NOMAD_ADDR, and pass -ca-cert, -client-cert and -client-key (or NOMAD_CACERT, NOMAD_CLIENT_CERT, NOMAD_CLIENT_KEY).';
const noAgentHint = 'Is an agent running there? "serai up" starts one; -address or NOMAD_ADDR names another.';

const connectionHints: Readonly<Record<ConnectionTarget, Readonly<Record<ConnectionProblem, string>>>> = {
  given: { tls: httpsHint, refused: noAgentHint },
  none: {
    tls: httpsHint,
    refused: `To use a cluster on other machines, run "serai context invite" there, and the "serai context join" command that it prints here. ${noAgentHint}`,
  },
  root: {
    tls: 'The agent on this machine belongs to root, and so do its credentials. Run this command with sudo.',
    refused:
      'Nothing listens there. The agent on this machine belongs to root: "sudo serai up" starts it, and other commands need sudo too.',
  },
  server: {
    tls: 'The CLI has no credentials for the server on this machine. "serai up" saves them, or shows how to get them.',
    refused: noAgentHint,
  },
  client: {
    tls: 'The CLI has no credentials for the agent on this machine. Run "serai context invite -policy=<policy> <name>" where you ran "serai up", and the "serai context join" command that it prints here.',
    refused: noAgentHint,
  },
};

/** Returns how an error, or the cause of a `CommandFailure`, failed to reach the API. Undefined for other errors. */
export function connectionProblem(error: unknown): ConnectionProblem | undefined {
  if (error instanceof CommandFailure) return connectionProblem(error.cause);
  if (error instanceof ApiError)
    return error.status === 400 && hasApiReason(error, 'tls-required') ? 'tls' : undefined;
  const code = error instanceof AppError ? error.context['code'] : undefined;
  return code === 'ECONNREFUSED' || code === 'ENOENT' ? 'refused' : undefined;
}

/** Whether an error, or the cause of a `CommandFailure`, says that the cluster does not know the request's token. */
export function isUnknownToken(error: unknown): boolean {
  if (error instanceof CommandFailure) return isUnknownToken(error.cause);
  return (
    error instanceof ApiError &&
    error.status === 403 &&
    (hasApiReason(error, 'token-not-found') || hasApiReason(error, 'token-expired'))
  );
}

function savedAddressHint(error: unknown): string | undefined {
  if (!(error instanceof AppError)) return undefined;
  const source = error.context['source'];
  if (typeof source !== 'string') return undefined;
  const fix = error.context['isRemote']
    ? 'Check that the agent on that machine is running, or ask for a new invitation if all servers were replaced'
    : '"serai up" starts that agent again';
  return `The address is from ${source}. ${fix}; -address or NOMAD_ADDR names another.`;
}
