// SPDX-License-Identifier: MPL-2.0
// Errors in words: what happened, and on a line of its own what to do about it.

import { ApiError } from '@serai/api';
import { AppError, isCanceled } from '#base';

export { isCanceled };

/** What was attempted, with the reason as `cause`: "Error submitting job: …". */
export class CommandFailure extends Error {
  override readonly name = 'CommandFailure';

  constructor(attempt: string, cause: unknown) {
    super(attempt, { cause });
  }
}

/** Names what was attempted when it fails. Giving up is no failure. */
export async function attempting<T>(attempt: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw isCanceled(error) ? error : new CommandFailure(attempt, error);
  }
}

export interface Failure {
  readonly message: string;
  /** '' when there is nothing to advise */
  readonly hint: string;
}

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
 * Nomad's phrase. A list of errors ("2 errors occurred:" and a line for each) is printed as one below it, instead of
 * inside its parentheses.
 */
export function apiErrorText({ status, text }: ApiError): string {
  const [first = '', ...rest] = text.trim().split('\n');
  const head = `Unexpected response code: ${status} (${first.replace(/:$/, '').trim()})`;
  const lines = rest.map((line) => line.replaceAll('\t', '  ').trimEnd()).filter((line) => line !== '');
  const indented = lines.map((line) => (line.startsWith(' ') ? line : `  ${line}`));
  return [head, ...indented].join('\n');
}

function apiHint({ status, text, requestId }: ApiError): string {
  if (status === 403 && requestId !== '')
    return `Give a token that may do this with -token or NOMAD_TOKEN. With a management token "serai acl explain ${requestId}" says why.`;
  if (status === 403 && text.includes('ACL token not found'))
    return 'This cluster does not know the token in -token or NOMAD_TOKEN: it was mistyped, deleted, or is of another cluster.';
  // Other refusals say themselves what is wrong, and no token helps.
  if (status === 403 && /permission denied|token expired/i.test(text))
    return 'Give a token that may do this with -token or NOMAD_TOKEN.';
  if (status === 400 && text.includes('HTTP request to an HTTPS server')) {
    return 'This port speaks TLS: write https:// in -address or NOMAD_ADDR, and give -ca-cert, -client-cert and -client-key (or NOMAD_CACERT, NOMAD_CLIENT_CERT, NOMAD_CLIENT_KEY). Where the cluster has its own CA (tls.auto), "serai context create -config=<its configuration>" on the machine of a server sees to all of this.';
  }
  if (text.includes('ACL bootstrap already done'))
    return 'The first token exists: whoever made it has its secret. Where "serai up" made this cluster, its user has it: see "serai acl token self". If it is lost, "serai acl bootstrap -help" says how to make another one.';
  if (text.includes('removing the primary key is not allowed'))
    return 'Servers encrypt with this key. Have them use another one first: "serai operator gossip keyring list", then "use <key>".';
  if (text.includes('requested key is not in the keyring'))
    return 'All servers have to know it first: "serai operator gossip keyring install <key>".';
  if (text.includes('ACL support disabled'))
    return 'ACLs are off here: no command needs a token. acl { enabled = true } in the configuration of all agents turns them on.';
  if (text.includes('ACL refusal not found'))
    return 'Each server keeps its latest 1,000 refusals, until it stops. "serai audit search -outcome denied" shows older ones.';
  if (status === 413) return 'The agent takes no request of this size.';
  if (status === 429) return 'The agent is busy or the limit of requests is reached: try again in a moment.';
  if (/No cluster leader/i.test(text))
    return 'The servers have no leader now. They choose one within seconds, as long as more than half of them run: "serai server members" shows who is there. When half of them or more are lost for good, "serai server recover-state -alone" lets one of the others go on.';
  if (text.includes('No path to region'))
    return 'Servers know other regions by gossip: "serai server members" shows which ones, and who of them is alive.';
  return '';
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
