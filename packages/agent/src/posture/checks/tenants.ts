// SPDX-License-Identifier: MPL-2.0
// Checks for ways in which a tenant or a local user gets more access than its policies grant.

import {
  agentCheck,
  type CheckFinding,
  type ClusterFacts,
  type RawExecExposure,
  type SecurityCheck,
} from '../check.ts';
import { egressCheck } from './egress.ts';

/** Names that a finding lists before it counts the rest. */
const namesShown = 3;

/** Formats the first few names and counts the rest: `a, b, c and 2 more`. */
export function abbreviateNames(names: readonly string[]): string {
  const more = names.length > namesShown ? ` and ${names.length - namesShown} more` : '';
  return names.slice(0, namesShown).join(', ') + more;
}

/** The command that disables raw_exec in a namespace and keeps its other settings. */
export const disableRawExecCommand = (namespace: string): string =>
  `serai namespace inspect ${namespace} | jq '.Capabilities.DisabledTaskDrivers += ["raw_exec"]' | serai namespace apply -json -`;

/** The command that confines the jobs that tenants submit from now on. */
export const confineTenantsCommand = 'serai operator scheduler set-config -confine-tenants=true';

function rawExecFinding(
  { namespace, submitters, nodes, remainingJobs }: RawExecExposure,
  { unconfinedJobs }: ClusterFacts,
): CheckFinding {
  const where = `namespace ${namespace}`;
  const who = abbreviateNames(submitters);
  if (!remainingJobs)
    return {
      where,
      what: `${who} can run raw_exec tasks on ${abbreviateNames(nodes)}`,
      fix: unconfinedJobs
        ? `${confineTenantsCommand}, which affects the next submission of raw_exec tasks and artifacts by a token without alloc-node-exec (jobs that have some: ${abbreviateNames(unconfinedJobs) || 'none'}); or ${disableRawExecCommand(namespace)}`
        : disableRawExecCommand(namespace),
    };
  const jobs = abbreviateNames(remainingJobs.map((id) => JSON.stringify(id)));
  return {
    where,
    what: `${who} can still control raw_exec tasks through earlier jobs: ${jobs}`,
    fix: `purge each one with its earlier versions, and let a deployer submit it again: serai job stop -purge -namespace=${namespace} <job>`,
  };
}

const deleteToken = (accessorId: string): string => `serai consul acl token delete -id ${accessorId}`;

function openBootstrap({ catalog, region }: ClusterFacts): CheckFinding[] {
  const found = catalog?.openBootstrap;
  if (!found) return [];
  const steps = [
    ...(found.accessorId === undefined ? [] : [deleteToken(found.accessorId)]),
    'serai operator gossip keyring rotate',
    // An authorized bootstrap replaces the token, and clears this finding.
    'serai consul acl bootstrap',
  ];
  return [
    {
      where: `catalog of region ${region}`,
      what: 'its ACLs were bootstrapped without authentication, which any local user or task could do',
      fix: `with a management token of the region in CONSUL_HTTP_TOKEN: ${steps.join(' && ')}; then review "serai consul acl token list" and "serai consul acl auth-method list", and on each agent replace the default token: serai consul acl set-agent-token default <secret>`,
    },
  ];
}

/** Each server applies its own settings, so one open server opens the catalog. Without ACLs, `acl-off` reports it. */
const openServers = agentCheck(
  ({ ACL, CatalogOpen }) => ACL && CatalogOpen,
  () => ({
    what: 'its catalog allows requests without a token, on all agents while this server is the leader',
    fix: 'set catalog { acl { enabled = true, default_policy = "deny" } } and restart the agent, then: serai operator gossip keyring rotate',
  }),
);

const openWhenDown = agentCheck(
  ({ ACL, CatalogOpenWhenDown }) => ACL && CatalogOpenWhenDown,
  () => ({
    what: 'its catalog allows requests without a token while no server responds',
    fix: 'remove catalog.acl.down_policy from its configuration, and restart the agent',
  }),
);

function privilegedAnonymous({ catalog, region }: ClusterFacts): CheckFinding[] {
  if (!catalog?.anonymousPrivileges.length) return [];
  return [
    {
      where: `catalog of region ${region}`,
      what: `its anonymous token grants ${abbreviateNames(catalog.anonymousPrivileges)} to requests without a token`,
      fix: 'serai consul acl token update -id 00000000-0000-0000-0000-000000000002 -policy-name <policy that only reads nodes and services>',
    },
  ];
}

const privilegedDefaults = agentCheck(
  ({ CatalogDefaultPrivileges }) => (CatalogDefaultPrivileges?.length ?? 0) > 0,
  ({ CatalogDefaultPrivileges }) => ({
    what: `its default catalog token grants ${abbreviateNames(CatalogDefaultPrivileges ?? [])} to requests without a token`,
    fix: 'on that agent: serai consul acl set-agent-token default <token that only reads nodes and services>; if its configuration sets catalog.acl.tokens.default, replace that too',
  }),
);

/** The security check for Vault roles that let jobs read another namespace's secrets. */
export const vaultRoleCheck: SecurityCheck = {
  id: 'vault-role',
  severity: 'high',
  title: 'Vault roles keep namespaces apart',
  why: "with a role keyed on the job ID alone, a job can read the secrets of another namespace's job with the same ID",
  // The servers have no token that may read roles. The CLI replaces this finding if the operator has one.
  find: ({ identityVaults = [] }) =>
    identityVaults.map(({ name, address }) => ({
      where: `vault ${name} at ${address}`,
      what: 'its roles were not checked, because that requires a Vault token',
      fix: `VAULT_ADDR=${address} VAULT_TOKEN=<token that may read auth methods> serai audit posture`,
      severity: 'low',
    })),
};

/** The security checks for tenants or local users that get more access than their policies grant. */
export const tenantChecks: readonly SecurityCheck[] = [
  {
    id: 'tenant-raw-exec',
    severity: 'high',
    title: 'No tenant can run unconfined raw_exec tasks',
    why: "an unconfined raw_exec task runs as the agent's user, so its submitter controls the node",
    find: (facts) => (facts.rawExecExposures ?? []).map((exposure) => rawExecFinding(exposure, facts)),
  },
  {
    id: 'namespace-raw-exec',
    severity: 'low',
    title: 'No namespace allows raw_exec in confined jobs',
    why: 'its tasks have no sandbox or resource limits: they reach what a local user of that machine reaches',
    find: ({ rawExecGrants = [], agents }) =>
      (agents.some(({ RawExec }) => RawExec) ? rawExecGrants : []).map(({ namespace, withdrawal }) => ({
        where: `namespace ${namespace}`,
        what: 'its enabled task drivers name raw_exec',
        fix: `move its tasks to the driver exec, and then: ${withdrawal}`,
      })),
  },
  {
    id: 'tenant-network',
    severity: 'medium',
    title: 'Confined tasks reach other namespaces only with an intention',
    why: "a deployer's job without a network block can connect to another team's database",
    find: ({ openNetworkJobs, region }) =>
      (openNetworkJobs ? [openNetworkJobs] : []).map((jobs) => ({
        where: `region ${region}`,
        what: "confined tasks on the host's network reach the cluster addresses of every namespace",
        fix: `serai operator scheduler set-config -confine-network=true, which ends their calls to other namespaces unless "serai mesh allow" permits them. Without cgroup v2, tasks that share an account reach only what all of them may (jobs that may be affected: ${abbreviateNames(jobs) || 'none'})`,
      })),
  },
  egressCheck,
  {
    id: 'namespace-exempt',
    severity: 'medium',
    title: 'No namespace is exempt from confinement',
    why: "its deployers' tasks keep the access to nodes or other namespaces that they had before an upgrade",
    find: ({ exemptNamespaces = {} }) =>
      Object.entries(exemptNamespaces).map(([namespace, setting]) => ({
        where: `namespace ${namespace}`,
        what: `it is exempt from the scheduler setting -${setting}`,
        fix: `serai operator scheduler set-config -confine-namespace=${namespace}`,
      })),
  },
  {
    id: 'deleted-references',
    severity: 'low',
    title: 'Nothing refers to a deleted object',
    why: 'a new object with the same name would inherit it',
    find: ({ leftovers = [] }) =>
      leftovers.map(({ object, references }) => ({
        where: `deleted ${object}`,
        what: `it is still named by ${references.join('; ')}`,
        fix: 'delete or edit these; "serai namespace delete -cascade" and "serai acl policy delete -cascade" do that for theirs',
      })),
  },
  {
    id: 'ingress-reservation',
    severity: 'low',
    title: 'Namespaces other than default publish only reserved domains',
    why: 'its tenants keep such a name while a job declares it, and then need a reservation to get it back',
    find: ({ unreservedHosts = [] }) =>
      unreservedHosts.map(({ Name, Namespace }) => ({
        where: `namespace ${Namespace}`,
        what: `it publishes ${Name} without a reservation`,
        fix: `serai ingress reserve -namespace=${Namespace} ${Name}`,
      })),
  },
  {
    id: 'open-ports',
    severity: 'low',
    title: "No job's ports are opened to everyone",
    why: "the internet can reach them, even if they are dynamic or the host's firewall blocks them",
    find: ({ openPorts = [] }) =>
      openPorts.map(({ Namespace, JobID, Labels }) => ({
        where: `job ${Namespace}/${JobID}`,
        what: `unless another limit applies, these ports are open to everyone: ${Labels?.join(', ')}`,
        fix: `check who needs them with "serai network ports", then: serai network close -namespace=${Namespace} ${JobID}`,
      })),
  },
  {
    id: 'quota-region',
    severity: 'medium',
    title: 'Quotas have a limit for this region',
    why: 'a quota without one limits nothing here, as happens after a region is renamed',
    find: ({ quotas = [], namespaces, region }) =>
      quotas
        .filter(
          ({ Name, Limits }) =>
            namespaces.some(({ Quota }) => Quota === Name) &&
            !Limits?.some(({ Region }) => Region === region),
        )
        .map(({ Name }) => ({
          where: `quota ${Name}`,
          what: `it has no limit for region ${region}`,
          fix: `set region = "${region}" in its limit block, then: serai quota apply <file>`,
        })),
  },
  {
    id: 'catalog-bootstrap',
    severity: 'high',
    title: "An operator bootstrapped the catalog's ACLs",
    why: 'the bootstrap token can read every key and the gossip key, create tokens, and set the default token of agents',
    find: openBootstrap,
  },
  {
    id: 'catalog-management-token',
    severity: 'low',
    title: 'Only management tokens of the region manage the catalog',
    why: 'such a token can read the gossip key, and it is not listed by "serai acl token list"',
    find: (facts) =>
      (facts.catalog?.privilegedTokens ?? []).map(({ accessorId, description }) => ({
        where: `catalog token ${accessorId.slice(0, 8)}${description ? ` ${JSON.stringify(description)}` : ''}`,
        what: 'it may manage ACLs or read the gossip key; delete it unless you created it',
        fix: deleteToken(accessorId),
        ...(openBootstrap(facts).length > 0 && { severity: 'high' as const }),
      })),
  },
  {
    id: 'catalog-anonymous',
    severity: 'high',
    title: 'Changing the catalog requires a token',
    why: "every local user and every task on the host's network can reach the catalog's port",
    find: (facts) =>
      [openServers, openWhenDown, privilegedAnonymous, privilegedDefaults].flatMap((find) => find(facts)),
  },
  {
    id: 'catalog-default-token',
    severity: 'low',
    title: 'Reading the catalog requires a token',
    why: "every local user and every task on the host's network has the rights of the agent's default token",
    find: agentCheck(
      ({ CatalogDefaultGrants, CatalogDefaultPrivileges }) =>
        !!CatalogDefaultGrants?.length && !CatalogDefaultPrivileges?.length,
      ({ CatalogDefaultGrants }) => ({
        what: `its default catalog token grants ${abbreviateNames(CatalogDefaultGrants ?? [])} to requests without a token`,
        fix: 'unless DNS queries need it, on that agent: serai consul acl set-agent-token default ""; and remove catalog.acl.tokens.default from its configuration',
        // DNS needs to read only nodes and services. Keys often hold secrets.
        ...(CatalogDefaultGrants?.some((grant) => grant.startsWith('key:')) && {
          severity: 'medium' as const,
        }),
      }),
    ),
  },
  {
    id: 'catalog-plaintext',
    severity: 'high',
    title: "The catalog's port without TLS is on loopback only",
    why: 'tokens and values cross the network unencrypted',
    find: agentCheck(
      ({ CatalogPlaintext }) => !!CatalogPlaintext?.length,
      ({ CatalogPlaintext }) => ({
        what: `its catalog serves HTTP without TLS on ${CatalogPlaintext?.join(', ')}`,
        fix: 'set catalog { addresses { http = "127.0.0.1" } } and send the agent SIGHUP; other machines can use the HTTPS port',
      }),
    ),
  },
  vaultRoleCheck,
];
