// SPDX-License-Identifier: MPL-2.0
// Has the servers verify the cluster's audit log, and prints their reports.

import { type AuditCopyReport, routes } from '@serai/api';
import { counted, dayMs } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { gapText, withLocalHint } from './events.ts';

/** What is wrong with a server's copy: changed lines, and files that are gone without a reason. */
function faultsOf({ Faults, Coverage }: AuditCopyReport): string[] {
  const missing = (Coverage?.Gaps ?? []).filter(({ Cause }) => Cause === 'missing');
  return [...(Faults ?? []), ...missing.map((gap) => `it lacks ${gapText(gap)}`)];
}

/** Verifies the cluster's audit log. Returns the exit code: 0 if intact, 1 if damaged, 2 if a server was not checked. */
export async function verifyCluster(
  { ui }: CommandContext,
  { client }: Pick<Api, 'client'>,
): Promise<number> {
  if (ui.interactive) ui.warn('==> The servers are reading their copies of the audit log');
  const { Copies, Signers } = await client.value(routes.audit.verify, {}).catch(withLocalHint);
  const copies = Copies ?? [];
  for (const copy of copies) {
    const { Server, Error: error, Events, Files, Retention } = copy;
    const kept = Retention
      ? `, kept for ${counted(Number((Retention / 1e6 / dayMs).toPrecision(5)), 'day')}`
      : '';
    if (error) ui.error(`==> ${Server}: not verified: ${error}`);
    else ui.output(`==> ${Server}: ${counted(Events, 'event')} in ${counted(Files, 'file')}${kept}`);
    for (const fault of faultsOf(copy)) ui.error(`==> ${Server}: ${fault}`);
  }
  ui.output(
    `==> Signed by ${(Signers ?? []).map(({ Server, KeyID }) => `${Server} (key ${KeyID})`).join(', ')}`,
  );
  const gaps = copies.flatMap(({ Coverage }) => Coverage?.Gaps ?? []);
  // A `missing` gap (files gone without explanation) counts as a fault. A `silent` gap is a server that did not respond.
  const explained = gaps.filter(({ Cause }) => Cause !== 'missing' && Cause !== 'silent');
  for (const text of new Set(explained.map(gapText))) ui.output(`==> The log lacks ${text}`);

  const faults = copies.flatMap(faultsOf).length;
  if (faults > 0) {
    ui.error(`==> The log is not what the servers wrote: ${counted(faults, 'fault')}`);
    ui.error(
      "    To repair a server's copy, move the damaged file out of its server/audit directory, and run this again",
    );
    return 1;
  }
  const isWhole = copies.every(({ Error: error }) => !error) && gaps.every(({ Cause }) => Cause !== 'silent');
  if (isWhole) ui.output('==> No line was changed, removed or moved');
  else ui.error('==> The copies that were read are intact, but not every server could be asked');
  return isWhole ? 0 : 2;
}
