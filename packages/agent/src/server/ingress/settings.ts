// SPDX-License-Identifier: MPL-2.0
// Validates and applies a change to the region's ingress settings.

import { X509Certificate } from 'node:crypto';
import type { IngressSettings, IngressSettingsChange } from '@serai/api';
import { AppError, isLoopbackHost, parseCidr } from '#base';
import { isIngressHost, tcpPortOfHost } from '#ingress';
import {
  admitIngressNode,
  ingressSettingsRow,
  noIngressFailures,
  putIngressSecret,
  type StateReader,
  updateIngressCertificate,
  updateIngressSettings,
} from '#state';
import { describeRoute, routesClosedBy } from '../admission/ingress-previews.ts';
import { ingressPurpose } from '../keyring/sealed-fields.ts';
import { changedChallengeSettings, checkChallengeSettings } from './acme-settings.ts';
import { ingressSecretNames } from './certificates.ts';
import type { IngressContext } from './context.ts';
import { dropUnreservedClaims } from './host-claims.ts';
import { offlineRoutesText } from './offline-routes.ts';
import { deriveRoutes } from './routes.ts';
import { checkOperatorRoutes, routingSettingsOf } from './routing-settings.ts';

/** Maximum number of domains and TCP ports that are reserved for namespaces in the ingress. More are rejected. */
const maxIngressReservations = 2_000;

const isKept = (value: unknown): value is null | undefined => value === undefined || value === null;

function reject(message: string): never {
  throw new AppError('invalid', message);
}

function reservationsAfter(
  state: StateReader,
  before: IngressSettings,
  change: IngressSettingsChange,
): Record<string, string> {
  const all = new Map(Object.entries(before.Reservations ?? {}));
  for (const [name, namespace] of Object.entries(change.Reservations ?? {})) {
    if (namespace === '') {
      if (!all.delete(name)) throw new AppError('not-found', `${JSON.stringify(name)} is not reserved`);
      continue;
    }
    if (tcpPortOfHost(name) === undefined && (!isIngressHost(name) || name.startsWith('*')))
      reject(
        `${JSON.stringify(name)} can't be reserved: pass a domain such as example.com, which includes its subdomains, or tcp:<port>`,
      );
    if (!state.namespace(namespace))
      reject(`namespace ${JSON.stringify(namespace)} does not exist: create it first`);
    all.set(name, namespace);
  }
  if (all.size > maxIngressReservations)
    reject(`there can be at most ${maxIngressReservations} reservations: release some`);
  return Object.fromEntries(all);
}

/** Returns the hook's URL without its credentials and query. */
function shownHook(hook: string): string {
  if (hook === '') return '';
  const url = URL.parse(hook);
  const isLocal = url?.protocol === 'http:' && isLoopbackHost(url.hostname);
  if (!url || (url.protocol !== 'https:' && !isLocal))
    reject('the DNS hook must be an https URL, or an http URL on loopback');
  return url.origin + url.pathname;
}

function checkAcme({
  ACMEDirectory,
  ACMEEmail,
  ACMERootsPEM,
  ACMEKeyID,
  ACMEMacKey,
}: IngressSettingsChange): void {
  if (ACMEDirectory && URL.parse(ACMEDirectory)?.protocol !== 'https:')
    reject(`the ACME directory ${JSON.stringify(ACMEDirectory)} must be an https URL`);
  if (ACMEEmail && !/^[^\s@,?]{1,64}@[\w.-]{1,253}$/.test(ACMEEmail))
    reject(`${JSON.stringify(ACMEEmail)} is not an email address`);
  if (isKept(ACMEKeyID) !== isKept(ACMEMacKey) || !ACMEKeyID !== !ACMEMacKey)
    reject('an external account binding needs both its key ID and its key');
  if (ACMEMacKey && !/^[\w+/-]+=*$/.test(ACMEMacKey))
    reject('the key of the external account binding must be base64url');
  try {
    if (ACMERootsPEM) new X509Certificate(ACMERootsPEM);
  } catch {
    reject("the ACME server's roots must be PEM certificates");
  }
}

function checkOwnHost(host: string | null | undefined, what: string): void {
  if (host && (!isIngressHost(host) || host.startsWith('*')))
    reject(`${JSON.stringify(host)} can't be ${what}: pass a DNS name in lowercase`);
}

function networksOf(list: string): string[] {
  const networks = list
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== '');
  const invalid = networks.find((each) => !parseCidr(each, { prefixOptional: true }));
  return invalid === undefined
    ? networks
    : reject(`${JSON.stringify(invalid)} is not an IP address or a network such as 10.0.0.0/8`);
}

function nodesOf(state: StateReader, list: string): string[] {
  return list
    .split(',')
    .filter((id) => id !== '')
    .map((prefix) => {
      const [node, other] = state.nodes(prefix.trim());
      return node && !other
        ? node.ID
        : reject(`${JSON.stringify(prefix)} must be the ID of exactly one node: see "serai node status"`);
    });
}

function checkServedRoutes({ keyring }: IngressContext, state: StateReader, settings: IngressSettings): void {
  const lines = routesClosedBy(state, { settings }, keyring)
    .slice(0, 20)
    .map(({ route, reason }) => `\n  ${describeRoute(route)}: ${reason}`);
  if (lines.length > 0)
    reject(
      `this change would close routes that are being served; keep what they need, or pass -force:${lines.join('')}`,
    );
}

/** Applies a change to the ingress settings, and returns the index of the write. @throws AppError `invalid` */
export async function configureIngress(
  context: IngressContext,
  change: IngressSettingsChange,
  signal: AbortSignal,
): Promise<number> {
  const { writes, keyring, store } = context;
  checkAcme(change);
  checkOwnHost(change.UIHost, "the web UI's host");
  checkOwnHost(change.WebhookHost, 'the host of Git webhooks');
  await keyring.settled();
  const routing = routingSettingsOf(change);
  const challenges = await changedChallengeSettings(context, change, signal);
  const {
    TraefikEntrypoints: _entrypoints,
    DefinitionsYAML: _definitions,
    Force,
    Guarded,
    AdmitNode,
    ...others
  } = change;
  const { ACMEMacKey, DNSHook, DNSCredentials, Nodes, UIAllow, Reservations: _, ...plain } = others;
  const given = Object.entries({ ...plain, ...challenges }).filter(([, value]) => !isKept(value));
  const { DNSProvider: provider } = ingressSettingsRow(store.snapshot()).Settings;
  const isOtherProvider = challenges.DNSProvider !== undefined && challenges.DNSProvider !== provider;
  const secrets = [
    [ingressSecretNames.dnsHook, DNSHook],
    [ingressSecretNames.dnsCredentials, DNSCredentials ?? (isOtherProvider ? '' : undefined)],
    [ingressSecretNames.binding, ACMEMacKey],
  ] as const;
  const sealed = secrets.flatMap(([Name, value]) =>
    isKept(value) ? [] : [{ Name, Public: '', Sealed: value && keyring.seal(value, ingressPurpose(Name)) }],
  );
  const { index } = await writes.write('configure ingress', (tx) => {
    const before = ingressSettingsRow(tx).Settings;
    const Settings: IngressSettings = {
      ...before,
      ...Object.fromEntries(given),
      ...routing,
      DNSHook: isKept(DNSHook) ? before.DNSHook : shownHook(DNSHook),
      Reservations: reservationsAfter(tx, before, change),
      UIAllow: isKept(UIAllow) ? before.UIAllow : networksOf(UIAllow),
      Nodes: isKept(Nodes) ? before.Nodes : nodesOf(tx, Nodes),
    };
    checkChallengeSettings(Settings);
    checkOperatorRoutes(tx, Settings);
    // A reservation is meant to take names from their namespace.
    if (!Force) checkServedRoutes(context, tx, { ...Settings, Reservations: before.Reservations });
    const served = Guarded ? deriveRoutes(tx) : [];
    updateIngressSettings(tx, { Settings });
    for (const id of nodesOf(tx, AdmitNode ?? '')) admitIngressNode(tx, id);
    dropUnreservedClaims(tx, before);
    const loss = Guarded && offlineRoutesText(served, deriveRoutes(tx));
    if (loss) throw new AppError('conflict', loss, { reason: 'unnamed-loss' });
    for (const secret of sealed) {
      if (secret.Sealed === '') tx.delete('ingressSecrets', secret.Name);
      else putIngressSecret(tx, secret);
    }
    // The new settings may fix what orders have failed on.
    if (sealed.length > 0 || given.some(([key]) => /^(ACME|DNS)/.test(key)))
      for (const { ID, RetryAtMs } of [...tx.list('ingressCertificates')])
        if (RetryAtMs > 0) updateIngressCertificate(tx, ID, { ...noIngressFailures, NextChallenge: '' });
  });
  return index;
}
