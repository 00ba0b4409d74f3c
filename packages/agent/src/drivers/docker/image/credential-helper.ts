// SPDX-License-Identifier: MPL-2.0
// Docker credential helpers, which read a registry address on standard input and return credentials as JSON.

import { decode, type Schema, type Static, str, struct } from '@serai/api';
import { AppError, mustRunProgram, type ProgramError, stripBom } from '#base';

/** Timeout in milliseconds for a Docker credential helper. After it, the helper is killed. */
const helperTimeoutMs = 30_000;
/** The user name with which helpers mark the secret as an identity token. */
const tokenUser = '<token>';
const prefix = 'docker-credential-';

/** Registry credentials, in the form of Docker's X-Registry-Auth header. */
export interface RegistryLogin {
  readonly username?: string | undefined;
  readonly password?: string;
  readonly identitytoken?: string;
  readonly serveraddress: string;
}

/**
 * Encodes registry credentials as the X-Registry-Auth header. The daemon requires URL-safe base64 with padding, and
 * ignores the header otherwise.
 */
export function authHeader(login: RegistryLogin | undefined): Readonly<Record<string, string>> {
  if (!login) return {};
  const base64 = Buffer.from(JSON.stringify(login)).toString('base64');
  return { 'X-Registry-Auth': base64.replaceAll('+', '-').replaceAll('/', '_') };
}

const HelperOutput = struct('HelperOutput', { Username: str, Secret: str });

/** Parses JSON that holds a node's registry credentials. Its error quotes none of it, since task events show it. */
export function parseCredentials<S extends Schema>(schema: S, text: string, what: string): Static<S> {
  try {
    return decode(schema, JSON.parse(stripBom(text)));
  } catch {
    throw new AppError('denied', `${what} is not valid JSON in Docker's format: check it on the node`);
  }
}

/**
 * Gets a registry's credentials from a Docker credential helper, or undefined if it has none.
 * @throws AppError `denied` if the helper fails
 */
export async function runCredentialHelper(name: string, server: string): Promise<RegistryLogin | undefined> {
  const program = name.startsWith(prefix) ? name : `${prefix}${name}`;
  if (!/^[\w.-]+$/.test(program))
    throw new AppError(
      'denied',
      `a credential helper has a name like "ecr-login", not ${JSON.stringify(name)}`,
    );
  const { output, error } = await mustRunProgram(program, ['get'], {
    input: server,
    timeoutMs: helperTimeoutMs,
  }).then(
    ({ stdout }) => ({ output: stdout, error: undefined }),
    ({ stdout = '', message }: ProgramError) => ({ output: stdout, error: message }),
  );
  if (error !== undefined) {
    if (/credentials not found/i.test(output)) return undefined;
    throw new AppError(
      'denied',
      `${program} returned no credentials for ${server}: ${output.trim() || error}; it must be in the agent's PATH, or set auth_soft_fail = true in the task's config`,
    );
  }
  const { Username, Secret } = parseCredentials(HelperOutput, output, `the output of ${program}`);
  if (!Secret) return undefined;
  return Username === tokenUser
    ? { identitytoken: Secret, serveraddress: server }
    : { username: Username, password: Secret, serveraddress: server };
}
