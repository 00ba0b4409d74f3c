// SPDX-License-Identifier: MPL-2.0
// Renews the certificate of the saved CLI context. Any command renews it after half of its lifetime, authenticating
// with the old one.

import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { AppError, type Clock, Secret } from '#base';
import { issuedFiles } from '#bootstrap';
import { peerIdentity, readPrivateKey } from '#pki';
import { connectionFailure, hasReason } from '#rpc';
import { type CliCertificate, requestCliCertificate } from '../context/cli-certificate.ts';
import { renewInvitedCertificate } from '../context/invitation.ts';
import { personalToken, writeMachineContext } from '../context/machine-context.ts';
import {
  replaceSavedToken,
  type SavedContext,
  writeContext,
  writeContextSettings,
} from '../context/saved-context.ts';
import type { Ui } from '../terminal.ts';
import { retryDuringCaChange } from './ca-change-retry.ts';
import { NodeTransport } from './node-transport.ts';
import { isUnknownAuthority } from './tls-error.ts';
import { transportTls } from './tls-files.ts';

/** Remaining lifetime in milliseconds below which a failed renewal prints a warning. */
const warnBelowMs = 6 * 3_600_000;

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
    else if (isBesideServer(saved)) await pointToServer(saved);
    else if (leftMs > 0) await renewCertificate(saved, address, clock);
    else throw new AppError('denied', 'only a valid one can be renewed');
  } catch (error) {
    const { message } = AppError.from(error);
    // Another server may respond: let the command fail over.
    if (saved.joinAddress && connectionFailure(error) === 'dial') {
      if (leftMs > 0) return;
      throw new AppError('unavailable', message, { context: { code: 'ECONNREFUSED' }, cause: error });
    }
    const where = `${saved.directory}/context.json`;
    const fix = 'ask for a new invitation ("serai context invite")';
    if (
      leftMs <= 0 &&
      (hasReason(error, 'no-leader', 'not-ready') || AppError.from(error).code === 'timeout')
    )
      throw new AppError(
        'unavailable',
        `the certificate of ${where} has expired and could not be replaced: ${message}; try again`,
        { context: { mayTryOthers: true } },
      );
    if (leftMs <= 0) {
      const handshakeCode = (AppError.from(error).cause as NodeJS.ErrnoException | undefined)?.code ?? '';
      throw new AppError(
        'denied',
        `the certificate of ${where} has expired and could not be replaced: ${message}; ${fix}`,
        { context: { mayTryOthers: isUnknownAuthority(handshakeCode) } },
      );
    }
    if (leftMs < warnBelowMs)
      ui.warn(`The certificate of ${where} expires soon and was not renewed: ${message}`);
  }
}

const isBesideServer = ({ dataDir }: SavedContext): boolean =>
  dataDir !== '' && existsSync(issuedFiles(dataDir, 'server').clientKey);

/** Turns a context with a certificate of its own, on a server's machine, into that machine's own. */
async function pointToServer(saved: SavedContext): Promise<void> {
  if (personalToken(saved)) await writeMachineContext(saved, 'saved');
  else await writeMachineContext(saved, saved.token ? 'machine' : 'none');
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
      label: certified?.holder ?? 'cli',
      token: saved.token,
    });
    const texts = { issued, key: new Secret(pem) };
    await retryDuringCaChange(clock, () => verifyAndWriteContext({ ...saved, ...issued }, texts, address));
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
