// SPDX-License-Identifier: MPL-2.0

import { ApiError, type ApiResponse } from '@serai/api';
import { UsageError } from '#base';
import type { ApiFlag } from '../../api-flags.ts';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs, verboseFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { apiSettings } from '../../connection/settings.ts';
import { checkStreamEnd } from '../../connection/stream-end.ts';
import type { Flags } from '../../flags.ts';

/** The `serai operator api` command. */
export const command = defineCommand({
  usage: 'operator api [options] <path>',
  help: `
Sends a request to the HTTP API and streams the response. The path can be /v1/jobs, /jobs or a full URL. Piped
standard input becomes the body. With -X GET, HEAD or DELETE, it is read only if "-" follows the path. The method is POST with a body
and GET without, unless -X sets it. Exits with 1 on an error response.`,
  flags: {
    ...verboseFlag,
    H: { kind: 'list', hint: 'name: value', help: 'Header of the request.' },
    X: { kind: 'text', hint: 'method', help: 'Method of the request.' },
    filter: { kind: 'text', help: 'Filter the response with this expression.' },
    dryrun: { kind: 'bool', help: 'Print an equivalent curl command instead of sending the request.' },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (caller, flags, args) => {
    const asked = args.length === 2 && args[1] === '-';
    exactArgs(asked ? args.slice(0, 1) : args, 1, 'the path of the request');
    const { context, target } = addressed(caller, flags, args[0] ?? '');
    const body = await readBody(context, flags, asked);
    const method = flags.has('X') ? flags.text('X').toUpperCase() : body === undefined ? 'GET' : 'POST';
    const path = requestPath(context, flags, target);
    const headers = headersOf(flags);
    if (flags.bool('dryrun')) {
      context.ui.output(curl(context, flags, { method, path, headers, withBody: body !== undefined }));
      return 0;
    }
    if (flags.bool('verbose')) context.ui.error(`* ${method} ${path}`);
    const { client } = connect(context, flags);
    const request = {
      method,
      path,
      headers,
      ...(body === undefined ? {} : { body }),
      signal: context.signal,
    };
    const response = await client.raw(request);
    if (flags.bool('verbose')) {
      context.ui.error(`* status ${response.status}`);
      for (const [name, value] of Object.entries(response.headers)) context.ui.error(`< ${name}: ${value}`);
    }
    let bytes = 0;
    try {
      for await (const piece of response.chunks()) {
        bytes += piece.length;
        await context.ui.write(piece);
      }
    } catch (error) {
      if (method === 'GET') await checkStreamEnd(context, () => accepted(client.raw(request)));
      throw error;
    }
    if (context.ui.interactive && bytes > 0) context.ui.output('');
    const ok = response.status >= 200 && response.status < 300;
    if (!ok && bytes === 0) context.ui.error(`Unexpected response code: ${response.status}`);
    return ok ? 0 : 1;
  },
});

/** Returns a successful response. @throws ApiError for a status of 400 or above */
async function accepted(result: Promise<ApiResponse>): Promise<ApiResponse> {
  const response = await result;
  if (response.status < 400) return response;
  throw new ApiError(response.status, (await response.text()).trim());
}

/** Splits a full URL into the agent's address, which is set in the context, and the path. */
function addressed(
  context: CommandContext,
  flags: Flags<'address'>,
  input: string,
): { readonly context: CommandContext; readonly target: string } {
  if (!/^https?:\/\//.test(input)) return { context, target: input };
  if (flags.has('address')) throw new UsageError('-address cannot be used with a full URL');
  if (!URL.canParse(input)) throw new UsageError(`${JSON.stringify(input)} is not a valid URL`);
  const { origin, pathname, search } = new URL(input);
  return { context: { ...context, env: { ...context.env, NOMAD_ADDR: origin } }, target: pathname + search };
}

/** Reads the request body from piped standard input, unless the method has no body. */
async function readBody(
  context: CommandContext,
  flags: Flags<'X' | 'verbose'>,
  asked: boolean,
): Promise<string | undefined> {
  const bodiless = ['GET', 'HEAD', 'DELETE'].includes(flags.text('X').toUpperCase());
  if (!asked && (bodiless || !context.stdinIsPiped)) return undefined;
  if (flags.bool('verbose')) context.ui.error('* Reading request body from stdin.');
  const text = await context.readInput('-');
  return text === '' ? undefined : text;
}

function requestPath(context: CommandContext, flags: Flags<'filter' | ApiFlag>, input: string): string {
  // Only the well-known paths are outside /v1.
  const path = input.startsWith('/.well-known/') ? input : input.replace(/^\/?(?:v1\/)?/, '/v1/');
  const url = new URL(path, 'http://agent');
  const settings = apiSettings(flags, context.env);
  const defaults: readonly [string, string][] = [
    ['region', settings.region],
    ['namespace', settings.namespace],
    ['filter', flags.text('filter')],
  ];
  for (const [name, value] of defaults)
    if (value !== '' && !url.searchParams.has(name)) url.searchParams.set(name, value);
  return `${url.pathname}${url.search}`;
}

function headersOf(flags: Flags<'H'>): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const line of flags.list('H')) {
    const at = line.indexOf(':');
    if (at <= 0) throw new UsageError(`-H takes "name: value", not ${JSON.stringify(line)}`);
    headers[line.slice(0, at).trim().toLowerCase()] = line.slice(at + 1).trim();
  }
  return headers;
}

function curl(
  context: CommandContext,
  flags: Flags<ApiFlag>,
  request: { method: string; path: string; headers: Readonly<Record<string, string>>; withBody: boolean },
): string {
  const { address, token, tls, saved } = apiSettings(flags, context.env);
  const parts = ['curl'];
  if (request.method !== 'GET') parts.push('-X', request.method);
  const files = { cacert: tls.caCert, capath: tls.caPath, cert: tls.clientCert, key: tls.clientKey };
  for (const [name, path] of Object.entries(files)) if (path !== '') parts.push(`--${name}`, quote(path));
  if (tls.skipVerify) parts.push('--insecure');
  if (token !== '') {
    // Do not print the secret, which would end up in the shell history.
    const kept = saved?.tokenFile !== undefined && saved.token?.reveal() === token ? saved.tokenFile : '';
    parts.push('-H', `"X-Nomad-Token: ${kept === '' ? '${NOMAD_TOKEN}' : `$(cat ${quote(kept)})`}"`);
  }
  for (const [name, value] of Object.entries(request.headers)) parts.push('-H', quote(`${name}: ${value}`));
  if (request.withBody) parts.push('--data-binary', '@-');
  return [...parts, quote(`${address}${request.path}`)].join(' ');
}

const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
