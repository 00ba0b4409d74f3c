// SPDX-License-Identifier: MPL-2.0
// The address of the Engine API, such as `unix:///var/run/docker.sock` or `tcp://host:2376`.

import { readFile } from 'node:fs/promises';
import { AppError } from '#base';

const defaultEndpoint = 'unix:///var/run/docker.sock';
const plainPort = 2375;
const tlsPort = 2376;

/**
 * Returns the default Docker endpoint. DOCKER_HOST is used only if it is a Unix socket, so that a shell pointing at
 * another machine does not send tasks and secrets there.
 */
export function localEndpoint(dockerHost: string | undefined): string {
  return dockerHost?.startsWith('unix:///') ? dockerHost : defaultEndpoint;
}

/** Paths of the TLS files for a Docker endpoint. Each may be empty. */
export interface TlsFiles {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

/** The parsed address of a Docker daemon. */
export interface DockerEndpoint {
  /** The address as configured, for messages. */
  readonly text: string;
  /** Set for a socket of the podman driver, whose messages differ. */
  readonly isPodman?: boolean;
  readonly at:
    | { readonly kind: 'socket'; readonly path: string }
    | { readonly kind: 'host'; readonly host: string; readonly port: number; readonly tls: boolean };
}

/** Parses a Docker endpoint: a socket path or a URL. @throws AppError `invalid` */
export function parseDockerEndpoint(text: string, tls: TlsFiles): DockerEndpoint {
  const trimmed = text.trim();
  if (trimmed.startsWith('/')) return { text: trimmed, at: { kind: 'socket', path: trimmed } };
  const [, scheme = '', rest = ''] = /^([a-z]+):\/\/(.*)$/i.exec(trimmed) ?? [];
  if (scheme.toLowerCase() === 'unix' && rest.startsWith('/'))
    return { text: trimmed, at: { kind: 'socket', path: rest } };
  if (['tcp', 'http', 'https'].includes(scheme.toLowerCase())) {
    const secure =
      scheme.toLowerCase() === 'https' || [tls.cert, tls.key, tls.ca].some((path) => path !== '');
    const url = URL.parse(`http://${rest}`);
    if (url?.hostname) {
      const port = url.port === '' ? (secure ? tlsPort : plainPort) : Number(url.port);
      const host = url.hostname.replace(/^\[|\]$/g, '');
      return { text: trimmed, at: { kind: 'host', host, port, tls: secure } };
    }
  }
  throw new AppError(
    'invalid',
    `"endpoint" in config of plugin docker must be like "${defaultEndpoint}" or "tcp://host:${tlsPort}", not ${JSON.stringify(text)}`,
  );
}

/** Reads the Docker endpoint's TLS files into options for node:tls. */
export async function readTlsFiles(
  files: TlsFiles,
): Promise<{ readonly cert?: Buffer; readonly key?: Buffer; readonly ca?: Buffer }> {
  const found: Record<string, Buffer> = {};
  for (const [name, path] of Object.entries(files)) if (path !== '') found[name] = await readFile(path);
  return found;
}
