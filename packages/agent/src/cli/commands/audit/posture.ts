// SPDX-License-Identifier: MPL-2.0

import { auditOutcomeOf, type PostureFinding, type PostureReport, routes, unlessStatus } from '@serai/api';
import { parsePolicy, permissionsOfAuditLine, type UsedPermission } from '#acl';
import { AppError, counted, dayMs, Semaphore, systemRandom } from '#base';
import { scoreOf, unusedPermissionFindings, usageDays, vaultRoleCheck } from '#posture';
import { apiFlags } from '../../api-flags.ts';
import { type Command, type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs, readDocument } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { type FlagSpecs, type Flags, parseFlags } from '../../flags.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { paint } from '../../output/ui.ts';
import { type EventQuery, everyKind, gapText, readEvents } from './events.ts';
import { auditLogFlags } from './log-files.ts';

const levels: Readonly<Record<string, string>> = { high: 'error', medium: 'warning', low: 'note' };

/** Converts the security findings of `serai audit posture` to a SARIF 2.1.0 log, the format of code scanners. */
function toSarif({ Findings }: PostureReport): object {
  const findings = Findings ?? [];
  const checks = new Map(findings.map((finding) => [finding.Check, finding]));
  return {
    $schema: 'https://json.schemastore.org/sarif-2.1.0.json',
    version: '2.1.0',
    runs: [
      {
        tool: {
          driver: {
            name: 'serai audit posture',
            rules: Array.from(checks.values(), ({ Check, Title, Why }) => ({
              id: Check,
              shortDescription: { text: Title },
              fullDescription: { text: Why },
            })),
          },
        },
        results: findings.map(({ Check, Severity, Where, What, Fix }) => ({
          ruleId: Check,
          level: levels[Severity] ?? 'note',
          message: { text: `${Where}: ${What}. ${Fix}` },
          locations: [{ logicalLocations: [{ fullyQualifiedName: Where }] }],
        })),
      },
    ],
  };
}

/** Maximum number of ACL policies examined for a usage report, with one request each. Further ones are skipped. */
const maxPolicies = 500;
/** Number of those requests that run at a time. */
const policiesAtOnce = 8;

/**
 * Returns security report findings for the ACL permissions that the audit log shows as unused. `skipped` is the reason if
 * the check could not run, or not for all policies.
 */
async function usageFindings(
  context: CommandContext,
  flags: EventQuery['flags'],
  { client }: Pick<Api, 'client'>,
): Promise<{ readonly findings: readonly PostureFinding[]; readonly skipped?: string }> {
  // A cluster without ACLs responds with 400.
  const tokens = await unlessStatus([400, 403], client.value(routes.aclTokens.list, {}));
  if (!tokens) return { findings: [], skipped: 'it needs ACLs and a management token' };
  const rights = await readUsage(context, flags).catch((error: unknown) => {
    // A configuration error continues with a source excerpt.
    return AppError.from(error).message.split('\n')[0] ?? '';
  });
  if (typeof rights === 'string') return { findings: [], skipped: rights };
  const held = new Set(tokens.flatMap(({ Policies }) => Policies ?? []));
  const names = ((await client.value(routes.aclPolicies.list, {})) ?? []).filter(({ Name }) =>
    held.has(Name),
  );
  const turns = new Semaphore(policiesAtOnce);
  const policies = await Promise.all(
    names.slice(0, maxPolicies).map(async ({ Name: name }) => {
      const read = () => client.value(routes.aclPolicies.get, { params: { name } });
      return parsePolicy((await turns.run(context.signal, read)).Rules, { name });
    }),
  );
  const findings = unusedPermissionFindings(rights, { tokens, policies });
  if (names.length <= maxPolicies) return { findings };
  return { findings, skipped: `it examined only the first ${maxPolicies} of ${names.length} policies` };
}

/** Returns the permissions that each token has used, by accessor ID, or why the audit log can't say. */
async function readUsage(
  context: CommandContext,
  flags: EventQuery['flags'],
): Promise<ReadonlyMap<string, readonly UsedPermission[]> | string> {
  const sinceMs = context.clock.nowMs() - usageDays * dayMs;
  const kinds = everyKind(flags, []);
  const query = { flags, files: [], criteria: { kinds, untilMs: sinceMs }, limit: 1 };
  let isOldEnough = false;
  await readEvents(context, query, (events) => {
    isOldEnough = events.length > 0;
  });
  if (!isOldEnough) return `the audit log covers less than ${usageDays} days`;

  const used = new Map<string, Map<string, UsedPermission>>();
  const period = { ...query, criteria: { kinds, sinceMs }, limit: 0 };
  const { coverage } = await readEvents(context, period, (events) => {
    for (const event of events.filter((each) => auditOutcomeOf(each) !== 'denied')) {
      const known = used.get(event.AccessorID) ?? new Map<string, UsedPermission>();
      for (const permission of permissionsOfAuditLine(event) ?? [])
        known.set(JSON.stringify(permission), permission);
      used.set(event.AccessorID, known);
    }
  });
  const [gap] = coverage?.Gaps ?? [];
  if (gap) return `the audit log lacks ${gapText(gap)}`;
  return new Map([...used].map(([id, permissions]) => [id, [...permissions.values()]]));
}

/**
 * Completes a security posture report by checking Vault's roles with the operator's own Vault token, which the servers
 * lack. The results replace the servers' "not checked" findings.
 */
async function withVaultRoles(
  context: CommandContext,
  findings: readonly PostureFinding[],
): Promise<PostureFinding[]> {
  const all: PostureFinding[] = [];
  for (const finding of findings)
    all.push(...(finding.Check === vaultRoleCheck.id ? await checked(context, finding) : [finding]));
  return all;
}

const trimmed = (address: string): string => address.replace(/(?<!\/)\/+$/, '');

async function checked({ env, clock }: CommandContext, finding: PostureFinding): Promise<PostureFinding[]> {
  const { unsafeVaultRoles, vaultOf } = await import('#vault');
  try {
    // The token goes only to the operator's VAULT_ADDR, never to an address that the cluster names.
    const { caller, token, address } = vaultOf(env, { clock, random: systemRandom });
    if (!trimmed(finding.Where).endsWith(` at ${trimmed(address)}`))
      throw new AppError('invalid', `VAULT_ADDR is ${address}`);
    return (await unsafeVaultRoles(caller, token)).map(({ path, problem, fix }) => ({
      ...finding,
      Severity: vaultRoleCheck.severity,
      Where: `${finding.Where}, ${path}`,
      What: problem,
      Fix: fix,
    }));
  } catch (error) {
    // Medium severity fails the command by default, because an unknown result must not pass.
    return [
      {
        ...finding,
        Severity: 'medium',
        What: `its roles could not be checked: ${AppError.from(error).message}`,
      },
    ];
  }
}

const severities = ['high', 'medium', 'low'] as const;
type Severity = (typeof severities)[number];
const colors = { high: 'red', medium: 'yellow', low: 'cyan', note: 'cyan' } as const;

/** The `serai audit posture` command. */
export const command = defineCommand({
  usage: 'audit posture [options]',
  help: `
Reports security findings: it checks the configuration of every agent, and the cluster's tokens, policies, jobs and keys. Each finding
says where it is, why it matters, and how to fix it. It also reports permissions that nobody has used in 30 days, according to the
audit log. If tasks log in to Vault, set VAULT_ADDR and VAULT_TOKEN so that Vault's roles can be checked.
Notes on servers' disks, pending reboots and old builds affect neither the score nor the exit code.

For CI and scheduled runs, it exits with 1 if a finding outside the baseline has at least the severity of -fail.`,
  flags: {
    ...dataFlags,
    ...auditLogFlags,
    severity: {
      kind: 'text',
      hint: 'severity',
      help: 'Minimum severity to show, and to consider for -fail and -fix: high, medium or low.',
    },
    fail: {
      kind: 'text',
      hint: 'severity',
      help: 'Minimum severity that makes the command fail. Default: medium.',
    },
    fix: { kind: 'bool', help: 'Apply the fixes that do not affect running workloads.' },
    sarif: { kind: 'bool', help: 'Print the findings in SARIF format.' },
    baseline: {
      kind: 'text',
      hint: 'file',
      help: 'File of accepted findings, one "<check> <location>" per line.',
    },
    'print-baseline': { kind: 'bool', help: 'Print all findings in the format of -baseline.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const api = connect(context, flags);
    const { client } = api;
    const baseline = await accepted(context, flags.text('baseline'));
    const whole = await client.value(routes.operator.posture, {});
    const usage = await usageFindings(context, flags, api);
    const least = severities.indexOf(severityOf(flags.text('severity'), 'low'));
    const checked = await withVaultRoles(context, whole.Findings ?? []);
    const findings = [...checked, ...usage.findings].filter(
      (finding) =>
        severities.indexOf(finding.Severity as Severity) <= least && !baseline.has(lineOf(finding)),
    );
    const Notes = (whole.Notes ?? []).filter((note) => !flags.has('severity') && !baseline.has(lineOf(note)));
    const report = { ...whole, Score: scoreOf(checked), Findings: findings, Notes };
    if (flags.bool('print-baseline')) context.ui.output(findings.map(lineOf).join('\n'));
    else if (flags.bool('sarif')) context.ui.output(JSON.stringify(toSarif(report), null, 2));
    else if (!(await printData(context, flags, { value: report, schema: schemaOf(routes.operator.posture) })))
      print(context, report, baseline.size);
    const { skipped } = usage;
    if (skipped !== undefined)
      context.ui.warn(
        `Skipped the check for unused permissions: ${skipped}${/[.?]$/.test(skipped) ? '' : '.'}`,
      );
    if (flags.bool('fix')) await applyFixes(context, flags, findings);
    const limit = severities.indexOf(severityOf(flags.text('fail'), 'medium'));
    return findings.some(({ Severity }) => severities.indexOf(Severity as Severity) <= limit) ? 1 : 0;
  },
});

function severityOf(text: string, otherwise: Severity): Severity {
  if (text === '') return otherwise;
  const found = severities.find((each) => each === text.toLowerCase());
  if (!found)
    throw new Error(`unknown severity ${JSON.stringify(text)}: use one of ${severities.join(', ')}`);
  return found;
}

const lineOf = ({ Check, Where }: PostureFinding): string => `${Check} ${Where}`;

async function accepted(context: CommandContext, path: string): Promise<ReadonlySet<string>> {
  if (path === '') return new Set();
  const lines = (await readDocument(context, path, 'baseline')).split(/\r?\n/).map((line) => line.trim());
  return new Set(lines.filter((line) => line !== '' && !line.startsWith('#')));
}

function print({ ui }: CommandContext, report: PostureReport, acceptedCount: number): void {
  const findings = report.Findings ?? [];
  const shown = [...findings, ...(report.Notes ?? [])];
  for (const severity of [...severities, 'note'] as const) {
    const own = shown.filter(({ Severity }) => Severity === severity);
    if (own.length === 0) continue;
    ui.output(paint(ui, colors[severity], `${severity.toUpperCase()} (${own.length})`));
    for (const { Check, Where, What, Why, Fix } of own)
      ui.output(`  ${Check}: ${Where}: ${What}\n    why:  ${Why}\n    fix:  ${Fix}`);
    ui.output('');
  }
  const left = acceptedCount > 0 ? `, ${acceptedCount} accepted` : '';
  ui.output(
    `Score ${report.Score} of 100: ${counted(findings.length, 'finding')}${left} by ${report.Checks} checks of ${counted(report.Agents, 'agent')}.`,
  );
}

/** The commands that `-fix` may run. */
const fixCommands: Readonly<Record<string, () => Promise<Command>>> = {
  'serai operator gossip keyring rotate': async () => (await import('../keyring/keyring.ts')).rotate,
  'serai operator root keyring rotate': async () => (await import('../operator/root-keyring.ts')).rotate,
  'serai sentinel apply': async () => (await import('../sentinel/apply.ts')).command,
};

/** Runs each safe fix once, with this command's address and token. */
async function applyFixes(
  context: CommandContext,
  flags: Flags<never>,
  findings: readonly PostureFinding[],
): Promise<void> {
  const lines = new Set(findings.filter(({ Safe }) => Safe).map(({ Fix }) => Fix));
  if (lines.size === 0) context.ui.output('None of these findings can be fixed automatically.');
  const general = flags.inOrder
    .filter(({ name }) => name in apiFlags)
    .map(({ name, value }) => `-${name}=${value}`);
  for (const line of lines) {
    const name = Object.keys(fixCommands).find((each) => line.startsWith(each));
    const load = name === undefined ? undefined : fixCommands[name];
    if (!load || name === undefined) continue;
    context.ui.output(`\n$ ${line}`);
    const other = await load();
    const words = line.slice(name.length).split(' ').filter(Boolean);
    const parsed = parseFlags<FlagSpecs>({ ...apiFlags, ...other.flags }, [...general, ...words], {
      anywhere: true,
    });
    await other.run(context, parsed.flags, parsed.args);
  }
}
