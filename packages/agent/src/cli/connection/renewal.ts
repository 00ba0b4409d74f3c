// SPDX-License-Identifier: MPL-2.0
// Renews the certificate of the saved CLI context. Any command renews it after half of its lifetime, authenticating
// with the old one. An expired one is replaced using the agent's own certificate, if the command can read that.

import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { hostname, userInfo } from 'node:os';
import { hasApiReason } from '@serai/api';
import { AppError, type Clock, Secret } from '#base';
import { issuedFiles } from '#bootstrap';
import { keyPem, newKey, peerIdentity, readPrivateKey } from '#pki';
import { connectionFailure, hasReason } from '#rpc';
import { type CliCertificate, requestCliCertificate } from '../context/cli-certificate.ts';
import { renewInvitedCertificate } from '../context/invitation.ts';
import {
  replaceSavedToken,
  type SavedContext,
  writeContext,
  writeContextSettings,
} from '../context/saved-context.ts';
import type { Ui } from '../terminal.ts';
import { agentTransport } from './agent-transport.ts';
import { retryDuringCaChange } from './ca-change-retry.ts';
import { NodeTransport } from './node-transport.ts';
import { transportTls } from './tls-files.ts';

/** Remaining lifetime in milliseconds below which a failed renewal prints a warning. */
const warnBelowMs = 6 * 3_600_000;
/**
 * Maximum length in characters of the `user.host` label of a CLI certificate. Longer labels are truncated, leaving
 * space for the suffix that distinguishes it from a revoked one.
 */
const maxLabelLength = 100;
/**
 * Maximum number of certificate labels tried for one user and machine when earlier ones were revoked. After that, the
 * request fails.
 */
const maxLabels = 50;

/**
 * Renews the client certificate in the CLI's saved credentials, or replaces it if it has expired. Throws only in the
 * latter case.
 * @param address the server that the command is about to use
 */
export async function renewContext(
  saved: SavedContext,
  { clock, ui }: { readonly clock: Clock; readonly ui: Pick<Ui, 'warn'> },
  address = saved.address,
): Promise<void> {
  const leftMs = saved.expiresMs - clock.nowMs();
  try {
    // A renewal that was not due must be repeated too if it fails: its response has the current CAs, or a new token.
    if (saved.renewAtMs > clock.nowMs()) await writeContextSettings({ ...saved, renewAtMs: 0 });
    if (saved.joinAddress) await renewInvited(saved, { joinAddress: saved.joinAddress, address, clock });
    else await (leftMs > 0 ? renewCertificate(saved, address, clock) : saveContext(saved));
  } catch (error) {
    const { message } = AppError.from(error);
    // Another server may respond: let the command fail over.
    if (saved.joinAddress && connectionFailure(error) === 'dial') {
      if (leftMs > 0) return;
      throw new AppError('unavailable', message, { context: { code: 'ECONNREFUSED' }, cause: error });
    }
    const where = `${saved.directory}/context.json`;
    const fix = saved.joinAddress
      ? 'ask for a new invitation ("serai context invite")'
      : '"serai up" on the server\'s machine issues a new one';
    if (
      leftMs <= 0 &&
      (hasReason(error, 'no-leader', 'not-ready') || AppError.from(error).code === 'timeout')
    )
      throw new AppError(
        'unavailable',
        `the certificate of ${where} has expired and could not be replaced: ${message}; try again`,
      );
    if (leftMs <= 0) {
      throw new AppError(
        'denied',
        `the certificate of ${where} has expired and could not be replaced: ${message}; ${fix}`,
      );
    }
    if (leftMs < warnBelowMs)
      ui.warn(`The certificate of ${where} expires soon and was not renewed: ${message}`);
  }
}

/** Renews an invited context's certificate at the RPC port of the server that has the HTTP address `address`. */
async function renewInvited(
  saved: SavedContext,
  {
    joinAddress,
    address,
    clock,
  }: { readonly joinAddress: string; readonly address: string; readonly clock: Clock },
): Promise<void> {
  const { key, pem } = readPrivateKey(await readFile(saved.clientKey, 'utf8'), saved.clientKey);
  const { certified } = peerIdentity(new X509Certificate(await readFile(saved.clientCert, 'utf8')));
  const rpcAddress = new URL(address).hostname + joinAddress.slice(joinAddress.lastIndexOf(':'));
  const { token, tokenFile } = saved;
  const { rotated, ...issued } = await renewInvitedCertificate(
    { address: rpcAddress, region: saved.region, clock },
    { key, holder: certified?.holder ?? '', caPem: await readFile(saved.caCert, 'utf8'), token },
  );
  // The token is saved first: until context.json is written, the next command repeats the renewal.
  if (rotated && token && tokenFile) await replaceSavedToken(tokenFile, token, rotated);
  await writeContext(
    { ...saved, ...issued },
    { ca: issued.caPem, certificate: issued.certificatePem, key: new Secret(pem) },
  );
}

/** Renews the certificate with the same key, authenticating with the current certificate. */
async function renewCertificate(saved: SavedContext, address: string, clock: Clock): Promise<void> {
  const { serverName, caCert, clientCert, clientKey } = saved;
  const transport = new NodeTransport({
    address,
    tls: () => transportTls({ caCert, caPath: '', clientCert, clientKey, serverName, skipVerify: false }),
  });
  try {
    const { key, pem } = readPrivateKey(await readFile(clientKey, 'utf8'), clientKey);
    const { certified } = peerIdentity(new X509Certificate(await readFile(clientCert, 'utf8')));
    const issued = await requestCliCertificate(transport.send, {
      key,
      label: certified?.holder ?? defaultLabel(),
      token: saved.token,
    });
    const texts = { issued, key: new Secret(pem) };
    await retryDuringCaChange(clock, () => verifyAndWriteContext({ ...saved, ...issued }, texts, address));
  } finally {
    transport.close();
  }
}

/**
 * Saves the CLI's default address and credentials with a new key and client certificate, which it requests by
 * authenticating with the local server's own certificate.
 */
export async function saveContext(
  context: Pick<SavedContext, 'directory' | 'address' | 'region' | 'serverName' | 'dataDir' | 'token'>,
): Promise<SavedContext> {
  const transport = agentTransport({ ...context, files: issuedFiles(context.dataDir, 'server') });
  try {
    const key = newKey();
    const issued = await requestWithUsableLabel((label) =>
      requestCliCertificate(transport.send, { key, label, token: context.token }),
    );
    const { renewAtMs, expiresMs } = issued;
    return await verifyAndWriteContext({ ...context, renewAtMs, expiresMs }, { issued, key: keyPem(key) });
  } finally {
    transport.close();
  }
}

/** Writes the context after verifying that the agent accepts the new certificate. @throws AppError otherwise */
async function verifyAndWriteContext(
  context: Parameters<typeof writeContext>[0],
  { issued, key }: { readonly issued: CliCertificate; readonly key: Secret },
  address = context.address,
): Promise<SavedContext> {
  const { serverName } = context;
  const { caPem: ca, certificatePem: cert } = issued;
  const transport = new NodeTransport({
    address,
    tls: async () => ({
      ca,
      cert,
      key: key.reveal(),
      servername: serverName,
      allowPartialTrustChain: true,
    }),
  });
  try {
    (await transport.send({ method: 'GET', path: '/v1/status/leader', headers: {} })).close();
  } finally {
    transport.close();
  }
  return await writeContext(context, { ca, certificate: cert, key });
}

/**
 * Requests a certificate under the default label. If that label was revoked (for example, after a theft), appends a
 * number. It always takes the first usable label, so that certificates do not accumulate.
 */
async function requestWithUsableLabel(
  request: (label: string) => Promise<CliCertificate>,
): Promise<CliCertificate> {
  for (let number = 1; ; number++) {
    try {
      return await request(number === 1 ? defaultLabel() : `${defaultLabel()}.${number}`);
    } catch (error) {
      const revoked = hasApiReason(error, 'label-revoked');
      if (!revoked || number === maxLabels) throw error;
    }
  }
}

/**
 * Returns `user.host`, which identifies the certificate in listings, limited to the characters valid in an
 * identity.
 */
function defaultLabel(): string {
  return `${userName()}.${hostname()}`.replaceAll(/[^A-Za-z0-9_.-]/g, '-').slice(0, maxLabelLength);
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A user id without a name, as in containers.
    return String(process.getuid?.() ?? 'user');
  }
}
