// SPDX-License-Identifier: MPL-2.0
// Security checks of ACL tokens, policies, logins and the audit log.

import { dayMs } from '#base';
import { agentCheck, type CheckFinding, type ClusterFacts, type SecurityCheck } from '../check.ts';

type Token = ClusterFacts['tokens'][number];
type Policy = ClusterFacts['policies'][number];

const named = ({ AccessorID, Name }: Token): string =>
  `token ${AccessorID.slice(0, 8)}${Name ? ` "${Name}"` : ''}`;
const isForEver = ({ ExpirationTime }: Token): boolean => ExpirationTime === null;
const ageMs = ({ CreateTime, RotateTime }: Token, nowMs: number): number =>
  nowMs - Date.parse(RotateTime ?? CreateTime);
const deleteToken = ({ AccessorID }: Token): string => `serai acl token delete ${AccessorID}`;

/** Says how to replace a token's secret. A rotation would not give the new one to an invited context. */
export function tokenRotationAdvice(token: Token, invited: ClusterFacts['invitedContexts']): string {
  const name = invited?.get(token.AccessorID);
  return name === undefined
    ? `serai acl token rotate ${token.AccessorID}`
    : `serai context invite -rotate-token <its permissions> ${name}, and once its users have joined, ${deleteToken(token)}`;
}

/** Builds a check that reports each policy with a matching rule. */
function ofPolicies(
  isWeak: (rule: Policy['parsed'][number], policy: Policy) => boolean,
  what: (block: string, policy: Policy) => Omit<CheckFinding, 'where'>,
): SecurityCheck['find'] {
  return ({ policies }) =>
    policies.flatMap((policy) => {
      const rule = policy.parsed.find((each) => !each.grants.has('deny') && isWeak(each, policy));
      return rule ? [{ where: `policy ${policy.Name}`, ...what(rule.block, policy) }] : [];
    });
}

const apply = ({ Name }: Policy): string => `serai acl policy apply ${Name} <narrower policy file>`;
const matchesAll = (pattern = ''): boolean => /^\*+$/.test(pattern);
/** Whether a capability is an ordinary read. Any other counts as a write, so that new ones are reported by default. */
const onlyReads = (capability: string): boolean =>
  (/(^|-)(read|list|readonly)(-|$)/.test(capability) && capability !== 'audit-read') ||
  ['parse-job', 'plan-job'].includes(capability);
const usedPolicies = ({
  tokens,
  roles,
  bindingRules,
  policies,
  joinTokens,
}: ClusterFacts): ReadonlySet<string> =>
  new Set([
    ...tokens.flatMap(({ Policies }) => Policies ?? []),
    ...joinTokens.flatMap((token) => token.policies ?? []),
    ...roles.flatMap(({ Policies }) => (Policies ?? []).map(({ Name }) => Name)),
    ...bindingRules
      .filter(({ BindType }) => BindType === 'policy')
      .flatMap(({ BindName }) => {
        // A bind name that interpolates a claim can match any name with the same prefix.
        const [prefix = '', claim] = BindName.split('${');
        if (claim === undefined) return [BindName];
        return policies.map(({ Name }) => Name).filter((name) => name.startsWith(prefix));
      }),
    ...policies.filter(({ JobACL }) => JobACL !== null).map(({ Name }) => Name),
    'anonymous',
  ]);

/** The security checks of ACL tokens, policies, logins and the audit log. */
export const accessChecks: readonly SecurityCheck[] = [
  {
    id: 'acl-off',
    severity: 'high',
    title: 'ACLs are enabled',
    why: 'anyone who reaches an agent can run code on every machine',
    find: agentCheck(
      ({ ACL }) => !ACL,
      () => ({ what: 'it requires no token', fix: 'acl { enabled = true }, then serai acl bootstrap' }),
    ),
  },
  {
    id: 'anonymous-writes',
    severity: 'high',
    title: 'Anonymous requests cannot write',
    why: 'anyone on the network can make these changes',
    find: ofPolicies(
      // `snapshot-save` and `audit-read` are reported here too, because they reach into all namespaces.
      (rule, { Name }) => Name === 'anonymous' && ![...rule.grants].every(onlyReads),
      (block, policy) => ({ what: `without a token, ${block} allows privileged calls`, fix: apply(policy) }),
    ),
  },
  {
    id: 'anonymous-reads',
    severity: 'low',
    title: 'Anonymous requests cannot read',
    why: 'job files reveal what runs where',
    find: ofPolicies(
      (rule, { Name }) => Name === 'anonymous' && [...rule.grants].some(onlyReads),
      (block, policy) => ({ what: `without a token, ${block} may be read`, fix: apply(policy) }),
    ),
  },
  {
    id: 'management-tokens',
    severity: 'medium',
    title: 'At most three management tokens never expire',
    why: 'each of them grants access to every machine',
    find: ({ tokens, serverIds = [] }) => {
      // A server's own token is stored beside keys that grant more.
      const managing = tokens
        .filter(({ Type, AccessorID }) => Type === 'management' && !serverIds.includes(AccessorID))
        .filter(isForEver);
      return managing.slice(3).map((token) => ({
        where: named(token),
        what: `${managing.length} management tokens never expire`,
        fix: deleteToken(token),
      }));
    },
  },
  {
    id: 'management-token-age',
    severity: 'low',
    title: 'Management tokens are rotated',
    why: 'an old token may have been copied unnoticed',
    find: ({ tokens, nowMs, invitedContexts }) =>
      tokens
        .filter(
          (token) => token.Type === 'management' && isForEver(token) && ageMs(token, nowMs) > 365 * dayMs,
        )
        .map((token) => ({
          where: named(token),
          what: 'it is more than a year old',
          fix: tokenRotationAdvice(token, invitedContexts),
        })),
  },
  {
    id: 'token-without-end',
    severity: 'low',
    title: 'Client tokens expire or are rotated within 90 days',
    why: 'a forgotten token works forever',
    find: ({ tokens, nowMs, invitedContexts }) =>
      tokens
        .filter((token) => token.Type === 'client' && isForEver(token) && ageMs(token, nowMs) > 90 * dayMs)
        .map((token) => ({
          where: named(token),
          what: 'it is more than 90 days old and never expires',
          fix: tokenRotationAdvice(token, invitedContexts),
        })),
  },
  {
    id: 'token-without-rights',
    severity: 'low',
    title: 'Every token has a policy or role',
    why: 'a token without permissions has no known purpose',
    find: ({ tokens }) =>
      tokens
        .filter(({ Type, Policies, Roles }) => Type === 'client' && !Policies?.length && !Roles?.length)
        .map((token) => ({ where: named(token), what: 'it has no policy', fix: deleteToken(token) })),
  },
  {
    id: 'token-lost-policy',
    severity: 'low',
    title: 'The policies of all tokens exist',
    why: 'a new policy with that name would grant permissions to a forgotten token',
    find: ({ tokens, policies }) => {
      const known = new Set(policies.map(({ Name }) => Name));
      return tokens.flatMap((token) => {
        const lost = (token.Policies ?? []).filter((name) => !known.has(name));
        const fix = `serai acl token update -policy … ${token.AccessorID}`;
        return lost.length > 0
          ? [{ where: named(token), what: `there is no policy ${lost.join(', ')}`, fix }]
          : [];
      });
    },
  },
  {
    id: 'policy-every-namespace',
    severity: 'medium',
    title: 'No policy can submit jobs to all namespaces',
    why: 'one stolen token reaches every team',
    find: ofPolicies(
      (rule) =>
        rule.on === 'namespace' &&
        matchesAll(rule.name) &&
        (rule.grants.has('submit-job') || rule.grants.has('register-job')),
      (block, policy) => ({ what: `${block} lets jobs run in all namespaces`, fix: apply(policy) }),
    ),
  },
  {
    id: 'policy-every-variable',
    severity: 'medium',
    title: 'No policy reads all secrets',
    why: 'one stolen token reveals every secret',
    find: ofPolicies(
      (rule) =>
        rule.on === 'variable' && matchesAll(rule.name) && matchesAll(rule.path) && rule.grants.has('read'),
      (block, policy) => ({ what: `${block} reads the variables of all namespaces`, fix: apply(policy) }),
    ),
  },
  {
    id: 'policy-host-shell',
    severity: 'medium',
    title: 'No policy opens shells on machines',
    why: "it allows raw_exec tasks as the agent's user, and shells in them",
    find: ofPolicies(
      (rule) => rule.grants.has('alloc-node-exec'),
      (block, policy) => ({ what: `${block} has alloc-node-exec`, fix: apply(policy) }),
    ),
  },
  {
    id: 'policy-host-paths',
    severity: 'medium',
    title: 'Only management tokens can register host directories as volumes',
    why: 'whoever can register and mount any directory controls the machine; host-volume-create is enough to create volumes',
    find: ofPolicies(
      (rule) => rule.grants.has('host-volume-register') || rule.grants.has('host-volume-write'),
      (block, policy) => ({
        what: `${block} has host-volume-register or host-volume-write`,
        fix: apply(policy),
      }),
    ),
  },
  {
    id: 'policy-operator',
    severity: 'medium',
    title: 'Only management tokens have operator write access',
    why: 'operator write access can pause scheduling, transfer leadership and replace the certificates of the ingress',
    find: ofPolicies(
      (rule) => rule.on === 'operator' && rule.grants.has('write'),
      (block, policy) => ({ what: `${block} may be written`, fix: apply(policy) }),
    ),
  },
  {
    id: 'policy-override',
    severity: 'low',
    title: 'No policy overrides Sentinel policies',
    why: 'soft-mandatory policies do not bind anyone who can override them',
    find: ofPolicies(
      (rule) => rule.grants.has('sentinel-override'),
      (block, policy) => ({ what: `${block} has sentinel-override`, fix: apply(policy) }),
    ),
  },
  {
    id: 'policy-unused',
    severity: 'low',
    title: 'Every policy is in use',
    why: 'a token that names it later gets unreviewed permissions',
    find: (facts) => {
      const used = usedPolicies(facts);
      return facts.policies
        .filter(({ Name }) => !used.has(Name))
        .map(({ Name }) => ({
          where: `policy ${Name}`,
          what: 'no token, role or login names it',
          fix: `serai acl policy delete ${Name}`,
        }));
    },
  },
  {
    id: 'login-management',
    severity: 'high',
    title: 'No login grants a management token',
    why: 'anyone who can change a group in the identity provider controls the cluster',
    find: ({ bindingRules }) =>
      bindingRules
        .filter(({ BindType }) => BindType === 'management')
        .map(({ ID, AuthMethod }) => ({
          where: `binding rule ${ID.slice(0, 8)}`,
          what: `logins by ${AuthMethod} get management tokens`,
          fix: `serai acl binding-rule delete ${ID}`,
        })),
  },
  {
    id: 'login-for-everybody',
    severity: 'medium',
    title: 'Binding rules have a selector',
    why: 'every account in the identity provider gets these permissions',
    find: ({ bindingRules }) =>
      bindingRules
        .filter(({ BindType, Selector }) => BindType !== 'management' && Selector === '')
        .map(({ ID, BindName, AuthMethod }) => ({
          where: `binding rule ${ID.slice(0, 8)}`,
          what: `every login by ${AuthMethod} gets ${BindName}`,
          fix: `serai acl binding-rule update -selector 'team in list.groups' ${ID}`,
        })),
  },
  {
    id: 'login-long',
    severity: 'low',
    title: 'Login tokens are short-lived',
    why: 'people who have left keep their access',
    find: ({ authMethods }) =>
      authMethods
        .filter(({ MaxTokenTTL }) => MaxTokenTTL / 1e6 > 7 * dayMs)
        .map(({ Name }) => ({
          where: `auth method ${Name}`,
          what: 'its tokens live more than a week',
          fix: `serai acl auth-method update -max-token-ttl 8h ${Name}`,
        })),
  },
  {
    id: 'token-secrets',
    severity: 'medium',
    title: 'Token secrets are shown only once',
    why: 'one management token reveals all other tokens',
    find: agentCheck(
      ({ TokenSecretsReadable }) => TokenSecretsReadable,
      () => ({ what: 'acl.token_secrets_readable is on', fix: 'acl { token_secrets_readable = false }' }),
    ),
  },
  {
    id: 'token-life',
    severity: 'low',
    title: 'The maximum token TTL is reasonable',
    why: 'a token that lasts for years effectively never expires',
    find: agentCheck(
      ({ Server, TokenMaxTTL }) => Server && TokenMaxTTL / 1e6 > 366 * dayMs,
      () => ({
        what: 'it allows tokens that last more than a year',
        fix: 'acl { token_max_expiration_ttl = "720h" }',
      }),
    ),
  },
  {
    id: 'audit-off',
    severity: 'high',
    title: 'The audit log is enabled',
    why: 'there is no record of who did what',
    find: agentCheck(
      ({ Audit }) => !Audit,
      () => ({ what: 'it has no audit log', fix: 'audit { enabled = true }' }),
    ),
  },
  {
    id: 'audit-best-effort',
    severity: 'low',
    title: 'Audit logging is enforced',
    why: 'requests go unrecorded while the disk is full',
    find: agentCheck(
      ({ Audit, AuditBestEffort }) => Audit && AuditBestEffort,
      () => ({
        what: 'no sink of its audit log is enforced',
        fix: 'audit { sink "file" { delivery_guarantee = "enforced" } }',
      }),
    ),
  },
  {
    id: 'audit-filters',
    severity: 'low',
    title: 'The audit log has no filters',
    why: 'a log collector does not get the filtered requests',
    find: agentCheck(
      ({ AuditFilters }) => AuditFilters > 0,
      ({ AuditFilters }) => ({
        what: `${AuditFilters} filters exclude requests from its audit sinks`,
        fix: 'remove audit { filter … } blocks',
      }),
    ),
  },
];
