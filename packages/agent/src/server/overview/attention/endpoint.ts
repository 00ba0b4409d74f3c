// SPDX-License-Identifier: MPL-2.0
// Overview.Attention: what is failing, waiting or expiring. Categories that the caller may not read are named as hidden.

import { Overview_Attention, requirementText } from '@serai/api';
import { isProjectJob } from '#model';
import type { AccessGuard } from '../../authz/guard.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { query } from '../../core/query.ts';
import type { OverviewContext } from '../context.ts';
import { attentionOf } from './attention.ts';
import { gitSourceIssues } from './git-sources.ts';
import type { Issue } from './issue.ts';
import { oneIssuePerMachine } from './machines.ts';
import { nodeIssues } from './nodes.ts';
import { withOrigin } from './origin.ts';
import { type Category, IssueSources } from './sources.ts';

const jobs: Pick<Category, 'name' | 'needs'> = { name: 'jobs', needs: 'read-job' };

const tables = [
  'jobs',
  'allocs',
  'evals',
  'deployments',
  'services',
  'serviceChecks',
  'nodes',
  'networkMembers',
  'aclTokens',
  'pkiAuthorities',
  'pkiHolders',
  'ingressCertificates',
  'gitSources',
  'images',
  'imageBlobs',
  'hostVolumes',
  'backupSettings',
  'backupSources',
  'operations',
] as const;

/** Returns the Overview.Attention endpoint, which lists the issues that need an operator's attention. */
export function attentionEndpoint(context: OverviewContext): Endpoint {
  const sources = new IssueSources(context, nodeIssues);
  const { categories: parts } = sources;
  return endpoint(Overview_Attention, async (args, rpc) => {
    await sources.catchUp();
    return query(context, { args, rpc }, (state, watch) => {
      watch.table(...tables);
      return {
        index: state.tableIndex(...tables),
        get value() {
          const { guard } = rpc;
          const seen = parts.filter(({ needs }) => guard.has(needs));
          const hidden = parts.filter((part) => !seen.includes(part));
          if (!guard.has(jobs.needs)) hidden.unshift({ ...jobs, issues: () => [] });
          // Deny a caller that may see no category at all.
          if (hidden.length > parts.length) guard.demand({ on: 'management' });
          const mixed = [
            ...sources.ofHosts(state),
            ...sources.ofBackups(state),
            ...sources.ofOperations(state),
          ];
          const others = seen.flatMap(({ issues }) => issues(state));
          const Attention = attentionOf({
            issues: [
              ...visibleJobs(
                [
                  sources.ofJobs(state),
                  gitSourceIssues(state),
                  sources.ofImages(state),
                  mixed.filter(({ namespace }) => namespace),
                ],
                guard,
                args.Namespace,
              ),
              ...mixed.filter(({ namespace }) => !namespace && guard.has('operator:read')),
              ...oneIssuePerMachine(state, others),
            ].filter(({ id, namespace }) => !args.JobID || (namespace && id === args.JobID)),
            limit: args.PerPage,
            hidden: hidden.map(({ name, needs }) => ({ Part: name, Needed: requirementText(needs) })),
            nowMs: context.clock.nowMs(),
            details: sources.details(state, guard.has('node:read'), (name) => guard.has(jobs.needs, name)),
          });
          const Items = (Attention.Items ?? []).map((item) => ({
            ...withOrigin(state, item),
            ...(item.Object === 'job' &&
              isProjectJob(state.job(item.Namespace, item.ID)) && { IsProject: true }),
          }));
          return { Attention: { ...Attention, Items } };
        },
      };
    });
  });
}

function visibleJobs(
  issues: Iterable<readonly Issue[]>,
  guard: AccessGuard,
  wanted: string,
): readonly Issue[] {
  const known = new Map<string, boolean>();
  const isVisible = ({ namespace = '' }: Issue): boolean => {
    const visible =
      known.get(namespace) ?? ((wanted === '*' || wanted === namespace) && guard.has(jobs.needs, namespace));
    known.set(namespace, visible);
    return visible;
  };
  return [...issues].flat().filter(isVisible);
}
