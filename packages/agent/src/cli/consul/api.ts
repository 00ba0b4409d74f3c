// SPDX-License-Identifier: MPL-2.0
// Shared by the `consul` commands: Consul's connection flags and environment variables, and a client for its HTTP API.

import {
  ApiError,
  type ApiRequest,
  type ApiResponse,
  type ApiTransport,
  decode,
  hasApiReason,
  type Schema,
} from '@serai/api';
import { AppError, parseGoBool } from '#base';
import type { Command, CommandContext } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { nodeTransport } from '../connection/api.ts';
import type { FlagName, FlagSpec, FlagSpecs, Flags } from '../flags.ts';
import { connectWithContext } from './context-connection.ts';

const text = (hint: string, help: string): FlagSpec => ({ kind: 'text', hint, help });

/** The connection flags that every `consul` API command accepts. */
export const consulFlags = {
  'http-addr': text(
    'address',
    'Address of an agent with the catalog. Default: CONSUL_HTTP_ADDR, else http://127.0.0.1:8500.',
  ),
  token: text(
    'secret',
    'Secret ID of a token. Default: CONSUL_HTTP_TOKEN, else that of the saved context, else the agent’s default token.',
  ),
  'token-file': text('path', 'File with the secret ID, instead of -token. Default: CONSUL_HTTP_TOKEN_FILE.'),
  datacenter: text('name', 'Datacenter to query. Default: the agent’s datacenter.'),
  namespace: text('name', 'Namespace of services and intentions. Default: CONSUL_NAMESPACE.'),
  stale: { kind: 'bool', help: 'Allow any server to respond, even without a leader.' },
  'ca-file': text(
    'path',
    'PEM file with the CAs that may have signed the agent’s certificate. Default: CONSUL_CACERT.',
  ),
  'ca-path': text('path', 'Directory of CA certificate files. Default: CONSUL_CAPATH.'),
  'client-cert': text('path', 'PEM file with the client certificate. Default: CONSUL_CLIENT_CERT.'),
  'client-key': text('path', 'PEM file with its private key. Default: CONSUL_CLIENT_KEY.'),
  'tls-server-name': text(
    'name',
    'Name that the agent’s certificate must have. Default: CONSUL_TLS_SERVER_NAME, else the host in the address.',
  ),
} satisfies FlagSpecs;

type ConsulFlag = keyof typeof consulFlags;

/** Query parameters of a Consul API request. Empty, false and undefined values are omitted. */
export type ConsulQuery = Readonly<Record<string, string | readonly string[] | boolean | undefined>>;

/** The optional parts of a Consul API request. */
export interface RequestOptions {
  readonly query?: ConsulQuery;
  /** Sent as JSON unless it is text or bytes. */
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

/** An error response from a Consul-compatible agent. The message includes a hint for common causes. */
export class ConsulError extends Error {
  override readonly name = 'ConsulError';
  readonly status: number;
  readonly text: string;
  constructor(status: number, text: string) {
    const hint = hintFor(new ApiError(status, text));
    super(`Unexpected response code: ${status} (${text.trim()})${hint === '' ? '' : `\n${hint}`}`);
    this.status = status;
    this.text = text.trim();
  }
}

function hintFor(error: ApiError): string {
  if (hasApiReason(error, 'consul-already-bootstrapped'))
    return 'ACLs are already bootstrapped. If the token is lost, see "serai consul acl bootstrap -help" for how to reset.';
  if (hasApiReason(error, 'consul-not-bootstrapped'))
    return 'There is no token yet: "consul acl bootstrap" creates the first one.';
  if (error.status !== 404 && hasApiReason(error, 'consul-token-not-found'))
    return 'The catalog does not know the token in -token or CONSUL_HTTP_TOKEN.';
  if (error.status === 403 && hasApiReason(error, 'token-insufficient'))
    return 'Pass a token with the required permissions in -token or CONSUL_HTTP_TOKEN.';
  if (hasApiReason(error, 'tls-required'))
    return 'This port uses TLS: use https:// in -http-addr or CONSUL_HTTP_ADDR, and set the CA with -ca-file or CONSUL_CACERT.';
  return '';
}

/** The CLI's client for Consul's HTTP API. Paths are relative to /v1/. */
export class ConsulApi {
  readonly #send: ApiTransport;
  readonly #token: () => Promise<string>;
  readonly #always: ConsulQuery;
  readonly #signal: AbortSignal;

  constructor(
    options: {
      readonly token: () => Promise<string>;
      readonly always: ConsulQuery;
      readonly signal: AbortSignal;
    },
    send: ApiTransport,
  ) {
    this.#token = options.token;
    this.#always = options.always;
    this.#signal = options.signal;
    this.#send = send;
  }

  /** Sends a request and returns the response. @throws ConsulError if the status is 400 or above */
  async send(
    method: ApiRequest['method'],
    path: string,
    { query = {}, body, signal }: RequestOptions = {},
  ): Promise<ApiResponse> {
    const token = await this.#token();
    const isPlain = body === undefined || typeof body === 'string' || body instanceof Uint8Array;
    const response = await this.#send({
      method,
      path: `/v1/${path}${queryText({ ...this.#always, ...query })}`,
      headers: token === '' ? {} : { 'x-consul-token': token },
      signal: signal ?? this.#signal,
      ...(body === undefined ? {} : { body: isPlain ? (body as string | Uint8Array) : JSON.stringify(body) }),
    }).catch((error: unknown) => {
      throw unreachable(error);
    });
    if (response.status < 400) return response;
    throw new ConsulError(response.status, await response.text());
  }

  async get(path: string, sent: RequestOptions = {}): Promise<unknown> {
    return await bodyOf(await this.send('GET', path, sent));
  }
  async put(path: string, sent: RequestOptions = {}): Promise<unknown> {
    return await bodyOf(await this.send('PUT', path, sent));
  }
  async delete(path: string, sent: RequestOptions = {}): Promise<unknown> {
    return await bodyOf(await this.send('DELETE', path, sent));
  }

  /** Like `get`, and validates the response. */
  async read<T>(schema: Schema<T>, path: string, sent: RequestOptions = {}): Promise<T> {
    return validated(schema, await this.get(path, sent));
  }
  /** Like `put`, and validates the response. */
  async write<T>(schema: Schema<T>, path: string, sent: RequestOptions = {}): Promise<T> {
    return validated(schema, await this.put(path, sent));
  }
}

/**
 * Checks the types of the fields that a JSON value has, and returns it unchanged. Commands print objects and send them
 * back, so unknown fields and key order must survive. @throws DecodeError
 */
export function validated<T>(schema: Schema<T>, value: unknown): T {
  decode(schema, value);
  return value as T;
}

/** Parses a JSON response body. An empty body yields null. */
async function bodyOf(response: ApiResponse): Promise<unknown> {
  const body = await response.text();
  return body.trim() === '' ? null : JSON.parse(body);
}

function queryText(query: ConsulQuery): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined || value === false || value === '') continue;
    for (const each of Array.isArray(value) ? value : [value === true ? '' : String(value)])
      search.append(name, each);
  }
  const written = search.toString();
  return written === '' ? '' : `?${written}`;
}

/** URL-encodes a KV key for use in a path, keeping its slashes. */
export const encodeKeyPath = (name: string): string => name.split('/').map(encodeURIComponent).join('/');

function unreachable(error: unknown): Error {
  const { code, message, context } = AppError.from(error);
  if (code !== 'unavailable') return error as Error;
  const nobody = context['code'] === 'ECONNREFUSED' || context['code'] === 'ENOENT';
  const hint = nobody
    ? '\nIs an agent with catalog { enabled = true } running there? Unless catalog.addresses is set, it listens only on 127.0.0.1: on its machine, omit -http-addr and CONSUL_HTTP_ADDR.'
    : '';
  return new AppError('unavailable', message + hint, { cause: error });
}

/** What a `consul` command receives when it runs: its flags, arguments and an API client. */
export interface ConsulCall<Name extends string = never> {
  readonly context: CommandContext;
  readonly flags: Flags<Name | ConsulFlag>;
  readonly args: readonly string[];
  readonly api: ConsulApi;
  /** Prints a line to standard output. */
  readonly print: (line: string) => void;
}

interface ConsulCommand<Specs> extends Pick<Command, 'usage' | 'help' | 'flagsAnywhere' | 'endsWithReader'> {
  readonly flags?: Specs;
  readonly run: (call: ConsulCall<FlagName<Specs>>) => Promise<number>;
}

/** Whether a usage line shows an argument, as opposed to `[options]` and the values of flags. */
const showsArguments = (usage: string): boolean => / [<[](?!options\])/.test(usage);

/**
 * Defines a `consul` subcommand that has the common connection flags and an API client. It takes arguments only if its
 * usage line shows some.
 */
export function consulCommand<Specs extends FlagSpecs>({
  flags,
  run,
  ...command
}: ConsulCommand<Specs>): Command {
  return {
    ...command,
    usage: `consul ${command.usage}`,
    flags: { ...consulFlags, ...flags },
    usesApi: false,
    run: async (context, given, args) => {
      if (!showsArguments(command.usage)) exactArgs(args, 0, '');
      return await run({
        context,
        flags: given,
        args,
        api: await apiOf(context, given),
        print: (line) => context.ui.output(line),
      });
    },
  };
}

async function apiOf(context: CommandContext, flags: Flags<ConsulFlag>): Promise<ConsulApi> {
  const { env } = context;
  const pick = (flag: ConsulFlag, variable: string): string => flags.textOr(flag, env[variable] ?? '');
  const truth = (name: string, fallback: boolean): boolean => {
    const value = env[name] ?? '';
    const known = value === '' ? fallback : parseGoBool(value);
    if (known === undefined) throw new AppError('invalid', `${name}=${value} is neither true nor false`);
    return known;
  };
  const tls = {
    caCert: pick('ca-file', 'CONSUL_CACERT'),
    caPath: pick('ca-path', 'CONSUL_CAPATH'),
    clientCert: pick('client-cert', 'CONSUL_CLIENT_CERT'),
    clientKey: pick('client-key', 'CONSUL_CLIENT_KEY'),
    serverName: pick('tls-server-name', 'CONSUL_TLS_SERVER_NAME'),
    skipVerify: !truth('CONSUL_HTTP_SSL_VERIFY', true),
  };
  const setAddress = pick('http-addr', 'CONSUL_HTTP_ADDR');
  const secure = truth('CONSUL_HTTP_SSL', false);
  const address = addressOf(setAddress, secure);
  const httpAuth = env['CONSUL_HTTP_AUTH'] ?? '';
  const tokenFile = pick('token-file', 'CONSUL_HTTP_TOKEN_FILE');
  const setToken = pick('token', 'CONSUL_HTTP_TOKEN');
  const always = {
    dc: flags.text('datacenter'),
    stale: flags.bool('stale'),
    ns: pick('namespace', 'CONSUL_NAMESPACE'),
  };
  const hasCredentials =
    flags.has('token') || [setToken, tokenFile, httpAuth, ...Object.values(tls)].some(Boolean);
  const saved =
    hasCredentials || context.transport
      ? undefined
      : await connectWithContext(context, setAddress === '' && !secure ? undefined : address);
  if (saved)
    return new ConsulApi({ token: async () => saved.token, always, signal: context.signal }, saved.send);
  const transport =
    context.transport ??
    nodeTransport({
      address,
      anyServer: false,
      region: '',
      namespace: '',
      token: '',
      httpAuth,
      tls,
    }).send;
  const token = async (): Promise<string> => {
    if (flags.has('token') || tokenFile === '') return setToken;
    return (await context.readInput(tokenFile, 4_096)).trim();
  };
  return new ConsulApi({ token, always, signal: context.signal }, transport);
}

/** `host:port`, `http://…`, `https://…` or `unix://…` */
function addressOf(given: string, secure: boolean): string {
  const address = given === '' ? '127.0.0.1:8500' : given.replace(/(?<!\/)\/+$/, '');
  return /^[a-z]+:\/\//.test(address) ? address : `${secure ? 'https' : 'http'}://${address}`;
}

/**
 * Returns the text that an argument of a `consul` command stands for: a literal value, the contents of `@file`, or
 * standard input for `-`.
 */
export async function given(context: CommandContext, value: string): Promise<string> {
  if (value === '-') return await context.readInput('-');
  return value.startsWith('@') ? await context.readInput(value.slice(1)) : value;
}

/** Resolves an argument that is a literal value, `@file`, or `-` for standard input, as bytes. */
export async function readArgumentBytes(context: CommandContext, value: string): Promise<Uint8Array> {
  if (value === '-') return await context.readBytes('-');
  return value.startsWith('@') ? await context.readBytes(value.slice(1)) : Buffer.from(value, 'utf8');
}
