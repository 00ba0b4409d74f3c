// SPDX-License-Identifier: MPL-2.0

import { type Attention, type AttentionItem, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { connect } from '../connection/api.ts';
import { dataFlags, printData, schemaOf } from '../output/data.ts';
import { formatAge, formatUntil } from '../output/format.ts';
import { type Color, paint } from '../output/ui.ts';

const severities = ['high', 'medium', 'low'];
const colors: Readonly<Record<string, Color>> = { high: 'red', medium: 'yellow', low: 'cyan' };

/** The `serai attention` command. */
export const command = defineCommand({
  usage: 'attention [options]',
  help: `
Lists issues that need attention, most severe first: jobs that are down, crashing or all on one node, deployments that
need promotion, nodes and servers that are down or unhealthy, and certificates and tokens that are about to expire. Each
issue shows its cause, its age and the next step. A server that has lost its quorum still answers.

Without -namespace, it covers all namespaces that your token can read.`,
  flags: {
    ...dataFlags,
    fail: {
      kind: 'text',
      hint: 'severity',
      help: 'Exit with 1 if an issue has at least this severity: high, medium or low.',
    },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const fail = flags.text('fail').toLowerCase();
    const limit = severities.indexOf(fail);
    if (fail !== '' && limit < 0)
      throw new UsageError(`unknown severity ${JSON.stringify(fail)}: use one of ${severities.join(', ')}`);
    const attention = await connect(context, flags).client.value(routes.overview.attention, {});
    if (!(await printData(context, flags, { value: attention, schema: schemaOf(routes.overview.attention) })))
      print(context, attention);
    const bad = severities.slice(0, limit + 1).some((severity) => (attention.Totals?.[severity] ?? 0) > 0);
    return bad ? 1 : 0;
  },
});

function print({ ui, clock }: CommandContext, attention: Attention): void {
  const nowMs = clock.nowMs();
  const items = attention.Items ?? [];
  const total = severities.reduce((sum, severity) => sum + (attention.Totals?.[severity] ?? 0), 0);
  if (total === 0) ui.output('No issues.');
  else {
    const counts = severities
      .filter((severity) => (attention.Totals?.[severity] ?? 0) > 0)
      .map((severity) => `${attention.Totals?.[severity]} ${severity}`);
    ui.output(`${total === 1 ? '1 issue needs' : `${total} issues need`} attention: ${counts.join(', ')}`);
  }
  for (const item of items) {
    ui.output('');
    ui.output(
      `${paint(ui, colors[item.Severity] ?? 'cyan', item.Severity.toUpperCase())}  ${item.What}${when(item, nowMs)}`,
    );
    if (item.Why !== '') ui.output(`  why:  ${item.Why}`);
    if (item.Next !== '') ui.output(`  next: ${item.Next}`);
    if (item.Command !== '') ui.output(`  $ ${item.LastLines?.Command ?? item.Command}`);
  }
  if (total > items.length) ui.output(`\n${total - items.length} more are not shown: fix these first.`);
  const hidden = (attention.Hidden ?? []).map(({ Part, Needed }) => `${Part} (needs ${Needed})`);
  if (hidden.length > 0) ui.output(`\nHidden from your token: ${hidden.join(', ')}.`);
}

function when({ Since, Until, Namespace }: AttentionItem, nowMs: number): string {
  const sinceMs = Date.parse(Since);
  const untilMs = Date.parse(Until);
  const parts = [
    Namespace === '' || Namespace === 'default' ? '' : `namespace ${Namespace}`,
    sinceMs > 0 && !(untilMs > 0) ? `since ${formatAge(sinceMs, nowMs)}` : '',
    untilMs > nowMs
      ? `expires ${formatUntil(untilMs, nowMs)}`
      : untilMs > 0
        ? `expired ${formatAge(untilMs, nowMs)}`
        : '',
  ].filter(Boolean);
  return parts.length === 0 ? '' : ` (${parts.join(', ')})`;
}
