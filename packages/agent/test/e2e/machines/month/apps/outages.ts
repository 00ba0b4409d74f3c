// SPDX-License-Identifier: MPL-2.0
// Finds the outages in the visitors' ledger, and compares them with what Serai reported.

import type { AttentionItem } from '@serai/api';
import { overlaps, type Span } from './rows.ts';

/** An outage that lasts longer must be reported. In milliseconds. */
export const noticeMs = 60_000;
/** An alert waits up to 20 seconds for further problems, and may be retried. In milliseconds. */
export const deliveryMs = 30_000;

/** Returns the times of over a minute in which every request failed. `visits` are in the order of their starts. */
export function longOutages(visits: readonly (Span & { readonly isDown: boolean })[]): Span[] {
  const outages: { from: number; to: number }[] = [];
  for (const [at, { from, isDown }] of visits.entries()) {
    const last = outages.at(-1);
    if (isDown && last && visits[at - 1]?.isDown) last.to = from;
    else if (isDown) outages.push({ from, to: from });
  }
  return outages.filter(({ from, to }) => to - from > noticeMs);
}

/** The kinds of items that say that an app does not serve. */
export const outageKinds = [
  'job-down',
  'job-unplaced',
  'job-incomplete',
  'task-crashing',
  'check-failing',
  'route-down',
  'name-down',
  'ingress-route-unreachable',
  'volume-lost',
  'volume-incomplete',
  'backup-not-loaded',
];

/** Whether an item tells a team's operator that its app, or a machine, is in trouble now. */
export const concerns = (team: string, item: AttentionItem): boolean =>
  item.Namespace === team
    ? item.Severity === 'high' && outageKinds.includes(item.Kind)
    : ['node-down', 'node-disconnected', 'server-failed', 'no-quorum'].includes(item.Kind);

export const itemKey = ({ Kind, Namespace, ID, Service }: AttentionItem): string =>
  `${Kind} ${Namespace} ${ID} ${Service}`;

/** The body of a webhook. */
export interface AlertMessage {
  readonly timestamp: string;
  readonly data: { readonly Alerts: readonly (AttentionItem & { readonly Status: string })[] };
}

/** Whether an alert that concerns the team was firing in time. */
export function wasAlerted(team: string, outage: Span, messages: readonly AlertMessage[]): boolean {
  const inTime = { from: outage.from, to: outage.from + noticeMs + deliveryMs };
  const alerts = messages.flatMap(({ timestamp, data }) =>
    data.Alerts.map((alert) => ({ alert, at: Date.parse(timestamp) })),
  );
  return alerts.some(({ alert, at }, index) => {
    const next = alerts.slice(index + 1).find((each) => itemKey(each.alert) === itemKey(alert));
    const firing = { from: at, to: next?.at ?? Number.POSITIVE_INFINITY };
    return alert.Status === 'firing' && concerns(team, alert) && overlaps(firing, inTime);
  });
}
