// SPDX-License-Identifier: MPL-2.0

import { type AuditEvent, auditOutcomeOf } from '@serai/api';
import { generatePolicy, permissionsOfAuditLine, type UsedPermission } from '#acl';
import { UsageError } from '#base';
import { defineCommand } from '../../../command.ts';
import { everyKind, readEvents, reportCoverage } from '../../audit/events.ts';
import { auditLogFlags } from '../../audit/log-files.ts';

/** The `serai acl policy generate` command. */
export const command = defineCommand({
  usage: 'acl policy generate -token=<accessor id> [options] [file ...]',
  help: `
Generates a least-privilege policy from the requests of a token in the audit log. Give an application a broad token,
exercise all of its features, then replace its policy with the generated one.

It reads the cluster's audit log, which needs a management token or an auditor's, and exits with 2 if a server
or a period is missing. With -local or files, it reads agents' own logs instead. Review the policy before you use it: it
allows everything that the token did, intended or not. Warnings name the requests that it does not cover.`,
  flags: {
    token: {
      kind: 'text',
      hint: 'id',
      help: 'Accessor ID, or ID prefix, of the token. Use "anonymous" for requests without a token.',
    },
    ...auditLogFlags,
  },
  usesApi: true,
  run: async (context, flags, files) => {
    const accessor = flags.text('token');
    if (accessor === '') throw new UsageError('Must specify the accessor ID of a token with -token');
    // Here the flag names the token to examine, not the one to connect with.
    const connection = flags.without('token');
    const usage = new Usage();
    const criteria = { accessor, kinds: everyKind(flags, files) };
    const reading = await readEvents(context, { flags: connection, files, criteria, limit: 0 }, (events) => {
      for (const event of events) usage.add(event);
    });
    const { used, unclear, managing, accessors } = usage;
    if (accessors.size > 1)
      throw new UsageError(`${accessor} matches multiple tokens: ${[...accessors].join(', ')}`);
    if (accessors.size === 0) {
      context.ui.error(`The log contains no allowed request by ${accessor}.`);
      reportCoverage(context, reading);
      return 1;
    }

    const empty =
      unclear.size > 0
        ? 'No rule can be derived from the log.'
        : 'The logged requests require no permissions.';
    context.ui.output(generatePolicy([...used.values()]).trimEnd() || `# ${empty}`);
    if (managing.size > 0)
      context.ui.warn(`These operations require a management token: ${[...managing].sort().join(', ')}`);
    for (const each of unclear)
      context.ui.warn(`Not covered, because the log does not identify the object: ${each}`);
    if (!reading.coverage)
      context.ui.warn(
        'The log of an agent omits metrics scrapes, requests that match its filters, and with requests = "evidence" all routine reads.',
      );
    return reportCoverage(context, reading) ? 0 : 2;
  },
});

/** What the allowed requests of a token have needed. */
class Usage {
  readonly used = new Map<string, UsedPermission>();
  /** The requests for which no rule can be derived. */
  readonly unclear = new Set<string>();
  /** The operations that need a management token. */
  readonly managing = new Set<string>();
  readonly accessors = new Set<string>();

  add(event: AuditEvent): void {
    const { Operation, Capability, AccessorID } = event;
    if (event.Status === 0 || auditOutcomeOf(event) === 'denied') return;
    this.accessors.add(AccessorID);
    // The catalog authorizes each result itself, so its events name no capability.
    if (Operation.startsWith('consul.') || (Operation.startsWith('kv.') && Capability === 'none')) {
      this.unclear.add(
        'requests to the catalog (services of jobs need read-job; other data needs a catalog policy)',
      );
      return;
    }
    const permissions = permissionsOfAuditLine(event);
    if (permissions?.some((each) => each.on === 'management')) this.managing.add(Operation);
    const known = permissions?.filter((each) => !spansNamespaces(each, event));
    for (const permission of known ?? []) this.used.set(JSON.stringify(permission), permission);
    if (!known || known.length !== permissions?.length)
      this.unclear.add(`${Operation} (needs ${Capability})`);
  }
}

/** The log doesn't say which namespaces such a request returned, and a guess could grant access that the token never had. */
function spansNamespaces(permission: UsedPermission, { Rights }: AuditEvent): boolean {
  // A list of namespaces or quotas is logged under the request's namespace, which it ignores.
  if (permission.on === 'any-of-namespace' && !Rights?.length) return true;
  return 'namespace' in permission && permission.namespace === '*';
}
